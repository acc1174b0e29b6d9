//! What a power cut or a killed process takes, and how the node starts again.

use super::{Node, Record, State};
use crate::coordinator::TransactionState;
use crate::group::GroupState;
use crate::properties::Id;
use crate::step::Out;
use crate::types::*;

impl Node {
    /// The power fails. That the disk had more than the node was told is a flush right before.
    pub(super) fn cut_power(&self, state: &mut State) {
        state.power_cuts -= 1;
        self.lose(state, 0);
        self.start(state);
    }

    /// The process ends when the system had taken `written` of the records that the disk does not have.
    pub(super) fn kill(&self, state: &mut State, written: u8) {
        state.kills -= 1;
        self.lose(state, written);
        if self.rules.flush_before_recovery {
            state.journal.flush(written);
        } else {
            state.journal.trusted = written;
        }
        self.start(state);
    }

    /// Takes all but `kept` of the records that the disk does not have, from every log at once, and all that was in memory
    /// or on its way.
    pub(crate) fn lose(&self, state: &mut State, kept: u8) {
        let State { world, journal, .. } = state;
        let lost: List<Record, 4> = journal.unflushed.drain(usize::from(kept)..).collect();
        let mut left = journal.clone();
        left.keep(&journal.unflushed);
        journal.waiting.clear();
        journal.fetches.fill(None);
        journal.trusted = 0;
        let count = |wanted| lost.iter().filter(|record| **record == wanted).count() as u8;
        for partition in &mut world.partitions {
            let gone = count(Record::Partition(partition.index));
            partition.recovering = false;
            partition.high_watermark = Offset(partition.log_end.0 - gone);
            // Whoever would be told that the leader has gone has lost the connection.
            partition.fail_over(&mut Out::default());
        }
        if let (Some(group), Some(members)) = (&mut world.group, left.membership) {
            group.unload(&mut Out::default());
            group.state = GroupState::Stable;
            group.generation = members.generation;
            group.member = members.member;
            group.members = members.members;
            group.replaced = members.replaced;
        }
        world.log.committed = left.transactions;
        world.log.elect(BrokerId(0));
        journal.reserved.0 -= count(Record::ProducerIds) * self.scenario.producer_ids;
        let coordinator = &mut world.coordinators[0];
        coordinator.crash();
        coordinator.next_producer_id = journal.reserved;
        let undone = |ghost| lost.iter().any(|record| aborts(record, ghost));
        coordinator.ghost_timed_out.retain(|ghost| !undone(*ghost));
        world.network.clear();
    }

    /// Restarts the node; its clients reconnect.
    fn start(&self, state: &mut State) {
        let mut out = Out::default();
        let world = &mut state.world;
        for producer in (0..world.producers.len() as u8).map(ProducerIndex) {
            let client = self.world.client_context(world, producer);
            world.producers[usize::from(producer.0)].reconnect(&client, &mut out);
        }
        world.network.extend(out.messages);
        world.network.sort_unstable();
        self.recover(state);
    }

    /// Loads the logs and reserves a durable block of producer IDs.
    pub(crate) fn recover(&self, state: &mut State) {
        self.judge_readers(state);
        state.journal.reserved.0 += self.scenario.producer_ids;
        let from = state.journal.end();
        self.go_on(state, from);
        if self.rules.start_aborts_open {
            self.abort_open(state);
            self.go_on(state, from);
        }
    }

    fn abort_open(&self, state: &mut State) {
        let mut out = Out::default();
        let context = self.world.context(state.world.version);
        let coordinator = &mut state.world.coordinators[0];
        for id in (0..coordinator.slots.len() as u8).map(TransactionalId) {
            coordinator.timeout(&context, id, &mut out);
        }
        state.world.network.extend(out.messages);
        state.world.network.sort_unstable();
    }

    /// S10: what a reader has passed is still there, and as decided as it was.
    fn judge_readers(&self, state: &mut State) {
        let rules = &self.rules.protocol;
        for reader in &state.world.readers {
            let mut recovered = state.world.partitions[usize::from(reader.partition.0)].clone();
            recovered.recover(rules);
            let bound = recovered.fetch_bound(&rules.fetch, reader.isolation);
            if bound.is_none_or(|bound| bound.upper < reader.position) {
                state.world.ghost_broken |= Id::S10.bit();
            }
        }
    }
}

/// Whether a record is the decision to abort this transaction.
fn aborts(record: &Record, ghost: Ghost) -> bool {
    matches!(record, Record::Transaction(_, Some(m))
        if m.state == TransactionState::PrepareAbort && m.ghost == ghost)
}
