//! A node over a single broker's or a sole voter's data directory, with a fixed clock.

use std::sync::Arc;
use std::time::Duration;

use fencepost::types::{Timestamp, TransactionVersion};
use fencepost_broker::node::{Clock, Node, NodeConfig, Unwatched};
use fencepost_broker::test_support::{Fixture, Store};
use fencepost_storage::replica::is_replica;
use fencepost_storage::{Disk, Options, Storage};

use super::voter::SoleVoter;

/// 2026-01-01, when the sample was written. Nothing in it has expired or timed out.
pub(crate) const NOW: Timestamp = Timestamp::from_millis(1_767_225_600_000);

pub(crate) const CLOCK: Clock = Clock {
    now: NOW,
    elapsed: Duration::ZERO,
};

/// Recovers from the disk. `seed` determines the generated IDs.
pub(crate) fn open(disk: Arc<dyn Disk>, options: Options, seed: u64) -> Fixture {
    let (store, ends, recovered): (Box<dyn Store>, _, _) = if is_replica(disk.as_ref()).unwrap() {
        let (voter, state) = SoleVoter::elect(disk, options).unwrap();
        (
            Box::new(voter),
            (state.journal, state.reader),
            state.recovered,
        )
    } else {
        let (storage, recovered) = Storage::open(disk, options).unwrap();
        let store = Box::new((storage.writer, storage.background));
        (store, (storage.journal, storage.reader), recovered)
    };
    let node = Node::open(config(seed), CLOCK, Box::new(Unwatched), ends, recovered).unwrap();
    let mut broker = Fixture::around(node, config(seed), CLOCK, Some(store));
    broker.write();
    broker.defers_writes = true;
    broker
}

pub(crate) fn config(seed: u64) -> NodeConfig {
    let mut config = NodeConfig::new(("localhost".into(), 9092), TransactionVersion::V2);
    config.seed = seed;
    // DescribeConfigs reports a group config only if the broker has a default for it.
    config.described = vec![("group.consumer.session.timeout.ms".into(), "45000".into())];
    config.enable_authorizer("User:ANONYMOUS");
    config.coordinator.transaction_log_partitions = 2;
    config.coordinator.offsets_partitions = 2;
    config
}
