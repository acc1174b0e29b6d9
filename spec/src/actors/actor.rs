//! What every actor of the protocol implements.

use super::{Input, Out, Step};
use crate::protocol::action::Action;
use crate::protocol::fault::Budgets;

/// An actor's whole state, with its timers and its handlers.
pub(crate) trait Actor {
    /// What its steps read: the rules, and the settings that concern it.
    type Context<'a>;

    /// The partition on whose leader it runs, or `()` for an actor that runs alone.
    type Host<'a>;

    /// Arms each step that it may take on its own initiative, and each fault that may happen to it.
    fn timers(&self, ctx: &Self::Context<'_>, budgets: &Budgets, arm: impl FnMut(Action));

    /// Handles a message, a timer or a fault. After [`Step::NotEnabled`], the caller discards the state and `out`.
    fn step(
        &mut self,
        ctx: &Self::Context<'_>,
        host: Self::Host<'_>,
        input: &Input,
        out: &mut Out,
    ) -> Step;
}
