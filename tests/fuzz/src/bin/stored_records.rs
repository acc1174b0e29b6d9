//! The records of the internal topics, producer snapshots and transaction indexes.

#![no_main]

use fencepost::partition::{AbortedIndex, Snapshot};
use fencepost::records::{
    assignment, consumer_group, group_metadata, offset_commit, subscription, transaction_log,
};
use fencepost::types::Offset;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let _ = assignment::Assignment::decode(data);
    let _ = subscription::Subscription::decode(data);
    let _ = consumer_group::ConsumerGroupKey::decode(data);
    let _ = consumer_group::MemberValue::decode(data);
    let _ = group_metadata::GroupMetadataKey::decode(data);
    let _ = group_metadata::GroupMetadataValue::decode(data);
    let _ = offset_commit::OffsetCommitKey::decode(data);
    let _ = offset_commit::OffsetCommitValue::decode(data);
    let _ = transaction_log::TransactionLogKey::decode(data);
    let _ = transaction_log::TransactionLogValue::decode(data);
    let _ = AbortedIndex::from_bytes(data);
    let snapshot = [&[0, 1][..], &crc32c::crc32c(data).to_be_bytes(), data].concat();
    let _ = Snapshot::from_bytes(Offset::new(i64::MAX), &snapshot);
});
