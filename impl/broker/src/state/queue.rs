//! Inputs that wait for their state machine.

use std::collections::VecDeque;

use fencepost::coordinator::{self, Leadership};
use fencepost::error_code::ErrorCode;
use fencepost::group;
use fencepost::operator_marker::Evidence;
use fencepost::partition::{self, WriteTxnMarker};
use fencepost::types::{RequestId, TopicPartition};

use super::topics::OFFSETS_TOPIC;

/// An input and its destination.
#[derive(Debug)]
pub(crate) enum Work {
    Coordinator(coordinator::Input),
    Partition(TopicPartition, partition::Event),
    /// For the group coordinator of this partition of `__consumer_offsets`.
    Group(i32, group::Event),
    /// It becomes an input of its partition only if it splits no transaction.
    OperatorMarker(Box<OperatorMarker>),
}

/// A client's marker that has not reached its partition yet.
#[derive(Debug)]
pub(crate) struct OperatorMarker {
    pub(crate) at: TopicPartition,
    pub(crate) marker: WriteTxnMarker,
    pub(crate) evidence: Option<Evidence>,
}

impl Work {
    /// Routes a marker to the state machine that owns its partition.
    pub(crate) fn marker(at: TopicPartition, marker: WriteTxnMarker) -> Self {
        match at.topic.as_str() {
            OFFSETS_TOPIC => Self::Group(at.partition, group::Event::WriteTxnMarker(marker)),
            _ => Self::Partition(at, partition::Event::WriteTxnMarker(marker)),
        }
    }

    /// Routes the result of a transaction verification to the state machine that requested it.
    pub(crate) fn verified(
        at: TopicPartition,
        request: RequestId,
        result: Result<(), ErrorCode>,
    ) -> Self {
        match at.topic.as_str() {
            OFFSETS_TOPIC => Self::Group(
                at.partition,
                group::Event::CoordinatorAnswered {
                    request,
                    answer: result,
                },
            ),
            _ => Self::Partition(
                at,
                partition::Event::CoordinatorAnswered {
                    request,
                    answer: result,
                },
            ),
        }
    }
}

impl From<coordinator::Input> for Work {
    fn from(input: coordinator::Input) -> Self {
        Self::Coordinator(input)
    }
}

impl From<Leadership> for Work {
    fn from(change: Leadership) -> Self {
        coordinator::Input::Leadership(change).into()
    }
}

/// A FIFO queue in which append results come first, so that no request finds a transition pending.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    append_results: VecDeque<Work>,
    others: VecDeque<Work>,
}

impl Queue {
    pub(crate) fn push(&mut self, work: impl Into<Work>) {
        self.others.push_back(work.into());
    }

    pub(crate) fn push_append_result(&mut self, work: impl Into<Work>) {
        self.append_results.push_back(work.into());
    }

    /// For an input that depends on the current state, which no other may change first.
    pub(crate) fn push_first(&mut self, work: Work) {
        self.append_results.push_front(work);
    }

    pub(crate) fn pop(&mut self) -> Option<Work> {
        self.append_results
            .pop_front()
            .or_else(|| self.others.pop_front())
    }

    /// The last input if it is for the transaction coordinator, so that the next one can be batched with it.
    pub(crate) fn last_for_coordinator(&mut self) -> Option<&mut coordinator::Input> {
        match self.others.back_mut()? {
            Work::Coordinator(input) => Some(input),
            Work::Partition(..) | Work::Group(..) | Work::OperatorMarker(_) => None,
        }
    }
}
