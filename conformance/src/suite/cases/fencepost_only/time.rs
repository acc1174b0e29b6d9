//! Timeouts and expiry, to the millisecond.

use super::{Case, fencepost_case};
use crate::oracle::Elapsed;
use crate::suite::context::{Abort, Commit};
use crate::suite::loopback::FaultCommand;
use crate::suite::steps::{
    broker, classic, compare, coordinator, group, partition, setup,
    unmodelled::{self, Api},
};

const TIME: &str = "the default timeouts of transactions, producers, transactional IDs and offsets";
/// `transactional.id.expiration.ms` and `offsets.retention.minutes`.
const WEEK_MS: u64 = 7 * 24 * 3600 * 1000;

pub(super) const CASES: &[Case] = &[
    fencepost_case(
        "time/01",
        "transaction-timeout-aborts",
        TIME,
        "A transaction that is open for longer than its timeout is aborted, and not before.",
        |s| {
            setup::ongoing(s, 1)?;
            broker::advance_half_a_minute(s)?;
            compare::transaction(s)?;
            broker::advance(s, Elapsed::Minute)?;
            compare::all(s)?;
            s.topics.select(0);
            coordinator::end(s, 4, s.me(), Commit)?;
            coordinator::init(s)?;
            setup::begin(s)
        },
    ),
    fencepost_case(
        "time/02",
        "idle-ids-expire-together",
        TIME,
        "Transactional IDs that are idle for a week expire permanently.",
        |s| {
            setup::empty(s, 1)?;
            s.producers.switch();
            setup::complete(s, 1, Commit, 4)?;
            broker::advance(s, Elapsed::Day)?;
            compare::transaction(s)?;
            broker::advance(s, Elapsed::Week)?;
            for _ in 0..2 {
                compare::transaction(s)?;
                s.producers.switch();
                compare::transaction(s)?;
                broker::restart(s, false)?;
            }
            coordinator::init(s)?;
            compare::transaction(s)
        },
    ),
    fencepost_case(
        "time/03",
        "two-phase-has-no-timeout",
        TIME,
        "A two-phase transaction neither times out nor expires.",
        |s| {
            coordinator::init_two_phase(s, false)?;
            setup::begin(s)?;
            broker::advance(s, Elapsed::Minute)?;
            broker::advance(s, Elapsed::Week)?;
            compare::transaction(s)?;
            broker::restart(s, false)?;
            broker::advance(s, Elapsed::Week)?;
            compare::transaction(s)?;
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            setup::settle(s)?;
            compare::log(s)
        },
    ),
    fencepost_case(
        "time/04",
        "idle-producer-state-expires",
        TIME,
        "A producer that was idle for a day may start at any sequence, unless it has an open transaction.",
        |s| {
            setup::complete(s, 1, Commit, 4)?;
            broker::advance(s, Elapsed::Day)?;
            compare::producers(s)?;
            coordinator::add(s, 3, s.me())?;
            partition::produce(s, 11, s.me(), 3)?;
            partition::produce(s, 11, s.me(), 3)?;
            partition::produce(s, 11, s.me(), 5)?;
            coordinator::end(s, 4, s.me(), Abort)?;
            setup::settle(s)?;
            compare::all(s)
        },
    ),
    fencepost_case(
        "time/05",
        "offsets-expire",
        TIME,
        "A group without members keeps its offsets for a week.",
        |s| {
            setup::empty(s, 1)?;
            group::offset_commit(s, 3)?;
            broker::advance(s, Elapsed::Day)?;
            group::fetch_offset(s, true)?;
            broker::advance(s, Elapsed::Week)?;
            group::fetch_offset(s, true)?;
            broker::restart(s, false)?;
            group::fetch_offset(s, false)
        },
    ),
    fencepost_case(
        "time/06",
        "session-timeout-removes-member",
        TIME,
        "A member is removed after its session timeout, leaving the group empty.",
        |s| {
            let member = classic::join_as(s, None)?;
            classic::commit_as(s, &member, 4, "NONE")?;
            broker::advance_half_a_minute(s)?;
            classic::heartbeat(s, &member, "UNKNOWN_MEMBER_ID")?;
            classic::commit_as(s, &member, 5, "UNKNOWN_MEMBER_ID")?;
            group::offset_commit(s, 6)?;
            group::fetch_offset(s, true)
        },
    ),
    fencepost_case(
        "time/07",
        "transaction-timeout-boundary",
        TIME,
        "A transaction is aborted only once its timeout is exceeded; the duration filter is also strict.",
        |s| {
            s.faults.apply(FaultCommand::StopClock)?;
            setup::ongoing(s, 1)?;
            broker::advance_ms(s, 59_999)?;
            compare::transactions(s, &[], true, 59_998, "NONE [Ongoing]")?;
            compare::transactions(s, &[], true, 59_999, "NONE []")?;
            compare::transactions(s, &[], true, -1, "NONE [Ongoing]")?;
            compare::transactions(s, &[], false, -1, "NONE []")?;
            compare::transactions(s, &["Empty"], true, -1, "NONE []")?;
            // An ID without a transaction has start time -1.
            let began = unmodelled::start_time_ms(s)?;
            s.producers.switch();
            setup::empty(s, 1)?;
            compare::transactions(s, &["Empty"], true, began + 59_999, "NONE [Empty]")?;
            compare::transactions(s, &["Empty"], true, began + 60_000, "NONE []")?;
            s.producers.switch();
            broker::advance_ms(s, 1)?;
            compare::transaction(s)?;
            broker::advance_ms(s, 1)?;
            unmodelled::assume_timed_out(s)?;
            compare::transaction(s)
        },
    ),
    fencepost_case(
        "time/08",
        "id-expiration-boundary",
        TIME,
        "An idle transactional ID is retained for exactly a week.",
        |s| {
            s.faults.apply(FaultCommand::StopClock)?;
            setup::empty(s, 1)?;
            broker::advance_ms(s, WEEK_MS - 1)?;
            compare::transaction(s)?;
            broker::advance_ms(s, 1)?;
            unmodelled::expect_error(s, Api::Describe, "TRANSACTIONAL_ID_NOT_FOUND")
        },
    ),
    fencepost_case(
        "time/09",
        "session-timeout-boundary",
        TIME,
        "A heartbeat restarts the session timeout, after which the member is removed.",
        |s| {
            s.faults.apply(FaultCommand::StopClock)?;
            let member = classic::join_as(s, None)?;
            broker::advance_ms(s, 29_999)?;
            classic::heartbeat(s, &member, "NONE")?;
            broker::advance_ms(s, 29_999)?;
            classic::commit_as(s, &member, 3, "NONE")?;
            broker::advance_ms(s, 29_999)?;
            classic::heartbeat(s, &member, "NONE")?;
            broker::advance_ms(s, 30_000)?;
            classic::heartbeat(s, &member, "UNKNOWN_MEMBER_ID")
        },
    ),
    fencepost_case(
        "time/10",
        "offset-retention-boundary",
        TIME,
        "An offset is kept for a week after its commit, or after its group became empty.",
        |s| {
            s.faults.apply(FaultCommand::StopClock)?;
            group::offset_commit(s, 3)?;
            broker::advance_ms(s, WEEK_MS - 1)?;
            group::fetch_offset(s, true)?;
            broker::advance_ms(s, 1)?;
            classic::fetch_every_offset(s, true, "")
        },
    ),
    fencepost_case(
        "time/11",
        "offsets-of-an-empty-group",
        TIME,
        "Offset retention starts when the group becomes empty.",
        |s| {
            s.faults.apply(FaultCommand::StopClock)?;
            let member = classic::join_as(s, None)?;
            classic::commit_as(s, &member, 3, "NONE")?;
            broker::advance_ms(s, 20_000)?;
            classic::leave_as(s, &member, "NONE")?;
            broker::advance_ms(s, WEEK_MS - 1)?;
            group::fetch_offset(s, true)?;
            broker::advance_ms(s, 1)?;
            classic::fetch_every_offset(s, true, "")?;
            classic::heartbeat(s, &member, "UNKNOWN_MEMBER_ID")
        },
    ),
    fencepost_case(
        "time/12",
        "offset-retention-survives-a-restart",
        "KIP-211: offsets of a group that has become empty are kept for offsets.retention.minutes from then on",
        "The time at which a group became empty survives a restart, and offset retention counts from it.",
        |s| {
            const FIVE_DAYS_MS: u64 = 5 * 24 * 3600 * 1000;
            setup::empty(s, 1)?;
            classic::join_as(s, None)?;
            coordinator::add_offsets(s, 3, s.me())?;
            group::txn_offset_commit(s, 3, s.me(), 4)?;
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            setup::settle(s)?;
            // The only member's session expires.
            broker::advance_ms(s, FIVE_DAYS_MS)?;
            broker::restart(s, false)?;
            broker::advance_ms(s, FIVE_DAYS_MS)?;
            group::fetch_offset(s, true)?;
            broker::advance(s, Elapsed::Week)?;
            group::fetch_offset(s, true)
        },
    ),
];
