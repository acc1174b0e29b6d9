//! Action properties, which apply to steps rather than states. A violation sets the property's bit in the next state. A
//! run without violations sets no bit, so these monitors do not change its state count.

use super::exemptions::spent;
use super::rejection::Rejection;
use super::{System, World, WorldMut};
use crate::actors::coordinator::{Stage, Then, TransactionMetadata, TransactionState};
use crate::actors::partition::{Partition, ProducerEntry, RecordKind};
use crate::protocol::action::Action;
use crate::protocol::fault::Fault;
use crate::protocol::fetch::ConsumerStep;
use crate::protocol::message::Message;
use crate::protocol::property_id::Id;
use crate::protocol::types::*;

impl System {
    /// What follows an actor's step in both models: records the properties that it has violated. Returns false if the environment
    /// rules the step out. `action` is `None` for a signal that stateright delivers as a step of its own.
    #[inline]
    pub(crate) fn finish_step<W: WorldMut>(
        &self,
        before: &W,
        action: Option<&Action>,
        sent: &[Message],
        after: &mut W,
    ) -> bool {
        if self.wastes_producer_id(before, after) {
            return false;
        }
        let violated = match action {
            Some(action) => {
                self.violated_by_step(before, action, after)
                    | self.violated_by_precedence(before, action, sent)
                    | self.violated_by_offset_fetch(before, action)
            }
            None => self.violated_by_thread(before, after),
        };
        after.violate(violated);
        monitor_exceptions(before, after);
        if self.rules.allow.older_coordinator {
            self.forget_coordinators(after);
        }
        true
    }

    /// The properties that the step from `before` to `after` violates, as a bit mask.
    pub fn violated_by_step(
        &self,
        before: &impl World,
        action: &Action,
        after: &impl World,
    ) -> u32 {
        let mut broken = self.violated_between(before, after);
        match &action.ordinary() {
            Action::Resume(..) => return self.violated_by_thread(before, after),
            Action::Timeout(b, id) => {
                let slot = &before.coordinator(*b).slots[usize::from(id.0)];
                if slot.metadata.is_some_and(|m| m.two_phase) {
                    broken |= Id::S13.bit();
                }
            }
            Action::Consume(consumer, ConsumerStep::Respond(limit)) => {
                broken |= self.violated_by_delivery(before, *consumer, *limit);
            }
            Action::Materialise if publishes_anothers(before, after) => broken |= Id::S4.bit(),
            Action::Recover(p) if self.recovery_differs(after, *p) => broken |= Id::S9.bit(),
            _ => {}
        }
        broken
    }

    /// The same for a step that completes an earlier action, and may find another transaction than that did.
    fn violated_by_thread(&self, before: &impl World, after: &impl World) -> u32 {
        let mut slots = after
            .coordinators()
            .flat_map(|coordinator| &coordinator.slots);
        let times_out_two_phase = slots.any(|slot| {
            slot.pending
                .is_some_and(|pending| pending.stage == Stage::Appending(Then::Timeout))
                && slot.metadata.is_some_and(|metadata| metadata.two_phase)
        });
        self.violated_between(before, after)
            | if times_out_two_phase {
                Id::S13.bit()
            } else {
                0
            }
    }

    /// The part of [`System::violated_by_step`] that does not depend on the action.
    #[inline]
    pub fn violated_between(&self, before: &impl World, after: &impl World) -> u32 {
        let (mut broken, mut has_lost_records) = (0, false);
        for (old, new) in before.partitions().zip(after.partitions()) {
            if !new.may_differ(old) {
                continue;
            }
            has_lost_records |= new.log_end < old.log_end || old.deleted && !new.deleted;
            if self.appends_for_fenced(before, old, new) {
                broken |= Id::S5.bit();
            }
            if self.stable_offset_went_back(old, new) {
                broken |= Id::S10.bit();
            }
        }
        for (old, consumer) in before.consumers().zip(after.consumers()) {
            if !has_lost_records && !consumer.may_differ(old) {
                continue;
            }
            let partition = after.partition(consumer.partition);
            if consumer.position > partition.log_end && !partition.deleted {
                broken |= Id::S10.bit();
            }
        }
        if after.log().may_differ(before.log()) {
            broken |= self.violated_by_record(before, after);
        }
        broken
    }

    /// S7 and S5: checks the error of a response that `producer` has just handled, and records which instance is now
    /// the newest. `before` is its first producer ID and epoch before the response.
    #[inline]
    pub(super) fn monitor_response(
        &self,
        state: &mut impl WorldMut,
        producer: ProducerIndex,
        before: Option<Identity>,
        rejection: Option<Rejection>,
    ) {
        if rejection.is_some_and(|it| it.has_wrong_error(self, state)) {
            state.violate(Id::S7.bit());
        }
        let after = state.producer(producer).first_identity;
        if before.is_none()
            && let Some(issued) = after
            && let Some(id) = self.workload(producer).transactional_id
        {
            let newest = state.ghost_newest(id);
            let newest = newest.and_then(|q| state.producer(q).first_identity);
            if newest.is_none_or(|newest| self.issued_after(state, id, issued, newest)) {
                state.set_ghost_newest(id, producer);
            }
        }
    }

    /// The same from the states around the delivery of `response`.
    pub(crate) fn monitor_delivered_response(
        &self,
        before: &impl World,
        producer: ProducerIndex,
        response: &Message,
        after: &mut impl WorldMut,
    ) {
        let recipient = before.producer(producer);
        let rejection = Rejection::of(recipient, response);
        self.monitor_response(after, producer, recipient.first_identity, rejection);
    }

    /// S5: an instance's data or offset is appended after a newer instance got its producer ID and epoch.
    fn appends_for_fenced(&self, before: &impl World, old: &Partition, new: &Partition) -> bool {
        if new.log.len() <= old.log.len() {
            return false;
        }
        let Some(record) = new.log.last() else {
            return false;
        };
        let Some((producer, _)) = record.ghost.ghost_reveal(self.scenario.ghost_key) else {
            return false;
        };
        if record.kind != RecordKind::Data {
            return false;
        }
        let Some(id) = self.workload(producer).transactional_id else {
            return false;
        };
        before.ghost_newest(id).is_some_and(|newest| {
            // KIP-939: a transaction that was taken over still belongs to the older instance.
            let taken_over = self.workload(newest).takes_over.is_some()
                && before.logged(id).is_some_and(|m| m.ghost == record.ghost);
            newest != producer && !taken_over
        })
    }

    /// S5: an instance's commit is decided after a newer instance got its producer ID and epoch.
    fn commits_for_fenced(&self, before: &impl World, record: &TransactionMetadata) -> bool {
        let Some((producer, _)) = record.ghost.ghost_reveal(self.scenario.ghost_key) else {
            return false;
        };
        let Some(id) = self.workload(producer).transactional_id else {
            return false;
        };
        record.state == TransactionState::PrepareCommit
            && before.ghost_newest(id).is_some_and(|newest| {
                newest != producer && self.workload(newest).takes_over.is_none()
            })
    }

    /// S12: every record of an id follows from the one before, and a decision is written once.
    fn violated_by_record(&self, before: &impl World, after: &impl World) -> u32 {
        let pairs = before.log().committed.iter().zip(&after.log().committed);
        let mut broken = 0;
        for (old, new) in pairs {
            if old == new {
                continue;
            }
            broken |= match (old, new) {
                (Some(old), Some(new)) if !self.may_follow(old, new) => Id::S12.bit(),
                // A tombstone may remove only a transactional ID with no open or prepared transaction.
                (Some(old), None) if !old.state.may_expire() => Id::S12.bit(),
                (_, Some(new)) if self.commits_for_fenced(before, new) => Id::S5.bit(),
                (_, _) => 0,
            };
        }
        broken
    }

    pub(crate) fn may_follow(&self, old: &TransactionMetadata, new: &TransactionMetadata) -> bool {
        // KAFKA-21181 allows an empty commit wherever an empty abort is allowed.
        let is_empty_commit = || {
            new.state == TransactionState::PrepareCommit
                && old.state.may_become(TransactionState::PrepareAbort)
                && self.rules.later.empty_commit
        };
        old.state.may_become(new.state) || is_empty_commit()
    }

    /// S9: the recovered producer state differs from a replay of the whole log. A snapshot has only the last batch of
    /// each producer, so older batches may be missing.
    fn recovery_differs(&self, state: &impl World, partition: PartitionIndex) -> bool {
        let partition = state.partition(partition);
        let replayed = Partition::from_log(&self.rules, partition);
        let (rebuilt, whole) = (&partition.producers, &replayed.producers);
        // A snapshot omits producers that have expired, and outlasts records that are compacted. Neither affects open transactions.
        let has_forgotten =
            spent(self, state, Fault::Eviction) || spent(self, state, Fault::Compaction);
        if has_forgotten && partition.snapshot.is_some() {
            let open = |it: &ProducerEntry| Some((it.producer_id, it.epoch, it.open?));
            return rebuilt
                .iter()
                .filter_map(open)
                .ne(whole.iter().filter_map(open));
        }
        rebuilt.len() != whole.len()
            || rebuilt.iter().zip(whole).any(|(one, other)| {
                let last = one.batches.last() == other.batches.last();
                let forgot = last && other.batches.ends_with(&one.batches);
                let batches = other.batches.clone();
                !forgot
                    || ProducerEntry {
                        batches,
                        ..one.clone()
                    } != *other
            })
    }

    /// S10: neither the last stable offset nor the bound of a read_committed fetch decreases at a serving leader.
    ///
    /// When the leader stops, its offsets are compared immediately with those after recovery, because recovery's inputs
    /// cannot change in between.
    fn stable_offset_went_back(&self, old: &Partition, new: &Partition) -> bool {
        let Some(before) = self.served(old) else {
            return false;
        };
        let recovered = new.recovering.then(|| {
            let mut recovered = new.clone();
            recovered.recover_state(&self.rules);
            recovered
        });
        [Some(new), recovered.as_ref()]
            .into_iter()
            .flatten()
            .filter_map(|partition| self.served(partition))
            .any(|after| after.0 < before.0 || after.1 < before.1)
    }

    /// The last stable offset and the bound of a read_committed fetch; `None` while the leader does not serve.
    fn served(&self, partition: &Partition) -> Option<(Offset, Offset)> {
        let bound = partition.upper_bound(&self.rules.fetch, IsolationLevel::ReadCommitted)?;
        Some((partition.last_stable_offset(), bound.upper))
    }
}

/// S15: a handler has thrown. The state keeps only that fact, not on which broker.
fn monitor_exceptions<W: WorldMut>(before: &W, after: &mut W) {
    let pairs = before.coordinators().zip(after.coordinators());
    let throwing = pairs.filter(|(old, new)| new.may_differ(old) && new.ghost_has_thrown);
    for broker in List::<_, 2>::from_iter(throwing.map(|(_, new)| new.broker)) {
        after.coordinator_mut(broker).ghost_has_thrown = false;
        after.violate(Id::S15.bit());
    }
}

/// S4: a marker has committed another transaction's pending offset.
fn publishes_anothers(before: &impl World, after: &impl World) -> bool {
    let (Some(old), Some(new)) = (before.group(), after.group()) else {
        return false;
    };
    let Some(marker) = old.unapplied.first() else {
        return false;
    };
    new.ghost_published
        .iter()
        .any(|ghost| !old.ghost_published.contains(ghost) && *ghost != marker.ghost)
}
