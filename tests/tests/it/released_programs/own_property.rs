//! The example on the front page of `fencepost-spec`.

#[test]
fn main() {
    use fencepost_spec::scenario::{self, RuleSet};
    use fencepost_spec::system::{Action, State, System};
    use fencepost_spec::types::ProducerEpoch;
    use stateright::{Checker, Model, Property};

    struct Overflow(System);

    impl Model for Overflow {
        type State = State;
        type Action = Action;

        fn init_states(&self) -> Vec<State> {
            self.0.init_states()
        }

        fn actions(&self, state: &State, actions: &mut Vec<Action>) {
            self.0.actions(state, actions);
        }

        fn next_state(&self, state: &State, action: Action) -> Option<State> {
            self.0.next_state(state, action)
        }

        fn properties(&self) -> Vec<Property<Self>> {
            vec![
                Property::<Self>::always("the built-in invariants", |model, state| {
                    model.0.violated(state) == 0
                }),
                Property::<Self>::always("NextProducerId only at epoch 32767", |_, state| {
                    let entry = state.world.log.committed[0];
                    entry.is_none_or(|entry| {
                        entry.next.is_none() || entry.producer_epoch == ProducerEpoch::MAX
                    })
                }),
                // Without this, a scenario that never overflows would pass.
                Property::<Self>::sometimes("NextProducerId is logged", |_, state| {
                    state.world.log.committed[0].is_some_and(|entry| entry.next.is_some())
                }),
            ]
        }
    }

    let rotation = scenario::find("rotation").expect("a built-in scenario");
    let model = Overflow(System::of(rotation, RuleSet::Tv2));
    model.checker().spawn_bfs().join().assert_properties();
}
