//! The settings of a replayed broker: the defaults, but for the number of internal partitions and the layout of the logs.

use fencepost::coordinator::partition_for;
use fencepost::types::TransactionVersion;
use fencepost_broker::Settings;
use fencepost_broker::node::NodeConfig;
use fencepost_storage::{Options, Random};

use super::call::any_of;

/// Room for two or three batches.
const FEW_BATCHES: usize = 350;

/// Where a path's logs are divided. A replayed log has a few batches, so only small sizes make loading it cross the boundaries
/// that a long log has: between segments, between reads, and between the segments and the journal.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LogLayout {
    segment_bytes: Option<usize>,
    /// Chooses the node's internal bounds.
    bounds_seed: Option<u64>,
    /// After this many steps, a checkpoint moves the log so far into segments. The rest stays in the journal.
    pub checkpoint_after: Option<u64>,
    /// Whether the whole log is in segments when a node loads it.
    pub checkpoints_before_load: bool,
}

impl LogLayout {
    /// One seed in five gets the default, which has the production sizes and takes no checkpoint.
    pub(super) fn of(seed: u64) -> Self {
        let random = &mut Random::new(seed);
        if random.chance(20) {
            return Self::default();
        }
        let checkpoints_before_load = random.chance(60);
        Self {
            segment_bytes: any_of(random, &[Some(1), Some(1), Some(FEW_BATCHES), None]),
            bounds_seed: Some(random.number()),
            checkpoint_after: (!checkpoints_before_load).then(|| 3 + random.below(12)),
            checkpoints_before_load,
        }
    }

    pub(super) fn options(self) -> Options {
        let mut options = Options::default();
        if let Some(bytes) = self.segment_bytes {
            options.segment_bytes = bytes as u64;
        }
        options
    }
}

/// The configuration that `fencepost serve` gives its node, with one partition in each internal topic.
pub(super) fn node_config(version: TransactionVersion, layout: LogLayout, seed: u64) -> NodeConfig {
    let mut settings = Settings::default();
    let mut set = |key, value: String| {
        let result = settings.set(key, &value, "replay");
        result.expect("the broker has this setting");
    };
    set("transaction.version", version.level().to_string());
    set("group.initial.rebalance.delay.ms", 0.to_string());
    set("transaction.state.log.num.partitions", 1.to_string());
    set("offsets.topic.num.partitions", 1.to_string());
    if let Some(bytes) = layout.segment_bytes {
        set("transaction.state.log.segment.bytes", bytes.to_string());
        set("offsets.topic.segment.bytes", bytes.to_string());
    }
    let mut config = NodeConfig::of_settings(&settings);
    config.seed = seed;
    if let Some(random) = &mut layout.bounds_seed.map(Random::new) {
        config.set_bounds(|production| {
            any_of(random, &[1, 2, FEW_BATCHES, 2 * FEW_BATCHES, production])
        });
    }
    config
}

/// The fewest partitions of an internal topic with which this key hashes to this shard.
pub(super) fn fewest_partitions(key: &str, shard: usize, shards: usize) -> i32 {
    let fits = |count: &i32| partition_for(key, *count) as usize % shards == shard;
    (1..100).find(fits).expect("one of a few counts fits")
}
