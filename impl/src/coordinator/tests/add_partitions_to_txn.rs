use super::*;
use AddPartitionsToTxnForm::{Broker, VerifyOnly};
use TransactionState::{CompleteAbort, CompleteCommit, Empty, Ongoing};

const CLIENT: AddPartitionsToTxnForm = AddPartitionsToTxnForm::Client { version: 3 };

#[test]
fn a_wrong_producer_id_is_an_invalid_mapping_and_a_wrong_epoch_is_fenced() {
    for state in [Empty, Ongoing, CompleteCommit, CompleteAbort] {
        for form in [CLIENT, Broker, VerifyOnly] {
            let mut fixture = Fixture::given(TV2, &stored(state, 7, 1));
            assert_eq!(
                fixture.add(add(form, claim(8, 1), &[p0()])),
                ErrorCode::InvalidProducerIdMapping
            );
            assert_eq!(
                fixture.add(add(form, claim(-1, 1), &[p0()])),
                ErrorCode::InvalidProducerIdMapping
            );
            for epoch in [-1, 0, 2] {
                assert_eq!(
                    fixture.add(add(form, claim(7, epoch), &[p0()])),
                    ErrorCode::ProducerFenced
                );
            }
            assert_eq!(fixture.log, []);
        }
    }
}

#[test]
fn producer_fenced_is_invalid_producer_epoch_before_version_2() {
    for (version, error) in [
        (1, ErrorCode::InvalidProducerEpoch),
        (2, ErrorCode::ProducerFenced),
    ] {
        let mut fixture = Fixture::given(TV2, &stored(Ongoing, 7, 1));
        let form = AddPartitionsToTxnForm::Client { version };
        assert_eq!(fixture.add(add(form, claim(7, 0), &[p1()])), error);
        assert_eq!(
            fixture.add_offsets(AddOffsetsToTxn {
                version,
                ..add_offsets(claim(7, 0))
            }),
            Err(error)
        );
    }
}

#[test]
fn the_first_partition_opens_the_transaction_and_fixes_its_start_time() {
    for state in [Empty, CompleteCommit, CompleteAbort] {
        let mut fixture = Fixture::given(TV2, &stored(state, 7, 1));
        assert_eq!(
            fixture.add(add(Broker, claim(7, 1), &[p0()])),
            ErrorCode::None
        );
        assert_eq!(fixture.brief(), (Ongoing, 7, 1));
        let start = fixture.now;
        fixture.now = fixture.now.plus_millis(5);
        assert_eq!(
            fixture.add(add(CLIENT, claim(7, 1), &[p1(), p0()])),
            ErrorCode::None
        );
        let holds = fixture.now_holds();
        assert_eq!(holds.start_timestamp, Some(start));
        assert_eq!(holds.last_update_timestamp, fixture.now);
        assert_eq!(holds.partitions.as_slice(), [p0(), p1()]);
        assert_eq!(
            holds.client_transaction_version,
            TransactionVersion::V0,
            "a client request implies version 0"
        );
    }
}

#[test]
fn verification_is_per_partition_writes_nothing_and_ignores_pending_transitions() {
    let mut fixture = Fixture::given(TV1, &stored(Ongoing, 7, 1));
    fixture.submit(Request::AddPartitionsToTxn(add(
        CLIENT,
        claim(7, 1),
        &[p1()],
    )));
    let response = fixture.call(Request::AddPartitionsToTxn(add(
        VerifyOnly,
        claim(7, 1),
        &[p0(), p1()],
    )));
    let outcomes = vec![
        (p0(), ErrorCode::None),
        (p1(), ErrorCode::TransactionAbortable),
    ];
    assert_eq!(response, Response::AddPartitionsToTxn(Ok(outcomes)));
    assert_eq!(fixture.appends.len(), 1);
}

#[test]
fn one_failed_partition_gives_the_others_operation_not_attempted() {
    let mut fixture = Fixture::given(TV2, &stored(Empty, 7, 1));
    let long = TopicPartition::new(&"x".repeat(32_768), 0);
    let partitions = vec![
        (p0(), PartitionAccess::Allowed),
        (p1(), PartitionAccess::Denied),
        (TopicPartition::new("u", 0), PartitionAccess::Unknown),
        (long.clone(), PartitionAccess::Allowed),
    ];
    let request = AddPartitionsToTxn {
        partitions,
        ..add(CLIENT, claim(7, 1), &[])
    };
    let outcomes = vec![
        (p0(), ErrorCode::OperationNotAttempted),
        (p1(), ErrorCode::TopicAuthorizationFailed),
        (
            TopicPartition::new("u", 0),
            ErrorCode::UnknownTopicOrPartition,
        ),
        (long, ErrorCode::UnknownTopicOrPartition),
    ];
    assert_eq!(
        fixture.call(Request::AddPartitionsToTxn(request)),
        Response::AddPartitionsToTxn(Ok(outcomes))
    );
    assert_eq!(fixture.brief(), (Empty, 7, 1));
}

#[test]
fn authorization_is_checked_first() {
    let mut fixture = Fixture::given(TV2, &stored(Empty, 7, 1));
    let denied = |form| AddPartitionsToTxn {
        authorization: Authorization::Denied,
        ..add(form, claim(7, 1), &[p0()])
    };
    assert_eq!(
        fixture.add(denied(CLIENT)),
        ErrorCode::TransactionalIdAuthorizationFailed
    );
    for form in [Broker, VerifyOnly] {
        let response = fixture.call(Request::AddPartitionsToTxn(denied(form)));
        assert_eq!(
            response,
            Response::AddPartitionsToTxn(Err(ErrorCode::ClusterAuthorizationFailed))
        );
    }
    let rows = [
        (
            Authorization::Denied,
            Authorization::Denied,
            ErrorCode::TransactionalIdAuthorizationFailed,
        ),
        (
            Authorization::Allowed,
            Authorization::Denied,
            ErrorCode::GroupAuthorizationFailed,
        ),
    ];
    for (authorization, group_authorization, error) in rows {
        let request = AddOffsetsToTxn {
            authorization,
            group_authorization,
            ..add_offsets(claim(7, 1))
        };
        assert_eq!(fixture.add_offsets(request), Err(error));
    }
}

#[test]
fn an_empty_transactional_id_returns_invalid_request() {
    let mut fixture = Fixture::new(TV2);
    for form in [CLIENT, Broker, VerifyOnly] {
        let request = AddPartitionsToTxn {
            transactional_id: "".into(),
            ..add(form, claim(7, 1), &[p0()])
        };
        assert_eq!(fixture.add(request), ErrorCode::InvalidRequest);
    }
}

#[test]
fn an_empty_partition_list_still_opens_a_transaction() {
    let mut fixture = Fixture::given(TV2, &stored(Empty, 7, 1));
    let response = fixture.call(Request::AddPartitionsToTxn(add(CLIENT, claim(7, 1), &[])));
    assert_eq!(response, Response::AddPartitionsToTxn(Ok(Vec::new())));
    assert_eq!(fixture.brief(), (Ongoing, 7, 1));
}

#[test]
fn a_producer_without_an_epoch_cannot_open_a_transaction() {
    let mut fixture = Fixture::new(TV2);
    fixture.submit(Request::InitProducerId(init(None)));
    fixture.append(AppendOutcome::Failed(ErrorCode::NotEnoughReplicas));
    assert_eq!(fixture.brief(), (Empty, P, -1));
    assert_eq!(
        fixture.add(add(CLIENT, claim(P, -1), &[p0()])),
        ErrorCode::UnknownServerError
    );
    assert_eq!(fixture.brief(), (Empty, P, -1));
}

#[test]
fn add_offsets_to_txn_adds_the_offsets_partition_of_the_group() {
    // Offsets open a transaction as any partition does.
    let mut fixture = Fixture::given(TV2, &stored(Empty, 7, 1));
    assert_eq!(fixture.add_offsets(add_offsets(claim(7, 1))), Ok(()));
    assert_eq!(fixture.brief(), (Ongoing, 7, 1));
    let offsets = TopicPartition::new("__consumer_offsets", 46);
    assert!(fixture.now_holds().partitions.contains(&offsets));
    let written = fixture.log.len();
    assert_eq!(
        fixture.add_offsets(add_offsets(claim(7, 1))),
        Ok(()),
        "again"
    );
    assert_eq!(fixture.log.len(), written);
}

#[test]
fn a_thousand_partitions_fit_in_one_transaction() {
    let many: Vec<TopicPartition> = (0..1000)
        .map(|partition| TopicPartition::new("t", partition))
        .collect();
    let mut fixture = Fixture::given(TV2, &stored(Empty, 7, 1));
    for partition in &many {
        assert_eq!(
            fixture.add(add(Broker, claim(7, 1), std::slice::from_ref(partition))),
            ErrorCode::None
        );
    }
    assert_eq!(
        fixture.end(end(5, claim(7, 1), COMMIT)),
        Ok(Some(producer(7, 2)))
    );
    assert_eq!(
        fixture
            .markers
            .iter()
            .map(|(_, partition)| partition.clone())
            .collect::<Vec<_>>(),
        many
    );
    fixture.settle();
    assert_eq!(fixture.brief(), (CompleteCommit, 7, 2));
}

#[test]
fn transaction_version_0_returns_unsupported_version_for_tv2_requests() {
    // Kafka 4.4 returns the same but leaves a transition pending; here none has started.
    let mut fixture = Fixture::new(TransactionVersion::V0);
    assert_eq!(fixture.init(init(None)), Ok(producer(P, 0)));
    let whole = Response::AddPartitionsToTxn(Err(ErrorCode::UnsupportedVersion));
    for _ in 0..2 {
        let requested = add(Broker, claim(P, 0), &[p0()]);
        assert_eq!(fixture.call(Request::AddPartitionsToTxn(requested)), whole);
        assert_eq!(fixture.brief(), (Empty, P, 0));
    }
    assert_eq!(
        fixture.add(add(CLIENT, claim(P, 0), &[p0()])),
        ErrorCode::None
    );
    let unsupported = Err(ErrorCode::UnsupportedVersion);
    assert_eq!(fixture.end(end(5, claim(P, 0), COMMIT)), unsupported);
    assert_eq!(fixture.end(end(4, claim(P, 0), COMMIT)), Ok(None));
}

#[test]
fn an_id_that_used_tv2_keeps_working_after_a_downgrade_to_transaction_version_0() {
    let mut fixture = Fixture::idle(TransactionVersion::V0);
    let record = crate::coordinator::txn_log::record(&id(), &stored(Empty, 7, 1), TV2);
    fixture.load(3, &[record]);
    assert_eq!(fixture.now_holds().client_transaction_version, TV2);
    assert_eq!(
        fixture.add(add(CLIENT, claim(7, 1), &[p0()])),
        ErrorCode::None
    );
    assert_eq!(fixture.end(end(4, claim(7, 1), COMMIT)), Ok(None));
}
