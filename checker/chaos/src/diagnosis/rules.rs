//! The cause that the history of one record shows. A rule returns `None` if that history fits no cause, or several.
//!
//! A rule needs requests that lead to the damage. That a restart, a rebalance or a plain write also occurred is no evidence.

use std::ops::Range;

use fencepost_conformance::recording::RecordedRequest;
use itertools::Itertools;

use super::cause::Cause::{self, *};
use super::work::{Work, Write};
use crate::fault::Step;
use crate::history::{Entry, Fact};
use crate::outcome::Observation;
use crate::upstream::Stored;

pub(super) struct Rules<'a> {
    pub(super) work: &'a Work<'a>,
    pub(super) failed: &'a Observation,
    /// A run without faults.
    pub(super) usual: &'a Observation,
    /// The topics that may hold state: those that the application writes, apart from its output and its later stages' input.
    pub(super) state_topics: Vec<&'a String>,
}

impl Rules<'_> {
    /// Why the results of one input record became visible twice.
    pub(super) fn repeated(&self, input: &Stored, first: &Write, second: &Write) -> Option<Cause> {
        let (work, usual) = (self.work, &self.usual.trace);
        let fetch = work.fetch_before(input, first.row)?;
        let refetch = work.fetch_before(input, second.row)?;
        let Some((earlier, later)) = work
            .transaction(first.row)
            .zip(work.transaction(second.row))
        else {
            return Some(if usual.has_sent(Step::EndTxn) {
                PlainBesideTransaction
            } else {
                NoTransactions
            });
        };
        let is_reassigned = |from, to, instance| {
            work.any(from..to, |it| match &it.fact {
                Fact::Assigned(all) => it.instance == instance || all.contains(&input.partition),
                Fact::Fetched(batches) => {
                    it.instance != instance && batches.partition == input.partition
                }
                _ => false,
            })
        };
        let is_stale = is_reassigned(fetch, earlier.end, first.instance);
        let exchanges = earlier
            .rows
            .iter()
            .filter_map(|it| Some((*it, work.entries[*it].exchange()?)));
        let rejected = exchanges
            .filter(|it| !it.1.is_applied())
            .map(|it| it.0)
            .collect_vec();
        if earlier.end == later.end {
            let has_failed = rejected
                .iter()
                .any(|it| (first.row..second.row).contains(it));
            let previous = work.fetch_before(input, refetch);
            if !previous.is_some_and(|it| is_reassigned(it, second.row, second.instance)) {
                return (has_failed || fetch != refetch).then_some(RetriesWithoutAbort);
            }
            // Wrong state also repeats a result, such as a window's total, although each record is processed once.
            if !self.state_topics.is_empty() {
                return None;
            }
            return Some(KeepsRevoked);
        }
        let offset = earlier
            .rows
            .iter()
            .filter_map(|it| work.committed(*it, &input.partition))
            .max();
        if offset <= Some(input.offset) && fetch != refetch {
            let lag = &self.usual.progress.lag;
            let is_rejected = |row: &usize| !work.offsets(*row).is_empty();
            return match offset {
                Some(it) if it == input.offset && lag.values().all_equal_value() == Ok(&1) => {
                    Some(OffByOne)
                }
                None if !usual.has_sent(Step::TxnOffsetCommit)
                    && self.failed.trace.has_sent(Step::OffsetCommit) =>
                {
                    Some(OffsetsOutsideTransaction)
                }
                None if usual.committed.is_empty() => {
                    (self.state_topics.is_empty() && !self.failed.has_files).then_some(NoOffsets)
                }
                None if usual.conduct.committed_without_offsets
                    && usual.has_committed(&input.partition.0) =>
                {
                    Some(OffsetsInOtherTransaction)
                }
                None if rejected.iter().any(is_rejected) => Some(IgnoresFailedOffsets),
                // An instance gives up its partitions before the group assigns them anew.
                _ if usual.has_committed(&input.partition.0)
                    && lag.is_empty()
                    && (is_stale
                        || work.any(fetch..earlier.end, |it| {
                            it.instance == first.instance && matches!(it.fact, Fact::Rejoins)
                        })) =>
                {
                    Some(KeepsRevoked)
                }
                _ => (!usual.has_committed(&input.partition.0) || !lag.is_empty())
                    .then_some(UncommittedInput),
            };
        }
        // The transaction with the pending offsets may be the one that commits last.
        let is_read_early =
            [(earlier, later), (later, earlier)]
                .into_iter()
                .any(|(pending, other)| {
                    let is_unstable = |it: &Entry| {
                        let request = it
                            .exchange()
                            .filter(|_| it.instance == other.instance)
                            .map(|it| &it.request);
                        matches!(
                            request,
                            Some(RecordedRequest::OffsetFetch {
                                require_stable: false,
                                ..
                            })
                        )
                    };
                    let row = pending
                        .rows
                        .iter()
                        .find(|it| !work.offsets(**it).is_empty());
                    row.is_some_and(|it| work.any(work.undecided(*it), is_unstable))
                });
        let mut both = earlier
            .rows
            .iter()
            .chain(&later.rows)
            .filter_map(|it| work.entries[*it].exchange());
        let is_moved_back = |row| {
            work.committed(row, &input.partition)
                .is_some_and(|it| it <= input.offset)
        };
        if fetch != refetch && is_read_early {
            Some(IgnoresPendingOffsets)
        } else if first.instance == second.instance && earlier.is_in_doubt {
            Some(ResendsAfterTimeout)
        } else if fetch == refetch {
            None
        } else if is_stale
            || is_reassigned(refetch, later.end, second.instance) && refetch < earlier.end
        {
            Some(match (usual.has_joined, earlier.id == later.id) {
                (true, _) if both.any(|it| it.frame.lacks_generation()) => NoGeneration,
                (true, _) => KeepsRevoked,
                (false, true) => ReadsBeforeFencing,
                (false, false) => ChangingTransactionalId,
            })
        } else {
            let row = (earlier.end..refetch).find(|it| is_moved_back(*it))?;
            Some(
                work.transaction(row)
                    .map_or(OffsetsOutsideTransaction, |_| CommitsStaleOffsets),
            )
        }
    }

    /// Why an input record was committed, although none of these writes of its result became visible.
    pub(super) fn skipped(&self, input: &Stored, writes: &[&Write]) -> Option<Cause> {
        let (work, usual) = (self.work, &self.usual.trace);
        let commit = work.commit_past(input)?;
        let instance = work.entries[commit].instance;
        let Some(fetch) = work.fetch_before(input, commit) else {
            return Some(CommitsUnfetched);
        };
        let last = writes.last().map(|it| (it, work.transaction(it.row)));
        if let Some((write, transaction)) = last
            && write.row < commit
            && work.entries[write.row].exchange()?.code.is_some()
            && transaction.is_none_or(|it| it.is_committed)
        {
            return Some(IgnoresFailedSend);
        }
        // Unfinished work ends with its process, or when its partition is reassigned.
        let is_interrupted = work.any(commit..usize::MAX, |it| match &it.fact {
            Fact::Ended(_) => it.instance == instance,
            Fact::Assigned(all) => all.contains(&input.partition),
            _ => false,
        });
        let Some(committing) = work.transaction(commit) else {
            let is_terminating = work.any(0..commit, |it| {
                it.instance == instance && matches!(it.fact, Fact::Sigterm)
            });
            return (is_interrupted || last.is_some()).then_some(
                match usual.has_sent(Step::EndTxn) {
                    true if is_terminating && !usual.has_sent(Step::OffsetCommit) => {
                        CommitsOnShutdown
                    }
                    true => OffsetsOutsideTransaction,
                    false => NoTransactions,
                },
            );
        };
        let since = work.fetches(input)[0];
        let mut aborted = work
            .transactions
            .iter()
            .filter(|it| !it.is_committed && it.instance == instance);
        let is_dead_letter = |it: &Write| {
            committing.rows.contains(&it.row)
                && !usual.produced.contains_key(&it.record.partition.0)
        };
        // A replaced instance may still write a result that is then aborted. That does not show why its successor wrote none.
        let last = last.filter(|(write, _)| write.instance == instance);
        match (aborted.rfind(|it| (since..commit).contains(&it.end)), last) {
            (_, Some((_, None))) => Some(PlainBesideTransaction),
            (Some(_), _) if work.writes.iter().any(is_dead_letter) => Some(MissingDeadLetters),
            (Some(abort), _) if fetch < abort.end => Some(NoRewind),
            (Some(abort), Some(_)) if !self.restores(abort.end..commit) => Some(DropsRetried),
            _ => None,
        }
    }

    /// Why a sink has the effect of an input record twice, or lacks it.
    pub(super) fn effect(&self, input: &Stored, is_missing: bool) -> Option<Cause> {
        let (work, fetches) = (self.work, self.work.fetches(input));
        let has_ended = |from: usize, to| {
            work.any(from..to, |it| {
                it.instance == work.entries[from].instance && matches!(it.fact, Fact::Ended(_))
            })
        };
        let (first, last) = (*fetches.first()?, *fetches.last()?);
        if is_missing {
            has_ended(last, usize::MAX).then_some(SeparateDatabaseWrite)
        } else if !self.usual.trace.committed.is_empty() || has_ended(first, last) {
            (first != last).then_some(SeparateDatabaseWrite)
        } else {
            (work.entries[first].instance != work.entries[last].instance).then_some(UnfencedWriter)
        }
    }

    /// What can have corrupted the state before a row, with the rows that show it.
    pub(super) fn wrong_state(&self, until: usize) -> Option<(Cause, Vec<usize>)> {
        let (work, mut found) = (self.work, Vec::new());
        let is_state = |topic: &String| self.state_topics.contains(&topic);
        let updates = work
            .writes
            .iter()
            .filter(|it| it.is_applied && it.row <= until && is_state(&it.record.partition.0));
        // A plain write may be a sentinel that only marks where a restore ends.
        let updates = updates
            .filter(|it| work.transaction(it.row).is_some())
            .sorted_by_key(|it| &it.record.partition)
            .collect_vec();
        for update in updates.iter().dedup_by(|a, b| a.row == b.row) {
            let topic = &update.record.partition.0;
            if !work.is_visible(update) && self.failed.trace.read_uncommitted.contains(topic) {
                let fetch = work
                    .fetches(&update.record)
                    .into_iter()
                    .find(|it| *it <= until);
                found.extend(fetch.map(|it| (ReadsAbortedState, vec![update.row, it])));
            }
        }
        let handovers = updates
            .iter()
            .filter(|it| work.is_visible(it))
            .tuple_windows();
        found.extend(handovers.filter_map(|(old, new)| self.missed_update(old, new)));
        for abort in work.transactions.iter().filter(|it| !it.is_committed) {
            // If another instance has worked too, the handover may have corrupted the state instead.
            let is_other = |it: &Write| it.row <= until && it.instance != abort.instance;
            if work.writes.iter().any(is_other) {
                continue;
            }
            let mut later = work
                .writes
                .iter()
                .filter(|it| (abort.end..=until).contains(&it.row));
            let next = later.find(|it| work.is_visible(it));
            let next = next.filter(|it| !self.restores(abort.end..it.row));
            found.extend(next.map(|it| (NoRollback, vec![abort.rows[0], it.row])));
        }
        found.extend(self.lost_state());
        found.into_iter().unique_by(|it| it.0).exactly_one().ok()
    }

    /// Whether the results show state that only the memory of an earlier instance had. There are as many as without faults, and
    /// the first wrong one is a new instance's first for a key that its predecessor had processed.
    fn lost_state(&self) -> Option<(Cause, Vec<usize>)> {
        if !self.state_topics.is_empty() || self.failed.has_files {
            return None;
        }
        let (work, usual) = (self.work, Work::of(&self.usual.trace.history));
        let expected = usual.writes.iter().filter(|it| usual.is_visible(it));
        let mut expected = expected.map(|it| &it.record.content).counts();
        let results = work
            .writes
            .iter()
            .filter(|it| work.is_visible(it))
            .collect_vec();
        if results.len() != expected.values().sum::<usize>() {
            return None;
        }
        let first_wrong = results.iter().position(|it| {
            let left = expected
                .get_mut(&it.record.content)
                .filter(|left| **left > 0);
            left.map(|left| *left -= 1).is_none()
        })?;
        let wrong = results[first_wrong];
        let (topic, key) = (&wrong.record.content.topic, &wrong.record.content.key);
        let previous = results[..first_wrong]
            .iter()
            .rfind(|it| it.record.content.topic == *topic && it.record.content.key == *key)?;
        // After an abort of its own, the instance may instead have failed to roll back.
        let has_aborted = work
            .transactions
            .iter()
            .any(|it| !it.is_committed && it.instance == wrong.instance && it.end < wrong.row);
        (previous.instance != wrong.instance && !has_aborted)
            .then(|| (StateInMemory, vec![previous.row, wrong.row]))
    }

    /// Whether the application reads a state topic in these rows, as it does to roll back after an abort.
    fn restores(&self, rows: Range<usize>) -> bool {
        self.work.any(rows, |entry| {
            let mut partitions = entry.partitions_read().iter();
            partitions.any(|(topic, _)| self.state_topics.contains(&topic))
        })
    }

    /// Why an instance has updated a changelog partition without having read its previous owner's last update.
    fn missed_update(&self, old: &Write, new: &Write) -> Option<(Cause, Vec<usize>)> {
        let (work, partition) = (self.work, &old.record.partition);
        if old.instance == new.instance
            || *partition != new.record.partition
            || work.fetch_before(&old.record, new.row).is_some()
        {
            return None;
        }
        let reads = work.rows(0..new.row, |it| {
            it.instance == new.instance && it.partitions_read().contains(partition)
        });
        let is_stable = |row: usize| !matches!(work.entries[row].fact, Fact::Listed(_, false));
        let cause = match reads.last() {
            Some(it) if work.undecided(old.row).contains(it) && is_stable(*it) => RestoresTooLittle,
            Some(it) if *it < old.row && self.usual.trace.has_joined => KeepsRevoked,
            Some(it) if *it < old.row => ReadsBeforeFencing,
            _ if work.any(old.row..new.row, |it| matches!(it.fact, Fact::LostDir)) => LocalState,
            // The update may be in a file.
            _ if self.failed.has_files => return None,
            _ => StateNotRestored,
        };
        Some((
            cause,
            [old.row, new.row]
                .into_iter()
                .chain(reads.last().copied())
                .collect(),
        ))
    }
}
