//! Applies the actions of coordinators and the transaction-state partition.

use super::{State, World, spending};
use crate::actors::producer::{Phase, Producer};
use crate::actors::{Out, Step};
use crate::protocol::fault::Fault;
use crate::protocol::message::RequestKind;
use crate::protocol::types::*;

impl World {
    /// A coordinator sends a marker again.
    pub(super) fn resend_marker(
        &self,
        state: &mut State,
        (b, id, p): (BrokerId, TransactionalId, PartitionIndex),
        out: &mut Out,
    ) -> Step {
        spending(state, Fault::ResendMarker, |state| {
            state.coordinators[usize::from(b.0)].resend_marker(id, p, out)
        })
    }

    /// A transaction times out.
    pub(super) fn timeout(
        &self,
        state: &mut State,
        (b, id): (BrokerId, TransactionalId),
        out: &mut Out,
    ) -> Step {
        let ctx = self.context(state.version);
        if !state.budgets.spend(Fault::Timer) && !self.must_time_out(state, b, id) {
            return Step::NotEnabled;
        }
        state.coordinators[usize::from(b.0)].timeout(&ctx, id, out)
    }

    /// Whether this broker's timer fires even without a budget. Timing out a live producer is a fault, but timing out a
    /// crashed one is a protocol step, which each new coordinator repeats until it succeeds.
    pub(crate) fn must_time_out(&self, state: &State, b: BrokerId, id: TransactionalId) -> bool {
        self.is_abandoned(state, id) && state.leader().is_some_and(|it| it.broker == b)
    }

    /// Whether an instance of `id` has crashed, and no other is left to end its transaction.
    pub(crate) fn is_abandoned(&self, state: &State, id: TransactionalId) -> bool {
        let producers = state.producers.iter();
        let mut instances =
            producers.filter(|it| self.workload(it.index).transactional_id == Some(id));
        instances.clone().any(|it| it.phase == Phase::Crashed)
            && instances.all(|it| it.is_finished() || awaits_successor(state, id, it))
    }

    /// A transactional id expires.
    pub(super) fn expire_id(
        &self,
        state: &mut State,
        (b, id): (BrokerId, TransactionalId),
        out: &mut Out,
    ) -> Step {
        let ctx = self.context(state.version);
        spending(state, Fault::IdExpiry, |state| {
            state.coordinators[usize::from(b.0)].expire(&ctx, id, out)
        })
    }

    /// The transaction-state partition gets another leader.
    pub(super) fn elect(&self, state: &mut State, b: BrokerId) -> Step {
        if state.log.leader == b {
            return Step::NotEnabled;
        }
        spending(state, Fault::Election, |state| {
            state.log.elect(b);
            Step::Handled
        })
    }

    /// A broker learns that it leads.
    pub(super) fn learn_elected(&self, state: &mut State, b: BrokerId) -> Step {
        let ctx = self.context(state.version);
        let epoch = state.log.epoch;
        state.coordinators[usize::from(b.0)].elected(&ctx, epoch);
        Step::Handled
    }

    /// A broker has read the log.
    pub(super) fn load(&self, state: &mut State, b: BrokerId, out: &mut Out) -> Step {
        let ctx = self.context(state.version);
        let (log, coordinators) = (&state.log, &mut state.coordinators);
        coordinators[usize::from(b.0)].load(&ctx, log, out)
    }

    /// A broker learns that it no longer leads.
    pub(super) fn resign(&self, state: &mut State, b: BrokerId, out: &mut Out) -> Step {
        let ctx = self.context(state.version);
        state.coordinators[usize::from(b.0)].resign(&ctx, out);
        Step::Handled
    }

    /// The coordinator's broker restarts at the next leader epoch.
    pub(super) fn crash_coordinator(&self, state: &mut State, b: BrokerId, out: &mut Out) -> Step {
        let ctx = self.context(state.version);
        spending(state, Fault::CoordinatorCrash, |state| {
            let coordinator = &mut state.coordinators[usize::from(b.0)];
            coordinator.resign(&ctx, out);
            coordinator.crash();
            state.log.elect(b);
            Step::Handled
        })
    }

    /// A coordinator's clock steps back.
    pub(super) fn step_clock_back(&self, state: &mut State, b: BrokerId) -> Step {
        spending(state, Fault::ClockBack, |state| {
            state.coordinators[usize::from(b.0)].clock_back = true;
            Step::Handled
        })
    }
}

/// Whether a fenced instance waits in OffsetFetch for the pending offsets of the instance that has fenced it.
fn awaits_successor(state: &State, id: TransactionalId, producer: &Producer) -> bool {
    let current = state.log.committed[usize::from(id.0)].map(|metadata| metadata.identity());
    producer.request == Some(RequestKind::OffsetFetch)
        && producer.identity != current
        && state.group.as_ref().is_some_and(|group| {
            let mut pending = group.staged.iter();
            group.member == producer.index && pending.any(|offset| Some(offset.identity) == current)
        })
}
