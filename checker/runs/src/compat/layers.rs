//! Lets the searches run on the released models. The larger methods are `#[inline]`, for the same reason as the searches.

use crate::layer::Layer;
use fencepost_search::Fingerprint;
use fencepost_spec::extended::{self, ExtendedWorld};
use fencepost_spec::properties::{self, fair};
use fencepost_spec::system::{self, Activity, Budgets, System};
use fencepost_spec::world::{State, World};

impl Layer for World {
    const PROPERTIES: &[&str] = properties::NAMES;

    fn violated(&self, state: &Self::State) -> u32 {
        properties::violated(self, state)
    }

    fn violated_terminally(&self, state: &Self::State) -> u32 {
        properties::violated_terminally(self, state)
    }

    fn budgets(&self) -> Budgets {
        System::from(self).scenario.budgets
    }

    #[inline]
    fn with_budgets(mut self, budgets: Budgets) -> Self {
        self.scenario.budgets = budgets;
        self
    }

    fn faults_left(state: &Self::State) -> Budgets {
        state.budgets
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
        Activity::of(&system::Action::Step(*action), next)
    }

    #[inline]
    fn encode_all(states: &[&Self::State], bytes: &mut Vec<u8>) {
        State::encode_all(states, bytes);
    }

    #[inline]
    fn decode_all(bytes: &[u8], slots: &mut Vec<Self::State>) -> Option<usize> {
        State::decode_all(bytes, slots)
    }
}

impl Layer for ExtendedWorld {
    const PROPERTIES: &[&str] = system::NAMES;

    fn violated(&self, state: &Self::State) -> u32 {
        self.violated(state)
    }

    fn violated_terminally(&self, state: &Self::State) -> u32 {
        self.violated_terminally(state)
    }

    fn budgets(&self) -> Budgets {
        System::from(self).scenario.budgets
    }

    #[inline]
    fn with_budgets(self, budgets: Budgets) -> Self {
        Self::from(&System::from(&self).with_budgets(budgets))
    }

    fn faults_left(state: &Self::State) -> Budgets {
        current(state).world.budgets
    }

    fn digest_without_budgets(state: &Self::State) -> Fingerprint {
        current(state).digest_without_budgets()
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

    #[inline]
    fn encode_all(states: &[&Self::State], bytes: &mut Vec<u8>) {
        let states = Vec::from_iter(states.iter().copied().map(current));
        system::State::encode_all(&Vec::from_iter(&states), bytes);
    }

    #[inline]
    fn decode_all(bytes: &[u8], slots: &mut Vec<Self::State>) -> Option<usize> {
        let mut states = Vec::new();
        let count = system::State::decode_all(bytes, &mut states)?;
        slots.splice(..count.min(slots.len()), states.into_iter().map(Into::into));
        Some(count)
    }
}

fn current(state: &extended::State) -> system::State {
    state.clone().into()
}
