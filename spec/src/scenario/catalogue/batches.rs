//! Late, pipelined and idempotent batches, and batches during an upgrade.

use super::RuleSet::*;
use super::{Build, Entry, Profile};
use crate::actors::producer::Workload;
use crate::protocol::fault::Fault;
use crate::protocol::property_id::Id::*;
use crate::scenario::Scenario;
use crate::scenario::seed::Seed;

pub(super) const LATE: Entry = Entry {
    name: "late",
    description: "A batch expires at the producer but arrives after the abort or during the next transaction.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0, 1], 2)], 2)
            .fault(Fault::GiveUp, 1)
            .fault(Fault::Timer, 1)
    }),
};

pub(super) const UPGRADE: Entry = Entry {
    name: "upgrade",
    description: "The finalized transaction.version is raised between or inside transactions.",
    profile: Profile::Default,
    runs: &[(Upgrade, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 3)], 1).fault(Fault::Timer, 1)
    }),
};

pub(super) const PIPELINE: Entry = Entry {
    name: "pipeline",
    description: "Several batches are in flight, one is retried, and a verification fails.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S7]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0, 0], 2).in_flight(2)], 1)
            .fault(Fault::ResendBatch, 1)
            .fault(Fault::FailedVerification, 1)
            .eager()
    }),
};

pub(super) const IDEMPOTENT: Entry = Entry {
    name: "idempotent",
    description: "An idempotent producer has several batches in flight to two partitions, one expires and one is retried.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S6]), (Tv2, &[S6])],
    build: Build::Coded(|_| expiring_batch().fault(Fault::ResendBatch, 1)),
};

pub(super) const IDEMPOTENT_EXPIRY: Entry = Entry {
    name: "idempotent-expiry",
    description: "An idempotent producer has several batches in flight to two partitions, and one expires.",
    profile: Profile::Named,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| expiring_batch()),
};

fn expiring_batch() -> Scenario {
    let producer = Workload::sending(&[0, 1, 0, 1, 0], 1).in_flight(3);
    Scenario::plain(vec![producer.idempotent()], 2).fault(Fault::GiveUp, 1)
}

pub(super) const HANGING: Entry = Entry {
    name: "hanging",
    description: "TV1 without verification: a late Produce opens a hanging transaction (KAFKA-12671).",
    profile: Profile::Default,
    runs: &[(Tv1, &[L1])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 1)], 1)
            .fault(Fault::GiveUp, 1)
            .unverified()
    }),
};

pub(super) const SEQUENCE_WRAP: Entry = Entry {
    name: "sequence-wrap",
    description: "A producer's sequence wraps from 2147483647 to 0.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(
            vec![Workload::sending(&[0, 0, 0], 1).in_flight(3).idempotent()],
            1,
        )
        .from(Seed::LAST_SEQUENCE)
        .fault(Fault::ResendBatch, 1)
    }),
};

pub(super) const IDEMPOTENT_WINDOW: Entry = Entry {
    name: "idempotent-window",
    description: "A batch is retried among seven, which is more than a partition remembers, and the broker restarts.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0; 7], 1).idempotent()], 1)
            .fault(Fault::ResendBatch, 1)
            .fault(Fault::Restart, 1)
    }),
};

pub(super) const PIPELINE_VERIFICATION: Entry = Entry {
    name: "pipeline-verification",
    description: "Several batches are in flight, and a verification fails.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0, 0], 2).in_flight(2)], 1)
            .fault(Fault::FailedVerification, 1)
            .eager()
    }),
};
