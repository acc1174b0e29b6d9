//! What the application did in one run, as its proxies saw it.

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitStatus;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use fencepost_conformance::recording::{PartitionId, RecordedRequest};
use kafka_protocol::messages::ApiKey;

use crate::conduct::Conduct;
use crate::context::Subscriptions;
use crate::experiment::Experiment;
use crate::fault::{Fault, Kind, Step};
use crate::history::{Fact, History};
use crate::producers::Producer;
use crate::situation::Situation;
use crate::traffic::{Body, Delivered, Details, Message, lock};

#[derive(Debug, Default)]
pub(crate) struct Trace {
    pub(crate) history: History,
    /// In the order of their first requests.
    pub(crate) producers: Vec<Producer>,
    /// The version of each type of transactional request.
    pub(crate) versions: BTreeMap<Step, i16>,
    /// The partitions of each member ID whose instance is not known yet.
    assignments: BTreeMap<String, Vec<PartitionId>>,
    /// The topics of ListOffsets requests. An application need not fetch a changelog that it finds empty.
    listed: BTreeSet<String>,
    /// The offset from which each instance has last fetched each partition.
    positions: BTreeMap<(usize, PartitionId), i64>,
    /// The instance that last used each setting that only one may have at a time.
    claims: BTreeMap<String, usize>,
    /// The setting through which another instance has fenced each one.
    pub(crate) fenced: BTreeMap<usize, String>,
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
        lock(&self.shared_details).clone()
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
        let details = lock(&self.shared_details);
        let is_sent = |api| details.versions.iter().any(|it| it.0 == api as i16);
        self.has_resumed || lookups.into_iter().any(is_sent)
    }

    /// The topics that the application both writes and reads.
    pub(crate) fn state_topics(&self) -> Vec<String> {
        self.produced
            .keys()
            .filter(|it| self.has_fetched(it) || self.listed.contains(*it))
            .cloned()
            .collect()
    }

    pub(crate) fn note(&mut self, instance: usize, text: impl Into<String>) {
        self.history.add(instance, Fact::Note(text.into()));
    }

    pub(crate) fn fault(&mut self, instance: usize, text: &str) {
        self.history.add(instance, Fact::Fault(text.to_owned()));
    }

    fn claim(&mut self, instance: usize, setting: String) {
        let previous = self.claims.insert(setting.clone(), instance);
        self.fenced
            .extend(previous.filter(|it| *it != instance).zip(Some(setting)));
    }

    fn observe_membership(&mut self, message: &Message) -> Option<()> {
        let (instance, member) = (message.instance, message.frame.member()?);
        if let Some(id) = member.static_id {
            self.claim(instance, format!("group.instance.id {id:?}"));
        }
        if message.body == Body::Join(ApiKey::JoinGroup) && self.busy.contains(&instance) {
            self.history.add(instance, Fact::Rejoins);
        }
        self.assignments.extend(message.frame.assignments());
        for (instance, members) in self.details().members {
            for partitions in members
                .known
                .iter()
                .filter_map(|it| self.assignments.remove(&it.id))
            {
                self.history.add(instance, Fact::Assigned(partitions));
            }
        }
        Some(())
    }

    fn observe_producer(&mut self, message: &Message) -> Option<()> {
        let (id, step) = (message.transactional_id()?, message.step()?);
        self.versions.insert(step, message.frame.version()?);
        if self.producers.iter().all(|it| it.id != *id) {
            self.producers.push(Producer {
                id: id.clone(),
                ..Producer::default()
            });
        }
        let producer = self.producers.iter_mut().find(|it| it.id == *id)?;
        producer
            .topics
            .extend(message.batches().iter().map(|it| it.at.0.clone()));
        producer.commits += usize::from(step == Step::EndTxn);
        Some(())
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
                .for_each(|it| self.deliver(message, it, experiment));
        }
        self.observe_membership(message);
        self.observe_producer(message);
        match &message.body {
            Body::Join(_) => self.has_joined = true,
            Body::OtherRequest => {
                let (all, is_stable) = message.frame.listed()?;
                self.listed.extend(all.iter().map(|it| it.0.clone()));
                self.history.add(instance, Fact::Listed(all, is_stable));
            }
            Body::Request(request) => {
                self.learn(instance, request, experiment);
                let step = message.step();
                step.inspect(|it| *self.steps.entry(*it).or_default() += 1);
                let name = step.map(|it| format!("{it:?}"));
                let name = name.or(message.is_offset_fetch().then(|| "OffsetFetch".to_owned()))?;
                self.history.add_request(name, request, message);
            }
            Body::Delivery(_) if message.delivers(&experiment.inputs) => {
                *self.steps.entry(Step::Fetch).or_default() += 1;
                self.busy.insert(instance);
                self.first_delivery.get_or_insert_with(Instant::now);
                self.last_delivery = Some(Instant::now());
            }
            Body::Delivery(_) => {}
            Body::Response(code, _) => {
                let request = self.history.complete(message)?.request.clone();
                self.conduct.observe(instance, &request, *code);
                self.reached.extend(
                    self.conduct
                        .continued_after_abort
                        .then_some(Situation::AfterAbort),
                );
                return (*code == 0).then_some(request);
            }
        }
        None
    }

    fn deliver(&mut self, response: &Message, batches: &Delivered, experiment: &Experiment) {
        let (instance, mut wanted) = (response.instance, batches.clone());
        // The first batch may start before the requested offset.
        let position = self.positions.get(&(instance, batches.partition.clone()));
        wanted.first_offset = *position
            .filter(|it| **it < batches.next_offset)
            .unwrap_or(&batches.first_offset);
        self.history
            .add_at(response.arrived, instance, Fact::Fetched(wanted));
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
                self.claim(instance, format!("transactional.id {id:?}"));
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
                    self.positions
                        .insert((instance, partition.clone()), *offset);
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
