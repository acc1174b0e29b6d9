//! Marker validation on a leader.

use super::*;
use crate::error_code::ErrorCode::InvalidProducerEpoch;
use crate::types::TransactionResult::{Abort, Commit};

const MAX: i16 = i16::MAX;

#[test]
fn markers_validate_the_producer_epoch() {
    // (the partition's state: epoch, whether a transaction is open), marker epoch, TV1 result, TV2 result.
    let rejected = Err(InvalidProducerEpoch);
    let table = [
        (None, 0, Ok(()), Ok(())),
        (Some((5, true)), 4, rejected, rejected),
        (Some((5, true)), 5, Ok(()), rejected),
        (Some((5, true)), 6, Ok(()), Ok(())),
        (Some((5, true)), 9, Ok(()), Ok(())),
        (Some((5, false)), 4, rejected, rejected),
        // KAFKA-19999: a retry of a marker that was already written.
        (Some((5, false)), 5, Ok(()), Ok(())),
        (Some((5, false)), 6, Ok(()), Ok(())),
        // KAFKA-20090: nothing is above 32767.
        (Some((MAX, true)), MAX, Ok(()), Ok(())),
        (Some((MAX - 1, true)), MAX, Ok(()), Ok(())),
        (Some((MAX - 1, true)), MAX - 1, Ok(()), rejected),
    ];
    for (known, epoch, tv1, tv2) in table {
        let mut leader = Leader::unverified();
        if let Some((epoch, open)) = known {
            let data = Data {
                transactional: open,
                ..Data::txn(1, epoch, 0)
            };
            leader.produce(data).unwrap();
        }
        let before = leader.end();
        assert_eq!(
            leader.clone().mark(Marker::tv1(1, epoch, Abort)),
            tv1,
            "{known:?} {epoch}"
        );
        assert_eq!(
            leader.mark(Marker::tv2(1, epoch, Abort)),
            tv2,
            "{known:?} {epoch}"
        );
        assert_eq!(leader.end() - before, i64::from(tv2.is_ok()));
    }
}

#[test]
fn a_marker_ends_the_transaction_and_clears_its_state() {
    // Nothing of an aborted transaction is left behind.
    let mut leader = Leader::tv2();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    leader.now = 77;
    leader.mark(Marker::tv2(1, 1, Abort).by(4)).unwrap();
    let state = leader.state(1).unwrap();
    assert_eq!(state.epoch, ProducerEpoch::new(1));
    assert_eq!(state.coordinator_epoch, Some(CoordinatorEpoch::new(4)));
    assert_eq!(state.last_timestamp, Timestamp::from_millis(77));
    assert_eq!(state.current_txn_first_offset, None);
    assert_eq!(state.batches, []);
    assert_eq!(leader.partition.producers().ongoing().count(), 0);
}

#[test]
fn a_marker_is_acknowledged_after_replication() {
    let mut leader = Leader::tv2();
    leader.produce(Data::txn(1, 0, 0)).unwrap();
    leader.mark(Marker::tv2(1, 1, Commit)).unwrap();
    assert_eq!(
        leader.step(Event::Replicated {
            up_to: Offset::new(1)
        }),
        []
    );
    assert!(matches!(
        leader.step(Event::Replicated {
            up_to: Offset::new(2)
        })[..],
        [Effect::Reply {
            answer: Answer::WriteTxnMarker(Ok(())),
            ..
        }]
    ));
}

#[test]
fn an_admin_marker_is_accepted_until_a_coordinator_epoch_fences_it() {
    let mut leader = Leader::tv1();
    let operator = CoordinatorEpoch::OPERATOR;
    let results =
        [operator, operator, CoordinatorEpoch::new(0), operator].map(|coordinator_epoch| {
            let marker = WriteTxnMarker {
                request: RequestId(0),
                producer_id: ProducerId::new(1),
                producer_epoch: ProducerEpoch::ZERO,
                result: TransactionResult::Abort,
                coordinator_epoch,
                transaction_version: TransactionVersion::V0,
            };
            leader
                .partition
                .append_marker(&marker, Timestamp::from_millis(0))?;
            Ok(leader
                .partition
                .producers()
                .get(marker.producer_id)
                .unwrap()
                .coordinator_epoch)
        });
    let fenced = Err(ErrorCode::TransactionCoordinatorFenced);
    assert_eq!(
        results,
        [
            Ok(None),
            Ok(None),
            Ok(Some(CoordinatorEpoch::new(0))),
            fenced
        ]
    );
}
