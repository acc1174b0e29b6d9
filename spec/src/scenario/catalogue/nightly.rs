//! Larger mixes, searched with `--profile nightly`.

use super::RuleSet::*;
use super::{Build, Entry, Profile};
use crate::actors::producer::Workload;
use crate::protocol::fault::Fault;
use crate::protocol::property_id::Id::*;
use crate::scenario::Scenario;

pub(super) const MIX_TIMER: Entry = Entry {
    name: "mix-timer",
    description: "Two instances of one transactional ID, a retried request, a timeout, and a coordinator failover.",
    profile: Profile::Nightly,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0], 1);
        Scenario::plain(vec![p.clone(), p], 1)
            .fault(Fault::ResendRequest, 1)
            .fault(Fault::Timer, 1)
            .fault(Fault::Election, 1)
            .eager()
    }),
};

pub(super) const MIX_TWO_PARTITIONS: Entry = Entry {
    name: "mix-two-partitions",
    description: "Two instances of one transactional ID, two partitions, a retried request, and a coordinator failover.",
    profile: Profile::Nightly,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0, 1], 1);
        Scenario::plain(vec![p.clone(), p], 2)
            .fault(Fault::ResendRequest, 1)
            .fault(Fault::Election, 1)
            .eager()
    }),
};

pub(super) const MIX_EVERYTHING: Entry = Entry {
    name: "mix-everything",
    description: "Two instances of one transactional ID, two partitions, a retried request, a timeout, and a coordinator failover.",
    profile: Profile::Nightly,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0, 1], 1);
        Scenario::plain(vec![p.clone(), p], 2)
            .fault(Fault::ResendRequest, 1)
            .fault(Fault::Timer, 1)
            .fault(Fault::Election, 1)
            .eager()
    }),
};

pub(super) const MIX_TWO_TRANSACTIONS: Entry = Entry {
    name: "mix-two-transactions",
    description: "Two instances of one transactional ID, two transactions each, a retried request, a timeout, and a coordinator failover.",
    profile: Profile::Nightly,
    runs: &[(Tv2, &[])],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0], 2);
        Scenario::plain(vec![p.clone(), p], 1)
            .fault(Fault::ResendRequest, 1)
            .fault(Fault::Timer, 1)
            .fault(Fault::Election, 1)
            .eager()
    }),
};

pub(super) const THREE_INSTANCES_ELECTION: Entry = Entry {
    name: "three-instances-election",
    description: "Three instances of one transactional ID, and a coordinator failover.",
    profile: Profile::Nightly,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0], 1);
        Scenario::plain(vec![p.clone(), p.clone(), p], 1)
            .fault(Fault::Election, 1)
            .eager()
    }),
};

pub(super) const THREE_INSTANCES: Entry = Entry {
    name: "three-instances",
    description: "Three instances of one transactional ID on two partitions, with a timeout.",
    profile: Profile::Nightly,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0, 1], 1);
        Scenario::plain(vec![p.clone(), p.clone(), p], 2)
            .fault(Fault::Timer, 1)
            .eager()
    }),
};

pub(super) const ELECTION_TWO_TRANSACTIONS: Entry = Entry {
    name: "election-two-transactions",
    description: "Two instances of one transactional ID, two transactions each on two partitions, and a coordinator failover.",
    profile: Profile::Nightly,
    runs: &[(Tv1, &[S7]), (Tv2, &[])],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0, 1], 2);
        Scenario::plain(vec![p.clone(), p], 2)
            .fault(Fault::Election, 1)
            .eager()
    }),
};
