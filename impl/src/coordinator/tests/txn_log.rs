use super::*;
use crate::records::transaction_log::TransactionLogValue;
use TransactionState::{
    CompleteAbort, CompleteCommit, Empty, Ongoing, PrepareAbort, PrepareCommit,
};

const TIMED_OUT: AppendOutcome = AppendOutcome::Failed(ErrorCode::RequestTimedOut);

#[test]
fn append_errors_map_to_client_errors() {
    use ErrorCode::{
        CoordinatorNotAvailable, InvalidProducerEpoch, KafkaStorageError, MessageTooLarge,
        NotCoordinator, NotEnoughReplicas, NotEnoughReplicasAfterAppend, NotLeaderOrFollower,
        RecordListTooLarge, RequestTimedOut, UnknownServerError, UnknownTopicOrPartition,
    };
    let rows = [
        (UnknownTopicOrPartition, CoordinatorNotAvailable),
        (NotEnoughReplicas, CoordinatorNotAvailable),
        (NotEnoughReplicasAfterAppend, CoordinatorNotAvailable),
        (RequestTimedOut, CoordinatorNotAvailable),
        (NotLeaderOrFollower, NotCoordinator),
        (KafkaStorageError, NotCoordinator),
        (MessageTooLarge, UnknownServerError),
        (RecordListTooLarge, UnknownServerError),
        (InvalidProducerEpoch, InvalidProducerEpoch),
    ];
    for (log, client) in rows {
        assert_eq!(log.of_state_topic(), client);
    }
}

#[test]
fn a_failed_append_changes_nothing_and_frees_the_id() {
    // KAFKA-5351 (B13a).
    let requests: [(TransactionMetadata, Request); 4] = [
        (stored(Empty, 7, 1), Request::InitProducerId(init(None))),
        (
            stored(Empty, 7, 1),
            Request::AddPartitionsToTxn(add(AddPartitionsToTxnForm::Broker, claim(7, 1), &[p0()])),
        ),
        (
            stored(Ongoing, 7, 1),
            Request::AddOffsetsToTxn(add_offsets(claim(7, 1))),
        ),
        (
            stored(Ongoing, 7, 1),
            Request::EndTxn(end(5, claim(7, 1), COMMIT)),
        ),
    ];
    for (metadata, request) in requests {
        let mut fixture = Fixture::given(TV2, &metadata);
        let before = fixture.coordinator.owner(&id()).cloned();
        fixture.submit(request.clone());
        assert_ne!(fixture.coordinator.owner(&id()).cloned(), before);
        fixture.append(TIMED_OUT);
        assert_eq!(fixture.coordinator.owner(&id()).cloned(), before);
        let error = match &fixture.responses[..] {
            [
                Response::InitProducerId(Err(error))
                | Response::AddPartitionsToTxn(Err(error))
                | Response::AddOffsetsToTxn(Err(error))
                | Response::EndTxn(Err(error)),
            ] => *error,
            [Response::AddPartitionsToTxn(Ok(results))] => results[0].1,
            other => panic!("{other:?}"),
        };
        assert_eq!(error, ErrorCode::CoordinatorNotAvailable);
        fixture.call(request);
    }
}

#[test]
fn no_response_or_state_change_before_the_record_is_durable() {
    // A response sent before its record is durable would be contradicted by a failover.
    let mut fixture = Fixture::given(TV2, &stored(Empty, 7, 1));
    fixture.submit(Request::AddPartitionsToTxn(add(
        AddPartitionsToTxnForm::Broker,
        claim(7, 1),
        &[p0()],
    )));
    assert_eq!(
        (fixture.responses.len(), fixture.brief()),
        (0, (Empty, 7, 1))
    );
    fixture.append(AppendOutcome::Written);
    assert_eq!(
        (fixture.responses.len(), fixture.brief()),
        (1, (Ongoing, 7, 1))
    );
}

#[test]
fn a_pending_append_gives_every_request_concurrent_transactions() {
    let mut fixture = Fixture::given(TV2, &stored(Ongoing, 7, 1));
    fixture.submit(Request::EndTxn(end(5, claim(7, 1), COMMIT)));
    fixture.responses.clear();
    let busy = ErrorCode::ConcurrentTransactions;
    assert_eq!(fixture.init(init(None)), Err(busy));
    assert_eq!(
        fixture.add(add(AddPartitionsToTxnForm::Broker, claim(7, 1), &[p0()])),
        busy
    );
    assert_eq!(fixture.add_offsets(add_offsets(claim(7, 1))), Err(busy));
    assert_eq!(fixture.end(end(5, claim(7, 1), COMMIT)), Err(busy));
    assert_eq!(fixture.end(end(4, claim(7, 1), COMMIT)), Err(busy));
    assert_eq!(fixture.appends.len(), 1);
}

#[test]
fn a_failed_tv1_fence_append_keeps_its_epoch_and_does_not_bump_again() {
    // KAFKA-9666.
    let mut fixture = Fixture::given(TV1, &stored(Ongoing, 7, 1));
    for _ in 0..5 {
        fixture.responses.clear();
        fixture.submit(Request::InitProducerId(init(None)));
        fixture.append(TIMED_OUT);
        assert_eq!(
            fixture.responses,
            [Response::InitProducerId(Err(
                ErrorCode::CoordinatorNotAvailable
            ))]
        );
        assert_eq!(fixture.brief(), (Ongoing, 7, 2));
        assert!(fixture.now_holds().has_failed_epoch_fence);
    }
    assert_eq!(
        fixture.end(end(4, claim(7, 1), COMMIT)),
        Err(ErrorCode::ProducerFenced),
        "the fence counts already"
    );
    assert_eq!(
        fixture.init(init(None)),
        Err(ErrorCode::ConcurrentTransactions)
    );
    fixture.settle();
    assert_eq!(fixture.brief(), (CompleteAbort, 7, 2));
    assert!(!fixture.now_holds().has_failed_epoch_fence);
    assert_eq!(fixture.init(init(None)), Ok(producer(7, 3)));
}

#[test]
fn a_failed_tv2_fence_append_has_no_effect() {
    // KAFKA-19367's follow-up.
    let mut fixture = Fixture::given(TV2, &stored(Ongoing, 7, 1));
    let before = fixture.coordinator.owner(&id()).cloned();
    for _ in 0..5 {
        fixture.submit(Request::InitProducerId(init(None)));
        fixture.append(TIMED_OUT);
        assert_eq!(fixture.coordinator.owner(&id()).cloned(), before);
    }
    assert_eq!(
        fixture.end(end(5, claim(7, 1), COMMIT)),
        Ok(Some(producer(7, 2)))
    );
}

#[test]
fn a_failed_fence_append_returns_the_append_error() {
    let mut fixture = Fixture::given(TV2, &stored(Ongoing, 7, 1));
    fixture.submit(Request::InitProducerId(init(None)));
    fixture.append(AppendOutcome::Failed(ErrorCode::NotLeaderOrFollower));
    assert_eq!(
        fixture.responses,
        [Response::InitProducerId(Err(ErrorCode::NotCoordinator))]
    );
}

#[test]
fn an_append_that_completes_in_another_coordinator_epoch_changes_nothing() {
    let open = stored(Ongoing, 7, 1);
    let mut ended = Fixture::given(TV2, &open);
    ended.submit(Request::EndTxn(end(5, claim(7, 1), COMMIT)));
    let resigned = Leadership::Resigned {
        partition: 0,
        coordinator_epoch: epoch(4),
    };
    let elected = Leadership::Elected {
        partition: 0,
        coordinator_epoch: epoch(5),
    };

    let mut away = ended.clone();
    away.step(Input::Leadership(resigned.clone()));
    away.append(AppendOutcome::Written);
    assert_eq!(
        away.responses,
        [Response::EndTxn(Err(ErrorCode::NotCoordinator))]
    );

    let mut loading = ended.clone();
    loading.step(Input::Leadership(elected));
    loading.append(AppendOutcome::Written);
    assert_eq!(
        loading.responses,
        [Response::EndTxn(Err(ErrorCode::CoordinatorLoadInProgress))]
    );

    let mut again = ended.clone();
    again.step(Input::Leadership(resigned));
    let record = crate::coordinator::txn_log::record(&id(), &open, TV2);
    again.load(5, &[record]);
    let before = again.coordinator.clone();
    again.append(AppendOutcome::Written);
    assert_eq!(
        again.responses,
        [Response::EndTxn(Err(ErrorCode::NotCoordinator))]
    );
    assert_eq!((again.coordinator, again.markers.len()), (before, 0));

    let mut failed = ended;
    failed.step(Input::Leadership(Leadership::Resigned {
        partition: 0,
        coordinator_epoch: epoch(4),
    }));
    failed.append(TIMED_OUT);
    assert_eq!(
        failed.responses,
        [Response::EndTxn(Err(ErrorCode::CoordinatorNotAvailable))]
    );
}

#[test]
fn a_duplicate_append_result_is_ignored() {
    let mut fixture = Fixture::given(TV2, &stored(Empty, 7, 1));
    fixture.submit(Request::InitProducerId(init(None)));
    let ticket = fixture.appends[0].clone();
    fixture.append(AppendOutcome::Written);
    let before = fixture.coordinator.clone();
    fixture.step(Input::AppendFinished(
        ticket.clone(),
        AppendOutcome::Written,
    ));
    fixture.step(Input::AppendFinished(ticket, TIMED_OUT));
    assert_eq!(fixture.coordinator, before);
}

/// The states that one transaction writes, in order, as the record's own number.
#[test]
fn the_records_of_one_transaction_in_order() {
    for (version, level) in [(4, TV1), (5, TV2)] {
        let mut fixture = Fixture::ongoing(level);
        fixture
            .end(end(version, claim(P, 0), COMMIT))
            .expect("prepared");
        fixture.settle();
        let states: Vec<i8> = fixture
            .log
            .iter()
            .map(|record| {
                let value = record.value.as_deref().expect("a value");
                TransactionLogValue::decode(value)
                    .expect("readable")
                    .transaction_status
            })
            .collect();
        let expected =
            [Empty, Ongoing, PrepareCommit, CompleteCommit].map(TransactionState::status);
        assert_eq!(states, expected);
    }
}

#[test]
fn the_record_of_a_prepared_overflow_byte_by_byte() {
    let mut fixture = Fixture::given(TV2, &stored(Ongoing, 42, EXH));
    fixture
        .end(end(5, claim(42, EXH), COMMIT))
        .expect("prepared");
    let record = &fixture.log[0];
    assert_eq!(&record.key[..], [0, 0, 0, 3, b't', b'x', b'n']);
    let now = 1_000_000_i64.to_be_bytes();
    let start = 999_000_i64.to_be_bytes();
    let value = [
        &[0, 1][..],
        &42_i64.to_be_bytes(),
        &[0x7f, 0xff],
        &60_000_i32.to_be_bytes(),
        &[2],
        &[2, 2, b't', 2, 0, 0, 0, 0, 0],
        &now,
        &start,
        &[3],
        &[0, 8],
        &42_i64.to_be_bytes(),
        &[1, 8],
        &1000_i64.to_be_bytes(),
        &[2, 2, 0, 2],
    ]
    .concat();
    assert_eq!(record.value.as_deref(), Some(&value[..]));
}

#[test]
fn transaction_version_0_writes_version_0_log_values() {
    let mut fixture = Fixture::new(TransactionVersion::V0);
    assert_eq!(fixture.init(init(None)), Ok(producer(P, 0)));
    let value = [
        &[0, 0][..],
        &P.to_be_bytes(),
        &[0, 0],
        &60_000_i32.to_be_bytes(),
        &[0, 0xff, 0xff, 0xff, 0xff],
        &1_000_000_i64.to_be_bytes(),
        &[0xff; 8],
    ]
    .concat();
    assert_eq!(fixture.log[0].value.as_deref(), Some(&value[..]));
    fixture.step(Input::TransactionVersionChanged(TV2));
    assert_eq!(fixture.coordinator.transaction_version(), TV2);
    assert_eq!(fixture.init(init(None)), Ok(producer(P, 1)));
    assert_eq!(
        fixture.log[1].value.as_deref().map(|value| value[1]),
        Some(1)
    );
}

#[test]
fn prepared_aborts_are_logged_with_the_fence() {
    let mut fixture = Fixture::given(TV1, &stored(Ongoing, 7, 1));
    fixture.init(init(None)).expect_err("fenced");
    let value = TransactionLogValue::decode(fixture.log[0].value.as_deref().expect("a value"))
        .expect("readable");
    assert_eq!(value.transaction_status, PrepareAbort.status());
    assert_eq!(value.producer_epoch, Some(ProducerEpoch::new(2)));
}
