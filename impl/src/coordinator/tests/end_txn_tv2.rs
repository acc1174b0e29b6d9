use super::*;
use TransactionState::{
    CompleteAbort, CompleteCommit, Empty, Ongoing, PrepareAbort, PrepareCommit,
};

#[test]
fn an_empty_abort_bumps_the_epoch_and_sends_no_marker() {
    for state in [Empty, CompleteCommit, CompleteAbort] {
        let mut fixture = Fixture::given(TV2, &stored(state, 7, 2));
        assert_eq!(
            fixture.end(end(5, claim(7, 2), ABORT)),
            Ok(Some(producer(7, 3)))
        );
        assert_eq!(fixture.markers, []);
        assert_eq!(fixture.brief(), (PrepareAbort, 7, 3));
        assert_eq!(fixture.now_holds().start_timestamp, Some(fixture.now));
        fixture.settle();
        assert_eq!(fixture.brief(), (CompleteAbort, 7, 3));
        assert_eq!(
            fixture.end(end(5, claim(7, 2), ABORT)),
            Ok(Some(producer(7, 3))),
            "a retry"
        );
    }
}

/// Semantics §4 A: a commit at the last epoch.
#[test]
fn epoch_exhaustion_rotates_the_producer_id() {
    let mut fixture = Fixture::given(TV2, &stored(Empty, 42, EXH));
    assert_eq!(
        fixture.add(add(AddPartitionsToTxnForm::Broker, claim(42, EXH), &[p0()])),
        ErrorCode::None
    );
    assert_eq!(
        fixture.end(end(5, claim(42, EXH), COMMIT)),
        Ok(Some(producer(P, 0)))
    );
    assert_eq!(fixture.brief(), (PrepareCommit, 42, MAX));
    assert_eq!(
        fixture.now_holds().next_producer_id,
        Some(ProducerId::new(P))
    );
    assert_eq!(
        fixture.now_holds().last_producer_epoch,
        ProducerEpoch::from_wire(EXH)
    );
    assert_eq!(fixture.markers[0].0.producer, producer(42, MAX));
    // KAFKA-18660: the client already has its new producer ID, and must get a retriable error.
    assert_eq!(
        fixture.add(add(AddPartitionsToTxnForm::Broker, claim(P, 0), &[p0()])),
        ErrorCode::ConcurrentTransactions
    );
    fixture.settle();
    assert_eq!(fixture.brief(), (CompleteCommit, P, 0));
    assert_eq!(
        fixture.now_holds().previous_producer_id,
        Some(ProducerId::new(42))
    );
    assert_eq!(fixture.now_holds().next_producer_id, None);
    assert_eq!(
        fixture.end(end(5, claim(42, EXH), COMMIT)),
        Ok(Some(producer(P, 0))),
        "a retry after the overflow"
    );
    assert_eq!(
        fixture.end(end(5, claim(42, EXH), ABORT)),
        Err(ErrorCode::InvalidTxnState)
    );
    assert_eq!(
        fixture.end(end(5, claim(42, EXH - 1), COMMIT)),
        Err(ErrorCode::InvalidProducerIdMapping)
    );
    assert_eq!(
        fixture.add(add(AddPartitionsToTxnForm::Broker, claim(P, 0), &[p0()])),
        ErrorCode::None
    );
    assert_eq!(
        fixture.end(end(5, claim(P, 0), COMMIT)),
        Ok(Some(producer(P, 1)))
    );
    assert_eq!(fixture.brief(), (PrepareCommit, P, 1));
    fixture.settle();
    assert_eq!(fixture.brief(), (CompleteCommit, P, 1));
}

#[test]
fn a_transaction_left_at_epoch_32767_by_fencing_can_still_be_aborted() {
    // KAFKA-20090's recovery: the marker stays at 32767 and the id is replaced.
    let mut fixture = Fixture::given(TV2, &stored(Ongoing, 42, MAX));
    assert_eq!(
        fixture.init(init(None)),
        Err(ErrorCode::ConcurrentTransactions)
    );
    assert_eq!(fixture.markers[0].0.producer, producer(42, MAX));
    fixture.settle();
    assert_eq!(fixture.brief(), (CompleteAbort, P, 0));
    // No client holds epoch 32767, so none commits with it; Kafka 4.4 has no record for that.
    let mut fixture = Fixture::given(TV2, &stored(Ongoing, 42, MAX));
    let commit = fixture.end(end(5, claim(42, MAX), COMMIT));
    assert_eq!(commit, Err(ErrorCode::UnknownServerError));
    assert_eq!(fixture.brief(), (Ongoing, 42, MAX));
    let abort = fixture.end(end(5, claim(42, MAX), ABORT));
    assert_eq!(abort, Ok(Some(producer(P, 0))));
}

#[test]
fn a_version_5_abort_before_any_epoch_is_known_gives_epoch_0() {
    // As in Kafka, -1 is the current epoch of a transactional ID whose first record could not be written.
    let mut fixture = Fixture::new(TV2);
    fixture.submit(Request::InitProducerId(init(None)));
    fixture.append(AppendOutcome::Failed(ErrorCode::RequestTimedOut));
    assert_eq!(
        fixture.end(end(5, claim(P, -1), ABORT)),
        Ok(Some(producer(P, 0)))
    );
}
