//! Files without transaction evidence: guesses what they are, and suggests what to provide instead.

use fencepost_model::file_kind::begins_trace;

const EXPECTED: &str = "expected a recording, a table of `kafka-transactions.sh` with its header, `kafka-dump-log.sh` output \
                        for a .log or .snapshot file, or TransactionLogMessageFormatter output";

/// Strings that identify an application log, each with the kind of application. The broker's come first, because a broker embeds
/// clients.
const LOGS: [(&str, &str); 6] = [
    ("kafka.coordinator.", "a Kafka broker"),
    ("kafka.server.", "a Kafka broker"),
    ("QuorumController", "a Kafka broker"),
    ("org.apache.kafka.clients.", "a Kafka client"),
    ("org.apache.kafka.common.errors.", "a Kafka client"),
    ("org.apache.kafka.", "a program that uses Kafka"),
];
const LEVELS: [&str; 5] = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR"];

/// Explains why the text cannot be used.
pub(super) fn named(text: &str) -> String {
    if text.trim().is_empty() {
        return format!("the file is empty; {EXPECTED}");
    }
    if begins_trace(text) {
        return "it is a trace, which `fencepost replay` runs".to_owned();
    }
    let has_level = |line: &str| {
        let mut words = line.split(|it: char| !it.is_ascii_alphanumeric());
        words.any(|word| LEVELS.contains(&word))
    };
    let whose = LOGS.iter().find(|(mark, _)| text.contains(mark));
    if let Some((_, whose)) = whose.filter(|_| text.lines().any(has_level)) {
        let command = match id(text) {
            Some(id) => format!("describe --transactional-id {id}"),
            None => "list".to_owned(),
        };
        return format!(
            "it is the application log of {whose}; expected the output of `kafka-transactions.sh --bootstrap-server HOST:PORT \
             {command}`, or a recording"
        );
    }
    format!("no line with transaction state could be parsed; {EXPECTED}")
}

/// The transactional ID in a client's log; `None` if there are several.
fn id(text: &str) -> Option<&str> {
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "._-".contains(it);
    let ids = text.split("transactionalId=").skip(1).map(|rest| {
        let end = rest.find(|it| !is_plain(it)).unwrap_or(rest.len());
        &rest[..end]
    });
    let mut ids = ids.filter(|id| !id.is_empty());
    let first = ids.next()?;
    ids.all(|id| id == first).then_some(first)
}
