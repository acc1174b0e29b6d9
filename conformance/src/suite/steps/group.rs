//! Commits and fetches the offsets of the case's group.

use fencepost_client::{CommittedOffset, CoordinatorKey, ErrorCode, GroupMember, TxnOffsetCommit};
use fencepost_spec::message::{self, Message};
use fencepost_spec::types::*;
use kafka_protocol::messages::ApiKey;
use uuid::Uuid;

use super::partition::abortable_since;
use crate::suite::context::format::pair;
use crate::suite::context::{Observed, Outcome, Stop, TestContext};

/// TxnOffsetCommit without group metadata.
pub(crate) fn txn_offset_commit(
    s: &mut TestContext,
    version: i16,
    who: Identity,
    offset: u8,
) -> Outcome {
    txn_offset_commit_as(s, version, who, offset, Committer::Anonymous)
}

/// TxnOffsetCommit of the member, in a generation.
pub(crate) fn txn_offset_commit_in(
    s: &mut TestContext,
    version: i16,
    who: Identity,
    offset: u8,
    generation: u8,
) -> Outcome {
    txn_offset_commit_as(s, version, who, offset, Committer::InGeneration(generation))
}

/// TxnOffsetCommit of a current member, in every version that has group metadata. The group must be in the transaction.
pub(crate) fn txn_offset_commit_of(
    s: &mut TestContext,
    member: &GroupMember,
    offset: u8,
) -> Outcome {
    let newest = if s.features.is_tv2() { 6 } else { 4 };
    for version in s.features.supported(ApiKey::TxnOffsetCommit, 3..=newest) {
        txn_offset_commit_as(s, version, s.me(), offset, Committer::Current(member))?;
    }
    Ok(())
}

/// TxnOffsetCommit of a member that has lost its partitions, in every version that has group metadata and names topics. The group
/// must be in the transaction.
pub(crate) fn txn_offset_commit_stale(
    s: &mut TestContext,
    member: &GroupMember,
    expected: &str,
) -> Outcome {
    let (id, group) = (s.producers.id(), s.group.id());
    let commit = unmodelled(s, &id, &group, member.clone());
    let newest = if s.features.is_tv2() { 5 } else { 4 };
    for version in s.features.supported(ApiKey::TxnOffsetCommit, 3..=newest) {
        let key = CoordinatorKey::Group(&group);
        let error =
            s.retry(|router| router.coordinator(key)?.txn_offset_commit(version, &commit))?;
        let request = format!(
            "TxnOffsetCommit v{version} {} offset {} of a former owner",
            pair(s.me()),
            commit.offset
        );
        s.history
            .stale_offset_commit(format!("{request} -> {error}"), commit.offset, error);
        s.expect(&request, &error.to_string(), &[expected], "KIP-447")?;
    }
    Ok(())
}

/// On whose behalf an offset is committed.
#[derive(Clone, Copy)]
enum Committer<'a> {
    /// The request has no group metadata.
    Anonymous,
    /// The classic member that the model knows.
    InGeneration(u8),
    /// A member that the model does not know. Its offset must be accepted whenever an anonymous one would be.
    Current(&'a GroupMember),
}

fn txn_offset_commit_as(
    s: &mut TestContext,
    version: i16,
    who: Identity,
    offset: u8,
    committer: Committer<'_>,
) -> Outcome {
    s.features.require(ApiKey::TxnOffsetCommit, version)?;
    if version >= 5 && !s.features.accepts_tv2() {
        return Err(Stop::Skip(
            "TxnOffsetCommit v5 cannot add its partition at transaction.version 0".to_owned(),
        ));
    }
    let (generation, member, origin) = match committer {
        Committer::Anonymous => (None, GroupMember::unknown(), String::new()),
        Committer::InGeneration(generation) => {
            let member = GroupMember {
                generation_id: generation.into(),
                ..s.group
                    .member()
                    .cloned()
                    .unwrap_or_else(GroupMember::unknown)
            };
            (
                Some(generation),
                member,
                format!(" generation {generation}"),
            )
        }
        Committer::Current(member) => {
            (None, member.clone(), " of the partition's owner".to_owned())
        }
    };
    let mut by_id = None;
    if version >= 6 {
        by_id = Some(topic_id(s)?);
    }
    let message = Message::TxnOffsetCommit(message::TxnOffsetCommit {
        correlation: s.oracle.correlation(),
        transactional_id: s.producers.model_id(),
        identity: who,
        member: generation.map(|generation| message::GroupMember {
            id: ProducerIndex(0),
            generation: Generation(generation),
        }),
        offset: Payload(offset),
        version: if version >= 5 {
            TransactionVersion::Tv2
        } else {
            TransactionVersion::Tv1
        },
        ghost: Ghost::NONE,
    });
    let request = format!(
        "TxnOffsetCommit v{version} {} offset {offset}{origin}",
        pair(who)
    );
    let (id, group, producer) = (s.producers.id(), s.group.id(), s.wire(who));
    let partition = s.topics.partition();
    s.check(&request, &message, abortable_since(version, 4), |router| {
        let commit = TxnOffsetCommit {
            transactional_id: &id,
            producer,
            group_id: &group,
            member: member.clone(),
            partition: partition.clone(),
            offset: i64::from(offset),
        };
        let coordinator = router.coordinator(CoordinatorKey::Group(&group))?;
        let error = match by_id {
            Some(id) => coordinator.txn_offset_commit_by_id(&commit, id)?,
            None => coordinator.txn_offset_commit(version, &commit)?,
        };
        Ok(Observed::error(error))
    })?;
    Ok(())
}

/// A TxnOffsetCommit whose group validation the model does not cover. It must store no offset.
pub(crate) fn txn_offset_commit_rejected(
    s: &mut TestContext,
    version: i16,
    member: GroupMember,
    allowed: &[&str],
    source: &'static str,
) -> Outcome {
    unmodelled_commit(s, (version, None), member, allowed, source)
}

/// TxnOffsetCommit v6, which names its topic by ID.
pub(crate) fn txn_offset_commit_by_id(
    s: &mut TestContext,
    topic_id: Uuid,
    member: GroupMember,
    expected: &str,
) -> Outcome {
    unmodelled_commit(s, (6, Some(topic_id)), member, &[expected], "KIP-1319")
}

/// The ID of the case's topic.
pub(crate) fn topic_id(s: &mut TestContext) -> Result<Uuid, Stop> {
    let topic = s.topics.partition().topic;
    let ids = s.reconnecting(|router| router.any()?.topic_ids())?;
    let found = ids.into_iter().find(|(_, name)| *name == topic);
    Ok(found.map_or(Uuid::nil(), |(id, _)| id))
}

fn unmodelled_commit(
    s: &mut TestContext,
    (version, topic_id): (i16, Option<Uuid>),
    member: GroupMember,
    allowed: &[&str],
    source: &'static str,
) -> Outcome {
    s.features.require(ApiKey::TxnOffsetCommit, version)?;
    let (id, group) = (s.producers.id(), s.group.id());
    let words = format!(
        "TxnOffsetCommit v{version} {} generation {} member {:?} instance {:?}",
        pair(s.me()),
        member.generation_id,
        member.member_id,
        member.instance_id
    );
    let commit = unmodelled(s, &id, &group, member);
    let is_allowed = |error: ErrorCode| allowed.contains(&&*error.to_string());
    let error = s.retry_unless(is_allowed, |router| {
        let coordinator = router.coordinator(CoordinatorKey::Group(&group))?;
        match topic_id {
            Some(id) => coordinator.txn_offset_commit_by_id(&commit, id),
            None => coordinator.txn_offset_commit(version, &commit),
        }
    })?;
    s.history.waive();
    s.expect(&words, &error.to_string(), allowed, source)
}

/// The active producer's request for an offset that no modelled request has.
fn unmodelled<'a>(
    s: &TestContext,
    id: &'a str,
    group: &'a str,
    member: GroupMember,
) -> TxnOffsetCommit<'a> {
    TxnOffsetCommit {
        transactional_id: id,
        producer: s.wire(s.me()),
        group_id: group,
        member,
        partition: s.topics.partition(),
        offset: 99,
    }
}

/// Commits an offset for partitions 0 and 1 outside any transaction. The model keeps only that of partition 0.
pub(crate) fn offset_commit_both(s: &mut TestContext, first: u8, second: u8) -> Outcome {
    s.topics.select(1);
    offset_commit(s, second)?;
    s.topics.select(0);
    offset_commit(s, first)
}

/// OffsetCommit outside any transaction, without group metadata.
pub(crate) fn offset_commit(s: &mut TestContext, offset: u8) -> Outcome {
    let group = s.group.id();
    let partition = s.topics.partition();
    let error = s.retry(|router| {
        let coordinator = router.coordinator(CoordinatorKey::Group(&group))?;
        coordinator.offset_commit(&group, &GroupMember::unknown(), &partition, offset.into())
    })?;
    match error {
        ErrorCode::NONE => s.history.offset_commit(offset.into()),
        _ => s.history.waive(),
    }
    let words = format!("OffsetCommit v7 offset {offset}");
    s.expect(
        &words,
        &error.to_string(),
        &["NONE"],
        "Kafka's consumer protocol",
    )?;
    s.oracle.commit_plainly(offset);
    Ok(())
}

/// OffsetFetch v7 for the active partition.
pub(super) fn offset_fetch(
    s: &mut TestContext,
    require_stable: bool,
) -> Result<CommittedOffset, Stop> {
    let (group, partition) = (s.group.id(), s.topics.partition());
    s.retry(|router| {
        let coordinator = router.coordinator(CoordinatorKey::Group(&group))?;
        coordinator.offset_fetch(&group, &partition, require_stable)
    })
}

/// Expects the active partition to have neither a committed nor a pending offset.
pub(crate) fn await_no_offset(s: &mut TestContext) -> Outcome {
    s.expect_soon("OffsetFetch v7 requireStable", "NONE -1", "KIP-447", |s| {
        let found = offset_fetch(s, true)?;
        Ok(format!("{} {}", found.error, found.offset))
    })
}

/// OffsetFetch v7, checked against the model's group.
pub(crate) fn fetch_offset(s: &mut TestContext, require_stable: bool) -> Outcome {
    s.features.require(ApiKey::OffsetFetch, 7)?;
    let seen = |state: &fencepost_spec::system::State| {
        let group = state.group.as_deref().cloned().unwrap_or_default();
        if require_stable && !group.staged.is_empty() {
            "UNSTABLE_OFFSET_COMMIT -1".to_owned()
        } else if group.committed == Payload(0) {
            "NONE -1".to_owned()
        } else {
            format!("NONE {}", group.committed.0)
        }
    };
    // Kafka 3 applies a marker to the group only after the transaction is complete, so the response may lag.
    let applied = std::time::Instant::now() + std::time::Duration::from_secs(2);
    let response = loop {
        let found = offset_fetch(s, require_stable)?;
        s.history.offset_fetch(require_stable, found);
        let response = format!("{} {}", found.error, found.offset);
        let may_lag = s.is_comparing()
            && s.faults.configuration().is_none()
            && (!require_stable || found.error != ErrorCode::NONE)
            && std::time::Instant::now() < applied;
        let is_allowed = || {
            s.oracle
                .reachable()
                .iter()
                .any(|state| seen(state) == response)
        };
        if !may_lag || is_allowed() || !s.router.pause(std::time::Duration::from_millis(10)) {
            break response;
        }
    };
    let stable = if require_stable { " requireStable" } else { "" };
    s.compare(
        &format!("OffsetFetch v7{stable}"),
        &response,
        seen,
        "KIP-447",
    )
}
