//! Produce validation on a leader.

use super::*;
use crate::batch::RecordBatch;
use crate::error_code::ErrorCode::{
    ClusterAuthorizationFailed, ConcurrentTransactions, CoordinatorLoadInProgress,
    CoordinatorNotAvailable, CorruptMessage, InvalidProducerEpoch, InvalidProducerIdMapping,
    InvalidRecord, InvalidTxnState, NetworkException, NotCoordinator, NotEnoughReplicas,
    NotLeaderOrFollower, OutOfOrderSequenceNumber, ProducerFenced, TransactionAbortable,
    TransactionalIdAuthorizationFailed,
};
use crate::protocol_fixes::ProtocolFixes;
use crate::types::TransactionResult::{Abort, Commit};

#[test]
fn produce_requires_exactly_one_valid_data_batch() {
    let good = Data::txn(1, 0, 0).bytes();
    let two: Bytes = [good.clone(), good.clone()].concat().into();
    let mut corrupt = good.to_vec();
    corrupt[62] ^= 1;
    let mut control = Data::txn(1, 0, 0).batch();
    control.is_control = true;
    let cases: [(&str, Bytes, ErrorCode); 6] = [
        ("empty", Bytes::new(), InvalidRecord),
        ("two", two, InvalidRecord),
        ("cut", good.slice(..70), InvalidRecord),
        ("corrupt", corrupt.into(), CorruptMessage),
        (
            "control",
            control.write().unwrap().bytes().clone(),
            InvalidRecord,
        ),
        ("no sequence", Data::txn(1, 0, -1).bytes(), InvalidRecord),
    ];
    for (name, records, code) in cases {
        let mut leader = Leader::tv1();
        let before = leader.partition.clone();
        assert_eq!(leader.rejection(records), Some(code), "{name}");
        assert_eq!(leader.partition, before, "{name}");
    }
}

#[test]
fn a_batch_without_a_producer_id_opens_no_transaction() {
    let mut nobody = Data::txn(1, 0, 0).batch();
    nobody.producer = None;
    let mut leader = Leader::tv1();
    let effects = leader.step(Event::Produce(ProduceBatch::new(
        RequestId(1),
        Some(TransactionalId::new("t")),
        TransactionSupport::Verify,
        Acks::Leader,
        checked(nobody.write().unwrap().bytes().clone()).unwrap(),
    )));
    assert!(matches!(produced(&effects), Some(Ok(_))), "{effects:?}");
    assert_eq!(leader.partition.producers().ongoing().count(), 0);
    assert_eq!(leader.partition.parked().count(), 0);
}

#[test]
fn a_transaction_needs_a_transactional_id() {
    let mut leader = Leader::tv1();
    let effects = leader.step(Event::Produce(ProduceBatch::new(
        RequestId(1),
        None,
        TransactionSupport::Verify,
        Acks::All,
        checked(Data::txn(1, 0, 0).bytes()).unwrap(),
    )));
    assert_eq!(
        produced(&effects),
        Some(Err(TransactionalIdAuthorizationFailed))
    );
}

#[test]
fn a_follower_returns_not_leader_or_follower() {
    let mut leader = Leader::tv1();
    leader.step(Event::BecomeFollower {
        leader_epoch: LeaderEpoch::new(2),
    });
    assert_eq!(
        leader.produce(Data::plain(1, 0, 0)),
        Err(NotLeaderOrFollower)
    );
    assert_eq!(
        leader.mark(Marker::tv1(1, 0, Commit)),
        Err(NotLeaderOrFollower)
    );
}

#[test]
fn acks_determines_when_the_response_is_sent() {
    let send = |acks| {
        let mut leader = Leader::tv1();
        let effects = leader.step(Event::Produce(ProduceBatch::new(
            RequestId(9),
            None,
            TransactionSupport::Add,
            acks,
            checked(Data::plain(1, 0, 0).bytes()).unwrap(),
        )));
        let at_once = produced(&effects).is_some();
        (at_once, produced(&leader.replicate_all()).is_some())
    };
    assert_eq!(send(Acks::None), (false, false));
    assert_eq!(send(Acks::Leader), (true, false));
    assert_eq!(send(Acks::All), (false, true));
}

#[test]
fn only_the_first_batch_of_a_transaction_is_verified() {
    for (mut leader, verify) in [(Leader::tv1(), true), (Leader::tv2(), false)] {
        let (request, effects) = leader.send(Data::txn(7, 3, 0));
        assert_eq!(
            effects,
            [Effect::AskCoordinator {
                request,
                transactional_id: TransactionalId::new("t"),
                producer_id: ProducerId::new(7),
                producer_epoch: ProducerEpoch::new(3),
                verify_only: verify,
            }]
        );
        assert_eq!(leader.end(), 0);
        assert!(matches!(
            leader.complete_verification(request, Ok(()))[..],
            [Effect::Append(_), Effect::Reply { .. }]
        ));
        let (_, effects) = leader.send(Data::txn(7, 3, 1));
        assert!(matches!(
            effects[..],
            [Effect::Append(_), Effect::Reply { .. }]
        ));
        // Non-transactional data of another producer is never verified, even with a transactional ID in the request
        // (KAFKA-14916).
        let (_, effects) = leader.send(Data::plain(8, 0, 0));
        assert!(matches!(
            effects[..],
            [Effect::Append(_), Effect::Reply { .. }]
        ));
    }
}

#[test]
fn verification_errors_are_translated() {
    use TransactionSupport::{Add, Verify, VerifyOrAbortable};
    let table: [(ErrorCode, [ErrorCode; 3]); 9] = [
        (ProducerFenced, [InvalidProducerEpoch; 3]),
        (
            TransactionAbortable,
            [InvalidTxnState, TransactionAbortable, TransactionAbortable],
        ),
        (ClusterAuthorizationFailed, [InvalidTxnState; 3]),
        (InvalidProducerIdMapping, [InvalidProducerIdMapping; 3]),
        (
            ConcurrentTransactions,
            [NotEnoughReplicas, NotEnoughReplicas, ConcurrentTransactions],
        ),
        (NetworkException, [NotEnoughReplicas; 3]),
        (CoordinatorLoadInProgress, [NotEnoughReplicas; 3]),
        (CoordinatorNotAvailable, [NotEnoughReplicas; 3]),
        (NotCoordinator, [NotEnoughReplicas; 3]),
    ];
    for (from_coordinator, to_client) in table {
        for (support, to_client) in [Verify, VerifyOrAbortable, Add].into_iter().zip(to_client) {
            let mut leader = Leader::with(PartitionConfig::default(), support);
            let (request, _) = leader.send(Data::txn(1, 0, 0));
            let effects = leader.complete_verification(request, Err(from_coordinator));
            assert_eq!(
                produced(&effects),
                Some(Err(to_client)),
                "{from_coordinator:?} {support:?}"
            );
            assert_eq!(leader.end(), 0);
            assert_eq!(leader.partition.parked().count(), 0);
        }
    }
}

#[test]
fn a_duplicate_verification_response_is_ignored() {
    let mut leader = Leader::tv1();
    let (request, _) = leader.send(Data::txn(1, 0, 0));
    leader.complete_verification(request, Ok(()));
    assert_eq!(leader.complete_verification(request, Ok(())), []);
    assert_eq!(leader.end(), 1);
}

#[test]
fn a_duplicate_batch_returns_its_original_offsets() {
    let mut leader = Leader::unverified();
    for sequence in 0..5 {
        assert_eq!(
            leader.produce_at(Data::plain(1, 0, 2 * sequence).of(2)),
            Ok(i64::from(2 * sequence))
        );
    }
    // M72: the duplicate window covers the maximum number of in-flight batches.
    for sequence in 0..5 {
        assert_eq!(
            leader.produce_at(Data::plain(1, 0, 2 * sequence).of(2)),
            Ok(i64::from(2 * sequence))
        );
    }
    assert_eq!(leader.end(), 10);
    // Not exactly the same sequences, so not a duplicate.
    assert_eq!(
        leader.produce(Data::plain(1, 0, 8)),
        Err(OutOfOrderSequenceNumber)
    );
    // Outside the window: OUT_OF_ORDER_SEQUENCE_NUMBER, never DUPLICATE_SEQUENCE_NUMBER.
    leader.produce(Data::plain(1, 0, 10)).unwrap();
    assert_eq!(
        leader.produce(Data::plain(1, 0, 0).of(2)),
        Err(OutOfOrderSequenceNumber)
    );
}

#[test]
fn a_duplicate_waits_for_the_high_watermark_like_the_original() {
    let mut leader = Leader::unverified();
    leader.produce(Data::plain(1, 0, 0)).unwrap();
    let again = |request, leader: &mut Leader| {
        leader.step(Event::Produce(ProduceBatch::new(
            RequestId(request),
            None,
            TransactionSupport::Add,
            Acks::All,
            checked(Data::plain(1, 0, 0).bytes()).unwrap(),
        )))
    };
    assert_eq!(again(70, &mut leader), []);
    leader.replicate_all();
    assert!(produced(&again(71, &mut leader)).is_some());
}

#[test]
fn sequence_validation_table() {
    let max = i32::MAX;
    // The appended batch (epoch, first sequence, count), the next batch, and whether it is in sequence.
    let table = [
        ("next", (0, 0, 3), (0, 3), Ok(3)),
        ("gap", (0, 0, 3), (0, 4), Err(OutOfOrderSequenceNumber)),
        (
            "again, but longer ago",
            (0, 3, 1),
            (0, 2),
            Err(OutOfOrderSequenceNumber),
        ),
        ("after the largest comes 0", (0, max, 1), (0, 0), Ok(1)),
        ("wrap inside a batch", (0, max, 3), (0, 2), Ok(3)),
        (
            "0 only after the largest",
            (0, 5, 1),
            (0, 0),
            Err(OutOfOrderSequenceNumber),
        ),
        ("a new epoch begins at 0", (0, 5, 1), (1, 0), Ok(1)),
        (
            "a new epoch elsewhere",
            (0, 5, 1),
            (1, 6),
            Err(OutOfOrderSequenceNumber),
        ),
        (
            "an older epoch",
            (1, 0, 1),
            (0, 1),
            Err(InvalidProducerEpoch),
        ),
    ];
    for (name, (epoch, first, count), (then_epoch, then), expected) in table {
        let mut leader = Leader::unverified();
        leader
            .produce(Data::plain(1, epoch, first).of(count))
            .unwrap();
        assert_eq!(
            leader.produce_at(Data::plain(1, then_epoch, then)),
            expected,
            "{name}"
        );
    }
}

#[test]
fn produce_errors_follow_their_precedence() {
    // Of an older epoch, unverified, out of order, inside an open transaction: each fault hides the later ones.
    let mut leader = Leader::tv1();
    leader.partition.select_protocol_fixes(ProtocolFixes::NONE);
    let (unverified, _) = leader.send(Data::txn(1, 5, 7));
    let (old, _) = leader.send(Data::txn(1, 4, 7));
    leader.mark(Marker::tv1(1, 5, Abort)).unwrap();
    let response = produced(&leader.complete_verification(old, Ok(())));
    assert_eq!(response, Some(Err(InvalidProducerEpoch)));
    let response = produced(&leader.complete_verification(unverified, Ok(())));
    assert_eq!(response, Some(Err(InvalidTxnState)));
    leader.produce(Data::txn(1, 5, 0)).unwrap();
    leader.produce(Data::txn(1, 5, 1)).unwrap();
    assert_eq!(
        leader.produce(Data::plain(1, 4, 7)),
        Err(InvalidProducerEpoch)
    );
    assert_eq!(
        leader.produce(Data::plain(1, 5, 7)),
        Err(OutOfOrderSequenceNumber)
    );
    assert_eq!(leader.produce(Data::plain(1, 5, 2)), Err(InvalidTxnState));
    // And duplicate detection precedes all of them.
    leader.mark(Marker::tv1(1, 5, Abort)).unwrap();
    assert_eq!(leader.produce_at(Data::txn(1, 5, 1)), Ok(2));
}

#[test]
fn a_failed_verification_keeps_its_lowest_sequence_unless_its_epoch_is_stale() {
    // Kafka 4.4: a newer epoch's sequence 0 stays the lowest until a marker, an older one's is never noted.
    for (epoch, then) in [(2, Ok(1)), (4, Err(OutOfOrderSequenceNumber))] {
        let mut leader = Leader::tv2();
        leader.partition.select_protocol_fixes(ProtocolFixes::NONE);
        leader.produce(Data::txn(1, 3, 0)).unwrap();
        let (request, effects) = leader.send(Data::txn(1, epoch, 0));
        let rejected = produced(&effects).unwrap_or_else(|| {
            produced(&leader.complete_verification(request, Err(ProducerFenced))).unwrap()
        });
        assert_eq!(rejected, Err(InvalidProducerEpoch));
        assert_eq!(leader.produce_at(Data::txn(1, 3, 1)), then, "{epoch}");
        leader.mark(Marker::tv2(1, 4, Abort)).unwrap();
        assert!(leader.produce(Data::txn(1, 4, 0)).is_ok());
    }
}

#[test]
fn a_new_epoch_continues_an_open_transaction_of_an_older_epoch() {
    // Kafka 4.4: once verification succeeds, the transaction keeps its first offset.
    let mut leader = Leader::tv1();
    leader.produce(Data::txn(1, 1, 0)).unwrap();
    assert_eq!(leader.produce_at(Data::txn(1, 3, 0)), Ok(1));
    let open: Vec<(Offset, ProducerId)> = leader.partition.producers().ongoing().collect();
    assert_eq!(open, [(Offset::ZERO, ProducerId::new(1))]);
}

#[test]
fn the_appended_batch_equals_the_produced_batch() {
    let mut leader = Leader::tv2();
    leader.produce(Data::plain(9, 0, 0)).unwrap();
    leader.produce(Data::txn(1, 0, 0).of(3)).unwrap();
    let stored: Vec<&RecordBatch> = leader
        .partition
        .log()
        .batches_from(Offset::new(2))
        .collect();
    let sent = RecordBatch::parse(Data::txn(1, 0, 0).of(3).bytes()).unwrap();
    let placed = sent
        .placed_at(Offset::new(1), Some(LeaderEpoch::new(1)))
        .unwrap();
    assert_eq!(stored, [&placed]);
}

/// librdkafka discards an unacknowledged batch at an abort, and gives its sequence numbers to the next transaction.
#[test]
fn no_sequence_of_an_ended_transaction_is_acknowledged() {
    let results = [TransactionResult::Abort, TransactionResult::Commit];
    let starts = [0, i32::MAX - 2];
    for (result, start) in results.into_iter().flat_map(|it| starts.map(|at| (it, at))) {
        let batch = |nth: i32| Data::txn(1, 0, start.wrapping_add(nth) & i32::MAX);
        let mut leader = Leader::tv1();
        // The first of these six batches is no longer retained.
        for nth in 0..6 {
            leader.produce(batch(2 * nth).of(2)).unwrap();
        }
        leader.mark(Marker::tv1(1, 0, result)).unwrap();
        for open in 0..=WINDOW as i32 {
            let expected = match open < WINDOW as i32 {
                true => ErrorCode::UnknownProducerId,
                false => ErrorCode::OutOfOrderSequenceNumber,
            };
            // A restart or a new leader has only what a snapshot holds.
            let snapshot = leader.partition.snapshot();
            let restored = Snapshot::from_bytes(snapshot.offset, &snapshot.to_bytes()).unwrap();
            let mut restarted = leader.clone();
            restarted.partition.producers = ProducerHistory::new(restored.producers);
            for (first, count) in (0..12).flat_map(|first| (1..4).map(move |it| (first, it))) {
                assert_eq!(leader.produce(batch(first).of(count)), Err(expected));
                assert_eq!(restarted.produce(batch(first).of(count)), Err(expected));
            }
            let gap = leader.produce(batch(13 + open));
            assert_eq!(gap, Err(ErrorCode::OutOfOrderSequenceNumber));
            let written = leader.produce(batch(12 + open)).unwrap();
            assert_eq!(leader.produce(batch(12 + open)), Ok(written), "a retry");
        }
    }
}
