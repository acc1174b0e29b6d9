//! Validates a recording event by event, and reports its first deviation from the model.

mod abandoned;
mod clients;
mod groups;
mod logs;
mod stateless;
mod summary;
mod transactions;

use std::collections::{BTreeSet, HashMap, HashSet};

use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::scenario::Scenario;
use fencepost_spec::system::System;

use super::decisions::Decisions;
use super::event::{
    Event, InternalEventKind, Logged, Pair, PartitionId, RecordedRequest, RecordedResponse,
};
use super::log::Log;
use super::offsets::Groups;
use super::track::{
    DATA_PARTITIONS, Entry, Mismatch, ObservedResponse, Operation, OperationId, Options,
    Projections, Track,
};
use clients::Clients;
pub use clients::{Warning, is_rejection};
use stateless::{is_malformed, name, response_text, verdict_of};
pub use summary::{Abandoned, Limitation, Rejection, Summary};
use transactions::Transactions;

/// Validates the events of one recording against the model.
#[derive(Debug)]
pub struct Validator {
    world: System,
    shown: Vec<InternalEventKind>,
    ids: HashMap<String, Projections>,
    lost: HashSet<String>,
    owners: HashMap<i64, String>,
    /// The first epoch that each producer ID was given in the recording. Batches of earlier ones may have been sent before it.
    first_epochs: HashMap<i64, i16>,
    writers: HashMap<String, BTreeSet<String>>,
    logs: HashMap<PartitionId, Log>,
    /// The highest fetch offset requested of each partition.
    fetch_offsets: HashMap<PartitionId, i64>,
    groups: Groups,
    open: HashMap<u64, Open>,
    given_up: Vec<Abandoned>,
    clients: Clients,
    transactions: Transactions,
    decisions: Decisions,
    /// The exchange of the first request. Responses to lower ones may precede the recording's start.
    first_exchange: Option<u64>,
    is_damaged: bool,
    lost_responses: usize,
    skipped: u64,
    unchecked_transactions: usize,
    begun: u64,
    summary: Summary,
    options: Options,
}

/// A request that awaits its response.
#[derive(Debug)]
struct Open {
    exchange: u64,
    /// The number of its event.
    event: u64,
    request: RecordedRequest,
    /// The request for each transactional ID, with its key in a batched response.
    messages: Vec<Part>,
    /// For an OffsetFetch: the queries to the transactional IDs, by group.
    offsets: Vec<(String, String, OperationId)>,
    /// For an InitProducerId: the highest producer ID and epoch that a concurrent one has received.
    concurrent: Option<Pair>,
}

#[derive(Debug)]
struct Part {
    id: String,
    /// Its owner and partition in the response.
    of: Option<(String, PartitionId)>,
    operation: OperationId,
}

impl Validator {
    /// A validator for a cluster with these rules.
    #[must_use]
    pub fn with_rules(mut rules: ProtocolRules) -> Self {
        let scenario = Scenario {
            ids: 1,
            offsets: true,
            prune: false,
            ..Scenario::plain(Vec::new(), DATA_PARTITIONS)
        };
        // A recording does not show the broker's settings, so a producer may use two-phase commit.
        rules.two_phase = true;
        Self {
            world: System::new(scenario.sending_retriable_errors().stale_routing(), rules),
            shown: Vec::new(),
            ids: HashMap::new(),
            lost: HashSet::new(),
            owners: HashMap::new(),
            first_epochs: HashMap::new(),
            writers: HashMap::new(),
            logs: HashMap::new(),
            fetch_offsets: HashMap::new(),
            groups: Groups::default(),
            open: HashMap::new(),
            given_up: Vec::new(),
            clients: Clients::default(),
            transactions: Transactions::default(),
            decisions: Decisions::default(),
            first_exchange: None,
            is_damaged: false,
            lost_responses: 0,
            skipped: 0,
            unchecked_transactions: 0,
            begun: 0,
            summary: Summary::default(),
            options: Options::DEFAULT,
        }
    }

    /// Statistics of the validation so far.
    #[must_use]
    pub fn summary(&self) -> Summary {
        Summary {
            ids: self.ids.len() + self.lost.len(),
            partitions: self.logs.len(),
            ..self.summary
        }
    }

    /// The first InitProducerId response of each ID, which the model cannot predict.
    #[must_use]
    pub fn begun(&self) -> u64 {
        self.begun
    }

    /// Transactional requests that failed with a non-retriable error.
    #[must_use]
    pub fn refusals(&self) -> u64 {
        self.clients.refusals
    }

    /// The IDs whose validation was abandoned, in order.
    #[must_use]
    pub fn given_up(&self) -> &[Abandoned] {
        &self.given_up
    }

    /// Protocol violations by clients, in order.
    #[must_use]
    pub fn warnings(&self) -> &[Warning] {
        &self.clients.warnings
    }

    /// Whether the [`Rejection`] is a fault of the recording, which has lost or repeated a line, and not of the broker.
    #[must_use]
    pub fn is_damaged(&self) -> bool {
        self.is_damaged
    }

    /// The number of requests whose response is lost, undecodable or still to come.
    #[must_use]
    pub fn without_response(&self) -> usize {
        self.open.len() + self.lost_responses
    }

    /// Takes the next event.
    ///
    /// # Errors
    /// [`Rejection`] if no model state allows the event.
    pub fn event(&mut self, event: &Event) -> Result<(), Rejection> {
        self.summary.events += 1;
        let taken = match event {
            Event::Asked { exchange, request } => {
                self.first_exchange.get_or_insert(*exchange);
                self.transactions.requested(*exchange, request);
                self.on_request(*exchange, request);
                Ok(())
            }
            Event::Answered { exchange, answer } => match self.open.remove(exchange) {
                Some(open) => {
                    let events = open.event..self.summary.events;
                    self.clients.on_response(events, &open.request, answer);
                    self.completed(*exchange, &open, answer)
                }
                None => self.without_request(*exchange),
            },
            Event::Lost { exchange } => {
                if let Some(open) = self.open.remove(exchange) {
                    self.transactions.completed(*exchange, &open.request, None);
                    self.lost_responses += 1;
                    self.on_no_response(&open);
                }
                Ok(())
            }
            Event::Shows { inside } if self.summary.events == 1 => {
                self.shown.clone_from(inside);
                self.groups.begin_empty();
                Ok(())
            }
            Event::Shows { .. } => Err("the `shows` event must come first".to_owned()),
            // The start of an internal recording is cut off, so only its client traffic can be checked.
            Event::Logged { .. } | Event::Appended { .. } if self.shown.is_empty() => Ok(()),
            Event::Logged { id, record } => self.logged(id, record.as_ref()),
            Event::Appended { at, batch } => self.appended(at, batch),
        };
        taken.map_err(|why| Rejection {
            event: self.summary.events,
            why,
        })
    }

    fn completed(
        &mut self,
        exchange: u64,
        open: &Open,
        response: &RecordedResponse,
    ) -> Result<(), String> {
        let unseen = self.summary.unseen;
        self.on_response(open, response)?;
        let has_ended = matches!(
            (&open.request, response),
            (
                RecordedRequest::EndTxn { .. },
                RecordedResponse::Identity { error: 0, .. }
            )
        );
        self.unchecked_transactions += usize::from(has_ended && self.summary.unseen > unseen);
        // With internal events, the model checks every append itself.
        if self.shows(InternalEventKind::Partitions) {
            return Ok(());
        }
        let ended = self
            .transactions
            .completed(exchange, &open.request, Some(response));
        ended.map_or(Ok(()), |it| self.ended(&it))
    }

    fn without_request(&mut self, exchange: u64) -> Result<(), String> {
        if self.shown.is_empty() && self.first_exchange.is_none_or(|first| exchange < first) {
            self.summary.unseen += 1;
            return Ok(());
        }
        self.is_damaged = true;
        Err(format!("exchange {exchange} has a response but no request"))
    }

    /// The track of an ID. If the broker started empty, an unseen ID is new.
    fn track(&mut self, id: &str) -> Option<&mut Projections> {
        let fresh = self.shows(InternalEventKind::TransactionLog) && !self.lost.contains(id);
        if fresh && !self.ids.contains_key(id) {
            let track = Track::fresh(&self.world, &self.shown, self.options);
            self.ids.insert(id.to_owned(), Projections::new(track));
        }
        self.ids.get_mut(id)
    }

    fn shows(&self, inside: InternalEventKind) -> bool {
        self.shown.contains(&inside)
    }

    fn on_request(&mut self, exchange: u64, request: &RecordedRequest) {
        let mut open = Open {
            exchange,
            event: self.summary.events,
            request: request.clone(),
            messages: Vec::new(),
            offsets: Vec::new(),
            concurrent: None,
        };
        if let RecordedRequest::Produce { batches, .. } = request {
            self.sent(batches);
        }
        match request {
            RecordedRequest::InitProducerId { .. }
            | RecordedRequest::AddPartitions { .. }
            | RecordedRequest::AddOffsets { .. }
            | RecordedRequest::EndTxn { .. }
            | RecordedRequest::Produce { .. }
            | RecordedRequest::TxnOffsetCommit { .. } => {
                self.on_transactional_request(request, &mut open)
            }
            RecordedRequest::BrokerAdditions { transactions } => {
                for requested in transactions {
                    for place in &requested.partitions {
                        let of = Some((requested.id.clone(), place.clone()));
                        self.submit(
                            &requested.id,
                            Operation::Addition(requested.clone(), place.clone()),
                            of,
                            &mut open,
                        );
                    }
                }
            }
            RecordedRequest::WriteTxnMarkers { markers } => {
                self.on_markers_request(markers, &mut open)
            }
            RecordedRequest::Fetch { partitions, .. } => {
                for (place, from) in partitions {
                    let highest = self.fetch_offsets.entry(place.clone()).or_default();
                    *highest = (*highest).max(*from);
                }
            }
            RecordedRequest::OffsetCommit { group, offsets } => {
                self.groups.commit(group, None, offsets)
            }
            RecordedRequest::OffsetFetch {
                require_stable,
                groups,
            } => {
                if *require_stable {
                    self.on_offsets_request(groups, &mut open);
                }
            }
            RecordedRequest::ForgetOffsets { groups } => {
                groups.iter().for_each(|it| self.groups.forget(it))
            }
            RecordedRequest::ConsumerGroup { .. } => self.summary.consumer_groups += 1,
            RecordedRequest::DeleteTopics { .. } => {}
        }
        self.open.insert(exchange, open);
    }

    fn on_transactional_request(&mut self, request: &RecordedRequest, open: &mut Open) {
        let Some(id) = self.id_of(request).filter(|_| !is_malformed(request)) else {
            return;
        };
        if let RecordedRequest::TxnOffsetCommit { group, offsets, .. } = request {
            self.groups.commit(group, Some(&id), offsets);
            if self.track(&id).is_none() {
                self.groups.lose(&id);
            }
        }
        let RecordedRequest::Produce {
            version,
            id: named,
            batches,
        } = request
        else {
            return self.submit(&id, Operation::Request(request.clone()), None, open);
        };
        // Kafka neither verifies nor tracks a batch without a producer ID, even if it is flagged as transactional.
        for batch in batches.iter().filter(|it| it.producer.0 >= 0) {
            let (version, named) = (*version, named.clone());
            self.submit(
                &id,
                Operation::Batch {
                    version,
                    id: named,
                    batch: batch.clone(),
                },
                None,
                open,
            );
        }
    }

    fn submit(
        &mut self,
        id: &str,
        operation: Operation,
        of: Option<(String, PartitionId)>,
        open: &mut Open,
    ) {
        if self.track(id).is_none() {
            return;
        }
        let part = Part {
            id: id.to_owned(),
            of,
            operation: (open.exchange, open.messages.len()),
        };
        for (topic, _) in operation.partitions() {
            let writers = self.writers.entry(topic.clone()).or_default();
            writers.insert(id.to_owned());
        }
        self.inform(id, Entry::Request(part.operation, operation));
        open.messages.push(part);
    }

    /// Passes on an entry that cannot violate the model.
    fn inform(&mut self, id: &str, entry: Entry) {
        let result = self.ids.get_mut(id).map(|it| it.apply(&self.world, entry));
        if let Some(Err(Mismatch::Abandoned(why))) = result {
            self.give_up(id, why);
        }
    }

    /// The request's transactional ID, or for a batch without one, the owner of its producer ID.
    fn id_of(&self, request: &RecordedRequest) -> Option<String> {
        match request {
            RecordedRequest::InitProducerId { id, .. } => id.clone(),
            RecordedRequest::Produce { id: Some(id), .. } => Some(id.clone()),
            RecordedRequest::Produce {
                id: None, batches, ..
            } => {
                let owner = batches
                    .iter()
                    .find_map(|it| self.owners.get(&it.producer.0));
                owner.filter(|it| self.ids.contains_key(*it)).cloned()
            }
            RecordedRequest::AddPartitions { id, .. }
            | RecordedRequest::AddOffsets { id, .. }
            | RecordedRequest::EndTxn { id, .. }
            | RecordedRequest::TxnOffsetCommit { id, .. } => Some(id.clone()),
            RecordedRequest::Fetch { .. }
            | RecordedRequest::BrokerAdditions { .. }
            | RecordedRequest::OffsetCommit { .. }
            | RecordedRequest::OffsetFetch { .. }
            | RecordedRequest::ForgetOffsets { .. }
            | RecordedRequest::ConsumerGroup { .. }
            | RecordedRequest::WriteTxnMarkers { .. }
            | RecordedRequest::DeleteTopics { .. } => None,
        }
    }

    fn on_no_response(&mut self, open: &Open) {
        if let RecordedRequest::Produce { batches, .. } = &open.request {
            self.unacknowledged(batches);
        }
        for part in &open.messages {
            self.inform(&part.id, Entry::Lost(part.operation));
        }
        for (id, _, request) in &open.offsets {
            self.inform(id, Entry::OffsetsLost(*request));
        }
    }

    fn on_response(&mut self, open: &Open, response: &RecordedResponse) -> Result<(), String> {
        match (&open.request, response) {
            (
                RecordedRequest::InitProducerId { id, two_phase, .. },
                RecordedResponse::Identity {
                    error,
                    producer,
                    ongoing,
                },
            ) => {
                let observed = ObservedResponse {
                    error: *error,
                    identity: Some(*producer),
                    ongoing: *ongoing,
                };
                self.identity(open, id.as_deref(), *two_phase, observed)
            }
            (
                RecordedRequest::EndTxn { id, version, .. },
                RecordedResponse::Identity {
                    error, producer, ..
                },
            ) => {
                self.given(id, *error, *producer)?;
                let observed = ObservedResponse {
                    identity: (*version >= 5).then_some(*producer),
                    ..ObservedResponse::error(*error)
                };
                self.check_response(open, |_, _| observed)
            }
            (
                RecordedRequest::AddPartitions { .. }
                | RecordedRequest::AddOffsets { .. }
                | RecordedRequest::TxnOffsetCommit { .. },
                RecordedResponse::Plain { error },
            ) => self.check_response(open, |_, _| ObservedResponse::error(*error)),
            (
                RecordedRequest::BrokerAdditions { .. } | RecordedRequest::WriteTxnMarkers { .. },
                RecordedResponse::Each { verdicts },
            ) => self.check_response(open, |_, part| {
                ObservedResponse::error(verdict_of(verdicts, part))
            }),
            (RecordedRequest::Produce { batches, .. }, RecordedResponse::Produce { written }) => {
                self.produced(open, batches, written)
            }
            (
                RecordedRequest::Fetch {
                    committed,
                    partitions,
                },
                RecordedResponse::Fetch {
                    partitions: fetched,
                },
            ) => self.fetched(open, *committed, partitions, fetched),
            (
                RecordedRequest::OffsetFetch {
                    require_stable,
                    groups,
                },
                RecordedResponse::Offsets { groups: responses },
            ) => self.offsets_given(open, *require_stable, groups, responses),
            (RecordedRequest::DeleteTopics { topics }, RecordedResponse::Plain { error }) => {
                if *error == 0 {
                    topics.iter().for_each(|it| self.deleted(it));
                }
                Ok(())
            }
            (RecordedRequest::OffsetCommit { .. }, RecordedResponse::Each { .. })
            | (
                RecordedRequest::ForgetOffsets { .. } | RecordedRequest::ConsumerGroup { .. },
                RecordedResponse::Plain { .. },
            ) => Ok(()),
            (request, _) => Err(format!(
                "the response does not match the request {request:?}"
            )),
        }
    }

    fn identity(
        &mut self,
        open: &Open,
        id: Option<&str>,
        two_phase: bool,
        observed: ObservedResponse,
    ) -> Result<(), String> {
        let producer = observed.identity.unwrap_or((-1, -1));
        let Some(id) = id else {
            let owner = format!("an idempotent producer ({})", producer.0);
            return self.given(&owner, observed.error, producer);
        };
        if is_malformed(&open.request) {
            return if observed.error == 0 {
                Err(format!("{:?} returned NONE", open.request))
            } else {
                Ok(())
            };
        }
        self.given(id, observed.error, producer)?;
        if self.ids.contains_key(id) && !open.messages.is_empty() {
            return self.check_response(open, |_, _| observed);
        }
        // A new track would not know of the other request, which may bump the epoch or has done so.
        let mut is_overlapped = open.concurrent > Some(producer);
        for other in self.open.values_mut() {
            if matches!(&other.request, RecordedRequest::InitProducerId { id: Some(other), .. } if other == id)
            {
                other.concurrent = other.concurrent.max(Some(producer));
                is_overlapped = true;
            }
        }
        // An epoch bump may be a retry, after which the previous epoch's marker and requests look like this one's.
        let is_bump = matches!(
            open.request,
            RecordedRequest::InitProducerId {
                expected: Some((0.., _)),
                ..
            }
        );
        if is_overlapped
            || is_bump
            || observed.ongoing.is_some()
            || observed.error != 0 && self.lost.contains(id)
        {
            self.skip(&open.request);
            return Ok(());
        }
        // A rejected producer has not started yet; the coordinator may be loading.
        self.begun += 1;
        if observed.error == 0 {
            let track = Track::adopted(&self.world, &self.shown, self.options, producer, two_phase);
            self.ids.insert(id.to_owned(), Projections::new(track));
            self.lost.remove(id);
        }
        Ok(())
    }

    /// A producer ID belongs to one transactional ID permanently.
    fn given(&mut self, id: &str, error: i16, producer: Pair) -> Result<(), String> {
        if error != 0 || producer.0 < 0 {
            return Ok(());
        }
        self.first_epochs.entry(producer.0).or_insert(producer.1);
        let owner = self
            .owners
            .entry(producer.0)
            .or_insert_with(|| id.to_owned());
        if owner == id {
            Ok(())
        } else {
            Err(format!(
                "producer ID {} is assigned to {id} and was assigned to {owner} (S8)",
                producer.0
            ))
        }
    }

    /// Checks a response against the model, message by message.
    fn check_response(
        &mut self,
        open: &Open,
        observed: impl Fn(usize, &Part) -> ObservedResponse,
    ) -> Result<(), String> {
        let mut checked = false;
        for (at, part) in open.messages.iter().enumerate() {
            let Some(track) = self.ids.get_mut(&part.id) else {
                continue;
            };
            checked = true;
            let observed = observed(at, part);
            let taken = track.apply(&self.world, Entry::Response(part.operation, observed));
            self.misfit(&part.id, taken, || {
                let what = name(&open.request);
                format!("{what} of {} returned {}", part.id, response_text(observed))
            })?;
        }
        if checked {
            self.summary.judged += 1;
        } else {
            self.skip(&open.request);
        }
        Ok(())
    }

    /// A record of the transaction log is durable.
    fn logged(&mut self, id: &str, record: Option<&Logged>) -> Result<(), String> {
        if let Some(record) = record {
            self.given(id, 0, record.producer)?;
            self.given(id, 0, record.next.unwrap_or((-1, -1)))?;
        }
        if self.track(id).is_none() {
            return Ok(());
        }
        self.summary.judged += 1;
        let Some(track) = self.ids.get_mut(id) else {
            return Ok(());
        };
        let taken = track.internal(|it| it.logged(&self.world, record));
        self.misfit(id, taken, || match record {
            Some(it) => format!(
                "{id} is logged as {:?} ({},{}) with {} partitions",
                it.state,
                it.producer.0,
                it.producer.1,
                it.partitions.len()
            ),
            None => format!("{id} is removed from the log"),
        })
    }
}
