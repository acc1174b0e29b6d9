//! Coordinator fail-overs.

use super::RuleSet::*;
use super::{Build, Entry, Profile};
use crate::actors::producer::Workload;
use crate::protocol::fault::Fault;
use crate::protocol::property_id::Id::*;
use crate::scenario::Scenario;

pub(super) const ELECTION: Entry = Entry {
    name: "election",
    description: "Two instances of one transactional ID, a coordinator failover, and the old coordinator still alive.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0, 1], 1);
        Scenario::plain(vec![p.clone(), p], 2)
            .fault(Fault::Election, 1)
            .eager()
    }),
};

pub(super) const RE_ELECTION: Entry = Entry {
    name: "re-election",
    description: "One producer, while the coordinator fails over and back, or restarts.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2)], 1)
            .fault(Fault::Election, 2)
            .fault(Fault::CoordinatorCrash, 1)
            .eager()
    }),
};

pub(super) const RE_ELECTION_ONCE: Entry = Entry {
    name: "re-election-once",
    description: "One transaction, while the coordinator fails over and back.",
    profile: Profile::Named,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 1)], 1)
            .fault(Fault::Election, 2)
            .eager()
    }),
};

pub(super) const STALE_COORDINATOR: Entry = Entry {
    name: "stale-coordinator",
    description: "A producer or partition leader contacts the deposed coordinator although its peers know the new one.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S2, S4, S7, L1]), (Tv2, &[S7])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2)], 1)
            .fault(Fault::Election, 1)
            .fault(Fault::GiveUp, 1)
            .stale_routing()
            .eager()
    }),
};

pub(super) const MIX: Entry = Entry {
    name: "mix",
    description: "Two instances of one transactional ID, a retried request, and a coordinator failover.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0], 1);
        Scenario::plain(vec![p.clone(), p], 1)
            .fault(Fault::ResendRequest, 1)
            .fault(Fault::Election, 1)
            .eager()
    }),
};

pub(super) const ABANDONED: Entry = Entry {
    name: "abandoned",
    description: "A producer crashes in a transaction, which must time out despite a coordinator failover and a failed append.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 1).with_offset()], 1)
            .fault(Fault::ProducerCrash, 1)
            .fault(Fault::Election, 1)
            .fault(Fault::FailedAppend, 1)
            .eager()
    }),
};
