//! Summarises the file's own evidence: which producer has an open transaction on which partition, since when, and the remedy.

use super::incident::{
    ExpectedOutcome, Incident, OpenTransaction, Rejection, Source, Transaction, is_named,
};
use super::query::TWO_PHASE_TIMEOUT_MS;
use fencepost_model::numbers::{several, utc};
use serde::Serialize;
use std::fmt::Write;

/// An open transaction.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub struct Open {
    /// Whether it is hanging, so that no coordinator will end it; `None` if the file does not show this.
    pub hangs: Option<bool>,
    pub partitions: Vec<Place>,
    pub producer_id: Option<i64>,
    pub producer_epoch: Option<i64>,
    pub transactional_id: Option<String>,
    /// The coordinator's state for that transactional ID.
    pub state: Option<String>,
    /// In milliseconds since the Unix epoch, like all timestamps here.
    pub started_ms: Option<i64>,
    pub last_written_ms: Option<i64>,
    /// How long it had been open when the file was printed.
    pub open_for_ms: Option<i64>,
    pub times_out_ms: Option<i64>,
    /// A human-readable description.
    #[serde(rename = "says")]
    pub description: String,
    /// An explanation of the commands.
    pub advice: &'static str,
    /// Suggested commands, the best first.
    pub commands: Vec<String>,
}

/// A partition on which the transaction is open.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub struct Place {
    /// `TOPIC-N`, or a description if the file does not name the partition.
    pub partition: String,
    /// The offset of its first record there.
    pub start_offset: Option<i64>,
}

/// The maximum number printed; `--json` includes all.
const SHOWN: usize = 5;

/// All open transactions: hanging ones first, then overdue ones, then the oldest.
pub(super) fn open(incident: &Incident) -> Vec<Open> {
    let fates = incident
        .held
        .iter()
        .map(|it| (it, incident.expected_outcome(it)));
    let fates: Vec<_> = fates.collect();
    let lost = fates
        .iter()
        .filter(|(_, fate)| !matches!(fate, ExpectedOutcome::Known(_)));
    let mut all: Vec<Open> = lost.map(|(it, fate)| held(it, *fate)).collect();
    all.sort_by_key(|it| it.hangs != Some(true));
    let known = incident.transactions.values().filter(|it| it.is_open());
    let mut known: Vec<_> = known.collect();
    known.sort_by_key(|it| (!it.is_overdue(), it.started_ms.unwrap_or(i64::MAX)));
    all.extend(known.into_iter().map(|it| {
        let of_it = fates
            .iter()
            .filter(|(_, fate)| *fate == ExpectedOutcome::Known(it));
        let of_it: Vec<_> = of_it.map(|(held, _)| *held).collect();
        // A partition whose holder is unknown may be this producer's.
        let may_hang_elsewhere = fates.iter().any(|(held, fate)| {
            !matches!(fate, ExpectedOutcome::Known(_))
                && (held.producer.is_none() || held.producer == it.producer)
        });
        transaction(it, &of_it, may_hang_elsewhere)
    }));
    all
}

/// Formats the open transactions and the rejected requests as text.
pub(super) fn format_evidence(open: &[Open], rejections: &[Rejection]) -> String {
    let mut text = String::new();
    for it in open.iter().take(SHOWN) {
        // Writing to a string does not fail.
        let _ = writeln!(text, "{} {}", it.description, it.advice);
        for command in &it.commands {
            let _ = writeln!(text, "    {command}");
        }
    }
    if open.is_empty() && rejections.is_empty() {
        text += "The file shows no open transaction.\n";
    }
    text += &more(open.len());
    for it in rejections.iter().take(SHOWN) {
        let _ = writeln!(text, "{}", it.text());
    }
    text + &more(rejections.len())
}

fn more(all: usize) -> String {
    let left = all.saturating_sub(SHOWN);
    match left {
        0 => String::new(),
        _ => format!("And {left} more; --json lists all.\n"),
    }
}

/// Describes a transaction that is open on a partition, and that no coordinator is known to end.
fn held(held: &OpenTransaction, fate: ExpectedOutcome<'_>) -> Open {
    let (hangs, of) = match fate {
        ExpectedOutcome::Hangs(of) => (true, of),
        ExpectedOutcome::Known(_) | ExpectedOutcome::Unknown => (false, None),
    };
    let id = of.map(|it| &it.id).or(held.transactional_id.as_ref());
    let name = id.map(|id| printable(id));
    let who = producer(held.producer, name.clone(), held.epoch);
    let partition = printable(&held.partition);
    let mut description = match held.source {
        Source::BeforeGap => {
            format!("A gap in the dump of {partition} may hide the marker of {who} for its records")
        }
        _ if let Some(group) = &held.group => format!(
            "Group {} has a pending offset of {who}, for which OffsetFetch returns UNSTABLE_OFFSET_COMMIT",
            printable(group)
        ),
        _ => format!("{partition} is held open by {who}"),
    };
    if let Some(offset) = held.from {
        let _ = write!(description, " from offset {offset}");
    }
    if let Some(time) = held.open_for_ms {
        let _ = write!(description, ", for {}", span(time));
    }
    if let Some(time) = held.written_ms.and_then(utc) {
        let _ = write!(description, ", last written {time}");
    }
    description.push('.');
    if hangs {
        description += "\n  No coordinator will end it";
    }
    if let (Some(name), Some(it)) = (name, of) {
        let but = if it.is_open() {
            ", but not on this partition"
        } else {
            ""
        };
        let _ = write!(description, ": {name} is {}{but}", it.state);
    }
    let (advice, commands) = match hangs {
        true if held.source == Source::LateWrite => {
            description += ": it was written outside any transaction that the coordinator knew (KAFKA-12671). Fencing \
                            its producer does not end it either.";
            // The recording may be old, and Kafka's command does not check the coordinator.
            (
                "To abort it (the command checks the live cluster before it does):",
                vec![HANGING.to_owned()],
            )
        }
        true => {
            description += ", and read_committed consumers stop there.";
            // A coordinator remembers only the last outcome, so nothing but an unused epoch rules out a commit.
            if !of.is_some_and(|it| {
                it.state == "Empty" && it.epoch.is_some() && it.epoch == held.epoch
            }) {
                description += " If it was committed and its marker lost (KAFKA-20734), an abort discards committed records.";
            }
            (
                "To abort it (the first command checks the live cluster before it does):",
                vec![HANGING.to_owned(), kafkas_abort(held)],
            )
        }
        false => {
            description += "\n  The file does not show whether its coordinator will end it.";
            if held.source == Source::Segment {
                description += " Its marker may also be in a part of the log that was not dumped.";
            }
            ("To check the live cluster:", vec![FIND_HANGING.to_owned()])
        }
    };
    Open {
        hangs: hangs.then_some(true),
        partitions: vec![Place {
            partition: held.partition.clone(),
            start_offset: held.from,
        }],
        producer_id: held.producer,
        producer_epoch: held.epoch,
        transactional_id: id.cloned(),
        state: of.map(|it| it.state.clone()),
        started_ms: None,
        last_written_ms: held.written_ms,
        open_for_ms: held.open_for_ms,
        times_out_ms: None,
        description,
        advice,
        commands,
    }
}

/// Describes a transaction that is open on its coordinator, with start offsets where partition data provides them.
fn transaction(it: &Transaction, held: &[&OpenTransaction], may_hang_elsewhere: bool) -> Open {
    let listed = it.partitions.iter().flatten();
    // An unnamed partition can only be the transaction's sole one.
    let is_sole = listed.clone().count() == 1 && held.len() == 1;
    let place = |partition: &String| Place {
        partition: partition.clone(),
        start_offset: held
            .iter()
            .find(|it| is_sole || it.partition == *partition)
            .and_then(|it| it.from),
    };
    let mut places: Vec<Place> = listed.map(place).collect();
    if places.is_empty() {
        places.extend(held.iter().map(|it| place(&it.partition)));
    }
    let who = producer(it.producer, None, it.epoch);
    let mut description = format!("{} is {}", printable(&it.id), it.state);
    let (began, lasts) = match it.state.as_str() {
        "Ongoing" => (" since", ", for"),
        // No tool reports when the transaction was prepared.
        _ => (", begun", ", open for"),
    };
    if let Some(time) = it.started_ms.and_then(utc) {
        let _ = write!(description, "{began} {time}");
    }
    if let Some(time) = it.open_for_ms {
        let _ = write!(description, "{lasts} {}", span(time));
    }
    let _ = write!(description, ": {who}");
    let place = |it: &Place| {
        let offset = it.start_offset.map(|it| format!(" from offset {it}"));
        printable(&it.partition) + &offset.unwrap_or_default()
    };
    let few: Vec<_> = places.iter().take(SHOWN).map(place).collect();
    if !few.is_empty() {
        let _ = write!(description, " holds {} open", few.join(", "));
    }
    if places.len() > SHOWN {
        let _ = write!(
            description,
            ", {} in all",
            several(places.len(), "partition")
        );
    }
    let mut commands = commands(it);
    if may_hang_elsewhere {
        // Fencing would erase the coordinator's evidence of whether that other transaction is safe to abort.
        commands.truncate(1);
    }
    Open {
        hangs: Some(false),
        partitions: places,
        producer_id: it.producer,
        producer_epoch: it.epoch,
        transactional_id: Some(it.id.clone()),
        state: Some(it.state.clone()),
        started_ms: it.started_ms,
        last_written_ms: held.iter().filter_map(|it| it.written_ms).max(),
        open_for_ms: it.open_for_ms,
        times_out_ms: end(it),
        description: format!("{description}.\n  {}", times_out(it)),
        advice: match commands.len() {
            1 => "To see its current state:",
            _ => "To inspect it, or to abort it now:",
        },
        commands,
    }
}

const HANGING: &str = "fencepost txn hanging --abort --bootstrap HOST:PORT";
const FIND_HANGING: &str = "fencepost txn hanging --bootstrap HOST:PORT";

fn kafkas_abort(held: &OpenTransaction) -> String {
    let at = held.partition.rsplit_once('-');
    let at = at.filter(|_| is_named(&held.partition));
    let (topic, partition) = at.unwrap_or(("T", "P"));
    let offset = held.from.map_or("N".to_owned(), |it| it.to_string());
    format!(
        "kafka-transactions.sh --bootstrap-server HOST:PORT abort --topic {} --partition {} --start-offset {offset}",
        quoted(topic),
        quoted(partition)
    )
}

/// The suggested commands for a transaction known to its coordinator. A prepared transaction can no longer be aborted, and one
/// that belongs to an external transaction manager must not be.
fn commands(it: &Transaction) -> Vec<String> {
    let id = quoted(&it.id);
    let all = ["describe", "abort"]
        .map(|what| format!("fencepost txn {what} {id} --bootstrap HOST:PORT"));
    let many = if is_free(it) { 2 } else { 1 };
    all.into_iter().take(many).collect()
}

/// Whether its producer or a timeout can still decide its outcome.
fn is_free(it: &Transaction) -> bool {
    it.state == "Ongoing" && it.timeout_ms != Some(TWO_PHASE_TIMEOUT_MS)
}

fn end(it: &Transaction) -> Option<i64> {
    let end = it.started_ms?.checked_add(it.timeout_ms?)?;
    is_free(it).then_some(end)
}

/// Describes when it will end without intervention.
fn times_out(it: &Transaction) -> String {
    if it.state != "Ongoing" {
        return "It is prepared, and completes when its coordinator has written a marker to each partition.".to_owned();
    }
    if it.timeout_ms == Some(TWO_PHASE_TIMEOUT_MS) {
        return "It has no timeout: an external transaction manager decides it (KIP-939)."
            .to_owned();
    }
    match (end(it).and_then(utc), it.timeout_ms.map(span)) {
        (Some(time), Some(timeout)) if it.is_overdue() => {
            format!("It should have been aborted at {time}, after {timeout}, and was not.")
        }
        (Some(time), Some(timeout)) => {
            format!(
                "Its coordinator aborts it at {time}, after {timeout}, if its producer does not end it."
            )
        }
        (None, Some(timeout)) => {
            format!("Its coordinator aborts it after {timeout} if its producer does not end it.")
        }
        (_, None) => "Its coordinator aborts it after its timeout if its producer does not end it."
            .to_owned(),
    }
}

fn producer(id: Option<i64>, name: Option<String>, epoch: Option<i64>) -> String {
    let id = id.map_or("a producer".to_owned(), |id| format!("producer {id}"));
    let epoch = epoch.map(|it| format!("epoch {it}"));
    let more: Vec<_> = name.into_iter().chain(epoch).collect();
    match more.is_empty() {
        true => id,
        false => format!("{id} ({})", more.join(", ")),
    }
}

/// Escapes control characters: clients choose their transactional IDs freely.
pub fn printable(text: &str) -> String {
    let escape = |it: char| match it.is_control() {
        true => it.escape_default().to_string(),
        false => it.to_string(),
    };
    text.chars().map(escape).collect()
}

/// Quotes a name as a shell word.
fn quoted(name: &str) -> String {
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "._-/:@+,=".contains(it);
    match !name.is_empty() && name.chars().all(is_plain) {
        true => name.to_owned(),
        false => format!("'{}'", printable(name).replace('\'', "'\\''")),
    }
}

/// Formats a duration.
fn span(ms: i64) -> String {
    match ms / 1000 {
        0 => format!("{ms} ms"),
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ ..7200 => format!("{} min", seconds / 60),
        seconds => format!("{} h", seconds / 3600),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_shell_quoted() {
        assert_eq!(quoted("billing-7"), "billing-7");
        assert_eq!(quoted("it's; rm\u{1b}"), "'it'\\''s; rm\\u{1b}'");
    }
}
