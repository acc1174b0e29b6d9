//! The abort of a timed-out transaction, and the responses that its producer gets afterwards.

use fencepost_harness::wait::poll_until;
use fencepost_wire::{ErrorCode, InitProducerId, TransactionResult};

use super::harness::{Facts, TIMEOUT};
use super::produce;
use super::sequence::{Abort, Commit, RequestSequence};

pub(super) fn all(facts: &mut Facts) {
    for verb in [Abort, Commit] {
        for version in [4, 5] {
            ending(facts, version, verb);
        }
    }
    let retry = if facts.transaction_version == 2 {
        "NONE (P,1)"
    } else {
        "PRODUCER_FENCED"
    };
    let mut seq = timed_out(facts);
    let producer = seq.producer;
    seq.init(producer, retry);
    let mut seq = timed_out(facts);
    let producer = seq.producer;
    seq.add(3, producer, "PRODUCER_FENCED");
    produce::send(&mut seq, 11, producer, 1, "INVALID_PRODUCER_EPOCH");
    produce::send(&mut seq, 12, producer, 1, "INVALID_PRODUCER_EPOCH");
    let producers = seq.producers();
    seq.row_after("DescribeProducers", "?", &producers, "");
    let stored = seq.stored();
    seq.row_after("read __transaction_state", "?", &stored, "");
}

fn ending(facts: &mut Facts, version: i16, verb: TransactionResult) {
    let tv2 = facts.transaction_version == 2;
    let promised = match (tv2, version, verb) {
        (_, 4, _) => "PRODUCER_FENCED",
        (true, _, Abort) => "NONE (P,1)",
        (true, _, Commit) => "PRODUCER_FENCED (KAFKA-20785)",
        // PRODUCER_FENCED is documented for a TV1 client's v4. The response to v5 under TV1 is undocumented.
        (false, _, _) => "?",
    };
    let mut seq = timed_out(facts);
    let producer = seq.producer;
    seq.end(version, producer, verb, promised);
}

/// Begun with (P,0) and a timeout of 2 s, and aborted by the timeout check.
fn timed_out(facts: &mut Facts) -> RequestSequence<'_> {
    let mut seq = facts.sequence("timeout");
    let id = seq.id.clone();
    let request = InitProducerId {
        timeout_ms: 2000,
        ..InitProducerId::plain(&id)
    };
    let answer = seq.wire().init_producer_id(5, request).expect("Init");
    assert_eq!(answer.error, ErrorCode::NONE);
    seq.producer = answer.producer;
    seq.name(answer.producer.id);
    seq.begin();
    poll_until(TIMEOUT, || seq.describe().state == "CompleteAbort");
    let start = format!("Ongoing (P,0) timed out: {}, {}", seq.state(), seq.log());
    seq.named(&start)
}
