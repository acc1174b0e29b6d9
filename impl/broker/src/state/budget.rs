//! `max.client.state.bytes`: limits the state that clients accumulate over many requests.
//!
//! Each input is charged what it may add, and nothing is credited. The state is measured only after many charges or a long time,
//! so expiry, recovery and failed appends need no bookkeeping. Recovery ignores the limit.

use std::time::Duration;

use fencepost::coordinator::{
    AddPartitionsToTxnForm, Authorization, Coordinator, Input, LedPartition, Ownership,
    PartitionAccess, Request, partition_for,
};
use fencepost::group::{self, GroupCoordinator};
use fencepost::partition::{self, Partition, WriteTxnMarker};
use fencepost::types::{ProducerId, TopicPartition, TransactionalId};
use kafka_protocol::ResponseError;
use tracing::warn;

use super::pending::Pending;
use super::queue::Work;
use super::replicas::Replicas;
use super::topics::OFFSETS_TOPIC;

/// The estimated memory of a transactional ID, without its name.
const TRANSACTIONAL_ID: usize = 512;
/// The same of one producer's state in one partition.
const PRODUCER: usize = 320;
/// A group's records take this many times their size once they are decoded.
const DECODED: usize = 8;
/// How soon a full pool notices that state has expired or was deleted.
const RECHECK: Duration = Duration::from_secs(1);
/// How soon the metrics and the warning notice slow growth.
const REFRESH: Duration = Duration::from_secs(600);

/// Each has the whole limit, so that a flood of one kind leaves the others usable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Pool {
    Groups,
    Transactions,
    Producers,
}

impl Pool {
    pub(crate) const ALL: [Self; 3] = [Self::Groups, Self::Transactions, Self::Producers];

    /// The usage from which new clients are rejected.
    pub(crate) fn capacity(self, limit: usize) -> usize {
        match self {
            Self::Groups | Self::Transactions => limit / 4 * 3,
            Self::Producers => limit,
        }
    }
}

#[derive(Clone, Copy, Debug)]
enum Priority {
    /// A new group or transactional ID. It leaves a quarter of the limit to the existing ones.
    New,
    Existing,
}

#[derive(Debug, Default)]
struct Usage {
    measured: usize,
    measured_at: Option<Duration>,
    /// The charges since the measurement.
    charged: usize,
    has_warned: bool,
    is_half_full: bool,
}

/// The usage of each [`Pool`].
#[derive(Debug, Default)]
pub(crate) struct Budget([Usage; 3]);

impl Budget {
    /// The last measurement of each [`Pool`].
    pub(crate) fn measured(&self) -> [usize; 3] {
        self.0.each_ref().map(|usage| usage.measured)
    }

    /// Charges a group coordinator's append, because a small heartbeat can cause a large assignment.
    pub(super) fn charge_group_records(&mut self, bytes: usize) {
        self.charge(Pool::Groups, bytes * DECODED);
    }

    fn charge(&mut self, pool: Pool, bytes: usize) {
        let usage = &mut self.0[pool as usize];
        usage.charged = usage.charged.saturating_add(bytes);
    }
}

/// The token of a rejected operation, and its error.
type Rejection = (u64, ResponseError);

/// The parts of the node that decide whether an input fits.
pub(super) struct Admission<'a> {
    pub(super) budget: &'a mut Budget,
    pub(super) limit: usize,
    pub(super) coordinator: &'a Coordinator,
    pub(super) replicas: &'a Replicas,
    pub(super) pending: &'a Pending,
    pub(super) elapsed: Duration,
}

impl Admission<'_> {
    pub(super) fn admit(&mut self, work: &Work) -> Result<(), Rejection> {
        match work {
            Work::Coordinator(Input::Request(to, request)) => self
                .transaction_request(request)
                .map_err(|error| (to.0, error)),
            Work::Partition(at, partition::Event::Produce(it)) => {
                require(self.producer_fits(at, it.producer_id()), it.request.0)
            }
            Work::Partition(at, partition::Event::WriteTxnMarker(it)) => self.marker(at, it),
            Work::Group(partition, event) => self.group_event(*partition, event),
            Work::Coordinator(_) | Work::Partition(..) | Work::OperatorMarker(_) => Ok(()),
        }
    }

    fn transaction_request(&mut self, request: &Request) -> Result<(), ResponseError> {
        match request {
            Request::InitProducerId(it) => {
                let is_new = |id: &&TransactionalId| {
                    self.coordinator
                        .owner(id)
                        .is_ok_and(|led| led.get(id).is_none())
                };
                let bytes = it
                    .transactional_id
                    .as_ref()
                    .filter(is_new)
                    .map_or(0, id_bytes);
                self.fits(Pool::Transactions, Priority::New, bytes)
                    .then_some(())
                    .ok_or(ResponseError::PolicyViolation)
            }
            Request::AddPartitionsToTxn(it)
                if it.authorization == Authorization::Allowed
                    && it.form != AddPartitionsToTxnForm::VerifyOnly =>
            {
                let mut allowed = it
                    .partitions
                    .iter()
                    .filter(|(_, access)| *access == PartitionAccess::Allowed);
                allowed.try_for_each(|(at, _)| self.add_partition(at, it.claim.producer_id))
            }
            Request::AddOffsetsToTxn(it) if it.group_authorization == Authorization::Allowed => {
                let partition =
                    partition_for(it.group_id.as_str(), self.replicas.groups.partition_count());
                self.add_partition(
                    &TopicPartition::new(OFFSETS_TOPIC, partition),
                    it.claim.producer_id,
                )
            }
            _ => Ok(()),
        }
    }

    /// The error is retriable, because other transactions free their memory when they end.
    fn add_partition(
        &mut self,
        at: &TopicPartition,
        producer: Option<ProducerId>,
    ) -> Result<(), ResponseError> {
        let fits = self.fits(Pool::Transactions, Priority::Existing, added_bytes(at))
            && self.producer_fits(at, producer);
        fits.then_some(())
            .ok_or(ResponseError::CoordinatorNotAvailable)
    }

    fn group_event(&mut self, partition: i32, event: &group::Event) -> Result<(), Rejection> {
        use group::Event;
        let at = || TopicPartition::new(OFFSETS_TOPIC, partition);
        let (request, group) = match event {
            Event::WriteTxnMarker(it) => return self.marker(&at(), it),
            Event::TxnOffsetCommit(it) | Event::TxnOffsetCommitById { commit: it, .. } => {
                require(
                    self.producer_fits(&at(), Some(it.producer.producer_id)),
                    it.request.0,
                )?;
                (it.request, &it.group)
            }
            Event::OffsetCommit { commit, .. } => (commit.request, &commit.group),
            Event::JoinGroup(it) => (it.request, &it.group),
            Event::SyncGroup(it) => (it.request, &it.group),
            Event::ConsumerHeartbeat {
                request, heartbeat, ..
            } => (*request, &heartbeat.group),
            _ => return Ok(()),
        };
        let coordinator = self.replicas.groups.coordinator_of(group);
        let priority = match coordinator.has_group(group) {
            true => Priority::Existing,
            false => Priority::New,
        };
        require(
            self.fits(Pool::Groups, priority, coordinator.estimated_growth(event)),
            request.0,
        )
    }

    /// The coordinator's markers are never rejected, because their transaction is decided.
    fn marker(&mut self, at: &TopicPartition, marker: &WriteTxnMarker) -> Result<(), Rejection> {
        if self.pending.is_client_operation(marker.request.0) {
            return require(
                self.producer_fits(at, Some(marker.producer_id)),
                marker.request.0,
            );
        }
        self.budget.charge(Pool::Producers, PRODUCER);
        Ok(())
    }

    fn producer_fits(&mut self, at: &TopicPartition, producer: Option<ProducerId>) -> bool {
        let is_new = |id| {
            self.replicas
                .get(at)
                .is_some_and(|it| it.producers().get(id).is_none())
        };
        !producer.is_some_and(is_new) || self.fits(Pool::Producers, Priority::Existing, PRODUCER)
    }

    /// Charges `bytes` if they fit. To amortize measurements, a pool may exceed the limit by a sixteenth.
    fn fits(&mut self, pool: Pool, priority: Priority, bytes: usize) -> bool {
        if bytes == 0 {
            return true;
        }
        let ceiling = match priority {
            Priority::New => pool.capacity(self.limit),
            Priority::Existing => self.limit,
        };
        let usage = &mut self.budget.0[pool as usize];
        let may_exceed = usage.charged.saturating_add(usage.measured + bytes) > ceiling;
        let max_age = if may_exceed { RECHECK } else { REFRESH };
        let is_stale = |at| usage.charged >= self.limit / 16 || self.elapsed >= at + max_age;
        if usage.measured_at.is_none_or(is_stale) {
            usage.measured = measure(pool, self.coordinator, self.replicas);
            (usage.measured_at, usage.charged) = (Some(self.elapsed), 0);
            usage.has_warned &= usage.measured > self.limit / 2;
            let capacity = pool.capacity(self.limit);
            let is_half_full = usage.measured > capacity / 2;
            if !std::mem::replace(&mut usage.is_half_full, is_half_full) && is_half_full {
                warn!(
                    ?pool,
                    used = usage.measured,
                    capacity,
                    "client state is over half of the capacity at which new clients are rejected: raise max.client.state.bytes, or let it expire sooner"
                );
            }
        }
        if usage.measured + bytes > ceiling {
            if !std::mem::replace(&mut usage.has_warned, true) {
                warn!(
                    ?pool,
                    used = usage.measured,
                    limit = self.limit,
                    "rejecting new client state: raise max.client.state.bytes, or delete or expire some"
                );
            }
            return false;
        }
        self.budget.charge(pool, bytes);
        true
    }
}

fn require(fits: bool, token: u64) -> Result<(), Rejection> {
    fits.then_some(())
        .ok_or((token, ResponseError::PolicyViolation))
}

/// An index may hold a second copy of the name.
fn id_bytes(id: &TransactionalId) -> usize {
    TRANSACTIONAL_ID + 2 * id.as_str().len()
}

/// A transaction's partition counts as the producer state that its marker may create.
fn added_bytes(at: &TopicPartition) -> usize {
    PRODUCER + at.topic.as_str().len()
}

pub(crate) fn measure(pool: Pool, coordinator: &Coordinator, replicas: &Replicas) -> usize {
    match pool {
        Pool::Groups => replicas
            .groups
            .iter()
            .map(GroupCoordinator::estimated_bytes)
            .sum(),
        Pool::Transactions => {
            transaction_bytes(coordinator.partitions().values().filter_map(|it| match it {
                Ownership::Led(led) => Some(led),
                Ownership::Loading(_) => None,
            }))
        }
        Pool::Producers => {
            let user = replicas.topics.iter().flat_map(|(_, it)| &it.partitions);
            let offsets = replicas.groups.iter().map(GroupCoordinator::partition);
            let count =
                |it: &Partition| it.producers().iter().count() + it.verifications().iter().count();
            user.chain(offsets).map(count).sum::<usize>() * PRODUCER
        }
    }
}

pub(crate) fn transaction_bytes<'a>(partitions: impl Iterator<Item = &'a LedPartition>) -> usize {
    let ids = partitions.flat_map(LedPartition::transactions);
    let sizes = ids.map(|(id, slot)| {
        let added = slot.current().partitions.as_slice().iter();
        id_bytes(id) + added.map(added_bytes).sum::<usize>()
    });
    sizes.sum()
}
