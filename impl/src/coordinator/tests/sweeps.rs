use super::*;
use TransactionState::{CompleteAbort, CompleteCommit, Empty, Ongoing};

const WEEK: i64 = 604_800_000;

/// `stored` transactions begin at 999,000 and may stay open for 60,000 ms.
const DEADLINE: i64 = 1_059_000;

fn at(millis: i64) -> Timestamp {
    Timestamp::from_millis(millis)
}

#[test]
fn a_transaction_times_out_only_after_its_deadline() {
    for (now, aborted) in [
        (DEADLINE - 1, false),
        (DEADLINE, false),
        (DEADLINE + 1, true),
    ] {
        let mut fixture = Fixture::given(TV2, &stored(Ongoing, 7, 1));
        fixture.now = at(now);
        fixture.step(Input::AbortTimedOutTransactions);
        assert_eq!(!fixture.appends.is_empty(), aborted, "{now}");
    }
}

#[test]
fn a_backward_clock_step_blocks_no_transition() {
    // KAFKA-5415.
    let mut fixture = Fixture::given(TV2, &stored(Empty, 7, 1));
    fixture.now = at(10);
    assert_eq!(
        fixture.add(add(AddPartitionsToTxnForm::Broker, claim(7, 1), &[p0()])),
        ErrorCode::None
    );
    fixture.now = at(-5);
    assert_eq!(
        fixture.add(add(AddPartitionsToTxnForm::Broker, claim(7, 1), &[p1()])),
        ErrorCode::None
    );
    assert_eq!(
        fixture.end(end(5, claim(7, 1), COMMIT)),
        Ok(Some(producer(7, 2)))
    );
    fixture.settle();
    assert_eq!(fixture.brief(), (CompleteCommit, 7, 2));
}

#[test]
fn many_ids_time_out_in_the_order_of_their_deadlines() {
    let mut fixture = Fixture::new(TV2);
    for (name, timeout) in [("late", 50_000), ("early", 10_000), ("later", 90_000)] {
        let id = TransactionalId::new(name);
        let request = InitProducerId {
            transactional_id: Some(id.clone()),
            transaction_timeout_ms: timeout,
            ..init(None)
        };
        let producer = fixture.init(request).expect("a producer");
        let claimed = claim(producer.producer_id.get(), 0);
        let request = AddPartitionsToTxn {
            transactional_id: id,
            ..add(AddPartitionsToTxnForm::Broker, claimed, &[p0()])
        };
        assert_eq!(fixture.add(request), ErrorCode::None);
    }
    fixture.now = fixture.now.plus_millis(60_000);
    fixture.step(Input::AbortTimedOutTransactions);
    let aborted: Vec<String> = fixture
        .appends
        .iter()
        .map(|ticket| match ticket {
            AppendTicket::Transition {
                transactional_id, ..
            } => transactional_id.to_string(),
            AppendTicket::Tombstones { .. } => panic!("no tombstone here"),
        })
        .collect();
    assert_eq!(aborted, ["early", "late"]);
}

#[test]
fn an_unused_transactional_id_expires() {
    for state in [Empty, CompleteCommit, CompleteAbort] {
        let mut fixture = Fixture::given(TV2, &stored(state, 7, 1));
        fixture.now = at(999_500 + WEEK - 1);
        fixture.step(Input::RemoveExpiredTransactionalIds);
        assert_eq!(fixture.appends, [], "{state:?}");
        fixture.now = at(999_500 + WEEK);
        fixture.step(Input::RemoveExpiredTransactionalIds);
        assert_eq!(
            fixture.unwritten,
            [[LogRecord {
                key: vec![0, 0, 0, 3, b't', b'x', b'n'].into(),
                value: None
            }]]
        );
        assert_eq!(
            fixture.end(end(5, claim(7, 1), ABORT)),
            Err(ErrorCode::ConcurrentTransactions)
        );
        fixture.append(AppendOutcome::Written);
        assert!(
            fixture
                .coordinator
                .owner(&id())
                .expect("led")
                .transactions()
                .is_empty()
        );
        assert_eq!(
            fixture.end(end(5, claim(7, 1), ABORT)),
            Err(ErrorCode::InvalidProducerIdMapping)
        );
    }
}

#[test]
fn a_transactional_id_that_was_never_logged_also_expires() {
    // KAFKA-14880.
    let mut fixture = Fixture::new(TV2);
    fixture.submit(Request::InitProducerId(init(None)));
    fixture.append(AppendOutcome::Failed(ErrorCode::NotEnoughReplicas));
    fixture.now = fixture.now.plus_millis(WEEK);
    fixture.step(Input::RemoveExpiredTransactionalIds);
    fixture.append(AppendOutcome::Written);
    assert!(
        fixture
            .coordinator
            .owner(&id())
            .expect("led")
            .transactions()
            .is_empty()
    );
}

#[test]
fn a_failed_tombstone_append_expires_nothing() {
    let mut fixture = Fixture::given(TV2, &stored(CompleteCommit, 7, 1));
    let before = fixture.coordinator.clone();
    fixture.now = at(999_500 + WEEK);
    fixture.step(Input::RemoveExpiredTransactionalIds);
    fixture.step(Input::RemoveExpiredTransactionalIds);
    assert_eq!(fixture.appends.len(), 1, "one at a time");
    fixture.append(AppendOutcome::Failed(ErrorCode::NotEnoughReplicas));
    assert_eq!(fixture.coordinator, before);
    assert_eq!(
        fixture.end(end(5, claim(7, 0), COMMIT)),
        Ok(Some(producer(7, 1)))
    );
}

#[test]
fn a_duplicate_tombstone_result_does_not_undo_later_changes() {
    let mut fixture = Fixture::given(TV2, &stored(CompleteCommit, 7, 1));
    fixture.now = at(999_500 + WEEK);
    fixture.step(Input::RemoveExpiredTransactionalIds);
    let ticket = fixture.appends[0].clone();
    fixture.append(AppendOutcome::Failed(ErrorCode::RequestTimedOut));
    fixture.submit(Request::InitProducerId(init(None)));
    for outcome in [
        AppendOutcome::Written,
        AppendOutcome::Failed(ErrorCode::RequestTimedOut),
    ] {
        let before = fixture.coordinator.clone();
        fixture.step(Input::AppendFinished(ticket.clone(), outcome));
        assert_eq!(fixture.coordinator, before);
    }
    fixture.settle();
    assert_eq!(fixture.brief(), (Empty, 7, 2));
}

#[test]
fn tombstones_of_a_stale_coordinator_epoch_expire_nothing() {
    let mut fixture = Fixture::given(TV2, &stored(CompleteCommit, 7, 1));
    fixture.now = at(999_500 + WEEK);
    fixture.step(Input::RemoveExpiredTransactionalIds);
    let record = crate::coordinator::txn_log::record(&id(), &stored(CompleteCommit, 7, 1), TV2);
    fixture.load(4, &[record]);
    fixture.append(AppendOutcome::Written);
    assert_eq!(fixture.brief(), (CompleteCommit, 7, 1));
}

#[test]
fn tombstones_are_written_in_batches_of_bounded_size() {
    // KAFKA-13099.
    let config = Config {
        transaction_log_partitions: 1,
        tombstone_batch_bytes: 100,
        expired_id_bytes: 0,
        ..Config::default()
    };
    let mut fixture = Fixture {
        coordinator: Coordinator::new(config, TV2),
        ..Fixture::idle(TV2)
    };
    let records: Vec<LogRecord> = (0..7)
        .map(|number| {
            let id = TransactionalId::new(&format!("txn-{number}"));
            crate::coordinator::txn_log::record(&id, &stored(Empty, number, 1), TV2)
        })
        .collect();
    fixture.load(3, &records);
    fixture.now = at(999_500 + WEEK);
    fixture.step(Input::RemoveExpiredTransactionalIds);
    assert_eq!(
        fixture.unwritten.iter().map(Vec::len).collect::<Vec<_>>(),
        [2, 2, 2, 1]
    );
    fixture.settle();
    assert!(
        fixture
            .coordinator
            .owner(&id())
            .expect("led")
            .transactions()
            .is_empty()
    );
}
