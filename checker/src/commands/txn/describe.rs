//! `fencepost txn list` and `fencepost txn describe`.

use std::cmp::Reverse;

use fencepost_client::{Cluster, TransactionDescription};
use serde::Serialize;

use super::with_groups;
use crate::failure;
use fencepost_admin::txn::{self, PendingGroups, age_ms, partition_name};
use fencepost_incident::evidence::{is_open, printable};
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::numbers::several;
use fencepost_model::output::print_report;

#[derive(Serialize)]
struct Row {
    transactional_id: String,
    state: String,
    producer_id: i64,
    producer_epoch: i16,
    timeout_ms: i32,
    open_for_ms: Option<i64>,
    partitions: Vec<String>,
    /// The groups whose offsets it holds pending.
    groups: Vec<String>,
    /// Each partition with its groups.
    #[serde(skip)]
    labels: Vec<String>,
}

impl Row {
    fn new(
        transactional_id: String,
        found: TransactionDescription,
        pending: &PendingGroups,
    ) -> Self {
        let (mut groups, mut labels) = (Vec::new(), Vec::new());
        for partition in &found.partitions {
            let blocked = pending.of(partition, found.producer.id);
            labels.push(with_groups(&partition_name(partition), &blocked));
            groups.extend(blocked);
        }
        Self {
            transactional_id,
            // The coordinator keeps the start time of a completed transaction.
            open_for_ms: age_ms(found.start_time_ms).filter(|_| is_open(&found.state)),
            state: found.state,
            producer_id: found.producer.id,
            producer_epoch: found.producer.epoch,
            timeout_ms: found.timeout_ms,
            partitions: found.partitions.iter().map(partition_name).collect(),
            groups,
            labels,
        }
    }
}

#[derive(Serialize)]
struct Report {
    transactions: Vec<Row>,
    /// Why transactional IDs may be missing.
    incomplete: Option<String>,
}

/// Lists every transactional ID, the oldest open transaction first.
pub(super) fn all(cluster: &mut Cluster, json: bool) -> Result<Exit, Failure> {
    let listing = txn::list(cluster, &[]);
    let partitions = listing.transactions.values().flat_map(|it| &it.partitions);
    let pending = PendingGroups::read(cluster, partitions);
    let row = |(id, found)| Row::new(id, found, &pending);
    let mut report = Report {
        incomplete: listing.why_incomplete(),
        transactions: listing.transactions.into_iter().map(row).collect(),
    };
    report
        .transactions
        .sort_by_key(|it| Reverse(it.open_for_ms));
    let mut text = table(&report.transactions);
    if listing.unavailable.is_none() {
        text += &several(report.transactions.len(), "transactional ID");
        text.extend(listing.caveat.map(|it| format!(" ({it})")));
        text.push('\n');
    }
    print_report(json, listing.unavailable.is_none(), &report, |_| text)?;
    match listing.unavailable {
        Some((subject, error)) => Err(failure::about(
            &format!("the list is incomplete: {subject}"),
            &error,
        )),
        None => Ok(Exit::AsExpected),
    }
}

fn table(rows: &[Row]) -> String {
    if rows.is_empty() {
        return String::new();
    }
    let heading = "producer ID";
    let widths = rows.iter().map(|it| it.producer_id.to_string().len());
    let width = widths.fold(heading.len(), usize::max);
    let mut text = format!("{:<15} {heading:>width$}  transactional ID\n", "state");
    for it in rows {
        let mut line = format!(
            "{:<15} {:>width$}  {}",
            it.state, it.producer_id, it.transactional_id
        );
        if let Some(ms) = it.open_for_ms {
            line += &format!("  open for {} s: {}", ms / 1000, it.labels.join(", "));
        }
        text += &(printable(&line) + "\n");
    }
    text
}

/// Describes one transactional ID.
pub(super) fn one(cluster: &mut Cluster, id: &str, json: bool) -> Result<Exit, Failure> {
    let found = txn::describe(cluster, id);
    let found = found.map_err(|error| failure::about(&printable(id), &error))?;
    let pending = PendingGroups::read(cluster, &found.partitions);
    let row = Row::new(id.to_owned(), found, &pending);
    let mut text = printable(&format!("{id}: {}", row.state));
    if let Some(ms) = row.open_for_ms {
        let (open, timeout) = (ms / 1000, row.timeout_ms / 1000);
        text += &format!(", open for {open} s (timeout {timeout} s)");
    }
    text += &format!(
        "\nproducer {} at epoch {}\n",
        row.producer_id, row.producer_epoch
    );
    for partition in &row.labels {
        text += &format!("  {}\n", printable(partition));
    }
    print_report(json, true, &row, |_| text)
}
