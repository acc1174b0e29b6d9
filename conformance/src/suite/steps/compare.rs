//! Compares Fetch and describe responses with the model's state.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use fencepost_client::{BatchView, Connection, CoordinatorKey, IsolationLevel, TopicPartition};
use fencepost_spec::actors::consumer::read_committed_view;
use fencepost_spec::actors::partition::RecordKind;
use fencepost_spec::system::State;
use fencepost_spec::types::{Offset, TransactionResult};
use kafka_protocol::messages::ApiKey;

use super::observe::{self, MAX_FETCHES, delivered};
use crate::oracle::OFFSETS;
use crate::suite::context::format::{letter, producer_text};
use crate::suite::context::{Outcome, Stop, TestContext};

const TOPIC_AUTHORIZATION_FAILED: i16 = 29;

/// Fetches the active partition at both levels and compares the log, its bounds, the aborted
/// list and what a read_committed consumer delivers.
pub(crate) fn log(s: &mut TestContext) -> Outcome {
    // The comparison reports a failed Fetch.
    if s.history.is_judged() && observe::consume(s, usize::MAX, Duration::ZERO).is_err() {
        s.router.reset();
    }
    s.comparing(|s| read_log(s).map(drop))
}

/// A partition that agrees with the model.
pub(crate) struct PartitionLog {
    pub start: i64,
    pub stable: i64,
    pub end: i64,
    batches: Vec<BatchView>,
    /// Producer IDs and first offsets, in ascending order.
    aborted: Vec<(i64, i64)>,
}

impl PartitionLog {
    /// Whether a fetch may begin at this offset.
    pub(crate) fn contains(&self, offset: i64) -> bool {
        (self.start..=self.end).contains(&offset)
    }

    pub(crate) const fn end_for(&self, level: IsolationLevel) -> i64 {
        match level {
            IsolationLevel::ReadUncommitted => self.end,
            IsolationLevel::ReadCommitted => self.stable,
        }
    }

    /// The batches that a fetch from this offset may return.
    pub(crate) fn readable(&self, from: i64, level: IsolationLevel) -> &[BatchView] {
        let index = |offset| self.batches.partition_point(|it| it.last_offset < offset);
        let batches = self.batches.get(index(from)..index(self.end_for(level)));
        batches.filter(|_| self.contains(from)).unwrap_or_default()
    }

    /// The aborted transactions that overlap these offsets, both included.
    pub(crate) fn aborted_between(&self, from: i64, to: i64) -> Vec<(i64, i64)> {
        let overlaps = |(producer, first): &(i64, i64)| {
            let mut markers = self.batches.iter().filter(|it| it.control.is_some());
            let marker = markers.find(|it| it.producer.id == *producer && it.base_offset > *first);
            *first <= to && marker.is_some_and(|it| it.base_offset >= from)
        };
        self.aborted.iter().copied().filter(overlaps).collect()
    }
}

/// Compares the active partition's log with the model's, and returns it.
pub(crate) fn read_log(s: &mut TestContext) -> Result<PartitionLog, Stop> {
    let (partition, start) = (s.topics.partition(), s.topics.log_start());
    let leader = s.router.leader(&partition)?;
    let (_, stable) = leader.latest_offset(&partition, IsolationLevel::ReadCommitted)?;
    let all = fetch_all(leader, &partition, start, IsolationLevel::ReadUncommitted)?;
    let committed = fetch_all(leader, &partition, start, IsolationLevel::ReadCommitted)?;
    let records = delivered(&committed.batches, &committed.aborted);
    let response = format!(
        "{} hw {} lso {stable} {} aborted [{}] delivered [{}]",
        log_text(&all.batches, |id| name_of(s, id)),
        all.high_watermark,
        if committed.last_stable_offset == stable {
            "agreed"
        } else {
            "Fetch and ListOffsets differ"
        },
        aborted_text(&committed.aborted, start..stable, |id| name_of(s, id)),
        Vec::from_iter(records.iter().map(|(_, value)| value.to_string())).join(" ")
    );
    let at = usize::from(s.topics.index());
    let request = format!("Fetch and ListOffsets, both levels, partition {at}");
    let rule = "KIP-98: last stable offset, aborted list, read_committed";
    let shows = |state: &State| partition_text(state, at, Offset(start as u8));
    s.compare(&request, &response, shows, rule)?;
    Ok(PartitionLog {
        start,
        stable,
        end: all.high_watermark,
        batches: all.batches,
        aborted: committed.aborted,
    })
}

/// DescribeTransactions of the active ID. It is skipped if unsupported, because most cases do not depend on it.
pub(crate) fn transaction(s: &mut TestContext) -> Outcome {
    s.comparing(describe_transaction)
}

fn describe_transaction(s: &mut TestContext) -> Outcome {
    if !s.features.supports(ApiKey::DescribeTransactions, 0) {
        return Ok(());
    }
    let id = s.producers.id();
    let coordinator = s.router.coordinator(CoordinatorKey::Transaction(&id))?;
    let found = coordinator.describe_transaction(&id)?;
    let response = if found.error == fencepost_client::ErrorCode::NONE {
        let pair = producer_text(&s.oracle, found.producer);
        format!(
            "{} {pair} {} partitions",
            found.state,
            found.partitions.len()
        )
    } else {
        found.error.to_string()
    };
    // The response omits topics that the principal may not describe.
    let hides_offsets =
        s.router.any()?.leaders("__consumer_offsets")?.0.0 == TOPIC_AUTHORIZATION_FAILED;
    let is_listed = |partition: &_| !(hides_offsets && *partition == OFFSETS);
    let slot = usize::from(s.producers.model_id().0);
    let shows = |state: &State| match state.coordinators[0].slots[slot].metadata {
        None => "TRANSACTIONAL_ID_NOT_FOUND".to_owned(),
        Some(m) => format!(
            "{:?} ({},{}) {} partitions",
            m.state,
            letter(m.producer_id),
            m.producer_epoch.0,
            m.partitions.iter().filter(is_listed).count()
        ),
    };
    s.compare("DescribeTransactions v0", &response, shows, "KIP-664")
}

/// DescribeProducers of the active partition, without the coordinator epoch; nothing where the
/// broker does not have it.
pub(crate) fn producers(s: &mut TestContext) -> Outcome {
    s.comparing(describe_producers)
}

fn describe_producers(s: &mut TestContext) -> Outcome {
    if !s.features.supports(ApiKey::DescribeProducers, 0) {
        return Ok(());
    }
    let partition = s.topics.partition();
    let leader = s.router.leader(&partition)?;
    let (_, mut producers) = leader.describe_producers(&partition)?;
    // The model numbers producers in order of assignment, but each coordinator may have its own range of IDs.
    producers.sort_by_key(|it| s.oracle.named(it.producer.id));
    let response: Vec<String> = producers
        .iter()
        .map(|it| {
            let pair = producer_text(&s.oracle, it.producer);
            format!(
                "{pair} sequence {} open {}",
                it.last_sequence, it.current_txn_start_offset
            )
        })
        .collect();
    let at = usize::from(s.topics.index());
    let shows = |state: &State| {
        let entries = state.partitions[at].producers.iter().map(|entry| {
            format!(
                "({},{}) sequence {} open {}",
                letter(entry.producer_id),
                entry.epoch.0,
                entry.batches.last().map_or(-1, |batch| batch.sequence.0),
                entry.open.map_or(-1, |offset| i64::from(offset.0))
            )
        });
        entries.collect::<Vec<_>>().join("; ")
    };
    s.compare(
        "DescribeProducers v0",
        &response.join("; "),
        shows,
        "KIP-664",
    )
}

/// ListTransactions with filters, narrowed to the active ID: its state, or nothing.
pub(crate) fn transactions(
    s: &mut TestContext,
    states: &[&str],
    own_producer_id: bool,
    min_duration_ms: i64,
    allowed: &str,
) -> Outcome {
    s.features.require(ApiKey::ListTransactions, 1)?;
    let id = s.producers.id();
    let producer_id = if own_producer_id {
        s.wire(s.me()).id
    } else {
        i64::MAX
    };
    let coordinator = s.router.coordinator(CoordinatorKey::Transaction(&id))?;
    let (error, found) = coordinator.list_transactions(states, &[producer_id], min_duration_ms)?;
    let mine: Vec<&str> = found
        .iter()
        .filter(|it| it.transactional_id == id)
        .map(|it| it.state.as_str())
        .collect();
    let words = format!(
        "ListTransactions v1 states {states:?}, {} producer ID, open for {min_duration_ms} ms",
        if own_producer_id { "own" } else { "another" }
    );
    let response = format!("{error} [{}]", mine.join(" "));
    s.expect(&words, &response, &[allowed], "KIP-664, KIP-994")
}

fn name_of(s: &TestContext, observed: i64) -> String {
    s.oracle
        .named(observed)
        .map_or_else(|| observed.to_string(), letter)
}

/// Compares everything that can be read: the coordinator's view, both partitions.
pub(crate) fn all(s: &mut TestContext) -> Outcome {
    transaction(s)?;
    for partition in 0..2 {
        s.topics.select(partition);
        producers(s)?;
        log(s)?;
    }
    Ok(())
}

struct Fetched {
    high_watermark: i64,
    last_stable_offset: i64,
    aborted: Vec<(i64, i64)>,
    batches: Vec<BatchView>,
}

/// Fetches to the end: a broker may stop a response at any batch.
fn fetch_all(
    leader: &mut Connection,
    partition: &TopicPartition,
    start: i64,
    level: IsolationLevel,
) -> Result<Fetched, Stop> {
    let mut batches: Vec<BatchView> = Vec::new();
    let mut aborted = BTreeSet::new();
    for _ in 0..MAX_FETCHES {
        let from = batches.last().map_or(start, |batch| batch.last_offset + 1);
        let response = leader.fetch(partition, from, level)?;
        if response.error != fencepost_client::ErrorCode::NONE {
            return Err(Stop::Wrong(format!("Fetch returns {}", response.error)));
        }
        aborted.extend(response.aborted.unwrap_or_default());
        let end = batches.len();
        batches.extend(
            response
                .batches
                .into_iter()
                .filter(|batch| batch.last_offset >= from),
        );
        if batches.len() == end {
            return Ok(Fetched {
                high_watermark: response.high_watermark,
                last_stable_offset: response.last_stable_offset,
                aborted: aborted.into_iter().collect(),
                batches,
            });
        }
    }
    Err(Stop::Wrong("Fetch never reaches the log end".to_owned()))
}

fn log_text(batches: &[BatchView], name: impl Fn(i64) -> String) -> String {
    let words: Vec<String> = batches
        .iter()
        .map(|batch| {
            let kind = match batch.control {
                Some(marker) if marker.committed => 'C',
                Some(_) => 'A',
                None if batch.transactional => 'd',
                None => 'n',
            };
            format!("{kind}{}{}", name(batch.producer.id), batch.producer.epoch)
        })
        .collect();
    format!("[{}]", words.join(" "))
}

/// The aborted list below the last stable offset. Brokers may list later entries, which consumers never reach.
fn aborted_text(
    aborted: &[(i64, i64)],
    readable: Range<i64>,
    name: impl Fn(i64) -> String,
) -> String {
    let mut words: Vec<String> = aborted
        .iter()
        .filter(|(_, first)| *first < readable.end && !readable.is_empty())
        .map(|(producer, first)| format!("{first} {}", name(*producer)))
        .collect();
    words.sort();
    words.join(", ")
}

/// The model's partition in the same format.
fn partition_text(state: &State, at: usize, start: Offset) -> String {
    let partition = &state.partitions[at];
    let stable = partition.last_stable_offset();
    let retained = || partition.log.iter().filter(|record| record.offset >= start);
    let log: Vec<String> = retained()
        .map(|record| {
            let kind = match record.kind {
                RecordKind::Marker(TransactionResult::Commit) => 'C',
                RecordKind::Marker(TransactionResult::Abort) => 'A',
                RecordKind::Data | RecordKind::Emptied if record.transactional => 'd',
                RecordKind::Data | RecordKind::Emptied => 'n',
            };
            let identity = record.identity;
            format!(
                "{kind}{}{}",
                letter(identity.producer_id),
                identity.producer_epoch.0
            )
        })
        .collect();
    let listed = partition.aborted_in(start, stable);
    let mut aborted: Vec<String> = listed
        .iter()
        .filter(|_| start < stable)
        .map(|it| format!("{} {}", it.first.0, letter(it.producer_id)))
        .collect();
    aborted.sort();
    let below = retained().filter(|record| record.offset < stable);
    let values: Vec<String> = read_committed_view(below, &listed)
        .iter()
        .map(|record| record.payload.0.to_string())
        .collect();
    format!(
        "[{}] hw {} lso {} agreed aborted [{}] delivered [{}]",
        log.join(" "),
        partition.high_watermark.0,
        stable.0,
        aborted.join(", "),
        values.join(" ")
    )
}
