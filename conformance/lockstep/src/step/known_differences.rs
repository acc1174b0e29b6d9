//! Responses that are known to differ, in cases that neither Kafka nor a KIP specifies.
//!
//! Each is recognised by the step, the state of the model's actor and both responses. Any other difference is a divergence.

use crate::Exclusion;
use crate::actors::{Excluded, StepFrame};
use fencepost_spec::coordinator::{Slot, TransactionState};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::system::{Actors, BaseAction, Fault};
use fencepost_spec::types::TransactionVersion;

const STALE_MEMBER: Excluded = Excluded {
    what: "error code for a static member that expired during verification",
    reason: "the model has one member per producer; production has a new one for each instance ID",
};

/// Whether this row of a run's exclusions counts responses that differed, or that were not compared.
pub(crate) fn counts_responses(row: &str) -> bool {
    let known = [Exclusion::KeptIdentity, Exclusion::MarkerAhead];
    row == STALE_MEMBER.what || known.map(Exclusion::what).contains(&row)
}

/// The known difference, if any, between the two sides' responses to this step.
pub(crate) fn known_difference(
    before: &Actors,
    action: &BaseAction,
    model: &[Message],
    production: &[Message],
) -> Option<Exclusion> {
    let (BaseAction::Deliver { message, broker } | BaseAction::Stranger { message, broker }) =
        action
    else {
        return None;
    };
    if let (Message::OffsetFetch(_), Some(group)) = (message, &before.group) {
        let waits = !group.unapplied.is_empty()
            && error(model) == Some(ErrorCode::UnstableOffsetCommit)
            && error(production) == Some(ErrorCode::None);
        return waits.then_some(Exclusion::MarkerAhead);
    }
    let slots = &before.coordinators[usize::from((*broker)?.0)].slots;
    at_coordinator(slots, message, (error(model), error(production)))
}

/// Whether both sides reject a verified offset commit of a static member whose instance ID was released and reassigned meanwhile.
pub(crate) fn stale_member(
    frame: &StepFrame<'_>,
    action: &BaseAction,
    model: &[Message],
    production: &[Message],
) -> Option<Excluded> {
    let has = |fault| frame.scenario.budgets.left(fault) > 0;
    let is_verified = matches!(
        action,
        BaseAction::Deliver {
            message: Message::VerifyAnswer { .. },
            ..
        }
    );
    let rejects_member = |sent| {
        matches!(
            error(sent),
            Some(
                ErrorCode::UnknownMemberId
                    | ErrorCode::FencedInstanceId
                    | ErrorCode::IllegalGeneration
            )
        )
    };
    let applies = has(Fault::StaticReplacement) && has(Fault::MemberExpiry) && is_verified;
    (applies && rejects_member(model) && rejects_member(production)).then_some(STALE_MEMBER)
}

fn at_coordinator(
    slots: &[Slot],
    message: &Message,
    (model, production): (Option<ErrorCode>, Option<ErrorCode>),
) -> Option<Exclusion> {
    let id = match message {
        Message::EndTxn(m) => m.transactional_id,
        Message::VerifyPartition(m) => m.transactional_id,
        Message::AddPartitionsToTxn(m) | Message::AddOffsetsToTxn(m) => m.transactional_id,
        Message::InitProducerId(_)
        | Message::Produce(_)
        | Message::TxnOffsetCommit(_)
        | Message::OffsetFetch(_)
        | Message::WriteTxnMarkers(_)
        | Message::AppendTxnRecord(_)
        | Message::CoordinatorAnswer(_)
        | Message::ProduceAnswer { .. }
        | Message::TxnOffsetCommitAnswer { .. }
        | Message::OffsetFetchAnswer { .. }
        | Message::VerifyAnswer { .. }
        | Message::WriteTxnMarkersAnswer(_)
        | Message::AppendTxnRecordAnswer(_) => return None,
    };
    let metadata = slots[usize::from(id.0)].metadata;
    let metadata = metadata.filter(|it| it.next.is_some());
    let kept = metadata.is_some_and(|it| it.state == TransactionState::Ongoing);
    // Once it is decided, the model checks a request against the marker's epoch and production against the client's.
    let decided = metadata.is_some_and(|it| it.two_phase && it.state.prepared().is_some());
    let waits = |code| is_rejection(code) || code == ErrorCode::ConcurrentTransactions;
    let both = |is: &dyn Fn(ErrorCode) -> bool| model.is_some_and(is) && production.is_some_and(is);
    // Both reject every TV1 EndTxn of a kept transaction, but check its producer ID against different ones.
    let is_tv1 = matches!(message, Message::EndTxn(m) if m.version == TransactionVersion::Tv1);
    let rejects = |code| is_rejection(code) || is_tv1 && code != ErrorCode::None;
    (kept && both(&rejects) || decided && both(&waits)).then_some(Exclusion::KeptIdentity)
}

fn is_rejection(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::ProducerFenced
            | ErrorCode::InvalidProducerIdMapping
            | ErrorCode::InvalidTxnState
    )
}

/// The error code, if exactly one response was sent.
fn error(sent: &[Message]) -> Option<ErrorCode> {
    match sent {
        [Message::CoordinatorAnswer(m)] => Some(m.error),
        [
            Message::VerifyAnswer { error, .. }
            | Message::TxnOffsetCommitAnswer { error, .. }
            | Message::OffsetFetchAnswer { error, .. },
        ] => Some(*error),
        _ => None,
    }
}
