//! Violations of exactly-once processing, with their usual causes.

use serde::Serialize;

use crate::compare::Difference;
use crate::fault::{Kind, Step};
use crate::trace::Trace;

/// What went wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ViolationKind {
    /// The input is committed, but expected output is missing.
    LostOutput,
    /// Output was committed more often than expected.
    DuplicateOutput,
    /// Output was committed that a run without faults does not have.
    UnexpectedOutput,
    /// The output depends on input of an aborted transaction.
    AbortedInput,
    /// The output is wrong, and the application uses OffsetCommit.
    OffsetsOutsideTransaction,
    /// Output is lost, and the application went on after an aborted transaction.
    OffsetsPastAbortedWork,
    /// The application does not commit its input.
    NoProgress,
}

/// A violation with its evidence.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Violation {
    /// What went wrong.
    pub kind: ViolationKind,
    /// The same for people.
    pub message: String,
    /// The compared part of each affected record.
    pub records: Vec<String>,
}

impl Violation {
    pub(crate) fn new(kind: ViolationKind, message: impl Into<String>) -> Self {
        Self {
            kind,
            message: message.into(),
            records: Vec::new(),
        }
    }
}

/// The damage to the output, followed by its cause if the requests show one.
///
/// A cause alone is no violation: Flink, for one, is exactly-once although it commits offsets outside its transactions.
pub(crate) fn diagnose(
    difference: Difference,
    fault: Option<Kind>,
    trace: &Trace,
    has_aborted: bool,
) -> Vec<Violation> {
    use ViolationKind::*;
    let has_lost = !difference.lost.is_empty();
    let has_surplus = !difference.duplicated.is_empty() || !difference.unexpected.is_empty();
    let cause = if has_surplus && fault == Some(Kind::AbortedInput) {
        Some((AbortedInput, "output was derived from aborted input"))
    } else if !difference.is_empty() && trace.steps.contains(&Step::OffsetCommit) {
        Some((
            OffsetsOutsideTransaction,
            "offsets were committed outside a transaction",
        ))
    } else if has_lost && !has_surplus && has_aborted {
        Some((
            OffsetsPastAbortedWork,
            "offsets were committed past aborted work",
        ))
    } else {
        None
    };
    let damage = [
        (LostOutput, "lost", difference.lost),
        (DuplicateOutput, "duplicated", difference.duplicated),
        (UnexpectedOutput, "unexpected", difference.unexpected),
    ];
    let damage =
        damage
            .into_iter()
            .filter(|it| !it.2.is_empty())
            .map(|(kind, adjective, records)| {
                let plural = if records.len() == 1 { "" } else { "s" };
                Violation {
                    kind,
                    message: format!("{} {adjective} record{plural}", records.len()),
                    records,
                }
            });
    damage
        .chain(cause.map(|(kind, message)| Violation::new(kind, message)))
        .collect()
}

/// The usual fix for the last violation of [`diagnose`], which is the most specific.
pub(crate) fn usual_fix(
    violation: ViolationKind,
    fault: Option<Kind>,
    trace: &Trace,
) -> &'static str {
    use ViolationKind::*;
    match (violation, fault) {
        (AbortedInput, _) => "Set isolation.level=read_committed on the consumer.",
        (NoProgress, _) => {
            "After an abortable error, abort and rewind. After a fatal error, exit, or replace the producer and rewind."
        }
        _ if trace.has_plain_output => {
            "Set a transactional.id, and write the output and the offsets in one transaction."
        }
        (OffsetsOutsideTransaction, _) => {
            "Set enable.auto.commit=false, and commit offsets only with sendOffsetsToTransaction."
        }
        (OffsetsPastAbortedWork, _) => {
            "After an abort, seek to the committed offsets (or the beginning) and roll back state derived from the aborted records."
        }
        (LostOutput, _) => {
            "Abort if any send fails, and commit an offset only in the transaction that has all of its output."
        }
        (UnexpectedOutput, _) => {
            "Keep state in the transaction (a changelog topic), and restore it after an abort or a restart."
        }
        (DuplicateOutput, None) => {
            "Commit the last processed offset plus one for every partition, and start from the committed offsets."
        }
        (DuplicateOutput, Some(Kind::HeldResponse | Kind::LostResponse | Kind::BrokerRestart)) => {
            "A commit that timed out may have succeeded. Retry the commit, or restart from the committed offsets; do not resend."
        }
        (DuplicateOutput, Some(Kind::Takeover | Kind::Rebalance | Kind::SessionTimeout)) => {
            "Pass the consumer's current group metadata with the offsets (KIP-447). Discard polled records when fenced or revoked."
        }
        (DuplicateOutput, Some(_)) => {
            "Commit the output and the offsets of all its partitions in one transaction, and resume from the committed offsets."
        }
    }
}
