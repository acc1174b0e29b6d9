//! A `server.properties` file, and the value of each setting.

#![no_main]

use fencepost_broker::settings::{KEYS, Settings};

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    if let [key, rest @ ..] = data {
        let name = KEYS[usize::from(*key) % KEYS.len()].name;
        let file = [name.as_bytes(), b"=", rest].concat();
        let _ = Settings::default().read_properties(&file, "fuzz");
        let _ = Settings::default().read_properties(data, "fuzz");
    }
});
