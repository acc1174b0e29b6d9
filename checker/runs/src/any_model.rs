//! Every model as one type, so that code which is generic in a model is compiled once.
//!
//! A state hashes exactly as its own model's does, so counts, digests and checkpoints are the same either way.
//! Only [`Hash`] is generic: the rest is compiled here, with full optimization, whichever crate calls it.

use crate::find::{QueryResult, condition_checks, shortest};
use fencepost_search::{
    Checks, Fingerprint, Options, Outcome, Simulation, Storage, StorageError, TooManyProperties,
    run_bfs, run_bfs_within, run_dfs, run_simulation,
};
use fencepost_spec::condition::{Fact, Test, Txn};
use fencepost_spec::coverage::Cell;
use fencepost_spec::view::{Field, Object, Value};
use fencepost_spec_models::query::{Observable, QueryModel};
use stateright::Model;
use std::any::Any;
use std::hash::{Hash, Hasher};

/// One of the models of [`AnyModel`]. Its states and actions must not be mixed with another model's.
pub trait Variant: Model {
    fn into_any(self) -> AnyModel;
    fn any_state(state: Self::State) -> AnyState;
    fn any_action(action: Self::Action) -> AnyAction;
    fn state(state: &AnyState) -> &Self::State;
    fn state_mut(state: &mut AnyState) -> &mut Self::State;
    fn action(action: &AnyAction) -> &Self::Action;
}

macro_rules! variants {
    ($($variant:ident($model:ty),)+) => {
        #[derive(Clone)]
        pub enum AnyModel {
            $($variant(Box<$model>),)+
        }

        pub enum AnyState {
            $($variant(Box<<$model as Model>::State>),)+
        }

        #[derive(Clone, Copy, Debug, PartialEq)]
        pub enum AnyAction {
            $($variant(<$model as Model>::Action),)+
        }

        $(impl Variant for $model {
            fn into_any(self) -> AnyModel {
                AnyModel::$variant(Box::new(self))
            }

            fn any_state(state: Self::State) -> AnyState {
                AnyState::$variant(Box::new(state))
            }

            fn any_action(action: Self::Action) -> AnyAction {
                AnyAction::$variant(action)
            }

            fn state(state: &AnyState) -> &Self::State {
                let AnyState::$variant(state) = state else { of_another_model() };
                state
            }

            fn state_mut(state: &mut AnyState) -> &mut Self::State {
                let AnyState::$variant(state) = state else { of_another_model() };
                state
            }

            fn action(action: &AnyAction) -> &Self::Action {
                let AnyAction::$variant(action) = action else { of_another_model() };
                action
            }
        })+
    };
}

variants! {
    Protocol(fencepost_spec::system::System),
    Journal(fencepost_spec_models::journal::Node),
    Offsets(fencepost_spec_models::offsets::Group),
    Cluster(fencepost_spec_models::cluster::Cluster),
    Replicas(fencepost_spec_models::replicas::Replicas),
    ConsumerGroup(fencepost_spec_models::consumer_group::ConsumerGroup),
    Shards(fencepost_spec_models::shards::Shards),
    Connections(fencepost_spec_models::connections::Connections),
}

/// Matches on an enum that has a variant for each model. The closure's parameters are the variant's content and, optionally, the model's type.
#[macro_export]
#[doc(hidden)]
macro_rules! dispatch {
    ($enum:ident, $value:expr, |$content:pat_param| $body:expr) => {
        $crate::dispatch!($enum, $value, |$content, _Model| $body)
    };
    ($enum:ident, $value:expr, |$content:pat_param, $model:ident| $body:expr) => {
        $crate::dispatch!(@arms $enum, $value, $content, $model, $body;
            Protocol(fencepost_spec::system::System),
            Journal(fencepost_spec_models::journal::Node),
            Offsets(fencepost_spec_models::offsets::Group),
            Cluster(fencepost_spec_models::cluster::Cluster),
            Replicas(fencepost_spec_models::replicas::Replicas),
            ConsumerGroup(fencepost_spec_models::consumer_group::ConsumerGroup),
            Shards(fencepost_spec_models::shards::Shards),
            Connections(fencepost_spec_models::connections::Connections),
        )
    };
    (@arms $enum:ident, $value:expr, $content:pat_param, $model:ident, $body:expr; $($variant:ident($type:ty),)+) => {
        match $value {
            $($enum::$variant($content) => {
                type $model = $type;
                $body
            })+
        }
    };
}

#[cold]
fn of_another_model() -> ! {
    panic!("a state or an action belongs to another model")
}

impl AnyState {
    /// The model's own state, for [`Checks::prefetching`].
    pub fn content(&self) -> &dyn Any {
        dispatch!(Self, self, |state| &**state)
    }

    /// A cheaper key than the state itself, in a crate that is not optimized.
    pub fn fingerprint(&self) -> Fingerprint {
        Fingerprint::of(self)
    }
}

impl Clone for AnyState {
    fn clone(&self) -> Self {
        dispatch!(Self, self, |state, M| M::any_state((**state).to_owned()))
    }
}

impl PartialEq for AnyState {
    fn eq(&self, other: &Self) -> bool {
        dispatch!(Self, self, |state, M| **state == *M::state(other))
    }
}

impl Eq for AnyState {}

impl Hash for AnyState {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        dispatch!(Self, self, |state| state.hash(hasher));
    }
}

impl AnyAction {
    pub fn fingerprint(&self) -> Fingerprint {
        dispatch!(Self, self, |action| Fingerprint::of(action))
    }
}

impl Model for AnyModel {
    type State = AnyState;
    type Action = AnyAction;

    fn init_states(&self) -> Vec<AnyState> {
        dispatch!(Self, self, |model, M| {
            model.init_states().into_iter().map(M::any_state).collect()
        })
    }

    fn actions(&self, state: &AnyState, actions: &mut Vec<AnyAction>) {
        dispatch!(Self, self, |model, M| {
            // Enough for most states, so that the list seldom grows.
            let mut own = Vec::with_capacity(16);
            model.actions(M::state(state), &mut own);
            actions.extend(own.into_iter().map(M::any_action));
        });
    }

    fn next_state(&self, state: &AnyState, action: AnyAction) -> Option<AnyState> {
        dispatch!(Self, self, |model, M| {
            let next = model.next_state(M::state(state), *M::action(&action));
            next.map(M::any_state)
        })
    }
}

/// Each model has its own [`WORDS`](Observable::WORDS), so these are treated as its other facts are.
impl Observable for AnyModel {
    fn observes(&self, fact: Fact) -> bool {
        dispatch!(Self, self, |model, M| {
            matches!(fact, Fact::Happened(word) if M::WORDS.contains(&word)) || model.observes(fact)
        })
    }

    fn transactions(&self) -> Vec<Txn> {
        dispatch!(Self, self, |model| model.transactions())
    }

    fn holds_in(&self, fact: Fact, state: &AnyState) -> bool {
        dispatch!(Self, self, |model, M| model.holds_in(fact, M::state(state)))
    }

    fn observes_test(&self, test: &Test) -> bool {
        dispatch!(Self, self, |model| model.observes_test(test))
    }

    fn read(&self, state: &AnyState, object: Object, field: &Field) -> Value {
        dispatch!(Self, self, |model, M| model.read(
            M::state(state),
            object,
            field
        ))
    }

    fn is_event(&self, fact: Fact) -> bool {
        dispatch!(Self, self, |model| model.is_event(fact))
    }

    fn happens(&self, fact: Fact, from: &AnyState, action: &AnyAction) -> bool {
        dispatch!(Self, self, |model, M| {
            let action = M::action(action);
            is_named::<M>(fact, action) || model.happens(fact, M::state(from), action)
        })
    }

    fn step_into(
        &self,
        from: &AnyState,
        action: &AnyAction,
        to: &mut AnyState,
        cell: &mut Option<Cell>,
    ) -> bool {
        dispatch!(Self, self, |model, M| {
            model.step_into(M::state(from), M::action(action), M::state_mut(to), cell)
        })
    }
}

/// Whether the fact names the action by one of the model's own words.
fn is_named<M: Observable>(fact: Fact, action: &M::Action) -> bool {
    matches!(fact, Fact::Happened(word) if M::WORDS.contains(&word) && M::has_word(action, word))
}

pub type Found = Outcome<AnyState, AnyAction>;

/// A search of any model. Its methods are not generic, so the engine's loops are compiled here.
pub struct Search<'a> {
    pub model: &'a AnyModel,
    pub checks: &'a Checks<AnyModel>,
    pub options: &'a Options,
}

/// The step function for [`Checks::stepping`].
pub fn step(model: &AnyModel, from: &AnyState, action: AnyAction, to: &mut AnyState) -> bool {
    model.step_into(from, &action, to, &mut None)
}

impl Search<'_> {
    #[inline(never)]
    pub fn breadth_first(&self) -> Found {
        run_bfs(self.model, self.checks, self.options)
    }

    #[inline(never)]
    pub fn stored(
        &self,
        storage: &Storage<AnyState>,
        visited_memory: Option<usize>,
    ) -> Result<Found, StorageError> {
        run_bfs_within(
            self.model,
            self.checks,
            self.options,
            storage,
            visited_memory,
        )
    }

    #[inline(never)]
    pub fn depth_first(&self) -> Found {
        self.minimised(run_dfs(self.model, self.checks, self.options))
    }

    #[inline(never)]
    pub fn walks(&self, walks: Simulation) -> Found {
        self.minimised(run_simulation(self.model, self.checks, self.options, walks))
    }

    fn minimised(&self, mut found: Found) -> Found {
        for hit in &mut found.violations {
            *hit = hit.minimised(self.model, self.checks);
        }
        found
    }
}

/// Finds the shortest path to a state that satisfies the condition.
#[inline(never)]
pub fn find(
    query: &QueryModel<AnyModel>,
    options: &Options,
) -> Result<QueryResult<AnyState, AnyAction>, TooManyProperties> {
    let checks = condition_checks::<AnyModel>()?.prefetching(|moment| moment.state.content());
    Ok(shortest(query, &checks, options))
}
