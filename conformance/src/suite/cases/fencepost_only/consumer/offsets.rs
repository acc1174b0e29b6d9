//! Offsets of members, by their epochs.

use fencepost_client::GroupMember;
use kafka_protocol::messages::ApiKey;
use uuid::Uuid;

use super::{Case, consumer_case, pair};
use crate::suite::steps::{
    consumer::{self, JOIN, LEAVE},
    coordinator, group, group_admin, setup,
};

const COMMIT: &str = "ConsumerGroup.validateOffsetCommit";

pub(super) const CASES: &[Case] = &[
    consumer_case(
        "consumer/30",
        "offset-commit-epoch",
        COMMIT,
        "A non-empty group accepts commits only from a member at its epoch.",
        |s| {
            let mut a = consumer::new_member(s, "a");
            let nobody = GroupMember::unknown();
            group_admin::offset_commit(s, 9, &a.at(2), 1, "GROUP_ID_NOT_FOUND")?;
            group_admin::offset_commit(s, 8, &a.at(2), 1, "ILLEGAL_GENERATION")?;
            group_admin::offset_commit(s, 9, &nobody, 1, "NONE")?;
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            let at = |epoch| a.at(epoch);
            group_admin::offset_commit(s, 9, &at(2), 3, "NONE")?;
            group_admin::offset_commit(s, 9, &at(3), 4, "STALE_MEMBER_EPOCH")?;
            group_admin::offset_commit(s, 9, &at(1), 4, "STALE_MEMBER_EPOCH")?;
            group_admin::offset_commit(s, 8, &at(2), 4, "UNSUPPORTED_VERSION")?;
            group_admin::offset_commit(s, 9, &nobody, 4, "UNKNOWN_MEMBER_ID")?;
            group_admin::offset_commit(
                s,
                9,
                &consumer::new_member(s, "b").at(2),
                4,
                "UNKNOWN_MEMBER_ID",
            )?;
            group_admin::offset_fetch(s, None, -1, "NONE 3")?;
            consumer::heartbeat(s, &mut a, LEAVE, &["epoch -1"])?;
            group_admin::offset_commit(s, 9, &a.at(2), 4, "UNKNOWN_MEMBER_ID")?;
            group_admin::offset_commit(s, 8, &nobody, 5, "NONE")?;
            group_admin::offset_fetch(s, None, -1, "NONE 5")
        },
    ),
    consumer_case(
        "consumer/31",
        "offset-commit-at-older-epoch",
        "KIP-1251: Assignment epochs for consumer groups",
        "An older member epoch is valid for partitions that the member has owned since then.",
        |s| {
            let (a, b) = pair(s)?;
            group_admin::offset_commit(s, 9, &a.at(2), 3, "NONE")?;
            group_admin::offset_commit(s, 9, &a.at(1), 4, "STALE_MEMBER_EPOCH")?;
            group_admin::offset_commit(s, 9, &b.at(2), 4, "STALE_MEMBER_EPOCH")?;
            s.topics.select(1);
            group_admin::offset_commit(s, 9, &a.at(2), 4, "STALE_MEMBER_EPOCH")?;
            group_admin::offset_commit(s, 9, &b.at(2), 4, "STALE_MEMBER_EPOCH")?;
            group_admin::offset_commit(s, 9, &b.at(3), 5, "NONE")?;
            // A member at the current epoch may commit any partition.
            group_admin::offset_commit(s, 9, &a.at(3), 6, "NONE")?;
            group_admin::offset_fetch(s, None, -1, "NONE 6")?;
            s.topics.select(0);
            group_admin::offset_fetch(s, None, -1, "NONE 3")
        },
    ),
    consumer_case(
        "consumer/32",
        "offset-fetch-epoch",
        "ConsumerGroup.validateOffsetFetch",
        "OffsetFetch requires the current member epoch, or none.",
        |s| {
            let mut a = consumer::new_member(s, "a");
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            group_admin::offset_commit(s, 9, &a.at(2), 3, "NONE")?;
            group_admin::offset_fetch(s, Some(&a.id), 2, "NONE 3")?;
            group_admin::offset_fetch(s, Some(&a.id), 1, "STALE_MEMBER_EPOCH -1")?;
            group_admin::offset_fetch(s, Some(&a.id), 3, "STALE_MEMBER_EPOCH -1")?;
            group_admin::offset_fetch(s, Some(&a.id), -1, "STALE_MEMBER_EPOCH -1")?;
            group_admin::offset_fetch(s, Some("stranger"), 2, "UNKNOWN_MEMBER_ID -1")?;
            group_admin::offset_fetch(s, Some(""), -1, "UNKNOWN_MEMBER_ID -1")?;
            group_admin::offset_fetch(s, None, -1, "NONE 3")
        },
    ),
    consumer_case(
        "consumer/33",
        "txn-offset-commit-epoch",
        COMMIT,
        "TxnOffsetCommit validates the member epoch as a generation.",
        |s| {
            let (a, b) = pair(s)?;
            setup::empty(s, 1)?;
            coordinator::add_offsets(s, 3, s.me())?;
            group::txn_offset_commit_rejected(s, 3, a.at(3), &["NONE"], COMMIT)?;
            group::txn_offset_commit_rejected(s, 3, a.at(2), &["NONE"], "KIP-1251")?;
            group::txn_offset_commit_rejected(s, 3, b.at(2), &["ILLEGAL_GENERATION"], COMMIT)?;
            group::txn_offset_commit_rejected(s, 3, a.at(4), &["ILLEGAL_GENERATION"], COMMIT)?;
            let stranger = consumer::new_member(s, "c").at(3);
            group::txn_offset_commit_rejected(s, 3, stranger, &["UNKNOWN_MEMBER_ID"], COMMIT)?;
            group::txn_offset_commit_rejected(s, 3, GroupMember::unknown(), &["NONE"], COMMIT)
        },
    ),
    consumer_case(
        "consumer/34",
        "txn-offset-commit-topic-id",
        "KIP-1319: TxnOffsetCommit v6",
        "TxnOffsetCommit v6 identifies topics by ID, and has its own errors for an unknown group and a stale member epoch.",
        |s| {
            s.features.require(ApiKey::TxnOffsetCommit, 6)?;
            setup::empty(s, 2)?;
            let (id, unknown) = (group::topic_id(s)?, consumer::new_member(s, "c").at(3));
            group::txn_offset_commit_by_id(s, id, unknown.clone(), "GROUP_ID_NOT_FOUND")?;
            let (a, b) = pair(s)?;
            group::txn_offset_commit_by_id(s, Uuid::max(), a.at(3), "UNKNOWN_TOPIC_ID")?;
            group::txn_offset_commit_by_id(s, Uuid::nil(), a.at(3), "UNKNOWN_TOPIC_ID")?;
            group::txn_offset_commit_by_id(s, id, unknown, "UNKNOWN_MEMBER_ID")?;
            group::txn_offset_commit_by_id(s, id, b.at(2), "STALE_MEMBER_EPOCH")?;
            group::txn_offset_commit_by_id(s, id, a.at(4), "STALE_MEMBER_EPOCH")?;
            group::txn_offset_commit_by_id(s, id, a.at(2), "NONE")?;
            group::txn_offset_commit_by_id(s, id, a.at(3), "NONE")
        },
    ),
];
