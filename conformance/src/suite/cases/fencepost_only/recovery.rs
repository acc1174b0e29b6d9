//! Recovery after clean and unclean restarts.

use fencepost_client::GroupMember;

use super::{Case, fencepost_case, of_generation};
use crate::suite::context::{Abort, Commit};
use crate::suite::loopback::FaultCommand;
use crate::suite::steps::{
    broker::{self, RestartKind},
    classic, compare, coordinator, group, partition, setup,
};

/// `offsets.retention.minutes`.
const WEEK_MS: u64 = 7 * 24 * 3600 * 1000;
const RELOAD: &str = "KIP-98: state is rebuilt from the log";

pub(super) const CASES: &[Case] = &[
    fencepost_case(
        "load/01",
        "members-survive-a-restart",
        RELOAD,
        "A group's members, generation and offsets survive a restart; other generations are rejected.",
        |s| {
            let member = classic::join_as(s, None)?;
            classic::commit_as(s, &member, 4, "NONE")?;
            for how in RestartKind::ALL {
                broker::restart_for_members(s, how)?;
                classic::heartbeat(s, &member, "NONE")?;
                classic::heartbeat(s, &of_generation(&member, 1), "ILLEGAL_GENERATION")?;
                classic::commit_as(s, &of_generation(&member, -1), 9, "ILLEGAL_GENERATION")?;
                classic::commit_as(s, &GroupMember::unknown(), 9, "UNKNOWN_MEMBER_ID")?;
                classic::commit_as(s, &member, 5, "NONE")?;
                classic::fetch_every_offset(s, true, "/0 NONE 5")?;
            }
            Ok(())
        },
    ),
    fencepost_case(
        "load/02",
        "static-members",
        "KIP-345: static membership",
        "A static member's previous member ID is fenced, before and after a restart.",
        |s| {
            let first = classic::join_as(s, Some("one"))?;
            classic::commit_as(s, &first, 4, "NONE")?;
            let unknown = GroupMember {
                instance_id: Some("two".to_owned()),
                ..first.clone()
            };
            classic::commit_as(s, &unknown, 9, "UNKNOWN_MEMBER_ID")?;
            let second = classic::join_as(s, Some("one"))?;
            for how in RestartKind::ALL {
                classic::commit_as(s, &first, 9, "FENCED_INSTANCE_ID")?;
                classic::heartbeat(s, &second, "NONE")?;
                classic::commit_as(s, &second, 5, "NONE")?;
                broker::restart_for_members(s, how)?;
            }
            group::fetch_offset(s, true)
        },
    ),
    fencepost_case(
        "load/03",
        "pending-offsets-survive-a-restart",
        RELOAD,
        "Pending transactional offsets survive a restart and commit.",
        |s| {
            setup::empty(s, 1)?;
            coordinator::add_offsets(s, 3, s.me())?;
            group::txn_offset_commit(s, 3, s.me(), 7)?;
            broker::restart(s, false)?;
            group::fetch_offset(s, true)?;
            group::fetch_offset(s, false)?;
            coordinator::end(s, 4, s.me(), Commit)?;
            setup::settle(s)?;
            group::fetch_offset(s, true)?;
            broker::restart(s, true)?;
            group::fetch_offset(s, true)
        },
    ),
    fencepost_case(
        "load/04",
        "aborted-transactions-survive-a-restart",
        RELOAD,
        "Aborted transactions are listed after both clean and unclean restarts.",
        |s| {
            setup::complete(s, 1, Abort, 4)?;
            broker::restart(s, true)?;
            coordinator::add(s, 3, s.me())?;
            partition::produce(s, 11, s.me(), 1)?;
            s.producers.switch();
            setup::ongoing(s, 0)?;
            broker::restart(s, true)?;
            coordinator::end(s, 4, s.me(), Abort)?;
            setup::settle(s)?;
            compare::all(s)?;
            s.topics.select(0);
            s.producers.switch();
            broker::restart(s, false)?;
            coordinator::end(s, 4, s.me(), Commit)?;
            setup::settle(s)?;
            compare::all(s)
        },
    ),
    fencepost_case(
        "load/05",
        "records-of-a-later-version",
        "TransactionStateManager: a key of an unknown version is left from an upgrade, and is skipped",
        "Records of a later version are skipped, and the others are loaded.",
        |s| {
            setup::ongoing(s, 1)?;
            for _ in 0..2 {
                broker::restart_beside_foreign_records(s)?;
                compare::all(s)?;
                s.topics.select(0);
            }
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            setup::settle(s)?;
            broker::restart(s, false)?;
            compare::all(s)
        },
    ),
    fencepost_case(
        "load/06",
        "corrupt-snapshot-or-index",
        "ProducerStateManager, TransactionIndex: a corrupt file is discarded",
        "A partition whose producer snapshot is corrupt recovers its producers and transaction index from its log.",
        |s| {
            setup::complete(s, 1, Abort, 4)?;
            coordinator::init(s)?;
            setup::begin(s)?;
            s.producers.switch();
            setup::complete(s, 0, Abort, 4)?;
            s.producers.switch();
            coordinator::end(s, s.features.end_version(), s.me(), Abort)?;
            setup::settle(s)?;
            coordinator::init(s)?;
            setup::begin(s)?;
            s.faults.apply(FaultCommand::ReadDamaged)?;
            compare::all(s)
        },
    ),
    fencepost_case(
        "load/07",
        "empty-group-stays-deleted",
        RELOAD,
        "A reloaded group without members or offsets is deleted permanently.",
        |s| {
            s.faults.apply(FaultCommand::StopClock)?;
            let member = classic::join_as(s, None)?;
            classic::commit_as(s, &member, 3, "NONE")?;
            classic::leave_as(s, &member, "NONE")?;
            broker::restart_for_members(s, RestartKind::Killed)?;
            classic::commit_as(s, &member, 4, "UNKNOWN_MEMBER_ID")?;
            broker::advance_ms(s, WEEK_MS)?;
            broker::restart_for_members(s, RestartKind::Killed)?;
            classic::commit_as(s, &member, 4, "ILLEGAL_GENERATION")
        },
    ),
];
