//! One transactional ID: every state that its coordinator and its partitions may be in.
//!
//! A request enters the network of each state. When its response arrives, internal steps are tried in every order until the model
//! gives that response. A recorded internal event must be the model's next step of its kind. All rules come from the model.

mod compare;
mod deletion;
mod failures;
mod fetches;
mod history;
mod idle;
mod messages;
mod mismatch;
mod moves;
mod offset_commits;
mod projection;
mod projections;
mod search;
mod truncation;

use std::collections::{HashMap, HashSet, VecDeque};

use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::actors::partition::{ParkedRequest, RecordKind};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{GroupMember, Message};
use fencepost_spec::system::{State, System};
use fencepost_spec::types::*;

use super::event::{InternalEventKind, Logged, Pair, PartitionId, RecordedRequest, Stored};
use crate::oracle::{ModelResponse, take_response};
use compare::{
    AppendGoal, Known, LogGoal, are_of_identity, is_of_membership, is_of_settings, is_of_storage,
    is_taken_over, is_transient, same_error,
};
pub(super) use history::Entry;
pub(super) use messages::Operation;
use messages::{Sequences, sequence_after};
pub(super) use mismatch::{Cause, Mismatch};
use offset_commits::OffsetCommits;
pub(super) use projections::Projections;
pub(super) use search::Options;
use search::{Did, Reached, Unseen};
use truncation::{Marker, deciding_markers};

/// Identifies an operation: the exchange, and the index within its request.
pub(crate) type OperationId = (u64, usize);

/// The number of data partitions of the model. With internal events, further ones are merged into the last.
pub(super) const DATA_PARTITIONS: u8 = 4;
/// Stands for all partitions that a projection omits.
const OTHERS: PartitionIndex = PartitionIndex(DATA_PARTITIONS - 1);
const OFFSETS: PartitionIndex = PartitionIndex(DATA_PARTITIONS);
const ID: TransactionalId = TransactionalId(0);
/// The state limit for leaving another request unresolved, which can double the states.
const MOST_OPEN: usize = 2_000;
/// A producer ID that the ID was never given.
const UNKNOWN: ProducerId = ProducerId(250);
/// The sender in the model, distinct from all scenario producers.
const CLIENT: ProducerIndex = ProducerIndex(3);
/// A member that no group has.
const NO_MEMBER: GroupMember = GroupMember {
    id: ProducerIndex(7),
    generation: Generation(0),
};

/// A response, in the broker's numbers.
#[derive(Clone, Copy, Debug)]
pub(super) struct ObservedResponse {
    /// Error code, 0 for none.
    pub error: i16,
    /// The new producer ID and epoch, if the response has them.
    pub identity: Option<Pair>,
    /// KIP-939: the ongoing transaction's producer ID and epoch.
    pub ongoing: Option<Pair>,
}

impl ObservedResponse {
    /// A response with only an error code.
    pub(super) const fn error(error: i16) -> Self {
        Self {
            error,
            identity: None,
            ongoing: None,
        }
    }
}

/// A transactional ID.
#[derive(Clone, Debug)]
pub(super) struct Track {
    states: Vec<State>,
    /// The broker's producer IDs, in the order of the model's, from 1.
    producer_ids: Vec<i64>,
    places: Vec<PartitionId>,
    offsets_places: Vec<PartitionId>,
    sequences: HashMap<(usize, Pair), Sequences>,
    stagings: OffsetCommits,
    /// How many deciding markers of each model log a Fetch has shown.
    markers: [usize; DATA_PARTITIONS as usize],
    /// Deciding markers that were truncated from each model log before a Fetch showed them.
    unfetched: [VecDeque<Marker>; DATA_PARTITIONS as usize],
    /// Requests that may still take effect, each with the value of `number` when its client stopped waiting.
    in_flight: Vec<(u8, Message)>,
    /// The one among them that got an error response.
    last_failed: Option<Message>,
    first_epoch: i16,
    number: u8,
    /// The kinds of internal events in the recording.
    shown: Vec<InternalEventKind>,
    options: Options,
    /// Whether searches keep every explanation of an event, and not only the simplest.
    is_exhaustive: bool,
    /// In a replay: the markers that Fetch responses will show, from the start of the first partition's model log.
    foreseen: VecDeque<Stored>,
    /// In a replay: the next producer ID and epoch that the coordinator will return to a later request.
    foreseen_producer: Option<Pair>,
}

impl Track {
    /// A transactional ID that has never been used.
    pub(super) fn fresh(world: &System, shown: &[InternalEventKind], options: Options) -> Self {
        let mut state = world.initial();
        if let Some(group) = state.group.as_mut() {
            group.member = CLIENT;
        }
        Self {
            states: vec![state],
            producer_ids: Vec::new(),
            places: Vec::new(),
            offsets_places: Vec::new(),
            sequences: HashMap::new(),
            stagings: OffsetCommits::default(),
            markers: [0; DATA_PARTITIONS as usize],
            unfetched: Default::default(),
            in_flight: Vec::new(),
            last_failed: None,
            first_epoch: 0,
            number: 0,
            shown: shown.to_vec(),
            options,
            is_exhaustive: false,
            foreseen: VecDeque::new(),
            foreseen_producer: None,
        }
    }

    /// A transactional ID just after InitProducerId.
    pub(super) fn adopted(
        world: &System,
        shown: &[InternalEventKind],
        options: Options,
        identity: Pair,
        two_phase: bool,
    ) -> Self {
        let mut track = Self::fresh(world, shown, options);
        let metadata = TransactionMetadata {
            producer_epoch: ProducerEpoch(identity.1),
            ..TransactionMetadata::created(ProducerId(1), two_phase)
        };
        for state in &mut track.states {
            state.log.committed[0] = Some(metadata);
            state.coordinators[0].slots[0].metadata = Some(metadata);
            state.coordinators[0].next_producer_id = ProducerId(2);
        }
        track.producer_ids.push(identity.0);
        track.first_epoch = identity.1;
        track
    }

    /// Whether the ID has this producer ID.
    pub(super) fn has(&self, producer_id: i64) -> bool {
        self.producer_ids.contains(&producer_id)
    }

    /// Whether the recording shows only client traffic.
    fn is_external(&self) -> bool {
        self.shown.is_empty()
    }

    fn shows(&self, did: Did) -> bool {
        match did {
            Did::Log => self.shown.contains(&InternalEventKind::TransactionLog),
            Did::Append(at) => {
                self.shown.contains(&InternalEventKind::Partitions) && !self.is_crowded(at)
            }
        }
    }

    /// Sends an operation as model messages.
    fn submit(&mut self, operation: &Operation) -> Vec<Message> {
        if let Operation::Request(
            RecordedRequest::EndTxn { .. } | RecordedRequest::InitProducerId { .. },
        ) = operation
        {
            self.stagings.end();
        }
        let messages = self.messages(operation);
        messages.iter().for_each(|it| self.send(it));
        messages
    }

    /// Sends the AddPartitionsToTxn of an omitted partition's leader.
    fn add_others(&mut self, producer: Pair) -> Message {
        let message = self.verification(producer, OTHERS, false);
        self.send(&message);
        message
    }

    fn send(&mut self, message: &Message) {
        let is_external = self.is_external();
        for state in &mut self.states {
            if is_external {
                // An unclaimed response to an old request with the same correlation number.
                take_response(state, message);
            }
            state.network.push(*message);
            state.network.sort_unstable();
        }
    }

    /// Whether the partition is merged with others, so that its log cannot be checked.
    fn is_crowded(&self, at: usize) -> bool {
        if at == usize::from(OFFSETS.0) {
            return self.offsets_places.len() > 1;
        }
        at == usize::from(OTHERS.0)
            && (self.is_external() || self.places.len() > usize::from(DATA_PARTITIONS))
    }

    /// The response to one message has come.
    fn on_response(
        &mut self,
        world: &System,
        message: &Message,
        observed: ObservedResponse,
    ) -> Result<(), Mismatch> {
        let error = observed.error;
        if let Message::TxnOffsetCommit(m) = message
            && error != 0
        {
            self.stagings.reject(m.offset);
        }
        let is_external = self.is_external();
        if is_external {
            self.settle_overdue(world)?;
            if is_transient(error) || is_of_storage(error) {
                return self.failed(world, message, error);
            }
        } else if is_transient(error) {
            // The request's outcome is unknown.
            return self.forget(world, message);
        }
        // Fencepost rejects an operator's marker that could split a transaction, before the partition sees it.
        let is_declined = matches!(message, Message::WriteTxnMarkers(_))
            && error == ErrorCode::InvalidTxnState.number();
        if is_of_settings(error) || is_declined {
            self.never_arrived(message);
            return Ok(());
        }
        let crowded = match message {
            Message::Produce(m) => self.is_crowded(usize::from(m.partition.0)),
            Message::WriteTxnMarkers(m) => self.is_crowded(usize::from(m.partition.0)),
            _ => false,
        };
        if crowded {
            return self.forget(world, message);
        }
        let mut message = *message;
        if let Message::TxnOffsetCommit(_) = message
            && is_of_membership(error)
        {
            message = self.by_no_member(&message);
        }
        let known = Known(&self.producer_ids);
        let fits = |response: &ModelResponse| {
            let identity = match (response.identity, observed.identity) {
                (Some(model), Some(real)) => known.is(model, real),
                (None, Some(real)) => real.0 < 0,
                (_, None) => true,
            };
            let membership = is_of_membership(error) && is_of_membership(response.error.number());
            (same_error(response.error, error) || membership)
                && identity
                && known.is_maybe(response.ongoing, observed.ongoing)
        };
        let mut allowed = HashSet::new();
        let mut goal = Reached(|state: &mut State| {
            let response = take_response(state, &message)?;
            allowed.insert(response);
            let is_unspecified = is_taken_over(state) && are_of_identity(response.error, error);
            // Earlier releases of Fencepost rejected the bump of an expired ID with this error.
            let is_former_error = matches!(message, Message::InitProducerId(_))
                && state.coordinators[0].slots[0].metadata.is_none()
                && response.error == ErrorCode::ProducerFenced
                && error == ErrorCode::InvalidProducerIdMapping.number();
            Some(fits(&response) || is_unspecified || is_former_error)
        });
        // InitProducerId returns this error after it has fenced, which a timeout may have done instead.
        let is_delayed = error == ErrorCode::ConcurrentTransactions.number()
            && !matches!(message, Message::InitProducerId(_));
        let mut found = match error == 0 || is_delayed {
            true => self.advance_routinely(world, &message, &mut goal)?,
            false => self.advance(world, &mut goal)?,
        };
        if is_external && self.states.iter().any(|it| moves::overtakes(it, &message)) {
            // The batches used different connections, so the simplest explanation need not be the true one.
            found.extend(self.search(world, &self.states, &[Unseen::Reordering], &mut goal)?);
            found = unique(found);
        }
        if found.is_empty() && is_external && error == ErrorCode::ConcurrentTransactions.number() {
            // A pending transition whose append then fails leaves no other trace.
            return self.failed(world, &message, error);
        }
        if found.is_empty() {
            let mut allowed: Vec<String> =
                allowed.iter().map(|it| response_text(it, known)).collect();
            allowed.sort();
            return Err(Mismatch::Refused(format!(
                "the model allows {}",
                if allowed.is_empty() {
                    "no response yet".to_owned()
                } else {
                    allowed.join(" or ")
                }
            )));
        }
        if error == 0 {
            self.drop_copies(&mut found, &message);
        }
        self.states = found;
        if let Some((producer_id, _)) = observed.identity {
            self.learn(producer_id);
        }
        self.trim(world)
    }

    /// A producer ID that the ID was given.
    fn learn(&mut self, producer_id: i64) {
        if producer_id >= 0 && !self.producer_ids.contains(&producer_id) {
            self.producer_ids.push(producer_id);
        }
    }

    /// A record of the ID is durable in the transaction log.
    pub(super) fn logged(
        &mut self,
        world: &System,
        record: Option<&Logged>,
    ) -> Result<(), Mismatch> {
        let mut partitions = PartitionSet::EMPTY;
        for place in record.iter().flat_map(|it| &it.partitions) {
            partitions = partitions.with(PartitionIndex(self.place(place) as u8));
        }
        let crowded = (0..=usize::from(DATA_PARTITIONS)).any(|at| self.is_crowded(at));
        let mut goal = LogGoal {
            known: Known(&self.producer_ids),
            record,
            partitions,
            instead: None,
        };
        let mut found = match record {
            Some(_) => self.advance(world, &mut goal)?,
            None => self.search(world, &self.states, &[Unseen::IdExpiry], &mut goal)?,
        };
        if found.is_empty() && crowded {
            // Adding a merged partition changes nothing in the model.
            let same = |it: &&State| goal.is(it.log.committed.first().and_then(Option::as_ref));
            found = self.states.iter().filter(same).cloned().collect();
        }
        if found.is_empty() {
            let instead = goal.instead;
            return Err(Mismatch::Refused(format!(
                "the model writes {}",
                instead.unwrap_or_else(|| "no record here".to_owned())
            )));
        }
        self.states = found;
        if let Some(record) = record {
            self.learn(record.producer.0);
            self.learn(record.next.map_or(-1, |it| it.0));
        }
        self.trim(world)
    }

    /// A partition has appended a batch of the ID.
    pub(super) fn appended(
        &mut self,
        world: &System,
        place: &PartitionId,
        batch: &Stored,
    ) -> Result<(), Mismatch> {
        let at = self.place(place);
        if self.is_crowded(at) || batch.producer.1 < self.first_epoch {
            return Ok(());
        }
        let sequence = match batch.marker {
            None if at < usize::from(DATA_PARTITIONS) => {
                let last = sequence_after(batch.sequence, batch.last - batch.offset);
                let sent = self.sequences.get(&(at, batch.producer));
                let model = sent.and_then(|it| it.seen(batch.sequence, last));
                Some(
                    model
                        .ok_or_else(|| Mismatch::Refused("no client sent this batch".to_owned()))?,
                )
            }
            None | Some(_) => None,
        };
        let mut goal = AppendGoal {
            at,
            kind: match batch.marker {
                Some(commit) => RecordKind::Marker(result(commit)),
                None => RecordKind::Data,
            },
            identity: self.identity(batch.producer),
            sequence,
            instead: None,
        };
        let found = self.advance(world, &mut goal)?;
        if found.is_empty() {
            let instead = goal.instead;
            return Err(Mismatch::Refused(format!(
                "the model appends {}",
                instead.map_or_else(
                    || "nothing here".to_owned(),
                    |it| batch_text(it, Known(&self.producer_ids))
                )
            )));
        }
        self.states = found;
        self.trim(world)
    }

    /// The InitProducerId that began the recording may have aborted an earlier transaction.
    fn is_earlier(&self, marker: &Stored) -> bool {
        self.producer_ids.first() == Some(&marker.producer.0)
            && marker.producer.1 < self.first_epoch
    }

    /// Checks a fetched marker against the coordinator's decision.
    pub(super) fn marker(
        &mut self,
        world: &System,
        place: &PartitionId,
        marker: &Stored,
    ) -> Result<(), Mismatch> {
        let Some(at) = self.known_place(place) else {
            return Ok(());
        };
        let data = at < usize::from(DATA_PARTITIONS);
        if !data || self.is_crowded(at) || self.is_earlier(marker) {
            return Ok(());
        }
        let kind = RecordKind::Marker(result(marker.marker == Some(true)));
        let seen = (kind, self.identity(marker.producer));
        let text = |marker| batch_text(marker, Known(&self.producer_ids));
        match self.unfetched[at].pop_front() {
            Some(model) if model == seen => return Ok(()),
            Some(model) => {
                return Err(Mismatch::Refused(format!(
                    "the model writes {}",
                    text(model)
                )));
            }
            None => {}
        }
        let mut other = None;
        let mut goal = Reached(|state: &mut State| {
            let (model, _) = deciding_markers(&state.partitions[at].log).nth(self.markers[at])?;
            let same = model == seen;
            if !same {
                other = Some(text(model));
            }
            Some(same)
        });
        let found = self.advance(world, &mut goal)?;
        if found.is_empty() {
            return Err(Mismatch::Refused(format!(
                "the model writes {}",
                other.unwrap_or_else(|| "no marker here".to_owned())
            )));
        }
        self.states = found;
        self.markers[at] += 1;
        self.trim(world)
    }

    /// The request was rejected before it reached anything that the model has.
    fn never_arrived(&mut self, message: &Message) {
        let mut states = std::mem::take(&mut self.states);
        states.retain_mut(|state| {
            let at = state.network.iter().position(|it| it == message);
            at.map(|at| state.network.remove(at)).is_some()
        });
        self.states = unique(states);
    }

    /// Marks the commit as coming from a non-member.
    fn by_no_member(&mut self, message: &Message) -> Message {
        let Message::TxnOffsetCommit(request) = message else {
            return *message;
        };
        let without_member = fencepost_spec::message::TxnOffsetCommit {
            member: Some(NO_MEMBER),
            ..*request
        };
        for state in &mut self.states {
            for sent in state.network.iter_mut() {
                if sent == message {
                    *sent = Message::TxnOffsetCommit(without_member);
                }
            }
            for parked in &mut state.partitions[usize::from(OFFSETS.0)].parked {
                if parked.request == ParkedRequest::TxnOffsetCommit(*request) {
                    parked.request = ParkedRequest::TxnOffsetCommit(without_member);
                }
            }
        }
        Message::TxnOffsetCommit(without_member)
    }
}

fn unique(states: Vec<State>) -> Vec<State> {
    if states.len() < 2 {
        return states;
    }
    let mut seen = HashSet::new();
    states
        .into_iter()
        .filter(|state| seen.insert(state.digest_without_budgets()))
        .collect()
}

const fn result(commit: bool) -> TransactionResult {
    if commit {
        TransactionResult::Commit
    } else {
        TransactionResult::Abort
    }
}

fn batch_text((kind, identity): Marker, known: Known<'_>) -> String {
    format!("{kind:?} of {}", known.text(identity))
}

fn response_text(response: &ModelResponse, known: Known<'_>) -> String {
    match response.identity {
        Some(identity) => format!("{} {}", response.error, known.text(identity)),
        None => response.error.to_string(),
    }
}
