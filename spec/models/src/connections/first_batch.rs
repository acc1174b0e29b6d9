//! The sequence number at which a partition lets an unknown producer start.
//!
//! Its state may have expired, so Kafka accepts any. A second batch can then overtake a rejected first one (KAFKA-14359). Fencepost
//! accepts 0, or else the lowest number that has reached the node, once it arrives again. A client retries in order, so every
//! earlier batch that is still unwritten would have come before that retry.

use super::Connections;
use super::request::{Api, Request};
use super::rules::FirstSequence;
use super::state::{Node, State};

impl Connections {
    /// Notes a request that reaches a node, whatever becomes of it. Returns whether its batch may be its producer's first.
    pub(super) fn note_batch(&self, state: &mut State, node: Node, request: Request) -> bool {
        let batch = request.batch;
        let is_known =
            node == state.leader(node.shard) && state.log.knows_producer(batch.partition);
        if request.api != Api::Produce || is_known {
            return false;
        }
        let key = (node, request.epoch, batch.partition);
        let lowest = state.lowest_sequences.get(&key).copied();
        if lowest.is_some_and(|lowest| lowest < batch.sequence) {
            return self.rules.first_sequence == FirstSequence::Any;
        }
        state.lowest_sequences.insert(key, batch.sequence);
        match self.rules.first_sequence {
            FirstSequence::Any | FirstSequence::Lowest => true,
            FirstSequence::ZeroOrRetriedLowest => {
                batch.sequence == 0 || lowest == Some(batch.sequence)
            }
            FirstSequence::Zero => batch.sequence == 0,
        }
    }

    /// Whether a node would let this batch be the first of a producer that its partition does not know.
    pub fn may_start(&self, state: &State, node: Node, request: Request) -> bool {
        self.note_batch(&mut state.clone(), node, request)
    }
}
