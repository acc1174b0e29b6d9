//! What the searches need of a model. They are generic only because the released ones take a `World`: see `compat`.

use fencepost_search::{Checks, Fingerprint, Outcome, SearchModel, TooManyProperties};
use fencepost_spec::query::Observable;
use fencepost_spec::system::{self, Activity, Budgets, State, System};
use stateright::Model;
use std::hash::Hash;

#[doc(hidden)]
pub trait Layer:
    SearchModel<Action: Copy + PartialEq + Hash> + Observable + Send + 'static
{
    const PROPERTIES: &[&str];

    fn violated(&self, state: &Self::State) -> u32;
    fn violated_terminally(&self, state: &Self::State) -> u32;
    fn budgets(&self) -> Budgets;
    fn with_budgets(self, budgets: Budgets) -> Self;
    fn faults_left(state: &Self::State) -> Budgets;
    fn digest_without_budgets(state: &Self::State) -> Fingerprint;
    fn verb_number(action: &Self::Action) -> usize;
    fn fair_class(action: &Self::Action) -> Option<usize>;
    fn activity(action: &Self::Action, next: &Self::State) -> Activity;
    fn encode_all(states: &[&Self::State], bytes: &mut Vec<u8>);
    fn decode_all(bytes: &[u8], slots: &mut Vec<Self::State>) -> Option<usize>;
}

pub(crate) type OutcomeOf<W> = Outcome<<W as Model>::State, <W as Model>::Action>;

/// Checks every property outside the `ignored` bit mask, on a model that wraps a layer.
pub fn property_checks<W: Layer, M: SearchModel<State = W::State, Action = W::Action>>(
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

impl Layer for System {
    const PROPERTIES: &[&str] = system::NAMES;

    fn violated(&self, state: &Self::State) -> u32 {
        self.violated(state)
    }

    fn violated_terminally(&self, state: &Self::State) -> u32 {
        self.violated_terminally(state)
    }

    fn budgets(&self) -> Budgets {
        self.scenario.budgets
    }

    fn with_budgets(self, budgets: Budgets) -> Self {
        self.with_budgets(budgets)
    }

    fn faults_left(state: &Self::State) -> Budgets {
        state.world.budgets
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
        Activity::of(action, &next.world)
    }

    fn encode_all(states: &[&Self::State], bytes: &mut Vec<u8>) {
        State::encode_all(states, bytes);
    }

    fn decode_all(bytes: &[u8], slots: &mut Vec<Self::State>) -> Option<usize> {
        State::decode_all(bytes, slots)
    }
}
