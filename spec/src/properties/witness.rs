//! Reachability: for each property, a state in which its precondition holds, and a scenario in which the search finds
//! one. A property without a witness could hold vacuously.

use super::Id;
use crate::actors::consumer::read_committed_view;
use crate::actors::coordinator::{Role, TransactionState};
use crate::actors::partition::{Partition, Record, RecordKind, decided};
use crate::actors::producer::{Outcome, Phase};
use crate::protocol::fault::Fault;
use crate::protocol::message::Message;
use crate::protocol::types::*;
use crate::scenario::RuleSet;
use crate::system::{Actors, System};

/// The witness of one property.
#[derive(Clone, Copy, Debug)]
pub struct Witness {
    /// The property.
    pub id: Id,
    /// A description of the state.
    pub description: &'static str,
    /// The scenario in which the search finds it.
    pub scenario: &'static str,
    /// The rule set to search under.
    pub rules: RuleSet,
    reached: fn(&System, &Actors) -> bool,
}

macro_rules! witnesses {
    ($($id:ident $scenario:literal $rules:ident $reached:ident $description:literal),+ $(,)?) => {
        /// The witness of each property, in the order of the properties.
        pub const WITNESSES: &[Witness] = &[$(Witness {
            id: Id::$id,
            description: $description,
            scenario: $scenario,
            rules: RuleSet::$rules,
            reached: $reached,
        }),+];
    };
}

witnesses! {
    S1 "smoke" Tv2 commit_is_acknowledged_and_read
        "A commit was acknowledged, and its record is readable.",
    S2 "smoke" Tv2 aborted_record_is_passed
        "An aborted record lies below the last stable offset.",
    S3 "smoke" Tv2 one_transaction_is_decided_twice
        "One transaction has records and markers in two partitions.",
    S4 "smoke" Tv2 second_transaction_is_decided
        "Two transactions of one producer ID have ended in one partition.",
    S5 "zombie" Tv2 older_instance_still_sends
        "A newer instance is initialized while a batch of an older one is in flight.",
    S6 "idempotent" Tv2 copy_of_a_written_batch
        "A duplicate of an appended batch is in flight.",
    S7 "zombie" Tv2 definite_error
        "A producer received a fatal error.",
    S8 "zombie" Tv2 two_instances_have_identities
        "Two instances of one transactional ID are initialized.",
    S9 "election" Tv2 log_was_replayed
        "A coordinator serves state that it loaded from the log.",
    S10 "reader" Tv2 reader_has_passed
        "A consumer has read up to the last stable offset.",
    S11 "smoke" Tv2 stable_below_high_watermark
        "A record of an open transaction is replicated, so the last stable offset is below the high watermark.",
    S12 "smoke" Tv2 decision_is_durable
        "A PrepareCommit or PrepareAbort record is replicated.",
    S13 "two-phase" Tv2 two_phase_may_time_out
        "A two-phase transaction is open and the timer may fire.",
    S14 "exhaustion" Tv2 next_epoch_is_decided_at_the_end
        "A coordinator makes a transition from an epoch of 32766 or above.",
    L1 "late" Tv2 given_up_and_open
        "A batch has expired at the producer, and a transaction is open on a partition.",
    L2 "smoke" Tv2 decision_is_durable
        "A transaction is in PrepareCommit or PrepareAbort.",
    L3 "offsets" Tv2 offset_is_staged
        "A transactional offset is pending.",
    L4 "smoke" Tv2 second_transaction_begins
        "A producer is in its second transaction.",
    S16 "two-phase-rotation" Tv2 decision_of_the_manager_is_applied
        "The external manager has committed a transaction, and a partition has its marker.",
    S17 "inputs" Tv2 committed_offset_was_fetched
        "A member continues from an offset that a transaction has committed.",
    S18 "smoke" Tv2 second_tv2_transaction_writes
        "Two TV2 transactions of one producer have written records.",
    L5 "reader" Tv2 only_markers_and_aborts_are_passed
        "A read_committed consumer has passed a marker, and has had nothing to deliver.",
}

/// The properties that `state` is a witness of, as a mask of bits.
pub fn witnessed(world: &System, state: &Actors) -> u32 {
    WITNESSES
        .iter()
        .filter(|w| (w.reached)(world, state))
        .fold(0, |mask, w| mask | w.id.bit())
}

fn view(partition: &Partition) -> List<Record, 6> {
    let stable = partition.last_stable_offset();
    let below = partition.log.iter().filter(|r| r.offset < stable);
    read_committed_view(below, &partition.aborted)
}

/// The transactional data records with their outcomes.
fn verdicts(partition: &Partition) -> impl Iterator<Item = (&Record, Option<TransactionResult>)> {
    partition
        .log
        .iter()
        .filter(|r| r.kind == RecordKind::Data && r.transactional)
        .map(|r| (r, decided(&partition.log, r)))
}

fn commit_is_acknowledged_and_read(world: &System, state: &Actors) -> bool {
    state.producers.iter().any(|p| {
        (0..).zip(p.outcome).any(|(txn, outcome)| {
            let ghost = Ghost::of(p.index, txn, world.scenario.ghost_key);
            outcome == Outcome::CommitAcknowledged
                && state
                    .partitions
                    .iter()
                    .any(|q| view(q).iter().any(|r| r.ghost == ghost))
        })
    })
}

fn aborted_record_is_passed(_: &System, state: &Actors) -> bool {
    state.partitions.iter().any(|p| {
        let stable = p.last_stable_offset();
        verdicts(p).any(|(r, v)| v == Some(TransactionResult::Abort) && r.offset < stable)
    })
}

fn one_transaction_is_decided_twice(_: &System, state: &Actors) -> bool {
    let decided_in =
        |p: &Partition, ghost: Ghost| verdicts(p).any(|(r, v)| v.is_some() && r.ghost == ghost);
    state.partitions.iter().enumerate().any(|(i, p)| {
        verdicts(p).any(|(r, v)| {
            v.is_some() && state.partitions[..i].iter().any(|q| decided_in(q, r.ghost))
        })
    })
}

fn second_transaction_is_decided(_: &System, state: &Actors) -> bool {
    state.partitions.iter().any(|p| {
        verdicts(p).any(|(a, va)| {
            verdicts(p).any(|(b, vb)| {
                let same = a.identity.producer_id == b.identity.producer_id;
                va.is_some() && vb.is_some() && same && a.ghost != b.ghost
            })
        })
    })
}

fn older_instance_still_sends(world: &System, state: &Actors) -> bool {
    state.network.iter().any(|message| match message {
        Message::Produce(m) => m
            .ghost
            .ghost_reveal(world.scenario.ghost_key)
            .and_then(|(p, _)| Some((p, world.workload(p).transactional_id?)))
            .is_some_and(|(p, id)| {
                state.ghost_newest[usize::from(id.0)].is_some_and(|newest| newest > p)
            }),
        _ => false,
    })
}

fn copy_of_a_written_batch(_: &System, state: &Actors) -> bool {
    state.network.iter().any(|message| match message {
        Message::Produce(m) => state.partitions[usize::from(m.partition.0)]
            .log
            .iter()
            .any(|r| {
                r.identity == m.identity && r.sequence == m.sequence && r.kind == RecordKind::Data
            }),
        _ => false,
    })
}

fn definite_error(_: &System, state: &Actors) -> bool {
    state
        .producers
        .iter()
        .any(|p| p.phase == Phase::Fatal || p.outcome.contains(&Outcome::DefiniteError))
}

fn two_instances_have_identities(world: &System, state: &Actors) -> bool {
    state.producers.iter().enumerate().any(|(i, p)| {
        state.producers[..i].iter().any(|q| {
            let id = world.workload(p.index).transactional_id;
            id.is_some()
                && id == world.workload(q.index).transactional_id
                && p.first_identity.is_some()
                && q.first_identity.is_some()
        })
    })
}

fn log_was_replayed(_: &System, state: &Actors) -> bool {
    state.coordinators.iter().any(|c| {
        let current = c.role == Role::Leader && c.epoch == state.log.epoch;
        current && c.epoch > CoordinatorEpoch(0) && c.slots.iter().any(|s| s.metadata.is_some())
    })
}

fn reader_has_passed(_: &System, state: &Actors) -> bool {
    state.consumers.iter().any(|r| {
        let partition = &state.partitions[usize::from(r.partition.0)];
        r.position > Offset(0) && r.position == partition.last_stable_offset()
    })
}

fn stable_below_high_watermark(_: &System, state: &Actors) -> bool {
    state
        .partitions
        .iter()
        .any(|p| p.last_stable_offset() < p.high_watermark && verdicts(p).any(|(_, v)| v.is_none()))
}

fn decision_is_durable(_: &System, state: &Actors) -> bool {
    state
        .log
        .committed
        .iter()
        .flatten()
        .any(|m| m.state.prepared().is_some())
}

fn two_phase_may_time_out(_: &System, state: &Actors) -> bool {
    let open = state
        .log
        .committed
        .iter()
        .flatten()
        .any(|m| m.two_phase && m.state == TransactionState::Ongoing);
    open && state.budgets.left(Fault::Timer) > 0
}

fn next_epoch_is_decided_at_the_end(_: &System, state: &Actors) -> bool {
    state
        .coordinators
        .iter()
        .flat_map(|c| &c.slots)
        .any(|slot| {
            slot.pending.is_some()
                && slot
                    .metadata
                    .is_some_and(|m| m.producer_epoch.is_exhausted())
        })
}

fn given_up_and_open(_: &System, state: &Actors) -> bool {
    let open = state
        .partitions
        .iter()
        .any(|p| p.producers.iter().any(|e| e.open.is_some()));
    open && state.producers.iter().any(|p| p.ghost_gave_up)
}

fn offset_is_staged(_: &System, state: &Actors) -> bool {
    state.group.as_ref().is_some_and(|g| !g.staged.is_empty())
}

fn second_transaction_begins(_: &System, state: &Actors) -> bool {
    state
        .producers
        .iter()
        .any(|p| p.txn >= 1 && p.phase == Phase::InTransaction)
}

fn decision_of_the_manager_is_applied(world: &System, state: &Actors) -> bool {
    let mut records = state.partitions.iter().flat_map(|it| verdicts(it));
    records.any(|(record, result)| {
        let name = record.ghost.ghost_reveal(world.scenario.ghost_key);
        let decision = name.and_then(|it| state.manager.get(it)?.decision);
        decision == Some(TransactionResult::Commit) && result.is_some()
    })
}

fn committed_offset_was_fetched(world: &System, state: &Actors) -> bool {
    let committed = state.group.as_ref().map(|group| group.committed);
    state.producers.iter().any(|producer| {
        let script = world.workload(producer.index);
        // A member that keeps its position may have advanced it without the group.
        let has_fetched = producer.txn == 0 || !script.keeps_position();
        producer.generation.is_some()
            && has_fetched
            && producer.position > Payload(0)
            && Some(producer.position) == committed
    })
}

fn second_tv2_transaction_writes(world: &System, state: &Actors) -> bool {
    let records = state.partitions.iter().flat_map(|it| verdicts(it));
    let owners = records.filter_map(|(it, _)| it.ghost.ghost_reveal(world.scenario.ghost_key));
    let owners = Vec::from_iter(owners.filter(|(producer, _)| world.uses_only_tv2(*producer)));
    let has_earlier = |(producer, txn): &(ProducerIndex, u8)| {
        owners.iter().any(|it| it.0 == *producer && it.1 < *txn)
    };
    owners.iter().any(has_earlier)
}

fn only_markers_and_aborts_are_passed(_: &System, state: &Actors) -> bool {
    state.consumers.iter().any(|consumer| {
        let partition = &state.partitions[usize::from(consumer.partition.0)];
        let is_passed = |record: &Record| record.offset < consumer.position;
        let mut markers = partition
            .log
            .iter()
            .filter(|it| it.kind != RecordKind::Data);
        consumer.isolation == IsolationLevel::ReadCommitted
            && markers.any(is_passed)
            && !view(partition).iter().any(is_passed)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::properties::PROPERTIES;
    use crate::scenario;
    use fencepost_search::{Checks, Options, run_bfs};

    #[test]
    fn every_property_has_its_witness() {
        let listed: Vec<_> = WITNESSES.iter().map(|w| w.id).collect();
        let all = PROPERTIES.iter().map(|r| r.id);
        let without_run = all.filter(|&id| crate::properties::invariants::witness(id).is_none());
        assert_eq!(listed, Vec::from_iter(without_run));
    }

    #[test]
    fn no_initial_state_is_a_witness() {
        for witness in WITNESSES {
            let world = world(witness);
            assert!(
                !(witness.reached)(&world, &world.initial()),
                "{}",
                witness.id.name()
            );
        }
    }

    #[test]
    fn every_witness_is_found() {
        for witness in WITNESSES {
            let bit = u64::from(witness.id.bit());
            let checks = Checks::new(
                crate::properties::NAMES.iter().copied(),
                move |world: &System, state: &crate::system::State| {
                    u64::from(witnessed(world, &state.world)) & bit
                },
                |_, _| 0,
            );
            let options = Options {
                max_states: Some(500_000),
                stop_when: bit,
                ..Options::default()
            };
            let found = checks.map(|checks| run_bfs(&world(witness), &checks, &options));
            let found = found.map(|f| f.violation(witness.id.name()).is_some());
            assert_eq!(
                found,
                Ok(true),
                "{}: {}",
                witness.id.name(),
                witness.description
            );
        }
    }

    fn world(witness: &Witness) -> System {
        let entry = scenario::find(witness.scenario)
            .unwrap_or_else(|| panic!("no scenario {}", witness.scenario));
        System::of(entry, witness.rules)
    }
}
