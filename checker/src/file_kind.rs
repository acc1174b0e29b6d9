//! Told by its beginning: whether a file is a trace or a recording, so that one given for the other is named, and what has to
//! be made a text first.

use fencepost_conformance::recording::Event;
use std::path::Path;

/// The keys of a trace's header.
const HEADER: [&str; 5] = ["story", "scenario", "rules", "mutant", "expect"];

/// Whether this is how a trace begins: with a comment or a line of its header.
pub fn begins_trace(text: &str) -> bool {
    let first = text.lines().map(str::trim).find(|line| !line.is_empty());
    first.is_some_and(|line| {
        let key = line.split_once(':').map_or("", |(key, _)| key.trim_end());
        let is_key = |known: &&str| known.eq_ignore_ascii_case(key);
        line.starts_with('#') || HEADER.iter().any(is_key)
    })
}

/// Whether this is a scenario that somebody wrote down: it says who takes part, or which scenario it is like.
pub fn is_scenario(text: &str) -> bool {
    let keys = text.lines().filter_map(|line| line.split_once(':'));
    let mut keys = keys.map(|(key, _)| key.trim());
    keys.any(|key| key == "P" || key.eq_ignore_ascii_case("like"))
}

/// How a file of that kind is given.
pub fn scenario_goes(path: &Path) -> String {
    let path = path.display();
    format!(
        "{path} is a scenario: run `fencepost check --scenario {path}`; find, explore, explain and coverage also accept --scenario"
    )
}

/// Whether this is how a recording begins.
pub fn begins_recording(text: &str) -> bool {
    let first = text.lines().find(|line| !line.trim().is_empty());
    first.is_some_and(|line| {
        // The first line may be the one that was cut off.
        serde_json::from_str::<Event>(line).is_ok() || line.trim_start().starts_with("{\"event\"")
    })
}

/// What compressed files begin with, and what prints their text.
const PACKED: [(&[u8], &str); 5] = [
    (b"\x1f\x8b", "gunzip -c"),
    (b"\x28\xb5\x2f\xfd", "unzstd -c"),
    (b"\xfd7zXZ\0", "unxz -c"),
    (b"BZh", "bunzip2 -c"),
    (b"PK\x03\x04", "unzip -p"),
];

/// Why this is the beginning of no text, and what makes one of it.
pub fn no_text(start: &[u8]) -> Option<String> {
    if let Some((_, tool)) = PACKED.iter().find(|(mark, _)| start.starts_with(mark)) {
        return Some(format!(
            "it is compressed; decompress it with `{tool} FILE`"
        ));
    }
    // A batch: its first offset, which is far below 2^48, its length, an epoch, and the version of its format.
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
