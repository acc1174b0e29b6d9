//! Roles, failed appends, snapshots, restarts.

use super::*;
use crate::error_code::ErrorCode::{KafkaStorageError, NotLeaderOrFollower};
use crate::types::TransactionResult::{Abort, Commit};

fn batches(partition: &Partition) -> Vec<RecordBatch> {
    partition
        .log()
        .batches_from(Offset::ZERO)
        .cloned()
        .collect()
}

fn stored(partition: &Partition, snapshot: Option<Snapshot>) -> Stored {
    Stored {
        batches: batches(partition),
        snapshot,
        aborted: partition.aborted().clone(),
        high_watermark: partition.high_watermark(),
    }
}

fn recovered(stored: Stored) -> Partition {
    Partition::recover(PartitionConfig::default(), stored).unwrap()
}

#[test]
fn a_follower_appends_the_batches_of_the_leader() {
    let mut leader = Leader::unverified();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    leader.mark(Marker::tv1(1, 0, Abort)).unwrap();
    leader.produce(Data::txn(1, 0, 1)).unwrap();
    leader.step(Event::Replicated {
        up_to: Offset::new(2),
    });
    let mut follower = Partition::new(leader.partition.config);
    let input = Event::Replicate {
        batches: batches(&leader.partition),
        high_watermark: Offset::new(2),
    };
    let effects = follower.handle(input.clone(), Timestamp::from_millis(5));
    assert_eq!(effects.len(), 3);
    assert_eq!(follower.producers(), leader.partition.producers());
    assert_eq!(follower.aborted(), leader.partition.aborted());
    assert_eq!(
        follower.last_stable_offset(),
        leader.partition.last_stable_offset()
    );
    // A follower ignores batches that it already has, and a leader ignores all.
    assert_eq!(
        follower.handle(input.clone(), Timestamp::from_millis(5)),
        []
    );
    assert_eq!(leader.step(input), []);
}

#[test]
fn a_follower_does_not_check_epochs() {
    let mut older = Data::txn(1, 3, 0).batch();
    let mut newer = Data::txn(1, 4, 0).batch();
    newer.base_offset = Offset::ZERO;
    older.base_offset = Offset::new(1);
    let mut follower = Partition::new(PartitionConfig::default());
    follower.handle(
        Event::Replicate {
            batches: vec![newer.write().unwrap(), older.write().unwrap()],
            high_watermark: Offset::ZERO,
        },
        Timestamp::from_millis(0),
    );
    assert_eq!(follower.log().end_offset(), Offset::new(2));
    let state = follower.producers().get(ProducerId::new(1)).unwrap();
    assert_eq!(state.epoch, ProducerEpoch::new(3));
}

#[test]
fn losing_leadership_fails_all_waiting_requests() {
    let mut leader = Leader::tv1();
    let (parked, _) = leader.send(Data::txn(1, 0, 0));
    leader.mark(Marker::tv1(2, 0, Commit)).unwrap();
    let effects = leader.step(Event::BecomeFollower {
        leader_epoch: LeaderEpoch::new(2),
    });
    let responses: Vec<Answer> = effects
        .into_iter()
        .map(|effect| match effect {
            Effect::Reply { answer, .. } => answer,
            other => panic!("{other:?}"),
        })
        .collect();
    assert_eq!(
        responses,
        [
            Answer::Produce(Err(NotLeaderOrFollower)),
            Answer::WriteTxnMarker(Err(NotLeaderOrFollower))
        ]
    );
    assert_eq!(leader.complete_verification(parked, Ok(())), []);
    assert_eq!(leader.partition.verifications().iter().count(), 0);
}

#[test]
fn a_leadership_change_with_a_known_epoch_is_ignored() {
    let mut leader = Leader::tv1();
    leader.send(Data::txn(1, 0, 0));
    let before = leader.partition.clone();
    for leader_epoch in [LeaderEpoch::new(0), LeaderEpoch::new(1)] {
        assert_eq!(leader.step(Event::BecomeLeader { leader_epoch }), []);
        assert_eq!(leader.step(Event::BecomeFollower { leader_epoch }), []);
    }
    assert_eq!(leader.partition, before);
}

#[test]
fn a_failed_append_is_rolled_back_with_all_later_appends() {
    let mut leader = Leader::unverified();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    leader.replicate_all();
    let before = leader.partition.clone();
    leader.mark(Marker::tv1(1, 0, Abort)).unwrap();
    leader.produce(Data::plain(2, 0, 0)).unwrap();
    let effects = leader.step(Event::AppendFailed {
        from: Offset::new(1),
    });
    assert_eq!(effects[0], Effect::Truncate { to: Offset::new(1) });
    assert!(matches!(
        effects[1],
        Effect::Reply {
            answer: Answer::WriteTxnMarker(Err(KafkaStorageError)),
            ..
        }
    ));
    assert_eq!(leader.partition, before);
    // Nothing that is replicated can fail.
    assert_eq!(leader.step(Event::AppendFailed { from: Offset::ZERO }), []);
}

#[test]
fn a_truncated_marker_opens_its_transaction_again() {
    let mut leader = Leader::unverified();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    leader.produce(Data::txn(1, 0, 1)).unwrap();
    leader.step(Event::Replicated {
        up_to: Offset::new(1),
    });
    let before = (leader.partition.producers().clone(), leader.stable());
    leader.mark(Marker::tv1(1, 0, Abort)).unwrap();
    leader.step(Event::BecomeFollower {
        leader_epoch: LeaderEpoch::new(2),
    });
    leader.step(Event::Truncate { to: Offset::new(2) });
    assert_eq!(
        (leader.partition.producers().clone(), leader.stable()),
        before
    );
    assert_eq!(leader.partition.aborted().iter().count(), 0);
    // Truncation below the high watermark, which only an unclean election causes.
    leader.step(Event::Truncate { to: Offset::ZERO });
    assert_eq!(leader.partition.producers(), &ProducerStates::default());
    assert_eq!((leader.stable(), leader.end()), (0, 0));
}

#[test]
fn a_leader_does_not_truncate() {
    let mut leader = Leader::unverified();
    leader.produce(Data::plain(1, 0, 0)).unwrap();
    assert_eq!(leader.step(Event::Truncate { to: Offset::ZERO }), []);
    assert_eq!(leader.end(), 1);
}

#[test]
fn the_snapshot_encoding_matches_kafka() {
    let mut leader = Leader::unverified();
    leader.produce(Data::txn(258, 3, 7).of(2)).unwrap();
    let bytes = leader.partition.snapshot().to_bytes();
    let crc = crc32c::crc32c(&bytes[6..]);
    let mut expected = vec![0, 1];
    expected.extend_from_slice(&crc.to_be_bytes());
    expected.extend_from_slice(&[0, 0, 0, 1]);
    expected.extend_from_slice(&[0, 0, 0, 0, 0, 0, 1, 2]);
    expected.extend_from_slice(&[0, 3]);
    expected.extend_from_slice(&[0, 0, 0, 8]);
    expected.extend_from_slice(&[0, 0, 0, 0, 0, 0, 0, 1]);
    expected.extend_from_slice(&[0, 0, 0, 1]);
    expected.extend_from_slice(&[0; 8]);
    expected.extend_from_slice(&[0xff; 4]);
    expected.extend_from_slice(&[0; 8]);
    assert_eq!(&bytes[..], &expected[..]);
}

/// Its responses were lost in the broker's crash.
#[test]
fn retries_of_all_in_flight_batches_are_deduplicated_after_a_restart() {
    let mut leader = Leader::unverified();
    for sequence in 0..7 {
        leader.produce(Data::plain(1, 0, sequence)).unwrap();
    }
    leader.replicate_all();
    let snapshot = leader.partition.snapshot();
    let snapshot = Snapshot::from_bytes(snapshot.offset, &snapshot.to_bytes()).unwrap();
    leader.partition = recovered(stored(&leader.partition, Some(snapshot)));
    leader.step(Event::BecomeLeader {
        leader_epoch: LeaderEpoch::new(2),
    });
    let again = [2, 3, 4, 5, 6].map(|sequence| leader.produce_at(Data::plain(1, 0, sequence)));
    assert_eq!(again, [2, 3, 4, 5, 6].map(Ok));
    assert_eq!(leader.produce_at(Data::plain(1, 0, 7)), Ok(7));
}

#[test]
fn a_snapshot_with_one_batch_of_each_producer_is_read() {
    let mut leader = Leader::unverified();
    for sequence in 0..3 {
        leader.produce(Data::plain(1, 0, sequence)).unwrap();
    }
    let bytes = leader.partition.snapshot().to_bytes();
    let mut last = vec![0, 1, 0, 0, 0, 0, 0, 0, 0, 1];
    last.extend_from_slice(&bytes[bytes.len() - 46..]);
    let crc = crc32c::crc32c(&last[6..]);
    last[2..6].copy_from_slice(&crc.to_be_bytes());
    let read = Snapshot::from_bytes(Offset::new(3), &last).unwrap();
    let state = read.producers.get(ProducerId::new(1)).unwrap();
    let known = leader.state(1).unwrap();
    assert_eq!(state.batches, known.batches[2..]);
}

#[test]
fn an_invalid_snapshot_is_rejected() {
    let mut leader = Leader::unverified();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    let snapshot = leader.partition.snapshot();
    let good = snapshot.to_bytes();
    let read = |bytes: &[u8]| Snapshot::from_bytes(snapshot.offset, bytes);
    assert_eq!(read(&good), Ok(snapshot.clone()));
    for cut in 0..good.len() {
        assert!(read(&good[..cut]).is_err(), "{cut}");
    }
    for at in 0..good.len() {
        let mut bytes = good.to_vec();
        bytes[at] ^= 0x10;
        assert!(read(&bytes).is_err(), "{at}");
    }
    // Good bytes at another offset: the transaction would begin after the log's end (KAFKA-6683).
    assert_eq!(
        Snapshot::from_bytes(Offset::ZERO, &good),
        Err(SnapshotError::Producer(0))
    );
}

#[test]
fn a_snapshot_keeps_producers_without_data() {
    let mut leader = Leader::tv2();
    leader.mark(Marker::tv2(1, 4, Abort).by(2)).unwrap();
    leader.produce(Data::txn(2, 0, 0)).unwrap();
    leader.replicate_all();
    let bytes = leader.partition.snapshot().to_bytes();
    let snapshot = Snapshot::from_bytes(leader.partition.log().end_offset(), &bytes).unwrap();
    let again = recovered(stored(&leader.partition, Some(snapshot)));
    assert_eq!(again.producers(), leader.partition.producers());
    assert_eq!(again.last_stable_offset(), Offset::new(1));
}

#[test]
fn a_snapshot_beyond_the_log_or_the_high_watermark_is_not_used() {
    let mut leader = Leader::unverified();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    leader.step(Event::Replicated {
        up_to: Offset::new(1),
    });
    leader.mark(Marker::tv1(1, 0, Abort)).unwrap();
    let snapshot = leader.partition.snapshot();
    // The marker is not replicated: a consumer must not pass the transaction after a restart either.
    let again = recovered(stored(&leader.partition, Some(snapshot.clone())));
    assert_eq!(again.last_stable_offset(), Offset::ZERO);
    assert_eq!(again.producers(), leader.partition.producers());
    // The marker is gone.
    let mut cut = stored(&leader.partition, Some(snapshot));
    cut.batches.pop();
    let again = recovered(cut);
    assert_eq!(again.producers().ongoing().count(), 1);
    assert_eq!(again.aborted().iter().count(), 0);
}

#[test]
fn recovery_rejects_a_log_with_decreasing_offsets() {
    let mut leader = Leader::unverified();
    leader.produce(Data::plain(1, 0, 0)).unwrap();
    leader.produce(Data::plain(1, 0, 1)).unwrap();
    let mut corrupt = stored(&leader.partition, None);
    corrupt.batches.swap(0, 1);
    assert_eq!(
        Partition::recover(PartitionConfig::default(), corrupt),
        Err(RecoveryError::Batch(Offset::ZERO))
    );
}

#[test]
fn idle_producers_expire_unless_their_transaction_is_open() {
    const DAY: i64 = 86_400_000;
    let mut leader = Leader::tv1();
    leader.produce(Data::plain(1, 0, 0)).unwrap();
    leader.produce(Data::txn(2, 0, 0)).unwrap();
    leader.send(Data::txn(3, 0, 0));
    leader.now = DAY - 1;
    leader.step(Event::Tick);
    assert!(leader.state(1).is_some());
    leader.now = DAY;
    leader.step(Event::Tick);
    assert_eq!(leader.state(1), None);
    assert!(leader.state(2).is_some());
    assert_eq!(leader.partition.verifications().iter().count(), 0);
    // Rolling back the log end does not restore the expired producer.
    leader.step(Event::AppendFailed {
        from: Offset::new(1),
    });
    assert_eq!(leader.state(1), None);
}
