//! The broker of one run, with its input and output topics.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use fencepost::batch::{NewBatch, NewRecord};
use fencepost::types::{IsolationLevel, Offset};
use fencepost_broker::node::timestamp;
use fencepost_broker::testing::{self, Control};
use fencepost_broker::{Broker, Settings};
use fencepost_conformance::recording::PartitionId;
use fencepost_wire::{Connection, ErrorCode, TopicPartition};
use itertools::Itertools;
use tempfile::TempDir;

use crate::compare::Output;
use crate::config::Setup;
use crate::error::{Error, Result};

/// The input arrives in this many waves, so that there are transactions before, during and after the fault.
const WAVES: usize = 4;
const TIMEOUT: Duration = Duration::from_secs(60);
const PRODUCE_VERSION: i16 = 9;
/// Well below `message.max.bytes`.
const BATCH_BYTES: usize = 256 << 10;

const SETTINGS: [&str; 8] = [
    "listeners=127.0.0.1:0",
    "accept.any.replication.factor=true",
    "group.initial.rebalance.delay.ms=0",
    "group.consumer.assignment.interval.ms=0",
    "group.consumer.heartbeat.interval.ms=200",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    // Output may have any timestamp, and must not expire before it is compared.
    "log.retention.ms=-1",
];

/// The records of each partition.
type Wave = HashMap<i32, Vec<NewRecord>>;

/// How far a group has come.
#[derive(Debug, Default)]
pub(crate) struct Position {
    /// The sum of its committed offsets.
    pub(crate) committed: i64,
    /// The number of records after the committed offset, for each partition that has any.
    pub(crate) lag: BTreeMap<PartitionId, usize>,
}

pub(crate) struct Cluster<'a> {
    setup: Setup<'a>,
    settings: Settings,
    pub(crate) control: Control,
    connection: Connection,
    broker: Option<Broker>,
    waves: VecDeque<Wave>,
    waves_fed: usize,
    _data: TempDir,
}

impl<'a> Cluster<'a> {
    pub(crate) fn start(setup: Setup<'a>, directory: &Path) -> Result<Self> {
        let config = setup.config;
        let data = TempDir::with_prefix_in("broker-", directory)?;
        let mut settings = Settings::default();
        settings.default_partitions = setup.partitions;
        for pair in SETTINGS
            .into_iter()
            .chain(config.broker_settings.iter().map(String::as_str))
        {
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
        for topic in config.outputs.iter().chain([&config.input]) {
            let created = control.create_topic(topic, setup.partitions);
            created.map_err(|error| {
                Error::Setup(format!("cannot create the topic {topic:?}: {error}"))
            })?;
        }
        // The first InitProducerId is rejected while producer IDs are allocated, which would cost the application a backoff.
        control.producer("fencepost-upstream")?;
        Ok(Self {
            setup,
            settings,
            control,
            connection: Connection::open(broker.address(), TIMEOUT)?,
            broker: Some(broker),
            waves: waves(setup),
            waves_fed: 0,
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

    pub(crate) fn waves_fed(&self) -> usize {
        self.waves_fed
    }

    pub(crate) fn waves_left(&self) -> usize {
        self.waves.len()
    }

    /// Writes the next wave of input.
    pub(crate) fn feed(&mut self) -> Result<()> {
        for (partition, records) in self.waves.pop_front().unwrap_or_default() {
            let partition = TopicPartition::new(&self.setup.config.input, partition);
            for records in batches(records) {
                let batch = NewBatch {
                    base_offset: Offset::ZERO,
                    leader_epoch: None,
                    producer: None,
                    is_transactional: false,
                    is_control: false,
                    records,
                };
                let bytes = batch.write().map_err(testing::Error::from)?.bytes().clone();
                let error = self
                    .connection
                    .produce_bytes(PRODUCE_VERSION, None, &partition, bytes)?
                    .error;
                if error != ErrorCode::NONE {
                    return Err(Error::Setup(format!(
                        "the broker rejects the input: {error}"
                    )));
                }
            }
        }
        self.waves_fed += 1;
        Ok(())
    }

    /// Writes the next wave in a transaction that aborts. These records are valid input, so the application cannot filter them out.
    pub(crate) fn feed_aborted(&mut self) -> Result<()> {
        let mut upstream = self.control.producer("fencepost-upstream")?;
        upstream.begin()?;
        for (partition, records) in self.waves.front().cloned().unwrap_or_default() {
            for records in batches(records) {
                upstream.send_records(&self.setup.config.input, partition, records)?;
            }
        }
        Ok(upstream.abort()?)
    }

    pub(crate) fn position(
        &mut self,
        group: &str,
        partitions: &BTreeSet<PartitionId>,
    ) -> Result<Position> {
        let offsets = self.connection.offset_fetch_all(group, false)?;
        let mut position = Position::default();
        for (topic, index) in partitions {
            let partition = TopicPartition::new(topic, *index);
            let committed = offsets.iter().find(|it| it.0 == partition);
            let committed = committed
                .and_then(|it| Offset::from_wire(it.1.offset))
                .unwrap_or(Offset::ZERO);
            position.committed = position.committed.saturating_add(committed.get());
            // The end offset would not do: markers and aborted records may follow the last record.
            match self
                .control
                .records((topic, *index), committed, IsolationLevel::ReadCommitted)
            {
                Ok(rest) if !rest.is_empty() => {
                    _ = position.lag.insert((topic.clone(), *index), rest.len())
                }
                // The topic does not exist yet, or the offset is past its end.
                Ok(_) | Err(testing::Error::Refused(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(position)
    }

    pub(crate) fn has_open_transaction(&mut self) -> Result<bool> {
        let (_, open) = self.connection.list_transactions(&["Ongoing"], &[], -1)?;
        Ok(!open.is_empty())
    }

    pub(crate) fn output(&mut self, isolation: IsolationLevel) -> Result<Vec<Output>> {
        let mut output = Vec::new();
        for topic in &self.setup.config.outputs {
            // The application may have added partitions.
            for leader in self.connection.leaders(topic)?.1 {
                let records =
                    self.control
                        .records((topic, leader.partition), Offset::ZERO, isolation)?;
                output.extend(records.into_iter().map(|it| Output {
                    topic: topic.clone(),
                    key: it.key,
                    value: it.value,
                }));
            }
        }
        Ok(output)
    }
}

/// Keys are assigned to partitions in turn, so that every wave reaches every partition if the keys allow it.
fn waves(setup: Setup<'_>) -> VecDeque<Wave> {
    let records = &setup.config.records;
    let keys = records.iter().map(|it| &it.key).unique();
    let partitions: HashMap<_, _> = keys.zip((0..setup.partitions).cycle()).collect();
    let mut waves = vec![Wave::new(); WAVES];
    for (index, it) in records.iter().enumerate() {
        let record = NewRecord::new(
            timestamp(setup.event_time),
            Some(it.key.clone()),
            Some(it.value.clone()),
        );
        waves[index * WAVES / records.len()]
            .entry(partitions[&it.key])
            .or_default()
            .push(record);
    }
    waves.into_iter().filter(|it| !it.is_empty()).collect()
}

fn batches(records: Vec<NewRecord>) -> Vec<Vec<NewRecord>> {
    const RECORD_OVERHEAD: usize = 32;
    let sizes = records.iter().map(|it| {
        it.key
            .iter()
            .chain(&it.value)
            .map(|it| it.len())
            .sum::<usize>()
    });
    let count = BATCH_BYTES / (sizes.max().unwrap_or(0) + RECORD_OVERHEAD);
    records.chunks(count.max(1)).map(<[_]>::to_vec).collect()
}
