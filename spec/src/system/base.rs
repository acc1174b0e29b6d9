//! Steps on the [`Actors`] alone, for a caller that injects no [variation](super::Variation), such as a model that builds on this
//! one. They are the steps of `step.rs`, from a state in which no fault has left an effect.

use super::environment::Admission;
use super::{Actors, FaultEffects, System};
use crate::actors::{Out, Outbox};
use crate::protocol::action::Action;
use crate::protocol::base_action::BaseAction;
use crate::protocol::coverage::Cell;
use crate::protocol::message::Message;

const NO_EFFECTS: FaultEffects = FaultEffects::new(true);

#[doc(hidden)]
impl System {
    /// The actors' initial states.
    pub fn initial_actors(&self) -> Actors {
        Actors::new(&self.scenario, &self.rules)
    }

    /// Every candidate, in a fixed order.
    pub fn base_candidates(&self, world: &Actors, actions: &mut Vec<BaseAction>) {
        self.offer_base_actions(world, &mut |action| actions.push(action));
    }

    /// Every action that is enabled, in order, with the state that it leads to.
    pub fn enabled_base(&self, world: &Actors) -> Vec<(BaseAction, Actors)> {
        let mut candidates = Vec::new();
        self.base_candidates(world, &mut candidates);
        let with_successor = |action| Some((action, self.take_base(world, &action)?));
        candidates.into_iter().filter_map(with_successor).collect()
    }

    /// Takes `action`; `None` where it is not enabled.
    pub fn take_base(&self, world: &Actors, action: &BaseAction) -> Option<Actors> {
        Some(self.take_with_cell(world, action)?.0)
    }

    /// Takes `action`, and returns the decision-table cell that it took too.
    pub fn take_with_cell(
        &self,
        world: &Actors,
        action: &BaseAction,
    ) -> Option<(Actors, Option<Cell>)> {
        let mut next = world.clone();
        let mut taken = None;
        let is_enabled = self.take_base_into(world, action, &mut next, |cell| taken = Some(cell));
        is_enabled.then_some((next, taken))
    }

    /// Overwrites `next` with the successor, and passes `note` the cell that the step took, or that left its request waiting. If the
    /// action is disabled, returns false and leaves `next` unspecified.
    pub fn take_base_into(
        &self,
        world: &Actors,
        action: &BaseAction,
        next: &mut Actors,
        note: impl FnOnce(Cell),
    ) -> bool {
        let action = Action::Step(*action);
        let Some(admission) = self.admit(world, &NO_EFFECTS, &action) else {
            return false;
        };
        let mut cell = None;
        let is_enabled = self.advance_base(world, &action, admission, next, &mut cell);
        cell.map(note);
        is_enabled
    }

    /// [`Self::take_base_into`] without assuming that a broker handles a connection's batches one at a time, for a model that checks
    /// this.
    pub(crate) fn take_unordered_into(
        &self,
        world: &Actors,
        action: &BaseAction,
        next: &mut Actors,
    ) -> bool {
        let action = Action::Step(*action);
        let admission = self.admit_unordered(world, &NO_EFFECTS, &action);
        admission
            .is_some_and(|admission| self.advance_base(world, &action, admission, next, &mut None))
    }

    fn advance_base(
        &self,
        world: &Actors,
        action: &Action,
        admission: Admission,
        next: &mut Actors,
        cell: &mut Option<Cell>,
    ) -> bool {
        next.clone_from(world);
        let mut effects = NO_EFFECTS;
        self.advance(world, action, admission, next, &mut effects, cell)
    }

    /// The cell that `action` selects, even if its retriable error leaves the request waiting. `scratch` is any state of this system,
    /// and is left unspecified.
    pub fn cell(&self, world: &Actors, action: &BaseAction, scratch: &mut Actors) -> Option<Cell> {
        scratch.clone_from(world);
        self.base_output(scratch, action).cell
    }

    /// The messages that `action` sends, including those that the scenario delivers or drops within the step.
    pub fn sent(&self, world: &Actors, action: &BaseAction) -> Vec<Message> {
        self.base_output(&mut world.clone(), action)
            .messages
            .to_vec()
    }

    fn base_output(&self, world: &mut Actors, action: &BaseAction) -> Out {
        let action = Action::Step(*action);
        let mut effects = NO_EFFECTS;
        let mut outbox = Outbox::default();
        if let Some(admission) = self.admit_unordered(world, &effects, &action) {
            self.apply(&action, admission, world, &mut effects, &mut outbox);
        }
        outbox.out
    }
}
