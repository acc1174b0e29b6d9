//! A search by stateright's breadth-first checker, and its results in the terms of this crate.

use super::environment::SystemAction;
use super::state::SystemState;
use super::system::ActorSystem;
use crate::properties::Id;
use crate::protocol::message::Message;
use crate::protocol::short_list::ShortList;
use crate::scenario::Granularity;
use crate::system::Action;
use stateright::{Checker, Model, Path};

/// The result of [`ActorSystem::search`].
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
    /// The same path in [`ActorSystem::system`], for traces and replay.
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
    pub fn search(&self, threads: usize, max_generated: Option<usize>) -> Report {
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
        counterexamples.sort_short_by_key(|it| it.property);
        Report {
            distinct: checker.unique_state_count() as u64,
            generated: checker.state_count() as u64,
            depth: checker.max_depth(),
            is_complete: max_generated.is_none_or(|limit| checker.state_count() < limit),
            counterexamples,
        }
    }

    /// The actors' path through a trace of the model with reductions, as the index of each action among those of its state.
    /// `None` if a message that the reductions drop keeps it from violating the `property`.
    #[doc(hidden)]
    pub fn follow(
        &self,
        lines: &[String],
        granularity: Granularity,
        property: Option<Id>,
    ) -> Option<Vec<usize>> {
        let (mut state, mut choices) = (self.init_states().pop()?, Vec::new());
        let mut take = |is_wanted: &dyn Fn(Option<Action>) -> bool| {
            let mut actions = Vec::new();
            self.actions(&state, &mut actions);
            let mut wanted = actions
                .into_iter()
                .enumerate()
                .filter(|(_, action)| is_wanted(Self::model_action(action)));
            let (choice, next) =
                wanted.find_map(|(at, action)| Some((at, self.next_state(&state, action)?)))?;
            choices.push(choice);
            state = next;
            Some(())
        };
        for line in lines {
            // Only the reduced model numbers the attempts of a request.
            let words = || line.split(' ').filter(|word| !word.starts_with("attempt="));
            take(&|action| {
                action.is_some_and(|action| words().eq(action.line().to_string().split(' ')))
            })?;
            while take(&|action| is_merged(action, granularity)).is_some() {}
        }
        if property.is_some_and(|id| !self.violates_any(&state, id.bit())) {
            return None;
        }
        Some(choices)
    }

    /// Whether a trace at this granularity counts the action as part of the step before it.
    #[doc(hidden)]
    pub fn continues_step(action: &SystemAction, granularity: Granularity) -> bool {
        is_merged(Self::model_action(action), granularity)
    }

    /// A path of the actors as one of the model, which numbers paused threads across brokers.
    #[doc(hidden)]
    pub fn model_actions(&self, path: &[SystemAction]) -> Vec<Action> {
        let mut actions = Vec::from_iter(path.iter().filter_map(Self::model_action));
        let mut state = self.system().initial();
        for action in &mut actions {
            if let Action::Resume(broker, at) = action {
                let position = state
                    .pause_order
                    .threads()
                    .position(|it| it == (*broker, *at));
                *at = position.expect("the model has the same threads") as u8;
            }
            state = self
                .system()
                .take(&state, action)
                .expect("the model has every step of the actors");
        }
        actions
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
            .take_while(|(state, _)| !self.violates_any(state, property.bit()));
        let actions: Vec<_> = before_violation.filter_map(|(_, action)| action).collect();
        let prefix =
            Path::from_actions(self, start, &actions).expect("a prefix of a path is a path");
        Counterexample {
            property,
            steps: actions.iter().map(|it| self.format_action(it)).collect(),
            actions: self.model_actions(&actions),
            explorer_fragment: format!("#/steps/{}", prefix.encode(self)),
        }
    }
}

/// `None` is the delivery of a synchronous message, which is never a step of the model.
fn is_merged(action: Option<Action>, granularity: Granularity) -> bool {
    match action {
        None => true,
        Some(_) if granularity == Granularity::E0 => false,
        Some(Action::Deliver { message, .. }) => {
            message.is_response_to_producer()
                || matches!(message, Message::WriteTxnMarkersResponse(_))
        }
        Some(action) => matches!(action, Action::SendMarker(..)),
    }
}
