//! When a step may occur, which no single actor can know, and the rules that change this environment instead of Kafka.
//!
//! Under an `assume.*` rule the network loses a message that would be late. That is no repair, but separates TV1's known violations
//! from any others. An `allow.*` rule lifts an assumption of `World`.

use super::ExtendedWorld;
use super::action::{Action, AppendError, LoadError, Pause, Variation};
use super::state::{State, Work};
use super::tail::has_tail;
use crate::actors::{Out, Step};
use crate::protocol::fault::{ExtendedFault, Fault};
use crate::protocol::message::Message;
use crate::protocol::types::{BrokerId, CoordinatorEpoch, PartitionIndex};
use crate::system::{Action as Base, Late, overtakes_sequence_error};

impl ExtendedWorld {
    /// Whether the environment allows a step. The budgets and the actor's own conditions are not checked.
    pub(crate) fn allows(&self, state: &State, action: &Action) -> bool {
        let log = &state.world.log;
        let (base, variation) = match action {
            Action::Step(base) => return !self.is_blocked(state, base),
            Action::Varied(base, variation) => (base, *variation),
            Action::Resume(..) => return true,
        };
        let is_possible = match (*base, variation) {
            (_, Variation::LoadFails(LoadError::KafkaStorageError)) => {
                return self.awaits_high_watermark(state);
            }
            (_, Variation::AppendFails(AppendError::MessageTooLarge))
                if self.rules.log_has_no_size_limit =>
            {
                false
            }
            // The leader would keep unreplicated records, so there must be none.
            (_, Variation::InPlace) => log.appended.is_empty(),
            (
                Base::Deliver {
                    message: Message::AppendTxnRecord(record),
                    ..
                },
                _,
            ) => record.coordinator_epoch == log.epoch,
            // Unless the broker's coordinator epoch has ended or still can, a late callback is merely a slow one.
            (
                _,
                Variation::Pauses(
                    Pause::BeforeMarkers | Pause::BeforeRemoval | Pause::BeforeInstall,
                ),
            ) => {
                state.world.budgets.left(Fault::Election) > 0
                    || action
                        .broker()
                        .is_some_and(|broker| is_deposed(state, broker))
            }
            (_, _) => self.world.assumptions_allow(&state.world, base),
        };
        is_possible && !self.is_blocked(state, base)
    }

    /// Whether a step of `World` must wait.
    fn is_blocked(&self, state: &State, base: &Base) -> bool {
        match *base {
            // The confirmation never succeeds, so the sender times out and looks for the coordinator again.
            Base::Deliver {
                broker: Some(broker),
                ..
            }
            | Base::Stranger {
                broker: Some(broker),
                ..
            } if self.rules.coordinator_confirms_leadership && is_deposed(state, broker) => true,
            Base::Deliver { ref message, .. } => {
                overtakes_sequence_error(&state.world, message)
                    || self.adds_deleted_topic(state, message)
            }
            Base::Timeout(broker, _) | Base::ExpireId(broker, _) => {
                self.is_scheduler_busy(state, broker)
            }
            Base::Load(broker) => {
                let is_this_load = |work: &Work| matches!(work, Work::Install(log) if log.epoch == state.world.log.epoch);
                state.paused_on(broker).any(is_this_load)
                    || self.is_scheduler_busy(state, broker)
                    || self.awaits_high_watermark(state)
            }
            Base::LearnElected(_) => state.has_stale_cache,
            Base::Materialise => self.marker_awaits_replication(state),
            // A late callback stops a completion without discarding its queue, so it leaves no marker unsent.
            Base::LoseMarker(_) => {
                let fault = ExtendedFault::LateCallback;
                state.world.budgets.loses_only_unsent_markers()
                    && state.budgets.left(fault) < self.faults.left(fault)
            }
            Base::LoseMarkerAnswer(marker) => {
                self.is_lost(state, &Message::WriteTxnMarkers(marker))
            }
            _ => false,
        }
    }

    fn awaits_high_watermark(&self, state: &State) -> bool {
        self.rules.load_waits_for_high_watermark && has_tail(&state.world.log)
    }

    /// One thread runs a broker's loads, timeouts and expiries. A load that waits for the high watermark does not occupy it.
    fn is_scheduler_busy(&self, state: &State, broker: BrokerId) -> bool {
        state.paused_on(broker).any(|work| match work {
            Work::Fence(..) => true,
            Work::Abort(fence) => fence.request.is_none(),
            Work::Install(_) => !self.rules.load_waits_for_high_watermark,
            Work::Respond(..) | Work::QueueMarkers(..) | Work::Remove(_) => false,
        })
    }

    pub(crate) fn is_lost(&self, state: &State, message: &Message) -> bool {
        if self.world.is_fenced(&state.world, message) {
            return true;
        }
        if !self.rules.changes_environment() {
            return false;
        }
        match self.world.lateness(&state.world, message) {
            Some(Late::CoordinatorRequest) => self.rules.no_late_coordinator_request,
            Some(Late::Write) => self.rules.no_late_write,
            Some(Late::Marker) => self.rules.no_late_marker,
            None => false,
        }
    }

    /// `allow.older_coordinator`: every sender may reach any broker that considers itself the coordinator.
    pub(crate) fn forget_coordinators(state: &mut State) {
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
    fn adds_deleted_topic(&self, state: &State, message: &Message) -> bool {
        self.rules.early_topic_deletion
            && matches!(message, Message::AddPartitionsToTxn(request)
                if state.world.partitions[usize::from(request.partition.0)].deleted)
    }
}

fn is_deposed(state: &State, broker: BrokerId) -> bool {
    state.world.coordinators[usize::from(broker.0)].epoch != state.world.log.epoch
}
