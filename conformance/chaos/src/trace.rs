//! What the application did in one run, as its proxies saw it.

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitStatus;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use fencepost_broker::protocol::ErrorCode;
use fencepost_conformance::recording::{PartitionId, RecordedRequest, Sent};
use itertools::Itertools;
use kafka_protocol::messages::ApiKey;
use serde::Serialize;

use crate::conduct::Conduct;
use crate::context::Subscriptions;
use crate::experiment::Experiment;
use crate::fault::{Fault, Kind, Step};
use crate::situation::Situation;
use crate::traffic::{Body, Delivered, Details, Message};

/// A request of the application, or something that happened to it.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Event {
    /// The application's process, numbered from 1 in the order of starting.
    pub instance: usize,
    /// The request with its main fields, or what happened.
    pub text: String,
    /// For a request: `ok`, the error's name, or `no response`.
    pub response: Option<String>,
    /// Whether the fault kept the response from the application, or delayed it.
    pub is_withheld: bool,
    /// Whether this is the injected fault.
    pub is_fault: bool,
    #[serde(skip)]
    exchange: Option<(usize, u64)>,
}

#[derive(Debug, Default)]
pub(crate) struct Trace {
    pub(crate) events: Vec<Event>,
    /// The requests that have no response yet.
    pending: BTreeMap<(usize, u64), RecordedRequest>,
    pub(crate) shared_details: Arc<Mutex<Details>>,
    pub(crate) conduct: Conduct,
    /// The number of requests of each type.
    pub(crate) steps: BTreeMap<Step, usize>,
    pub(crate) has_connected: bool,
    pub(crate) has_joined: bool,
    pub(crate) committed: Subscriptions,
    /// The topics of OffsetFetch requests.
    pub(crate) assigned: BTreeSet<String>,
    /// The offset at which each partition was first fetched.
    pub(crate) fetched: BTreeMap<PartitionId, i64>,
    /// The topics that were fetched with `read_uncommitted`.
    pub(crate) read_uncommitted: BTreeSet<String>,
    /// The number of records that were sent to each topic, including retries.
    pub(crate) produced: BTreeMap<String, usize>,
    /// The number of those that were sent outside a transaction.
    pub(crate) plain: BTreeMap<String, usize>,
    /// The instance that last initialized each transactional ID.
    pub(crate) owners: BTreeMap<String, usize>,
    /// The transactional IDs that use two-phase commit (KIP-939). Their transactions never time out.
    pub(crate) two_phase: BTreeSet<String>,
    /// Whether an instance has tried to commit a transaction of an earlier one, as Flink does.
    has_resumed: bool,
    /// The instances that have received input or produced.
    pub(crate) busy: BTreeSet<usize>,
    /// When each instance first fetched.
    pub(crate) first_fetch: BTreeMap<usize, Instant>,
    pub(crate) first_delivery: Option<Instant>,
    pub(crate) last_delivery: Option<Instant>,
    pub(crate) first_output: Option<Instant>,
    pub(crate) last_output: Option<Instant>,
    pub(crate) last_output_topic: String,
    /// The topic of the Produce that got the fault.
    pub(crate) faulted_topic: Option<String>,
    pub(crate) exit_status: Option<ExitStatus>,
    pub(crate) reached: BTreeSet<Situation>,
    /// The instances that have received the records of each input partition, in turn.
    consumers: BTreeMap<PartitionId, Vec<usize>>,
    ended: BTreeSet<usize>,
}

impl Trace {
    pub(crate) fn details(&self) -> Details {
        self.shared_details
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    pub(crate) fn has_sent(&self, step: Step) -> bool {
        self.steps.contains_key(&step)
    }

    pub(crate) fn has_fetched(&self, topic: &str) -> bool {
        self.fetched.keys().any(|it| it.0 == topic)
    }

    pub(crate) fn has_committed(&self, topic: &str) -> bool {
        self.committed.values().any(|it| it.contains(topic))
    }

    /// The topics that the application consumes or looks up, although nothing writes to them.
    pub(crate) fn empty_topics(&self, experiment: &Experiment) -> BTreeSet<String> {
        let mut topics = self.details().looked_up;
        topics.extend(
            self.fetched
                .keys()
                .map(|it| &it.0)
                .chain(&self.assigned)
                .cloned(),
        );
        let is_named = |it| experiment.inputs.contains(it) || experiment.outputs.contains(it);
        let is_empty = |it| !is_named(it) && !self.produced.contains_key(it);
        topics
            .iter()
            .filter(|it| is_empty(it) && !it.starts_with("__"))
            .cloned()
            .collect()
    }

    /// Whether the application looks after the transactions of its dead instances.
    pub(crate) fn recovers_transactions(&self) -> bool {
        let lookups = [ApiKey::ListTransactions, ApiKey::DescribeTransactions];
        let details = self
            .shared_details
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let is_sent = |api| details.versions.iter().any(|it| it.0 == api as i16);
        self.has_resumed || lookups.into_iter().any(is_sent)
    }

    /// The topics that the application both writes and reads.
    pub(crate) fn state_topics(&self) -> Vec<String> {
        self.produced
            .keys()
            .filter(|it| self.has_fetched(it) || self.details().listed.contains(*it))
            .cloned()
            .collect()
    }

    pub(crate) fn has_restarted(&self) -> bool {
        self.events.iter().any(|it| it.instance > 1)
    }

    pub(crate) fn note(&mut self, instance: usize, text: impl Into<String>) {
        self.events.push(event(instance, text.into()));
    }

    /// Records the fault, before the request that it affects.
    pub(crate) fn fault(&mut self, instance: usize, text: &str, request: Option<&Message>) {
        let index = request.and_then(|it| self.index_of(it));
        let fault = Event {
            is_fault: true,
            ..event(instance, text.to_owned())
        };
        self.events
            .insert(index.unwrap_or(self.events.len()), fault);
    }

    pub(crate) fn withhold(&mut self, response: &Message) {
        if let Some(index) = self.index_of(response) {
            self.events[index].is_withheld = true;
        }
    }

    fn index_of(&self, message: &Message) -> Option<usize> {
        let exchange = Some(message.exchange?);
        self.events.iter().rposition(|it| it.exchange == exchange)
    }

    /// Returns the request to which this is a successful response.
    pub(crate) fn observe(
        &mut self,
        message: &Message,
        experiment: &Experiment,
    ) -> Option<RecordedRequest> {
        self.has_connected = true;
        let instance = message.instance;
        if let Body::Delivery(all) = &message.body {
            all.iter()
                .for_each(|it| self.deliver(instance, it, experiment));
        }
        match &message.body {
            Body::Join(_) => self.has_joined = true,
            Body::OtherRequest => {}
            Body::Request(request) => {
                self.learn(instance, request, experiment);
                let step = message.step();
                step.inspect(|it| *self.steps.entry(*it).or_default() += 1);
                let name = step.map(|it| format!("{it:?}"));
                let name = name.or(message.is_offset_fetch().then(|| "OffsetFetch".to_owned()))?;
                self.pending.insert(message.exchange?, request.clone());
                self.events.push(Event {
                    response: Some("no response".to_owned()),
                    exchange: message.exchange,
                    ..event(instance, name + &fields(request))
                });
            }
            Body::Delivery(_) if message.delivers(&experiment.inputs) => {
                *self.steps.entry(Step::Fetch).or_default() += 1;
                self.busy.insert(instance);
                self.first_delivery.get_or_insert_with(Instant::now);
                self.last_delivery = Some(Instant::now());
            }
            Body::Delivery(_) => {}
            Body::Response(code) => {
                let request = self.pending.remove(&message.exchange?)?;
                self.conduct.observe(instance, &request, *code);
                self.reached.extend(
                    self.conduct
                        .continued_after_abort
                        .then_some(Situation::AfterAbort),
                );
                let index = self.index_of(message)?;
                self.events[index].response = Some(match code {
                    0 => "ok".to_owned(),
                    _ => ErrorCode(*code).name(),
                });
                return (*code == 0).then_some(request);
            }
        }
        None
    }

    fn deliver(&mut self, instance: usize, batches: &Delivered, experiment: &Experiment) {
        let known = self
            .conduct
            .deliver(&batches.partition, batches.next_offset);
        if !batches.has_records || !experiment.inputs.contains(&batches.partition.0) {
            return;
        }
        if batches.first_offset < known && known < batches.next_offset {
            self.reached.insert(Situation::LargerRetry);
        }
        let consumers = self.consumers.entry(batches.partition.clone()).or_default();
        // A response may still be on its way to an instance that has ended.
        if consumers.last() != Some(&instance) && !self.ended.contains(&instance) {
            let is_handover = consumers.last().is_some_and(|it| !self.ended.contains(it));
            self.reached
                .extend(is_handover.then_some(Situation::Handover));
            self.reached
                .extend(consumers.contains(&instance).then_some(Situation::Return));
            consumers.push(instance);
        }
    }

    /// Takes note of an instance that was stopped only so that its results can be checked.
    pub(crate) fn stop(&mut self, instance: usize) {
        self.ended.insert(instance);
        self.note(instance, "is killed: the results are checked");
    }

    /// Takes note of an instance that has exited or was killed.
    pub(crate) fn end(&mut self, instance: usize) {
        self.ended.insert(instance);
        let has_orphan = self
            .owners
            .iter()
            .any(|(id, owner)| *owner == instance && self.conduct.is_open(id));
        self.reached.extend(has_orphan.then_some(Situation::Orphan));
        let has_survivor = self.busy.contains(&instance) && !self.busy.is_subset(&self.ended);
        self.reached
            .extend(has_survivor.then_some(Situation::Survivor));
    }

    /// Takes note of a fault that has fired.
    pub(crate) fn reach_with(&mut self, fault: &Fault) {
        let is_restoring = fault.step == Some(Step::Fetch) && fault.topic.is_some();
        self.reached
            .extend(is_restoring.then_some(Situation::InterruptedRestore));
        self.reached
            .extend((fault.kind == Kind::Takeover).then_some(Situation::Zombie));
        self.reached
            .extend(self.faulted_topic.clone().map(Situation::FaultedWrite));
    }

    fn learn(&mut self, instance: usize, request: &RecordedRequest, experiment: &Experiment) {
        match request {
            RecordedRequest::InitProducerId {
                id: Some(id),
                expected: None,
                two_phase,
                keep_prepared,
            } => {
                self.owners.insert(id.clone(), instance);
                self.two_phase.extend(two_phase.then(|| id.clone()));
                self.has_resumed |= keep_prepared;
            }
            RecordedRequest::EndTxn {
                id, commit: true, ..
            } => {
                self.has_resumed |= self.owners.get(id).is_some_and(|it| *it < instance);
            }
            RecordedRequest::Produce { batches, .. } => {
                self.busy.insert(instance);
                for batch in batches {
                    let (topic, count) = (&batch.at.0, batch.count.unsigned_abs() as usize);
                    *self.produced.entry(topic.clone()).or_default() += count;
                    if !batch.transactional {
                        *self.plain.entry(topic.clone()).or_default() += count;
                    }
                    // A sink still has work while it writes a topic that it consumes. Others may be heartbeats or metrics.
                    let is_intermediate = experiment.outputs.is_empty() && self.has_fetched(topic);
                    if is_intermediate || experiment.outputs.contains(topic) {
                        self.last_output_topic.clone_from(topic);
                        self.first_output.get_or_insert_with(Instant::now);
                        self.last_output = Some(Instant::now());
                    }
                }
            }
            RecordedRequest::Fetch {
                committed,
                partitions,
            } => {
                self.first_fetch
                    .entry(instance)
                    .or_insert_with(Instant::now);
                for (partition, offset) in partitions {
                    self.fetched.entry(partition.clone()).or_insert(*offset);
                    self.read_uncommitted
                        .extend((!committed).then(|| partition.0.clone()));
                }
            }
            RecordedRequest::TxnOffsetCommit { group, offsets, .. }
            | RecordedRequest::OffsetCommit { group, offsets } => {
                for ((topic, _), _) in offsets {
                    self.committed
                        .entry(group.clone())
                        .or_default()
                        .insert(topic.clone());
                }
            }
            RecordedRequest::OffsetFetch { groups, .. } => {
                let partitions = groups.iter().flat_map(|it| it.1.iter().flatten());
                self.assigned.extend(partitions.map(|it| it.0.clone()));
            }
            _ => {}
        }
    }
}

fn event(instance: usize, text: String) -> Event {
    Event {
        instance,
        text,
        response: None,
        is_withheld: false,
        is_fault: false,
        exchange: None,
    }
}

fn fields(request: &RecordedRequest) -> String {
    let batch = |it: &Sent| format!(" {} to {}-{}", it.count, it.at.0.escape_debug(), it.at.1);
    match request {
        RecordedRequest::EndTxn { commit: true, .. } => " commit".to_owned(),
        RecordedRequest::EndTxn { commit: false, .. } => " abort".to_owned(),
        RecordedRequest::OffsetFetch {
            require_stable: false,
            ..
        } => " without require_stable".to_owned(),
        RecordedRequest::Produce { batches, .. } if batches.iter().all(|it| it.transactional) => {
            batches.iter().map(batch).join(",")
        }
        RecordedRequest::Produce { batches, .. } => {
            batches.iter().map(batch).join(",") + " (no transaction)"
        }
        RecordedRequest::TxnOffsetCommit { offsets, .. }
        | RecordedRequest::OffsetCommit { offsets, .. } => offsets
            .iter()
            .sorted()
            .map(|((topic, partition), offset)| {
                format!(" {}-{partition}={offset}", topic.escape_debug())
            })
            .join(","),
        _ => String::new(),
    }
}
