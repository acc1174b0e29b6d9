//! In-flight batches: ordering, sequence numbers and late responses.

use super::*;
use crate::error_code::ErrorCode::{
    DuplicateSequenceNumber, MessageTooLarge, NotEnoughReplicas, OutOfOrderSequenceNumber,
};
use TransactionVersion::V1;

#[test]
fn retries_keep_their_order_and_sequence_numbers() {
    let mut client = Client::started(V1);
    client.sequences();
    for batch in 2..9 {
        client.send(0, batch).unwrap();
    }
    assert_eq!(
        client.sequences(),
        [(2, 0, 1), (3, 0, 2), (4, 0, 3), (5, 0, 4), (6, 0, 5)],
        "five in flight"
    );
    client.respond_to_batch(0, 2, NotEnoughReplicas);
    assert_eq!(client.sequences(), [(2, 0, 1)], "at once: it is the first");
    client.respond_to_batch(0, 3, OutOfOrderSequenceNumber);
    assert_eq!(client.sequences(), [], "in its turn");
    client.acked(0, 2);
    assert_eq!(client.sequences(), [(3, 0, 2), (7, 0, 6)]);
    client.respond_to_batch(0, 3, DuplicateSequenceNumber);
    assert_eq!(client.batches[&3], Ok(()));
    assert_eq!(client.sequences(), [(8, 0, 7)]);
    assert_eq!(client.state(), State::InTransaction);
    // The oldest in-flight batch is out of order, so an earlier one was lost.
    client.respond_to_batch(0, 4, OutOfOrderSequenceNumber);
    assert_eq!(client.state(), State::AbortableError);
    // Batches after the lost one can never be in order.
    client.respond_to_batch(0, 5, OutOfOrderSequenceNumber);
    assert!(client.batches[&5].is_err());
}

#[test]
fn acknowledgements_may_come_out_of_order() {
    // The first response to batch 2 was REQUEST_TIMED_OUT although it was appended.
    let mut client = Client::started(V1);
    client.send(0, 2).unwrap();
    client.send(0, 3).unwrap();
    client.respond_to_batch(0, 2, ErrorCode::RequestTimedOut);
    client.acked(0, 3);
    client.respond_to_batch(0, 2, DuplicateSequenceNumber);
    client.commit().unwrap();
    client.code(ErrorCode::None);
    client.sequences();
    client.begin();
    client.send(0, 4).unwrap();
    client.lines(&[(0, ErrorCode::None)]);
    assert_eq!(client.sequences(), [(4, 0, 3)]);
}

#[test]
fn late_responses_are_ignored() {
    let mut client = Client::started(V1);
    let before = client.manager.clone();
    client.acked(0, 1);
    client.respond_to_batch(3, 77, MessageTooLarge);
    client.expired(0, 1);
    client.code(ErrorCode::ProducerFenced);
    assert_eq!(client.manager, before);
}

#[test]
fn an_oversized_batch_is_split_and_keeps_its_sequences() {
    let mut client = Client::started(V1);
    let (large, next) = (BatchId(2), BatchId(3));
    for (batch, count) in [(large, 5), (next, 1)] {
        let partition = partition(0);
        client
            .call(Call::Send {
                partition,
                batch,
                count,
            })
            .unwrap();
    }
    assert_eq!(client.sequences()[1..], [(2, 0, 1), (3, 0, 6)]);
    let mut manager = client.manager.clone();
    let parts = [(BatchId(10), 2), (BatchId(11), 3)];
    for wrong in [
        &parts[..1],
        &[(BatchId(10), 2), (BatchId(11), 2)],
        &[(BatchId(10), 6), (BatchId(11), -1)],
    ] {
        assert!(manager.split_batch(&partition(0), large, wrong).is_err());
        assert_eq!(manager, client.manager);
    }
    let sent = manager.split_batch(&partition(0), large, &parts).unwrap();
    let sequence_of = |effects: &[Effect]| match effects {
        [Effect::Produce(batch)] => (batch.batch.0, batch.base_sequence.get()),
        other => panic!("{other:?}"),
    };
    // The next part is sent once the previous one is acknowledged.
    assert_eq!(sequence_of(&sent), (10, 1));
    let batch_response = |batch, code| Input::BatchAnswered {
        partition: partition(0),
        batch: BatchId(batch),
        code,
    };
    assert_eq!(
        manager.step(batch_response(3, OutOfOrderSequenceNumber)),
        []
    );
    let effects = manager.step(batch_response(10, ErrorCode::None));
    assert_eq!(sequence_of(&effects[1..]), (11, 3));
    let effects = manager.step(batch_response(11, ErrorCode::None));
    assert_eq!(sequence_of(&effects[1..]), (3, 6));
    assert!(manager.split_batch(&partition(0), large, &parts).is_err());
}
