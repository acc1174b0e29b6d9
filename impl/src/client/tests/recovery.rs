//! Producer recovery after an error, and after a change of `transaction.version`.

use super::*;
use crate::error_code::ErrorCode::{
    ClusterAuthorizationFailed, MessageTooLarge, TopicAuthorizationFailed, TransactionAbortable,
    TransactionalIdAuthorizationFailed,
};
use TransactionResult::{Abort, Commit};
use TransactionVersion::{V0, V1, V2};

#[test]
fn tv1_recovery_bumps_the_epoch_after_the_abort() {
    let mut client = Client::started(V1);
    client.send(0, 2).unwrap();
    client.respond_to_batch(0, 2, MessageTooLarge);
    client.apis();
    client.abort().unwrap();
    client.code(ErrorCode::None);
    let bump = Request::InitProducerId {
        expected: Some(identity(7, 0)),
    };
    assert_eq!(client.sent.last(), Some(&bump));
    assert_eq!(client.state(), State::Initializing);
    assert_eq!(client.finished, [], "the abort is done with the bump");
    client.identity(7, 1);
    assert_eq!(client.finished, [(Operation::Abort, Ok(()))]);
    client.sequences();
    client.begin();
    client.send(0, 3).unwrap();
    client.send(1, 4).unwrap();
    client.lines(&[(0, ErrorCode::None)]);
    client.lines(&[(1, ErrorCode::None)]);
    assert_eq!(client.sequences(), [(3, 1, 0), (4, 1, 0)]);
}

#[test]
fn without_an_epoch_bump_sequences_resume_after_the_last_acknowledged_batch() {
    let mut client = Client::with(ProducerConfig {
        features: V0,
        coordinator_can_bump: false,
    });
    client.call(Call::InitTransactions).unwrap();
    client.code(ErrorCode::None);
    client.identity(7, 0);
    client.begin();
    client.send(0, 1).unwrap();
    client.lines(&[(0, ErrorCode::None)]);
    client.acked(0, 1);
    client.send(0, 2).unwrap();
    client.respond_to_batch(0, 2, MessageTooLarge);
    client.abort().unwrap();
    client.code(ErrorCode::None);
    assert_eq!(client.state(), State::Ready);
    client.sequences();
    client.begin();
    client.send(0, 3).unwrap();
    client.lines(&[(0, ErrorCode::None)]);
    assert_eq!(client.sequences(), [(3, 0, 1)]);
    // But a batch with an unknown outcome makes recovery impossible.
    client.expired(0, 3);
    assert_eq!(client.state(), State::FatalError);
    let mut client = client.clone();
    assert_eq!(client.abort(), Err(CallError::Fatal(Cause::BatchExpired)));
}

#[test]
fn tv2_recovery_needs_no_request_of_its_own() {
    let mut client = Client::started(V2);
    client.send(0, 2).unwrap();
    client.expired(0, 2);
    assert_eq!(client.state(), State::AbortableError);
    client.abort().unwrap();
    assert_eq!(client.apis(), [Api::EndTxn]);
    client.identity(7, 1);
    assert_eq!(client.state(), State::Ready);
}

#[test]
fn upgrading_to_tv2_ends_the_open_transaction_in_tv1_and_bumps_the_epoch() {
    for end in [Commit, Abort] {
        let mut client = Client::started(V1);
        client.step(Input::Features(V2)).unwrap();
        assert_eq!(client.manager.version(), V1);
        client.apis();
        client
            .call(if end == Commit {
                Call::CommitTransaction
            } else {
                Call::AbortTransaction
            })
            .unwrap();
        let old = Request::EndTxn {
            producer: identity(7, 0),
            result: end,
            version: V1,
        };
        assert_eq!(client.sent, [old]);
        client.code(ErrorCode::None);
        client.identity(7, 1);
        assert_eq!(client.manager.version(), V2);
        client.begin();
        client.send(0, 5).unwrap();
        assert_eq!(client.apis(), [Api::EndTxn, Api::InitProducerId]);
    }
    // Downgrade: the end of a TV2 transaction has already bumped the epoch.
    let mut client = Client::started(V2);
    client.step(Input::Features(V1)).unwrap();
    client.commit().unwrap();
    client.identity(7, 1);
    assert_eq!(
        (client.state(), client.manager.version()),
        (State::Ready, V1)
    );
}

#[test]
fn a_tv2_upgrade_begun_by_a_failed_commit_is_cancelled_by_an_abort_without_end_txn() {
    let mut client = Client::ready(V1);
    client.step(Input::Features(V2)).unwrap();
    client.begin();
    client.send(0, 1).unwrap();
    client.commit().unwrap();
    client.lines(&[(0, TopicAuthorizationFailed)]);
    client.apis();
    client.abort().unwrap();
    assert_eq!(client.apis(), [], "no bump without an EndTxn before it");
    assert_eq!(client.manager.version(), V1);
}

/// KAFKA-18019: an epoch bump for an expired transactional ID would give a fenced instance a new producer ID.
#[test]
fn upgrading_to_tv2_waits_for_a_transaction_known_to_the_coordinator() {
    let mut client = Client::ready(V1);
    client.step(Input::Features(V2)).unwrap();
    client.apis();
    for end in [Client::commit, Client::abort] {
        client.begin();
        end(&mut client).unwrap();
        assert_eq!(client.apis(), []);
        assert_eq!(client.state(), State::Ready);
        assert_eq!(client.manager.version(), V1);
    }
    client.begin();
    client.send(0, 2).unwrap();
    client.lines(&[(0, ErrorCode::None)]);
    client.acked(0, 2);
    client.commit().unwrap();
    client.code(ErrorCode::None);
    client.identity(7, 1);
    assert_eq!(client.manager.version(), V2);
}

#[test]
fn init_producer_id_can_be_retried_after_an_authorization_error() {
    for denied in [
        TransactionalIdAuthorizationFailed,
        ClusterAuthorizationFailed,
    ] {
        let mut client = Client::new(V2);
        client.call(Call::InitTransactions).unwrap();
        client.code(ErrorCode::None);
        client.code(denied);
        let cause = Cause::Answered {
            api: Api::InitProducerId,
            code: denied,
        };
        let rejected = Err(CallError::Abortable(cause));
        assert_eq!(client.finished, [(Operation::Init, rejected)]);
        assert_eq!(client.state(), State::Uninitialized);
        client.call(Call::InitTransactions).unwrap();
        client.identity(7, 0);
        assert_eq!(client.state(), State::Ready);
    }
}

#[test]
fn an_epoch_bump_that_fails_is_repeated_by_the_next_abort() {
    let mut client = Client::started(V1);
    client.send(0, 2).unwrap();
    client.expired(0, 2);
    client.abort().unwrap();
    client.code(ErrorCode::None);
    client.code(TransactionAbortable);
    client.sent.clear();
    client.abort().unwrap();
    assert_eq!(client.apis(), [Api::InitProducerId]);
    client.identity(7, 1);
    assert!(client.state() == State::Ready && !client.manager.epoch_bump_required());
}

#[test]
fn transaction_abortable_on_abort_is_fatal() {
    for (end, expected) in [(Commit, State::AbortableError), (Abort, State::FatalError)] {
        let mut client = Client::started(V2);
        match end {
            Commit => client.commit(),
            Abort => client.abort(),
        }
        .unwrap();
        client.code(TransactionAbortable);
        assert_eq!(client.state(), expected);
    }
}

#[test]
fn an_add_partitions_error_while_aborting_does_not_fail_the_abort() {
    let mut client = Client::started(V1);
    client.send(1, 2).unwrap();
    client.abort().unwrap();
    client.lines(&[(1, TopicAuthorizationFailed)]);
    assert_eq!(client.state(), State::AbortingTransaction);
    assert_eq!(client.sent.last().map(Request::api), Some(Api::EndTxn));
    client.code(ErrorCode::None);
    assert_eq!(client.finished, [(Operation::Abort, Ok(()))]);
}

#[test]
fn a_fatal_error_fails_all_pending_work() {
    let mut client = Client::started(V2);
    client.send(0, 2).unwrap();
    client.send(1, 3).unwrap();
    client.respond_to_batch(0, 2, ErrorCode::ProducerFenced);
    assert_eq!(client.state(), State::FatalError);
    assert!(client.batches[&2].is_err() && client.batches[&3].is_err());
    assert!(
        client
            .manager
            .batches()
            .values()
            .all(|it| it.queue().is_empty())
    );
    // Responses to in-flight requests no longer change anything.
    let mut client = Client::started(V2);
    client.send(0, 2).unwrap();
    client.send_offsets().unwrap();
    client.respond_to_batch(0, 2, ErrorCode::ProducerFenced);
    client.code(ErrorCode::None);
    assert_eq!(client.finished.len(), 1);
    assert!(client.finished[0].1.is_err());
    assert_eq!(client.state(), State::FatalError);
}
