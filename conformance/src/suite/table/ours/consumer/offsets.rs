//! Offsets of members, by their epochs.

use fencepost_wire::GroupMember;

use super::{Case, consumer, pair};
use crate::suite::stage::{JOIN, LEAVE};

const COMMIT: &str = "ConsumerGroup.validateOffsetCommit";

pub(super) const CASES: &[Case] = &[
    consumer(
        "consumer/30",
        "offset-commit-epoch",
        COMMIT,
        "A non-empty group accepts commits only from a member at its epoch.",
        |s| {
            let mut a = s.consumer("a");
            let nobody = GroupMember::unknown();
            s.commits(9, &a.at(2), 1, "GROUP_ID_NOT_FOUND")?;
            s.commits(8, &a.at(2), 1, "ILLEGAL_GENERATION")?;
            s.commits(9, &nobody, 1, "NONE")?;
            s.pulse(&mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            let at = |epoch| a.at(epoch);
            s.commits(9, &at(2), 3, "NONE")?;
            s.commits(9, &at(3), 4, "STALE_MEMBER_EPOCH")?;
            s.commits(9, &at(1), 4, "STALE_MEMBER_EPOCH")?;
            s.commits(8, &at(2), 4, "UNSUPPORTED_VERSION")?;
            s.commits(9, &nobody, 4, "UNKNOWN_MEMBER_ID")?;
            s.commits(9, &s.consumer("b").at(2), 4, "UNKNOWN_MEMBER_ID")?;
            s.fetches(None, -1, "NONE 3")?;
            s.pulse(&mut a, LEAVE, &["epoch -1"])?;
            s.commits(9, &a.at(2), 4, "UNKNOWN_MEMBER_ID")?;
            s.commits(8, &nobody, 5, "NONE")?;
            s.fetches(None, -1, "NONE 5")
        },
    ),
    consumer(
        "consumer/31",
        "offset-commit-at-older-epoch",
        "KIP-1251: Assignment epochs for consumer groups",
        "An older member epoch is valid for partitions that the member has owned since then.",
        |s| {
            let (a, b) = pair(s)?;
            s.commits(9, &a.at(2), 3, "NONE")?;
            s.commits(9, &a.at(1), 4, "STALE_MEMBER_EPOCH")?;
            s.commits(9, &b.at(2), 4, "STALE_MEMBER_EPOCH")?;
            s.partition = 1;
            s.commits(9, &a.at(2), 4, "STALE_MEMBER_EPOCH")?;
            s.commits(9, &b.at(2), 4, "STALE_MEMBER_EPOCH")?;
            s.commits(9, &b.at(3), 5, "NONE")?;
            // A member at the current epoch may commit any partition.
            s.commits(9, &a.at(3), 6, "NONE")?;
            s.fetches(None, -1, "NONE 6")?;
            s.partition = 0;
            s.fetches(None, -1, "NONE 3")
        },
    ),
    consumer(
        "consumer/32",
        "offset-fetch-epoch",
        "ConsumerGroup.validateOffsetFetch",
        "OffsetFetch requires the current member epoch, or none.",
        |s| {
            let mut a = s.consumer("a");
            s.pulse(&mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            s.commits(9, &a.at(2), 3, "NONE")?;
            s.fetches(Some(&a.id), 2, "NONE 3")?;
            s.fetches(Some(&a.id), 1, "STALE_MEMBER_EPOCH -1")?;
            s.fetches(Some(&a.id), 3, "STALE_MEMBER_EPOCH -1")?;
            s.fetches(Some(&a.id), -1, "STALE_MEMBER_EPOCH -1")?;
            s.fetches(Some("stranger"), 2, "UNKNOWN_MEMBER_ID -1")?;
            s.fetches(Some(""), -1, "UNKNOWN_MEMBER_ID -1")?;
            s.fetches(None, -1, "NONE 3")
        },
    ),
    consumer(
        "consumer/33",
        "txn-offset-commit-epoch",
        COMMIT,
        "TxnOffsetCommit validates the member epoch as a generation.",
        |s| {
            let (a, b) = pair(s)?;
            s.empty(1)?;
            s.add_offsets(3, s.me())?;
            s.stage_refused(3, a.at(3), &["NONE"], COMMIT)?;
            s.stage_refused(3, a.at(2), &["NONE"], "KIP-1251")?;
            s.stage_refused(3, b.at(2), &["ILLEGAL_GENERATION"], COMMIT)?;
            s.stage_refused(3, a.at(4), &["ILLEGAL_GENERATION"], COMMIT)?;
            let stranger = s.consumer("c").at(3);
            s.stage_refused(3, stranger, &["UNKNOWN_MEMBER_ID"], COMMIT)?;
            s.stage_refused(3, GroupMember::unknown(), &["NONE"], COMMIT)
        },
    ),
];
