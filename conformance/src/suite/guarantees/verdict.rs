//! The guarantees, and their verdicts over the cases of a run.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Mutex, PoisonError};

use serde::Serialize;

/// A property that applications rely on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Guarantee {
    /// `read_committed` delivers the records of an acknowledged commit.
    NoLostCommit,
    /// `read_committed` delivers no record of an open or aborted transaction.
    NoAbortedRead,
    /// A transaction's writes all take effect once, or none does.
    Atomicity,
    /// A replaced producer cannot commit, and its uncommitted writes never take effect.
    Fencing,
    /// OffsetFetch returns only committed offsets, and with `require_stable` the latest.
    Offsets,
    /// Consumers reach the end of the log after every transaction has ended.
    NoHangingTransaction,
}

impl Guarantee {
    const NAMES: [(Self, &str); 6] = [
        (Self::NoLostCommit, "no lost commit"),
        (Self::NoAbortedRead, "no aborted read"),
        (Self::Atomicity, "atomicity"),
        (Self::Fencing, "fencing"),
        (Self::Offsets, "offsets"),
        (Self::NoHangingTransaction, "no hanging transaction"),
    ];
}

/// The verdict on a guarantee.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Status {
    /// No case got far enough to test it.
    NotReached,
    /// Some case tested it, and none violated it.
    Held,
    /// A case violated it.
    Broken,
}

/// A guarantee's row in the report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct GuaranteeResult {
    /// The guarantee.
    pub id: Guarantee,
    /// Its name in prose.
    pub name: &'static str,
    /// The verdict.
    pub verdict: Status,
    /// The cases that tested it or, if it is broken, those that violated it. The first of the latter has the shortest history.
    pub cases: Vec<&'static str>,
    /// What is wrong with `history`.
    pub reason: String,
    /// The shortest violating history, as one request and response per line.
    pub history: Vec<String>,
}

/// The verdicts so far, which concurrent cases share.
#[derive(Debug)]
pub(crate) struct Verdicts {
    rows: [Mutex<GuaranteeResult>; 6],
    /// The cases whose outcome is unknown, each with the reason.
    unread: Mutex<BTreeMap<&'static str, String>>,
    has_unlisted_violation: AtomicBool,
}

impl Default for Verdicts {
    fn default() -> Self {
        let rows = Guarantee::NAMES.map(|(id, name)| {
            Mutex::new(GuaranteeResult {
                id,
                name,
                verdict: Status::NotReached,
                cases: Vec::new(),
                reason: String::new(),
                history: Vec::new(),
            })
        });
        Self {
            rows,
            unread: Mutex::default(),
            has_unlisted_violation: AtomicBool::new(false),
        }
    }
}

impl Verdicts {
    fn row(&self, guarantee: Guarantee) -> std::sync::MutexGuard<'_, GuaranteeResult> {
        let row = &self.rows[guarantee as usize];
        row.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn is_broken(&self, guarantee: Guarantee) -> bool {
        self.row(guarantee).verdict == Status::Broken
    }

    pub(crate) fn results(&self) -> Vec<GuaranteeResult> {
        Guarantee::NAMES.map(|(id, _)| self.row(id).clone()).into()
    }

    /// Records that a case which is no known failure has violated a guarantee, so that the run fails.
    pub(crate) fn add_unlisted_violation(&self) {
        self.has_unlisted_violation.store(true, Relaxed);
    }

    pub(crate) fn has_unlisted_violation(&self) -> bool {
        self.has_unlisted_violation.load(Relaxed)
    }

    pub(crate) fn could_not_read(&self, case: &'static str, reason: String) {
        let mut unread = self.unread.lock().unwrap_or_else(PoisonError::into_inner);
        unread.entry(case).or_insert(reason);
    }

    pub(crate) fn unread(&self) -> BTreeMap<&'static str, String> {
        let unread = self.unread.lock().unwrap_or_else(PoisonError::into_inner);
        unread.clone()
    }

    /// Records that a case has not violated the guarantee, unless its outcome is unknown.
    pub(super) fn tested(&self, guarantee: Guarantee, case: &'static str) {
        if self.unread().contains_key(case) {
            return;
        }
        let mut row = self.row(guarantee);
        if row.verdict != Status::Broken && !row.cases.contains(&case) {
            row.verdict = Status::Held;
            row.cases.push(case);
        }
    }

    pub(super) fn violated(
        &self,
        guarantee: Guarantee,
        case: &'static str,
        reason: &str,
        history: Vec<String>,
    ) {
        let mut row = self.row(guarantee);
        if std::mem::replace(&mut row.verdict, Status::Broken) != Status::Broken {
            row.cases.clear();
        }
        if row.cases.is_empty() || history.len() < row.history.len() {
            row.cases.insert(0, case);
            row.reason = reason.to_owned();
            row.history = history;
        } else {
            row.cases.push(case);
        }
    }
}
