use super::*;
use crate::coordinator::end_txn_tv1::{Row, row};
use TransactionState::{
    CompleteAbort, CompleteCommit, Dead, Empty, Ongoing, PrepareAbort, PrepareCommit,
    PrepareEpochFence,
};

#[test]
fn end_txn_tv1_decision_table() {
    let wrong = Row::Reject(ErrorCode::InvalidTxnState);
    let retry = Row::Reject(ErrorCode::ConcurrentTransactions);
    let unreachable = Row::Reject(ErrorCode::UnknownServerError);
    let rows = [
        (Empty, wrong, wrong),
        (Ongoing, Row::Begin(PrepareCommit), Row::Begin(PrepareAbort)),
        (PrepareCommit, retry, wrong),
        (PrepareAbort, wrong, retry),
        (CompleteCommit, Row::AlreadyDone, wrong),
        (CompleteAbort, wrong, Row::AlreadyDone),
        (Dead, unreachable, unreachable),
        (PrepareEpochFence, unreachable, unreachable),
    ];
    for (state, commit, abort) in rows {
        assert_eq!(
            (row(state, COMMIT), row(state, ABORT)),
            (commit, abort),
            "{state:?}"
        );
    }
}

#[test]
fn end_txn_keeps_the_epoch_and_returns_no_producer_id() {
    for (result, prepared, complete) in [
        (COMMIT, PrepareCommit, CompleteCommit),
        (ABORT, PrepareAbort, CompleteAbort),
    ] {
        for level in [TV1, TV2] {
            let mut fixture = Fixture::given(level, &stored(Ongoing, 7, 1));
            assert_eq!(fixture.end(end(4, claim(7, 1), result)), Ok(None));
            assert_eq!(fixture.brief(), (prepared, 7, 1));
            assert_eq!(fixture.markers[0].0.producer, producer(7, 1));
            assert_eq!(
                fixture.markers[0].0.transaction_version,
                TransactionVersion::V0
            );
            fixture.settle();
            assert_eq!(fixture.brief(), (complete, 7, 1));
            assert_eq!(
                fixture.end(end(4, claim(7, 1), result)),
                Ok(None),
                "a retry"
            );
        }
    }
}

#[test]
fn checks_run_in_the_order_producer_id_epoch_pending_transition() {
    let mut fixture = Fixture::new(TV1);
    assert_eq!(
        fixture.end(end(4, claim(7, 1), COMMIT)),
        Err(ErrorCode::InvalidProducerIdMapping),
        "unknown"
    );
    for state in [
        Empty,
        Ongoing,
        PrepareCommit,
        PrepareAbort,
        CompleteCommit,
        CompleteAbort,
    ] {
        for result in [COMMIT, ABORT] {
            let mut fixture = Fixture::given(TV1, &stored(state, 7, 1));
            assert_eq!(
                fixture.end(end(4, claim(8, 0), result)),
                Err(ErrorCode::InvalidProducerIdMapping)
            );
            for epoch in [-1, 0, 2] {
                assert_eq!(
                    fixture.end(end(4, claim(7, epoch), result)),
                    Err(ErrorCode::ProducerFenced)
                );
                assert_eq!(
                    fixture.end(end(1, claim(7, epoch), result)),
                    Err(ErrorCode::InvalidProducerEpoch)
                );
            }
            if state == PrepareCommit || state == PrepareAbort {
                assert_eq!(
                    fixture.end(end(4, claim(7, 1), result)),
                    Err(ErrorCode::ConcurrentTransactions)
                );
            }
        }
    }
}

#[test]
fn authorization_and_the_transactional_id_are_checked_first() {
    let mut fixture = Fixture::new(TV1);
    let nameless = EndTxn {
        transactional_id: "".into(),
        ..end(4, claim(7, 1), COMMIT)
    };
    let denied = EndTxn {
        authorization: Authorization::Denied,
        ..nameless.clone()
    };
    assert_eq!(
        fixture.end(denied),
        Err(ErrorCode::TransactionalIdAuthorizationFailed)
    );
    assert_eq!(fixture.end(nameless), Err(ErrorCode::InvalidRequest));
}

#[test]
fn a_prepared_state_without_a_pending_transition_follows_the_decision_table() {
    // The completion could not be appended and no retry follows: the state is prepared, nothing is pending.
    for (result, other) in [(COMMIT, ABORT), (ABORT, COMMIT)] {
        let mut fixture = Fixture::given(TV1, &stored(Ongoing, 7, 1));
        assert_eq!(fixture.end(end(4, claim(7, 1), result)), Ok(None));
        fixture.marker(MarkerOutcome::Answered(ErrorCode::None));
        fixture.append(AppendOutcome::Failed(ErrorCode::NotLeaderOrFollower));
        assert!(fixture.slot().pending().is_none());
        assert_eq!(
            fixture.end(end(4, claim(7, 1), result)),
            Err(ErrorCode::ConcurrentTransactions)
        );
        assert_eq!(
            fixture.end(end(4, claim(7, 1), other)),
            Err(ErrorCode::InvalidTxnState)
        );
        assert_eq!(
            fixture.init(init(None)),
            Err(ErrorCode::ConcurrentTransactions)
        );
        assert_eq!(
            fixture.add(add(AddPartitionsToTxnForm::Broker, claim(7, 1), &[p0()])),
            ErrorCode::ConcurrentTransactions
        );
    }
}
