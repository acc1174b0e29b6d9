//! Coordinator elections, and the mapping of IDs to log partitions.

use fencepost_client::InitProducerId;

use super::{Case, fencepost_case};
use crate::suite::context::{Abort, Commit};
use crate::suite::loopback::FaultCommand;
use crate::suite::steps::{
    broker, compare, coordinator, group, partition, setup, unclean_election,
    unmodelled::{self, Api},
};

const COORDINATOR_APIS: [Api; 5] = [
    Api::Init,
    Api::Add,
    Api::AddOffsets,
    Api::End,
    Api::Describe,
];

pub(super) const CASES: &[Case] = &[
    fencepost_case(
        "lead/01",
        "stale-leadership-changes",
        "KAFKA-9307, KAFKA-15468: an election at the same epoch reloads nothing, and an older one is stale",
        "A coordinator ignores leadership changes at its own or an older epoch, and resigns at a newer one.",
        |s| {
            group::offset_commit(s, 3)?;
            setup::ongoing(s, 1)?;
            s.faults.apply(FaultCommand::ElectAgain)?;
            compare::transaction(s)?;
            partition::produce(s, 11, s.me(), 1)?;
            group::fetch_offset(s, true)?;
            s.faults.apply(FaultCommand::ResignLate)?;
            compare::transaction(s)?;
            s.faults.apply(FaultCommand::Resign)?;
            for api in COORDINATOR_APIS {
                unmodelled::expect_error(s, api, "NOT_COORDINATOR")?;
            }
            broker::restart(s, false)?;
            compare::transaction(s)?;
            coordinator::end(s, 4, s.me(), Commit)?;
            setup::settle(s)?;
            compare::all(s)
        },
    ),
    fencepost_case(
        "lead/02",
        "coordinator-loading",
        "KIP-98, KIP-890: errors of a loading coordinator",
        "A loading coordinator rejects all requests, and partition leaders map that to an error that clients handle.",
        |s| {
            setup::empty(s, 1)?;
            s.faults.apply(FaultCommand::Unload)?;
            // A load for the previous epoch is ignored.
            s.faults.apply(FaultCommand::LoadLate)?;
            for api in COORDINATOR_APIS {
                unmodelled::expect_error(s, api, "COORDINATOR_LOAD_IN_PROGRESS")?;
            }
            unmodelled::expect_error(s, Api::Stage(1), "COORDINATOR_NOT_AVAILABLE")?;
            unmodelled::expect_error(s, Api::Stage(2), "COORDINATOR_LOAD_IN_PROGRESS")?;
            unmodelled::expect_error(s, Api::Stage(4), "COORDINATOR_LOAD_IN_PROGRESS")?;
            unmodelled::expect_error(s, Api::Produce, "NOT_ENOUGH_REPLICAS")?;
            s.faults.apply(FaultCommand::LetGo)?;
            compare::transaction(s)?;
            compare::all(s)
        },
    ),
    fencepost_case(
        "lead/03",
        "coordinator-of-some-log-partitions",
        "KIP-98: a transactional ID's hash selects its log partition",
        "A broker coordinates only the transactional IDs of the log partitions that it leads.",
        |s| {
            s.faults.apply(FaultCommand::ResignOne(0))?;
            // The hash of the first is -2147483648, whose absolute value counts as 0; that of the second is 97.
            for (id, allowed) in [("polygenelubricants", "NOT_COORDINATOR"), ("a", "NONE")] {
                coordinator::init_rejected(
                    s,
                    InitProducerId::plain(id),
                    &[allowed],
                    "Utils.abs(hashCode) % 2",
                )?;
            }
            broker::restart(s, false)
        },
    ),
    fencepost_case(
        "lead/04",
        "a-follower-takes-over",
        "Kafka's replication: followers replay the leader's log",
        "A promoted follower has the producer state, open and aborted transactions, and offsets.",
        |s| {
            setup::complete(s, 1, Abort, 4)?;
            coordinator::init(s)?;
            setup::begin(s)?;
            partition::produce(s, 11, s.me(), 1)?;
            coordinator::add_offsets(s, 3, s.me())?;
            group::txn_offset_commit(s, 3, s.me(), 7)?;
            s.producers.switch();
            setup::ongoing(s, 0)?;
            coordinator::end(s, 4, s.me(), Abort)?;
            setup::settle(s)?;
            s.producers.switch();
            for _ in 0..2 {
                broker::fail_over(s)?;
                compare::all(s)?;
                s.topics.select(0);
                partition::produce(s, 11, s.me(), 1)?;
                group::fetch_offset(s, true)?;
            }
            partition::produce(s, 11, s.me(), 2)?;
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            setup::settle(s)?;
            broker::fail_over(s)?;
            group::fetch_offset(s, true)?;
            compare::all(s)
        },
    ),
    fencepost_case(
        "lead/05",
        "an-unclean-election",
        "unclean.leader.election.enable",
        "After an unclean election, sequences continue from the new log end, and a transaction that lost its marker is open.",
        |s| {
            setup::ongoing(s, 1)?;
            partition::produce(s, 11, s.me(), 1)?;
            partition::produce(s, 11, s.me(), 2)?;
            s.faults.apply(FaultCommand::Lose(2))?;
            unclean_election::expect_state(
                s,
                "[epoch 1 sequence 0 open 0] end 1 stable 0 aborted 0",
            )?;
            unclean_election::produce_again(s, 3, "OUT_OF_ORDER_SEQUENCE_NUMBER at -1")?;
            unclean_election::produce_again(s, 1, "NONE at 1")?;
            unclean_election::expect_state(
                s,
                "[epoch 1 sequence 1 open 0] end 2 stable 0 aborted 0",
            )?;
            coordinator::end(s, 4, s.me(), Abort)?;
            setup::settle(s)?;
            unclean_election::expect_state(
                s,
                "[epoch 1 sequence 1 open -1] end 3 stable 3 aborted 1",
            )?;
            s.faults.apply(FaultCommand::Lose(1))?;
            unclean_election::expect_state(
                s,
                "[epoch 1 sequence 1 open 0] end 2 stable 0 aborted 0",
            )?;
            s.faults.apply(FaultCommand::Lose(1))?;
            unclean_election::expect_state(
                s,
                "[epoch 1 sequence 0 open 0] end 1 stable 0 aborted 0",
            )
        },
    ),
];
