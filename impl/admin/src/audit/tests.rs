use bytes::Bytes;
use fencepost::batch::{BatchProducer, EndTxnMarker, NewBatch, NewRecord, RecordBatch};
use fencepost::types::TransactionResult::{Abort, Commit};
use fencepost::types::{CoordinatorEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};

use super::*;

/// A log builder: each call appends a batch of one record.
#[derive(Default)]
struct Log(Vec<RecordBatch>);

impl Log {
    fn append(mut self, batch: &NewBatch) -> Self {
        let base_offset = Offset::new(self.0.len() as i64);
        let batch = NewBatch {
            base_offset,
            ..batch.clone()
        };
        self.0.push(batch.write().expect("a batch"));
        self
    }

    fn data(self, id: i64, epoch: i16, sequence: i32) -> Self {
        self.append(&data(id, epoch, sequence))
    }

    fn marker(self, id: i64, epoch: i16, result: TransactionResult) -> Self {
        let marker = EndTxnMarker {
            result,
            coordinator_epoch: CoordinatorEpoch::new(0),
        };
        let (id, epoch) = (ProducerId::new(id), ProducerEpoch::new(epoch));
        self.append(&NewBatch::end_txn_marker(id, epoch, marker, NOW))
    }

    fn audit(&self) -> LogAudit {
        let mut audit = LogAudit::default();
        for batch in &self.0 {
            audit.take(batch).expect("whole batches");
        }
        audit
    }

    /// The findings, each with its first offset.
    fn found(&self) -> Vec<(i64, Flaw)> {
        let found = self.audit().findings().into_iter();
        found
            .map(|it| (it.written.first_offset.get(), it.flaw))
            .collect()
    }
}

const NOW: Timestamp = Timestamp::from_millis(1_000);

fn data(id: i64, epoch: i16, sequence: i32) -> NewBatch {
    NewBatch {
        base_offset: Offset::ZERO,
        leader_epoch: None,
        producer: Some(BatchProducer {
            producer_id: ProducerId::new(id),
            producer_epoch: ProducerEpoch::new(epoch),
            base_sequence: Some(Sequence::new(sequence)),
        }),
        is_transactional: true,
        is_control: false,
        records: vec![NewRecord::new(NOW, None, Some(Bytes::from_static(b"v")))],
    }
}

fn decided(offset: i64, result: TransactionResult) -> Flaw {
    Flaw::Unmarked(Some(Decision {
        offset: Offset::new(offset),
        result,
    }))
}

#[test]
fn transactions_with_markers_have_no_findings() {
    // A marker has the next epoch under TV2, and the same epoch under TV1.
    let second = Log::default().data(1, 0, 0).data(2, 4, 0).data(1, 0, 1);
    let second = second
        .marker(1, 1, Commit)
        .data(1, 1, 0)
        .marker(2, 5, Abort);
    assert_eq!(second.found(), []);
    assert_eq!(second.audit().ended(), 2);
    let open: Vec<i64> = second
        .audit()
        .open()
        .map(|it| it.first_offset.get())
        .collect();
    assert_eq!(open, [4]);
    let first = Log::default().data(1, 0, 0).marker(1, 0, Commit);
    assert_eq!(first.data(1, 0, 1).marker(1, 0, Abort).found(), []);
}

#[test]
fn a_missing_marker_is_detected_at_the_producers_next_epoch() {
    let log = Log::default().data(1, 0, 0).data(1, 0, 1).data(1, 1, 0);
    assert_eq!(log.found(), [(0, Flaw::Unmarked(None))]);
    let log = log.marker(1, 2, Commit);
    assert_eq!(log.found(), [(0, decided(3, Commit))]);
    assert_eq!(log.audit().findings()[0].written.last_offset.get(), 1);
    assert_eq!(log.data(1, 2, 0).marker(1, 3, Abort).found().len(), 1);
}

#[test]
fn a_write_with_a_stale_producer_epoch_is_detected() {
    let log = Log::default().data(1, 3, 0).marker(1, 4, Abort);
    assert_eq!(log.data(1, 3, 1).found(), [(2, Flaw::Late)]);
}

#[test]
fn a_duplicate_batch_is_detected() {
    let log = Log::default().data(1, 0, 0).data(1, 0, 1).data(1, 0, 0);
    assert_eq!(log.found(), [(2, Flaw::Repeated(Offset::new(0)))]);
    // Sequences restart in each epoch.
    let log = Log::default().data(1, 0, 0).marker(1, 1, Commit);
    assert_eq!(log.data(1, 1, 0).found(), []);
}

#[test]
fn a_duplicate_of_any_batch_is_detected_at_any_distance() {
    for count in 1..12 {
        for repeated in 0..count {
            let commit = |log: Log, sequence| log.data(1, 0, sequence).marker(1, 0, Commit);
            let log = (0..count).chain([repeated]).fold(Log::default(), commit);
            assert_eq!(log.found().len(), 1, "{repeated} of {count}");
        }
    }
}

#[test]
fn a_segment_that_ends_anywhere_inside_a_batch_has_unread_bytes() {
    let folder = tempfile::tempdir().expect("a folder");
    let batch = Log::default().data(1, 0, 0).0[0].bytes().clone();
    for length in 1..batch.len() {
        std::fs::write(folder.path().join("0.log"), &batch[..length])
            .expect("the directory is writable");
        let mut audit = LogAudit::default();
        read_partition(folder.path(), &mut audit).expect("a readable segment");
        assert_eq!(audit.coverage().unread_bytes, length as u64);
    }
}

#[test]
fn offsets_before_the_first_batch_count_from_the_name_of_its_segment() {
    let log = Log::default().data(1, 0, 0).data(1, 0, 1);
    for (name, missing) in [("0.log", 1), ("1.log", 0), ("2.log", 0), ("copy.log", 0)] {
        let folder = tempfile::tempdir().expect("a folder");
        std::fs::write(folder.path().join(name), log.0[1].bytes())
            .expect("the directory is writable");
        let mut audit = LogAudit::default();
        read_partition(folder.path(), &mut audit).expect("a readable segment");
        let coverage = audit.coverage();
        assert_eq!(
            (coverage.batches, coverage.missing_offsets),
            (1, missing),
            "{name}"
        );
    }
}

#[test]
fn sequences_are_consecutive_and_wrap_around() {
    let log = Log::default().data(1, 0, i32::MAX).data(1, 0, 0);
    assert_eq!(log.found(), []);
    let expected = Flaw::OutOfSequence(Sequence::new(1));
    assert_eq!(log.data(1, 0, 2).found(), [(2, expected)]);
}

#[test]
fn zeros_are_preallocated_space_only_if_nothing_follows_them() {
    let folder = tempfile::tempdir().expect("a folder");
    let batch = Log::default().data(1, 0, 0).0[0].bytes().clone();
    let unread = |rest: &[u8]| {
        let bytes = [&batch[..], &[0; 100], rest].concat();
        std::fs::write(folder.path().join("0.log"), bytes).expect("the directory is writable");
        let mut audit = LogAudit::default();
        read_partition(folder.path(), &mut audit).expect("a readable segment");
        audit.coverage().unread_bytes
    };
    assert_eq!([unread(&[]), unread(&[1])], [0, 101]);
}

#[test]
fn segments_are_read_in_order_and_only_the_last_may_be_truncated() {
    let folder = tempfile::tempdir().expect("a folder");
    let log = Log::default()
        .data(1, 0, 0)
        .data(1, 1, 0)
        .marker(1, 2, Abort);
    let [first, second, third] = [0, 1, 2].map(|at: usize| log.0[at].bytes().clone());
    let write = |name: &str, bytes: &[u8]| {
        std::fs::write(folder.path().join(name), bytes).expect("the directory is writable");
    };
    let read = || {
        let mut audit = LogAudit::default();
        read_partition(folder.path(), &mut audit).map(|()| audit.findings().len())
    };
    assert!(matches!(read(), Err(SegmentError::NoSegments(_))));
    write("00000000000000000000.log", &first);
    write("00000000000000000000.index", b"something else");
    write(
        "00000000000000000001.log",
        &[&second[..], &third[..]].concat(),
    );
    assert!(matches!(read(), Ok(1)));
    write("00000000000000000002.log", &third[..30]);
    assert!(matches!(read(), Ok(1)));
    write("00000000000000000002.log", &[0; 100]);
    assert!(matches!(read(), Ok(1)));
    // A truncated batch is corruption in any segment but the last.
    write("00000000000000000000.log", &first[..30]);
    assert!(matches!(read(), Err(SegmentError::Damaged { at: 0, .. })));
}

#[test]
fn a_commit_in_the_window_is_compared_with_an_abort_before_it() {
    let log = Log::default()
        .data(7, 0, 0)
        .marker(7, 0, Abort)
        .marker(7, 1, Commit);
    let audit = |first: usize, window| {
        let mut audit = LogAudit::of_window(window);
        log.0[first..]
            .iter()
            .for_each(|it| audit.take(it).expect("a batch"));
        audit
    };
    let conflicts = |window| compare(&[&audit(0, window).outcomes()], NOW).len();
    assert_eq!([2, 3].map(conflicts), [1, 0]);
    assert_eq!(
        [0, 1].map(|first| audit(first, 2).lacks_context()),
        [false, true]
    );
}

#[test]
fn a_split_is_reported_if_either_marker_is_in_the_window() {
    let outcomes = |result, window| {
        let mut audit = LogAudit::of_window(window);
        let log = Log::default().data(7, 0, 0).marker(7, 1, result);
        log.0.iter().for_each(|it| audit.take(it).expect("a batch"));
        audit.outcomes()
    };
    let conflicts =
        |(commit, abort)| compare(&[&outcomes(Commit, commit), &outcomes(Abort, abort)], NOW).len();
    assert_eq!(
        [(1, 1), (1, 2), (2, 1), (2, 2)].map(conflicts),
        [1, 1, 1, 0]
    );
}
