//! Checks what a case's consumers read against what its producers know.

use std::collections::{BTreeMap, BTreeSet};

use fencepost_client::{CommittedOffset, ErrorCode};
use fencepost_spec::message::Message;
use fencepost_spec::types::{Identity, PartitionIndex, TransactionalId};

use super::transactions::{Acceptance, Fate, Transaction, Transactions, Write};
use super::verdict::Guarantee::{self, *};
use super::verdict::Verdicts;
use crate::oracle::OFFSETS;

/// One pass of a `read_committed` consumer over a partition, or a stable OffsetFetch.
#[derive(Debug, Default)]
pub(crate) struct Read {
    /// The offset and value of each delivered record.
    pub records: Vec<(i64, i64)>,
    /// The offset at which the consumer stopped.
    pub position: i64,
    /// Whether no transaction blocked it.
    pub is_complete: bool,
}

#[derive(Debug)]
pub(crate) struct Violation {
    pub guarantee: Guarantee,
    pub reason: String,
    /// The steps that show it.
    steps: Vec<usize>,
}

/// What the clients of one case have observed.
#[derive(Debug, Default)]
pub(crate) struct History {
    is_waived: bool,
    /// Each step's text, and whether it is a read.
    steps: Vec<(String, bool)>,
    transactions: Transactions,
    /// Each with its step.
    reads: BTreeMap<PartitionIndex, Vec<(usize, Read)>>,
    /// IDs whose last InitProducerId found the broker busy ending a transaction.
    aborting: BTreeSet<TransactionalId>,
    /// Whether a replaced producer has tried to write or to end a transaction.
    has_zombie: bool,
    has_restarted: bool,
    tested: BTreeSet<Guarantee>,
    /// The first of each guarantee.
    violations: BTreeMap<Guarantee, Violation>,
}

impl History {
    /// Ignores all later steps, because the case has done something that no guarantee survives.
    pub(crate) const fn waive(&mut self) {
        self.is_waived = true;
    }

    pub(crate) const fn is_judged(&self) -> bool {
        !self.is_waived
    }

    /// Whether the verdict depends on the partition: a transaction has written to it, or its latest read was blocked.
    pub(crate) fn must_read(&self, partition: PartitionIndex) -> bool {
        let latest = self.reads.get(&partition).and_then(|reads| reads.last());
        let was_blocked = latest.is_some_and(|(_, read)| !read.is_complete);
        was_blocked || self.transactions.writes(partition).next().is_some()
    }

    /// Whether the broker may still keep a transaction of this ID open.
    pub(crate) fn is_unfinished(&self, id: TransactionalId) -> bool {
        self.transactions.unfinished.contains(&id)
    }

    /// Records that the ID's transaction is past its timeout, so the broker must end it unprompted.
    pub(crate) fn timed_out(&mut self, id: TransactionalId) {
        self.step("the transaction timeout expires".to_owned(), false);
        self.transactions.unfinished.remove(&id);
    }

    pub(crate) fn restarted(&mut self) {
        self.step("the broker restarts".to_owned(), false);
        self.has_restarted = true;
    }

    /// Whether the broker has restarted, and a consumer is blocked although no transaction may be open.
    pub(crate) fn is_blocked_after_restart(&self) -> bool {
        self.has_restarted && self.reads.keys().any(|it| self.blocked(*it).is_some())
    }

    /// Whether the broker has acknowledged a commit of this ID.
    pub(crate) fn has_committed(&self, id: TransactionalId) -> bool {
        let mut all = self.transactions.all.iter();
        all.any(|txn| txn.fate == Fate::Committed && txn.producer.is_some_and(|it| it.0 == id))
    }

    pub(crate) fn joined(&mut self, generation: u8) {
        self.step(format!("JoinGroup -> generation {generation}"), false);
        self.transactions.generation = generation;
    }

    /// Records a producer's request with its final response.
    pub(crate) fn request(
        &mut self,
        text: String,
        request: &Message,
        error: ErrorCode,
        issued: Option<Identity>,
    ) {
        let value = match request {
            Message::Produce(produce) => format!(" (record {})", produce.payload.0),
            _ => String::new(),
        };
        let Some(step) = self.step(text + &value, false) else {
            return;
        };
        let is_acknowledged = error == ErrorCode::NONE;
        match self
            .transactions
            .apply(step, request, is_acknowledged, issued)
        {
            Acceptance::Waives if is_acknowledged => self.waive(),
            Acceptance::BreaksFencing(reason) => self.add(violation(Fencing, reason, &[step])),
            Acceptance::Valid | Acceptance::Waives => {}
        }
        let sender = match *request {
            Message::Produce(produce) => produce.transactional_id.zip(Some(produce.identity)),
            Message::EndTxn(end) => Some((end.transactional_id, end.identity)),
            _ => None,
        };
        let standing = sender.and_then(|sender| self.transactions.standing(sender));
        self.has_zombie |= standing == Some(Fate::Fenced);
        if let Message::InitProducerId(init) = request
            && let Some(id) = init.transactional_id
        {
            if error == ErrorCode::CONCURRENT_TRANSACTIONS {
                self.aborting.insert(id);
            } else {
                self.aborting.remove(&id);
            }
        }
    }

    /// Records an acknowledged offset commit outside any transaction.
    pub(crate) fn offset_commit(&mut self, value: i64) {
        if let Some(step) = self.step(format!("OffsetCommit offset {value} -> NONE"), false) {
            let write = Write {
                step,
                partition: OFFSETS,
                value,
                batch: None,
                is_acknowledged: true,
            };
            self.transactions.write_alone(write, Fate::Committed);
        }
    }

    /// Records a TxnOffsetCommit of a member that no longer owns the partition.
    pub(crate) fn stale_offset_commit(&mut self, text: String, value: i64, error: ErrorCode) {
        if let Some(step) = self.step(text, false) {
            let write = Write {
                step,
                partition: OFFSETS,
                value,
                batch: None,
                is_acknowledged: error == ErrorCode::NONE,
            };
            self.transactions.write_alone(write, Fate::StaleGeneration);
        }
    }

    pub(crate) fn fetch(&mut self, text: String, partition: PartitionIndex, read: Read) {
        let Some(step) = self.step(text, true) else {
            return;
        };
        let mut found = Vec::new();
        for (txn, write) in self.transactions.writes(partition) {
            let record = format!("read_committed delivered record {}", write.value);
            if read.records.iter().any(|(_, value)| *value == write.value) {
                found.extend(exposed(NoAbortedRead, txn.fate, &record, step));
            }
            if self.copies(write, &read).len() > 1 {
                found.push(violation(
                    Atomicity,
                    format!("{record} and its retry"),
                    &[step],
                ));
            }
            if read.is_complete && write.is_acknowledged && txn.fate.objection().is_some() {
                self.tested.insert(NoAbortedRead);
            }
            // Rejecting a zombie's request tests nothing, unless the zombie had a write that could have appeared.
            if self.has_zombie && read.is_complete && txn.fate == Fate::Fenced {
                self.tested.insert(Fencing);
            }
        }
        found.into_iter().for_each(|violation| self.add(violation));
        self.reads.entry(partition).or_default().push((step, read));
    }

    pub(crate) fn offset_fetch(&mut self, require_stable: bool, response: CommittedOffset) {
        let CommittedOffset { error, offset } = response;
        let text = format!("OffsetFetch require_stable={require_stable} -> {error} {offset}");
        let Some(step) = self.step(text, true) else {
            return;
        };
        let is_complete = error == ErrorCode::NONE;
        let sources = self
            .transactions
            .writes(OFFSETS)
            .filter(|(_, write)| write.value == offset);
        let fates = sources.map(|(txn, _)| txn.fate);
        // Offsets repeat, so the most favourable source counts.
        let fate = fates.min_by_key(|fate| (fate.objection().is_some(), *fate == Fate::Fenced));
        if is_complete && let Some(fate) = fate {
            let what = format!("OffsetFetch returned offset {offset}");
            for violation in exposed(Offsets, fate, &what, step) {
                self.add(violation);
            }
        }
        if require_stable && (is_complete || error == ErrorCode::UNSTABLE_OFFSET_COMMIT) {
            let read = Read {
                records: vec![(0, offset)],
                position: 0,
                is_complete,
            };
            self.reads.entry(OFFSETS).or_default().push((step, read));
        }
    }

    /// Whether a transaction blocked the latest read of this partition, although none may be open.
    pub(crate) fn blocked(&self, partition: PartitionIndex) -> Option<Violation> {
        let (step, read) = self.reads.get(&partition)?.last()?;
        if read.is_complete || self.may_be_open() {
            return None;
        }
        let reason = "a consumer stays blocked after every transaction ended or timed out";
        Some(violation(NoHangingTransaction, reason, &[*step]))
    }

    fn may_be_open(&self) -> bool {
        !self.transactions.unfinished.is_subset(&self.aborting)
    }

    /// What the latest reads still lack. These are violations only if waiting does not resolve them.
    pub(crate) fn outstanding(&mut self) -> Vec<Violation> {
        if self.is_waived || self.may_be_open() {
            return Vec::new();
        }
        let mut found = Vec::from_iter(self.reads.keys().filter_map(|it| self.blocked(*it)));
        for txn in &self.transactions.all {
            if txn.producer.is_none() {
                continue;
            }
            let effects = txn.acknowledged().filter_map(|write| self.effect(write));
            let (present, absent): (Vec<_>, Vec<_>) = effects.partition(|effect| effect.is_present);
            if !present.is_empty() || !absent.is_empty() {
                self.tested.insert(NoHangingTransaction);
            }
            if let Some((a, b)) = present.first().zip(absent.first()) {
                let reason = format!(
                    "{} took effect without {} of the same transaction",
                    a.name, b.name
                );
                found.push(violation(Atomicity, reason, &[a.step, b.step]));
            }
            if txn.fate != Fate::Committed {
                continue;
            }
            if let Some(lost) = absent.iter().find(|effect| effect.partition != OFFSETS) {
                let reason = format!("read_committed never delivered committed {}", lost.name);
                found.push(violation(NoLostCommit, reason, &[lost.step]));
            }
            for effect in &present {
                let is_offset = effect.partition == OFFSETS;
                self.tested
                    .insert(if is_offset { Offsets } else { NoLostCommit });
                if effect.partition != present[0].partition {
                    self.tested.insert(Atomicity);
                }
            }
        }
        found
    }

    /// Adds a violation that was judged elsewhere, with the lines of its history.
    pub(crate) fn add_violation(&mut self, guarantee: Guarantee, reason: &str, lines: &[String]) {
        let steps = Vec::from_iter(lines.iter().filter_map(|it| self.step(it.clone(), true)));
        self.add(violation(guarantee, reason, &steps));
    }

    /// Adds guarantees that were judged elsewhere, and could have been broken.
    pub(crate) fn add_tested(&mut self, guarantees: Vec<Guarantee>) {
        self.tested.extend(guarantees);
    }

    /// Whether any guarantee was violated, or could have been.
    pub(crate) fn has_verdict(&self) -> bool {
        !self.violations.is_empty() || !self.tested.is_empty()
    }

    /// Adds the case's results to the run's, and returns the reason for its first violation. `overdue` is what was
    /// [outstanding](Self::outstanding) for too long.
    pub(crate) fn report(
        &mut self,
        case: &'static str,
        overdue: Vec<Violation>,
        verdicts: &Verdicts,
    ) -> Option<String> {
        let committed = self
            .transactions
            .all
            .iter()
            .filter(|txn| txn.fate == Fate::Committed);
        let missed = committed.flat_map(|txn| txn.acknowledged().map(move |write| (txn, write)));
        let missed = Vec::from_iter(missed.filter_map(|(txn, write)| self.missed(txn, write)));
        missed
            .into_iter()
            .chain(overdue)
            .for_each(|violation| self.add(violation));
        for guarantee in &self.tested {
            verdicts.tested(*guarantee, case);
        }
        for (guarantee, Violation { reason, steps, .. }) in &self.violations {
            let shown = self
                .steps
                .iter()
                .enumerate()
                .filter(|(step, (_, is_read))| {
                    steps.contains(step) || !is_read && steps.iter().any(|later| step < later)
                });
            let lines = shown.map(|(_, (text, _))| text.clone());
            verdicts.violated(*guarantee, case, reason, lines.collect());
        }
        self.violations.values().next().map(|it| it.reason.clone())
    }

    /// Finds a consumer that went past this committed write. It will not return for it, even if other consumers see it later.
    fn missed(&self, txn: &Transaction, write: &Write) -> Option<Violation> {
        let reads = self.reads.get(&write.partition)?;
        let mut later = reads.iter().filter(|(step, _)| *step > write.step);
        if write.partition == OFFSETS {
            let (step, _) =
                later.find(|(_, read)| read.is_complete && !self.covers(read, write))?;
            let state = if *step < txn.ended? {
                "which was pending and then committed"
            } else {
                "whose commit was acknowledged"
            };
            let reason = format!(
                "a stable OffsetFetch ignored offset {}, {state}",
                write.value
            );
            return Some(violation(Offsets, reason, &[*step, txn.ended?]));
        }
        let offset = reads
            .iter()
            .find_map(|(_, read)| self.copies(write, read).pop())?;
        let (step, _) = later
            .find(|(_, read)| read.position > offset && self.copies(write, read).is_empty())?;
        let reason = format!(
            "read_committed skipped record {}, whose commit was acknowledged",
            write.value
        );
        Some(violation(NoLostCommit, reason, &[*step, txn.ended?]))
    }

    /// Whether the fetched offset is this one, or one that may have replaced it. Concurrent commits may apply in either order.
    fn covers(&self, read: &Read, write: &Write) -> bool {
        self.transactions.writes(OFFSETS).any(|(txn, other)| {
            let is_own = txn.writes.iter().any(|own| own.step == write.step);
            let is_earlier = is_own || txn.fate == Fate::Committed && txn.ended < Some(write.step);
            read.records == [(0, other.value)] && (other.step >= write.step || !is_earlier)
        })
    }

    /// The offsets at which a read has this record or its retries.
    fn copies(&self, write: &Write, read: &Read) -> Vec<i64> {
        let copies = read.records.iter().filter(|(_, value)| {
            let mut writes = self.transactions.writes(write.partition);
            writes.any(|(_, other)| other.batch == write.batch && other.value == *value)
        });
        copies.map(|(offset, _)| *offset).collect()
    }

    /// Whether a write took effect, if the latest read of its partition tells.
    fn effect(&self, write: &Write) -> Option<Effect> {
        let reads = self.reads.get(&write.partition)?;
        let (step, read) = reads.last().filter(|(_, read)| read.is_complete)?;
        let (kind, is_present) = if write.partition == OFFSETS {
            let writes = self.transactions.writes(OFFSETS);
            let mut others = writes.filter(|(_, other)| other.step != write.step);
            let is_covered = self.covers(read, write);
            if is_covered && others.any(|(_, other)| read.records == [(0, other.value)]) {
                return None;
            }
            ("offset", is_covered)
        } else {
            ("record", !self.copies(write, read).is_empty())
        };
        Some(Effect {
            name: format!("{kind} {}", write.value),
            partition: write.partition,
            is_present,
            step: *step,
        })
    }

    fn step(&mut self, text: String, is_read: bool) -> Option<usize> {
        self.is_judged().then(|| {
            self.steps.push((text, is_read));
            self.steps.len() - 1
        })
    }

    pub(crate) fn add(&mut self, violation: Violation) {
        self.violations
            .entry(violation.guarantee)
            .or_insert(violation);
    }
}

/// What the read at `step` shows of a write.
struct Effect {
    name: String,
    partition: PartitionIndex,
    is_present: bool,
    step: usize,
}

fn violation(guarantee: Guarantee, reason: impl Into<String>, steps: &[usize]) -> Violation {
    Violation {
        guarantee,
        reason: reason.into(),
        steps: steps.to_vec(),
    }
}

/// The violations, if any, of showing a consumer a write with this fate.
fn exposed(guarantee: Guarantee, fate: Fate, what: &str, step: usize) -> Vec<Violation> {
    let Some(objection) = fate.objection() else {
        return Vec::new();
    };
    let reason = format!("{what}, although {objection}");
    let mut found = vec![violation(guarantee, &reason, &[step])];
    if fate == Fate::Fenced {
        found.push(violation(Fencing, reason, &[step]));
    }
    found
}
