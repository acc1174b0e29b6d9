//! Compares the model's logs with what the leaders return to consumers and admin clients.

use fencepost_broker::protocol::producer::transactional_id;
use fencepost_spec::types::{IsolationLevel, PartitionIndex};
use fencepost_spec_models::connections::{Log, MAX_BATCHES, Records};
use kafka_protocol::messages::DescribeTransactionsRequest;

use super::cluster::PARTITIONS;
use crate::journal_replay::call::Server;
use crate::journal_replay::client::{committed_offset, offset_fetch, same};
use crate::journal_replay::compare::{fetch, read_committed};

/// The value of a record is its position in [`Records`], which is also the order in which the producer has sent it.
pub(super) fn value(record: Records) -> u8 {
    record.trailing_zeros() as u8
}

/// `batches` has the partition of each batch of a transaction.
pub(super) fn compare_records(
    leader: &mut impl Server,
    log: &Log,
    batches: &[u8],
) -> Result<(), String> {
    for partition in 0..PARTITIONS {
        let expected = |records: Records| {
            let is_here = |value: u8| batches[usize::from(value % MAX_BATCHES)] == partition;
            let values = (0..Records::BITS as u8).filter(|value| records & 1 << value != 0);
            Vec::from_iter(values.filter(|value| is_here(*value)).map(Some))
        };
        let index = PartitionIndex(partition);
        let stable = read_committed(leader, index)?;
        let visible = stable
            .records()
            .into_iter()
            .filter(|(.., is_aborted)| !is_aborted);
        let found = visible.map(|(_, value, _)| value).collect();
        same("committed records", expected(log.committed_records), found)?;
        let mut pending = Vec::new();
        if stable.last_stable_offset < stable.high_watermark {
            let whole = fetch(
                index,
                IsolationLevel::ReadUncommitted,
                |versions, request| leader.observe(versions, request),
            )?;
            let records = whole.records().into_iter();
            let undecided = records.filter(|(offset, ..)| *offset >= stable.last_stable_offset);
            pending.extend(undecided.map(|(_, value, _)| value));
        }
        same("pending records", expected(log.pending_records), pending)?;
    }
    Ok(())
}

pub(super) fn compare_offsets(leader: &mut impl Server, log: &Log) -> Result<(), String> {
    let (_, offset) = committed_offset(&leader.observe(1..=7, &offset_fetch(false))?);
    same("committed offset", log.committed_offset.into(), offset)?;
    let (error, _) = committed_offset(&leader.observe(7..=7, &offset_fetch(true))?);
    same(
        "has a pending offset",
        log.pending_offset.is_some(),
        error != 0,
    )
}

pub(super) fn compare_transaction(
    leader: &mut impl Server,
    log: &Log,
    id: &str,
) -> Result<(), String> {
    let request =
        DescribeTransactionsRequest::default().with_transactional_ids(vec![transactional_id(id)]);
    let described = leader
        .observe(0..=0, &request)?
        .transaction_states
        .remove(0);
    same("DescribeTransactions error", 0, described.error_code)?;
    same(
        "producer epoch, and whether a transaction is open",
        (log.epoch.into(), log.is_ongoing()),
        (
            described.producer_epoch,
            described.transaction_state.as_str() == "Ongoing",
        ),
    )
}
