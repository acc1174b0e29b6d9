//! Tests whether a broker can have a defect, by following its responses with a model that has the defect.

use fencepost_spec::message::Message;
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::system::State;

use super::{ModelResponse, Oracle};

/// The suspicion that a broker follows certain rules.
///
/// The model takes its internal steps in every order, so the timing inside a broker cannot refute the suspicion.
#[derive(Debug)]
pub(crate) enum Suspicion {
    /// The states in which such a broker can be.
    Open(Box<Oracle>),
    /// The model has no prediction, so nothing more can be learned.
    Untestable,
    /// What the broker did that no broker with these rules does.
    Refuted(String),
}

impl Suspicion {
    /// Suspects that the broker follows exactly `rules` from the oracle's present states on.
    pub(crate) fn of(oracle: &Oracle, rules: ProtocolRules) -> Self {
        let mut suspect = oracle.clone();
        (suspect.world.rules, suspect.allows_repairs) = (rules, false);
        Self::Open(Box::new(suspect))
    }

    /// Follows the response to `request`, which `is_actual` recognizes and `text` describes.
    pub(crate) fn follow(
        &mut self,
        request: &Message,
        is_actual: impl Fn(&ModelResponse) -> bool,
        text: impl FnOnce() -> String,
    ) {
        let Self::Open(suspect) = self else {
            return;
        };
        let mut allowed = suspect.allowed_responses(request);
        if allowed.is_empty() {
            *self = Self::Untestable;
            return;
        }
        allowed.retain(|it| is_actual(&it.answer));
        if allowed.is_empty() {
            *self = Self::Refuted(text());
            return;
        }
        suspect.observe(allowed.iter());
    }

    /// Follows a request that the broker may or may not have applied.
    pub(crate) fn follow_unknown_outcome(&mut self, request: &Message) {
        if let Self::Open(suspect) = self {
            let applied = suspect.allowed_responses(request);
            suspect.include(&applied);
        }
    }

    /// Follows a read, whose result a state `fits` and `text` describes.
    pub(crate) fn follow_read(
        &mut self,
        fits: impl Fn(&State) -> bool,
        text: impl FnOnce() -> String,
    ) {
        if let Self::Open(suspect) = self
            && !suspect.keep(fits)
        {
            *self = Self::Refuted(text());
        }
    }

    /// Follows the deletion of the topic.
    pub(crate) fn delete_topic(&mut self) {
        if let Self::Open(suspect) = self {
            // Markers may have been written before the deletion.
            suspect.states = suspect.reachable();
            suspect.delete_topic();
        }
    }
}
