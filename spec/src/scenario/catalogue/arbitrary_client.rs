//! An arbitrary client that sends any request with any producer ID and epoch, for coverage and random walks.

use super::RuleSet::*;
use super::{Build, Entry, Profile};
use crate::actors::producer::Workload;
use crate::protocol::fault::Fault;
use crate::protocol::property_id::Id::*;
use crate::protocol::types::{Identity, ProducerEpoch, ProducerId};
use crate::scenario::Scenario;
use crate::scenario::seed::Seed;

pub(super) const ANY_CLIENT: Entry = Entry {
    name: "any-client",
    description: "For coverage: beside one producer, an arbitrary client sends any request with any producer ID and epoch.",
    profile: Profile::Named,
    runs: &[
        (Tv1, &[S1, S2, S3, S4, S7, L1, L2, L3, L4]),
        (Tv2, &[S1, S2, S3, S4, S7, L1, L2, L3, L4]),
    ],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2).with_offset()], 1)
            .fault(Fault::ArbitraryClient, 1)
            .fault(Fault::Timer, 1)
            .fault(Fault::Rebalance, 1)
            .fault(Fault::FailedVerification, 1)
            .sending_retriable_errors()
    }),
};

pub(super) const ANY_CLIENT_LAST_EPOCH: Entry = Entry {
    name: "any-client-last-epoch",
    description: "An arbitrary client beside one producer that starts at epoch 32765.",
    profile: Profile::Named,
    runs: &[
        // S15: InitProducerId throws at the last epoch (defect 14).
        (Tv1, &[S1, S2, S4, S6, S7, L1, L2, L4, S15]),
        (Tv2, &[S1, S2, S4, S6, S7, L1, L2, L4, S15]),
    ],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2)], 1)
            .from(Seed::LAST_EPOCH)
            .fault(Fault::ArbitraryClient, 2)
            .sending_retriable_errors()
            .eager()
    }),
};

pub(super) const ANY_CLIENT_KEPT: Entry = Entry {
    name: "any-client-kept",
    description: "An arbitrary client beside a transaction that was taken over with a new producer ID (KIP-939).",
    profile: Profile::Named,
    runs: &[(Tv2, &[S1, S2, S4, S7, L1, L2, L4])],
    build: Build::Coded(|_| {
        Scenario::plain(
            vec![
                Workload::sending(&[0], 1).two_phase(),
                Workload::sending(&[0], 1).taking_over(0, 0),
            ],
            1,
        )
        .from(Seed::TakenOver {
            ongoing: Identity::new(ProducerId(42), ProducerEpoch(32766)),
            client: Identity::new(ProducerId(73), ProducerEpoch::FIRST),
            next: ProducerId(74),
        })
        .fault(Fault::ArbitraryClient, 1)
        .sending_retriable_errors()
        .eager()
    }),
};

pub(super) const ANY_CLIENT_ELECTION: Entry = Entry {
    name: "any-client-election",
    description: "An arbitrary client during a coordinator failover, including requests to followers and loading coordinators.",
    profile: Profile::Named,
    runs: &[
        (Tv1, &[S1, S2, S3, S4, S7, L1, L2, L4]),
        (Tv2, &[S1, S2, S3, S4, S7, L1, L2, L3]),
    ],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 1).with_offset()], 1)
            .fault(Fault::ArbitraryClient, 1)
            .fault(Fault::Election, 1)
            .sending_retriable_errors()
            .eager()
    }),
};

pub(super) const CROWD: Entry = Entry {
    name: "crowd",
    description: "For random walks only: three producers, arbitrary clients on eight transactional IDs, and many faults.",
    profile: Profile::Named,
    runs: &[
        (Tv1, &[S1, S2, S3, S4, S5, S6, S7, L1, L2, L3, L4]),
        (Tv2, &[S1, S2, S3, S4, S5, S6, S7, L1, L2, L3, L4]),
        (Upgrade, &[S1, S2, S3, S4, S5, S6, S7, L1, L2, L3, L4]),
    ],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0, 1], 3).with_offset();
        let q = Workload::sending(&[1, 0], 3).id(1).in_flight(2);
        Scenario {
            ids: 8,
            ..crowded(Scenario::plain(vec![p.clone(), p, q], 2))
        }
        .sending_retriable_errors()
    }),
};

pub(super) const CROWD_WIDE: Entry = Entry {
    name: "crowd-wide",
    description: "Like crowd, with seven data partitions, lagging high watermarks and immediate responses.",
    profile: Profile::Named,
    runs: &[
        (Tv1, &[S1, S2, S3, S4, S5, S6, S7, L1, L2, L3, L4]),
        (Tv2, &[S1, S2, S3, S4, S5, S6, S7, L1, L2, L3, L4]),
        (Upgrade, &[S1, S2, S3, S4, S5, S6, S7, L1, L2, L3, L4]),
    ],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0, 1, 2], 3);
        let q = Workload::sending(&[1, 2], 3).id(1).in_flight(2);
        Scenario {
            ids: 8,
            ..crowded(Scenario::plain(vec![p.clone(), p, q], 7))
        }
        .fault(Fault::FailOver, 20)
        .replica_behind()
        .eager()
    }),
};

/// The fault budgets of a crowded scenario. None overflows the model's narrow counters.
fn crowded(scenario: Scenario) -> Scenario {
    [
        (Fault::ArbitraryClient, 255),
        (Fault::Election, 120),
        (Fault::CoordinatorCrash, 100),
        (Fault::Timer, 200),
        (Fault::FailedAppend, 100),
        (Fault::FailedVerification, 50),
        (Fault::ResendRequest, 100),
        (Fault::ResendBatch, 20),
        (Fault::ResendMarker, 100),
        (Fault::LoseMarker, 100),
        (Fault::LoseMarkerResponse, 50),
        (Fault::Restart, 100),
        (Fault::Eviction, 50),
        (Fault::IdExpiry, 4),
        (Fault::GiveUp, 3),
        (Fault::ProducerCrash, 1),
    ]
    .into_iter()
    .fold(scenario, |scenario, (fault, n)| scenario.fault(fault, n))
}
