//! Bugs that brokers have had in this layer. Each test names the bug and shows the right behaviour.

use super::*;
use crate::error_code::ErrorCode::{
    ConcurrentTransactions, InvalidProducerEpoch, InvalidTxnState, NetworkException,
    NotEnoughReplicas, OutOfOrderSequenceNumber, TransactionAbortable,
    TransactionCoordinatorFenced,
};
use crate::protocol_fixes::ProtocolFixes;
use crate::types::TransactionResult::{Abort, Commit};

/// Whether the effects include a verification request.
fn requests_verification(effects: &[Effect]) -> bool {
    effects
        .iter()
        .any(|effect| matches!(effect, Effect::AskCoordinator { .. }))
}

#[test]
fn a_late_produce_after_the_abort_opens_no_transaction() {
    // P registers p0 and its Produce is held; it gives up, the abort marker lands; then the Produce arrives.
    let mut leader = Leader::tv1();
    leader.mark(Marker::tv1(1, 0, Abort)).unwrap();
    let (late, effects) = leader.send(Data::txn(1, 0, 0));
    assert!(requests_verification(&effects));
    let response = produced(&leader.complete_verification(late, Err(TransactionAbortable)));
    assert_eq!(response, Some(Err(TransactionAbortable)));
    leader.replicate_all();
    assert_eq!(leader.stable(), leader.end());
}

#[test]
fn a_marker_invalidates_an_earlier_verification() {
    let mut leader = Leader::tv1();
    let (request, _) = leader.send(Data::txn(1, 0, 0));
    // "Ongoing, and this partition is in": but before the append the transaction is aborted here.
    leader.mark(Marker::tv1(1, 0, Abort)).unwrap();
    assert_eq!(
        produced(&leader.complete_verification(request, Ok(()))),
        Some(Err(InvalidTxnState))
    );
    leader.replicate_all();
    assert_eq!(leader.stable(), leader.end());
}

#[test]
fn a_second_verification_does_not_revalidate_the_first() {
    let mut leader = Leader::tv1();
    let (first, _) = leader.send(Data::txn(1, 0, 0));
    leader.mark(Marker::tv1(1, 0, Abort)).unwrap();
    let (second, _) = leader.send(Data::txn(1, 0, 0));
    assert_eq!(
        produced(&leader.complete_verification(first, Ok(()))),
        Some(Err(InvalidTxnState))
    );
    assert!(matches!(
        produced(&leader.complete_verification(second, Ok(()))),
        Some(Ok(_))
    ));
}

#[test]
fn an_open_transaction_of_an_older_epoch_does_not_skip_verification() {
    // T1's marker is in flight when T2's first batch arrives with the next epoch. The batch must be verified, and the
    // coordinator reports that T1 is still completing.
    let mut leader = Leader::tv2();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    let (request, effects) = leader.send(Data::txn(1, 1, 0));
    assert!(requests_verification(&effects));
    let response = produced(&leader.complete_verification(request, Err(ConcurrentTransactions)));
    assert_eq!(response, Some(Err(ConcurrentTransactions)));
    leader.mark(Marker::tv2(1, 1, Commit)).unwrap();
    assert_eq!(leader.produce_at(Data::txn(1, 1, 0)), Ok(2));
    leader.mark(Marker::tv2(1, 2, Abort)).unwrap();
    leader.replicate_all();
    assert_eq!(leader.committed_values(), ["1/0/0"]);
}

#[test]
fn the_previous_marker_does_not_clear_the_verification_of_the_next_transaction() {
    // T2's first batch waits for the coordinator while T1's marker, which carries T2's epoch, lands (KAFKA-18654).
    let mut leader = Leader::tv2();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    let (next, effects) = leader.send(Data::txn(1, 1, 0));
    assert!(requests_verification(&effects));
    leader.mark(Marker::tv2(1, 1, Commit)).unwrap();
    assert!(matches!(
        produced(&leader.complete_verification(next, Ok(()))),
        Some(Ok(_))
    ));
    // A later marker still clears the verification state.
    let (late, _) = leader.send(Data::txn(2, 1, 0));
    leader.mark(Marker::tv2(2, 2, Abort)).unwrap();
    assert_eq!(
        produced(&leader.complete_verification(late, Ok(()))),
        Some(Err(InvalidProducerEpoch))
    );
}

#[test]
fn with_verification_disabled_tv2_still_adds_the_partition() {
    let mut leader = Leader::unverified();
    assert!(!requests_verification(&leader.send(Data::txn(1, 0, 0)).1));
    leader.support = TransactionSupport::Add;
    assert!(requests_verification(&leader.send(Data::txn(2, 0, 0)).1));
}

#[test]
fn a_repeated_tv2_marker_does_not_end_the_next_transaction() {
    let mut leader = Leader::tv2();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    leader.mark(Marker::tv2(1, 1, Commit)).unwrap();
    leader.produce(Data::txn(1, 1, 0)).unwrap();
    assert_eq!(
        leader.mark(Marker::tv2(1, 1, Commit)),
        Err(InvalidProducerEpoch)
    );
    leader.mark(Marker::tv2(1, 2, Abort)).unwrap();
    leader.replicate_all();
    assert_eq!(leader.committed_values(), ["1/0/0"]);
}

#[test]
fn a_repeated_marker_is_accepted_without_an_open_transaction() {
    let mut leader = Leader::tv2();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    leader.mark(Marker::tv2(1, 1, Abort)).unwrap();
    assert_eq!(leader.mark(Marker::tv2(1, 1, Abort)), Ok(()));
    assert_eq!(leader.end(), 3);
    assert_eq!(leader.partition.aborted().iter().count(), 1);
}

#[test]
fn a_marker_for_an_expired_producer_is_accepted() {
    let mut leader = Leader::tv2();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    leader.mark(Marker::tv2(1, 1, Commit)).unwrap();
    leader.now = 86_400_000;
    leader.step(Event::Tick);
    assert_eq!(leader.state(1), None);
    assert_eq!(leader.mark(Marker::tv2(1, 1, Commit)), Ok(()));
}

#[test]
fn a_deposed_coordinator_gets_transaction_coordinator_fenced() {
    let mut leader = Leader::tv1();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    leader.mark(Marker::tv1(1, 0, Commit).by(2)).unwrap();
    leader.produce(Data::txn(1, 0, 1)).unwrap();
    assert_eq!(
        leader.mark(Marker::tv1(1, 0, Commit).by(1)),
        Err(TransactionCoordinatorFenced)
    );
    leader.mark(Marker::tv1(1, 0, Abort).by(2)).unwrap();
    leader.replicate_all();
    assert_eq!(leader.committed_values(), ["1/0/0"]);
}

/// The purpose of the coordinator epoch. The partition has seen epoch 2, so it rejects any marker of epoch 1; only
/// epoch 2 decides the transaction.
#[test]
fn the_coordinator_epoch_stops_a_zombie_coordinator() {
    let mut leader = Leader::tv2();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    leader.mark(Marker::tv2(1, 1, Abort).by(2)).unwrap();
    leader.produce(Data::txn(1, 1, 0)).unwrap();
    for result in [Commit, Abort] {
        assert_eq!(
            leader.mark(Marker::tv2(1, 2, result).by(1)),
            Err(TransactionCoordinatorFenced)
        );
    }
    leader.mark(Marker::tv2(1, 2, Commit).by(2)).unwrap();
    leader.replicate_all();
    assert_eq!(leader.committed_values(), ["1/1/0"]);
}

#[test]
fn a_fetch_keeps_its_upper_bound_when_the_high_watermark_advances() {
    // KAFKA-9807: the high watermark moves between the bound and the read.
    let mut leader = Leader::unverified();
    leader.produce(Data::plain(1, 0, 0)).unwrap();
    leader.replicate_all();
    let bound = leader.partition.fetch_bound(IsolationLevel::ReadCommitted);
    leader.produce(Data::txn(2, 0, 0)).unwrap();
    leader.replicate_all();
    let data = leader
        .partition
        .fetch_data(Offset::ZERO, bound, usize::MAX)
        .unwrap();
    assert_eq!(data.upper, Offset::new(1));
}

#[test]
fn an_abort_during_a_fetch_exposes_no_aborted_records() {
    let mut leader = Leader::unverified();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    leader.mark(Marker::tv1(1, 0, Abort)).unwrap();
    leader.replicate_all();
    let bound = leader.partition.fetch_bound(IsolationLevel::ReadCommitted);
    let data = leader
        .partition
        .fetch_data(Offset::ZERO, bound, usize::MAX)
        .unwrap();
    leader.produce(Data::txn(1, 0, 1)).unwrap();
    leader.mark(Marker::tv1(1, 0, Abort)).unwrap();
    leader.replicate_all();
    let aborted = leader.partition.fetch_aborted(Offset::ZERO, data.upper);
    assert_eq!(
        reference::filtered(&data.batches, &aborted),
        Vec::<String>::new()
    );
}

#[test]
fn a_later_batch_does_not_overtake_one_awaiting_verification() {
    for mut leader in [Leader::tv1(), Leader::tv2()] {
        let (first, _) = leader.send(Data::txn(1, 0, 0));
        let (second, _) = leader.send(Data::txn(1, 0, 1));
        let rejected = produced(&leader.complete_verification(first, Err(NetworkException)));
        assert_eq!(rejected, Some(Err(NotEnoughReplicas)));
        let early = produced(&leader.complete_verification(second, Ok(())));
        assert_eq!(early, Some(Err(OutOfOrderSequenceNumber)));
        assert_eq!(leader.produce_at(Data::txn(1, 0, 0)), Ok(0));
        assert_eq!(leader.produce_at(Data::txn(1, 0, 1)), Ok(1));
    }
}

#[test]
fn a_non_transactional_batch_is_rejected_in_an_open_transaction() {
    let mut leader = Leader::tv1();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    assert_eq!(leader.produce(Data::plain(1, 0, 1)), Err(InvalidTxnState));
    leader.mark(Marker::tv1(1, 0, Abort)).unwrap();
    leader.replicate_all();
    assert_eq!(leader.committed_values(), Vec::<String>::new());
}

#[test]
fn a_marker_defers_producer_expiry() {
    let mut leader = Leader::tv1();
    leader.produce(Data::txn(1, 3, 0)).unwrap();
    leader.now = 86_400_000;
    leader.mark(Marker::tv1(1, 3, Abort).by(5)).unwrap();
    leader.step(Event::Tick);
    assert_eq!(
        leader.mark(Marker::tv1(1, 3, Abort).by(4)),
        Err(TransactionCoordinatorFenced)
    );
}

#[test]
fn a_late_marker_of_an_older_epoch_returns_invalid_producer_epoch() {
    // The marker that ends the older transaction also bumps the epoch; its duplicate arrives after the new data.
    let mut leader = Leader::tv2();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    leader.mark(Marker::tv2(1, 1, Abort)).unwrap();
    leader.produce(Data::txn(1, 1, 0)).unwrap();
    assert_eq!(
        leader.mark(Marker::tv2(1, 1, Abort)),
        Err(InvalidProducerEpoch)
    );
    assert_eq!(
        leader.mark(Marker::tv1(1, 0, Abort)),
        Err(InvalidProducerEpoch)
    );
    leader.mark(Marker::tv2(1, 2, Commit)).unwrap();
    leader.replicate_all();
    assert_eq!(leader.committed_values(), ["1/1/0"]);
}

#[test]
fn sequences_wrap_over_the_window_and_the_snapshot() {
    let mut leader = Leader::unverified();
    leader
        .produce(Data::plain(1, 0, i32::MAX - 1).of(4))
        .unwrap();
    let kept = leader.state(1).unwrap().batches[0];
    assert_eq!(kept.first_sequence().get(), i32::MAX - 1);
    assert_eq!(kept.last_sequence.get(), 1);
    assert_eq!(
        leader.produce_at(Data::plain(1, 0, i32::MAX - 1).of(4)),
        Ok(0)
    );
    let bytes = leader.partition.snapshot().to_bytes();
    let snapshot = Snapshot::from_bytes(Offset::new(4), &bytes).unwrap();
    let restored = snapshot.producers.get(ProducerId::new(1)).unwrap();
    assert_eq!(restored.batches, [kept]);
    assert_eq!(leader.produce_at(Data::plain(1, 0, 2)), Ok(4));
}

#[test]
fn with_the_fixes_a_tv1_guard_does_not_survive_a_marker_in_a_fenced_instances_tv2_entry() {
    for (fixes, error) in [
        (ProtocolFixes::NONE, None),
        (ProtocolFixes::ALL, Some(InvalidTxnState)),
    ] {
        let mut leader = Leader::tv2();
        leader.partition.select_protocol_fixes(fixes);
        let (fenced, _) = leader.send(Data::txn(1, 0, 0));
        leader.complete_verification(fenced, Err(InvalidProducerEpoch));
        leader.support = TransactionSupport::VerifyOrAbortable;
        let (late, _) = leader.send(Data::txn(1, 1, 0));
        leader.mark(Marker::tv1(1, 1, Abort)).unwrap();
        let response = produced(&leader.complete_verification(late, Ok(())));
        assert_eq!(response.map(Result::err), Some(error));
    }
}

#[test]
fn a_replayed_batch_of_an_expired_producer_is_no_duplicate_for_its_next_transaction() {
    // The producer expires, and starts again at sequence 0. A replay of the log then caches the sequences 0, 1 and 0, so the first
    // batch of its next transaction matches one that is not the last of an ended transaction.
    let mut leader = Leader::tv1();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    leader.produce(Data::txn(1, 0, 1)).unwrap();
    leader.mark(Marker::tv1(1, 0, Commit)).unwrap();
    leader.replicate_all();
    let never = Timestamp::from_millis(i64::MAX);
    leader.partition.expire_producer(ProducerId::new(1), never);
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    leader.mark(Marker::tv1(1, 0, Commit)).unwrap();
    leader.replicate_all();

    let log = leader.partition.log();
    let stored = Stored {
        batches: log.batches_from(Offset::ZERO).cloned().collect(),
        snapshot: None,
        aborted: AbortedIndex::default(),
        high_watermark: log.end_offset(),
    };
    leader.partition = Partition::recover(PartitionConfig::default(), stored).unwrap();
    let leader_epoch = LeaderEpoch::new(9);
    leader.step(Event::BecomeLeader { leader_epoch });
    assert_eq!(
        leader.produce_at(Data::txn(1, 0, 1)),
        Err(ErrorCode::UnknownProducerId)
    );
}
