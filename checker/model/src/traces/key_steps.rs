//! Selects the steps that explain a violation or a condition: the life of the damaged transactions, and what follows the first
//! thing that goes wrong.

use super::execution::{Execution, Step};
use crate::notation::{Meaning, Row, has_same_sequence};
use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::actors::partition::RecordKind;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Message, RequestKind};
use fencepost_spec::properties::{Id, Kind};
use fencepost_spec::types::{Ghost, PartitionIndex};
use itertools::Itertools;
use std::collections::BTreeSet;

/// The indexes of those steps, in order.
pub fn key_steps(run: &Execution, property: Option<Id>) -> Vec<usize> {
    let harm = property.and_then(|id| run.harm(id));
    let selection = Selection {
        run,
        property,
        damaged: harm.map_or(&[], |harm| &harm.transactions),
    };
    let all = 0..run.steps.len();
    let is_key = |at: &usize| selection.is_unusual(*at) || selection.is_milestone(*at);
    let mut shown = BTreeSet::from_iter(all.clone().filter(is_key));
    // From the first fault or wrong step on, any request may matter, and so may the coordinator's state before it.
    let goes_wrong = |step: &Step| step.is_fault || step.shows_defect();
    if let Some(first) = run.steps.iter().position(goes_wrong) {
        let logs = |meaning: &Meaning| matches!(meaning, Meaning::Logged(_));
        shown.extend(last_with(&run.steps[..first], logs));
        shown.extend((first..all.end).filter(|at| run.steps[*at].is_visible()));
    }
    // Latest first, because a step that is added may need an earlier one in turn.
    for at in all.rev() {
        if shown.contains(&at) {
            let rows = run.steps[at].event.rows();
            shown.extend(rows.filter_map(|row| selection.origin(at, row)));
        }
    }
    Vec::from_iter(shown)
}

/// The index of the last step that has a row with a wanted meaning.
fn last_with(steps: &[Step], is_wanted: impl Fn(&Meaning) -> bool) -> Option<usize> {
    let has_it = |step: &Step| step.event.meanings().any(&is_wanted);
    steps.iter().rposition(has_it)
}

struct Selection<'a> {
    run: &'a Execution,
    property: Option<Id>,
    /// Empty to follow every transaction.
    damaged: &'a [Ghost],
}

impl Selection<'_> {
    fn follows(&self, transaction: Ghost) -> bool {
        self.damaged.is_empty() || transaction == Ghost::NONE || self.damaged.contains(&transaction)
    }

    fn is_unusual(&self, at: usize) -> bool {
        let steps = &self.run.steps;
        let step = &steps[at];
        // A liveness property is violated by the whole last state, not by the step that happens to come last.
        let is_liveness = matches!(self.property, Some(id) if id.row().kind == Kind::Liveness);
        let is_last = at + 1 == steps.len() && (!is_liveness || step.is_visible());
        let violates = |id: Id| id.is_invariant() && step.violates.contains(&id);
        let diverges = |step: &Step| step.divergence.is_some();
        is_last
            || self.run.is_late(at)
            || self.property.is_some_and(violates)
            || step.defect.is_some()
            || !step.satisfies.is_empty()
            || steps.iter().position(diverges) == Some(at)
            || steps.iter().rposition(diverges) == Some(at)
    }

    fn is_milestone(&self, at: usize) -> bool {
        let mut meanings = self.run.steps[at].event.meanings();
        meanings.any(|meaning| self.matters(at, meaning))
    }

    fn matters(&self, at: usize, meaning: &Meaning) -> bool {
        let is_decision = |entry: &TransactionMetadata| {
            entry.state.prepared().is_some() && self.follows(entry.ghost)
        };
        let later_steps = self.run.steps[at + 1..].iter();
        let mut later = later_steps.flat_map(|step| step.event.meanings());
        match meaning {
            Meaning::Landmark | Meaning::Fetched(..) => true,
            Meaning::OtherResponse { is_error } => *is_error,
            Meaning::Request(Message::Produce(request)) => self.follows(request.ghost),
            Meaning::Request(Message::EndTxn(request)) => self.follows(request.ghost),
            Meaning::Request(Message::InitProducerId(request)) => {
                request.expected.is_some() || self.has_rivals()
            }
            Meaning::Response(response) => match response.request {
                _ if response.error != ErrorCode::None => response.is_awaited,
                Some(RequestKind::InitProducerId) => self.has_rivals() || self.damaged.is_empty(),
                Some(RequestKind::OffsetFetch) => self.property == Some(Id::S6),
                // Without transactions, this is the acknowledgement that matters.
                None => {
                    let mut producers = self.run.actors.iter().flat_map(|state| &state.producers);
                    producers.any(|producer| producer.acked != 0)
                }
                Some(_) => false,
            },
            Meaning::Appended(partition, record) => {
                self.follows(record.ghost) || self.has_damaged_record(at, *partition)
            }
            Meaning::Logged(entry) => {
                is_decision(entry) || entry.prev_producer_id != entry.producer_id
            }
            // These two stand in for a later milestone that the run does not reach.
            Meaning::Proposed(entry) => {
                is_decision(entry) && later.all(|later| *later != Meaning::Logged(*entry))
            }
            Meaning::EndRequested(ghost) => {
                let is_sent = later.any(|later| match later {
                    Meaning::Request(Message::EndTxn(request)) => request.ghost == *ghost,
                    _ => false,
                });
                self.follows(*ghost) && !is_sent
            }
            Meaning::Outcome(ghost) => self.follows(*ghost),
            Meaning::Request(_) | Meaning::StableOffset | Meaning::Routine | Meaning::Internal => {
                false
            }
        }
    }

    /// Whether two instances share a transactional ID, so that it matters who has which epoch.
    fn has_rivals(&self) -> bool {
        let mut instances = BTreeSet::new();
        for step in &self.run.steps {
            if let Meaning::Request(Message::InitProducerId(it)) = step.event.headline.meaning {
                instances.insert((it.transactional_id, it.correlation.producer));
            }
        }
        !instances.iter().map(|(id, _)| id).all_unique()
    }

    /// Whether a partition has a record of a damaged transaction before this step. What follows it can decide or overwrite it.
    fn has_damaged_record(&self, at: usize, partition: PartitionIndex) -> bool {
        let log = &self.run.actors[at].partitions[usize::from(partition.0)].log;
        log.iter()
            .any(|record| record.kind == RecordKind::Data && self.follows(record.ghost))
    }

    /// The earlier step without which a row of step `at` would come from nowhere.
    fn origin(&self, at: usize, row: &Row) -> Option<usize> {
        let steps = &self.run.steps[..=at];
        let last_request = |is_wanted: &dyn Fn(&Message) -> bool| {
            let mut headlines = steps.iter().map(|step| &step.event.headline.meaning);
            headlines.rposition(|it| matches!(it, Meaning::Request(request) if is_wanted(request)))
        };
        let decides = |entry: &TransactionMetadata, ghost, result| {
            entry.ghost == ghost && entry.state.prepared() == Some(result)
        };
        match &row.meaning {
            Meaning::Response(response) => last_request(&|request| response.responds_to(request)),
            Meaning::Request(Message::WriteTxnMarkers(marker)) => last_with(steps, |it| match it {
                Meaning::Logged(entry) => decides(entry, marker.ghost, marker.result),
                _ => false,
            }),
            // The leader may take the batch for a retry of that record.
            Meaning::Request(Message::Produce(batch)) => last_with(steps, |it| match it {
                Meaning::Appended(partition, record) => {
                    *partition == batch.partition && has_same_sequence(record, batch)
                }
                _ => false,
            }),
            Meaning::Logged(entry) => last_request(&|request| match request {
                Message::EndTxn(end) => decides(entry, end.ghost, end.result),
                _ => false,
            }),
            Meaning::Appended(partition, record) if record.kind == RecordKind::Data => {
                last_request(&|request| match request {
                    Message::Produce(batch) => {
                        (batch.partition, batch.identity, batch.sequence)
                            == (*partition, record.identity, record.sequence)
                    }
                    Message::TxnOffsetCommit(commit) => commit.ghost == record.ghost,
                    _ => false,
                })
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::traces::{Trace, replay, text};

    #[test]
    fn the_step_that_clears_the_pending_transition_explains_the_fencing() {
        let trace = Trace::read("S7_bump_retry_tv2.trace".as_ref()).expect("a built-in trace");
        let run = replay(&trace).expect("it replays").execution;
        // The two faults, the failed append's result, and the EndTxn.
        assert!(key_steps(&run, Some(Id::S7)).ends_with(&[17, 18, 20, 21]));
        let brief = text::brief(&run, Some(Id::S7));
        assert!(brief.contains("cancels its change of state"), "{brief}");
    }

    fn key_lines(name: &str, property: Id) -> Vec<String> {
        let trace = Trace::read(name.as_ref()).expect("a built-in trace");
        let run = replay(&trace).expect("it replays").execution;
        let steps = key_steps(&run, Some(property)).into_iter();
        steps.map(|at| run.steps[at].line.to_string()).collect()
    }

    #[test]
    fn a_duplicate_in_a_consumer_group_shows_both_commits() {
        let lines = key_lines("S6_consumer_two_revocations_tv2.trace", Id::S6);
        let commits = lines.iter().filter(|it| it.ends_with("end result=commit"));
        assert_eq!(commits.count(), 2, "{lines:?}");
    }

    #[test]
    fn a_duplicate_in_a_consumer_group_shows_both_polls_and_the_move_of_the_partition() {
        let lines = key_lines("S6_consumer_two_revocations_tv2.trace", Id::S6);
        for line in [
            "R process partition=p0",
            "R revoke",
            "P heartbeat",
            "P process partition=p0",
        ] {
            assert!(lines.iter().any(|it| it == line), "{line}: {lines:?}");
        }
    }

    #[test]
    fn a_lost_commit_shows_the_abort_and_the_request_that_caused_it() {
        let lines = key_lines("S1_replicas_tombstone_tv2.trace", Id::S1);
        for part in ["init_producer_id from=Q", "write_txn_markers", "leave_isr"] {
            assert!(
                lines.iter().any(|it| it.contains(part)),
                "{part}: {lines:?}"
            );
        }
    }

    #[test]
    fn the_other_side_of_a_race_is_a_key_step() {
        for (name, property, part, times) in [
            (
                "S7_bump_retry_tv1.trace",
                Id::S7,
                "init_producer_id from=P number=4",
                2,
            ),
            (
                "S7_late_bump_tv1.trace",
                Id::S7,
                "init_producer_id from=Q",
                1,
            ),
            (
                "S2_stale_coordinator_tv1.trace",
                Id::S2,
                "write_txn_markers",
                2,
            ),
            (
                "S1_replicas_tombstone_tv2.trace",
                Id::S1,
                "end_txn from=P",
                1,
            ),
            (
                "S6_consumer_two_revocations_tv2.trace",
                Id::S6,
                "Q heartbeat",
                1,
            ),
        ] {
            let lines = key_lines(name, property);
            let found = lines.iter().filter(|it| it.contains(part));
            assert_eq!(found.count(), times, "{name}: {lines:?}");
        }
    }

    #[test]
    fn the_arrival_of_one_copy_does_not_send_the_other() {
        let mut repeated = 0;
        for name in crate::builtin_traces::names() {
            let trace = Trace::read(name.as_ref()).expect("a built-in trace");
            let run = replay(&trace).expect("it replays").execution;
            for (at, step) in run.steps.iter().enumerate() {
                if step.line.verb == "write_txn_markers" && step.rejection().is_none() {
                    let is_copy = |it: usize| {
                        run.steps[it].line == step.line && run.steps[it].rejection().is_none()
                    };
                    assert!(!run.sending_step(at).is_some_and(is_copy), "{name}: {at}");
                    repeated += usize::from((0..at).any(is_copy));
                }
            }
        }
        assert!(repeated > 0);
    }

    #[test]
    fn every_blamed_record_is_shown_with_a_marker() {
        let mut blamed = 0;
        for name in crate::builtin_traces::names() {
            let trace = Trace::read(name.as_ref()).expect("a built-in trace");
            let (run, id) = (
                replay(&trace).expect("it replays").execution,
                trace.violates(),
            );
            if run.blamed.iter().any(|it| Some(it.0) == id) {
                let mut changes = key_steps(&run, id)
                    .into_iter()
                    .flat_map(|at| &run.steps[at].changes);
                let is_marker = |it: &String| it.contains(" marker ");
                assert!(changes.any(|it| it.after.iter().any(is_marker)), "{name}");
                blamed += 1;
            }
        }
        assert!(blamed > 10, "{blamed}");
    }

    #[test]
    fn an_elected_replica_is_seen_to_rejoin_the_isr() {
        let lines = key_lines("S2_replicas_compaction_tv2.trace", Id::S2);
        assert!(lines.iter().any(|it| it.ends_with("join_isr")), "{lines:?}");
    }

    #[test]
    fn a_late_request_is_a_key_step_because_its_outcome_depends_on_the_delay() {
        let trace = Trace::read("S7_late_bump_tv1.trace".as_ref()).expect("a built-in trace");
        let run = replay(&trace).expect("it replays").execution;
        let is_bump = |at: &usize| run.steps[*at].line.field("expected").is_some();
        let bump = key_steps(&run, Some(Id::S7)).into_iter().find(is_bump);
        assert!(bump.is_some_and(|at| run.steps[at].is_overtaken));
    }
}
