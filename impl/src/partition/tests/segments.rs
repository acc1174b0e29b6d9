//! A partition that has evicted batches: segment reads, retention and recovery.

use proptest::prelude::*;

use super::reference::{any_step, continue_steps, filtered, run_steps};
use super::*;
use crate::error_code::ErrorCode::{NotLeaderOrFollower, OffsetOutOfRange};
use crate::types::TransactionResult::{Abort, Commit};

/// The segments: every batch that was ever appended.
fn segments(partition: &Partition) -> Vec<RecordBatch> {
    assert!(partition.log().is_whole());
    let batches = partition.log().batches_from(Offset::ZERO);
    batches.cloned().collect()
}

fn in_range(segments: &[RecordBatch], range: &StoredRange) -> Vec<RecordBatch> {
    let mut bytes = 0;
    segments
        .iter()
        .filter(|batch| batch.last_offset() >= range.from() && batch.next_offset() <= range.below())
        .take_while(|batch| {
            let is_first = bytes == 0;
            bytes += batch.bytes().len();
            is_first || bytes <= range.max_bytes()
        })
        .cloned()
        .collect()
}

/// One fetch response, after as many segment reads as it needs.
fn read(
    partition: &Partition,
    segments: &[RecordBatch],
    from: Offset,
    isolation: IsolationLevel,
    max_bytes: usize,
) -> Result<Fetched, ErrorCode> {
    let mut read = partition.read(from, isolation, max_bytes)?;
    loop {
        match read {
            Read::Held(fetched) => return Ok(fetched),
            Read::Stored(range) => {
                read = partition.read_stored(&range, in_range(segments, &range))?;
            }
        }
    }
}

/// Everything that a consumer gets from the log start offset.
fn read_all(
    partition: &Partition,
    segments: &[RecordBatch],
    isolation: IsolationLevel,
) -> Vec<String> {
    let mut values = Vec::new();
    let mut from = partition.log().start_offset();
    loop {
        let fetched = read(partition, segments, from, isolation, 200).unwrap();
        if fetched.data.batches.is_empty() {
            return values;
        }
        assert!(fetched.data.upper > from);
        from = fetched.data.upper;
        let aborted = fetched.aborted_transactions.unwrap_or_default();
        values.extend(filtered(&fetched.data.batches, &aborted));
    }
}

/// These segments after compaction has removed the aborted transactions that end below an offset. Their markers are
/// returned separately.
fn compacted(
    segments: &[RecordBatch],
    aborted: &AbortedIndex,
    below: Offset,
) -> (Vec<RecordBatch>, Vec<Offset>) {
    let emptied: Vec<&AbortedTxn> = aborted.iter().filter(|it| it.last_offset < below).collect();
    let is_left = |batch: &&RecordBatch| {
        let id = batch.producer().map(|it| it.producer_id);
        !emptied.iter().any(|it| {
            let offsets = it.first_offset..=it.last_offset;
            Some(it.producer_id) == id && offsets.contains(&batch.base_offset())
        })
    };
    let left = segments.iter().filter(is_left).cloned().collect();
    (left, emptied.iter().map(|it| it.last_offset).collect())
}

fn restarted(config: PartitionConfig, stored: Checkpoint, segments: &[RecordBatch]) -> Partition {
    let mut recovery = Recovery::begin(config, stored);
    let from = recovery.replay_from();
    let needed: Vec<RecordBatch> = segments
        .iter()
        .filter(|batch| batch.last_offset() >= from)
        .cloned()
        .collect();
    for chunk in needed.chunks(3) {
        recovery.replay(chunk.to_vec()).unwrap();
    }
    recovery.finish()
}

fn lead(partition: &mut Partition, leader_epoch: i32) {
    let leader_epoch = LeaderEpoch::new(leader_epoch);
    partition.handle(
        Event::BecomeLeader { leader_epoch },
        Timestamp::from_millis(0),
    );
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn consumers_see_the_same_records_from_memory_and_from_segments(
        steps in proptest::collection::vec(any_step(), 0..30),
        tv2: bool,
        part: u8,
    ) {
        let mut leader = Leader::unverified();
        run_steps(&mut leader, &steps, tv2);
        let whole = leader.partition.clone();
        let all = segments(&whole);
        let below = Offset::new(leader.end() * i64::from(part) / 255);
        leader.partition.forget(below);
        let partition = &leader.partition;
        prop_assert!(partition.log().held_from() <= below.min(partition.high_watermark()));
        prop_assert_eq!(partition.last_stable_offset(), whole.last_stable_offset());
        for isolation in [IsolationLevel::ReadUncommitted, IsolationLevel::ReadCommitted] {
            prop_assert_eq!(read_all(partition, &all, isolation), read_all(&whole, &all, isolation));
        }
    }

    #[test]
    fn consumers_see_the_same_records_after_compaction_removes_aborted_transactions(
        steps in proptest::collection::vec(any_step(), 0..30),
        tv2: bool,
        part: u8,
    ) {
        let mut leader = Leader::unverified();
        run_steps(&mut leader, &steps, tv2);
        let whole = leader.partition.clone();
        let all = segments(&whole);
        let below = Offset::new(leader.stable() * i64::from(part) / 255);
        let (left, emptied) = compacted(&all, whole.aborted(), below);
        leader.partition.forget_aborted(&emptied);
        let isolation = IsolationLevel::ReadCommitted;
        prop_assert_eq!(
            read_all(&leader.partition, &left, isolation),
            read_all(&whole, &all, isolation)
        );
        let is_known = |it: &AbortedTxn| emptied.contains(&it.last_offset);
        prop_assert!(!leader.partition.aborted().iter().any(is_known));
    }

    /// Data replicated before and after the checkpoint is recovered, and the next history proceeds as it would have
    /// without the restart.
    #[test]
    fn a_restart_from_a_checkpoint_loses_nothing(
        before in proptest::collection::vec(any_step(), 0..20),
        after in proptest::collection::vec(any_step(), 0..20),
        next in proptest::collection::vec(any_step(), 0..10),
        tv2: bool,
        start: u8,
    ) {
        let mut leader = Leader::unverified();
        run_steps(&mut leader, &before, tv2);
        let mut stored = leader.partition.checkpoint();
        continue_steps(&mut leader, &after, tv2);
        leader.replicate_all();
        let all = segments(&leader.partition);
        let log_start = Offset::new(leader.end() * i64::from(start) / 255);
        leader.partition.advance_log_start(log_start).unwrap();
        stored.log_start_offset = log_start;
        stored.high_watermark = leader.partition.high_watermark();
        stored.log_end_offset = leader.partition.log().end_offset();
        let mut again = restarted(leader.partition.config, stored, &all);
        let live = &leader.partition;
        prop_assert_eq!(again.log().start_offset(), live.log().start_offset());
        prop_assert_eq!(again.log().end_offset(), live.log().end_offset());
        prop_assert_eq!(again.log().batches_from(Offset::ZERO).count(), 0);
        prop_assert_eq!(again.high_watermark(), live.high_watermark());
        prop_assert_eq!(again.last_stable_offset(), live.last_stable_offset());
        prop_assert_eq!(again.aborted(), live.aborted());
        prop_assert_eq!(again.snapshot(), live.snapshot());
        lead(&mut again, 2);
        let mut other = leader.clone();
        other.partition = again;
        continue_steps(&mut leader, &next, tv2);
        continue_steps(&mut other, &next, tv2);
        prop_assert_eq!(other.end(), leader.end());
        prop_assert_eq!(other.stable(), leader.stable());
        prop_assert_eq!(other.partition.aborted(), leader.partition.aborted());
    }
}

#[test]
fn offsets_are_not_used_twice_after_retention_has_emptied_the_log() {
    let mut leader = Leader::unverified();
    leader.produce(Data::plain(1, 0, 0).of(3)).unwrap();
    leader.replicate_all();
    assert_eq!(
        leader.partition.advance_log_start(Offset::new(3)),
        Ok(Offset::new(3))
    );
    assert_eq!(leader.partition.log().batches_from(Offset::ZERO).count(), 0);
    let stored = leader.partition.checkpoint();
    leader.partition = restarted(leader.partition.config, stored, &[]);
    lead(&mut leader.partition, 2);
    assert_eq!(leader.produce_at(Data::plain(1, 0, 3)), Ok(3));
    // Nor after the first append to the empty log has failed.
    leader.step(Event::AppendFailed {
        from: Offset::new(3),
    });
    assert_eq!((leader.end(), leader.stable()), (3, 3));
    // The producer is known although its records are gone.
    assert_eq!(
        leader.produce(Data::plain(1, 0, 5)),
        Err(ErrorCode::OutOfOrderSequenceNumber)
    );
}

#[test]
fn the_log_start_moves_forward_and_never_past_the_high_watermark() {
    let mut leader = Leader::unverified();
    leader.produce(Data::plain(1, 0, 0).of(4)).unwrap();
    leader.produce(Data::plain(1, 0, 4)).unwrap();
    leader.step(Event::Replicated {
        up_to: Offset::new(4),
    });
    let mut advance = |to| leader.partition.advance_log_start(Offset::new(to));
    assert_eq!(advance(5), Err(OffsetOutOfRange));
    assert_eq!(advance(2), Ok(Offset::new(2)));
    assert_eq!(advance(1), Ok(Offset::new(2)));
    // The batch that holds the log start offset is returned whole; a fetch below that offset is rejected.
    let fetch = |from| {
        let read = leader
            .partition
            .fetch(Offset::new(from), IsolationLevel::ReadCommitted, 1);
        read.map(|it| (it.data.upper.get(), it.log_start_offset.get()))
    };
    assert_eq!(fetch(1), Err(OffsetOutOfRange));
    assert_eq!(fetch(2), Ok((4, 2)));
}

#[test]
fn the_last_stable_offset_is_not_below_the_log_start() {
    // DeleteRecords deletes the beginning of an open transaction.
    let mut leader = Leader::unverified();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    leader.produce(Data::txn(1, 0, 1)).unwrap();
    leader.replicate_all();
    assert_eq!(leader.stable(), 0);
    leader.partition.advance_log_start(Offset::new(1)).unwrap();
    assert_eq!(leader.stable(), 1);
    leader.mark(Marker::tv1(1, 0, Abort)).unwrap();
    leader.replicate_all();
    assert_eq!(leader.stable(), 3);
    assert_eq!(leader.partition.aborted().iter().count(), 1);
    leader.partition.advance_log_start(Offset::new(3)).unwrap();
    assert_eq!(leader.partition.aborted().iter().count(), 0);
}

/// Transaction 1 aborted at 2, then transaction 2 committed at 5; the first four offsets are in segments only.
fn half_stored() -> (Leader, Vec<RecordBatch>) {
    let mut leader = Leader::unverified();
    leader.produce(Data::txn(1, 0, 0).of(2)).unwrap();
    leader.mark(Marker::tv1(1, 0, Abort)).unwrap();
    leader.produce(Data::txn(2, 0, 0)).unwrap();
    leader.produce(Data::txn(2, 0, 1)).unwrap();
    leader.mark(Marker::tv1(2, 0, Commit)).unwrap();
    leader.replicate_all();
    let all = segments(&leader.partition);
    leader.partition.forget(Offset::new(4));
    (leader, all)
}

fn stored_range(partition: &Partition, from: i64) -> StoredRange {
    match partition.read(Offset::new(from), IsolationLevel::ReadCommitted, 1) {
        Ok(Read::Stored(range)) => range,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_fetch_of_evicted_offsets_never_skips_to_the_batches_in_memory() {
    let (leader, all) = half_stored();
    let partition = &leader.partition;
    assert_eq!(partition.log().held_from(), Offset::new(4));
    let range = stored_range(partition, 1);
    assert_eq!((range.from().get(), range.below().get()), (1, 4));
    assert_eq!(
        partition.fetch(Offset::new(1), IsolationLevel::ReadCommitted, 1),
        Err(ErrorCode::KafkaStorageError)
    );
    let fetched = partition.read_stored(&range, vec![all[0].clone()]);
    let Ok(Read::Held(fetched)) = fetched else {
        panic!("{fetched:?}");
    };
    assert_eq!(fetched.data.upper, Offset::new(2));
    assert_eq!(fetched.aborted_transactions.unwrap().len(), 1);
    // Compaction has emptied the range: the fetch continues with the batches in memory.
    let next = partition.read_stored(&range, Vec::new());
    let Ok(Read::Held(fetched)) = next else {
        panic!("{next:?}");
    };
    assert_eq!(fetched.data.batches, [all[3].clone()]);
    assert_eq!(fetched.aborted_transactions, Some(vec![]));
}

#[test]
fn a_segment_read_sees_log_start_and_leadership_changes() {
    let (mut leader, all) = half_stored();
    let range = stored_range(&leader.partition, 0);
    let response = |leader: &Leader| leader.partition.read_stored(&range, vec![all[0].clone()]);
    let mut deleted = leader.clone();
    // Deleting the records also deletes their entries in the aborted transaction index.
    deleted.partition.advance_log_start(Offset::new(3)).unwrap();
    assert_eq!(response(&deleted), Err(OffsetOutOfRange));
    leader.step(Event::BecomeFollower {
        leader_epoch: LeaderEpoch::new(2),
    });
    assert_eq!(response(&leader), Err(NotLeaderOrFollower));
    lead(&mut leader.partition, 3);
    assert_eq!(response(&leader), Err(NotLeaderOrFollower));
}

#[test]
fn a_segment_read_is_repeated_after_a_concurrent_compaction() {
    let (mut leader, all) = half_stored();
    let range = stored_range(&leader.partition, 0);
    let marker = Offset::new(2);
    leader.partition.forget_aborted(&[marker]);
    // The response would no longer list these records as aborted.
    let read = leader.partition.read_stored(&range, vec![all[0].clone()]);
    let Ok(Read::Stored(again)) = read else {
        panic!("{read:?}");
    };
    assert_eq!((again.from(), again.below()), (range.from(), range.below()));
    let read = leader.partition.read_stored(&again, vec![all[1].clone()]);
    let Ok(Read::Held(fetched)) = read else {
        panic!("{read:?}");
    };
    assert_eq!(fetched.aborted_transactions, Some(vec![]));
}

#[test]
fn unreplicated_batches_are_not_evicted_and_can_be_rolled_back() {
    let mut leader = Leader::unverified();
    for sequence in 0..4 {
        leader.produce(Data::plain(1, 0, sequence)).unwrap();
    }
    leader.step(Event::Replicated {
        up_to: Offset::new(2),
    });
    leader.partition.forget(Offset::new(4));
    assert_eq!(leader.partition.log().held_from(), Offset::new(2));
    leader.step(Event::AppendFailed {
        from: Offset::new(3),
    });
    assert_eq!(leader.end(), 3);
    leader.step(Event::BecomeFollower {
        leader_epoch: LeaderEpoch::new(2),
    });
    leader.step(Event::Truncate { to: Offset::new(2) });
    assert_eq!(leader.end(), 2);
    assert_eq!(leader.state(1).unwrap().batches.len(), 2);
    // Truncation below the high watermark would have to rebuild the producer states from evicted batches.
    let below = Offset::new(1);
    assert!(!leader.partition.can_truncate(below));
    assert_eq!(leader.step(Event::Truncate { to: below }), []);
    assert_eq!(leader.end(), 2);
}

#[test]
fn each_segment_has_its_part_of_the_transaction_index() {
    let mut leader = Leader::unverified();
    for sequence in 0..3 {
        leader.produce(Data::txn(1, 0, sequence)).unwrap();
        leader.mark(Marker::tv1(1, 0, Abort)).unwrap();
    }
    let index = leader.partition.aborted();
    let parts = [(0, 3), (3, 6)].map(|(from, below)| {
        let part = index.of_segment(Offset::new(from), Offset::new(below));
        part.to_bytes()
    });
    assert_eq!(parts.each_ref().map(|it| it.len() / ENTRY_LEN), [1, 2]);
    assert_eq!(
        AbortedIndex::from_bytes(&parts.concat()).as_ref(),
        Ok(index)
    );
}
