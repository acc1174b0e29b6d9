//! Loading the log after an election: in chunks, from compressed batches, and with corruption.

use proptest::prelude::*;

use super::*;
use crate::batch::mirrored::{compressed, mirrored};
use crate::batch::{BatchError, NewRecord};
use crate::partition::{Partition, Recovery};
use crate::records::RecordError;

const EPOCH: LeaderEpoch = LeaderEpoch::new(2);

/// A log with a stable group, and committed and pending offsets.
fn log() -> (GroupCoordinator, Vec<RecordBatch>) {
    let mut host = Host::stable();
    host.commit_as(member(Some(1), "a", None), &[(0, 5)])
        .unwrap();
    host.stage(1, 0, &[(1, 6)]);
    host.stage(2, 0, &[(2, 7)]);
    host.mark(2, 0, TransactionResult::Commit).unwrap();
    let log = host.group.partition().log();
    let batches = log.batches_from(Offset::ZERO).cloned().collect();
    (host.group, batches)
}

/// A coordinator recovered from its segments: its partition holds no batch in memory.
fn come_back(of: &GroupCoordinator, batches: &[RecordBatch]) -> GroupCoordinator {
    let config = PartitionConfig::default();
    let mut recovery = Recovery::begin(config, of.partition().checkpoint());
    recovery.replay(batches.to_vec()).unwrap();
    let mut group = GroupCoordinator::of(GroupConfig::default(), recovery.finish());
    let leader_epoch = EPOCH;
    group.handle(
        Event::BecomeLeader { leader_epoch },
        Timestamp::from_millis(0),
    );
    group
}

#[test]
fn a_log_is_loaded_in_chunks() {
    let (live, batches) = log();
    for size in 1..=batches.len() {
        let mut group = come_back(&live, &batches);
        assert_eq!(
            group.partition().log().batches_from(Offset::ZERO).count(),
            0
        );
        // The log in memory is incomplete, so it is not loaded as the whole log.
        let leader_epoch = EPOCH;
        group.handle(Event::Load { leader_epoch }, Timestamp::from_millis(0));
        assert_eq!(group.status(), Status::Loading(EPOCH));
        for piece in batches.chunks(size) {
            assert_eq!(group.replay(EPOCH, piece, &no_codecs), Ok(()));
            assert_eq!(group.offsets().iter().count(), 0, "nothing half read shows");
        }
        assert_eq!(group.loaded(EPOCH, Timestamp::from_millis(7)), Some(0));
        assert_eq!(group.status(), Status::Serving);
        assert_eq!(group.offsets(), live.offsets());
        let (_, loaded) = group.groups().next().unwrap();
        assert_eq!(loaded.phase(), GroupPhase::Stable);
        let deadlines = loaded.members().values().map(|it| it.session_deadline);
        assert!(deadlines.eq([Timestamp::from_millis(10_007)]));
    }
}

#[test]
fn compressed_batches_are_read() {
    let (live, batches) = log();
    let mut group = come_back(&live, &batches);
    let is_data = |batch: &RecordBatch| !batch.header().is_control;
    let packed: Vec<RecordBatch> = batches
        .iter()
        .map(|it| {
            if is_data(it) {
                compressed(it)
            } else {
                it.clone()
            }
        })
        .collect();
    assert_eq!(group.replay(EPOCH, &packed, &mirrored), Ok(()));
    group.loaded(EPOCH, Timestamp::from_millis(0));
    assert_eq!(group.offsets(), live.offsets());
    let mut without = come_back(&live, &batches);
    assert_eq!(
        without.replay(EPOCH, &packed, &no_codecs),
        Err(LoadError::Batch {
            offset: Offset::ZERO,
            error: BatchError::Compressed
        })
    );
}

#[test]
fn chunks_for_another_leader_epoch_are_ignored() {
    let (live, batches) = log();
    let mut group = come_back(&live, &batches);
    let before = group.clone();
    let newer = LeaderEpoch::new(3);
    assert_eq!(group.replay(newer, &batches, &no_codecs), Ok(()));
    assert_eq!(group.loaded(newer, Timestamp::from_millis(0)), None);
    assert_eq!(group, before);
    // Chunks loaded in an earlier leader epoch are discarded.
    group.replay(EPOCH, &batches, &no_codecs).unwrap();
    let input = Event::BecomeLeader {
        leader_epoch: newer,
    };
    group.handle(input, Timestamp::from_millis(0));
    group.loaded(newer, Timestamp::from_millis(0)).unwrap();
    assert_eq!(group.offsets(), &Offsets::default());
}

fn one_record(key: Option<Bytes>, value: Option<Bytes>) -> RecordBatch {
    let record = NewRecord::new(Timestamp::from_millis(0), key, value);
    offset_commit::new_batch(vec![record], None)
        .write()
        .unwrap()
}

#[test]
fn records_of_an_unknown_type_are_skipped_and_counted() {
    let (live, batches) = log();
    let mut group = come_back(&live, &batches);
    let newer = one_record(Some(Bytes::from_static(&[0, 9, 1])), Some(Bytes::new()));
    group.replay(EPOCH, &[newer], &no_codecs).unwrap();
    assert_eq!(group.loaded(EPOCH, Timestamp::from_millis(0)), Some(1));
}

#[test]
fn a_corrupt_record_is_reported_and_nothing_is_served() {
    let offset_key = || key(0).encode().ok();
    let group_key = || Some(Bytes::from_static(&[0, 2, 0, 1, b'g']));
    let corrupt = [
        (None, RecordError::InvalidField("key")),
        (offset_key(), RecordError::UnknownVersion(9)),
        (group_key(), RecordError::UnknownVersion(9)),
        (
            Some(Bytes::from_static(&[0, 1, 0, 7])),
            RecordError::InvalidLength,
        ),
    ];
    for (key, error) in corrupt {
        let batch = one_record(key, Some(Bytes::from_static(&[0, 9])));
        let expected = LoadError::Record {
            offset: Offset::ZERO,
            error,
        };
        let (live, batches) = log();
        let mut group = come_back(&live, &batches);
        let found = group.replay(EPOCH, std::slice::from_ref(&batch), &no_codecs);
        assert_eq!(found, Err(expected));
        assert_eq!(group.status(), Status::NotLeader);
        assert_eq!(group.loaded(EPOCH, Timestamp::from_millis(0)), None);
        // The same from memory.
        let mut partition = Partition::new(PartitionConfig::default());
        partition.follow(batch).unwrap();
        let mut group = GroupCoordinator::of(GroupConfig::default(), partition);
        let leader_epoch = EPOCH;
        group.handle(
            Event::BecomeLeader { leader_epoch },
            Timestamp::from_millis(0),
        );
        group.handle(Event::Load { leader_epoch }, Timestamp::from_millis(0));
        assert_eq!(
            (group.status(), group.load_error()),
            (Status::NotLeader, Some(expected))
        );
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn hostile_records_end_a_load_or_are_skipped(key: Vec<u8>, value: Option<Vec<u8>>, kind in 0_u8..4) {
        let mut key = key;
        if key.len() >= 2 {
            key[..2].copy_from_slice(&[0, kind]);
        }
        let (live, batches) = log();
        let mut group = come_back(&live, &batches);
        let batch = one_record(Some(key.into()), value.map(Bytes::from));
        let is_read = group.replay(EPOCH, &[batch], &no_codecs).is_ok();
        prop_assert_eq!(group.loaded(EPOCH, Timestamp::from_millis(0)).is_some(), is_read);
    }
}
