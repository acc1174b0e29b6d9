use super::*;
use crate::records::transaction_log::TransactionLogValue;
use TransactionState::{CompleteCommit, Empty, Ongoing, PrepareAbort, PrepareCommit};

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
        &[4],
        &[0, 8],
        &42_i64.to_be_bytes(),
        &[1, 8],
        &1000_i64.to_be_bytes(),
        &[2, 2, 0, 2],
        // LastProducerEpoch (KAFKA-20357).
        &[4, 2, 0x7f, 0xfe],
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
