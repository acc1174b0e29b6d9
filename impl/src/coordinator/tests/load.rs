use super::*;
use crate::records::RecordError;
use TransactionState::{
    CompleteAbort, CompleteCommit, Empty, Ongoing, PrepareAbort, PrepareCommit,
};
use bytes::Bytes;

const WRITTEN: MarkerOutcome = MarkerOutcome::Answered(ErrorCode::None);

fn record(metadata: &TransactionMetadata) -> LogRecord {
    crate::coordinator::txn_log::record(&id(), metadata, TV2)
}

fn send_all(fixture: &mut Fixture) -> [Response; 5] {
    [
        fixture.call(Request::InitProducerId(init(None))),
        fixture.call(Request::AddPartitionsToTxn(add(
            AddPartitionsToTxnForm::Broker,
            claim(7, 1),
            &[p0()],
        ))),
        fixture.call(Request::AddPartitionsToTxn(add(
            AddPartitionsToTxnForm::VerifyOnly,
            claim(7, 1),
            &[p0()],
        ))),
        fixture.call(Request::AddOffsetsToTxn(add_offsets(claim(7, 1)))),
        fixture.call(Request::EndTxn(end(5, claim(7, 1), COMMIT))),
    ]
}

fn rejected(error: ErrorCode) -> [Response; 5] {
    let partitions = || Response::AddPartitionsToTxn(Ok(vec![(p0(), error)]));
    [
        Response::InitProducerId(Err(error)),
        partitions(),
        partitions(),
        Response::AddOffsetsToTxn(Err(error)),
        Response::EndTxn(Err(error)),
    ]
}

#[test]
fn requests_are_rejected_while_loading_and_after_resignation() {
    let mut fixture = Fixture::idle(TV2);
    assert_eq!(send_all(&mut fixture), rejected(ErrorCode::NotCoordinator));
    let (partition, coordinator_epoch) = (0, epoch(3));
    fixture.step(Input::Leadership(Leadership::Elected {
        partition,
        coordinator_epoch,
    }));
    assert_eq!(
        send_all(&mut fixture),
        rejected(ErrorCode::CoordinatorLoadInProgress)
    );
    fixture.load(4, &[record(&stored(Ongoing, 7, 1))]);
    assert_eq!(fixture.brief(), (Ongoing, 7, 1));
    fixture.step(Input::Leadership(Leadership::Resigned {
        partition,
        coordinator_epoch: epoch(5),
    }));
    assert_eq!(send_all(&mut fixture), rejected(ErrorCode::NotCoordinator));
    assert!(fixture.coordinator.partitions().is_empty());
}

#[test]
fn the_last_record_of_an_id_wins_and_a_null_value_removes_it() {
    let mut fixture = Fixture::idle(TV2);
    let tombstone = LogRecord {
        value: None,
        ..record(&stored(Empty, 7, 0))
    };
    fixture.load(
        3,
        &[
            record(&stored(Empty, 7, 0)),
            tombstone.clone(),
            record(&stored(Ongoing, 7, 5)),
        ],
    );
    assert_eq!(fixture.brief(), (Ongoing, 7, 5));
    fixture.load(4, &[record(&stored(Empty, 7, 0)), tombstone]);
    assert_eq!(
        fixture.end(end(5, claim(7, 0), ABORT)),
        Err(ErrorCode::InvalidProducerIdMapping)
    );
}

#[test]
fn loading_reports_what_it_found() {
    let mut fixture = Fixture::idle(TV2);
    let unknown_key = LogRecord {
        key: Bytes::from_static(&[0, 9, 1]),
        value: None,
    };
    let unknown_value = LogRecord {
        value: Some(Bytes::from_static(&[0, 9])),
        ..record(&stored(Empty, 7, 0))
    };
    fixture.load(
        3,
        &[unknown_key, record(&stored(Empty, 7, 4)), unknown_value],
    );
    assert_eq!(
        fixture.brief(),
        (Empty, 7, 4),
        "a skipped value hides nothing"
    );
    let loaded = Effect::Loaded {
        partition: 0,
        coordinator_epoch: epoch(3),
        transactional_ids: 1,
        skipped_records: 2,
    };
    assert_eq!(fixture.others, [loaded]);
}

#[test]
fn a_corrupt_record_is_never_loaded_as_state() {
    let good = record(&stored(Ongoing, 7, 1));
    let value = good.value.clone().expect("a value");
    let mut wrong_status = value.to_vec();
    wrong_status[16] = 6;
    let mut no_epoch = value.to_vec();
    no_epoch[10] = 0xff;
    let mut no_partitions = value[..17].to_vec();
    no_partitions.push(0);
    no_partitions.extend_from_slice(&value[value.len() - 21..]);
    let rows: [(Vec<u8>, RecordError); 5] = [
        (
            no_partitions,
            RecordError::InvalidField("transaction partitions"),
        ),
        (value[..20].to_vec(), RecordError::UnexpectedEnd),
        (
            wrong_status,
            RecordError::InvalidField("transaction status"),
        ),
        (no_epoch, RecordError::InvalidField("producer epoch")),
        ([&value[..], &[0]].concat(), RecordError::TrailingBytes(1)),
    ];
    for (corrupt, error) in rows {
        let mut fixture = Fixture::idle(TV2);
        fixture.load(
            3,
            &[
                good.clone(),
                LogRecord {
                    value: Some(corrupt.into()),
                    ..good.clone()
                },
            ],
        );
        assert_eq!(
            fixture.others,
            [Effect::LoadFailed {
                partition: 0,
                coordinator_epoch: epoch(3),
                error
            }]
        );
        assert_eq!(
            fixture.end(end(5, claim(7, 1), COMMIT)),
            Err(ErrorCode::NotCoordinator)
        );
    }
}

#[test]
fn loading_resends_the_markers_of_a_prepared_transaction_and_keeps_an_ongoing_one() {
    // KAFKA-19999: markers may have been written before. Resending them must be harmless; omitting them is not.
    for (state, complete) in [
        (PrepareCommit, CompleteCommit),
        (PrepareAbort, CompleteAbort),
    ] {
        let mut metadata = stored(state, 7, 2);
        metadata.partitions = metadata.partitions.with(&[p1()]);
        let mut fixture = Fixture::idle(TV2);
        fixture.load(9, &[record(&metadata)]);
        let sent: Vec<TopicPartition> = fixture
            .markers
            .iter()
            .map(|(_, partition)| partition.clone())
            .collect();
        assert_eq!(sent, [p0(), p1()]);
        assert_eq!(fixture.markers[0].0.coordinator_epoch, epoch(9));
        assert_eq!(
            fixture.end(end(5, claim(7, 1), COMMIT)),
            Err(ErrorCode::ConcurrentTransactions)
        );
        fixture.settle();
        assert_eq!(fixture.brief(), (complete, 7, 2));
    }
    let fixture = Fixture::given(TV2, &stored(Ongoing, 7, 1));
    assert_eq!((fixture.markers.len(), fixture.appends.len()), (0, 0));
}

#[test]
fn loading_completes_a_prepared_transaction_without_partitions() {
    let mut metadata = stored(PrepareAbort, 7, 2);
    metadata.partitions = PartitionSet::default();
    let mut fixture = Fixture::idle(TV2);
    fixture.load(3, &[record(&metadata)]);
    assert_eq!((fixture.markers.len(), fixture.appends.len()), (0, 1));
    fixture.append(AppendOutcome::Written);
    assert_eq!(fixture.brief(), (CompleteAbort, 7, 2));
}

#[test]
fn failover_recognizes_an_end_txn_retry_and_keeps_the_last_epoch() {
    let mut fixture = Fixture::ongoing(TV2);
    assert_eq!(
        fixture.end(end(5, claim(P, 0), COMMIT)),
        Ok(Some(producer(P, 1)))
    );
    fixture.settle();
    let log = fixture.log.clone();
    fixture.load(4, &log);
    assert_eq!(
        fixture.end(end(5, claim(P, 0), COMMIT)),
        Ok(Some(producer(P, 1)))
    );
    // Kafka 4.4.0 does not log the last epoch, and returns PRODUCER_FENCED.
    assert_eq!(fixture.init(init(Some((P, 0)))), Ok(producer(P, 1)));
    assert_eq!(fixture.init(init(Some((P, 1)))), Ok(producer(P, 2)));
}

#[test]
fn failover_recognizes_a_retry_after_epoch_overflow() {
    // KAFKA-20310: the previous producer id is in the log.
    let mut fixture = Fixture::given(TV2, &stored(Ongoing, 42, EXH));
    assert_eq!(
        fixture.end(end(5, claim(42, EXH), COMMIT)),
        Ok(Some(producer(P, 0)))
    );
    let prepared = fixture.log.clone();
    let mut elsewhere = Fixture::idle(TV2);
    elsewhere.load(4, &prepared);
    elsewhere.settle();
    assert_eq!(
        elsewhere.brief(),
        (CompleteCommit, P, 0),
        "the logged next producer ID"
    );
    assert_eq!(
        elsewhere.end(end(5, claim(42, EXH), COMMIT)),
        Ok(Some(producer(P, 0)))
    );
}

/// The purpose of the coordinator epoch, on the coordinator's side. A zombie coordinator keeps sending; its appends
/// are rejected, and responses meant for its successor do not change its state.
#[test]
fn a_zombie_coordinator_completes_no_transaction() {
    let mut old = Fixture::ongoing(TV2);
    old.end(end(5, claim(P, 0), COMMIT)).expect("prepared");
    let log = old.log.clone();
    let mut new = Fixture::idle(TV2);
    new.load(4, &log);
    let (ticket, partition) = new.markers[0].clone();
    old.step(Input::MarkersAnswered(ticket, vec![(partition, WRITTEN)]));
    assert_eq!(old.appends, [], "a response to the successor's marker");
    new.settle();
    assert_eq!(new.brief(), (CompleteCommit, P, 1));
    old.marker(MarkerOutcome::Answered(
        ErrorCode::TransactionCoordinatorFenced,
    ));
    old.step(Input::RetryCompletions);
    assert_eq!((old.appends.len(), old.markers.len()), (0, 0));
    old.submit(Request::InitProducerId(InitProducerId {
        transactional_id: Some("other".into()),
        ..init(None)
    }));
    old.append(AppendOutcome::Failed(ErrorCode::NotLeaderOrFollower));
    assert_eq!(
        old.responses,
        [Response::InitProducerId(Err(ErrorCode::NotCoordinator))]
    );
}

#[test]
fn an_older_election_or_resignation_changes_nothing_and_a_newer_one_replaces_everything() {
    // KAFKA-9307, KAFKA-15468.
    let mut fixture = Fixture::given(TV2, &stored(Ongoing, 7, 1));
    let before = fixture.coordinator.clone();
    for coordinator_epoch in [epoch(2), epoch(3)] {
        fixture.step(Input::Leadership(Leadership::Elected {
            partition: 0,
            coordinator_epoch,
        }));
        assert_eq!(
            fixture.coordinator, before,
            "the same or an older epoch reloads nothing"
        );
    }
    fixture.step(Input::Leadership(Leadership::Resigned {
        partition: 0,
        coordinator_epoch: epoch(2),
    }));
    assert_eq!(fixture.coordinator, before, "an old notice");
    fixture.load(4, &[record(&stored(CompleteCommit, 7, 2))]);
    assert_eq!(fixture.brief(), (CompleteCommit, 7, 2));
}

#[test]
fn a_load_for_a_stale_coordinator_epoch_is_dropped() {
    let mut fixture = Fixture::idle(TV2);
    let partition = 0;
    fixture.step(Input::Leadership(Leadership::Elected {
        partition,
        coordinator_epoch: epoch(3),
    }));
    fixture.step(Input::Leadership(Leadership::Elected {
        partition,
        coordinator_epoch: epoch(4),
    }));
    let records = vec![record(&stored(Ongoing, 7, 1))];
    fixture.step(Input::Leadership(Leadership::Replayed {
        partition,
        coordinator_epoch: epoch(3),
        records,
    }));
    fixture.step(Input::Leadership(Leadership::Loaded {
        partition,
        coordinator_epoch: epoch(3),
    }));
    assert_eq!(
        fixture.init(init(None)),
        Err(ErrorCode::CoordinatorLoadInProgress)
    );
    fixture.step(Input::Leadership(Leadership::Loaded {
        partition,
        coordinator_epoch: epoch(4),
    }));
    assert_eq!(
        fixture.init(init(None)),
        Ok(producer(P, 0)),
        "nothing of the old load is left"
    );
}

#[test]
fn every_prefix_of_the_log_leads_to_the_decided_outcome() {
    // For any durable prefix of the log, the next coordinator completes the decided
    // transactions and leaves the others open.
    let mut fixture = Fixture::ongoing(TV2);
    fixture.end(end(5, claim(P, 0), COMMIT)).expect("prepared");
    fixture.settle();
    let outcomes = [
        (Empty, P, 0),
        (Ongoing, P, 0),
        (CompleteCommit, P, 1),
        (CompleteCommit, P, 1),
    ];
    for (durable, outcome) in (1..).zip(outcomes) {
        let mut next = Fixture::idle(TV2);
        next.load(4, &fixture.log[..durable]);
        next.settle();
        assert_eq!(next.brief(), outcome, "after {durable} records");
    }
}
