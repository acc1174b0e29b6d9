//! The types of the released [`GroupCoordinator::consumer_heartbeat`](crate::group::GroupCoordinator::consumer_heartbeat).

use std::collections::BTreeSet;

use crate::group::consumer_heartbeat::HeartbeatAnswer;
use crate::group::{Effect, Topics};
use crate::types::TopicName;

/// The result of a heartbeat.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct HeartbeatTurn {
    /// The effects to carry out before responding.
    pub effects: Vec<Effect>,
    /// The response.
    pub answer: HeartbeatAnswer,
}

/// Returns the topics that a regex matches.
pub type MatchTopics<'a> = &'a dyn Fn(&str, &Topics) -> BTreeSet<TopicName>;
