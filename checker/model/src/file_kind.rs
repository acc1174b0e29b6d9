//! Detects a file's type from its first bytes, to diagnose a trace passed as a recording or vice versa, and binary files that
//! must first be converted to text.

use crate::program;
use std::path::Path;

/// The keys of a trace's header.
const HEADER: [&str; 5] = ["story", "scenario", "rules", "mutant", "expect"];

/// Whether the text starts like a trace: with a comment or a header line.
pub fn begins_trace(text: &str) -> bool {
    let first = text.lines().map(str::trim).find(|line| !line.is_empty());
    first.is_some_and(|line| {
        let key = line.split_once(':').map_or("", |(key, _)| key.trim_end());
        let is_key = |known: &&str| known.eq_ignore_ascii_case(key);
        line.starts_with('#') || HEADER.iter().any(is_key)
    })
}

/// Whether this is a user-defined scenario: one that lists its participants or names a base scenario.
pub fn is_scenario(text: &str) -> bool {
    let keys = text.lines().filter_map(|line| line.split_once(':'));
    let mut keys = keys.map(|(key, _)| key.trim());
    keys.any(|key| key == "P" || key.eq_ignore_ascii_case("like"))
}

/// A hint on how to pass a scenario file.
pub fn scenario_hint(path: &Path) -> String {
    let path = path.display();
    format!(
        "{path} is a scenario: run `{} check --scenario {path}`; find, explore, explain, coverage and conform also accept --scenario",
        program::name()
    )
}

/// Whether the text starts like a recording.
pub fn begins_recording(text: &str) -> bool {
    let first = text.lines().find(|line| !line.trim().is_empty());
    first.is_some_and(|line| {
        let has_tag = |json: serde_json::Value| json["event"].is_string();
        // The first line may be truncated.
        serde_json::from_str(line).is_ok_and(has_tag) || line.trim_start().starts_with("{\"event\"")
    })
}

/// The magic bytes of compressed files, each with the command that decompresses them.
const PACKED: [(&[u8], &str); 5] = [
    (b"\x1f\x8b", "gunzip -c"),
    (b"\x28\xb5\x2f\xfd", "unzstd -c"),
    (b"\xfd7zXZ\0", "unxz -c"),
    (b"BZh", "bunzip2 -c"),
    (b"PK\x03\x04", "unzip -p"),
];

/// If these bytes start a binary file, describes it and how to convert it to text.
pub fn binary_hint(start: &[u8]) -> Option<String> {
    if let Some((_, tool)) = PACKED.iter().find(|(mark, _)| start.starts_with(mark)) {
        return Some(format!(
            "it is compressed; decompress it with `{tool} FILE`"
        ));
    }
    // A record batch header: base offset (far below 2^48), length, leader epoch and magic byte.
    let length = start.get(8..12).and_then(|it| it.try_into().ok());
    let is_batch = start.starts_with(&[0, 0])
        && length.is_some_and(|it| i32::from_be_bytes(it) > 0)
        && start.get(16).is_some_and(|version| *version <= 2);
    is_batch.then(|| {
        "it is a binary log segment; dump it with `kafka-dump-log.sh --print-data-log --files FILE`, adding \
         --transaction-log-decoder for __transaction_state"
            .to_owned()
    })
}
