//! What a client does when a leader closes its connection or never responds.

use fencepost_spec::actors::Out;
use fencepost_spec::message::Message;
use fencepost_spec::system::{Actors, System};
use fencepost_spec::types::ProducerIndex;
use fencepost_spec::types::ShortList;

/// The producer that sent a request or receives a response.
pub(super) fn client_of(message: &Message) -> Option<ProducerIndex> {
    let correlation = match message {
        Message::InitProducerId(m) => m.correlation,
        Message::AddPartitionsToTxn(m) | Message::AddOffsetsToTxn(m) => m.correlation,
        Message::EndTxn(m) => m.correlation,
        Message::Produce(m) => m.correlation,
        Message::TxnOffsetCommit(m) => m.correlation,
        Message::CoordinatorResponse(m) => m.correlation,
        Message::OffsetFetch(correlation)
        | Message::ProduceResponse { correlation, .. }
        | Message::TxnOffsetCommitResponse { correlation, .. }
        | Message::OffsetFetchResponse { correlation, .. } => *correlation,
        Message::VerifyPartition(_)
        | Message::VerifyResponse { .. }
        | Message::WriteTxnMarkers(_)
        | Message::WriteTxnMarkersResponse(_)
        | Message::AppendTxnRecord(_)
        | Message::AppendTxnRecordResponse(_) => return None,
    };
    Some(correlation.producer)
}

/// Drops the responses to a producer, which retries its requests. A request that is still in flight stands for its retry.
pub(super) fn disconnect(world: &System, state: &mut Actors, producer: ProducerIndex) {
    let is_lost = |m: &Message| m.is_response_to_producer() && client_of(m) == Some(producer);
    state.network.retain(|m| !is_lost(m));
    let mut out = Out::default();
    let context = world.client_context(state, producer);
    state.producers[usize::from(producer.0)].on_disconnect(&context, &mut out);
    out.messages.retain(|m| !state.network.contains(m));
    state.network.extend(out.messages);
    state.network.sort_short();
}
