//! Bugs that clients have had. Each test names the bug and shows the right behaviour.

use super::*;
use crate::error_code::ErrorCode::{
    InvalidProducerIdMapping, MessageTooLarge, NotEnoughReplicas, ProducerFenced,
};
use TransactionVersion::{V1, V2};

#[test]
fn an_expired_transactional_id_is_not_reinitialized() {
    let mut client = Client::started(V1);
    client.commit().unwrap();
    client.code(InvalidProducerIdMapping);
    assert_eq!(client.state(), State::FatalError);
    assert!(client.abort().is_err());
    assert_eq!(client.apis().last(), Some(&Api::EndTxn));
}

#[test]
fn a_batch_with_an_unknown_outcome_keeps_its_sequence_and_epoch() {
    // b2 is written but its response is lost, and b3 fails permanently. No sequence is reassigned, and the epoch is
    // bumped only after all batches complete.
    let mut client = Client::started(V1);
    client.sequences();
    client.send(0, 2).unwrap();
    client.send(0, 3).unwrap();
    client.respond_to_batch(0, 3, MessageTooLarge);
    client.abort().unwrap();
    client.respond_to_batch(0, 2, NotEnoughReplicas);
    assert_eq!(client.sequences(), [(2, 0, 1), (3, 0, 2), (2, 0, 1)]);
    assert!(
        !client.apis().contains(&Api::EndTxn),
        "the end waits for it"
    );
    client.acked(0, 2);
    assert_eq!(client.apis(), [Api::EndTxn]);
}

#[test]
fn an_epoch_bump_resets_the_sequence_of_every_partition() {
    let mut client = Client::started(V1);
    client.send(1, 2).unwrap();
    client.lines(&[(1, ErrorCode::None)]);
    client.acked(1, 2);
    client.send(0, 3).unwrap();
    client.expired(0, 3);
    client.abort().unwrap();
    client.code(ErrorCode::None);
    client.identity(7, 1);
    client.sequences();
    client.begin();
    client.send(1, 4).unwrap();
    client.lines(&[(1, ErrorCode::None)]);
    assert_eq!(client.sequences(), [(4, 1, 0)]);
}

#[test]
fn an_expired_batch_always_forces_an_epoch_bump() {
    // Before the end, during a commit, and during an abort.
    type Before = fn(&mut Client);
    let moments: [Before; 3] = [|_| {}, |it| it.commit().unwrap(), |it| it.abort().unwrap()];
    for before in moments {
        let mut client = Client::started(V1);
        client.send(0, 2).unwrap();
        before(&mut client);
        client.expired(0, 2);
        if client.state() == State::AbortableError {
            client.abort().unwrap();
        }
        client.code(ErrorCode::None);
        assert_eq!(
            client.sent.last().map(Request::api),
            Some(Api::InitProducerId)
        );
        client.identity(7, 1);
        assert_eq!(client.state(), State::Ready);
        assert_eq!(client.finished.last(), Some(&(Operation::Abort, Ok(()))));
    }
}

#[test]
fn sequences_continue_across_transactions_in_one_epoch() {
    let mut client = Client::started(V1);
    for batch in 2..5 {
        client.commit().unwrap();
        client.code(ErrorCode::None);
        client.begin();
        client.send(0, batch).unwrap();
        client.lines(&[(0, ErrorCode::None)]);
        client.acked(0, batch);
    }
    assert_eq!(
        client.sequences(),
        [(1, 0, 0), (2, 0, 1), (3, 0, 2), (4, 0, 3)]
    );
}

#[test]
fn a_transaction_with_a_failed_send_is_never_committed() {
    for version in [V1, V2] {
        // The send fails before the commit is called, and while it is in progress.
        let mut early = Client::started(version);
        early.send(0, 2).unwrap();
        early.respond_to_batch(0, 2, MessageTooLarge);
        assert!(early.commit().is_err());
        let mut late = Client::started(version);
        late.send(0, 2).unwrap();
        late.commit().unwrap();
        late.respond_to_batch(0, 2, MessageTooLarge);
        assert!(matches!(
            late.finished[..],
            [(Operation::Commit, Err(CallError::Abortable(_)))]
        ));
        for client in [&mut early, &mut late] {
            assert!(!client.apis().contains(&Api::EndTxn));
            client.abort().unwrap();
            let end = client.sent.last().cloned();
            assert!(matches!(
                end,
                Some(Request::EndTxn {
                    result: TransactionResult::Abort,
                    ..
                })
            ));
        }
    }
}

#[test]
fn end_txn_waits_for_produce_and_add_partitions() {
    let mut client = Client::ready(V1);
    client.begin();
    client.send(0, 1).unwrap();
    client.commit().unwrap();
    assert_eq!(client.apis(), [Api::AddPartitionsToTxn]);
    client.lines(&[(0, CONCURRENT)]);
    assert_eq!(client.apis(), [Api::AddPartitionsToTxn]);
    client.lines(&[(0, ErrorCode::None)]);
    assert_eq!(client.apis(), []);
    client.acked(0, 1);
    assert_eq!(client.apis(), [Api::EndTxn]);
}

#[test]
fn an_abort_sends_end_txn_if_add_partitions_is_in_flight() {
    let mut client = Client::ready(V1);
    client.begin();
    client.send(0, 1).unwrap();
    client.abort().unwrap();
    assert_eq!(client.finished, []);
    client.lines(&[(0, ErrorCode::None)]);
    assert_eq!(client.apis(), [Api::AddPartitionsToTxn, Api::EndTxn]);
}

#[test]
fn an_abort_drops_unsent_add_partitions() {
    let mut client = Client::ready(V1);
    client.begin();
    client.send(0, 1).unwrap();
    client.send(1, 2).unwrap();
    client.abort().unwrap();
    client.lines(&[(0, ErrorCode::None)]);
    assert_eq!(client.apis(), [Api::AddPartitionsToTxn, Api::EndTxn]);
}

#[test]
fn a_rejected_end_txn_is_not_reported_as_success() {
    for version in [V1, V2] {
        let mut client = Client::started(version);
        client.commit().unwrap();
        client.code(ProducerFenced);
        let cause = Cause::Answered {
            api: Api::EndTxn,
            code: ProducerFenced,
        };
        assert_eq!(
            client.finished,
            [(Operation::Commit, Err(CallError::Fatal(cause)))]
        );
    }
}

#[test]
fn an_empty_transaction_sends_no_end_txn() {
    for version in [V1, V2] {
        for end in [Call::CommitTransaction, Call::AbortTransaction] {
            let mut client = Client::ready(version);
            client.begin();
            client.call(end).unwrap();
            assert_eq!(client.apis(), []);
            assert_eq!(client.finished.len(), 1);
            assert_eq!(client.state(), State::Ready);
        }
    }
}

#[test]
fn the_epoch_comes_from_the_last_init_producer_id_response() {
    // The first response was lost with its connection; the coordinator has bumped the epoch twice.
    let mut client = Client::new(V1);
    client.call(Call::InitTransactions).unwrap();
    client.code(ErrorCode::None);
    client.step(Input::Disconnected).unwrap();
    client.code(ErrorCode::None);
    client.identity(7, 1);
    assert_eq!(client.manager.producer(), Some(identity(7, 1)));
    assert_eq!(client.finished, [(Operation::Init, Ok(()))]);
}

#[test]
fn a_retried_end_txn_is_the_same_request() {
    // The coordinator recognizes a retry by its old epoch.
    let mut client = Client::started(V2);
    client.commit().unwrap();
    client.step(Input::Disconnected).unwrap();
    client.code(ErrorCode::None);
    client.code(CONCURRENT);
    let ends: Vec<&Request> = client
        .sent
        .iter()
        .filter(|it| it.api() == Api::EndTxn)
        .collect();
    assert_eq!(ends.len(), 3);
    assert!(ends.windows(2).all(|pair| pair[0] == pair[1]));
}
