//! The rules that change the environment instead of Kafka.
//!
//! Under an `assume.*` rule the network loses a message that would be late. That is no repair, but separates TV1's known violations
//! from any others. An `allow.*` rule lifts an assumption of `World`.

use super::ExtendedWorld;
use super::state::State;
use crate::fault::Fault;
use crate::message::Message;
use crate::step::{Out, Step};
use crate::types::{CoordinatorEpoch, PartitionIndex};
use crate::world::Late;

impl ExtendedWorld {
    pub(super) fn is_lost(&self, state: &State, message: &Message) -> bool {
        match self.world.lateness(&state.world, message) {
            Some(Late::CoordinatorRequest) => self.rules.no_late_coordinator_request,
            Some(Late::Write) => self.rules.no_late_write,
            Some(Late::Marker) => self.rules.no_late_marker,
            None => false,
        }
    }

    /// `allow.older_coordinator`: every sender may reach any broker that considers itself the coordinator.
    pub(super) fn forget_coordinators(state: &mut State) {
        for producer in &mut state.world.producers {
            producer.known_coordinator = CoordinatorEpoch(0);
        }
        for partition in &mut state.world.partitions {
            partition.known_coordinator = CoordinatorEpoch(0);
        }
        state.world.seal();
    }

    /// `allow.early_topic_deletion`.
    pub(super) fn delete_topic(state: &mut State, index: PartitionIndex, out: &mut Out) -> Step {
        let partition = &mut state.world.partitions[usize::from(index.0)];
        if partition.deleted || !state.world.budgets.spend(Fault::TopicDeletion) {
            return Step::NotEnabled;
        }
        partition.delete(out);
        Step::Handled
    }

    /// A client's AddPartitionsToTxn for a deleted topic gets UNKNOWN_TOPIC_OR_PARTITION, which it retries without a deadline
    /// (KAFKA-20077). `World` omits that check.
    pub(super) fn adds_deleted_topic(&self, state: &State, message: &Message) -> bool {
        self.rules.early_topic_deletion
            && matches!(message, Message::AddPartitionsToTxn(request)
                if state.world.partitions[usize::from(request.partition.0)].deleted)
    }
}
