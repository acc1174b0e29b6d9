use super::*;
use crate::coordinator::init_producer_id::{NextIdentity, next_identity};
use crate::protocol_fixes::ProtocolFixes;
use TransactionState::{CompleteCommit, Empty, Ongoing};

#[test]
fn the_next_epoch_by_current_last_and_expected_epoch() {
    use NextIdentity::{Raised, Reject, Repeated, Rotated};
    let fenced = Reject(ErrorCode::ProducerFenced);
    let rows = [
        (-1, -1, None, Raised),
        (-1, -1, Some(5), Raised),
        (0, -1, None, Raised),
        (7, 6, None, Raised),
        (7, 6, Some(7), Raised),
        (7, 6, Some(6), Repeated),
        (7, 6, Some(5), fenced),
        (7, 6, Some(8), fenced),
        (7, -1, Some(6), fenced),
        (EXH - 1, EXH - 2, Some(EXH - 1), Raised),
        (EXH, EXH - 1, None, Rotated),
        (EXH, EXH - 1, Some(EXH), Rotated),
        (
            EXH,
            EXH - 1,
            Some(EXH - 1),
            Reject(ErrorCode::UnknownServerError),
        ),
        (MAX, EXH, None, Rotated),
        (MAX, EXH, Some(MAX), Rotated),
    ];
    for (current, last, expected, identity) in rows {
        let mut metadata = stored(Empty, P, current);
        metadata.last_producer_epoch = ProducerEpoch::from_wire(last);
        let expected = expected.map(ProducerEpoch::new);
        assert_eq!(
            next_identity(&metadata, expected, ProtocolFixes::NONE),
            identity,
            "{current} {last} {expected:?}"
        );
    }
}

#[test]
fn by_default_a_bump_to_the_last_usable_epoch_can_be_retried() {
    use NextIdentity::{Reject, Repeated, Rotated};
    for (current, expected, identity) in [
        (EXH, EXH - 1, Repeated),
        (EXH, EXH - 2, Reject(ErrorCode::ProducerFenced)),
        (MAX, EXH, Rotated),
        (MAX, EXH - 1, Reject(ErrorCode::ProducerFenced)),
    ] {
        let mut metadata = stored(Empty, P, current);
        metadata.last_producer_epoch = ProducerEpoch::from_wire(current - 1);
        let expected = Some(ProducerEpoch::new(expected));
        assert_eq!(
            next_identity(&metadata, expected, ProtocolFixes::ALL),
            identity
        );
    }
}

#[test]
fn an_idempotent_producer_gets_a_new_producer_id_and_no_state() {
    let mut fixture = Fixture::idle(TV2);
    let request = InitProducerId {
        transactional_id: None,
        transaction_timeout_ms: 0,
        ..init(None)
    };
    assert_eq!(fixture.init(request.clone()), Ok(producer(P, 0)));
    assert_eq!(fixture.init(request), Ok(producer(P + 1, 0)));
    assert_eq!(fixture.log, []);
}

#[test]
fn request_validation_errors_follow_their_precedence() {
    let wrong = InitProducerId {
        transactional_id: Some("".into()),
        transaction_timeout_ms: 0,
        expected_producer_id: Some(ProducerId::new(1)),
        enable_2pc: true,
        keep_prepared_txn: true,
        authorization: Authorization::Denied,
        two_phase_commit_authorization: Authorization::Denied,
        ..init(None)
    };
    let mut fixture = Fixture::new(TV1);
    let mut send = |request: &InitProducerId| fixture.init(request.clone()).expect_err("refused");
    let unauthorized = ErrorCode::TransactionalIdAuthorizationFailed;
    let anonymous = InitProducerId {
        transactional_id: None,
        ..wrong.clone()
    };
    assert_eq!(send(&anonymous), ErrorCode::ClusterAuthorizationFailed);
    assert_eq!(send(&wrong), unauthorized);
    let request = InitProducerId {
        authorization: Authorization::Allowed,
        ..wrong
    };
    assert_eq!(
        send(&request),
        unauthorized,
        "two-phase commit needs its own ACL"
    );
    let request = InitProducerId {
        two_phase_commit_authorization: Authorization::Allowed,
        ..request
    };
    assert_eq!(
        send(&request),
        ErrorCode::InvalidRequest,
        "only one of the expected producer ID and epoch"
    );
    let request = InitProducerId {
        expected_producer_epoch: Some(ProducerEpoch::new(0)),
        ..request
    };
    assert_eq!(send(&request), ErrorCode::InvalidRequest, "an empty id");
    let request = InitProducerId {
        transactional_id: Some("x".repeat(32_768).as_str().into()),
        ..request
    };
    assert_eq!(
        send(&request),
        ErrorCode::InvalidRequest,
        "an id too long for a record"
    );
    let request = InitProducerId {
        transactional_id: Some(id()),
        ..request
    };
    assert_eq!(
        send(&request),
        ErrorCode::InvalidRequest,
        "KeepPreparedTxn with an expected producer ID and epoch"
    );
    let request = InitProducerId {
        expected_producer_id: None,
        expected_producer_epoch: None,
        ..request
    };
    assert_eq!(
        send(&request),
        ErrorCode::UnsupportedVersion,
        "KeepPreparedTxn in a TV1 cluster"
    );
    let request = InitProducerId {
        keep_prepared_txn: false,
        enable_2pc: false,
        ..request
    };
    assert_eq!(send(&request), ErrorCode::InvalidTransactionTimeout);
    for (timeout, valid) in [(-1, false), (1, true), (900_000, true), (900_001, false)] {
        let request = InitProducerId {
            transaction_timeout_ms: timeout,
            ..request.clone()
        };
        let response = fixture.init(request);
        assert_eq!(response.is_ok(), valid, "{timeout} {response:?}");
    }
}

#[test]
fn two_phase_commit_must_be_enabled_and_has_no_timeout() {
    let request = InitProducerId {
        version: 6,
        enable_2pc: true,
        transaction_timeout_ms: 0,
        ..init(None)
    };
    let mut fixture = Fixture::new(TV2);
    assert_eq!(fixture.init(request.clone()), Ok(producer(P, 0)));
    assert_eq!(
        fixture.now_holds().timeout,
        super::super::TransactionTimeout::Never
    );
    let mut refusing = Coordinator::new(Config::default(), TV2);
    let effects = refusing.step(
        Input::Request(Correlation(1), Request::InitProducerId(request)),
        fixture.now,
    );
    let rejected = Response::InitProducerId(Err(ErrorCode::TransactionalIdAuthorizationFailed));
    assert_eq!(effects, [Effect::Reply(Correlation(1), rejected)]);
}

#[test]
fn without_a_producer_id_block_init_returns_coordinator_load_in_progress() {
    let mut fixture = Fixture::given(TV2, &stored(Ongoing, 7, EXH));
    for _ in 0..1000 {
        fixture
            .init(InitProducerId {
                transactional_id: None,
                ..init(None)
            })
            .expect("a producer id");
    }
    let before = fixture.coordinator.owner(&id()).cloned();
    assert_eq!(
        fixture.init(init(None)),
        Err(ErrorCode::CoordinatorLoadInProgress)
    );
    let unknown = InitProducerId {
        transactional_id: Some("new".into()),
        ..init(None)
    };
    assert_eq!(
        fixture.init(unknown),
        Err(ErrorCode::CoordinatorLoadInProgress)
    );
    assert_eq!(fixture.coordinator.owner(&id()).cloned(), before);
    assert_eq!(fixture.others, [Effect::AllocateProducerIds]);
}

#[test]
fn init_sets_the_new_timeout_and_clears_the_previous_transaction() {
    let mut fixture = Fixture::given(TV2, &stored(CompleteCommit, 7, 1));
    let request = InitProducerId {
        transaction_timeout_ms: 1234,
        ..init(None)
    };
    assert_eq!(fixture.init(request), Ok(producer(7, 2)));
    let holds = fixture.now_holds();
    assert_eq!((holds.state, holds.start_timestamp), (Empty, None));
    assert_eq!(holds.timeout.to_record(), 1234);
    assert!(holds.partitions.is_empty());
}
