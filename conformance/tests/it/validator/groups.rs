//! OffsetFetch returns a transactional offset only after its commit, and never after an abort.

use fencepost_conformance::recording::{
    Event, OffsetsOf, Pair, PartitionId, RecordedRequest, RecordedResponse,
};

use super::{Recording, judged, place};

/// UNSTABLE_OFFSET_COMMIT.
const UNSTABLE: i16 = 88;
const GROUP: &str = "group";

impl Recording {
    fn stage(&mut self, id: &str, producer: Pair, offset: i64) {
        let request = RecordedRequest::TxnOffsetCommit {
            version: 5,
            id: id.to_owned(),
            producer,
            group: GROUP.to_owned(),
            offsets: vec![(place(0), offset)],
        };
        self.exchange(request, RecordedResponse::Plain { error: 0 });
    }

    fn commit_plainly(&mut self, offset: i64) {
        let request = RecordedRequest::OffsetCommit {
            group: GROUP.to_owned(),
            offsets: vec![(place(0), offset)],
        };
        let verdicts = Vec::new();
        self.exchange(request, RecordedResponse::Each { verdicts });
    }

    /// Records an OffsetFetch exchange, and returns the number of its response event.
    fn offset(&mut self, require_stable: bool, offset: i64, error: i16) -> usize {
        let groups = vec![(GROUP.to_owned(), Some(vec![place(0)]))];
        let request = RecordedRequest::OffsetFetch {
            require_stable,
            groups,
        };
        let answer = OffsetsOf {
            group: GROUP.to_owned(),
            error: 0,
            offsets: vec![(place(0), offset, error)],
        };
        let groups = vec![answer];
        self.exchange(request, RecordedResponse::Offsets { groups })
    }
}

/// A commit of 7, then an abort of 9.
fn honest() -> Recording {
    let mut run = Recording::default();
    let none: &[&PartitionId] = &[];
    run.offset(true, -1, 0);
    let mut producer = run.init("a");
    run.stage("a", producer, 7);
    run.offset(true, -1, UNSTABLE);
    run.offset(false, -1, 0);
    producer = run.end("a", producer, true, none);
    run.offset(true, -1, UNSTABLE);
    run.offset(true, 7, 0);
    run.stage("a", producer, 9);
    run.offset(true, -1, UNSTABLE);
    run.end("a", producer, false, none);
    run
}

fn refused_at(run: &Recording, event: usize, word: &str) {
    match judged(&run.events) {
        Ok(validator) => panic!("not rejected: {:?}", validator.summary()),
        Err(refusal) => {
            assert_eq!(refusal.event, event as u64, "{refusal}");
            assert!(refusal.why.contains(word), "{refusal}");
        }
    }
}

#[test]
fn offset_fetch_of_a_committed_transactional_offset_validates() {
    let mut run = honest();
    run.offset(true, 7, 0);
    let validator = judged(&run.events).unwrap_or_else(|refusal| panic!("{refusal}"));
    assert_eq!(validator.summary().given_up, 0);
    assert!(validator.summary().judged >= 9, "{:?}", validator.summary());
}

#[test]
fn an_aborted_offset_is_rejected() {
    let mut run = honest();
    let response = run.offset(true, 9, 0);
    refused_at(&run, response, "offset 7");
}

#[test]
fn an_offset_that_was_never_committed_is_rejected() {
    let mut run = honest();
    let response = run.offset(false, 8, 0);
    refused_at(&run, response, "never committed");
}

#[test]
fn a_lost_offset_commit_is_rejected() {
    let mut run = Recording::default();
    run.offset(true, -1, 0);
    let producer = run.init("a");
    run.stage("a", producer, 7);
    run.end("a", producer, true, &[]);
    let response = run.offset(true, -1, 0);
    refused_at(&run, response, "UNSTABLE_OFFSET_COMMIT or offset 7");
}

/// Only a timeout explains the stable response, and then the commit cannot succeed.
#[test]
fn a_stable_fetch_that_ignores_a_pending_offset_is_rejected_at_end_txn() {
    let mut run = Recording::default();
    run.offset(true, -1, 0);
    let producer = run.init("a");
    run.stage("a", producer, 7);
    run.offset(true, -1, 0);
    run.end("a", producer, true, &[]);
    let end = run.events.len();
    refused_at(&run, end, "EndTxn");
}

#[test]
fn unstable_offset_commit_without_require_stable_is_rejected() {
    let mut run = honest();
    let response = run.offset(false, -1, UNSTABLE);
    refused_at(&run, response, "without require_stable");
}

#[test]
fn unstable_offset_commit_without_a_pending_offset_is_rejected() {
    let mut run = honest();
    run.offset(true, 7, 0);
    let response = run.offset(true, -1, UNSTABLE);
    refused_at(&run, response, "the model allows offset 7");
}

/// With two writers to one partition the model cannot order their offsets, but still rules out uncommitted ones.
#[test]
fn offset_commits_from_several_clients_validate() {
    let mut run = honest();
    run.commit_plainly(11);
    run.offset(true, 11, 0);
    let producer = run.init("b");
    run.stage("b", producer, 13);
    run.offset(true, -1, UNSTABLE);
    run.end("b", producer, true, &[]);
    run.offset(true, 13, 0);
    let validator = judged(&run.events).unwrap_or_else(|refusal| panic!("{refusal}"));
    assert_eq!(validator.summary().given_up, 0);
}

#[test]
fn kip_848_requests_are_counted() {
    let mut run = honest();
    let group = GROUP.to_owned();
    run.exchange(
        RecordedRequest::ConsumerGroup { group },
        RecordedResponse::Plain { error: 0 },
    );
    let validator = judged(&run.events).unwrap_or_else(|refusal| panic!("{refusal}"));
    assert_eq!(validator.summary().consumer_groups, 1);
}

/// After an operator's marker, validation of its transactional ID is abandoned, and that is reported.
#[test]
fn an_operators_marker_abandons_validation_of_its_id() {
    let mut run = honest();
    let markers = vec![fencepost_conformance::recording::RecordedMarker {
        producer: (1_001, 2),
        commit: false,
        coordinator_epoch: 0,
        version: 0,
        partitions: vec![place(0)],
    }];
    let verdicts = Vec::new();
    run.exchange(
        RecordedRequest::WriteTxnMarkers { markers },
        RecordedResponse::Each { verdicts },
    );
    let validator = judged(&run.events).unwrap_or_else(|refusal| panic!("{refusal}"));
    assert_eq!(validator.summary().given_up, 1);
    assert!(matches!(run.events[0], Event::Asked { .. }));
}

#[test]
fn a_producers_error_or_a_missing_partition_is_rejected() {
    let mut run = honest();
    let event = run.offset(false, -1, 48);
    refused_at(&run, event, "INVALID_TXN_STATE");

    let Some(Event::Answered {
        answer: RecordedResponse::Offsets { groups },
        ..
    }) = run.events.last_mut()
    else {
        panic!("the last event is the response");
    };
    groups[0].offsets = vec![(place(1), -1, 0)];
    refused_at(&run, event, "omits");
}
