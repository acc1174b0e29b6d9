//! Scenarios with a fault inside a broker, which [varies](Fault::is_variation) another step.

use super::RuleSet::*;
use super::{Build, Entry, Profile};
use crate::actors::producer::Workload;
use crate::protocol::fault::Fault;
use crate::protocol::property_id::Id::*;
use crate::protocol::types::ProducerIndex;
use crate::scenario::Scenario;

pub(super) const UNCOMMITTED_LOAD: Entry = Entry {
    name: "uncommitted-load",
    description: "A new coordinator loads a decision above the high watermark, and a second election truncates it.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S1, S3, S7, L1, L2]), (Tv2, &[S1, S3, S7, L1])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0, 1], 1)], 2)
            .fault(Fault::Election, 2)
            .fault(Fault::Timer, 1)
            .fault(Fault::UnreplicatedTail, 1)
            .eager()
    }),
};

pub(super) const UNCOMMITTED_ADD: Entry = Entry {
    name: "uncommitted-add",
    description: "A new coordinator verifies a write with a record that a second election truncates, and another instance takes over.",
    profile: Profile::Default,
    runs: &[(Tv2, &[S1, S2, S4, S5, S7, L1])],
    build: Build::Coded(|_| {
        let first = Workload::sending(&[0], 1);
        let second = Workload {
            starts_after_crash_of: Some(ProducerIndex(0)),
            ..first.clone()
        };
        Scenario::plain(vec![first, second], 1)
            .fault(Fault::Election, 2)
            .fault(Fault::ProducerCrash, 1)
            .fault(Fault::UnreplicatedTail, 1)
            .eager()
    }),
};

pub(super) const PAUSED_TIMEOUT: Entry = Entry {
    name: "paused-timeout",
    description: "The timer pauses while it aborts a transaction, and the producer carries on.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S7, L1, L2, L4, S15]), (Tv2, &[S7, S15])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2)], 1)
            .fault(Fault::Timer, 1)
            .fault(Fault::PausedHandler, 1)
            .eager()
    }),
};

pub(super) const PAUSED_FENCE: Entry = Entry {
    name: "paused-fence",
    description: "InitProducerId pauses while it fences an older instance, which carries on.",
    profile: Profile::Default,
    runs: &[(Tv1, &[L1, L2, L4, S15]), (Tv2, &[S15])],
    build: Build::Coded(|_| {
        Scenario::plain(
            vec![Workload::sending(&[0], 2), Workload::sending(&[0], 1)],
            1,
        )
        .fault(Fault::PausedHandler, 1)
        .eager()
    }),
};

pub(super) const LOST_FENCE: Entry = Entry {
    name: "lost-fence",
    description: "TV1: a paused timer aborts the next transaction without an epoch bump, and a restart sends its markers.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S1, S3, S7, L1, L2, L4, S15])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0, 1], 2)], 2)
            .fault(Fault::Timer, 1)
            .fault(Fault::CoordinatorCrash, 1)
            .fault(Fault::PausedHandler, 1)
            .eager()
    }),
};

pub(super) const LATE_CALLBACK: Entry = Entry {
    name: "late-callback",
    description: "A callback or load of one coordinator epoch runs in the next.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S9, L1, L2, L4, S15]), (Tv2, &[S9, L1, L2, L4, S15])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 1)], 1)
            .fault(Fault::Election, 1)
            .fault(Fault::IdExpiry, 1)
            .fault(Fault::LateCallback, 1)
    }),
};

pub(super) const LATE_LOAD: Entry = Entry {
    name: "late-load",
    description: "A load or callback of one coordinator epoch ends after two elections.",
    profile: Profile::Default,
    runs: &[(Tv2, &[L2])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 1)], 1)
            .fault(Fault::Election, 2)
            .fault(Fault::LateCallback, 1)
            .eager()
    }),
};

pub(super) const OFFSETS_FAIL_OVER: Entry = Entry {
    name: "offsets-fail-over",
    description: "A member processes two inputs while the group coordinator moves.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S6]), (Tv2, &[S6])],
    build: Build::Coded(|_| {
        let member = Workload {
            transactions: 2,
            ..Workload::processing(0, 2)
        };
        Scenario::plain(vec![member], 1)
            .replica_behind()
            .fault(Fault::OffsetsFailOver, 1)
            .eager()
    }),
};

pub(super) const UNEXPECTED_ERROR: Entry = Entry {
    name: "unexpected-error",
    description: "An append times out after it was written, or an append, a marker or a load fails with a rare error.",
    profile: Profile::Default,
    runs: &[
        (Tv1, &[S1, S7, S9, S12, L1, L2, L4, S15]),
        (Tv2, &[S1, S7, S9, S12, L1, L2, L4, S15]),
    ],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0, 1], 1)], 2)
            .fault(Fault::Timer, 1)
            .fault(Fault::CoordinatorCrash, 1)
            .fault(Fault::UnexpectedError, 1)
            .eager()
    }),
};
