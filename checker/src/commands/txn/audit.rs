//! `fencepost txn audit`: scans partition logs for violations of the transaction protocol.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use fencepost::types::{Timestamp, TransactionResult};
use fencepost_admin::audit::{
    BLIND_SPOTS, Conflict, Coverage, Finding, Flaw, LogAudit, Outcomes, compare, read_partition,
};
use fencepost_admin::txn::{self, is_corrupt, partition_name};
use fencepost_client::{Cluster, RequestError, TopicPartition};
use serde::Serialize;

use crate::args::Audit;
use crate::failure;
use fencepost_incident::evidence::printable;
use fencepost_junit::{Case, Verdict};
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::interrupt;
use fencepost_model::numbers::{count, several, utc};
use fencepost_model::output::print_result;
use fencepost_model::progress::{self, Pace};

const BY_TIMESTAMP: &str = "--last selects by timestamp. Recent records with an older event time are audited only if they follow \
                            a batch of the period, or a marker of the period decides them. \
                            The period's markers are compared with those in at least 1,000 earlier offsets of each partition.";
const OPEN: &str = "An open transaction blocks read_committed consumers. A log may not show whether it hangs; `fencepost txn hanging` does.";
/// How long the markers of one transaction may take to reach all its partitions, clock skew included.
const MARKER_SPREAD: Duration = Duration::from_secs(60);

#[derive(Debug, Default, Serialize)]
struct Report {
    findings: Vec<Row>,
    partitions: Vec<Partition>,
    not_read: Vec<String>,
    /// What the audit has not seen, or cannot see.
    notes: Vec<String>,
    /// The cause for each entry of `not_read`.
    #[serde(skip)]
    errors: Vec<RequestError>,
}

#[derive(Debug, Serialize)]
struct Partition {
    partition: String,
    transactions: u64,
    open: usize,
    batches: u64,
    missing_offsets: u64,
    unread_bytes: u64,
    #[serde(skip)]
    coverage: Coverage,
    #[serde(skip)]
    outcomes: Outcomes,
}

#[derive(Debug, Serialize)]
struct Row {
    partition: String,
    kind: &'static str,
    #[serde(rename = "says")]
    description: String,
    #[serde(skip)]
    rule: &'static str,
    /// Whether a log without data loss can look the same.
    #[serde(rename = "inconclusive")]
    is_inconclusive: bool,
    first_offset: i64,
    last_offset: i64,
    producer_id: i64,
    producer_epoch: i16,
    /// When the last of these records was written, in milliseconds since 1970.
    written_at_ms: Option<i64>,
    /// The marker that decided them, where it was another transaction's.
    #[serde(skip_serializing_if = "Option::is_none")]
    decided_by: Option<Marker>,
}

#[derive(Debug, Serialize)]
struct Marker {
    offset: i64,
    commits: bool,
}

/// Scans partition directories.
pub(super) fn files(directories: &[PathBuf], json: bool) -> Result<Exit, Failure> {
    let read = |directory: &Path| {
        let mut audit = LogAudit::default();
        let read = read_partition(directory, &mut audit);
        read.map_err(Failure::usage)?;
        Ok::<_, Failure>(audit)
    };
    let mut report = Report::default();
    progress::begin(directories.len());
    for directory in directories {
        report.add(name(directory), &read(directory)?);
    }
    for conflicts in report.compare().chunk_by(|a, b| a.partition == b.partition) {
        // A running broker may have written the marker while the other directories were read.
        let again = conflicts
            .iter()
            .any(may_hang)
            .then(|| read(&directories[conflicts[0].partition]));
        let open = Vec::from_iter(again.transpose()?.iter().flat_map(LogAudit::open));
        for conflict in conflicts {
            let first = conflict.finding.written.first_offset;
            if !may_hang(conflict) || open.iter().any(|records| records.first_offset == first) {
                report.add_conflict(conflict);
            }
        }
    }
    report.print(json)
}

fn may_hang(conflict: &Conflict) -> bool {
    conflict.finding.flaw == Flaw::Hanging
}

/// Compares the partitions that were read. They were read one by one, so a transaction hangs only if it is still open.
fn compare_live(cluster: &mut Cluster, partitions: &[TopicPartition], report: &mut Report) {
    let conflicts = report.compare();
    let suspects = conflicts.iter().filter(|conflict| may_hang(conflict));
    let suspects =
        BTreeSet::from_iter(suspects.map(|conflict| partitions[conflict.partition].clone()));
    let stable = txn::last_stable_offsets(cluster, Vec::from_iter(suspects));
    for mut conflict in conflicts {
        let first = conflict.finding.written.first_offset.get();
        let offset = stable.get(&partitions[conflict.partition]);
        match offset {
            _ if !may_hang(&conflict) => {}
            Some(Ok(offset)) if *offset == first => conflict.confirm_open(),
            // It has ended, or an older transaction hides whether it has.
            Some(Ok(_)) => continue,
            Some(Err(_)) | None => {}
        }
        report.add_conflict(&conflict);
    }
}

/// Scans the partitions of a cluster.
pub(super) fn live(cluster: &mut Cluster, args: &Audit, json: bool) -> Result<Exit, Failure> {
    let exists = |topic: &String| cluster.partitions().any(|it| it.topic == *topic);
    if let Some(unknown) = args.topics.iter().find(|it| !exists(it)) {
        return Err(Failure::Usage(format!(
            "topic {unknown:?} does not exist, or this client may not describe it"
        )));
    }
    let mut partitions: Vec<TopicPartition> = cluster.partitions().cloned().collect();
    partitions.retain(|it| args.topics.is_empty() || args.topics.contains(&it.topic));
    if partitions.is_empty() {
        let message = "inconclusive: this client sees no topic in the cluster";
        return Err(Failure::Usage(message.to_owned()));
    }
    progress::begin(partitions.len());
    let pace = Pace::of(false);
    let mut report = Report::default();
    let on_start = |partition: &_| pace.report(|| partition_name(partition));
    let summarize = |partition: &_, audit: &_| {
        let mut part = Report::default();
        part.add(partition_name(partition), audit);
        part
    };
    let results = txn::audit(cluster, partitions, args.last, on_start, summarize);
    let mut read = Vec::new();
    for (partition, result) in results {
        match result {
            Ok(part) => {
                report.findings.extend(part.findings);
                report.partitions.extend(part.partitions);
                read.push(partition);
            }
            Err(error) => {
                report.not_read.push(partition_name(&partition));
                report.errors.push(error);
            }
        }
    }
    compare_live(cluster, &read, &mut report);
    report
        .notes
        .extend(args.last.map(|_| BY_TIMESTAMP.to_owned()));
    report.print(json)
}

/// Kafka names a partition's directory after the partition.
fn name(folder: &Path) -> String {
    let name = folder.file_name().unwrap_or(folder.as_os_str());
    name.to_string_lossy().into_owned()
}

/// What Ctrl-C reports for a partition that has been read. Only the comparison with the other partitions could clear it.
fn partial_cases(partition: &str, findings: &[Row]) -> Vec<Case> {
    let name = printable(partition);
    if findings.is_empty() {
        let reason = "no finding so far; not compared with the other partitions";
        return vec![Case::new(name, Verdict::Skipped, reason)];
    }
    let case = |finding: &Row| match finding.is_inconclusive {
        true => Case::new(&name, Verdict::Inconclusive, &finding.description),
        false => Case::new(&name, Verdict::Violated, &finding.description),
    };
    findings.iter().map(case).collect()
}

impl Report {
    fn add(&mut self, partition: String, audit: &LogAudit) {
        let found = audit.findings();
        let rows = Vec::from_iter(found.iter().map(|finding| Row::of(&partition, finding)));
        progress::done();
        interrupt::finished(partial_cases(&partition, &rows));
        self.findings.extend(rows);
        let coverage = audit.coverage();
        self.partitions.push(Partition {
            partition,
            transactions: audit.ended(),
            open: audit.open().count(),
            batches: coverage.batches,
            missing_offsets: coverage.missing_offsets,
            unread_bytes: coverage.unread_bytes,
            coverage,
            outcomes: audit.outcomes(),
        });
    }

    fn compare(&self) -> Vec<Conflict> {
        let outcomes = Vec::from_iter(self.partitions.iter().map(|it| &it.outcomes));
        compare(
            &outcomes,
            Timestamp::from_millis(txn::before_now(MARKER_SPREAD)),
        )
    }

    fn add_conflict(&mut self, conflict: &Conflict) {
        let name = |index: usize| &self.partitions[index].partition;
        self.findings.push(Row {
            description: conflict.description(|index| printable(name(index))),
            ..Row::of(name(conflict.partition), &conflict.finding)
        });
    }

    /// Why the audit is inconclusive, if it is.
    fn inconclusive_reason(&self) -> Option<&'static str> {
        if self.findings.iter().any(|it| !it.is_inconclusive) || !self.not_read.is_empty() {
            None
        } else if self.partitions.iter().any(|it| it.coverage.is_damaged()) {
            Some("inconclusive: part of a log could not be audited")
        } else if !self.findings.is_empty() {
            Some("inconclusive: a correct broker can also have written this")
        } else if self.partitions.iter().all(|it| it.batches == 0) {
            Some("inconclusive: there is no batch to audit")
        } else {
            None
        }
    }

    fn write_notes(&mut self) {
        for it in &self.partitions {
            let (name, notes) = (printable(&it.partition), it.coverage.notes());
            self.notes
                .extend(notes.iter().map(|note| format!("{name}: {note}")));
        }
        let has_open = self.partitions.iter().any(|it| it.open > 0);
        self.notes.extend(has_open.then(|| OPEN.to_owned()));
        let is_clear = self.findings.is_empty().then_some(BLIND_SPOTS);
        self.notes
            .extend(self.inconclusive_reason().or(is_clear).map(str::to_owned));
    }

    fn print(mut self, json: bool) -> Result<Exit, Failure> {
        self.write_notes();
        for (partition, error) in self.not_read.iter().zip(&self.errors) {
            let subject = format!("{} was not read", printable(partition));
            Failure::print_message(&failure::about(&subject, error).to_string());
        }
        let has_responded = |it: &_| matches!(it, &RequestError::NoLeader) || is_corrupt(it);
        let exit = match self.errors.iter().all(has_responded) {
            true if self.findings.is_empty() && self.errors.iter().any(is_corrupt) => Exit::Usage,
            true if self.inconclusive_reason().is_some() => Exit::Usage,
            true => Exit::of_report(self.findings.is_empty() && self.not_read.is_empty()),
            false => Exit::Unreachable,
        };
        print_result(json, exit, &self, Self::text)
    }

    fn text(&self) -> String {
        let mut text = String::from_iter(self.findings.iter().map(Row::text));
        let rules: BTreeSet<&str> = self.findings.iter().map(|it| it.rule).collect();
        text.extend(rules.iter().map(|rule| format!("{rule}\n")));
        let ended: u64 = self.partitions.iter().map(|it| it.transactions).sum();
        let open: usize = self.partitions.iter().map(|it| it.open).sum();
        text += &format!(
            "{} in {}; transactions: {} ended, {} open\n",
            several(self.findings.len(), "finding"),
            several(self.partitions.len(), "partition"),
            count(ended),
            count(open as u64),
        );
        text.extend(self.notes.iter().map(|note| format!("{note}\n")));
        if !self.not_read.is_empty() {
            let unread = several(self.not_read.len(), "partition");
            text += &format!("inconclusive: {unread} could not be read\n");
        }
        text
    }
}

impl Row {
    fn of(partition: &str, found: &Finding) -> Self {
        let decided_by = match found.flaw {
            Flaw::Unmarked(decision) => decision,
            _ => None,
        };
        let written = found.written;
        Self {
            partition: partition.to_owned(),
            kind: found.flaw.name(),
            rule: found.flaw.rule(),
            is_inconclusive: found.is_inconclusive(),
            description: found.qualified(found.flaw.to_string()),
            first_offset: written.first_offset.get(),
            last_offset: written.last_offset.get(),
            producer_id: written.producer_id.get(),
            producer_epoch: written.producer_epoch.get(),
            written_at_ms: Some(written.written_at.as_millis()).filter(|it| *it >= 0),
            decided_by: decided_by.map(|it| Marker {
                offset: it.offset.get(),
                commits: it.result == TransactionResult::Commit,
            }),
        }
    }

    fn text(&self) -> String {
        let offsets = match (self.first_offset, self.last_offset) {
            (first, last) if first == last => format!("offset {first}"),
            (first, last) => format!("offsets {first} to {last}"),
        };
        let time = self.written_at_ms.and_then(utc);
        let time = time.map_or_else(String::new, |it| format!(", {it}"));
        format!(
            "{}, {offsets}: {} (producer {} at epoch {}{time})\n",
            printable(&self.partition),
            self.description,
            self.producer_id,
            self.producer_epoch
        )
    }
}
