//! Events other than requests: restarts, elapsed time, topic deletion and membership changes.

use std::collections::HashSet;

use fencepost_spec::actors::coordinator::TransactionState;
use fencepost_spec::actors::partition::Partition;
use fencepost_spec::system::{Action, Fault, State};
use fencepost_spec::types::*;

use super::repairs::with_last_epochs_logged;
use super::{DATA_PARTITIONS, Oracle};

/// A clock step that exceeds the transaction timeout, the producer expiration or the transactional ID expiration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Elapsed {
    /// Just over a minute.
    Minute,
    /// Just over a day.
    Day,
    /// Just over a week.
    Week,
}

impl Oracle {
    /// The broker restarts: the coordinator loads its log, the partitions their producer state.
    pub(crate) fn restart(&mut self) {
        let partitions = self
            .states
            .first()
            .map_or(0, |it| it.partitions.len() as u8);
        let mut actions = vec![
            Action::CrashCoordinator(BrokerId(0)),
            Action::LearnElected(BrokerId(0)),
            Action::Load(BrokerId(0)),
        ];
        for index in (0..partitions).map(PartitionIndex) {
            actions.extend([Action::Restart(index), Action::Recover(index)]);
        }
        let world = &self.world;
        let states = self.reachable().into_iter();
        let states = states.flat_map(|state| [with_last_epochs_logged(state.clone()), state]);
        let restarted = states.filter_map(|mut state| {
            state.budgets = state
                .budgets
                .with(Fault::CoordinatorCrash, 1)
                .with(Fault::Restart, partitions)
                .into();
            let committed = state.group.as_ref().map(|it| it.committed);
            let mut after = actions
                .iter()
                .try_fold(state, |state, action| world.take(&state, action))?;
            if self.has_plain_commit
                && let Some((group, committed)) = after.group.as_mut().zip(committed)
            {
                group.committed = committed;
            }
            Some(after)
        });
        self.states = Vec::from_iter(HashSet::<State>::from_iter(restarted));
    }

    /// Sets every ID to this epoch, in the log and in memory.
    pub(crate) fn raise_epochs(&mut self, epoch: i16) {
        self.set_epochs(epoch);
        self.restart();
    }

    /// Sets every ID to this epoch in the log and in memory, without a restart.
    pub(crate) fn set_epochs(&mut self, epoch: i16) {
        let epoch = ProducerEpoch(epoch);
        for state in &mut self.states {
            let logged = state.log.committed.iter_mut().flatten();
            logged.for_each(|metadata| metadata.producer_epoch = epoch);
            for slot in state.coordinators[0].slots.iter_mut() {
                if let Some(metadata) = &mut slot.metadata {
                    metadata.producer_epoch = epoch;
                }
            }
        }
    }

    /// Chooses the model's name for the next producer ID that the broker assigns.
    pub(crate) fn allocate_from(&mut self, id: ProducerId) {
        for state in &mut self.states {
            state.coordinators[0].next_producer_id = id;
        }
    }

    /// Times out the open transaction of `id`.
    pub(crate) fn time_out(&mut self, id: TransactionalId) {
        let action = Action::Timeout(BrokerId(0), id);
        self.states = self
            .reachable()
            .iter()
            .filter_map(|state| {
                let mut due = state.clone();
                due.budgets = due.budgets.with(Fault::Timer, 1).into();
                self.world.take(&due, &action)
            })
            .collect();
    }

    /// Fires every timeout that is due after this time, in each state.
    pub(crate) fn pass(&mut self, elapsed: Elapsed) {
        let world = &self.world;
        let passed = self.reachable().into_iter().map(|state| {
            let due = overdue(&state, elapsed);
            due.into_iter().fold(state, |mut state, (fault, action)| {
                state.budgets = state.budgets.with(fault, 1).into();
                let mut after = world.take(&state, &action).unwrap_or(state);
                after.budgets = after.budgets.with(fault, 0).into();
                after
            })
        });
        self.states = passed.collect();
        self.settle();
    }

    /// The topic is deleted.
    pub(crate) fn delete_topic(&mut self) {
        for state in &mut self.states {
            for partition in state
                .partitions
                .iter_mut()
                .take(usize::from(DATA_PARTITIONS))
            {
                let fresh = Partition::new(partition.index, partition.pace);
                **partition = fresh;
                partition.deleted = true;
            }
        }
    }

    /// The topic is deleted, and another of the same name is created.
    pub(crate) fn recreate_topic(&mut self) {
        self.delete_topic();
        for state in &mut self.states {
            for partition in state.partitions.iter_mut() {
                partition.deleted = false;
            }
        }
    }

    /// A second member joins, and the group waits for the first one.
    pub(crate) fn begin_rebalance(&mut self) {
        for state in &mut self.states {
            if let Some(group) = state.group.as_mut() {
                group.prepare_rebalance();
            }
        }
    }

    /// A plain OffsetCommit of the group, which the model has no message for.
    pub(crate) fn commit_plainly(&mut self, offset: u8) {
        self.has_plain_commit = true;
        for state in &mut self.states {
            if let Some(group) = state.group.as_mut() {
                group.committed = Payload(offset);
            }
        }
    }

    /// Sets the generation that the member received.
    pub(crate) fn set_generation(&mut self, generation: u8) {
        for state in &mut self.states {
            if let Some(group) = state.group.as_mut() {
                group.generation = Generation(generation);
            }
        }
    }
}

/// What expires in `state`: transactions after a minute, producers after a day, IDs and offsets after a week.
fn overdue(state: &State, elapsed: Elapsed) -> Vec<(Fault, Action)> {
    let mut due = Vec::new();
    let slots = (0..).zip(&state.coordinators[0].slots);
    for (index, metadata) in slots.filter_map(|(index, slot)| Some((index, slot.metadata?))) {
        let id = TransactionalId(index);
        if metadata.state == TransactionState::Ongoing {
            due.push((Fault::Timer, Action::Timeout(BrokerId(0), id)));
        } else if elapsed == Elapsed::Week {
            due.push((Fault::IdExpiry, Action::ExpireId(BrokerId(0), id)));
        }
    }
    if elapsed != Elapsed::Minute {
        for partition in &state.partitions {
            let producers = partition.producers.iter().map(|entry| entry.producer_id);
            due.extend(producers.map(|id| (Fault::Eviction, Action::Evict(partition.index, id))));
        }
    }
    if elapsed == Elapsed::Week {
        due.push((Fault::OffsetExpiry, Action::ExpireOffsets));
    }
    due
}
