//! Durability of the transaction log: replay, torn and corrupt tails, crash points and markers.
//!
//! The journal is kept as the bytes that a broker would write: one checksummed batch for each append.

use super::*;
use crate::batch::{NewBatch, NewRecord, ScanEnd, scan};
use crate::types::Offset;
use TransactionState::{CompleteAbort, CompleteCommit, Ongoing, PrepareAbort, PrepareCommit};
use bytes::Bytes;

const WRITTEN: MarkerOutcome = MarkerOutcome::Answered(ErrorCode::None);

/// The journal's bytes: a batch for each record, in their order.
fn journal(records: &[LogRecord]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (at, record) in (0..).zip(records) {
        let now = Timestamp::from_millis(1_000_000);
        let batch = NewBatch {
            base_offset: Offset::new(at),
            leader_epoch: None,
            producer: None,
            is_transactional: false,
            is_control: false,
            records: vec![NewRecord::new(
                now,
                Some(record.key.clone()),
                record.value.clone(),
            )],
        };
        bytes.extend_from_slice(batch.write().expect("a small batch").bytes());
    }
    bytes
}

/// The result of recovery: the complete records, and how the scan ended.
fn read(bytes: &[u8]) -> (Vec<LogRecord>, ScanEnd) {
    let found = scan(Bytes::copy_from_slice(bytes));
    let mut records = Vec::new();
    for batch in &found.batches {
        for record in batch.records().expect("not compressed") {
            let record = record.expect("checksummed");
            records.push(LogRecord {
                key: Bytes::copy_from_slice(record.key.expect("keyed")),
                value: record.value.map(Bytes::copy_from_slice),
            });
        }
    }
    (records, found.end)
}

fn named(name: &str) -> TransactionalId {
    TransactionalId::new(name)
}

/// The ids and their states after a start from these records.
fn states(records: &[LogRecord]) -> Vec<(String, TransactionState)> {
    let mut fixture = Fixture::idle(TV2);
    fixture.load(4, records);
    let led = fixture.coordinator.owner(&id()).expect("loaded");
    let known = led.transactions().iter();
    known
        .map(|(id, slot)| (id.to_string(), slot.current().state))
        .collect()
}

/// Three ids whose states follow each other in the journal.
fn history() -> Vec<LogRecord> {
    let record = |name: &str, state| {
        crate::coordinator::txn_log::record(&named(name), &stored(state, P, 2), TV2)
    };
    vec![
        record("a", TransactionState::Empty),
        record("b", Ongoing),
        record("a", Ongoing),
        record("c", TransactionState::Empty),
        record("b", CompleteAbort),
        crate::coordinator::txn_log::tombstone(&named("c")),
        record("a", CompleteCommit),
    ]
}

#[test]
fn the_last_record_of_each_id_wins_and_a_tombstone_removes_it() {
    let (records, end) = read(&journal(&history()));
    assert_eq!(end, ScanEnd::Clean);
    assert_eq!(records, history());
    let expected = [("a", CompleteCommit), ("b", CompleteAbort)];
    assert_eq!(
        states(&records),
        expected.map(|(id, state)| (id.to_owned(), state))
    );
}

#[test]
fn no_changed_byte_of_a_record_passes_its_checksum() {
    let bytes = journal(&history()[..1]);
    // The base offset and the leader epoch precede the checksummed range; offset ordering validates the first.
    for at in (8..12).chain(16..bytes.len()) {
        for bit in 0..8 {
            let mut corrupt = bytes.clone();
            corrupt[at] ^= 1 << bit;
            let (records, end) = read(&corrupt);
            assert_eq!(records, [], "byte {at} bit {bit}");
            assert_ne!(end, ScanEnd::Clean, "byte {at} bit {bit}");
        }
    }
}

#[test]
fn a_torn_tail_is_truncated_at_the_last_complete_record() {
    let history = history();
    let bytes = journal(&history);
    let ends: Vec<usize> = (0..=history.len())
        .map(|count| journal(&history[..count]).len())
        .collect();
    for cut in 0..=bytes.len() {
        let (records, end) = read(&bytes[..cut]);
        let whole = ends.iter().filter(|end| **end <= cut).count() - 1;
        assert_eq!(records, history[..whole], "cut at {cut}");
        match end {
            ScanEnd::Clean => assert_eq!(ends[whole], cut),
            ScanEnd::TornTail(_) => assert_ne!(ends[whole], cut),
            ScanEnd::Damaged(_) => panic!("a tail truncated at {cut} was reported as corruption"),
        }
        assert_eq!(states(&records), states(&history[..whole]));
    }
}

#[test]
fn corruption_in_the_middle_is_reported_and_never_loaded_as_state() {
    let history = history();
    let bytes = journal(&history);
    let ends: Vec<usize> = (0..=history.len())
        .map(|count| journal(&history[..count]).len())
        .collect();
    for (record, bounds) in ends.windows(2).enumerate().take(history.len() - 1) {
        for at in (bounds[0] + 16..bounds[1]).step_by(3) {
            let mut corrupt = bytes.clone();
            corrupt[at] ^= 0x10;
            let (records, end) = read(&corrupt);
            assert!(matches!(end, ScanEnd::Damaged(_)), "byte {at}: {end:?}");
            assert_eq!(records, history[..record], "byte {at}");
        }
    }
}

/// A crash point relative to one durable step of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cut {
    /// The process stops before the step.
    Before,
    /// In the middle of its write.
    Torn,
    /// After it.
    After,
}

/// A transaction on two partitions with this result, executed one durable step at a time.
struct Scenario {
    fixture: Fixture,
    result: TransactionResult,
    steps: usize,
}

impl Scenario {
    /// Ready for the five steps: the added partition, the decision, two markers, the completion.
    fn new(level: TransactionVersion, result: TransactionResult) -> Self {
        let mut fixture = Fixture::ongoing(level);
        fixture.submit(Request::AddPartitionsToTxn(add(
            AddPartitionsToTxnForm::Broker,
            claim(P, 0),
            &[p1()],
        )));
        Self {
            fixture,
            result,
            steps: 0,
        }
    }

    /// The records that the next step writes to the journal; empty if it writes a marker. `None` after the last step.
    fn next_write(&self) -> Option<Vec<LogRecord>> {
        match (self.fixture.unwritten.first(), self.fixture.markers.first()) {
            (Some(records), _) => Some(records.clone()),
            (None, Some(_)) => Some(Vec::new()),
            (None, None) => None,
        }
    }

    fn step(&mut self) {
        self.steps += 1;
        if self.fixture.appends.is_empty() {
            self.fixture.marker(WRITTEN);
        } else {
            self.fixture.append(AppendOutcome::Written);
        }
        if self.steps == 1 {
            let version = if self.fixture.coordinator.transaction_version() == TV2 {
                5
            } else {
                4
            };
            self.fixture
                .submit(Request::EndTxn(end(version, claim(P, 0), self.result)));
        }
    }
}

/// Crashes at every point of a transaction, and restarts from the journal's bytes alone.
fn every_cut_ends_in_the_decided_outcome(level: TransactionVersion, result: TransactionResult) {
    let mut scenario = Scenario::new(level, result);
    while let Some(write) = scenario.next_write() {
        for cut in [Cut::Before, Cut::Torn, Cut::After] {
            let mut bytes = journal(&scenario.fixture.log);
            if cut != Cut::Before && !write.is_empty() {
                let all = [scenario.fixture.log.clone(), write.clone()].concat();
                let whole = journal(&all);
                let torn = usize::midpoint(bytes.len(), whole.len());
                bytes = whole[..if cut == Cut::Torn { torn } else { whole.len() }].to_vec();
            }
            let (records, _) = read(&bytes);
            let mut fixture = Fixture::idle(level);
            fixture.load(9, &records);
            let decided = scenario.steps > 1 || (scenario.steps == 1 && cut == Cut::After);
            check(&mut fixture, decided, result, (scenario.steps, cut));
        }
        scenario.step();
    }
    assert_eq!(scenario.steps, 5);
    let done = if result == COMMIT {
        CompleteCommit
    } else {
        CompleteAbort
    };
    assert_eq!(scenario.fixture.brief().0, done);
}

/// If the decision is durable, markers are resent to every partition of the record. Otherwise the transaction is still
/// open, and its timeout aborts it.
fn check(fixture: &mut Fixture, decided: bool, result: TransactionResult, at: (usize, Cut)) {
    let (prepared, done) = match result {
        COMMIT => (PrepareCommit, CompleteCommit),
        ABORT => (PrepareAbort, CompleteAbort),
    };
    let state = fixture.brief().0;
    if !decided {
        assert_eq!(state, Ongoing, "{at:?}");
        fixture.now = fixture.now.plus_millis(60_001);
        fixture.step(Input::AbortTimedOutTransactions);
        fixture.settle();
        assert_eq!(fixture.brief().0, CompleteAbort, "{at:?}");
        return;
    }
    if state == done {
        assert!(fixture.markers.is_empty(), "{at:?}");
        return;
    }
    assert_eq!(state, prepared, "{at:?}");
    let mut sent: Vec<TopicPartition> = fixture.markers.iter().map(|(_, p)| p.clone()).collect();
    sent.sort();
    assert_eq!(sent, [p0(), p1()], "{at:?}");
    assert!(
        fixture
            .markers
            .iter()
            .all(|(ticket, _)| ticket.result == result && ticket.coordinator_epoch == epoch(9)),
        "{at:?}"
    );
    fixture.settle();
    assert_eq!(fixture.brief().0, done, "{at:?}");
}

#[test]
fn a_commit_ends_as_decided_after_a_crash_at_any_point() {
    for level in [TV1, TV2] {
        every_cut_ends_in_the_decided_outcome(level, COMMIT);
    }
}

#[test]
fn an_abort_ends_as_decided_after_a_crash_at_any_point() {
    for level in [TV1, TV2] {
        every_cut_ends_in_the_decided_outcome(level, ABORT);
    }
}

/// AddOffsetsToTxn adds the group's partition of `__consumer_offsets` as AddPartitionsToTxn would, because the
/// marker has to reach it: it commits or aborts pending offsets like any other data.
#[test]
fn add_offsets_calls_add_partitions_so_that_the_marker_reaches_the_offsets() {
    let mut fixture = Fixture::ongoing(TV1);
    assert_eq!(fixture.add_offsets(add_offsets(claim(P, 0))), Ok(()));
    // The group ID hashes to partition 46 of 50.
    let offsets = TopicPartition::new("__consumer_offsets", 46);
    assert!(fixture.now_holds().partitions.contains(&offsets));
    fixture.end(end(4, claim(P, 0), COMMIT)).expect("prepared");
    let sent: Vec<&TopicPartition> = fixture
        .markers
        .iter()
        .map(|(_, partition)| partition)
        .collect();
    assert!(
        sent.contains(&&offsets) && sent.contains(&&p0()),
        "{sent:?}"
    );
}

/// If every marker write fails after EndTxn, the decision stands. It was acknowledged, no new transaction may
/// begin, and this coordinator or the next resends the markers until they are written.
#[test]
fn when_every_marker_write_fails_the_decision_stands_and_is_carried_out_later() {
    let mut fixture = Fixture::ongoing(TV2);
    assert_eq!(
        fixture.end(end(5, claim(P, 0), COMMIT)),
        Ok(Some(producer(P, 1)))
    );
    for _ in 0..3 {
        fixture.marker(MarkerOutcome::Answered(ErrorCode::NotEnoughReplicas));
        assert_eq!(fixture.brief().0, PrepareCommit);
        let rejected = fixture.add(add(AddPartitionsToTxnForm::Broker, claim(P, 1), &[p0()]));
        assert_eq!(rejected, ErrorCode::ConcurrentTransactions);
        fixture.step(Input::RetryCompletions);
        assert_eq!(fixture.markers.len(), 1);
    }
    // The coordinator fails over, and its successor resumes from the record.
    let mut next = Fixture::idle(TV2);
    next.load(4, &fixture.log);
    assert_eq!(next.markers.len(), 1);
    assert_eq!(next.markers[0].0.result, COMMIT);
    next.settle();
    assert_eq!(next.brief(), (CompleteCommit, P, 1));
}

/// The purpose of the coordinator epoch. A marker carries it, so a data partition that has seen a newer one rejects
/// a deposed coordinator's markers (see the partition's `a7_the_coordinator_epoch_stops_a_zombie_coordinator`), and the
/// deposed coordinator abandons the transaction.
#[test]
fn a_coordinator_whose_marker_is_fenced_abandons_the_transaction() {
    let mut fixture = Fixture::ongoing(TV2);
    fixture.end(end(5, claim(P, 0), COMMIT)).expect("prepared");
    assert_eq!(fixture.markers[0].0.coordinator_epoch, epoch(3));
    fixture.marker(MarkerOutcome::Answered(
        ErrorCode::TransactionCoordinatorFenced,
    ));
    fixture.step(Input::RetryCompletions);
    assert!(fixture.markers.is_empty() && fixture.appends.is_empty());
    assert_eq!(fixture.brief().0, PrepareCommit);
}
