//! Consumers and partition storage.

use super::RuleSet::*;
use super::{Build, Entry, Profile};
use crate::actors::producer::Workload;
use crate::protocol::fault::Fault;
use crate::protocol::property_id::Id::*;
use crate::protocol::types::IsolationLevel;
use crate::scenario::Scenario;

pub(super) const READER: Entry = Entry {
    name: "reader",
    description: "A read_committed and a read_uncommitted consumer fetch in steps while the high watermark lags.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2)], 1)
            .consumer(IsolationLevel::ReadCommitted)
            .consumer(IsolationLevel::ReadUncommitted)
            .replica_behind()
            .eager()
    }),
};

pub(super) const READER_ONCE: Entry = Entry {
    name: "reader-once",
    description: "A read_committed consumer fetches in steps while one transaction ends and the producer state lags the log.",
    profile: Profile::Named,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 1)], 1)
            .consumer(IsolationLevel::ReadCommitted)
            .replica_behind()
            .apply_lag()
            .fault(Fault::FailOver, 1)
            .eager()
    }),
};

pub(super) const READER_FAIL_OVER: Entry = Entry {
    name: "reader-fail-over",
    description: "Consumers fetch across a partition failover while the producer state lags the log.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2)], 1)
            .consumer(IsolationLevel::ReadCommitted)
            .consumer(IsolationLevel::ReadUncommitted)
            .replica_behind()
            .apply_lag()
            .fault(Fault::FailOver, 1)
            .eager()
    }),
};

pub(super) const STORAGE: Entry = Entry {
    name: "storage",
    description: "Partition failover, restart and snapshot, with the high watermark behind the log end.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2)], 1)
            .replica_behind()
            .fault(Fault::FailOver, 1)
            .fault(Fault::Restart, 1)
            .fault(Fault::Snapshot, 1)
            .eager()
    }),
};

pub(super) const COMPACTION: Entry = Entry {
    name: "compaction",
    description: "The cleaner removes an aborted transaction, and the broker restarts.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2)], 1)
            .with_follower()
            .fault(Fault::Compaction, 2)
            .fault(Fault::Restart, 1)
            .eager()
    }),
};

pub(super) const COMPACTION_REPLICA: Entry = Entry {
    name: "compaction-replica",
    description: "The cleaner runs while a replica is offline. The replica then catches up and becomes the leader.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S2, S4, S10, L1]), (Tv2, &[S2, S4, S10, L1])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2)], 1)
            .with_follower()
            .fault(Fault::Compaction, 2)
            .fault(Fault::Promotion, 1)
            .eager()
    }),
};
