//! The inputs and outputs of a pure step function.

use super::input::{Address, Input};
use crate::protocol::coverage::Cell;
use crate::protocol::message::Message;
use crate::protocol::types::{CoordinatorEpoch, List, TransactionVersion};
use crate::rules::ProtocolRules;

/// Whether an input was consumed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// The input was consumed; the state may have changed.
    Handled,
    /// The input was not consumed. The state is unchanged, or is discarded.
    NotEnabled,
}

/// What every step reads.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// The rules of the run.
    pub rules: &'a ProtocolRules,
    /// The finalized `transaction.version` at this moment.
    pub version: TransactionVersion,
    /// True: a retriable error disables the step, and the request stays in flight. False: the error response is sent.
    pub blocking: bool,
}

impl<'a> Context<'a> {
    /// The context with these fields.
    pub fn new(rules: &'a ProtocolRules, version: TransactionVersion, blocking: bool) -> Self {
        Self {
            rules,
            version,
            blocking,
        }
    }
}

/// What a step sends, and which cell of a decision table it took.
#[derive(Clone, Debug, Default)]
pub struct Out {
    /// Messages for the network.
    pub messages: List<Message, 4>,
    /// The cell that decided, for coverage.
    pub cell: Option<Cell>,
    /// The epoch that a coordinator's responses carry.
    pub coordinator_epoch: CoordinatorEpoch,
    /// The actor at which the step continues, and its input.
    pub(crate) signal: Option<(Address, Input)>,
}

impl Out {
    /// Sends a message.
    pub fn send(&mut self, message: Message) {
        self.messages.push(message);
    }

    /// Continues the step at another actor.
    pub(crate) fn signal(&mut self, to: Address, input: Input) -> Step {
        self.signal = Some((to, input));
        Step::Handled
    }
}
