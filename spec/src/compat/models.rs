//! The released forms of the models that build on the actors. Each exposes a [`World`], so it converts itself in every call.

use super::world::World;
use crate::models;
use crate::protocol::coverage::Cell;
use crate::query::{Fact, Observable, Term, Txn};
use crate::scenario::RuleSet;
use crate::system::{Actors, BaseAction};
use stateright::{Model, Property};

/// Declares each released method as a call of the current model's.
macro_rules! delegate {
    ($model:ty: $( fn $name:ident($($parameter:ident: $kind:ty),*) $(-> $result:ty)?; )+) => {
        $(
            #[doc = concat!("The released form of [`", stringify!($model), "::", stringify!($name), "`].")]
            #[inline]
            pub fn $name(&self, $($parameter: $kind),*) $(-> $result)? {
                <$model>::from(self).$name($($parameter),*)
            }
        )+
    };
}

/// The released form of [`models::journal`].
pub mod journal {
    use super::*;
    pub use crate::models::journal::*;

    /// The released form of [`models::journal::Node`].
    #[derive(Clone, Debug)]
    pub struct Node {
        /// The actors, under the rules of the protocol.
        pub world: World,
        /// The faults and the granularity of steps.
        pub scenario: Scenario,
        /// The rules of the journal.
        pub rules: Rules,
    }

    impl From<&Node> for models::journal::Node {
        #[inline]
        fn from(node: &Node) -> Self {
            Self {
                system: (&node.world).into(),
                scenario: node.scenario.clone(),
                rules: node.rules.clone(),
            }
        }
    }

    impl From<models::journal::Node> for Node {
        #[inline]
        fn from(node: models::journal::Node) -> Self {
            Self {
                world: (&node.system).into(),
                scenario: node.scenario,
                rules: node.rules,
            }
        }
    }

    impl Node {
        /// The model of `scenario` under `rules`.
        #[inline]
        pub fn new(scenario: Scenario, rules: Rules) -> Self {
            models::journal::Node::new(scenario, rules).into()
        }

        delegate! {
            models::journal::Node:
            fn initial() -> State;
            fn candidates(state: &State, actions: &mut Vec<Action>);
            fn enabled(state: &State) -> Vec<(Action, State)>;
            fn take(state: &State, action: &Action) -> Option<State>;
            fn take_into(state: &State, action: &Action, next: &mut State) -> bool;
            fn violated(state: &State) -> u32;
            fn violated_terminally(state: &State) -> u32;
        }
    }

    impl catalogue::Entry {
        /// The released form of [`Self::model`].
        pub fn node(&self, rules: RuleSet, mutant: Option<&mutants::Mutant>) -> Node {
            self.model(rules, mutant).into()
        }
    }

    impl trace::TraceFile {
        /// The node on which it runs.
        pub fn node(&self) -> Node {
            self.scenario.node(self.rules, self.mutant)
        }
    }

    crate::compat::adapt! { Node => models::journal::Node, State, Action; properties: Vec::new(); }
}

/// The released form of [`models::cluster`].
pub mod cluster {
    use super::*;
    pub use crate::models::cluster::*;

    /// The released form of [`models::cluster::Cluster`].
    #[derive(Clone, Debug)]
    pub struct Cluster {
        /// What each leader runs. Its properties are the cluster's.
        pub leader: journal::Node,
        /// The bounds.
        pub scenario: Scenario,
        model: models::cluster::Cluster,
    }

    impl From<&Cluster> for models::cluster::Cluster {
        #[inline]
        fn from(cluster: &Cluster) -> Self {
            let mut model = cluster.model.clone();
            model.leader = (&cluster.leader).into();
            model.scenario.clone_from(&cluster.scenario);
            model
        }
    }

    impl Cluster {
        /// The model of a built-in scenario, optionally with an injected bug.
        #[inline]
        pub fn new(entry: &Entry, rules: RuleSet, mutant: Option<&Mutant>) -> Self {
            let model = models::cluster::Cluster::new(entry, rules, mutant);
            Self {
                leader: model.leader.clone().into(),
                scenario: model.scenario.clone(),
                model,
            }
        }

        delegate! {
            models::cluster::Cluster:
            fn take_into(state: &State, action: &Action, next: &mut State) -> bool;
        }
    }

    crate::compat::adapt! { Cluster => models::cluster::Cluster, State, Action; properties: Vec::new(); }
}

/// Declares the released form of a model whose public fields are its actors and its bounds.
macro_rules! with_world {
    ($module:ident::$name:ident) => {
        pub use crate::models::$module::*;

        #[doc = concat!("The released form of [`models::", stringify!($module), "::", stringify!($name), "`].")]
        #[derive(Clone, Debug)]
        #[non_exhaustive]
        pub struct $name {
            /// The clients and the leaders.
            pub world: World,
            /// The bounds.
            pub scenario: Scenario,
            model: models::$module::$name,
        }

        impl From<&$name> for models::$module::$name {
            #[inline]
            fn from(released: &$name) -> Self {
                let mut model = released.model.clone();
                model.system = (&released.world).into();
                model.scenario.clone_from(&released.scenario);
                model
            }
        }

        impl $name {
            /// The model of a built-in scenario, optionally with an injected bug.
            #[inline]
            pub fn new(entry: &Entry, rules: RuleSet, mutant: Option<&Mutant>) -> Self {
                let model = models::$module::$name::new(entry, rules, mutant);
                Self {
                    world: (&model.system).into(),
                    scenario: model.scenario.clone(),
                    model,
                }
            }

            delegate! {
                models::$module::$name:
                fn violated(state: &State) -> u32;
                fn violated_terminally(state: &State) -> u32;
            }
        }

        crate::compat::adapt! { $name => models::$module::$name, State, Action; properties: Vec::new(); }
    };
}

/// The released form of [`models::shards`].
pub mod shards {
    use super::*;

    with_world!(shards::Shards);

    impl Shards {
        delegate! {
            models::shards::Shards:
            fn take(state: &State, action: &Action, observer: &mut (dyn FnMut(&Actors, &BaseAction, Option<Cell>) + '_)) -> Option<State>;
        }
    }
}

/// The released form of [`models::replicas`].
pub mod replicas {
    use super::*;

    with_world!(replicas::Replicas);

    impl Replicas {
        delegate! {
            models::replicas::Replicas:
            fn take_into(state: &State, action: &Action, next: &mut State, note: impl FnOnce(Cell)) -> bool;
        }
    }
}
