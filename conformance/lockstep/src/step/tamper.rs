//! Faults that a test injects into the production side, to show that a run can fail.

use fencepost_spec::message::Message;
use fencepost_spec::system::Action;

/// A fault: production takes a different step from the model, or sends different messages.
#[derive(Clone, Copy, Debug)]
pub struct Tamper {
    /// Maps the model's action to the one that production takes. `None` skips the step.
    pub takes: fn(Action) -> Option<Action>,
    /// Rewrites or drops each message that production sends.
    pub sends: fn(Message) -> Option<Message>,
}

impl Tamper {
    /// No fault. Use it as the base for others.
    pub const NONE: Self = Self {
        takes: Some,
        sends: Some,
    };
}
