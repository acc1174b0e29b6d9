//! Data loss on a power failure or process kill, and the node's restart.

use super::{Node, Record, State};
use fencepost_spec::actors::Out;
use fencepost_spec::actors::coordinator::TransactionState;
use fencepost_spec::actors::group::GroupState;
use fencepost_spec::properties::Id;
use fencepost_spec::types::ShortList;
use fencepost_spec::types::*;

impl Node {
    /// Power loss. Records that reached the disk without the node's knowledge are modelled as a flush just before it.
    pub(super) fn cut_power(&self, state: &mut State) {
        state.power_cuts -= 1;
        self.lose(state, 0);
        self.start(state);
    }

    /// Kills the process after `written` of the unflushed records have reached the page cache.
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

    /// Drops all but `kept` of the unflushed records from all logs at once, along with all in-memory state and messages
    /// in flight.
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
            // Discard the error responses: their recipients are disconnected.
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
        let is_abort_lost = |ghost| lost.iter().any(|record| aborts(record, ghost));
        coordinator
            .ghost_timed_out
            .retain(|ghost| !is_abort_lost(*ghost));
        world.network.clear();
    }

    /// Restarts the node; its clients reconnect.
    fn start(&self, state: &mut State) {
        let mut out = Out::default();
        let world = &mut state.world;
        for producer in (0..world.producers.len() as u8).map(ProducerIndex) {
            let client = self.system.client_context(&world.world, producer);
            world.producers[usize::from(producer.0)].on_disconnect(&client, &mut out);
        }
        world.network.extend(out.messages);
        world.network.sort_short();
        self.recover(state);
    }

    /// Loads the logs and reserves a durable block of producer IDs.
    pub(crate) fn recover(&self, state: &mut State) {
        self.check_consumers(state);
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
        let context = self.system.context(state.world.version);
        let coordinator = &mut state.world.coordinators[0];
        for id in (0..coordinator.slots.len() as u8).map(TransactionalId) {
            coordinator.time_out(&context, id, &mut out);
        }
        state.world.network.extend(out.messages);
        state.world.network.sort_short();
    }

    /// S10: the records below a consumer's position still exist and are still stable.
    fn check_consumers(&self, state: &mut State) {
        let rules = &self.system.rules;
        let world = &mut *state.world;
        for consumer in &world.consumers {
            let mut recovered = world.partitions[usize::from(consumer.partition.0)].clone();
            recovered.recover_state(rules);
            let bound = recovered.upper_bound(&rules.fetch, consumer.isolation);
            if bound.is_none_or(|bound| bound.upper < consumer.position) {
                world.ghost_violated |= Id::S10.bit();
            }
        }
    }
}

/// Whether a record is the decision to abort this transaction.
fn aborts(record: &Record, ghost: Ghost) -> bool {
    matches!(record, Record::Transaction(_, Some(m))
        if m.state == TransactionState::PrepareAbort && m.ghost == ghost)
}
