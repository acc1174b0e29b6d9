//! Traces, scenario files and conditions.

#![no_main]

use fencepost_spec::ask::Condition;
use fencepost_spec::scenario::Entry;
use fencepost_spec::trace::TraceFile;

libfuzzer_sys::fuzz_target!(|text: &str| {
    let _ = TraceFile::read(text);
    let _ = Entry::read_file(text);
    let _ = text.parse::<Condition>();
});
