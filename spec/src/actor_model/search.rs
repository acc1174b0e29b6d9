//! A search by stateright's breadth-first checker, and its results in the terms of this crate.

use super::system::{ActorSystem, SystemAction, SystemState};
use crate::properties::Id;
use crate::world::Action;
use stateright::{Checker, Model, Path};

/// The result of [`ActorSystem::check`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Report {
    /// The number of distinct states.
    pub distinct: u64,
    /// The number of states generated, including duplicates.
    pub generated: u64,
    /// The number of states on the longest path searched.
    pub depth: usize,
    /// False if the search reached its limit, so that more properties may be violated.
    pub is_complete: bool,
    /// One for each violated property, in the order of their IDs.
    pub counterexamples: Vec<Counterexample>,
}

/// A path that ends at its first violation of a property. It is not necessarily the shortest: stateright keeps the last path
/// that it finds.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Counterexample {
    /// The violated property.
    pub property: Id,
    /// Each delivery or timeout as a line of text.
    pub steps: Vec<String>,
    /// The same path in [`ActorSystem::world`], for traces and replay.
    pub actions: Vec<Action>,
    /// The URL fragment that opens the path in stateright's Explorer: `#/steps/0/2/1`.
    pub explorer_fragment: String,
}

impl Report {
    /// The violated properties.
    pub fn violated(&self) -> Vec<Id> {
        self.counterexamples.iter().map(|it| it.property).collect()
    }
}

impl ActorSystem {
    /// Searches with stateright's checker until every state is visited or every property is violated. `max_generated` limits
    /// the states generated; stateright tests it after every 1,500 states that a thread visits.
    pub fn check(&self, threads: usize, max_generated: Option<usize>) -> Report {
        let mut builder = self.clone().checker().threads(threads.max(1));
        if let Some(limit) = max_generated {
            builder = builder.target_state_count(limit.max(1));
        }
        let checker = builder.spawn_bfs().join();
        let discoveries = checker.discoveries().into_iter().map(|(name, path)| {
            let property = Id::parse(name).expect("a property is named by its ID");
            self.counterexample(property, path)
        });
        let mut counterexamples: Vec<_> = discoveries.collect();
        counterexamples.sort_by_key(|it| it.property);
        Report {
            distinct: checker.unique_state_count() as u64,
            generated: checker.state_count() as u64,
            depth: checker.max_depth(),
            is_complete: max_generated.is_none_or(|limit| checker.state_count() < limit),
            counterexamples,
        }
    }

    fn counterexample(
        &self,
        property: Id,
        path: Path<SystemState, SystemAction>,
    ) -> Counterexample {
        let path = path.into_vec();
        let start = path[0].0.clone();
        let before_violation = path
            .into_iter()
            .take_while(|(state, _)| !self.violates(state, property));
        let actions: Vec<_> = before_violation.filter_map(|(_, action)| action).collect();
        let prefix =
            Path::from_actions(self, start, &actions).expect("a prefix of a path is a path");
        Counterexample {
            property,
            steps: actions.iter().map(|it| self.format_action(it)).collect(),
            actions: actions.iter().filter_map(Self::world_action).collect(),
            explorer_fragment: format!("#/steps/{}", prefix.encode(self)),
        }
    }
}
