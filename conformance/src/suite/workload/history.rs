//! What the workload's clients observed. The simulator's history checker judges it, one partition or committed offset at a time,
//! and the simulator's minimiser reduces each violation to the few entries that show it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use fencepost_simulation::history::{self, Event, Kind, Property, Sent, Txn, Violation, What};
use fencepost_simulation::minimise;

use crate::suite::guarantees::Guarantee::{self, *};

/// The most checks spent on minimising one violation.
const MAX_MINIMISATION_CHECKS: usize = 2000;
/// Two of each of three topics. Clients refer to a partition by its index.
pub(super) const PARTITIONS: usize = 6;
pub(super) const ABANDONED_TEXT: &str = "abandons its transaction, whose timeout is 3 s";

/// The value of the last record that a partition receives in phase 0 or 1.
pub(super) const fn sentinel(phase: usize, partition: usize) -> u64 {
    (phase * PARTITIONS + partition) as u64
}

/// The values below this one are the sentinels of both phases.
pub(super) const FIRST_ORDINARY_VALUE: u64 = sentinel(2, 0);

/// What an entry is about.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Subject {
    /// A partition's records.
    Records(usize),
    /// A group's committed offset for a partition.
    Offset(usize, usize),
    /// Every partition and offset, as at the end of a transaction.
    All,
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Records(index) => write!(f, "{}-{}", ["a", "b", "c"][index / 2], index % 2),
            Self::Offset(group, index) => write!(f, "{} in group {group}", Self::Records(index)),
            Self::All => Ok(()),
        }
    }
}

#[derive(Clone, Copy)]
pub(super) enum Fact {
    /// One attempt to write a record, with its offset if it was acknowledged.
    Sent { value: u64, offset: Option<i64> },
    /// An offset is sent to a transaction.
    Committing { offset: i64 },
    /// `kind` is the outcome that the producer knows. An idempotent producer's writes are not atomic.
    Ended { kind: Kind, is_atomic: bool },
    /// A `read_committed` consumer received a record.
    Delivered { offset: i64, value: u64 },
    /// A consumer received something that is no record of this partition.
    Unwritten,
    /// An OffsetFetch is sent.
    Fetching,
    /// An OffsetFetch returned a stable offset.
    Fetched { offset: i64 },
    /// A consumer made no progress until its deadline.
    Blocked,
}

/// One observation of a client.
pub(super) struct Entry {
    pub client: u32,
    pub txn: u64,
    pub subject: Subject,
    pub fact: Fact,
    /// Its line in a report, if any.
    pub text: String,
}

/// The entries of concurrent clients, in the order of their occurrence.
#[derive(Default)]
pub(super) struct History(Mutex<Log>);

#[derive(Default)]
struct Log {
    entries: Vec<Entry>,
    /// Each transaction's acknowledged records: their values, and the positions of their entries.
    acknowledged: BTreeMap<u64, BTreeMap<u64, usize>>,
    /// The position and offset of each value's first delivery.
    delivered: BTreeMap<u64, (usize, i64)>,
}

impl History {
    fn log(&self) -> MutexGuard<'_, Log> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn record(&self, entry: Entry) {
        let mut log = self.log();
        let position = log.entries.len();
        if let Fact::Delivered { offset, value } = entry.fact {
            log.delivered.entry(value).or_insert((position, offset));
        } else if let Fact::Sent { value, offset } = entry.fact
            && offset.is_some()
        {
            let records = log.acknowledged.entry(entry.txn).or_default();
            records.insert(value, position);
        }
        log.entries.push(entry);
    }

    /// Whether the broker has acknowledged a record of the transaction.
    pub(super) fn has_written(&self, txn: u64) -> bool {
        self.log().acknowledged.contains_key(&txn)
    }

    /// Whether a consumer has received an acknowledged record of the transaction.
    pub(super) fn has_delivered(&self, txn: u64) -> bool {
        self.log().delivered_record(txn).is_some()
    }

    /// The first record that a consumer found elsewhere than its Produce response said. This breaks no guarantee.
    ///
    /// Only a record's first attempt counts, because a duplicate may be acknowledged without an offset. `None` if even a sentinel
    /// is misplaced: the broker then returns no true offsets at all, which the other cases report.
    pub(super) fn wrong_offset(&self) -> Option<String> {
        let log = self.log();
        let mut attempted = BTreeSet::new();
        let mut first = None;
        for entry in &log.entries {
            if let Fact::Sent { value, offset } = entry.fact
                && attempted.insert(value)
                && let Some(acknowledged) = offset
                && let Some(&(_, found)) = log.delivered.get(&value)
                && found != acknowledged
            {
                if value < FIRST_ORDINARY_VALUE {
                    return None;
                }
                first.get_or_insert_with(|| format!("{}, but it is at {found}", entry.text));
            }
        }
        first
    }

    /// The first violation of each guarantee, with its reason and minimal history. `is_complete` says whether the consumers have
    /// read everything.
    pub(super) fn violations(&self, is_complete: bool) -> Vec<(Guarantee, String, Vec<String>)> {
        let mut log = self.log();
        log.infer_outcomes(is_complete);
        let mut found = BTreeMap::new();
        for subject in BTreeSet::from_iter(log.entries.iter().map(|entry| entry.subject)) {
            // Without complete reads, a commit that failed may have been applied.
            if !is_complete && matches!(subject, Subject::Offset(..)) {
                continue;
            }
            let relevant =
                log.positions(|entry| entry.subject == subject || entry.subject == Subject::All);
            for violation in log.check(&relevant) {
                let guarantee = guarantee(subject, violation.property);
                found.entry(guarantee).or_insert_with(|| {
                    let fails = |shorter: &Vec<usize>| log.check(shorter).contains(&violation);
                    let shown = minimise(
                        relevant.clone(),
                        MAX_MINIMISATION_CHECKS,
                        Vec::len,
                        without,
                        fails,
                    );
                    (violation.description.replace("process ", "client "), shown)
                });
            }
        }
        for (position, entry) in log.entries.iter().enumerate() {
            if let Some((guarantee, reason, mut shown)) = log.check_entry(entry, is_complete) {
                shown.push(position);
                found.entry(guarantee).or_insert((reason, shown));
            }
        }
        let found = found.into_iter();
        Vec::from_iter(
            found.map(|(guarantee, (reason, shown))| (guarantee, reason, log.lines(shown))),
        )
    }
}

impl Log {
    /// The value of an acknowledged record of this transaction that a consumer has received.
    fn delivered_record(&self, txn: u64) -> Option<u64> {
        let mut values = self.acknowledged.get(&txn)?.keys().copied();
        values.find(|value| self.delivered.contains_key(value))
    }

    /// The value of an acknowledged record of this transaction that no consumer has received.
    fn missing_record(&self, txn: u64) -> Option<u64> {
        let mut values = self.acknowledged.get(&txn)?.keys().copied();
        values.find(|value| !self.delivered.contains_key(value))
    }

    /// Infers from the reads what producers could not know: whether a failed commit was applied, and where their records are.
    fn infer_outcomes(&mut self, is_complete: bool) {
        let mut committed = BTreeSet::new();
        // Backwards, so that a transaction's outcome is known before its records are reached.
        for position in (0..self.entries.len()).rev() {
            let Entry { txn, mut fact, .. } = self.entries[position];
            if let Fact::Ended { kind, .. } = &mut fact {
                // The commit failed, so only the consumers know the outcome.
                if *kind == Kind::Info {
                    *kind = match self.delivered_record(txn) {
                        Some(_) => Kind::Ok,
                        None => Kind::Fail,
                    };
                }
                if *kind == Kind::Ok {
                    committed.insert(txn);
                }
            } else if let Fact::Sent { value, offset } = &mut fact {
                // Not every broker returns true offsets to producers, so an acknowledged one serves only to place a missing record.
                if let Some((_, delivered)) = self.delivered.get(value) {
                    *offset = Some(*delivered);
                } else if !is_complete || !committed.contains(&txn) {
                    *offset = None;
                }
            }
            self.entries[position].fact = fact;
        }
    }

    /// Finds the violations that the simulator's checker does not look for. Returns the one that this entry shows, with the positions
    /// of further evidence.
    fn check_entry(
        &self,
        entry: &Entry,
        is_complete: bool,
    ) -> Option<(Guarantee, String, Vec<usize>)> {
        match entry.fact {
            Fact::Unwritten => {
                let reason = "read_committed delivered a record that no producer wrote";
                Some((NoAbortedRead, reason.to_owned(), Vec::new()))
            }
            Fact::Blocked => {
                let reason = "a consumer stays blocked after every transaction ended or timed out";
                let abandoned = self.positions(|other| other.text == ABANDONED_TEXT);
                Some((NoHangingTransaction, reason.to_owned(), abandoned))
            }
            Fact::Ended { is_atomic, .. } if is_atomic && is_complete => {
                let present = self.delivered_record(entry.txn)?;
                let absent = self.missing_record(entry.txn)?;
                let reason = format!(
                    "record {present} took effect without record {absent} of the same transaction"
                );
                let sent = self.acknowledged[&entry.txn][&absent];
                Some((Atomicity, reason, vec![self.delivered[&present].0, sent]))
            }
            _ => None,
        }
    }

    fn positions(&self, is_wanted: impl Fn(&Entry) -> bool) -> Vec<usize> {
        Vec::from_iter(
            (0..self.entries.len()).filter(|position| is_wanted(&self.entries[*position])),
        )
    }

    /// Runs the checker on the entries at these positions.
    fn check(&self, positions: &[usize]) -> Vec<Violation> {
        let mut open = BTreeMap::<u64, Txn>::new();
        let mut events = Vec::new();
        for entry in positions.iter().map(|position| &self.entries[*position]) {
            let key = entry.subject.to_string();
            let txn = open.entry(entry.txn).or_default();
            let time = Duration::ZERO;
            let process = Some(entry.client);
            let mut push = |kind, what| {
                events.push(Event {
                    time,
                    process,
                    kind,
                    what,
                })
            };
            let assign = |offsets| What::Assign {
                offsets,
                is_committed: true,
            };
            match entry.fact {
                Fact::Sent { value, offset } => {
                    // A retry is the same record, so the checker must not see it as a second one.
                    match txn.sent.iter_mut().find(|earlier| earlier.value == value) {
                        Some(earlier) => earlier.offset = earlier.offset.or(offset),
                        None => txn.sent.push(Sent { key, value, offset }),
                    }
                }
                Fact::Committing { offset } => txn.offsets.extend([(key, offset)]),
                Fact::Ended { kind, .. } => {
                    push(Kind::Invoke, What::Txn(Txn::default()));
                    push(kind, What::Txn(txn.clone()));
                }
                Fact::Delivered { offset, value } => {
                    push(Kind::Ok, What::Poll([(key, vec![(offset, value)])].into()));
                }
                Fact::Fetching => push(Kind::Invoke, assign(BTreeMap::new())),
                Fact::Fetched { offset } => push(Kind::Ok, assign([(key, offset)].into())),
                Fact::Unwritten | Fact::Blocked => {}
            }
        }
        history::check(&events)
    }

    /// The entries at these positions, with the requests that wrote what they read and the ends of those transactions.
    fn lines(&self, shown: Vec<usize>) -> Vec<String> {
        let number = |entry: &Entry| match entry.fact {
            Fact::Delivered { value, .. } | Fact::Sent { value, .. } => Some(value as i64),
            Fact::Fetched { offset } | Fact::Committing { offset } => Some(offset),
            _ => None,
        };
        let numbers = Vec::from_iter(
            shown
                .iter()
                .filter_map(|position| number(&self.entries[*position])),
        );
        let mut writes =
            self.positions(|entry| number(entry).is_some_and(|value| numbers.contains(&value)));
        writes.retain(|position| {
            matches!(
                self.entries[*position].fact,
                Fact::Sent { .. } | Fact::Committing { .. }
            )
        });
        let txns = Vec::from_iter(writes.iter().map(|position| self.entries[*position].txn));
        let ends =
            self.positions(|entry| entry.subject == Subject::All && txns.contains(&entry.txn));
        let all = BTreeSet::from_iter([shown, writes, ends].concat());
        let entries = all.iter().map(|position| &self.entries[*position]);
        let entries = entries.filter(|entry| !entry.text.is_empty());
        Vec::from_iter(entries.map(|entry| format!("client {}: {}", entry.client, entry.text)))
    }
}

/// The positions without those in `range`, which is one step of a minimisation.
#[expect(clippy::ptr_arg, reason = "the minimiser passes its plan by reference")]
fn without(positions: &Vec<usize>, range: Range<usize>) -> Vec<usize> {
    let end = range.end.min(positions.len());
    [&positions[..range.start], &positions[end..]].concat()
}

const fn guarantee(subject: Subject, property: Property) -> Guarantee {
    match (subject, property) {
        (Subject::Offset(..), _) => Offsets,
        (_, Property::LostWrite | Property::UnseenMessage) => NoLostCommit,
        (_, Property::AbortedRead) => NoAbortedRead,
        // A record that appears twice, out of order, or in another's place.
        _ => Atomicity,
    }
}
