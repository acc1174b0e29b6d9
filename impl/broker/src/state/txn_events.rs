//! Log messages about the transaction coordinator's work.

use fencepost::coordinator::{AppendTicket, Effect, Then};
use tracing::{debug, info, warn};

pub(super) fn log(effect: &Effect) {
    match effect {
        Effect::Append {
            ticket:
                AppendTicket::Transition {
                    transactional_id,
                    then,
                    ..
                },
            ..
        } => log_transition(transactional_id.as_str(), then),
        Effect::Append {
            ticket: AppendTicket::Tombstones {
                transactional_ids, ..
            },
            ..
        } => debug!(count = transactional_ids.len(), "transactional IDs expired"),
        Effect::Loaded {
            partition,
            skipped_records: skipped_records @ 1..,
            ..
        } => warn!(
            partition,
            skipped_records, "transaction log loaded; skipped records of a later version"
        ),
        Effect::Loaded {
            partition,
            transactional_ids: transactional_ids @ 1..,
            ..
        } => debug!(partition, transactional_ids, "transaction log loaded"),
        Effect::MarkerAbandoned {
            ticket,
            partition,
            error,
        } => warn!(
            transactional_id = ticket.transactional_id.as_str(),
            topic = partition.topic.as_str(),
            partition = partition.partition,
            ?error,
            "marker fenced: only a newer coordinator can complete the transaction"
        ),
        Effect::Loaded { .. }
        | Effect::LoadFailed { .. }
        | Effect::SendMarkers { .. }
        | Effect::Reply(..)
        | Effect::AllocateProducerIds => {}
    }
}

fn log_transition(transactional_id: &str, then: &Then) {
    match then {
        Then::AbortTimedOut => info!(
            transactional_id,
            "transaction timed out, or a recovery ended it: it is aborted, and its producer fenced"
        ),
        Then::AnswerFencedInitProducerId(..) => info!(
            transactional_id,
            "producer fenced by a new one: its open transaction is aborted"
        ),
        Then::AnswerInitProducerId(_, _, producer) => {
            debug!(transactional_id, ?producer, "producer initialized")
        }
        Then::AnswerAddPartitionsToTxn(..)
        | Then::AnswerAddOffsetsToTxn(..)
        | Then::AnswerEndTxn(..)
        | Then::Complete => {}
    }
}
