//! The types and paths of earlier releases, as adapters of the current ones. Other modules only re-export them.
//!
//! The larger functions are `#[inline]`, so that only a program that calls them compiles them.

pub(crate) mod actor_model;
pub(crate) mod bare_actor_model;
pub mod extended;
pub(crate) mod fault;
mod handlers;
pub(crate) mod models;
pub(crate) mod mutants;
pub(crate) mod properties;
pub(crate) mod query;
pub(crate) mod rules;
pub(crate) mod trace;
pub mod world;

/// The released modules that only list names.
pub(crate) mod paths {
    /// The released form of [`producer`](crate::actors::producer) and [`consumer`](crate::actors::consumer).
    pub mod client {
        pub use crate::actors::consumer::{Reader, ReaderStage};
        pub use crate::actors::producer::*;
        pub use crate::compat::handlers::ClientContext;
    }

    /// The released forms of [`Fault`](crate::system::Fault) and its budgets.
    pub mod fault {
        pub use crate::compat::fault::{Budgets, ExtendedBudgets, ExtendedFault, Fault};
    }

    /// The released inputs and outputs of a handler.
    pub mod step {
        pub use crate::actors::{Out, Step};
        pub use crate::compat::handlers::Context;
    }
}

/// Implements `Model` and `Observable` for a released model by converting it, and its states, in every call.
macro_rules! adapt {
    ($released:ty => $model:ty, $state:ty, $action:ty; properties: $properties:expr;) => {
        const _: () = {
            type Current = <$model as Model>::State;

            #[allow(
                clippy::useless_conversion,
                reason = "some models have kept their state"
            )]
            impl Model for $released {
                type State = $state;
                type Action = $action;

                #[inline]
                fn init_states(&self) -> Vec<$state> {
                    <$model>::from(self)
                        .init_states()
                        .into_iter()
                        .map(Into::into)
                        .collect()
                }

                #[inline]
                fn actions(&self, state: &$state, actions: &mut Vec<$action>) {
                    <$model>::from(self).actions(&current(state), actions);
                }

                #[inline]
                fn next_state(&self, state: &$state, action: $action) -> Option<$state> {
                    <$model>::from(self)
                        .next_state(&current(state), action)
                        .map(Into::into)
                }

                #[inline]
                fn properties(&self) -> Vec<Property<Self>> {
                    $properties
                }
            }

            #[allow(
                clippy::useless_conversion,
                reason = "some models have kept their state"
            )]
            #[inline]
            fn current(state: &$state) -> Current {
                state.clone().into()
            }

            #[allow(
                clippy::useless_conversion,
                reason = "some models have kept their state"
            )]
            impl Observable for $released {
                const WORDS: &[&str] = <$model>::WORDS;

                fn has_word(action: &$action, word: &str) -> bool {
                    <$model>::has_word(action, word)
                }

                #[inline]
                fn observes(&self, fact: Fact) -> bool {
                    <$model>::from(self).observes(fact)
                }

                #[inline]
                fn transactions(&self) -> Vec<Txn> {
                    <$model>::from(self).transactions()
                }

                #[inline]
                fn holds_in(&self, fact: Fact, state: &$state) -> bool {
                    <$model>::from(self).holds_in(fact, &current(state))
                }

                #[inline]
                fn observes_term(&self, term: Term) -> bool {
                    <$model>::from(self).observes_term(term)
                }

                #[inline]
                fn value_in(&self, term: Term, state: &$state) -> Option<i32> {
                    <$model>::from(self).value_in(term, &current(state))
                }

                #[inline]
                fn is_event(&self, fact: Fact) -> bool {
                    <$model>::from(self).is_event(fact)
                }

                #[inline]
                fn happens_in(
                    fact: Fact,
                    from: &$state,
                    action: &$action,
                    cell: Option<Cell>,
                ) -> bool {
                    <$model>::happens_in(fact, &current(from), action, cell)
                }

                #[inline]
                fn happens(
                    &self,
                    fact: Fact,
                    from: &$state,
                    action: &$action,
                    cell: Option<Cell>,
                ) -> bool {
                    <$model>::from(self).happens(fact, &current(from), action, cell)
                }

                #[inline]
                fn step_into(
                    &self,
                    from: &$state,
                    action: &$action,
                    to: &mut $state,
                    cell: &mut Option<Cell>,
                ) -> bool {
                    let from = current(from);
                    let mut next = from.clone();
                    let is_enabled = <$model>::from(self).step_into(&from, action, &mut next, cell);
                    *to = next.into();
                    is_enabled
                }
            }
        };
    };
}

use adapt;
