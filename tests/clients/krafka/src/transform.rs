//! Two members of a group copy a topic, and the second joins in the middle: each record is copied once.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

use krafka::Record;
use krafka::consumer::IsolationLevel::ReadCommitted;
use krafka::consumer::{AutoOffsetReset, Consumer, ConsumerRecord, GroupProtocol};
use krafka::producer::{Producer, TopicPartitionOffset, TransactionalProducer};
use tokio::task::JoinHandle;
use tokio::time::sleep;

use crate::Outcome;
use crate::cluster::{Cluster, End, same, take, transaction};

const INPUT_PARTITIONS: i32 = 4;
/// The number of copied records that shows that a member has partitions.
const SHARE: usize = 20;

/// State shared between a member and the test.
#[derive(Default)]
struct Shared {
    copied: AtomicUsize,
    stops: AtomicBool,
}

struct Member {
    shared: Arc<Shared>,
    task: JoinHandle<Outcome>,
}

impl Member {
    async fn begin(
        cluster: &Cluster,
        protocol: GroupProtocol,
        name: &str,
        (input, output): (&str, &str),
    ) -> Outcome<Self> {
        // A JoinGroup waits for the other members and blocks its connection, which would hold up their heartbeats.
        let cluster = cluster.apart().await?;
        let consumer = cluster
            .kafka
            .consumer(cluster.own(&format!("{protocol:?}-copiers")));
        let consumer = consumer
            .auto_offset_reset(AutoOffsetReset::Earliest)
            .isolation_level(ReadCommitted)
            .enable_auto_commit(false)
            .group_protocol(protocol)
            .heartbeat_interval(Duration::from_millis(200))
            .build()
            .await?;
        consumer.subscribe([input]).await?;
        let producer = cluster.producer(&format!("{protocol:?}-{name}")).await?;
        let shared = Arc::new(Shared::default());
        let task = tokio::spawn(copy(
            consumer,
            producer,
            output.to_owned(),
            Arc::clone(&shared),
        ));
        Ok(Self { shared, task })
    }

    /// How many records it has copied in committed transactions.
    fn count(&self) -> Outcome<usize> {
        match self.task.is_finished() {
            true => Err("a member has exited".into()),
            false => Ok(self.shared.copied.load(SeqCst)),
        }
    }

    async fn end(self) -> Outcome {
        self.shared.stops.store(true, SeqCst);
        self.task.await?
    }
}

async fn copy(
    consumer: Consumer,
    producer: TransactionalProducer,
    output: String,
    shared: Arc<Shared>,
) -> Outcome {
    while !shared.stops.load(SeqCst) {
        let records = consumer.poll(Duration::from_millis(50)).await?;
        if records.is_empty() {
            continue;
        }
        producer.begin()?;
        let copied = match copy_batch(&consumer, &producer, &output, &records).await {
            Ok(()) => producer.commit().await,
            refused => refused,
        };
        match copied {
            Ok(()) => {
                shared.copied.fetch_add(records.len(), SeqCst);
            }
            // A rebalance intervened: the partitions' new owner copies these records.
            Err(_) => {
                producer.abort().await?;
                go_back(&consumer, &records).await?;
            }
        }
    }
    consumer.close().await?;
    Ok(producer.close().await?)
}

async fn copy_batch(
    consumer: &Consumer,
    producer: &TransactionalProducer,
    output: &str,
    records: &[ConsumerRecord],
) -> krafka::Result<()> {
    let mut offsets = BTreeMap::new();
    for record in records {
        let value = format!("copy of {}", record.value_str().unwrap_or_default());
        let _ = producer.send(Record::new(output, value)).await?;
        offsets.insert(record.partition, record.offset + 1);
    }
    let topic = &*records[0].topic;
    let offsets: Vec<_> = offsets
        .into_iter()
        .map(|(partition, next)| TopicPartitionOffset::new(topic, partition, next))
        .collect();
    let Some(member) = consumer.group_metadata().await else {
        return Err(krafka::KrafkaError::transaction_abortable(
            "no member of the group",
        ));
    };
    producer.send_offsets(&offsets, &member).await
}

/// Rewinds to the start of an aborted batch, on the partitions that this member still owns.
async fn go_back(consumer: &Consumer, records: &[ConsumerRecord]) -> Outcome {
    let mut first = BTreeMap::new();
    for record in records {
        first.entry(record.partition).or_insert(record.offset);
    }
    let topic = &*records[0].topic;
    let assigned = consumer
        .assignment()
        .await
        .remove(topic)
        .unwrap_or_default();
    for (partition, offset) in first {
        if assigned.contains(&partition) {
            consumer.seek(topic, partition, offset).await?;
        }
    }
    Ok(())
}

/// Produces input until the condition holds.
async fn feed(
    plain: &Producer,
    input: &str,
    sent: &mut usize,
    mut is_enough: impl FnMut() -> Outcome<bool>,
) -> Outcome {
    while !is_enough()? {
        let partition = i32::try_from(*sent)? % INPUT_PARTITIONS;
        let _ = plain
            .send(Record::new(input, format!("{sent:06}")).partition(partition))
            .await?;
        *sent += 1;
        sleep(Duration::from_millis(5)).await;
    }
    Ok(())
}

/// With KIP-848, the broker assigns the partitions.
pub async fn transform(cluster: &Cluster, protocol: GroupProtocol) -> Outcome {
    let named = |name| format!("{protocol:?}-{name}");
    let input = cluster.topic(&named("input"), INPUT_PARTITIONS).await?;
    let output = cluster.topic(&named("output"), 1).await?;
    let (plain, mut sent) = (cluster.plain().await?, 0);
    let topics = (&*input, &*output);
    let first = Member::begin(cluster, protocol, "first", topics).await?;
    feed(&plain, &input, &mut sent, || Ok(first.count()? >= SHARE)).await?;
    let second = Member::begin(cluster, protocol, "second", topics).await?;
    feed(&plain, &input, &mut sent, || Ok(second.count()? >= SHARE)).await?;
    let before = first.count()?;
    feed(&plain, &input, &mut sent, || {
        Ok(first.count()? >= before + SHARE)
    })
    .await?;
    while first.count()? + second.count()? < sent {
        sleep(Duration::from_millis(10)).await;
    }
    first.end().await?;
    second.end().await?;

    let last = cluster.producer("last").await?;
    transaction(&last, End::Commit, &[(&output, "end")]).await?;
    let reader = cluster.reader(&output, 1, ReadCommitted).await?;
    let mut found = take(&reader, sent + 1).await?;
    found.sort();
    let copies = (0..sent).map(|number| format!("copy of {number:06}"));
    let expected: Vec<String> = copies.chain(["end".to_owned()]).collect();
    same(&expected, &found)?;
    plain.close().await?;
    Ok(last.close().await?)
}
