//! Scenarios with a [named client](Client), whose application aborts without a flush.

use super::RuleSet::Tv1;
use super::{Build, Entry, Profile};
use crate::actors::producer::Workload;
use crate::protocol::fault::Fault;
use crate::protocol::property_id::Id::*;
use crate::rules::Client;
use crate::scenario::Scenario;
use crate::scenario::entry::Producers;

fn two_transactions() -> Scenario {
    Scenario::plain(vec![Workload::sending(&[0], 2)], 1)
}

pub(super) const LIBRDKAFKA_LOST_RESPONSE: Entry = Entry {
    name: "librdkafka-lost-response",
    description: "TV1: librdkafka aborts while a batch whose response was lost awaits its retry.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S1])],
    build: Build::With(
        |_| two_transactions().fault(Fault::GiveUp, 1),
        Producers::using(Client::Librdkafka).without_late_writes(),
    ),
};

pub(super) const LIBRDKAFKA_LATE_WRITE: Entry = Entry {
    name: "librdkafka-late-write",
    description: "TV1: librdkafka aborts while a batch is delayed on a connection that it has closed.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S1, S2, S4])],
    build: Build::With(
        |_| two_transactions().fault(Fault::GiveUp, 1),
        Producers::using(Client::Librdkafka),
    ),
};

pub(super) const LIBRDKAFKA_EARLY_ABORT: Entry = Entry {
    name: "librdkafka-early-abort",
    description: "TV1: librdkafka aborts before the coordinator has added the transaction's first partition.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S7])],
    build: Build::With(
        |_| two_transactions().sending_retriable_errors(),
        Producers::using(Client::Librdkafka),
    ),
};

pub(super) const JAVA_ABORT: Entry = Entry {
    name: "java-abort",
    description: "TV1: a batch of the Java producer expires while the application aborts.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S1, S7])],
    build: Build::With(
        |_| {
            two_transactions()
                .fault(Fault::GiveUp, 1)
                .fault(Fault::ResendBatch, 1)
        },
        Producers::using(Client::Java).without_late_writes(),
    ),
};
