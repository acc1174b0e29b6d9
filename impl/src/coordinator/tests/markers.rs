use super::*;
use crate::coordinator::Stage;
use TransactionState::CompleteCommit;

const WRITTEN: MarkerOutcome = MarkerOutcome::Answered(ErrorCode::None);

/// Two partitions in PrepareCommit, with both markers in flight.
fn prepared(level: TransactionVersion) -> Fixture {
    let mut fixture = Fixture::ongoing(level);
    assert_eq!(
        fixture.add(add(AddPartitionsToTxnForm::Broker, claim(P, 0), &[p1()])),
        ErrorCode::None
    );
    let version = if level == TV2 { 5 } else { 4 };
    fixture
        .end(end(version, claim(P, 0), COMMIT))
        .expect("prepared");
    fixture
}

#[test]
fn duplicate_responses_for_the_last_partition_complete_once() {
    // KAFKA-10080.
    let mut fixture = prepared(TV1);
    fixture.marker(WRITTEN);
    let last = fixture.markers[0].clone();
    fixture.marker(WRITTEN);
    fixture.step(Input::MarkersAnswered(
        last.0.clone(),
        vec![(last.1.clone(), WRITTEN)],
    ));
    assert_eq!(fixture.appends.len(), 1);
    fixture.append(AppendOutcome::Written);
    let done = fixture.coordinator.clone();
    fixture.step(Input::MarkersAnswered(last.0, vec![(last.1, WRITTEN)]));
    assert_eq!((fixture.appends.len(), fixture.coordinator), (0, done));
}

#[test]
fn a_marker_response_counts_only_for_its_partition() {
    // KAFKA-17877.
    let mut fixture = prepared(TV2);
    let (ticket, _) = fixture.markers[0].clone();
    for _ in 0..3 {
        fixture.step(Input::MarkersAnswered(
            ticket.clone(),
            vec![(p0(), WRITTEN)],
        ));
    }
    assert_eq!(fixture.appends, []);
    assert!(fixture.now_holds().partitions.contains(&p1()));
}

#[test]
fn only_failed_markers_are_retried() {
    let mut fixture = prepared(TV2);
    fixture.marker(MarkerOutcome::Answered(ErrorCode::NotLeaderOrFollower));
    assert_eq!(fixture.markers.len(), 1, "p1 is in flight");
    fixture.step(Input::RetryCompletions);
    let sent: Vec<TopicPartition> = fixture
        .markers
        .iter()
        .map(|(_, partition)| partition.clone())
        .collect();
    assert_eq!(sent, [p1(), p0()]);
    fixture.step(Input::RetryCompletions);
    assert_eq!(fixture.markers.len(), 2, "nothing is queued any more");
    fixture.settle();
    assert_eq!(fixture.brief(), (CompleteCommit, P, 1));
}

#[test]
fn a_marker_that_is_rejected_as_unsupported_is_sent_again() {
    // Completing the commit would leave its records in an open transaction, which the producer's next abort marker ends.
    for error in [
        ErrorCode::UnsupportedForMessageFormat,
        ErrorCode::UnsupportedVersion,
    ] {
        let mut fixture = prepared(TV2);
        fixture.marker(MarkerOutcome::Answered(error));
        fixture.marker(WRITTEN);
        assert_eq!(fixture.appends, []);
        fixture.step(Input::RetryCompletions);
        assert_eq!(fixture.markers[0].1, p0());
        fixture.settle();
        assert_eq!(fixture.brief(), (CompleteCommit, P, 1));
    }
}

#[test]
fn a_retriable_error_after_success_queues_no_retry() {
    let mut fixture = prepared(TV2);
    let (ticket, _) = fixture.markers[0].clone();
    fixture.marker(WRITTEN);
    fixture.step(Input::MarkersAnswered(
        ticket,
        vec![(p0(), MarkerOutcome::Disconnected)],
    ));
    fixture.step(Input::RetryCompletions);
    assert_eq!(fixture.markers.len(), 1);
}

#[test]
fn a_deleted_partition_does_not_block_completion() {
    // KAFKA-5202.
    let mut fixture = prepared(TV2);
    fixture.marker(MarkerOutcome::NoSuchPartition);
    fixture.marker(WRITTEN);
    fixture.append(AppendOutcome::Written);
    assert_eq!(fixture.brief(), (CompleteCommit, P, 1));
}

#[test]
fn a_fenced_marker_abandons_completion_until_the_next_election() {
    for error in [
        ErrorCode::InvalidProducerEpoch,
        ErrorCode::TransactionCoordinatorFenced,
    ] {
        let mut fixture = prepared(TV2);
        let (ticket, partition) = fixture.markers[0].clone();
        fixture.marker(MarkerOutcome::Answered(error));
        fixture.marker(WRITTEN);
        fixture.step(Input::RetryCompletions);
        assert_eq!((fixture.appends.len(), fixture.markers.len()), (0, 0));
        assert_eq!(
            fixture.others,
            [Effect::MarkerAbandoned {
                ticket,
                partition,
                error
            }]
        );
        assert_eq!(
            fixture
                .slot()
                .pending()
                .map(|pending| pending.stage.clone()),
            Some(Stage::Abandoned)
        );
        assert_eq!(
            fixture.init(init(None)),
            Err(ErrorCode::ConcurrentTransactions)
        );
        let log = fixture.log.clone();
        fixture.load(4, &log);
        fixture.settle();
        assert_eq!(fixture.brief(), (CompleteCommit, P, 1));
    }
}

#[test]
fn a_fenced_marker_does_not_stop_retries_for_other_partitions() {
    let fenced = MarkerOutcome::Answered(ErrorCode::TransactionCoordinatorFenced);
    for first in [fenced, MarkerOutcome::Disconnected] {
        let mut fixture = prepared(TV2);
        let waiting = fixture.markers[1].clone();
        let (waiting, second) = if first == fenced {
            (waiting, MarkerOutcome::Disconnected)
        } else {
            (fixture.markers[0].clone(), fenced)
        };
        fixture.marker(first);
        fixture.marker(second);
        for _ in 0..2 {
            fixture.step(Input::RetryCompletions);
            assert_eq!(fixture.markers, std::slice::from_ref(&waiting));
            fixture.marker(MarkerOutcome::LeaderNotAvailable);
        }
        fixture.step(Input::RetryCompletions);
        fixture.marker(WRITTEN);
        fixture.step(Input::RetryCompletions);
        assert_eq!((fixture.markers.len(), fixture.appends.len()), (0, 0));
    }
}

#[test]
fn responses_for_another_transaction_or_coordinator_epoch_are_ignored() {
    let fixture = prepared(TV2);
    let (ticket, _) = fixture.markers[0].clone();
    let mismatches = [
        MarkerTicket {
            coordinator_epoch: epoch(2),
            ..ticket.clone()
        },
        MarkerTicket {
            producer: producer(P, 2),
            ..ticket.clone()
        },
        MarkerTicket {
            result: ABORT,
            ..ticket.clone()
        },
        MarkerTicket {
            partition: 1,
            ..ticket.clone()
        },
        MarkerTicket {
            transactional_id: "other".into(),
            ..ticket
        },
    ];
    for mismatch in mismatches {
        let mut fixture = fixture.clone();
        let before = fixture.coordinator.clone();
        fixture.step(Input::MarkersAnswered(
            mismatch,
            vec![(p0(), WRITTEN), (p1(), WRITTEN)],
        ));
        assert_eq!(fixture.coordinator, before);
    }
}

#[test]
fn a_late_marker_response_during_the_first_init_producer_id_is_ignored() {
    let mut fixture = Fixture::new(TV2);
    fixture.submit(Request::InitProducerId(init(None)));
    let ticket = MarkerTicket {
        transactional_id: id(),
        partition: 0,
        coordinator_epoch: epoch(3),
        producer: producer(P, 0),
        result: ABORT,
        transaction_version: TV2,
    };
    fixture.step(Input::MarkersAnswered(ticket, vec![(p0(), WRITTEN)]));
    assert_eq!(fixture.brief().2, -1);
}

#[test]
fn a_failed_completion_append_blocks_the_transactional_id_and_is_retried() {
    // KAFKA-5416 (B13b).
    for error in [
        ErrorCode::NotEnoughReplicas,
        ErrorCode::NotEnoughReplicasAfterAppend,
        ErrorCode::RequestTimedOut,
        ErrorCode::UnknownTopicOrPartition,
        ErrorCode::KafkaStorageError,
        ErrorCode::MessageTooLarge,
    ] {
        let mut fixture = prepared(TV2);
        fixture.marker(WRITTEN);
        fixture.marker(WRITTEN);
        fixture.append(AppendOutcome::Failed(error));
        assert_eq!(fixture.appends, []);
        assert_eq!(
            fixture.end(end(5, claim(P, 0), COMMIT)),
            Err(ErrorCode::ConcurrentTransactions)
        );
        fixture.step(Input::RetryCompletions);
        fixture.step(Input::RetryCompletions);
        assert_eq!(fixture.appends.len(), 1);
        fixture.append(AppendOutcome::Written);
        assert_eq!(fixture.brief(), (CompleteCommit, P, 1));
    }
}
