use super::*;
use TransactionState::{
    CompleteAbort, CompleteCommit, Empty, Ongoing, PrepareAbort, PrepareCommit,
};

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
