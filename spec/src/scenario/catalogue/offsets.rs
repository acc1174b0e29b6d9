//! Transactional offset commits and their group.

use super::RuleSet::*;
use super::{Build, Entry, Profile};
use crate::actors::producer::{Item, Workload};
use crate::protocol::fault::Fault;
use crate::protocol::message::RequestKind;
use crate::protocol::property_id::Id::*;
use crate::scenario::Scenario;

pub(super) const OFFSETS: Entry = Entry {
    name: "offsets",
    description: "Two transactions each send a record and an offset, and TxnOffsetCommit is retried.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S1, S2, S3, S4]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2).with_offset()], 1)
            .fault(Fault::ResendRequest, 1)
            .fault(Fault::Timer, 1)
            .fault(Fault::OffsetExpiry, 1)
            .resending_only(RequestKind::TxnOffsetCommit)
    }),
};

pub(super) const REBALANCE: Entry = Entry {
    name: "rebalance",
    description: "Two members with separate transactional IDs process one input record across a rebalance.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(
            vec![Workload::processing(0, 1), Workload::processing(1, 1)],
            1,
        )
        .fault(Fault::Rebalance, 1)
        .eager()
    }),
};

pub(super) const INPUTS: Entry = Entry {
    name: "inputs",
    description: "A member processes two inputs; after each transaction it reads the committed offset again.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        let member = Workload {
            transactions: 3,
            ..Workload::processing(0, 2)
        };
        Scenario::plain(vec![member], 1)
            .fault(Fault::GiveUp, 1)
            .fault(Fault::Timer, 1)
            .eager()
    }),
};

pub(super) const INPUTS_CONTINUE: Entry = Entry {
    name: "inputs-continue",
    description: "A member continues from its own position after a commit and rewinds after an abort, while a rebalance moves the input.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        let [mut first, mut second] = [0, 1].map(|id| Workload::processing(id, 2));
        first.items.push(Item::FetchOffset);
        (first.transactions, second.transactions) = (2, 1);
        Scenario::plain(vec![first, second], 1)
            .fault(Fault::Rebalance, 1)
            .eager()
    }),
};

pub(super) const INPUTS_READ_ON: Entry = Entry {
    name: "inputs-read-on",
    description: "A member does not rewind after an abort, so it skips an input record.",
    profile: Profile::Named,
    runs: &[(Tv1, &[S6]), (Tv2, &[S6])],
    build: Build::Coded(|_| {
        let member = Workload {
            transactions: 3,
            inputs: 2,
            ..Workload::sending(&[0], 1).with_offset()
        };
        Scenario::plain(vec![member], 1).eager()
    }),
};

pub(super) const MEMBER_EXPIRY: Entry = Entry {
    name: "member-expiry",
    description: "A member's session expires during processing, and another member takes over.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(
            vec![Workload::processing(0, 1), Workload::processing(1, 1)],
            1,
        )
        .fault(Fault::MemberExpiry, 1)
        .eager()
    }),
};

pub(super) const STATIC_MEMBER: Entry = Entry {
    name: "static-member",
    description: "A static member replaces another that is still processing.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(
            vec![Workload::processing(0, 1), Workload::processing(1, 1)],
            1,
        )
        .fault(Fault::StaticReplacement, 1)
        .fault(Fault::Rebalance, 1)
        .eager()
    }),
};

pub(super) const OFFSETS_RESTART: Entry = Entry {
    name: "offsets-restart",
    description: "The broker of the offsets partition restarts while two members process one input through a rebalance.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(
            vec![Workload::processing(0, 1), Workload::processing(1, 1)],
            1,
        )
        .fault(Fault::Rebalance, 1)
        .fault(Fault::Restart, 1)
        .eager()
    }),
};

pub(super) const OFFSETS_LATE: Entry = Entry {
    name: "offsets-late",
    description: "A TxnOffsetCommit times out at the producer and arrives late, or its transaction times out.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2).with_offset()], 1)
            .fault(Fault::GiveUp, 1)
            .fault(Fault::Timer, 1)
    }),
};

pub(super) const OFFSETS_ONLY: Entry = Entry {
    name: "offsets-only",
    description: "A transaction that contains only an offset.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[], 2).with_offset()], 1)
            .fault(Fault::Election, 1)
            .fault(Fault::OffsetExpiry, 1)
            .eager()
    }),
};

pub(super) const OFFSETS_ELECTION: Entry = Entry {
    name: "offsets-election",
    description: "A transaction with a record and an offset, across a coordinator failover.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 1).with_offset()], 1)
            .fault(Fault::Election, 1)
            .eager()
    }),
};
