//! Two instances of one transactional ID, and delayed epoch bumps.

use super::RuleSet::*;
use super::{Build, Entry, Profile};
use crate::actors::producer::Workload;
use crate::protocol::fault::Fault;
use crate::protocol::property_id::Id::*;
use crate::scenario::Scenario;

pub(super) const ZOMBIE: Entry = Entry {
    name: "zombie",
    description: "Two instances of one transactional ID that start at any time and run to the end, with a timeout.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0, 1], 1);
        Scenario::plain(vec![p.clone(), p], 2)
            .fault(Fault::Timer, 1)
            .eager()
    }),
};

pub(super) const EXPIRED_ID: Entry = Entry {
    name: "expired-id",
    description: "A transactional ID expires between two instances, and the older one resumes.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0], 2);
        Scenario::plain(vec![p.clone(), p], 1)
            .fault(Fault::IdExpiry, 1)
            .eager()
    }),
};

pub(super) const BUMP_RETRY: Entry = Entry {
    name: "bump-retry",
    description: "A producer bumps its epoch after a batch expires, during a coordinator failover.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S7]), (Tv2, &[S7])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2)], 1)
            .fault(Fault::GiveUp, 1)
            .fault(Fault::Election, 1)
            .eager()
    }),
};

pub(super) const UPGRADE_RETRY: Entry = Entry {
    name: "upgrade-retry",
    description: "A producer bumps its epoch to switch to transaction.version 2, during a coordinator failover.",
    profile: Profile::Default,
    runs: &[(Upgrade, &[S7])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2)], 1)
            .fault(Fault::Election, 1)
            .eager()
    }),
};

pub(super) const LATE_BUMP: Entry = Entry {
    name: "late-bump",
    description: "An older instance's batch expires, and its epoch bump arrives after a newer instance has begun a transaction.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S7]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(
            vec![Workload::sending(&[0], 2), Workload::sending(&[0], 1)],
            1,
        )
        .fault(Fault::GiveUp, 1)
        .eager()
    }),
};
