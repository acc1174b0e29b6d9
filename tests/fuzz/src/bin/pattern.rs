//! An RE2/J pattern, and after a line break the text to match.

#![no_main]
// The modules are private to the broker, and this target needs only part of them.
#![allow(dead_code)]

#[path = "../../../../impl/broker/src/pattern"]
mod pattern {
    pub mod error;
    pub mod matcher;
    mod syntax;
}

use pattern::matcher::{Budget, Pattern};

libfuzzer_sys::fuzz_target!(|input: &str| {
    let (pattern, text) = input.split_once('\n').unwrap_or((input, "orders"));
    if let Ok(mut pattern) = Pattern::new(pattern) {
        let _ = pattern.matches(text, &mut Budget::default());
    }
});
