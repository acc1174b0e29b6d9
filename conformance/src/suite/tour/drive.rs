//! Runs one tour step on the broker and the oracle.

use fencepost_spec::types::{TransactionResult, TransactionVersion};

use super::command::{Command, Target};
use crate::suite::context::{Outcome, SendMode, TestContext};
use crate::suite::steps::{
    broker, coordinator, group, membership,
    partition::{self, MarkerForm},
    setup,
};

/// Above `transaction.max.timeout.ms` wherever that can be set.
const TOO_LONG: i32 = i32::MAX;
/// The offset that tours commit.
pub(super) const OFFSET: u8 = 7;

/// Takes a step.
pub(crate) fn drive(s: &mut TestContext, command: Command) -> Outcome {
    match command {
        Command::Init(None) => coordinator::init(s).map(|_| ()),
        Command::Init(Some(expected)) => coordinator::init_expecting(s, expected).map(|_| ()),
        Command::InitIdempotent => coordinator::init_idempotent(s).map(|_| ()),
        Command::InitTooLong => coordinator::init_with_timeout(s, TOO_LONG),
        Command::Add(at) => on_target(s, at, |s| coordinator::add(s, 3, at.who)),
        Command::AddOffsets(who) => coordinator::add_offsets(s, 3, who),
        Command::Verify(at) => on_target(s, at, |s| coordinator::verify(s, 4, at.who)),
        Command::AddByBroker(at) => on_target(s, at, |s| coordinator::add_by_broker(s, 4, at.who)),
        Command::End(version, result, who) => coordinator::end(s, of(version, 4, 5), who, result),
        Command::Produce(version, at, sequence) => on_target(s, at, |s| {
            partition::produce(s, of(version, 11, 12), at.who, sequence)
        }),
        Command::ProducePlain(at, sequence) => {
            on_target(s, at, |s| partition::produce_plain(s, 11, at.who, sequence))
        }
        Command::Stage(version, who, None) => {
            s.topics.select(0);
            group::txn_offset_commit(s, of(version, 4, 5), who, OFFSET)
        }
        Command::Stage(version, who, Some(generation)) => {
            s.topics.select(0);
            group::txn_offset_commit_in(s, of(version, 4, 5), who, OFFSET, generation)
        }
        Command::FetchOffset => {
            // The model's group has one partition's offset.
            s.topics.select(0);
            group::fetch_offset(s, true)
        }
        Command::Marker(version, result, at, epoch) => send_marker(s, version, result, at, epoch),
        Command::Join => membership::join(s).map(|_| ()),
        Command::Rebalance => membership::begin_rebalance(s),
        Command::Switch => {
            s.producers.switch();
            Ok(())
        }
        Command::DeleteTopic => partition::delete_topic(s),
        Command::HoldLog => broker::hold_log(s),
        Command::Unanswered => {
            s.set_mode(SendMode::Blocked);
            Ok(())
        }
        Command::Elsewhere => {
            setup::second_broker(s)?;
            s.set_mode(SendMode::WrongBroker);
            Ok(())
        }
    }
}

fn on_target(
    s: &mut TestContext,
    at: Target,
    step: impl FnOnce(&mut TestContext) -> Outcome,
) -> Outcome {
    s.topics.select(at.partition);
    step(s)
}

fn send_marker(
    s: &mut TestContext,
    version: TransactionVersion,
    result: TransactionResult,
    at: Target,
    epoch: u8,
) -> Outcome {
    let form = match version {
        TransactionVersion::Tv1 => MarkerForm::V1,
        TransactionVersion::Tv2 => MarkerForm::V2,
    };
    on_target(s, at, |s| partition::marker(s, form, at.who, result, epoch))?;
    if epoch == super::FAR {
        s.faults.set_markers_blocked(true);
    }
    Ok(())
}

/// The version of a request that goes with TV1 or TV2.
const fn of(version: TransactionVersion, tv1: i16, tv2: i16) -> i16 {
    match version {
        TransactionVersion::Tv1 => tv1,
        TransactionVersion::Tv2 => tv2,
    }
}
