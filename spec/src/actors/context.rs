//! The inputs and outputs of a pure step function.

use crate::protocol::coverage::Cell;
use crate::protocol::guard::*;
use crate::protocol::message::Message;
use crate::protocol::types::{CoordinatorEpoch, List, TransactionVersion};
use crate::rules::Rules;
use crate::rules::precedence::Precedence;
use std::ops::Deref;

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
    pub rules: &'a Rules,
    /// The finalized `transaction.version` at this moment.
    pub version: TransactionVersion,
    /// True: a retriable error disables the step, and the request stays in flight. False: the error response is sent.
    pub blocking: bool,
}

/// A [`Context`] with the guard order of every request. Handlers take their order from here only.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RequestContext<'a> {
    context: Context<'a>,
    pub guards: GuardOrder,
}

impl<'a> RequestContext<'a> {
    /// Combines the orders that the two public types, `Rules` and `Precedence`, specify.
    pub(crate) fn new(context: Context<'a>, order: &Precedence) -> Self {
        let rules = context.rules;
        let before_kafka_18660 = !rules.add.pending_before_identity && order.add == ADD_GUARDS;
        let guards = GuardOrder {
            init_producer_id: order.init,
            add_partitions_to_txn: if before_kafka_18660 {
                ADD_GUARDS_BEFORE_KAFKA_18660
            } else {
                order.add
            },
            end_txn_tv1: rules.end_txn.guards_tv1,
            end_txn_tv2: rules.end_txn.guards_tv2,
            produce: order.produce,
            txn_offset_commit: order.staging,
        };
        Self { context, guards }
    }
}

impl<'a> From<&Context<'a>> for RequestContext<'a> {
    fn from(context: &Context<'a>) -> Self {
        Self::new(*context, &Precedence::KAFKA)
    }
}

impl<'a> Deref for RequestContext<'a> {
    type Target = Context<'a>;

    fn deref(&self) -> &Context<'a> {
        &self.context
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
}

impl Out {
    /// Sends a message.
    pub fn send(&mut self, message: Message) {
        self.messages.push(message);
    }
}
