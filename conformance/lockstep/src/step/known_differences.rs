//! Responses that are known to differ, in cases that neither Kafka nor a KIP specifies.
//!
//! Each is recognised by the step, the state of the model's actor and both responses. Any other difference is a divergence.

use crate::Exclusion;
use crate::actors::{Excluded, StepFrame};
use crate::report::exclusion::STALE_MEMBER;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::system::{Action, Actors, Fault};

/// The known difference, if any, between the two sides' responses to this step.
pub(crate) fn known_difference(
    before: &Actors,
    action: &Action,
    model: &[Message],
    production: &[Message],
) -> Option<Exclusion> {
    let (Action::Deliver { message, .. } | Action::ArbitraryRequest { message, .. }) = action
    else {
        return None;
    };
    // The model's group has yet to apply a marker that production applied when it appended it.
    let is_marker_ahead = matches!(message, Message::OffsetFetch(_))
        && !before.group.as_ref()?.unapplied.is_empty()
        && error(model) == Some(ErrorCode::UnstableOffsetCommit)
        && error(production) == Some(ErrorCode::None);
    if is_marker_ahead {
        return Some(Exclusion::MarkerAhead);
    }
    None
}

/// Whether both sides reject a verified offset commit of a static member whose instance ID was released and reassigned meanwhile.
pub(crate) fn stale_member(
    frame: &StepFrame<'_>,
    action: &Action,
    model: &[Message],
    production: &[Message],
) -> Option<Excluded> {
    let has = |fault| frame.scenario.budgets.left(fault) > 0;
    let is_verified = matches!(
        action,
        Action::Deliver {
            message: Message::VerifyResponse { .. },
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
    if applies && rejects_member(model) && rejects_member(production) {
        return Some(STALE_MEMBER);
    }
    None
}

/// The error code, if exactly one response was sent.
fn error(sent: &[Message]) -> Option<ErrorCode> {
    match sent {
        [
            Message::TxnOffsetCommitResponse { error, .. }
            | Message::OffsetFetchResponse { error, .. },
        ] => Some(*error),
        _ => None,
    }
}
