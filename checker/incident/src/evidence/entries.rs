//! Splits the output of `kafka-dump-log.sh` and TransactionLogMessageFormatter into entries. An entry spans several lines if a
//! terminal wrapped it or its payload has line breaks.

use super::lines::{Prefix, is_noise, number, value};

/// Without a payload, even a narrow terminal wraps an entry no further.
const MAX_HEAD_BYTES: usize = 2_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// `Dumping PATH`.
    File,
    StartOffset,
    Batch,
    /// Kafka 2.0 prints a record with the fields of its batch; later versions print it below its batch, after `|`.
    Record,
    /// An entry of a producer snapshot.
    Producer,
    /// TransactionLogMessageFormatter's `ID::TransactionMetadata(..)`.
    Metadata,
    /// Its JSON, with any number of records on a line.
    Json,
    Unknown,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub kind: Kind,
    /// The index of its first line in the file.
    pub line: usize,
    pub text: String,
}

/// Where an entry begins in a line, and its kind.
pub(super) fn start(line: &str) -> Option<(usize, Kind)> {
    let followed = |mark: &str, index: usize, word: &str| {
        let at = line.find(mark)?;
        (line[at..].split_whitespace().nth(index)? == word).then_some(at)
    };
    let is_path = |at: &usize| line[*at..].contains(['/', '\\']) || has_extension(line);
    let tombstone = line.trim_end().strip_suffix("::NULL").map(str::len);
    let metadata = line.find("::TransactionMetadata(").or(tombstone);
    let word_start = |at: usize| line[..at].rfind(' ').map_or(0, |space| space + 1);
    let candidates = [
        (line.find("Dumping ").filter(is_path), Kind::File),
        (line.find("Log starting offset: "), Kind::StartOffset),
        (line.find("Starting offset: "), Kind::StartOffset),
        (line.find("baseOffset: "), Kind::Batch),
        (line.find("| offset: "), Kind::Record),
        (followed("offset: ", 2, "position:"), Kind::Record),
        (
            followed("producerId: ", 4, "coordinatorEpoch:"),
            Kind::Producer,
        ),
        (metadata.map(word_start), Kind::Metadata),
        (line.find(r#"{"key":{"type":"#), Kind::Json),
        (line.find(r#"{"key":{"version":"#), Kind::Json),
    ];
    let found = candidates
        .into_iter()
        .filter_map(|(at, kind)| Some((at?, kind)));
    found.min_by_key(|(at, _)| *at)
}

fn has_extension(path: &str) -> bool {
    let extensions = [".log", ".snapshot", "index", ".deleted"];
    extensions.iter().any(|it| path.trim_end().ends_with(it))
}

/// The entries of `lines`, of which the first has index `first` in the file.
pub(super) fn entries(lines: &[&str], first: usize, prefix: Prefix) -> Vec<Entry> {
    let width = |line: &str| line.chars().count();
    let data = lines
        .iter()
        .filter(|it| start(it).is_some() || !is_noise(it));
    let screen = data.map(|it| width(it)).max().unwrap_or(0);
    let mut entries: Vec<Entry> = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        let (start, rest) = (start(line), prefix.cut(line));
        if let Some(last) = entries.last_mut().filter(|it| it.continues(rest, start)) {
            // A line narrower than the screen lost the space at which it was wrapped.
            if width(lines[index - 1]) < screen {
                last.text.push(' ');
            }
            last.text += rest;
        } else if start.is_some() || !is_noise(line) && (rest.is_empty() || !is_noise(rest)) {
            let (at, kind) = start.unwrap_or((0, Kind::Unknown));
            entries.push(Entry {
                kind,
                line: first + index,
                text: line[at..].to_owned(),
            });
        }
    }
    entries
}

impl Entry {
    fn continues(&self, next: &str, start: Option<(usize, Kind)>) -> bool {
        let next = next.trim();
        match (self.kind, start) {
            (Kind::Unknown | Kind::StartOffset, _) => false,
            // Kafka 2.8 repeats `baseOffset` inside each record.
            (Kind::Record, Some((_, Kind::Batch))) => {
                self.text.contains("isValid: ") && !self.text.contains("baseOffset: ")
            }
            (Kind::Json, Some((1.., Kind::Json))) => !self.is_complete(next),
            (_, Some(_)) => false,
            // The last field may be a number that was wrapped.
            (_, None) if next.parse::<u64>().is_ok() => true,
            (_, None) => !next.is_empty() && !self.is_complete(next),
        }
    }

    fn is_complete(&self, next: &str) -> bool {
        let text = self.text.trim_end();
        let has = |name| number(text, name).is_some();
        match self.kind {
            Kind::Metadata => {
                text.ends_with("::NULL") || has("UpdateTimestamp=") && text.ends_with(')')
            }
            Kind::Json => ["}}}", "null}", " messages"]
                .iter()
                .any(|it| text.ends_with(it)),
            Kind::Record if let Some((head, payload)) = text.split_once(" payload: ") => {
                is_complete_payload(head, payload)
            }
            _ if text.len() > MAX_HEAD_BYTES => true,
            Kind::Record if text.ends_with(']') => !["key:", "payload:", "endTxnMarker:"]
                .iter()
                .any(|it| next.starts_with(it)),
            Kind::Record => has("coordinatorEpoch:"),
            Kind::Batch => {
                let validity = value(text, "isvalid:").unwrap_or_default();
                ["true", "false"].contains(&validity) || number(validity, "crc:").is_some()
            }
            Kind::Producer => has(" timestamp:"),
            Kind::File => has_extension(text),
            Kind::StartOffset | Kind::Unknown => true,
        }
    }
}

fn is_complete_payload(head: &str, payload: &str) -> bool {
    if head.contains("transactionalId") {
        return ["<DELETE>", "null", "NULL"].contains(&payload)
            || payload.ends_with("}}")
            || number(payload, "txnTimeoutMs=").is_some();
    }
    let size = number(head, "valueSize:").or(number(head, "valuesize:"));
    size.is_none_or(|size| payload.len() as i64 >= size)
}
