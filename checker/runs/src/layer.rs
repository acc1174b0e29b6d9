//! What the searches need of the protocol model. The released functions take its inner layer, `World`, so both implement this.

use fencepost_search::{Checks, Fingerprint, Outcome, SearchModel, TooManyProperties};
use fencepost_spec::extended::{self, ExtendedWorld};
use fencepost_spec::fault::AllBudgets;
use fencepost_spec::properties::{self, fair};
use fencepost_spec::query::Observable;
use fencepost_spec::world::{self, Activity, World};
use stateright::Model;
use std::hash::Hash;

#[doc(hidden)]
pub trait Layer:
    SearchModel<Action: Copy + PartialEq + Hash> + Observable + Send + 'static
{
    const PROPERTIES: &[&str];

    fn violated(&self, state: &Self::State) -> u32;
    fn violated_terminally(&self, state: &Self::State) -> u32;
    fn budgets(&self) -> AllBudgets;
    fn with_budgets(self, budgets: AllBudgets) -> Self;
    fn faults_left(state: &Self::State) -> AllBudgets;
    fn digest_without_budgets(state: &Self::State) -> Fingerprint;
    fn verb_number(action: &Self::Action) -> usize;
    fn fair_class(action: &Self::Action) -> Option<usize>;
    fn activity(action: &Self::Action, next: &Self::State) -> Activity;
    fn encode_all(states: &[&Self::State], bytes: &mut Vec<u8>);
    fn decode_all(bytes: &[u8], slots: &mut Vec<Self::State>) -> Option<usize>;
}

pub(crate) type OutcomeOf<W> = Outcome<<W as Model>::State, <W as Model>::Action>;

/// Checks every property outside the `ignored` bit mask, on a model that wraps a layer.
pub(crate) fn property_checks<W: Layer, M: SearchModel<State = W::State, Action = W::Action>>(
    layer: impl Fn(&M) -> &W + Copy + Send + Sync + 'static,
    ignored: u32,
) -> Result<Checks<M>, TooManyProperties> {
    let checks = Checks::new(
        W::PROPERTIES.iter().copied(),
        move |model, state| u64::from(layer(model).violated(state) & !ignored),
        move |model, state| u64::from(layer(model).violated_terminally(state) & !ignored),
    )?;
    Ok(checks
        .packing(W::encode_all, W::decode_all)
        .pacing(Fingerprint::of, |state| {
            Fingerprint::of(&W::faults_left(state))
        }))
}

impl Layer for ExtendedWorld {
    const PROPERTIES: &[&str] = extended::NAMES;

    fn violated(&self, state: &Self::State) -> u32 {
        self.violated(state)
    }

    fn violated_terminally(&self, state: &Self::State) -> u32 {
        self.violated_terminally(state)
    }

    fn budgets(&self) -> AllBudgets {
        self.budgets()
    }

    fn with_budgets(self, budgets: AllBudgets) -> Self {
        self.with_budgets(budgets)
    }

    fn faults_left(state: &Self::State) -> AllBudgets {
        state.faults_left()
    }

    fn digest_without_budgets(state: &Self::State) -> Fingerprint {
        state.digest_without_budgets()
    }

    fn verb_number(action: &Self::Action) -> usize {
        action.verb_number()
    }

    fn fair_class(action: &Self::Action) -> Option<usize> {
        action.fair_class()
    }

    fn activity(action: &Self::Action, next: &Self::State) -> Activity {
        Self::activity(action, next)
    }

    fn encode_all(states: &[&Self::State], bytes: &mut Vec<u8>) {
        extended::State::encode_all(states, bytes);
    }

    fn decode_all(bytes: &[u8], slots: &mut Vec<Self::State>) -> Option<usize> {
        extended::State::decode_all(bytes, slots)
    }
}

impl Layer for World {
    const PROPERTIES: &[&str] = properties::NAMES;

    fn violated(&self, state: &Self::State) -> u32 {
        properties::violated(self, state)
    }

    fn violated_terminally(&self, state: &Self::State) -> u32 {
        properties::violated_terminally(self, state)
    }

    fn budgets(&self) -> AllBudgets {
        self.scenario.budgets.into()
    }

    fn with_budgets(mut self, budgets: AllBudgets) -> Self {
        self.scenario.budgets = budgets.base;
        self
    }

    fn faults_left(state: &Self::State) -> AllBudgets {
        state.budgets.into()
    }

    fn digest_without_budgets(state: &Self::State) -> Fingerprint {
        state.digest_without_budgets()
    }

    fn verb_number(action: &Self::Action) -> usize {
        action.verb_number()
    }

    fn fair_class(action: &Self::Action) -> Option<usize> {
        fair::fair_class(action)
    }

    fn activity(action: &Self::Action, next: &Self::State) -> Activity {
        Activity::of(action, next)
    }

    fn encode_all(states: &[&Self::State], bytes: &mut Vec<u8>) {
        world::State::encode_all(states, bytes);
    }

    fn decode_all(bytes: &[u8], slots: &mut Vec<Self::State>) -> Option<usize> {
        world::State::decode_all(bytes, slots)
    }
}
