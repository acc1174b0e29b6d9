//! Every error code as the result of an append.
//!
//! The model distinguishes two failures: the leadership is lost, or it is not. The induction compares those. Every other code must
//! have the effect of the second, except that the response has the code of [`client_error`].

use super::inputs::Input;
use super::pair::{Mismatch, Pair};
use fencepost::coordinator::{Effect, Response};
use fencepost::error_code::ErrorCode;

/// The failure of the model that all others are compared with.
const COMPARED: ErrorCode = ErrorCode::NotEnoughReplicas;

/// The codes that the model does not distinguish from [`COMPARED`].
pub(super) fn others() -> impl Iterator<Item = ErrorCode> {
    let modelled = [ErrorCode::None, COMPARED, ErrorCode::NotLeaderOrFollower];
    let codes = ErrorCode::ALL.into_iter();
    codes.filter(move |code| !modelled.contains(code))
}

/// Fails the pending append of copies of production with each of the [`others`].
pub(super) fn compare(pair: &Pair) -> Result<(), (Input, Mismatch)> {
    let fail = |error| {
        let mut production = pair.production.clone();
        let effects = production.effects(&Input::AppendResult(error), None);
        (production, effects)
    };
    let (state, mut expected) = fail(COMPARED);
    for error in others() {
        let code = client_error(error);
        for effect in expected.iter_mut().flatten() {
            if let Effect::Reply(_, response) = effect {
                set_error(response, code);
            }
        }
        let (production, effects) = fail(error);
        if effects != expected || production != state {
            return Err((Input::AppendResult(error), Mismatch::AppendError(code)));
        }
    }
    Ok(())
}

/// What the waiting request gets. SOURCE: the error table of `TransactionStateManager.appendTransactionToLog`.
fn client_error(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::UnknownTopicOrPartition
        | ErrorCode::NotEnoughReplicas
        | ErrorCode::NotEnoughReplicasAfterAppend
        | ErrorCode::RequestTimedOut => ErrorCode::CoordinatorNotAvailable,
        ErrorCode::NotLeaderOrFollower | ErrorCode::KafkaStorageError => ErrorCode::NotCoordinator,
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => ErrorCode::UnknownServerError,
        other => other,
    }
}

fn set_error(response: &mut Response, code: ErrorCode) {
    match response {
        Response::InitProducerId(result) => *result = Err(code),
        Response::EndTxn(result) => *result = Err(code),
        Response::AddOffsetsToTxn(result) => *result = Err(code),
        Response::AddPartitionsToTxn(results) => {
            for (_, error) in results.iter_mut().flatten() {
                *error = code;
            }
        }
        Response::DescribeTransactions(_) | Response::ListTransactions(_) => {}
    }
}
