//! The checked model: every actor and the network in one compact state.

mod activity;
mod apply;
mod arbitrary_client;
mod assumptions;
mod enabled;
mod encoding;
pub(crate) mod exemptions;
mod late_messages;
mod monitor;
mod normalise;
mod part;
mod precedence;
mod producer_ids;
mod rejection;
mod state;
pub mod symmetry;

pub use crate::protocol::base_action::Action;
pub use crate::scenario::seed::Seed;
#[doc(hidden)]
pub use activity::{Activity, Idle};
pub(crate) use apply::take_message;
pub(crate) use assumptions::overtakes_sequence_error;
pub(crate) use enabled::is_to_coordinator_role;
pub(crate) use late_messages::Late;
pub use part::Part;
pub use state::{Manager, State};

use crate::actors::{Context, Out, RequestContext, Step};
use crate::protocol::coverage::Cell;
use crate::protocol::message::Message;
use crate::protocol::types::TransactionVersion;
use crate::rules::Rules;
use crate::scenario::Scenario;

/// A scenario under rules: a [`stateright::Model`].
#[derive(Clone, Debug)]
pub struct World {
    /// The actors and fault budgets.
    pub scenario: Scenario,
    /// The rules.
    pub rules: Rules,
}

impl World {
    /// The model of `scenario` under `rules`.
    pub fn new(scenario: Scenario, rules: Rules) -> Self {
        Self { scenario, rules }
    }

    /// The initial state.
    pub fn initial(&self) -> State {
        State::initial(&self.scenario, &self.rules)
    }

    /// Takes `action` in `state`; `None` where it is not enabled.
    pub fn take(&self, state: &State, action: &Action) -> Option<State> {
        self.take_noting(state, action, |_| ())
    }

    /// The same, with the decision-table cell that the step took, if it took one.
    pub fn take_with_cell(&self, state: &State, action: &Action) -> Option<(State, Option<Cell>)> {
        let mut taken = None;
        let next = self.take_noting(state, action, |cell| taken = Some(cell))?;
        Some((next, taken))
    }

    /// The same, passing `note` the cell that the step took, or that left its request waiting.
    fn take_noting(
        &self,
        state: &State,
        action: &Action,
        note: impl FnOnce(Cell),
    ) -> Option<State> {
        let mut next = state.clone();
        self.take_into(state, action, &mut next, note)
            .then_some(next)
    }

    /// The same, overwriting only the parts of `next` that differ. `next` is any state of this world. If the action is disabled,
    /// returns false and leaves `next` unspecified.
    pub fn take_into(
        &self,
        state: &State,
        action: &Action,
        next: &mut State,
        note: impl FnOnce(Cell),
    ) -> bool {
        let is_reordered = matches!(action, Action::Deliver { message, .. } if overtakes_sequence_error(state, message));
        !is_reordered && self.take_unordered_into(state, action, next, note)
    }

    /// The same without assuming that a broker handles a connection's batches one at a time, for a model that checks this.
    pub(crate) fn take_unordered_into(
        &self,
        state: &State,
        action: &Action,
        next: &mut State,
        note: impl FnOnce(Cell),
    ) -> bool {
        next.clone_from(state);
        let mut out = Out::default();
        let ctx = self.context(state.version);
        let is_enabled = self.apply(&ctx, next, action, &mut out) == Step::Handled
            && !self.wastes_producer_id(state, next);
        if is_enabled {
            self.finish_step(state, Some(action), next, &mut out);
        }
        if let Some(cell) = out.cell {
            note(cell);
        }
        is_enabled
    }

    /// Sends the messages of an applied step, and updates the ghost state. A step of [`crate::extended`] may have no action here.
    pub(crate) fn finish_step(
        &self,
        state: &State,
        action: Option<&Action>,
        next: &mut State,
        out: &mut Out,
    ) {
        next.network.append(&mut out.messages);
        self.settle(next);
        self.monitor(state, action, next);
        next.seal();
    }

    /// The cell that `action` selects in `state`, even if its retriable error leaves the request waiting. `scratch` is
    /// any state of this world, and is left unspecified.
    pub fn cell(&self, state: &State, action: &Action, scratch: &mut State) -> Option<Cell> {
        scratch.clone_from(state);
        let mut out = Out::default();
        self.apply(&self.context(state.version), scratch, action, &mut out);
        out.cell
    }

    /// The messages that `action` sends in `state`, including those that the scenario delivers or drops within the step.
    pub fn sent(&self, state: &State, action: &Action) -> Vec<Message> {
        let mut out = Out::default();
        let ctx = self.context(state.version);
        self.apply(&ctx, &mut state.clone(), action, &mut out);
        out.messages.to_vec()
    }

    /// Every action that is enabled in `state`, in order, with the state it leads to.
    pub fn enabled(&self, state: &State) -> Vec<(Action, State)> {
        let mut candidates = Vec::new();
        self.candidates(state, &mut candidates);
        candidates
            .into_iter()
            .filter_map(|a| self.take(state, &a).map(|s| (a, s)))
            .collect()
    }

    pub(crate) fn context(&self, version: TransactionVersion) -> RequestContext<'_> {
        RequestContext::from(&Context {
            rules: &self.rules,
            version,
            blocking: self.scenario.blocking,
        })
    }
}
