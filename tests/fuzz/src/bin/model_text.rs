//! Traces and scenario files.

#![no_main]

use fencepost_spec_models::scenarios;
use fencepost_spec_models::trace_file::TraceFile;

libfuzzer_sys::fuzz_target!(|text: &str| {
    let _ = TraceFile::read(text);
    let _ = scenarios::named(text);
});
