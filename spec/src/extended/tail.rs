//! `unreplicated-tail`: a new leader of the transaction log may have records above the high watermark.
//!
//! They are replicated like its own, unless the next election chooses a replica that lacks them. Every in-sync replica is such
//! a candidate, so that election is clean. The model's brokers are interchangeable, and stand for any of them.
//!
//! SOURCE: `TransactionStateManager.loadTransactionMetadata`, which reads up to the log end offset; KAFKA-21349.

use super::ExtendedWorld;
use super::state::{State, Work};
use crate::coordinator::TransactionLog;
use crate::step::{Out, Step};
use crate::types::BrokerId;
use crate::world::Action as Base;

impl ExtendedWorld {
    /// An election or restart after which the leader has the oldest unreplicated records.
    pub(super) fn keep_tail(
        &self,
        state: &mut State,
        election: &Base,
        records: u8,
        out: &mut Out,
    ) -> Step {
        let mut tail = state.world.log.appended.clone();
        tail.truncate(records.into());
        let step = self.step(state, election, out);
        state.world.log.appended = tail;
        step
    }

    /// Replicates the oldest record. No callback waits for one of an earlier epoch, or for one whose append has timed out.
    pub(super) fn commit_record(state: &mut State, out: &mut Out) -> Step {
        let is_awaited = !has_tail(&state.world.log) && state.timed_out & 1 == 0;
        state.timed_out >>= 1;
        let step = state.world.log.commit(out);
        if !is_awaited {
            out.messages.clear();
        }
        step
    }

    pub(super) fn must_wait_to_load(&self, state: &State, broker: BrokerId) -> bool {
        let is_under_way = state
            .paused_on(broker)
            .any(|work| matches!(work, Work::Install(log) if log.epoch == state.world.log.epoch));
        is_under_way
            || self.is_scheduler_busy(state, broker)
            || self.rules.load_waits_for_high_watermark && has_tail(&state.world.log)
    }

    pub(super) fn load(&self, state: &mut State, broker: BrokerId, out: &mut Out) -> Step {
        let ctx = self.world.context(state.world.version);
        let log = as_loaded(&state.world.log);
        state.coordinator(broker).load(&ctx, &log, out)
    }
}

/// Whether the leader has inherited a record that is not replicated yet.
pub(super) fn has_tail(log: &TransactionLog) -> bool {
    let oldest = log.appended.first();
    oldest.is_some_and(|record| record.coordinator_epoch != log.epoch)
}

/// The log as a load reads it, which does not tell inherited records from replicated ones.
pub(super) fn as_loaded(log: &TransactionLog) -> TransactionLog {
    let mut log = log.clone();
    while has_tail(&log) {
        log.commit(&mut Out::default());
    }
    log
}
