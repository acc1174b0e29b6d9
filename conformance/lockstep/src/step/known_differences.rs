//! Responses that are known to differ, in cases that neither Kafka nor a KIP specifies.
//!
//! Each is recognised by the step, the state of the model's actor and both responses. Any other difference is a divergence.

use crate::Exclusion;
use crate::actors::StepFrame;
use crate::report::exclusion::STALE_MEMBER;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::system::{Action, Fault};

/// The known difference, if any, between the two sides' responses to this step.
pub(crate) fn known_difference(
    frame: &StepFrame<'_>,
    action: &Action,
    model: &[Message],
    production: &[Message],
) -> Option<Exclusion> {
    let has = |fault| frame.scenario.budgets.left(fault) > 0;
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
    match action {
        // The model's group has yet to apply a marker that production applied when it appended it.
        Action::Deliver {
            message: Message::OffsetFetch(_),
            ..
        }
        | Action::ArbitraryRequest {
            message: Message::OffsetFetch(_),
            ..
        } if !frame.before.group.as_ref()?.unapplied.is_empty()
            && error(model) == Some(ErrorCode::UnstableOffsetCommit)
            && error(production) == Some(ErrorCode::None) =>
        {
            Some(Exclusion::MarkerAhead)
        }
        // Both reject a verified offset commit of a static member whose instance ID was released and reassigned meanwhile.
        Action::Deliver {
            message: Message::VerifyResponse { .. },
            ..
        } if has(Fault::StaticReplacement)
            && has(Fault::MemberExpiry)
            && rejects_member(model)
            && rejects_member(production) =>
        {
            Some(Exclusion::Adapted(STALE_MEMBER))
        }
        _ => None,
    }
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
