//! What the workload's clients share, and how each of them routes and retries a request.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use fencepost::batch::Compression;
use fencepost_client::{ErrorCode, Router, TopicPartition, WireError};
use fencepost_storage::Random;
use kafka_protocol::ResponseError::{self, *};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{ApiKey, MetadataRequest, TopicName};
use uuid::Uuid;

use super::additions::Addition;
use super::batches::CODECS;
use super::history::{Entry, FIRST_ORDINARY_VALUE, Fact, History, PARTITIONS, Subject};
use crate::suite::context::{
    MAX_DISCONNECTS, Outcome, Stop, TestContext, is_busy, is_one_of, is_retriable,
};
use crate::suite::steps::setup;

/// A producer recovers by an epoch bump or an abort.
const RECOVERABLE: [ResponseError; 2] = [UnknownProducerId, TransactionAbortable];
pub(super) const BACKOFF: Duration = Duration::from_millis(20);

/// The resources and limits of one run.
pub(super) struct Run {
    seed: u64,
    pub partitions: Vec<TopicPartition>,
    /// Empty if the broker lacks the APIs for transactional offsets.
    pub groups: Vec<String>,
    pub codecs: Vec<Compression>,
    /// For the retries of one request.
    pub retry_limit: Duration,
    /// How long a consumer may stay blocked after the last request.
    pub hang_limit: Duration,
    pub history: History,
    /// The first response that a real client would not have survived, or that has lost a part of a committed offset.
    pub difference: OnceLock<String>,
    numbers: AtomicU64,
}

impl Run {
    /// Creates the topics, and registers them and the groups for cleanup.
    pub(super) fn create(s: &mut TestContext, seed: u64) -> Result<Self, Stop> {
        let mut topics = vec![s.topics.name().to_owned()];
        for suffix in ["b", "c"] {
            let name = format!("{}-{suffix}", s.topics.name());
            s.topics.add(name.clone(), false);
            setup::create_named_topic(s, &name, &[])?;
            topics.push(name);
        }
        let partition = |index: usize| TopicPartition::new(&topics[index / 2], index as i32 % 2);
        let supports = |key, versions| !s.features.supported(key, versions).is_empty();
        let mut codecs = CODECS.to_vec();
        // Only Fetch v10 and later can return zstd.
        if !supports(ApiKey::Fetch, 10..=12) {
            codecs.retain(|codec| *codec != Compression::Zstd);
        }
        if supports(ApiKey::OffsetFetch, 7..=7)
            && supports(ApiKey::AddOffsetsToTxn, 0..=3)
            && supports(ApiKey::TxnOffsetCommit, 2..=4)
        {
            s.group.others = vec![s.group.id() + "-0", s.group.id() + "-1"];
        }
        Ok(Self {
            seed,
            partitions: (0..PARTITIONS).map(partition).collect(),
            groups: s.group.others.clone(),
            codecs,
            retry_limit: s.outcome_limit,
            hang_limit: s.hang_limit(),
            history: History::default(),
            difference: OnceLock::new(),
            numbers: AtomicU64::new(FIRST_ORDINARY_VALUE),
        })
    }

    /// Numbers above all earlier ones, for transactions, records and committed offsets.
    pub(super) fn numbers(&self, count: u64) -> Range<u64> {
        let first = self.numbers.fetch_add(count, Relaxed);
        first..first + count
    }

    /// The index of a partition that a response names.
    pub(super) fn index(&self, topic: &str, partition: i32) -> Option<usize> {
        let wanted = TopicPartition::new(topic, partition);
        self.partitions.iter().position(|known| *known == wanted)
    }

    /// Arranges partitions by topic, each with its index and its number within the topic.
    pub(super) fn by_topic(&self, partitions: &[usize]) -> BTreeMap<TopicName, Vec<(usize, i32)>> {
        let mut topics = BTreeMap::<_, Vec<_>>::new();
        for &index in partitions {
            let TopicPartition { topic, partition } = &self.partitions[index];
            let name = TopicName(topic.clone().into());
            topics.entry(name).or_default().push((index, *partition));
        }
        topics
    }
}

/// A client with its own connections and random numbers.
pub(super) struct Client<'a> {
    pub run: &'a Run,
    pub number: u32,
    /// The number of its current transaction or, without transactions, of its requests in flight.
    pub txn: u64,
    /// From this time on the broker may reject its requests, as after a transaction's timeout.
    pub valid_until: Option<Instant>,
    pub random: Random,
    pub router: Router,
    /// These accompany the next Produce request to their coordinator, or wait for [`Self::complete_additions`].
    pub additions: Vec<Addition>,
    /// The broker ID of each partition's leader, once it has been looked up.
    leaders: BTreeMap<usize, i32>,
    /// The topics' IDs, as far as the broker has reported them.
    topic_ids: BTreeMap<TopicName, Uuid>,
}

impl<'a> Client<'a> {
    pub(super) fn new(s: &TestContext, run: &'a Run, number: u32) -> Self {
        Self {
            run,
            number,
            txn: 0,
            valid_until: None,
            random: Random::new(Random::new(run.seed).number() ^ u64::from(number)),
            router: s.router.fork(s.router.timeout()),
            additions: Vec::new(),
            leaders: BTreeMap::new(),
            topic_ids: BTreeMap::new(),
        }
    }

    pub(super) fn record(&self, subject: Subject, fact: Fact, text: String) {
        self.run.history.record(Entry {
            client: self.number,
            txn: self.txn,
            subject,
            fact,
            text,
        });
    }

    /// Fails the run if the request was valid, and a client cannot recover from the error.
    pub(super) fn check_rejection(&self, request: &str, error: ErrorCode) {
        let is_valid = self.valid_until.is_none_or(|end| Instant::now() < end);
        if is_valid && !is_retriable(error) && !is_one_of(error, &RECOVERABLE) {
            let text = format!("a valid {request} fails with {error}, which is fatal");
            self.run.difference.get_or_init(|| text);
        }
    }

    /// Ends an operation with an error that is not retriable.
    pub(super) fn rejected(&self, request: &str, error: ErrorCode) -> Stop {
        self.check_rejection(request, error);
        Stop::Wrong(format!("{request}: {error}"))
    }

    /// Whether Metadata has returned every topic's ID.
    pub(super) fn has_topic_ids(&self) -> bool {
        self.topic_ids.len() == PARTITIONS / 2
    }

    /// A topic's ID, which is nil if it is unknown.
    pub(super) fn topic_id(&self, name: &TopicName) -> Uuid {
        self.topic_ids.get(name).copied().unwrap_or_default()
    }

    /// The topic that a response identifies by its name or, in later versions, by its ID.
    pub(super) fn topic_name(&self, name: TopicName, id: Uuid) -> TopicName {
        let known = self.topic_ids.iter().find(|(_, known)| **known == id);
        known.map_or(name, |(name, _)| name.clone())
    }

    /// Divides the partitions into one list per leader.
    pub(super) fn by_leader(
        &mut self,
        partitions: impl Iterator<Item = usize>,
    ) -> Result<Vec<Vec<usize>>, WireError> {
        if self.leaders.len() < PARTITIONS {
            self.refresh_metadata()?;
        }
        let mut lists = BTreeMap::<_, Vec<_>>::new();
        for index in partitions {
            lists
                .entry(self.leaders.get(&index))
                .or_default()
                .push(index);
        }
        Ok(lists.into_values().collect())
    }

    /// Looks up all topics in one request.
    fn refresh_metadata(&mut self) -> Result<(), WireError> {
        let names = self.run.by_topic(&Vec::from_iter(0..PARTITIONS));
        let topic = |name| MetadataRequestTopic::default().with_name(Some(name));
        let request = MetadataRequest::default()
            .with_topics(Some(names.into_keys().map(topic).collect()))
            .with_allow_auto_topic_creation(false);
        for topic in self.router.any()?.call_within(4..=12, &request)?.topics {
            let name = topic.name.unwrap_or_default();
            for partition in &topic.partitions {
                if let Some(index) = self.run.index(&name, partition.partition_index) {
                    self.leaders.insert(index, partition.leader_id.0);
                }
            }
            if !topic.topic_id.is_nil() {
                self.topic_ids.insert(name, topic.topic_id);
            }
        }
        Ok(())
    }

    /// Sends each addition once, without waiting for the previous responses, and completes them. They must have one coordinator.
    pub(super) fn pipeline_additions(&mut self) -> Outcome {
        let mut additions = std::mem::take(&mut self.additions);
        let Some(api) = additions.first().map(Addition::api) else {
            return Ok(());
        };
        self.retry(api, |client| {
            if !additions[0].is_sent() {
                let broker = client.router.coordinator(additions[0].coordinator())?;
                additions.iter_mut().try_for_each(|it| it.put(broker))?;
                for addition in &mut additions {
                    addition.take(broker)?;
                }
            }
            Ok(ErrorCode::NONE)
        })?;
        self.additions = additions;
        self.complete_additions()
    }

    /// Sends the additions that are not acknowledged yet, one at a time. To repeat the others would repair a lost one.
    pub(super) fn complete_additions(&mut self) -> Outcome {
        for mut addition in std::mem::take(&mut self.additions) {
            let api = addition.api();
            match addition.error {
                Some(ErrorCode::NONE) => continue,
                Some(error) if !is_retriable(error) => return Err(self.rejected(api, error)),
                Some(_) | None => {}
            }
            self.retry(api, |client| {
                let broker = client.router.coordinator(addition.coordinator())?;
                addition.put(broker)?;
                addition.take(broker)
            })?;
        }
        Ok(())
    }

    /// Repeats `send` after retriable errors and closed connections. Any other error is [`Stop::Wrong`].
    ///
    /// A request that gets no response in time is not repeated. Under TV1, it could arrive during the next transaction, and a slow
    /// broker would be accused of the protocol's defect.
    pub(super) fn retry(
        &mut self,
        api: &str,
        mut send: impl FnMut(&mut Self) -> Result<ErrorCode, WireError>,
    ) -> Result<(), Stop> {
        self.router
            .set_deadline(Instant::now() + self.run.retry_limit);
        let mut disconnects = 0;
        loop {
            let error = match send(self).map_err(Stop::from) {
                Ok(ErrorCode::NONE) => return Ok(()),
                Ok(error) if is_retriable(error) => error,
                Ok(error) => return Err(self.rejected(api, error)),
                Err(Stop::ResponseFailure(failure))
                    if failure.is_malformed() && disconnects < MAX_DISCONNECTS =>
                {
                    disconnects += 1;
                    ErrorCode::NETWORK_EXCEPTION
                }
                Err(stop) => return Err(Stop::Unclear(format!("{api}: {}", stop.reason()))),
            };
            if !is_busy(error) {
                self.router.reset();
                self.leaders.clear();
            }
            if !self.router.pause(BACKOFF) {
                return Err(Stop::Unclear(format!("{api} keeps returning {error}")));
            }
        }
    }
}
