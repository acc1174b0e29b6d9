//! Recovery after clean and unclean restarts.

use fencepost_wire::GroupMember;

use super::{Case, of_generation, ours};
use crate::suite::loopback::Order;
use crate::suite::stage::{Abort, Commit, Restarted};

/// `offsets.retention.minutes`.
const WEEK_MS: u64 = 7 * 24 * 3600 * 1000;
const RELOAD: &str = "KIP-98: state is rebuilt from the log";

pub(super) const CASES: &[Case] = &[
    ours(
        "load/01",
        "members-survive-a-restart",
        RELOAD,
        "A group's members, generation and offsets survive a restart; other generations are rejected.",
        |s| {
            let member = s.join_as(None)?;
            s.commit_as(&member, 4, "NONE")?;
            for how in Restarted::ALL {
                s.restart_for_members(how)?;
                s.beat(&member, "NONE")?;
                s.beat(&of_generation(&member, 1), "ILLEGAL_GENERATION")?;
                s.commit_as(&of_generation(&member, -1), 9, "ILLEGAL_GENERATION")?;
                s.commit_as(&GroupMember::unknown(), 9, "UNKNOWN_MEMBER_ID")?;
                s.commit_as(&member, 5, "NONE")?;
                s.fetch_every_offset(true, "/0 NONE 5")?;
            }
            Ok(())
        },
    ),
    ours(
        "load/02",
        "static-members",
        "KIP-345: static membership",
        "A static member's previous member ID is fenced, before and after a restart.",
        |s| {
            let first = s.join_as(Some("one"))?;
            s.commit_as(&first, 4, "NONE")?;
            let unknown = GroupMember {
                instance_id: Some("two".to_owned()),
                ..first.clone()
            };
            s.commit_as(&unknown, 9, "UNKNOWN_MEMBER_ID")?;
            let second = s.join_as(Some("one"))?;
            for how in Restarted::ALL {
                s.commit_as(&first, 9, "FENCED_INSTANCE_ID")?;
                s.beat(&second, "NONE")?;
                s.commit_as(&second, 5, "NONE")?;
                s.restart_for_members(how)?;
            }
            s.fetch_offset(true)
        },
    ),
    ours(
        "load/03",
        "pending-offsets-survive-a-restart",
        RELOAD,
        "Pending transactional offsets survive a restart and commit.",
        |s| {
            s.empty(1)?;
            s.add_offsets(3, s.me())?;
            s.stage_offset(3, s.me(), 7)?;
            s.restart_broker(false)?;
            s.fetch_offset(true)?;
            s.fetch_offset(false)?;
            s.end(4, s.me(), Commit)?;
            s.settle()?;
            s.fetch_offset(true)?;
            s.restart_broker(true)?;
            s.fetch_offset(true)
        },
    ),
    ours(
        "load/04",
        "aborted-transactions-survive-a-restart",
        RELOAD,
        "Aborted transactions are listed after both clean and unclean restarts.",
        |s| {
            s.complete(1, Abort, 4)?;
            s.restart_broker(true)?;
            s.add(3, s.me())?;
            s.produce(11, s.me(), 1)?;
            s.switch();
            s.ongoing(0)?;
            s.restart_broker(true)?;
            s.end(4, s.me(), Abort)?;
            s.settle()?;
            s.compare_all()?;
            s.partition = 0;
            s.switch();
            s.restart_broker(false)?;
            s.end(4, s.me(), Commit)?;
            s.settle()?;
            s.compare_all()
        },
    ),
    ours(
        "load/05",
        "records-of-a-later-version",
        "TransactionStateManager: a key of an unknown version is left from an upgrade, and is skipped",
        "Records of a later version are skipped, and the others are loaded.",
        |s| {
            s.ongoing(1)?;
            for _ in 0..2 {
                s.restart_beside_foreign_records()?;
                s.compare_all()?;
                s.partition = 0;
            }
            s.end(s.end_version(), s.me(), Commit)?;
            s.settle()?;
            s.restart_broker(false)?;
            s.compare_all()
        },
    ),
    ours(
        "load/06",
        "corrupt-snapshot-or-index",
        "ProducerStateManager, TransactionIndex: a corrupt file is discarded",
        "Corruption of a producer snapshot or transaction index is detected.",
        |s| {
            s.complete(1, Abort, 4)?;
            s.init()?;
            s.begin()?;
            s.switch();
            s.complete(0, Abort, 4)?;
            s.switch();
            s.end(s.end_version(), s.me(), Abort)?;
            s.settle()?;
            s.init()?;
            s.begin()?;
            s.operate(Order::ReadDamaged)?;
            s.compare_all()
        },
    ),
    ours(
        "load/07",
        "empty-group-stays-deleted",
        RELOAD,
        "A reloaded group without members or offsets is deleted permanently.",
        |s| {
            s.operate(Order::StopClock)?;
            let member = s.join_as(None)?;
            s.commit_as(&member, 3, "NONE")?;
            s.leave_as(&member, "NONE")?;
            s.restart_for_members(Restarted::Killed)?;
            s.commit_as(&member, 4, "UNKNOWN_MEMBER_ID")?;
            s.pass_ms(WEEK_MS)?;
            s.restart_for_members(Restarted::Killed)?;
            s.commit_as(&member, 4, "ILLEGAL_GENERATION")
        },
    ),
];
