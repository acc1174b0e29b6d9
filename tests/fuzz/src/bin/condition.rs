//! A condition of `fencepost find`. It has its own target because suggestions for invalid input are slow.

#![no_main]

use fencepost_spec::condition::Condition;

libfuzzer_sys::fuzz_target!(|text: &str| {
    let _ = text.parse::<Condition>();
});
