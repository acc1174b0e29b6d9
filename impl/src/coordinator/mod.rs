//! The transaction coordinator: the state machine for the transactional IDs whose `__transaction_state` partition this
//! broker leads.
//!
//! [`Coordinator::step`] applies one [`Input`] and returns [`Effect`]s. It never blocks: a transition stays pending until
//! another input reports that its record is durable. A server may spread its partitions over several coordinators, each with
//! its own producer ID blocks.
//!
//! Each request is handled in the file of its name: guards in order of precedence, decision table, state change.

mod add_offsets_to_txn;
mod add_partitions_to_txn;
mod additions;
mod append;
mod data_loss;
mod decision;
mod describe;
mod effect;
mod end_txn;
mod end_txn_tv1;
mod end_txn_tv2;
mod expired_ids;
mod expiry;
mod init_producer_id;
mod input;
mod kept_transaction;
mod led_partition;
mod load;
mod markers;
mod ownership;
mod partition_for;
mod partition_set;
mod producer_ids;
mod requests;
mod responses;
mod state_transitions;
mod status;
mod timeout;
mod transaction_metadata;
mod txn_log;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

pub use effect::{AppendTicket, Effect, Effects, ErrorForm, MarkerTicket, Then};
pub use input::{AppendOutcome, Input, Leadership, MarkerOutcome};
pub use led_partition::LedPartition;
pub use ownership::{LoadingPartition, Ownership};
pub use partition_for::partition_for;
pub use partition_set::PartitionSet;
pub use producer_ids::ProducerIdBlock;
pub use requests::{
    AddOffsetsToTxn, AddPartitionsToTxn, AddPartitionsToTxnForm, Authorization, Claim, Correlation,
    DescribeTransactions, EndTxn, InitProducerId, ListTransactions, PartitionAccess, Request,
};
pub use responses::{InitializedProducer, Response, TransactionDescription, TransactionListing};
pub use state_transitions::TransactionState;
#[doc(hidden)]
pub use status::TransactionStatus;
pub use transaction_metadata::{Pending, Slot, Stage, TransactionMetadata, TransactionTimeout};
pub use txn_log::LogRecord;

use crate::error_code::ErrorCode;
use crate::protocol_fixes::ProtocolFixes;
use crate::types::{CoordinatorEpoch, Timestamp, TransactionVersion, TransactionalId};
use producer_ids::ProducerIds;

/// The settings of a transaction coordinator. Those that Kafka has default to its values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Config {
    /// `transaction.state.log.num.partitions`: partitions of the transaction log. Never changed later.
    pub transaction_log_partitions: i32,
    /// `offsets.topic.num.partitions`: partitions of `__consumer_offsets`. Never changed later.
    pub offsets_partitions: i32,
    /// `transaction.max.timeout.ms`: the longest timeout that a client may request, in milliseconds.
    pub transaction_max_timeout_ms: i32,
    /// `transactional.id.expiration.ms`: how long an ID may be unused before it expires, in milliseconds.
    pub transactional_id_expiration_ms: i64,
    /// The estimated memory for expired IDs, in bytes. Their producers can resume for as long as they are retained. Kafka retains none.
    pub expired_id_bytes: usize,
    /// `transaction.two.phase.commit.enable`: whether clients may request two-phase commit (KIP-939).
    pub two_phase_commit_enable: bool,
    /// The size limit of a batch of tombstones, in bytes.
    pub tombstone_batch_bytes: usize,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            transaction_log_partitions: 50,
            offsets_partitions: 50,
            transaction_max_timeout_ms: 900_000,
            transactional_id_expiration_ms: 604_800_000,
            expired_id_bytes: 128 << 20,
            two_phase_commit_enable: false,
            tombstone_batch_bytes: 512 * 1024,
        }
    }
}

/// The transaction coordinator of one broker.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Coordinator {
    config: Config,
    transaction_version: TransactionVersion,
    protocol_fixes: ProtocolFixes,
    producer_ids: ProducerIds,
    logs_additions: bool,
    partitions: BTreeMap<i32, Ownership>,
}

impl Coordinator {
    /// A coordinator that leads nothing yet, in a cluster at this transaction version.
    ///
    /// # Panics
    /// If one of the topics has no partition.
    #[must_use]
    pub fn new(config: Config, transaction_version: TransactionVersion) -> Self {
        assert!(
            config.transaction_log_partitions > 0 && config.offsets_partitions > 0,
            "topics have partitions"
        );
        Self {
            config,
            transaction_version,
            protocol_fixes: ProtocolFixes::ALL,
            producer_ids: ProducerIds::default(),
            logs_additions: false,
            partitions: BTreeMap::new(),
        }
    }

    /// The fixes in effect.
    #[doc(hidden)]
    #[must_use]
    pub fn protocol_fixes(&self) -> ProtocolFixes {
        self.protocol_fixes
    }

    /// Turns fixes off, to follow a trace of Kafka's rules.
    #[doc(hidden)]
    pub fn select_protocol_fixes(&mut self, fixes: ProtocolFixes) {
        self.protocol_fixes = fixes;
        for ownership in self.partitions.values_mut() {
            if let Ownership::Led(led) = ownership {
                led.logs_last_epoch = fixes.log_last_epoch;
            }
        }
    }

    /// Lets a large transaction log only the partitions that join it. Every coordinator that may load the log must know such
    /// records, which Kafka and earlier releases skip.
    #[doc(hidden)]
    pub fn set_logs_additions(&mut self, enabled: bool) {
        self.logs_additions = enabled;
    }

    /// Applies one input and returns the effects to carry out, in order. `now` need not be monotonic.
    pub fn step(&mut self, input: Input, now: Timestamp) -> Effects {
        let mut effects = Effects::new();
        match input {
            Input::Request(to, request) => self.request(to, request, now, &mut effects),
            Input::AppendFinished(ticket, outcome) => {
                self.append_finished(ticket, outcome, now, &mut effects)
            }
            Input::MarkersAnswered(ticket, outcomes) => {
                self.on_markers_response(&ticket, outcomes, now, &mut effects)
            }
            Input::AbortTimedOutTransactions => {
                self.abort_timed_out_transactions(now, &mut effects)
            }
            Input::RemoveExpiredTransactionalIds => {
                self.remove_expired_transactional_ids(now, &mut effects)
            }
            Input::RetryCompletions => self.retry_completions(now, &mut effects),
            Input::ProducerIdBlockArrived(block) => self.producer_ids.block_arrived(block, now),
            Input::Leadership(leadership) => self.leadership(leadership, now, &mut effects),
            Input::TransactionVersionChanged(level) => self.transaction_version = level,
        }
        effects
    }

    fn request(
        &mut self,
        to: Correlation,
        request: Request,
        now: Timestamp,
        effects: &mut Effects,
    ) {
        match request {
            Request::InitProducerId(request) => self.init_producer_id(to, request, now, effects),
            Request::AddPartitionsToTxn(request) => {
                self.add_partitions_to_txn(to, request, now, effects)
            }
            Request::AddOffsetsToTxn(request) => {
                self.add_offsets_to_txn(to, &request, now, effects)
            }
            Request::EndTxn(request) => self.end_txn(to, &request, now, effects),
            Request::DescribeTransactions(request) => {
                self.describe_transactions(to, &request, effects)
            }
            Request::ListTransactions(request) => {
                self.list_transactions(to, &request, now, effects)
            }
        }
    }

    /// The cluster's transaction version.
    #[must_use]
    pub fn transaction_version(&self) -> TransactionVersion {
        self.transaction_version
    }

    /// The partitions of the transaction log that this coordinator leads or is loading.
    #[must_use]
    pub fn partitions(&self) -> &BTreeMap<i32, Ownership> {
        &self.partitions
    }

    /// The partition that owns an ID, if it is led and loaded.
    ///
    /// # Errors
    /// [`ErrorCode::CoordinatorLoadInProgress`] while it is being loaded, [`ErrorCode::NotCoordinator`] when another
    /// broker leads it.
    pub fn owner(&self, id: &TransactionalId) -> Result<&LedPartition, ErrorCode> {
        match self.partitions.get(&self.partition_of(id)) {
            Some(Ownership::Led(led)) => Ok(led),
            Some(Ownership::Loading(_)) => Err(ErrorCode::CoordinatorLoadInProgress),
            None => Err(ErrorCode::NotCoordinator),
        }
    }

    fn partition_of(&self, id: &TransactionalId) -> i32 {
        partition_for(id.as_str(), self.config.transaction_log_partitions)
    }

    fn owner_mut(&mut self, id: &TransactionalId) -> Result<&mut LedPartition, ErrorCode> {
        let partition = self.partition_of(id);
        led_mut(&mut self.partitions, partition)
    }

    /// The partition, if this coordinator still leads it at this epoch.
    fn led_at(
        &mut self,
        partition: i32,
        coordinator_epoch: CoordinatorEpoch,
    ) -> Result<&mut LedPartition, ErrorCode> {
        let led = led_mut(&mut self.partitions, partition)?;
        if led.coordinator_epoch() == coordinator_epoch {
            Ok(led)
        } else {
            Err(ErrorCode::NotCoordinator)
        }
    }
}

fn led_mut(
    partitions: &mut BTreeMap<i32, Ownership>,
    partition: i32,
) -> Result<&mut LedPartition, ErrorCode> {
    match partitions.get_mut(&partition) {
        Some(Ownership::Led(led)) => Ok(led),
        Some(Ownership::Loading(_)) => Err(ErrorCode::CoordinatorLoadInProgress),
        None => Err(ErrorCode::NotCoordinator),
    }
}
