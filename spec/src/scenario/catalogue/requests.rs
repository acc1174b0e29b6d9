//! Resent requests, delayed responses and rejections, with one transactional ID and no failover.

use super::RuleSet::*;
use super::{Build, Entry, Profile};
use crate::actors::producer::Workload;
use crate::protocol::fault::Fault;
use crate::protocol::message::RequestKind;
use crate::protocol::property_id::Id::*;
use crate::scenario::Scenario;
use crate::scenario::entry::Producers;

pub(super) const SMOKE: Entry = Entry {
    name: "smoke",
    description: "One producer, two transactions on two partitions, no faults.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| Scenario::plain(vec![Workload::sending(&[0, 1], 2)], 2)),
};

pub(super) const RETRY: Entry = Entry {
    name: "retry",
    description: "One producer retries requests whose originals may still arrive.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S1, S2, S3, S4, S7]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0, 1], 2)], 2).fault(Fault::ResendRequest, 2)
    }),
};

pub(super) const TIMER: Entry = Entry {
    name: "timer",
    description: "One producer retries EndTxn, and a transaction times out.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S1, S2, S3, S7]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0, 1], 2)], 2)
            .fault(Fault::Timer, 1)
            .fault(Fault::ResendRequest, 1)
            .resending_only(RequestKind::EndTxn)
    }),
};

pub(super) const FAILED_APPEND: Entry = Entry {
    name: "failed-append",
    description: "Two instances of one transactional ID while appends to the transaction log fail.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0], 1);
        Scenario::plain(vec![p.clone(), p], 1)
            .fault(Fault::FailedAppend, 2)
            .fault(Fault::Timer, 1)
            .eager()
    }),
};

pub(super) const ANSWERS: Entry = Entry {
    name: "answers",
    description: "Two instances of one transactional ID, with retriable errors returned instead of delaying the request.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0], 1);
        Scenario::plain(vec![p.clone(), p], 1).sending_retriable_errors()
    }),
};

pub(super) const CLOCK: Entry = Entry {
    name: "clock",
    description: "The coordinator's clock steps back.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 1)], 1).fault(Fault::ClockBack, 1)
    }),
};

pub(super) const RETRY_EAGER: Entry = Entry {
    name: "retry-eager",
    description: "One producer retries EndTxn and receives only the response to the retry.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S1, S2, S3, S7]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0, 1], 2)], 2)
            .fault(Fault::ResendRequest, 1)
            .fault(Fault::FailedAppend, 1)
            .resending_only(RequestKind::EndTxn)
            .eager()
    }),
};

pub(super) const RETRY_ONCE: Entry = Entry {
    name: "retry-once",
    description: "One transaction whose EndTxn is retried, across a coordinator failover.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0, 1], 1)], 2)
            .fault(Fault::ResendRequest, 2)
            .fault(Fault::Election, 1)
            .resending_only(RequestKind::EndTxn)
            .eager()
    }),
};

pub(super) const TIMER_ONCE: Entry = Entry {
    name: "timer-once",
    description: "One transaction on one partition that times out.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 1)], 1).fault(Fault::Timer, 1)
    }),
};

pub(super) const SENDER_RACE: Entry = Entry {
    name: "sender-race",
    description: "The producer's sender thread pauses while the application sends a record and ends its transaction.",
    profile: Profile::Default,
    runs: &[(Tv2, &[S1, S2, S4, S7])],
    build: Build::With(
        |_| Scenario::plain(vec![Workload::sending(&[0, 1], 2).in_flight(2)], 2),
        Producers::DEFAULT.with_pausing_sender(),
    ),
};
