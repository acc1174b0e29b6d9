//! Whether a step may occur, which no single actor can know: the fault budgets, the assumptions, and the rules that change this
//! environment instead of Kafka. The compact system and the stateright actors both ask [`System::admit`].
//!
//! Under an `assume.*` rule the network loses a message that would be late. An `allow.*` rule lifts an assumption.

use super::late_messages::Late;
use super::{System, World, WorldMut};
use crate::actors::coordinator::Work;
use crate::actors::group::fail_over::next_marker_is_unreplicated;
use crate::actors::transaction_log::tail::has_tail;
use crate::protocol::action::Action::{self, *};
use crate::protocol::fault::Fault;
use crate::protocol::message::Message;
use crate::protocol::types::{BrokerId, CoordinatorEpoch, PartitionIndex, ProducerIndex};
use crate::protocol::variation::{AppendError, LoadError, MarkerError, Variation};
use crate::rules::Client;

/// How the environment lets a step occur.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Admission {
    /// Its actor takes it, if the actor's own conditions hold.
    Allowed,
    /// The network drops its message instead of delivering it.
    Lost,
}

impl System {
    /// `None` if the environment does not allow the step.
    #[inline]
    pub(crate) fn admit(&self, world: &impl World, action: &Action) -> Option<Admission> {
        if let Deliver { message, .. } = action
            && self.overtakes_response(world, message)
        {
            return None;
        }
        self.admit_unordered(world, action)
    }

    /// [`Self::admit`] without assuming that a broker handles a connection's batches one at a time.
    pub(super) fn admit_unordered(&self, world: &impl World, action: &Action) -> Option<Admission> {
        let is_allowed = match action {
            Resume(..) => true,
            _ if !self.is_affordable(world, action) => false,
            // Such a load fails while it waits, so it need not be able to proceed.
            Varied(Variation::LoadFails(_, LoadError::KafkaStorageError)) => {
                self.awaits_high_watermark(world)
            }
            Varied(variation) => {
                let ordinary = action.ordinary();
                !self.must_wait(world, &ordinary)
                    && self.allows_variation(world, &ordinary, variation)
            }
            _ if self.must_wait(world, action) => false,
            _ if self.rejects_operator_marker(world, action) => false,
            _ if self.loses_delivery(world, action) => return Some(Admission::Lost),
            _ => self.assumptions_allow(world, action),
        };
        is_allowed.then_some(Admission::Allowed)
    }

    /// Whether each fault of the action has a budget, or needs none.
    #[inline]
    fn is_affordable(&self, world: &impl World, action: &Action) -> bool {
        let is_free = |fault| match (fault, action.ordinary()) {
            (Fault::Timer, Timeout(broker, id)) => self.must_time_out(world, broker, id),
            (Fault::LoseMarker, LoseMarker(marker)) => self.may_be_unsent(world, &marker),
            (_, _) => false,
        };
        let is_affordable = |fault| world.budgets().has(fault) || is_free(fault);
        let [first, second] = action.faults();
        first.is_none_or(is_affordable) && second.is_none_or(is_affordable)
    }

    fn allows_variation(
        &self,
        world: &impl World,
        ordinary: &Action,
        variation: &Variation,
    ) -> bool {
        let repair = &self.rules.repair;
        match variation {
            Variation::AppendFails(_, AppendError::MessageTooLarge)
                if repair.log_has_no_size_limit =>
            {
                false
            }
            Variation::AppendFails(record, _) => record.coordinator_epoch == world.log().epoch,
            // Only a marker from outside the coordinators can have raised the partition's epoch.
            Variation::MarkerFails(_, MarkerError::InvalidProducerEpoch)
                if repair.operator_marker_keeps_epochs =>
            {
                false
            }
            // The leader would keep unreplicated records, so there must be none.
            Variation::ElectInPlace(_) => world.log().appended.is_empty(),
            // Unless the broker's coordinator epoch has ended or still can, a late callback is merely a slow one.
            _ if variation.fault() == Some(Fault::LateCallback) => {
                world.budgets().has(Fault::Election)
                    || ordinary
                        .broker()
                        .is_some_and(|broker| is_deposed(world, broker))
            }
            _ => self.assumptions_allow(world, ordinary),
        }
    }

    /// Whether a rule, or the effect of an earlier fault, holds the step back.
    #[inline]
    fn must_wait(&self, world: &impl World, action: &Action) -> bool {
        match *action {
            // The confirmation never succeeds, so the sender times out and looks for the coordinator again.
            Deliver {
                broker: Some(broker),
                ..
            }
            | ArbitraryRequest {
                broker: Some(broker),
                ..
            } if self.rules.repair.coordinator_confirms_leadership && is_deposed(world, broker) => {
                true
            }
            Deliver { ref message, .. } => {
                self.adds_deleted_topic(world, message)
                    || self.awaits_first_batch(world, message)
                    || self.awaits_aborted_batch(world, message)
            }
            Timeout(broker, _) | ExpireId(broker, _) => self.is_scheduler_busy(world, broker),
            Load(broker) => {
                let is_this_load = |work: &Work| matches!(work, Work::Install(log) if log.epoch == world.log().epoch);
                paused_on(world, broker).any(is_this_load)
                    || self.is_scheduler_busy(world, broker)
                    || self.awaits_high_watermark(world)
            }
            Materialise => self.marker_awaits_replication(world),
            // A late callback stops a completion without discarding its queue, so it leaves no marker unsent.
            LoseMarker(_) => {
                let fault = Fault::LateCallback;
                world.budgets().loses_only_unsent_markers()
                    && world.budgets().left(fault) < self.scenario.budgets.left(fault)
            }
            LoseMarkerResponse(marker) => self.is_lost(world, &Message::WriteTxnMarkers(marker)),
            _ => false,
        }
    }

    /// Whether `repair.first_batch_goes_first` holds a batch back. `fencepost_spec_models::connections` shows how a broker achieves that with
    /// a retriable error.
    fn awaits_first_batch(&self, world: &impl World, message: &Message) -> bool {
        let (true, Message::Produce(batch)) = (self.rules.repair.first_batch_goes_first, message)
        else {
            return false;
        };
        let Some(producer) = world.find_producer(batch.correlation.producer) else {
            return false;
        };
        let partition = world.partition(batch.partition);
        let cannot_check_sequence = match partition.producer(batch.identity.producer_id) {
            None => true,
            // librdkafka may have reused the sequence of the batch that it aborted, so that its second batch looks like the next.
            Some(entry) => {
                self.rules.clients.of(producer.index) == Client::Librdkafka
                    && entry.open.is_none()
                    && (entry.batches.last()).is_some_and(|last| {
                        partition.is_aborted(batch.identity.producer_id, last.offset)
                    })
            }
        };
        cannot_check_sequence
            && producer.in_flight.iter().any(|earlier| {
                (earlier.partition, earlier.identity) == (batch.partition, batch.identity)
                    && earlier.sequence < batch.sequence
            })
    }

    fn awaits_high_watermark(&self, world: &impl World) -> bool {
        self.rules.later.load_waits_for_high_watermark && has_tail(world.log())
    }

    /// One thread runs a broker's loads, timeouts and expiries. A load that waits for the high watermark does not occupy it.
    fn is_scheduler_busy(&self, world: &impl World, broker: BrokerId) -> bool {
        paused_on(world, broker).any(|work| match work {
            Work::Fence(..) => true,
            Work::Abort(fence) => fence.request.is_none(),
            Work::Install(_) => !self.rules.later.load_waits_for_high_watermark,
            Work::Respond(..) | Work::QueueMarkers(..) | Work::Remove(_) => false,
        })
    }

    /// Kafka acknowledges a marker only once it is replicated. That wait matters only if the offsets partition can lose records.
    fn marker_awaits_replication(&self, world: &impl World) -> bool {
        let (Some(group), Some(partition)) = (world.group(), world.offsets_partition()) else {
            return false;
        };
        self.scenario.budgets.has(Fault::OffsetsFailOver)
            && next_marker_is_unreplicated(group, partition)
    }

    #[inline]
    fn loses_delivery(&self, world: &impl World, action: &Action) -> bool {
        let Deliver { message, broker } = action else {
            return false;
        };
        let is_held = |broker: BrokerId| self.holds_requests(world.coordinator(broker));
        self.is_lost(world, message) && !broker.is_some_and(is_held)
    }

    /// Whether an `assume` rule or the connection fence drops this message instead of delivering it.
    #[doc(hidden)]
    #[inline]
    pub fn is_lost(&self, world: &impl World, message: &Message) -> bool {
        if self.rules.repair.connection_fence && self.is_fenced(world, message) {
            return true;
        }
        if self.rules.repair.two_phase_init_fence
            && matches!(message, Message::InitProducerId(request) if request.enable_2pc)
            && self.is_fenced(world, message)
        {
            return true;
        }
        if !self.rules.changes_environment() {
            return false;
        }
        match self.lateness(world, message) {
            Some(Late::CoordinatorRequest) => self.rules.assume.no_late_coordinator_request,
            Some(Late::Write) => self.rules.assume.no_late_write,
            Some(Late::Marker) => self.rules.assume.no_late_marker,
            None => false,
        }
    }

    /// `allow.older_coordinator`: every sender may reach any broker that considers itself the coordinator.
    pub(super) fn forget_coordinators(&self, world: &mut impl WorldMut) {
        let scenario = &self.scenario;
        for producer in (0..scenario.workloads.len() as u8).map(ProducerIndex) {
            world.producer_mut(producer).known_coordinator = CoordinatorEpoch(0);
        }
        for partition in (0..scenario.partitions + u8::from(scenario.offsets)).map(PartitionIndex) {
            world.partition_mut(partition).known_coordinator = CoordinatorEpoch(0);
        }
    }

    /// A client's AddPartitionsToTxn for a deleted topic gets UNKNOWN_TOPIC_OR_PARTITION, which it retries without a deadline
    /// (KAFKA-20077). The coordinator's handler omits that check.
    fn adds_deleted_topic(&self, world: &impl World, message: &Message) -> bool {
        self.rules.allow.early_topic_deletion
            && matches!(message, Message::AddPartitionsToTxn(request)
                if world.partition(request.partition).deleted)
    }
}

/// The work of a broker's paused threads.
fn paused_on(world: &impl World, broker: BrokerId) -> impl Iterator<Item = &Work> {
    world
        .coordinator(broker)
        .paused
        .iter()
        .map(|thread| &thread.work)
}

fn is_deposed(world: &impl World, broker: BrokerId) -> bool {
    world.coordinator(broker).epoch != world.log().epoch
}
