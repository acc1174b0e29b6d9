//! A `server.properties` file, the value of each setting, and a JAAS configuration.

#![no_main]

use fencepost_broker::settings::{KEYS, Settings};

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    if let [key, rest @ ..] = data {
        let name = KEYS[usize::from(*key) % KEYS.len()].name;
        let file = [name.as_bytes(), b"=", rest].concat();
        let _ = Settings::default().read_properties(&file, "fuzz");
        let _ = Settings::default().read_properties(data, "fuzz");
        let _ = fencepost_tls::JaasConfig::parse(&String::from_utf8_lossy(data));
    }
});
