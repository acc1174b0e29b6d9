//! The settings of a simulated broker. Sizes and intervals are small, so that a run of some seconds has many segments,
//! checkpoints and compactions.

use std::time::Duration;

use fencepost_broker::maintenance::Schedule;
use fencepost_broker::node::NodeConfig;
use fencepost_storage::{Background, Options};

use crate::plan::Plan;
use crate::swarm::{Role, Swarm};

/// How often timeouts and short expiration times are checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub node: NodeConfig,
    pub storage: Options,
    pub schedule: Schedule,
    pub swarm: Swarm,
}

impl Settings {
    pub(crate) fn new(plan: &Plan, swarm: &Swarm) -> Self {
        let mut node = NodeConfig::new(("broker".to_owned(), 9092), plan.transaction_version);
        node.coordinator.transaction_log_partitions = 2;
        node.coordinator.offsets_partitions = 2;
        node.coordinator.two_phase_commit_enable = swarm.is_enabled;
        node.timeouts_every = CHECK_INTERVAL;
        node.group.initial_rebalance_delay_ms = 0;
        node.group.min_session_timeout_ms = 100;
        node.consumer_groups.session_timeout_ms = 1500;
        node.consumer_groups.assignment_interval_ms = 50;
        node.producer_id_block = 3;
        node.held_bytes = plan.held_bytes;
        node.tamper = plan.tamper;
        node.enable_connection_fence();
        node.set_bounds(swarm.bounds());
        if swarm.has(Role::SecurityAdministrator) {
            node.enable_authorizer("User:ANONYMOUS");
        }
        let mut storage = Options {
            fsync: plan.fsync,
            journal_file_bytes: 48 << 10,
            segment_bytes: 4000,
            ..Options::default()
        };
        let mut schedule = Schedule::default();
        schedule.checkpoint_age = Duration::from_millis(100);
        schedule.checkpoint_bytes = 16 << 10;
        schedule.retention = Duration::from_secs(1);
        schedule.compaction = Some(Duration::from_millis(800));
        if let Some(sizes) = swarm.sizes {
            storage.journal_file_bytes = sizes.journal_file_bytes;
            storage.segment_bytes = sizes.segment_bytes;
            schedule.checkpoint_bytes = sizes.checkpoint_bytes;
            schedule.checkpoint_age = sizes.checkpoint_age;
            node.fetch_max_bytes = sizes.fetch_max_bytes;
            node.fetch_session_slots = sizes.fetch_session_slots;
            node.producer_id_block = sizes.producer_id_block;
            node.coordinator.tombstone_batch_bytes = sizes.tombstone_batch_bytes;
            node.coordinator.transaction_log_partitions = sizes.transaction_log_partitions;
            node.coordinator.offsets_partitions = sizes.offsets_partitions;
        }
        // A compaction is then slow enough for checkpoints and retention to run between its steps.
        if swarm.threads.stall {
            schedule.tick = Duration::ZERO;
        }
        if let Some(expiry) = swarm.expiry {
            node.set_expiry_interval(CHECK_INTERVAL);
            node.coordinator.transactional_id_expiration_ms = expiry.transactional_id_ms;
            if !expiry.retains_ids {
                node.coordinator.expired_id_bytes = 0;
            }
            node.group.offsets_retention_ms = expiry.offsets_ms;
            node.partition.producer_id_expiration_ms = expiry.producer_ms;
            storage.producer_expiration_ms = expiry.producer_ms;
        }
        Self {
            node,
            storage,
            schedule,
            swarm: swarm.clone(),
        }
    }

    pub(crate) fn apply_to(&self, background: &mut Background) {
        background.set_bounds(self.swarm.bounds());
        if let Some(sizes) = self.swarm.sizes {
            background.set_dedupe_buffer_bytes(sizes.dedupe_buffer_bytes);
        }
        if self.swarm.expiry.is_some() {
            background.set_producer_expiry_interval(CHECK_INTERVAL);
        }
    }
}
