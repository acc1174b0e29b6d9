use super::*;
use crate::coordinator::end_txn_tv2::{Attempt, Row, row};
use TransactionState::{
    CompleteAbort, CompleteCommit, Dead, Empty, Ongoing, PrepareAbort, PrepareCommit,
    PrepareEpochFence,
};

#[test]
fn end_txn_tv2_decision_table() {
    let wrong = Row::Reject(ErrorCode::InvalidTxnState);
    let retry = Row::Reject(ErrorCode::ConcurrentTransactions);
    let fenced = Row::Reject(ErrorCode::ProducerFenced);
    let unreachable = Row::Reject(ErrorCode::UnknownServerError);
    // State; abort again, abort; commit again, commit.
    let rows = [
        (
            Ongoing,
            fenced,
            Row::Begin(PrepareAbort),
            fenced,
            Row::Begin(PrepareCommit),
        ),
        (Empty, fenced, Row::EmptyAbort, fenced, wrong),
        (
            CompleteAbort,
            Row::AlreadyDone,
            Row::EmptyAbort,
            wrong,
            wrong,
        ),
        (
            CompleteCommit,
            wrong,
            Row::EmptyAbort,
            Row::AlreadyDone,
            wrong,
        ),
        (PrepareCommit, wrong, fenced, retry, fenced),
        (PrepareAbort, retry, fenced, wrong, fenced),
        (Dead, unreachable, unreachable, unreachable, unreachable),
        (
            PrepareEpochFence,
            unreachable,
            unreachable,
            unreachable,
            unreachable,
        ),
    ];
    for (state, abort_again, abort, commit_again, commit) in rows {
        assert_eq!(row(state, ABORT, Attempt::Retry), abort_again, "{state:?}");
        assert_eq!(row(state, ABORT, Attempt::Current), abort, "{state:?}");
        assert_eq!(
            row(state, COMMIT, Attempt::Retry),
            commit_again,
            "{state:?}"
        );
        assert_eq!(row(state, COMMIT, Attempt::Current), commit, "{state:?}");
    }
}

#[test]
fn end_txn_response_by_state_result_and_epoch() {
    let (fenced, wrong) = (
        Err(ErrorCode::ProducerFenced),
        Err(ErrorCode::InvalidTxnState),
    );
    let raised = Ok(Some(producer(7, 3)));
    let same = Ok(Some(producer(7, 2)));
    // State at (7, 2); commit or abort; responses for epochs 0, 1, 2, 3.
    let rows = [
        (Empty, COMMIT, [fenced, fenced, wrong, fenced]),
        (Empty, ABORT, [fenced, fenced, raised, fenced]),
        (Ongoing, COMMIT, [fenced, fenced, raised, fenced]),
        (Ongoing, ABORT, [fenced, fenced, raised, fenced]),
        (CompleteCommit, COMMIT, [fenced, same, wrong, fenced]),
        (CompleteCommit, ABORT, [fenced, wrong, raised, fenced]),
        (CompleteAbort, COMMIT, [fenced, wrong, wrong, fenced]),
        (CompleteAbort, ABORT, [fenced, same, raised, fenced]),
    ];
    for (state, result, responses) in rows {
        for (epoch, response) in (0..).zip(responses) {
            let mut fixture = Fixture::given(TV2, &stored(state, 7, 2));
            assert_eq!(
                fixture.end(end(5, claim(7, epoch), result)),
                response,
                "{state:?} {result:?} {epoch}"
            );
            let other = fixture.end(end(5, claim(8, epoch), result));
            let rejected = other == Err(ErrorCode::InvalidProducerIdMapping)
                || other == Err(ErrorCode::ConcurrentTransactions);
            assert!(rejected, "{other:?}");
        }
    }
}

#[test]
fn a_completing_transaction_returns_concurrent_transactions_for_any_request() {
    for state in [PrepareCommit, PrepareAbort] {
        let mut fixture = Fixture::given(TV2, &stored(state, 7, 2));
        for claimed in [claim(7, 1), claim(7, 2), claim(7, 0), claim(8, 1)] {
            for result in [COMMIT, ABORT] {
                assert_eq!(
                    fixture.end(end(5, claimed, result)),
                    Err(ErrorCode::ConcurrentTransactions)
                );
            }
        }
    }
}

#[test]
fn a_prepared_state_without_a_pending_transition_follows_the_decision_table() {
    for (result, other) in [(COMMIT, ABORT), (ABORT, COMMIT)] {
        let mut fixture = Fixture::given(TV2, &stored(Ongoing, 7, 1));
        assert_eq!(
            fixture.end(end(5, claim(7, 1), result)),
            Ok(Some(producer(7, 2)))
        );
        fixture.marker(MarkerOutcome::Answered(ErrorCode::None));
        fixture.append(AppendOutcome::Failed(ErrorCode::NotLeaderOrFollower));
        assert!(fixture.slot().pending().is_none());
        assert_eq!(
            fixture.end(end(5, claim(7, 1), result)),
            Err(ErrorCode::ConcurrentTransactions)
        );
        assert_eq!(
            fixture.end(end(5, claim(7, 1), other)),
            Err(ErrorCode::InvalidTxnState)
        );
        for epoch in [0, 2, 3] {
            assert_eq!(
                fixture.end(end(5, claim(7, epoch), result)),
                Err(ErrorCode::ProducerFenced)
            );
        }
        assert_eq!(
            fixture.end(end(5, claim(8, 1), result)),
            Err(ErrorCode::InvalidProducerIdMapping)
        );
    }
}

#[test]
fn end_txn_bumps_the_epoch_and_the_marker_carries_it() {
    for (result, prepared, complete) in [
        (COMMIT, PrepareCommit, CompleteCommit),
        (ABORT, PrepareAbort, CompleteAbort),
    ] {
        let mut fixture = Fixture::given(TV2, &stored(Ongoing, 7, 1));
        assert_eq!(
            fixture.end(end(5, claim(7, 1), result)),
            Ok(Some(producer(7, 2)))
        );
        assert_eq!(fixture.brief(), (prepared, 7, 2));
        let ticket = MarkerTicket {
            transactional_id: id(),
            partition: 0,
            coordinator_epoch: epoch(3),
            producer: producer(7, 2),
            result,
            transaction_version: TV2,
        };
        assert_eq!(fixture.markers, [(ticket, p0())]);
        fixture.settle();
        assert_eq!(fixture.brief(), (complete, 7, 2));
        assert_eq!(
            fixture.now_holds().last_producer_epoch,
            ProducerEpoch::from_wire(1)
        );
        assert_eq!(
            fixture.now_holds().previous_producer_id,
            Some(ProducerId::new(7))
        );
    }
}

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
fn an_empty_abort_at_epoch_exhaustion_rotates_the_producer_id() {
    let mut fixture = Fixture::given(TV2, &stored(CompleteCommit, 42, EXH));
    assert_eq!(
        fixture.end(end(5, claim(42, EXH), ABORT)),
        Ok(Some(producer(P, 0)))
    );
    fixture.settle();
    assert_eq!(fixture.brief(), (CompleteAbort, P, 0));
    assert_eq!(
        fixture.end(end(5, claim(42, EXH), ABORT)),
        Ok(Some(producer(P, 0))),
        "a retry"
    );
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
fn a_fenced_producer_can_abort_but_its_commit_returns_invalid_txn_state() {
    let mut fixture = Fixture::given(TV2, &stored(Ongoing, 7, 1));
    assert_eq!(
        fixture.init(init(None)),
        Err(ErrorCode::ConcurrentTransactions)
    );
    fixture.settle();
    assert_eq!(
        fixture.end(end(5, claim(7, 1), ABORT)),
        Ok(Some(producer(7, 2))),
        "the transaction was aborted"
    );
    assert_eq!(
        fixture.end(end(5, claim(7, 1), COMMIT)),
        Err(ErrorCode::InvalidTxnState)
    );
}

#[test]
fn a_delayed_end_txn_cannot_end_the_next_transaction() {
    // KAFKA-17754.
    let mut fixture = Fixture::ongoing(TV2);
    assert_eq!(
        fixture.end(end(5, claim(P, 0), COMMIT)),
        Ok(Some(producer(P, 1)))
    );
    fixture.settle();
    assert_eq!(
        fixture.add(add(AddPartitionsToTxnForm::Broker, claim(P, 1), &[p1()])),
        ErrorCode::None
    );
    assert_eq!(
        fixture.end(end(5, claim(P, 0), COMMIT)),
        Err(ErrorCode::ProducerFenced)
    );
    assert_eq!(fixture.brief(), (Ongoing, P, 1));
}

#[test]
fn the_request_version_selects_tv1_or_tv2_regardless_of_the_feature_level() {
    let mut fixture = Fixture::given(TV1, &stored(Ongoing, 7, 1));
    assert_eq!(
        fixture.end(end(5, claim(7, 1), COMMIT)),
        Ok(Some(producer(7, 2)))
    );
    fixture.settle();
    assert_eq!(fixture.brief(), (CompleteCommit, 7, 2));
    assert_eq!(fixture.now_holds().client_transaction_version, TV2);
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
