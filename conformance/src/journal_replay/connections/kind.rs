//! Classifies the steps of the connections model, so that a sample of paths can take each kind.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::mem::discriminant;

use fencepost_spec_models::connections::{Action, Api, Connections, Node, Request, State};

use crate::journal_replay::graph::StepKind;

/// Everything on which the broker's reaction may depend, without the numbers that only count transactions and connections.
pub(in crate::journal_replay) fn kind(
    model: &Connections,
    state: &State,
    action: Action,
) -> StepKind {
    let circumstances = match action {
        // No broker sees these.
        Action::Send(..) | Action::TimeOut(_) | Action::Abandon(_) => return None,
        Action::Receive(id, request) | Action::Reject(id, request) => {
            arrival(model, state, state.index_of(id)?, request)
        }
        Action::Elect(node) | Action::Restart(node) => new_term(state, node),
        Action::Evict => 0,
    };
    Some(hash((discriminant(&action), circumstances)))
}

fn arrival(model: &Connections, state: &State, index: usize, request: Request) -> u64 {
    let connection = &state.connections[index];
    let node = connection.node;
    let fence = (
        connection.is_abandoned(),
        connection.predates_term(),
        model.retires(state, index, request.api),
        connection.rejected().next().is_some(),
        connection.rejected().any(|it| it == request.fingerprint()),
        request.epoch == state.log.epoch,
    );
    let batch = request.batch;
    let first_batch = (request.api == Api::Produce).then(|| {
        let lowest = state.lowest_sequence(node, request);
        (
            batch.partition,
            batch.sequence == 0,
            state.log.knows_producer(batch.partition),
            lowest.map(|lowest| lowest.cmp(&batch.sequence)),
        )
    });
    hash((
        request.api,
        node == state.leader(node.shard),
        fence,
        first_batch,
        state.log.is_ongoing(),
        discriminant(&model.response(state, index)),
    ))
}

/// What the new leader has to retire, and to load.
fn new_term(state: &State, node: Node) -> u64 {
    let log = &state.log;
    hash((
        node.shard,
        state.has_led(node),
        state.connections.iter().any(|it| it.node == node),
        state.has_noted_batches(node),
        log.is_ongoing(),
        [log.pending_records, log.committed_records].map(|records| records != 0),
        log.pending_offset.is_some(),
    ))
}

fn hash(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(value)
}
