//! Reports the audit of the dumped logs.

use super::audit::Audited;
use super::summary::printable;
use fencepost::types::Timestamp;
use fencepost_admin::audit::{BLIND_SPOTS, Finding, Flaw, compare};
use fencepost_model::exit::Exit;
use serde::Serialize;
use std::collections::BTreeSet;

/// The maximum number printed; `--json` includes all.
const SHOWN: usize = 20;
const NO_RESULTS: &str = "The dump cannot show a split transaction, because it omits whether markers commit; add --print-data-log.";

/// The anomalies in the dumped logs, and what the dumps omit.
#[derive(Default, Serialize)]
pub struct Anomalies {
    findings: Vec<Anomaly>,
    /// The number of offsets between the dumped batches.
    missing_offsets: u64,
    #[serde(skip)]
    notes: Vec<String>,
    #[serde(skip)]
    is_damaged: bool,
}

/// Its fields are named as in `txn audit --json`.
#[derive(Serialize)]
struct Anomaly {
    partition: String,
    kind: &'static str,
    #[serde(rename = "says")]
    description: String,
    first_offset: i64,
    last_offset: i64,
    producer_id: i64,
    producer_epoch: i16,
    #[serde(skip)]
    rule: &'static str,
    #[serde(rename = "inconclusive")]
    is_inconclusive: bool,
}

impl Anomalies {
    pub(super) fn of(logs: &[Audited]) -> Self {
        let mut all = Self::default();
        for log in logs {
            let (name, coverage) = (printable(&log.partition), log.coverage);
            all.notes
                .extend(coverage.notes().iter().map(|it| format!("{name}: {it}.")));
            all.missing_offsets = all.missing_offsets.saturating_add(coverage.missing_offsets);
            all.is_damaged |= coverage.is_damaged();
            for finding in &log.findings {
                let description = finding.qualified(match finding.flaw {
                    // The dump may omit the next marker's result.
                    Flaw::Unmarked(None) => "a transaction without a marker".to_owned(),
                    flaw => flaw.to_string(),
                });
                all.add(log, finding, description);
            }
        }
        let outcomes = Vec::from_iter(logs.iter().map(|log| &log.outcomes));
        // A dump does not say when it was taken, so no marker counts as recent.
        for conflict in compare(&outcomes, Timestamp::from_millis(i64::MAX)) {
            let description = conflict.description(|index| printable(&logs[index].partition));
            all.add(&logs[conflict.partition], &conflict.finding, description);
        }
        if outcomes.iter().any(|it| it.lacks_results) {
            all.notes.push(NO_RESULTS.to_owned());
        }
        if !logs.is_empty() && all.exit().is_none() {
            all.notes.push(BLIND_SPOTS.to_owned());
        }
        all
    }

    fn add(&mut self, log: &Audited, finding: &Finding, description: String) {
        let written = finding.written;
        self.findings.push(Anomaly {
            partition: log.partition.clone(),
            kind: finding.flaw.name(),
            description,
            first_offset: written.first_offset.get(),
            last_offset: written.last_offset.get(),
            producer_id: written.producer_id.get(),
            producer_epoch: written.producer_epoch.get(),
            rule: finding.flaw.rule(),
            is_inconclusive: finding.is_inconclusive(),
        });
    }

    /// The exit code that they call for, if any.
    pub fn exit(&self) -> Option<Exit> {
        match self.findings.iter().any(|it| !it.is_inconclusive) {
            true => Some(Exit::Finding),
            false => (self.is_damaged || !self.findings.is_empty()).then_some(Exit::Usage),
        }
    }

    /// What the dumps do not or cannot show.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// The findings, then the rules that they violate.
    pub fn text(&self) -> String {
        let line = |it: &Anomaly| {
            format!(
                "{}, from offset {}: {} (producer {} at epoch {})",
                printable(&it.partition),
                it.first_offset,
                it.description,
                it.producer_id,
                it.producer_epoch
            )
        };
        let mut lines: Vec<_> = self.findings.iter().take(SHOWN).map(line).collect();
        if self.findings.len() > SHOWN {
            lines.push(format!(
                "And {} more; --json lists all.",
                self.findings.len() - SHOWN
            ));
        }
        let rules: BTreeSet<_> = self.findings.iter().map(|it| it.rule).collect();
        lines.extend(rules.into_iter().map(str::to_owned));
        lines.into_iter().map(|it| it + "\n").collect()
    }
}
