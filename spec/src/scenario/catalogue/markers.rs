//! Markers that are lost, late, rejected or forged.

use super::RuleSet::*;
use super::{Build, Entry, Profile};
use crate::actors::producer::Workload;
use crate::protocol::fault::Fault;
use crate::protocol::property_id::Id::*;
use crate::scenario::Scenario;

pub(super) const MARKERS: Entry = Entry {
    name: "markers",
    description: "Markers are duplicated, lost or unacknowledged during a coordinator failover.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S1, S2, S3, S4, S7]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0, 1], 2)], 2)
            .fault(Fault::ResendMarker, 1)
            .fault(Fault::LoseMarker, 1)
            .fault(Fault::LoseMarkerResponse, 1)
            .fault(Fault::Election, 1)
            .eager()
    }),
};

pub(super) const EVICTION: Entry = Entry {
    name: "eviction",
    description: "A partition expires an idle producer while a new coordinator resends its markers.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2)], 1)
            .fault(Fault::Eviction, 1)
            .fault(Fault::Election, 1)
            .eager()
    }),
};

pub(super) const DELETED_TOPIC: Entry = Entry {
    name: "deleted-topic",
    description: "A topic is deleted during PrepareCommit or PrepareAbort, and a batch for it is retried.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0, 1], 1)], 2)
            .fault(Fault::TopicDeletion, 1)
            .fault(Fault::ResendBatch, 1)
    }),
};

pub(super) const OPERATOR: Entry = Entry {
    name: "operator",
    description: "An operator aborts an open transaction on one partition (KIP-664).",
    profile: Profile::Default,
    runs: &[(Tv1, &[S1, S3]), (Tv2, &[S1, S3])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0, 1], 1)], 2).fault(Fault::OperatorMarker, 1)
    }),
};

pub(super) const MISSED_TEST: Entry = Entry {
    name: "missed-test",
    description: "One producer, with each WriteTxnMarkers response as a separate step.",
    profile: Profile::Named,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0, 1], 1)], 2).fault(Fault::SkippedTest, 1)
    }),
};

pub(super) const LOST_MARKER: Entry = Entry {
    name: "lost-marker",
    description: "WriteTxnMarkers requests or responses are lost in a disconnect.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0, 1], 1)], 2)
            .fault(Fault::LoseMarker, 1)
            .fault(Fault::LoseMarkerResponse, 1)
    }),
};

pub(super) const LEADERLESS: Entry = Entry {
    name: "leaderless",
    description: "A partition has no leader when its marker is to be sent: Kafka 4.4.0 drops the marker (KAFKA-20734).",
    profile: Profile::Default,
    runs: &[(Tv1, &[S1, S2, S4, L1]), (Tv2, &[S1, S2, S4, L1])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2)], 1).fault(Fault::Leaderless, 1)
    }),
};
