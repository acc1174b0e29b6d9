//! Responses that are known to differ, in cases that neither Kafka nor a KIP specifies.
//!
//! Each is recognised by the step, the state of the model's actor and both responses. Any other difference is a divergence.

use crate::Exclusion;
use crate::actors::{Excluded, StepFrame};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::system::{Actors, BaseAction, Fault};

const STALE_MEMBER: Excluded = Excluded {
    what: "error code for a static member that expired during verification",
    reason: "the model has one member per producer; production has a new one for each instance ID",
};

/// Whether this row of a run's exclusions counts responses that differed, or that were not compared.
pub(crate) fn counts_responses(row: &str) -> bool {
    row == STALE_MEMBER.what || row == Exclusion::MarkerAhead.what()
}

/// The known difference, if any, between the two sides' responses to this step.
pub(crate) fn known_difference(
    before: &Actors,
    action: &BaseAction,
    model: &[Message],
    production: &[Message],
) -> Option<Exclusion> {
    let (BaseAction::Deliver { message, .. } | BaseAction::Stranger { message, .. }) = action
    else {
        return None;
    };
    let waits = matches!(message, Message::OffsetFetch(_))
        && !before.group.as_ref()?.unapplied.is_empty()
        && error(model) == Some(ErrorCode::UnstableOffsetCommit)
        && error(production) == Some(ErrorCode::None);
    waits.then_some(Exclusion::MarkerAhead)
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

/// The error code, if exactly one response was sent.
fn error(sent: &[Message]) -> Option<ErrorCode> {
    match sent {
        [
            Message::TxnOffsetCommitAnswer { error, .. } | Message::OffsetFetchAnswer { error, .. },
        ] => Some(*error),
        _ => None,
    }
}
