//! The properties that a run checks.

use std::any::Any;

use stateright::{Expectation, Model, Property};
use thiserror::Error;

use crate::fingerprint::Fingerprint;
use crate::model::SearchModel;

/// Properties, and witnesses, a run can check: one bit each.
pub(crate) const MAX_NAMES: usize = 64;

type Evaluator<M> = Box<dyn Fn(&M, &<M as Model>::State) -> u64 + Send + Sync>;
type ActionKind<M> = Box<dyn Fn(&M, &<M as Model>::Action) -> u16 + Send + Sync>;
pub(crate) type Step<M> = Box<
    dyn Fn(&M, &<M as Model>::State, <M as Model>::Action, &mut <M as Model>::State) -> bool
        + Send
        + Sync,
>;
type Canonical<M> = Box<dyn Fn(&M, &<M as Model>::State) -> <M as Model>::State + Send + Sync>;
type Content<S> = fn(&S) -> &dyn Any;

/// More names were given than the 64 that one run can check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("{given} {what} were given, but one run checks at most 64")]
pub struct TooManyProperties {
    /// How many names were given.
    pub given: usize,
    /// "properties" or "witnesses".
    pub what: &'static str,
}

/// What to check in a run, passed beside the model.
///
/// Each property is a bit, in the order of the names: bit 0 is the first. The checking functions return the bits of what is
/// *violated* (or, for witnesses, *reached*). Bits above the last name are ignored.
pub struct Checks<M: Model> {
    properties: Vec<String>,
    witnesses: Vec<String>,
    violated: Evaluator<M>,
    terminal: Evaluator<M>,
    reached: Option<Evaluator<M>>,
    action_kind: Option<ActionKind<M>>,
    step: Option<Step<M>>,
    canonical: Option<Canonical<M>>,
    pub(crate) pacing: Option<Pacing<M>>,
    pub(crate) content: Option<Content<M::State>>,
}

impl<M: Model> Checks<M> {
    /// Checks nothing: the run only counts.
    pub fn none() -> Self {
        Self {
            properties: Vec::new(),
            witnesses: Vec::new(),
            violated: Box::new(|_, _| 0),
            terminal: Box::new(|_, _| 0),
            reached: None,
            action_kind: None,
            step: None,
            canonical: None,
            pacing: None,
            content: None,
        }
    }

    /// Checks these properties. `violated` gives the bits that a state violates, `terminal` the bits that a state violates when it
    /// has no successor.
    ///
    /// # Errors
    /// [`TooManyProperties`] for more than 64 names.
    pub fn new<N: Into<String>>(
        properties: impl IntoIterator<Item = N>,
        violated: impl Fn(&M, &M::State) -> u64 + Send + Sync + 'static,
        terminal: impl Fn(&M, &M::State) -> u64 + Send + Sync + 'static,
    ) -> Result<Self, TooManyProperties> {
        Ok(Self {
            properties: names(properties, "properties")?,
            violated: Box::new(violated),
            terminal: Box::new(terminal),
            ..Self::none()
        })
    }

    /// Also looks for these witnesses. `reached` gives the bits that a state is a witness of. Breadth-first search calls it
    /// once for each state that it finds, and again for each hit that it reports.
    ///
    /// # Errors
    /// [`TooManyProperties`] for more than 64 names.
    pub fn witnesses<N: Into<String>>(
        mut self,
        witnesses: impl IntoIterator<Item = N>,
        reached: impl Fn(&M, &M::State) -> u64 + Send + Sync + 'static,
    ) -> Result<Self, TooManyProperties> {
        self.witnesses = names(witnesses, "witnesses")?;
        self.reached = Some(Box::new(reached));
        Ok(self)
    }

    /// Replaces the witnesses with a function that is called for each state. Unlike an [`Observer`](crate::Observer), it does not
    /// make the compiler instantiate the search again.
    #[doc(hidden)]
    #[must_use]
    pub fn visiting(mut self, visit: impl Fn(&M, &M::State) + Send + Sync + 'static) -> Self {
        self.witnesses.clear();
        self.reached = Some(Box::new(move |model, state| {
            visit(model, state);
            0
        }));
        self
    }

    /// Also keeps each property's first hit per kind of last action, which `action_kind` numbers. Only the transition that first reached a
    /// state counts, and only if its predecessor satisfies the property.
    #[must_use]
    pub fn ways(
        mut self,
        action_kind: impl Fn(&M, &M::Action) -> u16 + Send + Sync + 'static,
    ) -> Self {
        self.action_kind = Some(Box::new(action_kind));
        self
    }

    /// Replaces `next_state` in breadth-first search with a function that overwrites an existing state. It must produce the same
    /// successor, or return false if there is none; the target must then still be reusable.
    #[must_use]
    pub fn stepping(
        mut self,
        step: impl Fn(&M, &M::State, M::Action, &mut M::State) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.step = Some(Box::new(step));
        self
    }

    /// Makes random walks spread the faults over their length, and delay some other actions. `action` hashes an action. `budgets`
    /// hashes the remaining fault budgets: a step that changes them is a fault.
    #[doc(hidden)]
    #[must_use]
    pub fn pacing(
        mut self,
        action: fn(&M::Action) -> Fingerprint,
        budgets: fn(&M::State) -> Fingerprint,
    ) -> Self {
        self.pacing = Some(Pacing { action, budgets });
        self
    }

    /// For a state that is only a pointer: breadth-first search prefetches what `content` returns instead.
    #[doc(hidden)]
    #[must_use]
    pub fn prefetching(mut self, content: Content<M::State>) -> Self {
        self.content = Some(content);
        self
    }

    /// Enables symmetry reduction. `canonical` must return the same representative for all states of an orbit. Traces still
    /// contain the model's own states.
    #[must_use]
    pub fn symmetry(
        mut self,
        canonical: impl Fn(&M, &M::State) -> M::State + Send + Sync + 'static,
    ) -> Self {
        self.canonical = Some(Box::new(canonical));
        self
    }

    /// Writes the state after `action` over `to`; false when there is none.
    #[inline]
    pub(crate) fn step(
        &self,
        model: &M,
        from: &M::State,
        action: M::Action,
        to: &mut M::State,
    ) -> bool {
        step_into(self.step.as_ref(), model, from, action, to)
    }

    /// The bits that `state` violates, terminal or not.
    #[inline]
    pub fn violated(&self, model: &M, state: &M::State) -> u64 {
        (self.violated)(model, state) & mask(&self.properties)
    }

    /// The bits that `state` violates for having no successor.
    #[inline]
    pub fn terminal(&self, model: &M, state: &M::State) -> u64 {
        (self.terminal)(model, state) & mask(&self.properties)
    }

    /// The bits that `state` is a witness of.
    #[inline]
    pub fn reached(&self, model: &M, state: &M::State) -> u64 {
        let reached = self.reached.as_ref();
        reached.map_or(0, |reached| reached(model, state)) & mask(&self.witnesses)
    }

    /// Whether there is a function for witnesses, with or without names.
    pub(crate) fn has_witnesses(&self) -> bool {
        self.reached.is_some()
    }

    /// Whether hits are kept per kind of last action.
    pub(crate) fn groups_by_action(&self) -> bool {
        self.action_kind.is_some()
    }

    /// The kind of the action at `position` of `state`, if kinds are enabled.
    pub(crate) fn action_kind(&self, model: &M, state: &M::State, position: u16) -> Option<u16> {
        let action_kind = self.action_kind.as_ref()?;
        let mut actions = Vec::new();
        model.actions(state, &mut actions);
        actions
            .get(usize::from(position))
            .map(|action| action_kind(model, action))
    }

    /// The names of the properties, bit 0 first.
    pub fn property_names(&self) -> &[String] {
        &self.properties
    }

    /// The names of the witnesses, bit 0 first.
    pub fn witness_names(&self) -> &[String] {
        &self.witnesses
    }
}

impl<M: SearchModel> Checks<M> {
    /// The fingerprint under which a state is visited: that of its canonical form, if there is one.
    #[inline]
    pub(crate) fn fingerprint(&self, model: &M, state: &M::State) -> Fingerprint {
        match &self.canonical {
            None => Fingerprint::of(state),
            Some(canonical) => Fingerprint::of(&canonical(model, state)),
        }
    }
}

impl<M: Model + 'static> Checks<M> {
    /// Checks the model's own properties: `always` as a property of every state, `sometimes` as a witness. `eventually` is not a
    /// property of states and is left to the liveness search.
    ///
    /// # Errors
    /// [`TooManyProperties`] for more than 64 of either kind.
    pub fn of_model(model: &M) -> Result<Self, TooManyProperties> {
        let of = |expectation| {
            let mut properties = model.properties();
            properties.retain(|property| property.expectation == expectation);
            properties
        };
        let (always, sometimes) = (of(Expectation::Always), of(Expectation::Sometimes));
        let properties: Vec<_> = always.iter().map(|property| property.name).collect();
        let witnesses: Vec<_> = sometimes.iter().map(|property| property.name).collect();
        Self::new(
            properties,
            move |model, state| bits(&always, |property| !(property.condition)(model, state)),
            |_, _| 0,
        )?
        .witnesses(witnesses, move |model, state| {
            bits(&sometimes, |property| (property.condition)(model, state))
        })
    }
}

/// Writes the state after `action` over `to`, with `step` or else with the model's `next_state`; false when there is none.
#[inline]
pub(crate) fn step_into<M: Model>(
    step: Option<&Step<M>>,
    model: &M,
    from: &M::State,
    action: M::Action,
    to: &mut M::State,
) -> bool {
    if let Some(step) = step {
        return step(model, from, action, to);
    }
    match model.next_state(from, action) {
        Some(next) => {
            *to = next;
            true
        }
        None => false,
    }
}

fn names<N: Into<String>>(
    given: impl IntoIterator<Item = N>,
    what: &'static str,
) -> Result<Vec<String>, TooManyProperties> {
    let names: Vec<String> = given.into_iter().map(Into::into).collect();
    if names.len() > MAX_NAMES {
        return Err(TooManyProperties {
            given: names.len(),
            what,
        });
    }
    Ok(names)
}

#[inline]
fn mask(names: &[String]) -> u64 {
    // At most 64 names; none makes the shift as wide as the word.
    u64::MAX
        .checked_shr(MAX_NAMES as u32 - names.len() as u32)
        .unwrap_or(0)
}

fn bits<M: Model>(properties: &[Property<M>], holds: impl Fn(&Property<M>) -> bool) -> u64 {
    properties
        .iter()
        .enumerate()
        .filter(|(_, property)| holds(property))
        .fold(0, |bits, (bit, _)| bits | 1 << bit)
}

/// See [`Checks::pacing`].
pub(crate) struct Pacing<M: Model> {
    pub action: fn(&M::Action) -> Fingerprint,
    pub budgets: fn(&M::State) -> Fingerprint,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mask_covers_exactly_the_names() {
        let named = |count: usize| vec![String::new(); count];
        assert_eq!(mask(&named(0)), 0);
        assert_eq!(mask(&named(1)), 1);
        assert_eq!(mask(&named(64)), u64::MAX);
    }

    #[test]
    fn more_than_64_properties_are_rejected() {
        let given = Checks::<()>::new(vec!["p"; 65], |_, _| 0, |_, _| 0).err();
        assert_eq!(given.map(|error| error.given), Some(65));
        assert!(Checks::<()>::new(vec!["p"; 64], |_, _| 0, |_, _| 0).is_ok());
    }
}
