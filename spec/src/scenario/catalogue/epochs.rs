//! Epoch exhaustion and two-phase commit.

use super::RuleSet::*;
use super::{Build, Entry, Profile};
use crate::actors::producer::Workload;
use crate::protocol::fault::Fault;
use crate::protocol::property_id::Id::*;
use crate::protocol::types::{Identity, ProducerEpoch, ProducerId};
use crate::scenario::Scenario;
use crate::scenario::seed::Seed;

pub(super) const EXHAUSTION: Entry = Entry {
    name: "exhaustion",
    description: "Two instances of one transactional ID start at epoch 32764, with a timeout, so the epoch overflows and NextProducerId takes over.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0], 2);
        Scenario::plain(vec![p.clone(), p], 1)
            .from(Seed::Logged {
                identity: Identity::new(ProducerId(42), ProducerEpoch(32764)),
                next: ProducerId(73),
            })
            .fault(Fault::Timer, 1)
            .eager()
    }),
};

pub(super) const ROTATION: Entry = Entry {
    name: "rotation",
    description: "One producer at the last epoch retries InitProducerId and EndTxn. After the overflow, PrevProducerId identifies a retry.",
    profile: Profile::Default,
    runs: &[(Tv1, &[S2, S4, S7]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2)], 1)
            .from(Seed::LAST_EPOCH)
            .fault(Fault::ResendRequest, 1)
    }),
};

pub(super) const ROTATION_RESTART: Entry = Entry {
    name: "rotation-restart",
    description: "The coordinator restarts twice during an epoch overflow, and must load PrevProducerId and NextProducerId from the log.",
    profile: Profile::Named,
    runs: &[(Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 1)], 1)
            .from(Seed::LAST_EPOCH)
            .fault(Fault::CoordinatorCrash, 2)
            .eager()
    }),
};

pub(super) const ROTATION_DELETED_TOPIC: Entry = Entry {
    name: "rotation-deleted-topic",
    description: "A topic is deleted while a transaction at the last epoch completes, so the next one, under a new producer ID, is aborted empty.",
    profile: Profile::Named,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(vec![Workload::sending(&[0], 2)], 1)
            .from(Seed::LAST_EPOCH)
            .fault(Fault::TopicDeletion, 1)
    }),
};

pub(super) const TWO_PHASE: Entry = Entry {
    name: "two-phase",
    description: "An external transaction manager decides a crashed instance's prepared transaction, and the next instance completes it.",
    profile: Profile::Default,
    runs: &[(Tv2, &[S7])],
    build: Build::Coded(|_| {
        Scenario::plain(
            vec![
                Workload::sending(&[0, 1], 1).two_phase(),
                Workload::sending(&[0], 1).taking_over(0, 0),
            ],
            2,
        )
        .fault(Fault::ProducerCrash, 1)
        .fault(Fault::Timer, 1)
        .fault(Fault::ResendRequest, 1)
        .eager()
    }),
};

pub(super) const TWO_PHASE_ROTATION: Entry = Entry {
    name: "two-phase-rotation",
    description: "A two-phase transaction at the last epoch; two instances crash before the third completes it under NextProducerId.",
    profile: Profile::Default,
    runs: &[(Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(
            vec![
                Workload::sending(&[0], 1).two_phase(),
                Workload::sending(&[], 0).taking_over(0, 0),
                Workload::sending(&[], 0).taking_over(0, 1),
            ],
            1,
        )
        .from(Seed::LAST_EPOCH)
        .fault(Fault::ProducerCrash, 2)
        .fault(Fault::Timer, 1)
        .eager()
    }),
};

pub(super) const TWO_PHASE_DOUBLE_OVERFLOW: Entry = Entry {
    name: "two-phase-double-overflow",
    description: "Takeovers have exhausted the client's epoch too, so one EndTxn involves three producer IDs: ProducerId, PrevProducerId and NextProducerId.",
    profile: Profile::Default,
    runs: &[(Tv2, &[])],
    build: Build::Coded(|_| {
        Scenario::plain(
            vec![
                Workload::sending(&[0], 1).two_phase(),
                Workload::sending(&[], 0).taking_over(0, 0),
                Workload::sending(&[], 0).taking_over(0, 1),
            ],
            1,
        )
        .from(Seed::TakenOver {
            ongoing: Identity::new(ProducerId(42), ProducerEpoch(32766)),
            client: Identity::new(ProducerId(73), ProducerEpoch(32765)),
            next: ProducerId(85),
        })
        .fault(Fault::ProducerCrash, 1)
        .fault(Fault::ResendRequest, 1)
        .eager()
    }),
};

pub(super) const FAILED_FENCE: Entry = Entry {
    name: "failed-fence",
    description: "Fencing appends fail repeatedly near the last epoch.",
    profile: Profile::Default,
    runs: &[(Tv1, &[]), (Tv2, &[])],
    build: Build::Coded(|_| {
        let p = Workload::sending(&[0], 1);
        Scenario::plain(vec![p.clone(), p], 1)
            .from(Seed::Logged {
                identity: Identity::new(ProducerId(42), ProducerEpoch(32762)),
                next: ProducerId(73),
            })
            .fault(Fault::FailedAppend, 3)
            .eager()
    }),
};
