//! Worlds and states prepared for a table, with one transactional ID, partition and group. The stored producer ID and
//! epoch are 5/3; before the last bump they were 5/2.

use fencepost_spec::actors::producer::Workload;
use fencepost_spec::coverage::Cell;
use fencepost_spec::message::{Correlation, Message};
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::scenario::Scenario;
use fencepost_spec::system::{Action, State, System};
use fencepost_spec::types::*;

/// The stored producer ID and epoch.
pub(super) const CURRENT: Identity = identity(5, 3);
/// The producer ID and epoch before the last bump.
pub(super) const LAST: Identity = identity(5, 2);
/// An older epoch.
pub(super) const OLDER: Identity = identity(5, 1);
/// An epoch that was never issued.
pub(super) const NEWER: Identity = identity(5, 4);
/// Another producer id.
pub(super) const OTHER: Identity = identity(6, 3);

/// The only id.
pub(super) const ID: TransactionalId = TransactionalId(0);
/// The only data partition.
pub(super) const DATA: PartitionIndex = PartitionIndex(0);
/// The offsets partition.
pub(super) const OFFSETS: PartitionIndex = PartitionIndex(1);
/// The correlation of the request's sender.
pub(super) const SENDER: Correlation = Correlation {
    producer: ProducerIndex(0),
    number: 1,
    attempt: 0,
};

const fn identity(id: u8, epoch: i16) -> Identity {
    Identity {
        producer_id: ProducerId(id),
        producer_epoch: ProducerEpoch(epoch),
    }
}

/// A world under these rules in which every response is actually sent.
pub(super) fn world(rules: &ProtocolRules) -> System {
    let workload = Workload::sending(&[0], 1).with_offset();
    let scenario = Scenario {
        prune: false,
        ..Scenario::plain(vec![workload], 1).sending_retriable_errors()
    };
    System::new(scenario, rules.clone())
}

/// Delivers a message in a state: the cell that it takes, and the state after it. `None` where the
/// actor leaves the message waiting without a decision.
pub(super) fn deliver(
    world: &System,
    state: &State,
    message: Message,
    broker: Option<BrokerId>,
) -> Option<(Option<Cell>, State)> {
    let mut state = state.clone();
    state.network.push(message);
    let action = Action::Deliver { message, broker };
    world
        .take_with_cell(&state, &action)
        .map(|(next, cell)| (cell, next))
}
