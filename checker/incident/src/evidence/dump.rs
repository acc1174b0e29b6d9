//! Open transactions in the log segments and producer snapshots that `kafka-dump-log.sh` (`DumpLogSegments`) prints.

use super::audit::Batches;
use super::entries::{Entry, Kind};
use super::incident::{Incident, OpenTransaction, Source};
use super::lines::{number, value};
use super::txn_log;
use std::collections::BTreeMap;

const NOT_DECODED: &str = "the transaction log's records are not decoded; run `kafka-dump-log.sh --transaction-log-decoder`";

/// The files of one directory. They may be dumped in any order, so offsets decide what is open.
#[derive(Default)]
struct Log {
    producers: BTreeMap<i64, Producer>,
    /// The producer ID of the last batch, to which the following records belong.
    current: Option<i64>,
    batches: Batches,
    /// Kafka 2.0 prints either batches or records.
    records: Batches,
}

#[derive(Default)]
struct Producer {
    /// Transactional writes after `ended_at`, by offset.
    writes: BTreeMap<i64, Write>,
    /// Every write up to this offset is decided.
    ended_at: Option<i64>,
    /// The offset of its last decoded marker, and whether it is a commit.
    last_marker: Option<(i64, bool)>,
}

struct Write {
    epoch: Option<i64>,
    timestamp: Option<i64>,
    source: Source,
}

/// Adds the entries to `incident`, and the lines that it cannot parse to `skipped`. Returns whether any entry could have shown
/// an open transaction.
///
/// # Errors
/// A dump of the transaction log without its decoder.
pub(super) fn read(
    entries: &[Entry],
    incident: &mut Incident,
    skipped: &mut Vec<usize>,
) -> Result<bool, String> {
    let (mut directory, mut file) = ("", "");
    let mut logs: BTreeMap<&str, Log> = BTreeMap::new();
    let (mut has_evidence, mut has_decoded, mut needs_decoder) = (false, false, false);
    for Entry { kind, line, text } in entries {
        let log = logs.entry(directory).or_default();
        let is_decoded = matches!(kind, Kind::Metadata | Kind::Json) || txn_log::is_dumped(text);
        let parsed = match kind {
            Kind::File => {
                let path = value(text, "Dumping").unwrap_or_default().trim();
                (directory, file) = path.rsplit_once(['/', '\\']).unwrap_or((".", path));
                let log = logs.entry(directory).or_default();
                log.batches.begin_file();
                log.records.begin_file();
                continue;
            }
            // Indexes show no open transaction.
            Kind::Record | Kind::Unknown if file.ends_with("index") && text.contains("ffset: ") => {
                continue;
            }
            Kind::Unknown => None,
            Kind::StartOffset => continue,
            Kind::Metadata => txn_log::read_metadata(text, incident),
            Kind::Json => txn_log::read_json(text, incident),
            Kind::Record if is_decoded => txn_log::read_dumped(text, incident),
            Kind::Record => log.record(text),
            Kind::Batch => log.batch(&compact(text)),
            Kind::Producer => log.snapshot(&compact(text), number(file, "")),
        };
        if parsed.is_none() && matches!(kind, Kind::Batch | Kind::Record) {
            log.batches.skip();
            log.records.skip();
        }
        skipped.extend(parsed.is_none().then_some(*line));
        has_evidence |= parsed.is_some();
        has_decoded |= is_decoded;
        needs_decoder |= matches!(kind, Kind::Batch | Kind::Record)
            && directory.contains("__transaction_state-");
    }
    if needs_decoder && !has_decoded && incident.transactions.is_empty() {
        return Err(NOT_DECODED.to_owned());
    }
    for (directory, log) in logs {
        let name = partition_name(directory);
        log.report(&name, incident);
        // The transaction log is compacted, and has no transactional batches.
        if !log.producers.is_empty() || !has_decoded {
            let audited = log
                .batches
                .audit(&name)
                .or_else(|| log.records.audit(&name));
            incident.audited.extend(audited);
        }
    }
    Ok(has_evidence)
}

/// Wrapping may have put a space anywhere, and no field that is read contains one.
fn compact(text: &str) -> String {
    text.split_whitespace().collect()
}

/// `TOPIC-N` if the directory is named as Kafka names it, otherwise a description. `fencepost serve` uses `TOPIC_ID-N`.
fn partition_name(directory: &str) -> String {
    let name = directory.rsplit(['/', '\\']).next().unwrap_or(directory);
    let is_uuid = |topic: &str| topic.split('-').map(str::len).eq([8, 4, 4, 4, 12]);
    match name.rsplit_once('-') {
        Some((topic, index)) if index.parse::<u32>().is_ok() && !is_uuid(topic) => name.to_owned(),
        _ if ["", "."].contains(&directory) => "the dumped partition".to_owned(),
        _ => format!("the partition in {directory}"),
    }
}

/// Whether a field's value is `yes` or `no`; `None` if it is neither.
fn either(fields: &str, name: &str, [yes, no]: [&str; 2]) -> Option<bool> {
    let value = value(fields, name)?;
    (value.starts_with(yes) || value.starts_with(no)).then(|| value.starts_with(yes))
}

fn flag(fields: &str, name: &str) -> Option<bool> {
    either(fields, name, ["true", "false"])
}

impl Log {
    fn batch(&mut self, fields: &str) -> Option<()> {
        self.current = None;
        if flag(fields, "isvalid:") == Some(false) {
            return None;
        }
        let (offset, is_control) = (number(fields, "baseOffset:")?, flag(fields, "isControl:")?);
        self.append(fields, offset, is_control)?;
        self.batches.push(
            fields,
            offset,
            flag(fields, "isTransactional:")?,
            is_control,
        )
    }

    fn record(&mut self, text: &str) -> Option<()> {
        // Keys, values and header names are the user's, and may contain anything.
        let head = text.split(" key: ").next()?.split(" payload: ").next()?;
        let head = compact(head);
        let (fields, headers) = head.split_once("headerKeys:").unwrap_or((&head, &head));
        let offset = number(fields, "offset:")?;
        let commits = match headers.contains("]endTxnMarker:") || fields.contains("endTxnMarker:") {
            true => Some(either(headers, "endTxnMarker:", ["COMMIT", "ABORT"])?),
            false => None,
        };
        if !text.starts_with('|') {
            if flag(fields, "isvalid:") == Some(false) {
                return None;
            }
            self.append(fields, offset, commits.is_some())?;
            self.records.push(
                fields,
                offset,
                flag(fields, "isTransactional:")?,
                commits.is_some(),
            )?;
        }
        if let Some(commits) = commits {
            self.batches.decide(offset, commits);
            self.records.decide(offset, commits);
        }
        if let Some(producer) = self.producers.get_mut(&self.current?) {
            producer.last_marker = producer.last_marker.max(commits.map(|it| (offset, it)));
        }
        Some(())
    }

    fn append(&mut self, fields: &str, offset: i64, is_control: bool) -> Option<()> {
        let id = number(fields, "producerId:")?;
        self.current = Some(id);
        if flag(fields, "isTransactional:")? {
            let producer = self.producers.entry(id).or_default();
            match is_control {
                true => producer.end(offset),
                false => producer.write(offset, fields, Source::Segment),
            }
        }
        Some(())
    }

    /// `end` is the log end offset at which the snapshot was taken.
    fn snapshot(&mut self, fields: &str, end: Option<i64>) -> Option<()> {
        let producer = self
            .producers
            .entry(number(fields, "producerId:")?)
            .or_default();
        let first = value(fields, "currentTxnFirstOffset:")?;
        if first.starts_with("None") || first.starts_with("OptionalLong.empty") {
            producer.end(end.unwrap_or(0).saturating_sub(1));
        } else {
            let (first, _) = first.split_once([')', ']'])?;
            let offset = number(first, "Some(").or(number(first, "OptionalLong["))?;
            producer.end(offset.saturating_sub(1));
            producer.write(offset, fields, Source::Snapshot);
        }
        Some(())
    }

    fn report(&self, name: &str, incident: &mut Incident) {
        let any_open = self.producers.values().any(|it| !it.writes.is_empty());
        let last_gap = self.batches.last_gap().max(self.records.last_gap());
        for (id, producer) in &self.producers {
            let writes = &producer.writes;
            if let Some(((offset, first), last)) =
                writes.first_key_value().zip(writes.values().next_back())
            {
                incident.holds(OpenTransaction {
                    partition: name.to_owned(),
                    producer: Some(*id),
                    epoch: first.epoch,
                    from: Some(*offset),
                    written_ms: last.timestamp,
                    source: match last_gap >= Some(*offset) {
                        true => Source::BeforeGap,
                        false => last.source,
                    },
                    ..OpenTransaction::default()
                });
            }
            // Other producers' markers do not explain an open transaction.
            if let Some((_, commits)) = producer
                .last_marker
                .filter(|_| !writes.is_empty() || !any_open)
            {
                incident.marked(name, commits);
            }
        }
    }
}

impl Producer {
    fn end(&mut self, offset: i64) {
        self.ended_at = self.ended_at.max(Some(offset));
        self.writes = self.writes.split_off(&offset.saturating_add(1));
    }

    fn write(&mut self, offset: i64, fields: &str, source: Source) {
        let is_known = source == Source::Snapshot && self.writes.contains_key(&offset);
        if Some(offset) > self.ended_at && !is_known {
            let times = [
                "CreateTime:",
                "LogAppendTime:",
                "lastTimestamp:",
                "timestamp:",
            ];
            let write = Write {
                epoch: number(fields, "producerEpoch:"),
                timestamp: times.iter().find_map(|name| number(fields, name)),
                source,
            };
            self.writes.insert(offset, write);
        }
    }
}
