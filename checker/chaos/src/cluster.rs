//! The broker of one run, with its input and output topics.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use fencepost::batch::{NewBatch, NewHeader, NewRecord, scan};
use fencepost::types::{IsolationLevel, Offset};
use fencepost_broker::protocol::compression::decompress;
use fencepost_broker::testing::{self, Control};
use fencepost_broker::{Broker, Settings};
use fencepost_client::{
    Connection, ErrorCode, GroupMember, InitProducerId, Marker, Producer, TopicPartition,
    TransactionResult,
};
use fencepost_conformance::recording::PartitionId;
use kafka_protocol::messages::{ApiKey, ConsumerGroupHeartbeatRequest, GroupId};
use tempfile::TempDir;

use crate::compare::Output;
use crate::error::{Error, Result};
use crate::experiment::Experiment;
use crate::frame::Member;

const TIMEOUT: Duration = Duration::from_secs(60);
const PRODUCE_VERSION: i16 = 9;
/// Well below `message.max.bytes`.
const BATCH_BYTES: usize = 256 << 10;
const UPSTREAM: &str = "fencepost-upstream";

const SETTINGS: [&str; 9] = [
    "listeners=127.0.0.1:0",
    "accept.any.replication.factor=true",
    "group.initial.rebalance.delay.ms=0",
    "group.consumer.assignment.interval.ms=0",
    "group.consumer.heartbeat.interval.ms=200",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    // Output may have any timestamp, and must not expire before it is compared.
    "log.retention.ms=-1",
    // The verdict must hold on Kafka, which applies a late request.
    "transaction.connection.fence.enable=false",
];

pub(crate) struct Cluster {
    settings: Settings,
    pub(crate) control: Control,
    connection: Connection,
    broker: Option<Broker>,
    _data: TempDir,
}

impl Cluster {
    pub(crate) fn start(
        experiment: &Experiment,
        partitions: i32,
        directory: &Path,
    ) -> Result<Self> {
        let data = TempDir::with_prefix_in("broker-", directory)?;
        let mut settings = Settings::default();
        settings.default_partitions = partitions;
        let overrides = experiment.broker_settings.iter().map(String::as_str);
        for pair in SETTINGS.into_iter().chain(overrides) {
            settings
                .set_pair(pair, "--set")
                .map_err(|error| Error::Setup(error.to_string()))?;
        }
        settings.data_dir = Some(data.path().to_owned());
        settings.is_scratch = true;
        let broker = Broker::start(&settings)?;
        // A restart reuses the port.
        settings.listen = broker.address();
        let control = Control::of(&broker);
        let named = experiment.outputs.iter().chain(&experiment.inputs);
        let further = experiment.topics.iter().map(|(name, count)| (name, *count));
        for (topic, count) in named.map(|it| (it, None)).chain(further) {
            let partitions = count.unwrap_or(partitions);
            control.create_topic(topic, partitions).map_err(|error| {
                Error::Setup(format!("cannot create the topic {topic:?}: {error}"))
            })?;
        }
        // The first InitProducerId is rejected while producer IDs are allocated, which would cost the application a backoff.
        control.producer(UPSTREAM)?;
        Ok(Self {
            settings,
            control,
            connection: Connection::open(broker.address(), TIMEOUT)?,
            broker: Some(broker),
            _data: data,
        })
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.settings.listen
    }

    pub(crate) fn restart(&mut self) -> Result<()> {
        self.broker = None;
        self.control = Control::of(self.broker.insert(Broker::start(&self.settings)?));
        self.connection = Connection::open(self.address(), TIMEOUT)?;
        Ok(())
    }

    /// Writes records without a transaction, and returns the offset after them.
    pub(crate) fn produce(
        &mut self,
        partition: &PartitionId,
        records: &[NewRecord],
    ) -> Result<i64> {
        let mut end = 0;
        for records in batches(records) {
            let batch = NewBatch {
                base_offset: Offset::ZERO,
                leader_epoch: None,
                producer: None,
                is_transactional: false,
                is_control: false,
                records: records.to_vec(),
            };
            let bytes = batch.write().map_err(testing::Error::from)?.bytes().clone();
            let response =
                self.connection
                    .produce_bytes(PRODUCE_VERSION, None, &wire(partition), bytes)?;
            accepted("the input", response.error)?;
            end = response.base_offset + records.len() as i64;
        }
        Ok(end)
    }

    /// Writes records in one transaction, which aborts.
    pub(crate) fn produce_aborted(
        &mut self,
        records: &[(&PartitionId, Vec<NewRecord>)],
    ) -> Result<()> {
        let mut upstream = self.control.producer(UPSTREAM)?;
        upstream.begin()?;
        for ((topic, partition), records) in records {
            for records in batches(records) {
                upstream.send_records(topic, *partition, records.to_vec())?;
            }
        }
        upstream.abort()?;
        // InitProducerId succeeds only once the markers have taken their offsets.
        Ok(self.control.producer(UPSTREAM).map(drop)?)
    }

    /// Fills offsets with markers, which no consumer returns at either isolation level.
    pub(crate) fn skip_offsets(&mut self, partition: &PartitionId, count: usize) -> Result<()> {
        let marker = Marker {
            producer: Producer {
                id: i64::MAX,
                epoch: 0,
            },
            result: TransactionResult::Abort,
            coordinator_epoch: 0,
            transaction_version: 0,
            partition: wire(partition),
        };
        (0..count)
            .try_for_each(|_| accepted("a marker", self.connection.write_txn_markers(1, &marker)?))
    }

    /// Commits offset 0 for a group without members.
    pub(crate) fn commit_start(&mut self, group: &str, topic: &str) -> Result<()> {
        for partition in self.partitions(topic)? {
            let member = GroupMember::unknown();
            accepted(
                "an offset",
                self.connection
                    .offset_commit(group, &member, &wire(&partition), 0)?,
            )?;
        }
        Ok(())
    }

    /// Each partition's committed offset, and the number of records from it on.
    pub(crate) fn positions(
        &mut self,
        group: &str,
        topic: &str,
    ) -> Result<Vec<(PartitionId, i64, usize)>> {
        let offsets = self.connection.offset_fetch_all(group, false)?;
        let mut positions = Vec::new();
        for partition in self.partitions(topic)? {
            let committed = offsets.iter().find(|it| it.0 == wire(&partition));
            let committed = committed.and_then(|it| Offset::from_wire(it.1.offset));
            let committed = committed.unwrap_or(Offset::ZERO);
            // The end offset would not do: markers and aborted records may follow the last record.
            let lag = match self.control.records(
                (topic, partition.1),
                committed,
                IsolationLevel::ReadCommitted,
            ) {
                Ok(rest) => rest.len(),
                // The offset is outside the log.
                Err(testing::Error::Refused(_)) => 0,
                Err(error) => return Err(error.into()),
            };
            positions.push((partition, committed.get(), lag));
        }
        Ok(positions)
    }

    /// The transactional IDs with an open transaction.
    pub(crate) fn open_transactions(&mut self) -> Result<Vec<String>> {
        let (_, open) = self.connection.list_transactions(&["Ongoing"], &[], -1)?;
        Ok(open.into_iter().map(|it| it.transactional_id).collect())
    }

    /// Aborts one open transaction and fences its producer, as its timeout would.
    pub(crate) fn abort_transaction(&mut self, id: &str) -> Result<()> {
        // The response is CONCURRENT_TRANSACTIONS, and the abort goes on without a retry.
        self.connection
            .init_producer_id(4, InitProducerId::plain(id))?;
        Ok(())
    }

    /// Removes one member from its group, as its session timeout would. It may have left already.
    pub(crate) fn evict(&mut self, member: &Member) -> Result<()> {
        if member.is_classic {
            let mut leaving = GroupMember::unknown();
            leaving.member_id.clone_from(&member.id);
            self.connection.leave_group(&member.group, &leaving)?;
        } else {
            let leave = ConsumerGroupHeartbeatRequest::default()
                .with_group_id(GroupId(member.group.clone().into()))
                .with_member_id(member.id.clone().into())
                .with_member_epoch(-1);
            self.connection.call_unvalidated(0, &leave)?;
        }
        Ok(())
    }

    pub(crate) fn read(
        &mut self,
        topics: &[String],
        isolation: IsolationLevel,
    ) -> Result<Vec<Output>> {
        let mut output = Vec::new();
        for topic in topics {
            for (_, partition) in self.partitions(topic)? {
                let records = self
                    .control
                    .records((topic, partition), Offset::ZERO, isolation)?;
                output.extend(records.into_iter().map(|it| Output {
                    topic: topic.clone(),
                    key: it.key,
                    value: it.value,
                }));
            }
        }
        Ok(output)
    }

    /// A partition's committed records, with their headers and timestamps.
    pub(crate) fn read_whole(&mut self, partition: &PartitionId) -> Result<Vec<NewRecord>> {
        let committed = self.control.records(
            (&partition.0, partition.1),
            Offset::ZERO,
            IsolationLevel::ReadCommitted,
        )?;
        let mut wanted: BTreeSet<_> = committed.iter().map(|it| it.offset).collect();
        let mut found = Vec::new();
        while let Some(offset) = wanted.first().copied() {
            let (error, log) = self
                .connection
                .fetch_log(&wire(partition), offset, 16 << 20)?;
            accepted("a fetch", error)?;
            for batch in scan(log).batches {
                let records = batch.open(&decompress).map_err(testing::Error::from)?;
                for record in records.iter() {
                    let record = record.map_err(testing::Error::from)?;
                    if wanted.remove(&record.offset.get()) {
                        let headers = record.headers.map(|it| NewHeader {
                            key: Bytes::copy_from_slice(it.key),
                            value: it.value.map(Bytes::copy_from_slice),
                        });
                        found.push(NewRecord {
                            timestamp: record.timestamp,
                            key: record.key.map(Bytes::copy_from_slice),
                            value: record.value.map(Bytes::copy_from_slice),
                            headers: headers.collect(),
                        });
                    }
                }
            }
            // Compaction may have removed it meanwhile.
            wanted.remove(&offset);
        }
        Ok(found)
    }

    /// The topics, without the broker's own.
    pub(crate) fn topics(&mut self) -> Result<Vec<String>> {
        let mut topics = self.connection.list_topics()?;
        topics.retain(|it| !it.starts_with("__"));
        Ok(topics)
    }

    /// The current partitions: the application may have added some. A topic that does not exist has none.
    pub(crate) fn partitions(&mut self, topic: &str) -> Result<Vec<PartitionId>> {
        let leaders = self.connection.leaders(topic)?.1.into_iter();
        Ok(leaders.map(|it| (topic.to_owned(), it.partition)).collect())
    }

    /// Describes those of the API keys and versions that the broker does not serve.
    pub(crate) fn unsupported(&mut self, versions: &BTreeSet<(i16, i16)>) -> Result<Vec<String>> {
        let served = self.connection.api_versions()?.apis;
        let describe = |&(key, version): &(i16, i16)| {
            let api = ApiKey::try_from(key).ok();
            let name = api.map_or_else(|| format!("API {key}"), |it| format!("{it:?}"));
            let Some(served) = served.get(&key) else {
                return Some(format!("{name}, which the broker does not support"));
            };
            // Like Kafka, the broker advertises versions of Produce that it rejects (KAFKA-18659).
            let min = if api == Some(ApiKey::Produce) {
                3
            } else {
                served.min
            };
            let max = served.max;
            // A client finds the version of ApiVersions by trying.
            (api != Some(ApiKey::ApiVersions) && !(min..=max).contains(&version)).then(|| {
                format!("{name} v{version}, but the broker supports only v{min} to v{max}")
            })
        };
        Ok(versions.iter().filter_map(describe).collect())
    }
}

fn wire((topic, partition): &PartitionId) -> TopicPartition {
    TopicPartition::new(topic, *partition)
}

fn accepted(what: &str, error: ErrorCode) -> Result<()> {
    match error {
        ErrorCode::NONE => Ok(()),
        _ => Err(Error::Setup(format!("the broker rejects {what}: {error}"))),
    }
}

fn batches(records: &[NewRecord]) -> impl Iterator<Item = &[NewRecord]> {
    const RECORD_OVERHEAD: usize = 32;
    let size = |record: &NewRecord| {
        let headers = record
            .headers
            .iter()
            .flat_map(|it| it.value.iter().chain([&it.key]));
        let fields = record.key.iter().chain(&record.value).chain(headers);
        fields.map(Bytes::len).sum::<usize>()
    };
    let largest = records.iter().map(size).max().unwrap_or(0);
    records.chunks((BATCH_BYTES / (largest + RECORD_OVERHEAD)).max(1))
}
