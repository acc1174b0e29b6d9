//! Scenarios with `transaction.partition.verification.enable=false`, in which only the partition's own checks fence a producer.

use super::RuleSet::*;
use super::{Build, Entry, Profile};
use crate::actors::producer::Workload;
use crate::protocol::fault::Fault;
use crate::scenario::Scenario;

pub(super) const ZOMBIE: Entry = Entry {
    name: "zombie-unverified",
    description: "Without verification, two instances of one transactional ID each write a record and an offset.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0], 1).with_offset();
        Scenario::plain(vec![p.clone(), p], 1).unverified().eager()
    }),
};

pub(super) const TIMER: Entry = Entry {
    name: "timer-unverified",
    description: "Without verification, a transaction with a record and an offset times out, and a marker is duplicated.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 1).with_offset()], 1)
            .fault(Fault::Timer, 1)
            .fault(Fault::ResendMarker, 1)
            .unverified()
    }),
};
