//! Compares Fetch and describe responses with the model's state.

use std::time::Duration;

use fencepost_client::{CoordinatorKey, TransactionDescription};
use fencepost_spec::actors::consumer::read_committed_view;
use fencepost_spec::actors::partition::RecordKind;
use fencepost_spec::system::State;
use fencepost_spec::types::{Offset, TransactionResult};
use kafka_protocol::messages::ApiKey;

use super::observe;
use super::partition_log::PartitionLog;
use crate::oracle::OFFSETS;
use crate::suite::context::format::{letter, producer_text};
use crate::suite::context::{MAX_LAG, Outcome, Stop, TestContext};

const TOPIC_AUTHORIZATION_FAILED: i16 = 29;
/// It is short, because a broker whose markers take no offset would wait this long in most cases.
const MAX_HIGH_WATERMARK_LAG: Duration = Duration::from_secs(1);

/// Fetches the active partition at both levels and compares the log, its bounds, the aborted
/// list and what a read_committed consumer delivers.
pub(crate) fn log(s: &mut TestContext) -> Outcome {
    // The comparison reports a failed Fetch.
    if s.history.is_judged() && observe::consume(s, usize::MAX, Duration::ZERO).is_err() {
        s.router.reset();
    }
    s.comparing(|s| read_log(s).map(drop))
}

/// Compares the active partition's log with the model's, and returns it. A log that is behind the model's is read again for a
/// while, because a broker may advance its offsets asynchronously.
pub(crate) fn read_log(s: &mut TestContext) -> Result<PartitionLog, Stop> {
    let at = usize::from(s.topics.index());
    let start = Offset(s.topics.log_start() as u8);
    let shows = |state: &State| partition_text(state, at, start);
    let mut stable_rereads = s.rereads(MAX_LAG);
    let mut end_rereads = s.rereads(MAX_HIGH_WATERMARK_LAG);
    loop {
        let log = PartitionLog::read(s)?;
        let response = log.text(|id| name_of(s, id));
        let reads_again = match lag(s, &log, |state| shows(state) == response) {
            Some(Lag::StableOffset) => stable_rereads.wait(),
            Some(Lag::HighWatermark) => end_rereads.wait(),
            None => false,
        };
        if reads_again {
            continue;
        }
        let request = format!("Fetch and ListOffsets, both levels, partition {at}");
        let rule = "KIP-98: last stable offset, aborted list, read_committed";
        s.compare(&request, &response, shows, rule)?;
        return Ok(log);
    }
}

/// The offset of a partition that is behind the model's.
enum Lag {
    StableOffset,
    HighWatermark,
}

/// What is behind, if no state `fits` the log.
fn lag(s: &TestContext, log: &PartitionLog, fits: impl Fn(&State) -> bool) -> Option<Lag> {
    // The broker in this process is never behind, and its many cases are spared the search.
    if s.faults.is_in_process() {
        return None;
    }
    let states = s.oracle.reachable();
    if states.iter().any(fits) {
        return None;
    }
    let partitions = states
        .iter()
        .map(|state| &state.partitions[usize::from(s.topics.index())]);
    let stable = partitions
        .clone()
        .map(|partition| partition.last_stable_offset())
        .max()?;
    let end = partitions.map(|partition| partition.high_watermark).max()?;
    if log.lowest_stable() < log.end.min(stable.0.into()) {
        Some(Lag::StableOffset)
    } else if log.end < end.0.into() {
        Some(Lag::HighWatermark)
    } else {
        None
    }
}

/// DescribeTransactions, retried. The broker in this process never returns a retriable error by chance.
pub(super) fn describe(s: &mut TestContext, id: &str) -> Result<TransactionDescription, Stop> {
    let is_exact = s.faults.is_in_process();
    s.retry_unless(
        |_| is_exact,
        |router| {
            let coordinator = router.coordinator(CoordinatorKey::Transaction(id))?;
            coordinator.describe_transaction(id)
        },
    )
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
    let found = describe(s, &id)?;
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
    let (error, _) = s.reconnecting(|router| router.any()?.leaders("__consumer_offsets"))?;
    let hides_offsets = error.0 == TOPIC_AUTHORIZATION_FAILED;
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
    let (_, mut producers) =
        s.retry(|router| router.leader(&partition)?.describe_producers(&partition))?;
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
    let (error, found) = s.retry(|router| {
        let coordinator = router.coordinator(CoordinatorKey::Transaction(&id))?;
        coordinator.list_transactions(states, &[producer_id], min_duration_ms)
    })?;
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

/// The model's partition in the format of [`PartitionLog::text`].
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
