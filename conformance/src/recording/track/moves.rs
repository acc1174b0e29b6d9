//! The broker's internal steps from one state, without the orders that no client can tell apart.

use std::collections::{HashMap, HashSet};

use fencepost_spec::actors::coordinator::Stage;
use fencepost_spec::actors::partition::{ParkedRequest, Partition};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Message, Produce};
use fencepost_spec::system::{Action, State, System};
use fencepost_spec::types::{BrokerId, Offset, PartitionIndex};

use super::{ID, OFFSETS, OTHERS};
use crate::oracle::{OUR_ROUND, is_to_coordinator, repaired, take_response};

#[derive(Clone, Copy)]
pub(super) struct Moves<'a> {
    pub world: &'a System,
    /// Whether the recording shows only client traffic. Otherwise every step may be an event, and none is omitted.
    pub is_external: bool,
    /// The requests whose clients no longer wait for a response.
    pub abandoned: &'a [(u8, Message)],
    /// Whether a batch may overtake an earlier one, which takes a second connection.
    pub may_reorder: bool,
}

impl Moves<'_> {
    /// The states after each enabled step, including the delivery of in-flight requests.
    pub(super) fn successors(self, state: &State) -> Vec<State> {
        let mut next = Vec::new();
        if !state.log.appended.is_empty() {
            next.extend(self.world.take(state, &Action::CommitRecord));
        }
        if state.group.iter().any(|it| !it.unapplied.is_empty()) {
            next.extend(self.world.take(state, &Action::Materialise));
        }
        for message in state.network.iter().filter(|it| !self.is_held(state, it)) {
            match message {
                Message::Produce(batch) if self.is_abandoned(message) => {
                    self.abandoned_batch(state, batch, &mut next);
                }
                _ => next.extend(self.message(state, message)),
            }
            if let Some(world) = &repaired(self.world, state, message) {
                next.extend(Moves { world, ..self }.message(state, message));
            }
        }
        let slot = &state.coordinators[0].slots[0];
        if let Some(Stage::WritingMarkers { queued, .. }) = slot.pending.map(|it| it.stage) {
            next.extend(queued.iter().filter_map(|it| self.marker(state, it)));
        }
        next.iter_mut().for_each(|it| self.discard_unread(it));
        next
    }

    /// Removes the states that others lead to. The next search reaches them again if it needs them.
    pub(super) fn earliest(self, states: Vec<State>) -> Vec<State> {
        if !self.is_external || states.len() < 2 {
            return states;
        }
        let digests = states.iter().map(State::digest_without_budgets);
        let indexes: HashMap<_, usize> = digests.zip(0..).collect();
        let mut redundant = HashSet::new();
        for root in 0..states.len() {
            let mut open = Vec::from_iter((!redundant.contains(&root)).then_some(root));
            while let Some(at) = open.pop() {
                let requests = self.abandoned.iter();
                let undelivered = requests.filter_map(|(_, it)| without(&states[at], it));
                for next in self.successors(&states[at]).into_iter().chain(undelivered) {
                    let index = indexes.get(&next.digest_without_budgets()).copied();
                    open.extend(index.filter(|it| *it != root && redundant.insert(*it)));
                }
            }
        }
        let states = states.into_iter().enumerate();
        let kept = states.filter(|(index, _)| !redundant.contains(index));
        kept.map(|(_, state)| state).collect()
    }

    /// Responses and logs that no client reads would keep otherwise equal states apart.
    pub(super) fn discard_unread(self, state: &mut State) {
        for (_, request) in self.abandoned {
            take_response(state, request);
        }
        if self.is_external && !state.partitions[usize::from(OFFSETS.0)].log.is_empty() {
            rebase(state, OFFSETS.0.into(), u8::MAX);
        }
        state.ghost_violated = 0;
    }

    fn is_held(self, state: &State, message: &Message) -> bool {
        let is_held = match message {
            Message::WriteTxnMarkersResponse(it) => it.round == OUR_ROUND,
            Message::VerifyResponse { partition, .. } => self.is_external && *partition == OTHERS,
            Message::Produce(it) => self.is_external && self.must_wait(state, it),
            _ => message.is_response_to_producer(),
        };
        is_held || self.follows_twin(state, message)
    }

    /// Nobody sees its response, so it is verified and appended in one step. It may also only add its partition (KIP-890).
    fn abandoned_batch(self, state: &State, batch: &Produce, next: &mut Vec<State>) {
        let (request, at) = (Message::Produce(*batch), usize::from(batch.partition.0));
        let mut current = self.deliver(state, &request);
        while let Some(now) = current {
            let is_new =
                |it: &&Message| !state.network.contains(it) && !it.is_response_to_producer();
            current = match now.network.iter().find(is_new) {
                Some(response @ Message::VerifyResponse { .. }) if now.log != state.log => {
                    let mut added = state.clone();
                    added.log.clone_from(&now.log);
                    added.coordinators.clone_from(&now.coordinators);
                    next.push(added);
                    self.deliver(&now, response)
                }
                Some(message) => self.deliver(&now, message),
                None if now.log.appended.len() > state.log.appended.len() => {
                    self.world.take(&now, &Action::CommitRecord)
                }
                None => {
                    let is_written = now.partitions[at].log_end > state.partitions[at].log_end;
                    next.extend(is_written.then_some(now));
                    None
                }
            };
        }
    }

    fn message(self, state: &State, message: &Message) -> Option<State> {
        let next = self.deliver(state, message)?;
        let is_shared = matches!(message, Message::VerifyPartition(it) if it.partition == OTHERS);
        let is_abandoned = self.is_abandoned(message);
        if !self.is_external || !is_shared && !is_abandoned {
            return Some(next);
        }
        // A request without an effect may as well stay in flight.
        let mut rest = next.clone();
        let is_void = match take_response(&mut rest, message) {
            Some(_) if is_abandoned => without(state, message) == Some(rest),
            Some(response) => response.error != ErrorCode::None,
            None => false,
        };
        (!is_void).then_some(next)
    }

    fn deliver(self, state: &State, message: &Message) -> Option<State> {
        let action = Action::Deliver {
            message: *message,
            broker: is_to_coordinator(message).then_some(BrokerId(0)),
        };
        self.world.take(state, &action)
    }

    /// A broker handles the requests of a connection one at a time, and an abandoned duplicate changes nothing.
    fn must_wait(self, state: &State, batch: &Produce) -> bool {
        let partition = &state.partitions[usize::from(batch.partition.0)];
        let is_written = |it: &Produce| {
            let entry = partition.producer(it.identity.producer_id);
            let entry = entry.filter(|entry| entry.epoch == it.identity.producer_epoch);
            entry.is_some_and(|entry| entry.batches.iter().any(|b| b.sequence == it.sequence))
        };
        let is_abandoned = |it: &Produce| self.is_abandoned(&Message::Produce(*it));
        let is_retry = |it: &Produce| {
            let retry = uncorrelated(Message::Produce(*it));
            self.abandoned.iter().any(|it| uncorrelated(it.1) == retry)
        };
        if is_abandoned(batch) && is_written(batch) {
            return true;
        }
        let precedes = |it: &Produce| {
            let distance = batch.correlation.number.wrapping_sub(it.correlation.number);
            // If a copy that was not abandoned has overtaken it, its own connection has failed unnoticed.
            let shares_connection = || match is_abandoned(it) {
                true => is_abandoned(batch) && !is_written(it),
                false => is_retry(it) || !is_written(it),
            };
            it.identity == batch.identity
                && it.sequence < batch.sequence
                && distance < 128
                && shares_connection()
        };
        let mut network = state.network.iter();
        let mut parked = partition.parked.iter();
        !self.may_reorder
            && (network.any(|it| matches!(it, Message::Produce(it) if precedes(it)))
                || parked
                    .any(|it| matches!(&it.request, ParkedRequest::Produce(it) if precedes(it))))
    }

    /// Abandoned requests that differ only in their correlation are interchangeable, so they arrive in order.
    fn follows_twin(self, state: &State, request: &Message) -> bool {
        let index = self.abandoned.iter().position(|(_, it)| it == request);
        let mut earlier = self.abandoned[..index.unwrap_or(0)].iter();
        earlier.any(|(_, it)| {
            uncorrelated(*it) == uncorrelated(*request) && state.network.contains(it)
        })
    }

    fn is_abandoned(self, request: &Message) -> bool {
        self.abandoned.iter().any(|(_, it)| it == request)
    }

    /// Clients see only the append of a marker, so it is sent, appended and acknowledged in one step.
    fn marker(self, state: &State, partition: PartitionIndex) -> Option<State> {
        let send = Action::SendMarker(BrokerId(0), ID, partition);
        let sent = self.world.take(state, &send)?;
        if !self.is_external {
            return Some(sent);
        }
        let marker = sent.network.iter().find_map(|it| match it {
            Message::WriteTxnMarkers(marker) if marker.partition == partition => Some(*marker),
            _ => None,
        })?;
        let mut next = self.deliver(&sent, &Message::WriteTxnMarkers(marker))?;
        let is_response = |it: &&Message| matches!(it, Message::WriteTxnMarkersResponse(it) if it.partition == partition);
        if let Some(response) = next.network.iter().find(is_response) {
            next = self.deliver(&next, response)?;
        }
        let at = usize::from(partition.0);
        let before: &Partition = &state.partitions[at];
        let entry = before.producer(marker.identity.producer_id);
        if partition == OTHERS {
            next.partitions[at].clone_from(&state.partitions[at]);
        } else if partition != OFFSETS && entry.is_none_or(|it| it.open.is_none()) {
            // It decides nothing, so only the producer state has to show it.
            let after = &mut *next.partitions[at];
            after.log.clone_from(&before.log);
            after.log_end = before.log_end;
            after.high_watermark = before.high_watermark;
            after.applied = before.applied;
        }
        Some(next)
    }
}

/// Whether `request` is a batch whose predecessor is still in flight.
pub(super) fn overtakes(state: &State, request: &Message) -> bool {
    let Message::Produce(batch) = request else {
        return false;
    };
    let precedes = |other: &Produce| {
        (other.partition, other.identity) == (batch.partition, batch.identity)
            && other.sequence < batch.sequence
    };
    let mut parked = state.partitions[usize::from(batch.partition.0)]
        .parked
        .iter();
    let mut network = state.network.iter();
    network.any(|it| matches!(it, Message::Produce(other) if precedes(other)))
        || parked.any(|it| matches!(&it.request, ParkedRequest::Produce(other) if precedes(other)))
}

pub(super) fn uncorrelated(mut request: Message) -> Message {
    match &mut request {
        Message::InitProducerId(it) => it.correlation.number = 0,
        Message::AddPartitionsToTxn(it) | Message::AddOffsetsToTxn(it) => it.correlation.number = 0,
        Message::EndTxn(it) => it.correlation.number = 0,
        Message::Produce(it) => it.correlation.number = 0,
        Message::TxnOffsetCommit(it) => it.correlation.number = 0,
        Message::VerifyPartition(it) => it.sequence.0 = 0,
        _ => {}
    }
    request
}

/// The state in which a request that is still in flight never arrives.
pub(super) fn without(state: &State, request: &Message) -> Option<State> {
    let at = state.network.iter().position(|it| it == request)?;
    let mut without = state.clone();
    without.network.remove(at);
    Some(without)
}

/// Drops the records below `base`, and counts offsets from there.
pub(super) fn rebase(state: &mut State, at: usize, base: u8) {
    let down = |offset: &mut Offset| offset.0 = offset.0.saturating_sub(base);
    let partition = &mut state.partitions[at];
    partition.log.retain(|record| record.offset.0 >= base);
    partition.log.iter_mut().for_each(|it| down(&mut it.offset));
    down(&mut partition.log_end);
    down(&mut partition.high_watermark);
    down(&mut partition.applied);
    partition.aborted.clear();
    partition.unreplicated.clear();
    for entry in &mut partition.producers {
        entry.batches.iter_mut().for_each(|it| down(&mut it.offset));
        if let Some(open) = entry.open.as_mut() {
            down(open);
        }
    }
}
