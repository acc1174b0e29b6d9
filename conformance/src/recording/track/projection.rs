//! The operations that await a response in one [`Track`], and what those on other partitions mean for it.

use std::collections::{HashMap, HashSet, VecDeque};

use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::system::System;
use fencepost_spec::types::{Identity, Sequence};

use super::compare::{is_of_storage, is_transient};
use super::fetches::OffsetQuery;
use super::{Mismatch, ObservedResponse, Operation, OperationId, Track};
use crate::recording::event::{Pair, RecordedRequest};

/// The number of pipelined batches that are remembered.
const REMEMBERED: usize = 20;

#[derive(Clone, Debug)]
pub(super) struct Projection {
    pub track: Track,
    pub queries: HashMap<OperationId, OffsetQuery>,
    /// The length of the history when its partition was first used.
    pub first_entry: usize,
    awaited: HashMap<OperationId, Vec<Message>>,
    /// Batches that were in flight together with another.
    pipelined: VecDeque<(Identity, Sequence)>,
    additions: Vec<ImplicitAddition>,
    /// The producer whose transaction is known to include another partition, so that further ones change nothing.
    added: Option<Pair>,
}

/// Concurrent operations that each add some other partition to the transaction (KIP-890). One message stands for all.
#[derive(Clone, Debug)]
struct ImplicitAddition {
    producer: Pair,
    message: Message,
    operations: HashSet<OperationId>,
    /// Whether one of them may still take effect after its response.
    may_be_late: bool,
}

impl Projection {
    pub(super) fn new(track: Track) -> Self {
        Self {
            track,
            queries: HashMap::new(),
            first_entry: 0,
            awaited: HashMap::new(),
            pipelined: VecDeque::new(),
            additions: Vec::new(),
            added: None,
        }
    }

    /// Whether `base` can stand for this projection until the next use of its partition.
    pub(super) fn is_idle_beside(&self, base: &Self) -> bool {
        let awaits_nothing =
            |it: &Self| it.awaited.is_empty() && it.additions.is_empty() && it.queries.is_empty();
        awaits_nothing(self)
            && awaits_nothing(base)
            && self.added == base.added
            && self.track.is_idle_beside(&base.track)
    }

    /// Catches up with the entries that only `base` has seen since this projection became idle.
    pub(super) fn resumed(self, base: &Self) -> Self {
        let mut resumed = Self {
            first_entry: self.first_entry,
            pipelined: self.pipelined,
            ..base.clone()
        };
        resumed.track.resume(self.track);
        resumed
    }

    pub(super) fn submit(&mut self, id: OperationId, operation: &Operation) {
        match operation {
            Operation::Batch {
                batch,
                version,
                id: name,
            } if self.track.omits(&batch.at) => {
                if *version >= 12 && batch.transactional && name.is_some() {
                    self.begin_addition(id, batch.producer);
                }
                return;
            }
            Operation::Addition(addition, place) if self.track.omits(place) => {
                if !addition.verify_only {
                    self.begin_addition(id, addition.producer);
                }
                return;
            }
            Operation::Request(
                RecordedRequest::EndTxn { .. } | RecordedRequest::InitProducerId { .. },
            ) => self.added = None,
            _ => {}
        }
        let messages = self.track.submit(operation);
        let batches = self.awaited.values().flatten().chain(&messages);
        let batches: Vec<_> = batches.filter_map(batch_of).collect();
        if batches.len() > 1 && self.track.is_external() {
            self.pipelined.retain(|it| !batches.contains(it));
            self.pipelined.truncate(REMEMBERED);
            batches
                .into_iter()
                .for_each(|it| self.pipelined.push_front(it));
        }
        self.awaited.insert(id, messages);
    }

    pub(super) fn on_response(
        &mut self,
        world: &System,
        id: OperationId,
        observed: ObservedResponse,
    ) -> Result<(), Mismatch> {
        for message in self.awaited.remove(&id).into_iter().flatten() {
            // Earlier searches assumed that pipelined batches arrive, and are verified, in order. These errors show otherwise.
            let is_reordered = [
                ErrorCode::OutOfOrderSequenceNumber,
                ErrorCode::NotEnoughReplicas,
            ]
            .iter()
            .any(|it| it.number() == observed.error)
                && batch_of(&message).is_some_and(|it| self.pipelined.contains(&it));
            match self.track.on_response(world, &message, observed) {
                Err(Mismatch::Refused(_)) if is_reordered => {
                    self.track.settle(world, &message, true)?;
                }
                result => result?,
            }
        }
        self.end_addition(world, id, Some(observed.error))
    }

    pub(super) fn lost(&mut self, world: &System, id: OperationId) -> Result<(), Mismatch> {
        for message in self.awaited.remove(&id).into_iter().flatten() {
            self.track.forget(world, &message)?;
        }
        self.end_addition(world, id, None)
    }

    fn begin_addition(&mut self, id: OperationId, producer: Pair) {
        if let Some(it) = self.additions.iter_mut().find(|it| it.producer == producer) {
            it.operations.insert(id);
        } else if self.added != Some(producer) {
            self.additions.push(ImplicitAddition {
                producer,
                message: self.track.add_others(producer),
                operations: HashSet::from([id]),
                may_be_late: false,
            });
        }
    }

    /// `error` is `None` if the response is lost. The other partition's own track checks it.
    fn end_addition(
        &mut self,
        world: &System,
        id: OperationId,
        error: Option<i16>,
    ) -> Result<(), Mismatch> {
        let mut additions = self.additions.iter_mut();
        let Some(at) = additions.position(|it| it.operations.remove(&id)) else {
            return Ok(());
        };
        let it = &mut self.additions[at];
        it.may_be_late |= error.is_none_or(|it| is_transient(it) || is_of_storage(it));
        if error != Some(0) && !it.operations.is_empty() {
            return Ok(());
        }
        let it = self.additions.remove(at);
        match error {
            Some(0) => {
                self.added = Some(it.producer);
                // If the shared message was lost in a reload, a later one of these operations made the addition.
                if !self.track.others_added(world, &it.message)? {
                    let again = self.track.add_others(it.producer);
                    self.track.others_added(world, &again)?;
                }
                Ok(())
            }
            _ if it.may_be_late => self.track.forget(world, &it.message),
            _ => self.track.settle(world, &it.message, true),
        }
    }
}

fn batch_of(message: &Message) -> Option<(Identity, Sequence)> {
    match message {
        Message::Produce(it) => Some((it.identity, it.sequence)),
        _ => None,
    }
}
