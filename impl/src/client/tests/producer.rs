//! The rules of the producer, by name.

use super::*;
use crate::error_code::ErrorCode::{
    CoordinatorLoadInProgress, CoordinatorNotAvailable, FencedInstanceId, GroupAuthorizationFailed,
    InvalidProducerEpoch, InvalidTxnState, NotCoordinator, OperationNotAttempted,
    TopicAuthorizationFailed, TransactionAbortable, TransactionalIdAuthorizationFailed,
    UnknownMemberId, UnknownProducerId,
};
use TransactionResult::Commit;
use TransactionVersion::{V1, V2};

#[test]
fn a_tv1_transaction_sends_add_partitions_produce_and_end_txn() {
    let mut client = Client::ready(V1);
    client.begin();
    client.send(0, 1).unwrap();
    client.send(1, 2).unwrap();
    assert_eq!(
        client.produced,
        [],
        "no Produce before the AddPartitionsToTxn response"
    );
    let add = |partitions: Vec<TopicPartition>| Request::AddPartitionsToTxn {
        producer: identity(7, 0),
        partitions,
    };
    assert_eq!(client.sent, [add(vec![partition(0)])]);
    client.lines(&[(0, ErrorCode::None)]);
    assert_eq!(client.sequences(), [(1, 0, 0)]);
    client.lines(&[(1, ErrorCode::None)]);
    assert_eq!(client.sent[1], add(vec![partition(1)]));
    assert_eq!(client.sequences(), [(2, 0, 0)]);
    client.commit().unwrap();
    client.acked(0, 1);
    assert_eq!(client.sent.len(), 2, "the end waits for every batch");
    client.acked(1, 2);
    let end = Request::EndTxn {
        producer: identity(7, 0),
        result: Commit,
        version: V1,
    };
    assert_eq!(client.sent[2], end);
    client.code(ErrorCode::None);
    assert_eq!(client.finished, [(Operation::Commit, Ok(()))]);
    assert_eq!(client.state(), State::Ready);
    // Sequences continue across TV1 transactions.
    client.begin();
    client.send(0, 3).unwrap();
    client.lines(&[(0, ErrorCode::None)]);
    assert_eq!(client.sequences(), [(3, 0, 1)]);
}

#[test]
fn a_tv2_transaction_skips_add_partitions_and_adopts_the_epoch_from_end_txn() {
    let mut client = Client::ready(V2);
    client.begin();
    client.send(0, 1).unwrap();
    assert_eq!(client.sequences(), [(1, 0, 0)]);
    client.acked(0, 1);
    client.commit().unwrap();
    let end = Request::EndTxn {
        producer: identity(7, 0),
        result: Commit,
        version: V2,
    };
    assert_eq!(client.sent, [end]);
    client.identity(7, 1);
    assert_eq!(client.finished, [(Operation::Commit, Ok(()))]);
    client.begin();
    client.send(0, 2).unwrap();
    assert_eq!(client.sequences(), [(2, 1, 0)]);
    // At epoch exhaustion the response has a new producer ID.
    client.acked(0, 2);
    client.commit().unwrap();
    client.identity(8, 0);
    assert_eq!(client.manager.producer(), Some(identity(8, 0)));
}

#[test]
fn calls_in_the_wrong_state_are_rejected_and_change_nothing() {
    type Make = fn() -> Client;
    type Made = fn(&mut Client) -> Result<(), CallError>;
    let fresh: Make = || Client::new(V1);
    let ready: Make = || Client::ready(V1);
    let open: Make = || Client::started(V1);
    let committing: Make = || {
        let mut client = Client::started(V1);
        client.commit().unwrap();
        client
    };
    let abortable: Make = || {
        let mut client = Client::started(V1);
        client.send(0, 9).unwrap();
        client.respond_to_batch(0, 9, InvalidProducerEpoch);
        client
    };
    let fatal: Make = || {
        let mut client = Client::started(V1);
        client.commit().unwrap();
        client.code(ErrorCode::ProducerFenced);
        client
    };
    // Columns: init, begin, send, offsets, commit, abort. `x` is allowed.
    let table = [
        (fresh, "x....."),
        (ready, ".x...."),
        (open, "..xxxx"),
        (committing, "....x."),
        (abortable, ".....x"),
        (fatal, "......"),
    ];
    for (make, row) in table {
        let calls: [Made; 6] = [
            |it| it.call(Call::InitTransactions),
            |it| it.call(Call::BeginTransaction),
            |it| it.send(0, 50),
            Client::send_offsets,
            Client::commit,
            Client::abort,
        ];
        for (column, (call, cell)) in calls.into_iter().zip(row.chars()).enumerate() {
            let mut client = make();
            let before = client.manager.clone();
            let called = call(&mut client);
            assert_eq!(called.is_ok(), cell == 'x', "{:?} {column}", before.state());
            if called.is_err() {
                assert_eq!(client.manager, before);
            }
        }
    }
}

#[test]
fn errors_name_their_reason() {
    let mut client = Client::started(V1);
    client.send(0, 9).unwrap();
    client.respond_to_batch(0, 9, InvalidProducerEpoch);
    let cause = Cause::Answered {
        api: Api::Produce,
        code: InvalidProducerEpoch,
    };
    assert_eq!(client.commit(), Err(CallError::Abortable(cause)));
    assert_eq!(client.send(0, 10), Err(CallError::Abortable(cause)));
    let mut client = Client::ready(V1);
    client.begin();
    client.send_offsets().unwrap();
    assert_eq!(
        client.commit(),
        Err(CallError::Pending(Operation::SendOffsets))
    );
}

#[test]
fn a_pending_call_can_be_repeated() {
    // KAFKA-13412: the caller stopped waiting; the result is still delivered, once.
    let mut client = Client::started(V1);
    client.commit().unwrap();
    client.commit().unwrap();
    assert_eq!(client.abort(), Err(CallError::Pending(Operation::Commit)));
    client.code(ErrorCode::None);
    assert_eq!(client.finished, [(Operation::Commit, Ok(()))]);
    let mut client = Client::new(V1);
    client.call(Call::InitTransactions).unwrap();
    client.call(Call::InitTransactions).unwrap();
    assert_eq!(client.apis(), [Api::FindCoordinator]);
}

#[test]
fn find_coordinator_is_sent_first_and_after_a_coordinator_change() {
    let mut client = Client::new(V1);
    client.call(Call::InitTransactions).unwrap();
    client.code(CoordinatorNotAvailable);
    assert_eq!(client.apis(), [Api::FindCoordinator, Api::FindCoordinator]);
    client.code(ErrorCode::None);
    client.code(NotCoordinator);
    assert_eq!(client.apis(), [Api::InitProducerId, Api::FindCoordinator]);
    client.code(ErrorCode::None);
    client.code(CoordinatorLoadInProgress);
    client.code(CONCURRENT);
    assert_eq!(client.apis(), [Api::InitProducerId; 3]);
    assert_eq!(client.backoffs.last(), Some(&Backoff::Retry));
    client.step(Input::Disconnected).unwrap();
    assert_eq!(client.apis(), [Api::FindCoordinator]);
    client.code(ErrorCode::None);
    client.identity(7, 3);
    assert_eq!(client.state(), State::Ready);
}

#[test]
fn the_first_add_partitions_uses_a_short_backoff_on_concurrent_transactions() {
    let mut client = Client::ready(V1);
    client.begin();
    client.send(0, 1).unwrap();
    client.lines(&[(0, CONCURRENT)]);
    assert_eq!(
        client.backoffs,
        [Backoff::None, Backoff::FirstAddPartitions]
    );
    client.lines(&[(0, ErrorCode::None)]);
    client.send(1, 2).unwrap();
    client.lines(&[(1, CONCURRENT)]);
    assert_eq!(client.backoffs[2..], [Backoff::None, Backoff::Retry]);
}

#[test]
fn add_partitions_to_txn_error_handling() {
    let cases = [
        (
            vec![(0, TopicAuthorizationFailed), (1, OperationNotAttempted)],
            State::AbortableError,
        ),
        (
            vec![(0, UnknownProducerId), (1, ErrorCode::None)],
            State::AbortableError,
        ),
        (vec![(0, TransactionAbortable)], State::AbortableError),
        (vec![(0, InvalidTxnState)], State::FatalError),
        (vec![(0, InvalidProducerEpoch)], State::FatalError),
        (vec![(0, ErrorCode::ProducerFenced)], State::FatalError),
        (
            vec![(0, TransactionalIdAuthorizationFailed)],
            State::FatalError,
        ),
        (
            vec![(0, ErrorCode::InvalidProducerIdMapping)],
            State::FatalError,
        ),
        (
            vec![(0, TopicAuthorizationFailed), (1, InvalidTxnState)],
            State::FatalError,
        ),
    ];
    for (lines, state) in cases {
        let mut client = Client::ready(V1);
        client.begin();
        client.send(0, 1).unwrap();
        client.lines(&lines);
        assert_eq!(client.state(), state, "{lines:?}");
        assert!(
            client.batches[&1].is_err(),
            "a batch that waits for AddPartitionsToTxn is not sent"
        );
        assert_eq!(client.produced, []);
    }
}

#[test]
fn offsets_are_committed_with_the_transaction() {
    let mut client = Client::ready(V1);
    client.begin();
    client.send_offsets().unwrap();
    client.code(ErrorCode::None);
    client.code(ErrorCode::None);
    client.lines(&[(0, ErrorCode::None), (1, CoordinatorLoadInProgress)]);
    let apis = [
        Api::AddOffsetsToTxn,
        Api::FindCoordinator,
        Api::TxnOffsetCommit,
        Api::TxnOffsetCommit,
    ];
    let Some(Request::TxnOffsetCommit {
        offsets, version, ..
    }) = client.sent.last()
    else {
        panic!("{:?}", client.sent);
    };
    assert_eq!(
        offsets.keys().collect::<Vec<_>>(),
        [&partition(1)],
        "accepted offsets are not resent"
    );
    assert_eq!(*version, V1);
    assert_eq!(client.apis(), apis);
    client.lines(&[(1, ErrorCode::None)]);
    assert_eq!(client.finished, [(Operation::SendOffsets, Ok(()))]);
    client.commit().unwrap();
    assert_eq!(
        client.apis(),
        [Api::EndTxn],
        "offsets alone make a transaction"
    );
    // TV2: the group is registered by the commit itself.
    let mut client = Client::ready(V2);
    client.begin();
    client.send_offsets().unwrap();
    client.code(ErrorCode::None);
    client.lines(&[(0, ErrorCode::None), (1, ErrorCode::None)]);
    client.commit().unwrap();
    assert_eq!(
        client.apis(),
        [Api::FindCoordinator, Api::TxnOffsetCommit, Api::EndTxn]
    );
}

#[test]
fn txn_offset_commit_error_handling() {
    let abortable = [
        UnknownMemberId,
        FencedInstanceId,
        GroupAuthorizationFailed,
        TransactionAbortable,
    ];
    for code in abortable {
        for version in [V1, V2] {
            let mut client = Client::ready(version);
            client.begin();
            client.send_offsets().unwrap();
            client.code(ErrorCode::None);
            if version == V1 {
                client.code(ErrorCode::None);
            }
            client.lines(&[(0, code), (1, code)]);
            assert_eq!(client.state(), State::AbortableError);
            let cause = Cause::Answered {
                api: Api::TxnOffsetCommit,
                code,
            };
            assert_eq!(
                client.finished,
                [(Operation::SendOffsets, Err(CallError::Abortable(cause)))]
            );
            client.abort().unwrap();
            assert_eq!(client.sent.last().map(Request::api), Some(Api::EndTxn));
        }
    }
}
