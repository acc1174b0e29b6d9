//! What lockstep does not reach: invalid calls, and a stored producer ID and epoch of another transaction.

use super::*;

fn call(manager: &mut TwoPhaseManager, call: Call) -> Vec<Effect> {
    manager.step(TwoPhaseInput::Transactional(Input::Call(call)))
}

fn respond(manager: &mut TwoPhaseManager, response: Response) {
    manager.step(TwoPhaseInput::Transactional(Input::Answered(response)));
}

fn send(batch: u64) -> Call {
    Call::Send {
        partition: partition(0),
        batch: BatchId(batch),
        count: 1,
    }
}

/// A producer whose first InitProducerId is in flight.
fn initializing() -> TwoPhaseManager {
    let producer = ProducerConfig {
        features: TransactionVersion::V2,
        coordinator_can_bump: true,
    };
    let config = TwoPhaseConfig {
        enable_2pc: true,
        keep_prepared_txn: true,
    };
    let mut manager = TwoPhaseManager::new(producer, config);
    call(&mut manager, Call::InitTransactions);
    respond(&mut manager, Response::Code(ErrorCode::None));
    manager
}

#[test]
fn only_a_flushed_transaction_is_prepared_and_it_then_takes_no_records() {
    let invalid = [Effect::Refused(CallError::State(State::InTransaction))];
    let mut manager = initializing();
    respond(&mut manager, Response::Identity(identity(7, 0)));
    call(&mut manager, Call::BeginTransaction);
    call(&mut manager, send(1));
    assert_eq!(manager.step(TwoPhaseInput::PrepareTransaction), invalid);
    assert_eq!(
        manager.step(TwoPhaseInput::CompleteTransaction(None)),
        invalid
    );
    manager.step(TwoPhaseInput::Transactional(Input::BatchAnswered {
        partition: partition(0),
        batch: BatchId(1),
        code: ErrorCode::None,
    }));
    assert_eq!(manager.step(TwoPhaseInput::PrepareTransaction), []);
    assert_eq!(manager.prepared(), Some(identity(7, 0)));
    assert_eq!(call(&mut manager, send(2)), invalid);
}

#[test]
fn a_resumed_transaction_commits_only_if_it_is_the_stored_one() {
    let (producer, ongoing) = (identity(7, 4), identity(7, 3));
    for (stored, result) in [
        (Some(ongoing), TransactionResult::Commit),
        (Some(identity(7, 2)), TransactionResult::Abort),
        (None, TransactionResult::Abort),
    ] {
        let mut manager = initializing();
        manager.step(TwoPhaseInput::Resumed { producer, ongoing });
        manager.step(TwoPhaseInput::CompleteTransaction(stored));
        let end = Request::EndTxn {
            producer,
            result,
            version: TransactionVersion::V2,
        };
        assert_eq!(manager.manager().in_flight(), Some(&end));
        assert_eq!(manager.prepared(), None);
    }
}
