//! Model steps that production cannot take, or takes in another form.

use super::{Excluded, StepFrame};
use fencepost_spec::actors::coordinator::TransactionState;
use fencepost_spec::actors::group::GroupState;
use fencepost_spec::message::Message;
use fencepost_spec::system::{Action, World};
use fencepost_spec::types::*;

/// How many identical requests a partition may hold.
pub(super) const MAX_COPIES: u8 = 64;

/// A request that has too many identical copies outstanding.
pub const TOO_MANY_COPIES: Excluded = Excluded {
    what: "more than 64 copies of a request",
    reason: "the harness's correlation IDs distinguish no more",
};

/// The model's producer IDs have 8 bits.
pub(crate) const LAST_PRODUCER_ID: Excluded = Excluded {
    what: "allocation of producer ID 255",
    reason: "the model's next ID is 0 and production's is 256; start the scenario with a lower `next producer id`",
};

/// Only a fail-over of the offsets partition truncates such a record.
pub(crate) const LOST_MEMBERSHIP: Excluded = Excluded {
    what: "fail-over before a rebalance or an offset expiry is replicated",
    reason: "the model's group keeps the change, and production's log loses it",
};

/// Why production cannot take this step. The first two are deviations, which only a run under Kafka's own rules reaches.
pub(super) fn beyond(frame: &StepFrame<'_>, action: &Action) -> Option<Excluded> {
    let (what, reason) = match *action {
        Action::FindNoLeader(_) if frame.rules.markers.drop_leaderless => (
            "marker for a partition without a leader",
            "Kafka 4.4.0 drops it; production deliberately retries it",
        ),
        Action::Deliver {
            message: Message::EndTxn(request),
            broker: Some(broker),
        }
        | Action::ArbitraryRequest {
            message: Message::EndTxn(request),
            broker: Some(broker),
        } if frame.before.coordinators[usize::from(broker.0)]
            .mistakes_for_retry(frame.rules, &request) =>
        {
            (
                "EndTxn v5 with the epoch before that of a TV1 transaction",
                "Kafka 4.4.0 takes it for a retry; production deliberately fences it",
            )
        }
        Action::ExpireOffsets if awaits_application(frame) => (
            "expiry between a marker's append and its application",
            "only a mutant enables it, and production applies a marker in the step that appends it",
        ),
        Action::Deliver {
            message: Message::InitProducerId(request),
            broker: Some(broker),
        }
        | Action::ArbitraryRequest {
            message: Message::InitProducerId(request),
            broker: Some(broker),
        } if !request.keep_prepared_txn
            && is_kept_under_tv1(frame, broker, request.transactional_id) =>
        {
            (
                "fencing of a kept transaction under TV1",
                "production keeps a prepared transaction only under TV2, and aborts it under TV2 even after a downgrade",
            )
        }
        Action::SkipTest(_) => ("skipped completion check", "only a mutant enables it"),
        _ => return None,
    };
    Some(Excluded { what, reason })
}

/// Only a scenario's `start` leads here, because production rejects keepPreparedTxn under TV1.
fn is_kept_under_tv1(frame: &StepFrame<'_>, broker: BrokerId, id: Option<TransactionalId>) -> bool {
    let slots = &frame.before.coordinators[usize::from(broker.0)].slots;
    let metadata = id.and_then(|id| slots[usize::from(id.0)].metadata);
    frame.before.version == TransactionVersion::Tv1
        && metadata.is_some_and(|metadata| {
            metadata.state == TransactionState::Ongoing && metadata.next.is_some()
        })
}

fn awaits_application(frame: &StepFrame<'_>) -> bool {
    let mut pending = frame.before.group.iter().flat_map(|group| &group.staged);
    pending.any(|offset| offset.decided)
}

/// How production takes this step, if it has no exact counterpart. The search continues after it.
pub(crate) fn adaptation(frame: &StepFrame<'_>, action: &Action) -> Option<Excluded> {
    let state = frame.before;
    let offsets = state.offsets_partition();
    let is_down = offsets.is_some_and(|offsets| offsets.recovering);
    let is_behind = offsets.is_some_and(|offsets| offsets.high_watermark < offsets.log_end);
    let rebalances = state
        .group
        .as_ref()
        .is_some_and(|group| group.state != GroupState::Stable);
    let (what, reason) = match action {
        Action::PrepareRebalance
        | Action::CompleteRebalance(_)
        | Action::ExpireMember
        | Action::ReplaceStaticMember(_)
            if is_down =>
        {
            (
                "membership change while the group coordinator is down",
                "production loads the group, makes the change and stops again",
            )
        }
        Action::ExpireOffsets if rebalances => (
            "offset expiry during a rebalance",
            "production, like Kafka, keeps the offsets of a rebalancing group (KIP-211), so the harness sends OffsetDelete",
        ),
        Action::Materialise
        | Action::Deliver {
            message: Message::OffsetFetch(_),
            ..
        } if is_behind => (
            "timing of a group's response before its log is replicated",
            "the model responds at once; the harness takes the response that production is holding",
        ),
        _ => return None,
    };
    Some(Excluded { what, reason })
}
