//! A coordinator with its threads. The methods of [`Broker`] read nothing else, so both the global model and the actors call them.

use super::ExtendedWorld;
use super::state::{State, Thread};
use crate::actors::RequestContext;
use crate::actors::coordinator::Coordinator;
use crate::protocol::types::{BrokerId, CoordinatorEpoch};
use crate::rules::ExtendedRules;

pub(crate) struct Broker<'a> {
    pub ctx: RequestContext<'a>,
    pub rules: ExtendedRules,
    pub coordinator: &'a mut Coordinator,
    /// Oldest first. The global model lists the threads of other brokers too.
    pub paused: &'a mut Vec<Thread>,
    /// The coordinator epoch for the rest of which it has no usable cache.
    pub stale_at: &'a mut Option<CoordinatorEpoch>,
    pub ghost_has_thrown: &'a mut bool,
}

impl ExtendedWorld {
    /// Runs a handler of one broker.
    pub(super) fn on_broker<T>(
        &self,
        state: &mut State,
        broker: BrokerId,
        handler: impl FnOnce(&mut Broker<'_>) -> T,
    ) -> T {
        let mut stale_at = None;
        let result = handler(&mut Broker {
            ctx: self.world.context(state.world.version),
            rules: self.rules,
            coordinator: &mut state.world.coordinators[usize::from(broker.0)],
            paused: &mut state.paused,
            stale_at: &mut stale_at,
            ghost_has_thrown: &mut state.ghost_has_thrown,
        });
        state.has_stale_cache |= stale_at == Some(state.world.log.epoch);
        result
    }
}
