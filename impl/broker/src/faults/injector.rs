//! Faults that are armed and take effect when the node reaches a hook.

use fencepost::coordinator::{Effect, Input, ProducerIdBlock};
use fencepost::error_code::ErrorCode;
use fencepost::group;
use fencepost::partition::{self, Fetched};
use fencepost::types::{ProducerId, TopicPartition};
use kafka_protocol::ResponseError;

use super::command::Blocks;
use super::injected_errors::InjectedErrors;
use crate::protocol::rejection::response_error;
use crate::state::controller::Controller;
use crate::state::hooks::{Hooks, Rights};
use crate::state::queue::{Queue, Work};
use crate::state::tamper::Tamper;

/// Faults that end with `FaultCommand::LetGo` or a restart, and what they have withheld.
#[derive(Debug, Default)]
pub(super) struct Held {
    pub(super) log: bool,
    pub(super) markers: bool,
    /// The topics, or single partitions, whose markers are withheld while others are sent.
    pub(super) markers_of: Vec<(String, Option<i32>)>,
    pub(super) load: bool,
    pub(super) fails_append: bool,
    pub(super) blocks: Blocks,
    pub(super) block_requests: usize,
    pub(super) append_results: Vec<Work>,
    pub(super) unsent_markers: Vec<Effect>,
}

impl Held {
    fn withholds_marker(&self, at: &TopicPartition) -> bool {
        self.markers_of.iter().any(|(topic, partition)| {
            topic == at.topic.as_str() && partition.is_none_or(|it| it == at.partition)
        })
    }
}

/// The armed faults of a node.
#[derive(Debug)]
pub(crate) struct Injector {
    tamper: Tamper,
    pub(super) held: Held,
    pub(super) injected_errors: InjectedErrors,
    pub(super) rights: Rights,
    pub(super) is_away: bool,
    /// Appends until one fails, and its error.
    pub(super) txn_log_failure: Option<(u32, ErrorCode)>,
    /// Appends until the log is full.
    pub(super) txn_log_capacity: Option<u32>,
}

impl Injector {
    pub(crate) fn new(tamper: Tamper) -> Self {
        Self {
            tamper,
            held: Held::default(),
            injected_errors: InjectedErrors::default(),
            rights: Rights::ALL,
            is_away: false,
            txn_log_failure: None,
            txn_log_capacity: None,
        }
    }

    fn allocate_block(&mut self, controller: &Controller, queue: &mut Queue) -> Option<Effect> {
        let (next, size) = controller.next_block();
        let (first, len) = match self.held.blocks {
            Blocks::Next => return Some(Effect::AllocateProducerIds),
            Blocks::Late => {
                self.held.block_requests += 1;
                return None;
            }
            Blocks::Refused => {
                queue.push(Input::ProducerIdBlockArrived(None));
                return None;
            }
            Blocks::GivenBefore => (next.saturating_sub(i64::from(size)), size),
            Blocks::Empty => (next, 0),
            Blocks::PastTheEnd => (i64::MAX, size),
        };
        self.held.blocks = Blocks::Next;
        let block = ProducerId::from_wire(first).map(|first| ProducerIdBlock { first, len });
        queue.push(Input::ProducerIdBlockArrived(block));
        None
    }
}

impl Hooks for Injector {
    fn rights(&self) -> Rights {
        self.rights
    }

    fn is_coordinator_away(&self) -> bool {
        self.is_away
    }

    fn reject(&mut self, api_key: i16, at: Option<&TopicPartition>) -> Option<ResponseError> {
        self.injected_errors.take(api_key, at).map(response_error)
    }

    fn drops_response(&mut self, api_key: i16) -> bool {
        self.injected_errors.loses(api_key)
    }

    fn fails_append(&mut self) -> bool {
        std::mem::take(&mut self.held.fails_append)
    }

    fn txn_log_append(&mut self) -> Result<(), ErrorCode> {
        if let Some((after, error)) = self.txn_log_failure.take() {
            self.txn_log_failure = Some((after.checked_sub(1).ok_or(error)?, error));
        }
        if let Some(capacity) = &mut self.txn_log_capacity {
            *capacity = capacity
                .checked_sub(1)
                .ok_or(ErrorCode::KafkaStorageError)?;
        }
        Ok(())
    }

    fn input(&mut self, work: Work) -> Option<Work> {
        Some(match work {
            Work::Coordinator(Input::AppendFinished(..)) if self.held.log => {
                self.held.append_results.push(work);
                return None;
            }
            Work::Coordinator(input) => Work::Coordinator((self.tamper.coordinator_takes)(input)),
            Work::Partition(at, event) => Work::Partition(at, (self.tamper.partition_takes)(event)),
            Work::Group(at, event) => Work::Group(at, (self.tamper.group_takes)(event)),
            Work::OperatorMarker(_) => work,
        })
    }

    fn coordinator_effect(
        &mut self,
        effect: Effect,
        controller: &Controller,
        queue: &mut Queue,
    ) -> Option<Effect> {
        let effect = (self.tamper.coordinator_asks)(effect);
        match effect {
            Effect::SendMarkers { .. } if self.held.markers => {
                self.held.unsent_markers.push(effect);
                None
            }
            Effect::SendMarkers { ticket, partitions }
                if partitions.iter().any(|it| self.held.withholds_marker(it)) =>
            {
                let (withheld, partitions) = partitions
                    .into_iter()
                    .partition(|it| self.held.withholds_marker(it));
                self.held.unsent_markers.push(Effect::SendMarkers {
                    ticket: ticket.clone(),
                    partitions: withheld,
                });
                Some(Effect::SendMarkers { ticket, partitions })
            }
            Effect::AllocateProducerIds => self.allocate_block(controller, queue),
            _ => Some(effect),
        }
    }

    fn partition_effect(&self, effect: partition::Effect) -> partition::Effect {
        (self.tamper.partition_asks)(effect)
    }

    fn group_output(&self, output: group::Output) -> group::Output {
        (self.tamper.group_asks)(output)
    }

    fn fetched(&self, fetched: Fetched) -> Fetched {
        (self.tamper.gives)(fetched)
    }
}
