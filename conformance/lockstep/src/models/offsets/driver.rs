//! Runs a group coordinator whose appends and verifications succeed at once.

use crate::Mismatch;
use crate::map::{self, Clock};
use fencepost::group::{
    Answer, Event, GroupCoordinator, Output, Response, TopicIds, TxnOffsetCommit,
};
use fencepost::partition::WriteTxnMarker;
use fencepost::types::{
    CoordinatorEpoch, LeaderEpoch, ProducerIdAndEpoch, RequestId, TopicPartition,
};
use fencepost_spec::types::{TransactionResult, TransactionVersion};
use std::collections::VecDeque;
use std::fmt::Debug;

/// Each request completes before the next one starts.
pub(super) const REQUEST: RequestId = RequestId(0);

/// Handles the event and everything it causes, and returns the responses.
pub(super) fn send(coordinator: &mut GroupCoordinator, event: Event) -> Vec<Response> {
    let mut events = VecDeque::from([event]);
    let mut responses = Vec::new();
    while let Some(event) = events.pop_front() {
        for output in coordinator.handle(event, Clock::default().late()) {
            match output {
                Output::Append(batch) => events.push_back(Event::Replicated {
                    up_to: batch.next_offset(),
                }),
                Output::AskCoordinator { request, .. } => {
                    events.push_back(Event::CoordinatorAnswered {
                        request,
                        answer: Ok(()),
                    })
                }
                Output::Reply { response, .. } => responses.push(response),
                // A truncation shows as a wrong log end or a missing offset.
                _ => {}
            }
        }
    }
    responses
}

/// Makes the coordinator a new leader, which loads its state from the log.
pub(super) fn load(coordinator: &mut GroupCoordinator, epoch: i32) {
    if epoch > 0 {
        let leader_epoch = LeaderEpoch::new(epoch - 1);
        send(coordinator, Event::BecomeFollower { leader_epoch });
    }
    let leader_epoch = LeaderEpoch::new(epoch);
    send(coordinator, Event::BecomeLeader { leader_epoch });
    send(coordinator, Event::Load { leader_epoch });
}

/// Sends TxnOffsetCommit, by topic ID if there are IDs, and returns each partition's error code.
pub(super) fn txn_offset_commit(
    coordinator: &mut GroupCoordinator,
    commit: TxnOffsetCommit,
    topic_ids: Option<TopicIds>,
) -> Result<Vec<(TopicPartition, i16)>, Mismatch> {
    let is_by_id = topic_ids.is_some();
    let event = match topic_ids {
        Some(topic_ids) => Event::TxnOffsetCommitById { commit, topic_ids },
        None => Event::TxnOffsetCommit(commit),
    };
    match (&send(coordinator, event)[..], is_by_id) {
        ([Response::Classic(Answer::TxnOffsetCommit(results))], false) => Ok(results
            .iter()
            .map(|(at, result)| (at.clone(), result.err().map_or(0, |error| error.code())))
            .collect()),
        ([Response::TxnOffsetCommitById(results)], true) => Ok(results
            .iter()
            .map(|(at, result)| (at.clone(), result.err().map_or(0, |error| error.code())))
            .collect()),
        (other, _) => Err(unexpected("TxnOffsetCommit", other)),
    }
}

/// The marker that ends a producer's transaction.
pub(super) fn marker(
    producer: ProducerIdAndEpoch,
    result: TransactionResult,
    version: TransactionVersion,
) -> Event {
    Event::WriteTxnMarker(WriteTxnMarker {
        request: REQUEST,
        producer_id: producer.producer_id,
        producer_epoch: producer.producer_epoch,
        result: map::result(result),
        coordinator_epoch: CoordinatorEpoch::new(0),
        transaction_version: map::cluster_version(version),
    })
}

pub(super) fn unexpected(request: &str, response: &[impl Debug]) -> Mismatch {
    Mismatch::Refused(format!("response to {request}: {response:?}"))
}
