//! The types of the released [`GroupCoordinator::consumer_heartbeat`](crate::group::GroupCoordinator::consumer_heartbeat).

use std::collections::BTreeSet;

use super::HeartbeatAnswer;
use crate::group::{Effect, Topics};
use crate::types::TopicName;

/// What a heartbeat leads to.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct HeartbeatTurn {
    /// What must be done before the answer.
    pub effects: Vec<Effect>,
    /// The answer.
    pub answer: HeartbeatAnswer,
}

/// Returns the topics that a regex matches.
pub type MatchTopics<'a> = &'a dyn Fn(&str, &Topics) -> BTreeSet<TopicName>;
