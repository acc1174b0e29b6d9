//! Writes a state that takes hours to reach into `__transaction_state`, for a restart to load.

use std::time::{SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use fencepost_client::{
    Batch, ErrorCode, Producer, TopicPartition, TransactionLogValue, transaction_log_key,
};

use super::format::STATES;
use super::harness::Facts;
use super::session::Session;
use super::words::number_after;

/// A transaction timeout that outlasts the restarts: the default of `transaction.max.timeout.ms`.
const LONG_TIMEOUT_MS: i32 = 900_000;
const NEXT_PRODUCER_ID_TAG: u32 = 1;
const CLIENT_VERSION_TAG: u32 = 2;

/// Writes a record with the session's producer ID and epoch. `state` begins with its state, and may have `next=Q`, `clientTV=N`
/// and `timeout N`.
pub(super) fn write(facts: &Facts, session: &mut Session, state: &str) {
    let status = STATES.iter().position(|name| state.starts_with(name));
    let is_open = state.starts_with("Ongoing") || state.starts_with("Prepare");
    // A null list in any other state would make the broker abandon the load of the partition.
    let partitions = if state.starts_with("Empty") {
        None
    } else if is_open {
        Some(vec![session.partition.clone()])
    } else {
        Some(Vec::new())
    };
    let mut tags = Vec::new();
    if state.contains("next=Q") {
        let next = session.producer_id("Q").to_be_bytes();
        tags.push((NEXT_PRODUCER_ID_TAG, Bytes::copy_from_slice(&next)));
    }
    if let Some(version) = number_after::<i16>(state, "clientTV=") {
        tags.push((
            CLIENT_VERSION_TAG,
            Bytes::copy_from_slice(&version.to_be_bytes()),
        ));
    }
    let now = now_ms();
    let value = TransactionLogValue {
        version: 1,
        producer: session.producer,
        timeout_ms: number_after(state, "timeout ").unwrap_or(LONG_TIMEOUT_MS),
        status: status.expect("a transaction state") as i8,
        partitions,
        last_update_timestamp: now,
        start_timestamp: if is_open { now } else { -1 },
        tags,
    };
    let batch = Batch {
        producer: Producer::NONE,
        base_sequence: -1,
        transactional: false,
        records: vec![(Some(transaction_log_key(&session.id)), Some(value.encode()))],
    };
    let log = TopicPartition::new("__transaction_state", partition_for(&session.id));
    let response = facts.connect_as_admin().produce(11, None, &log, &batch);
    let response = response.expect("Produce");
    assert_eq!(response.error, ErrorCode::NONE, "{:?}", response.message);
}

/// Java's String.hashCode modulo the three partitions, as Kafka assigns transactional IDs.
fn partition_for(id: &str) -> i32 {
    let hash = id.encode_utf16().fold(0_i32, |hash, unit| {
        hash.wrapping_mul(31).wrapping_add(i32::from(unit))
    });
    hash.checked_abs().unwrap_or(0) % 3
}

fn now_ms() -> i64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |since| since.as_millis() as i64)
}
