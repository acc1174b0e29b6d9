//! Committed offsets: their commits, deletion, expiry and OffsetFetch.

use std::collections::BTreeSet;

use fencepost_storage::PartitionId;
use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::{OffsetFetchRequest, OffsetFetchResponse};

use super::request::{Body, Commit, Request, committed};
use super::view::{
    EARLY, LATE, Recovery, UNREQUESTED, UNWRITTEN, Verdict, View, WRONG_RESPONSE, ensure,
    same_parts,
};
use crate::reference::{Batch, Committed, OffsetKey, TopicRef, decode_offset};

/// The groups that have had members. Their offsets follow other rules of expiry.
pub(super) type Joined = BTreeSet<String>;

fn deletes(body: &Body, (group, topic, partition): &OffsetKey) -> bool {
    match body {
        Body::DeleteGroups(it) => it.groups_names.iter().any(|it| it.as_str() == group),
        Body::OffsetDelete(it) if it.group_id.as_str() == group => {
            let topics = it.topics.iter().filter(|it| it.name.as_str() == topic);
            topics
                .flat_map(|it| &it.partitions)
                .any(|it| it.partition_index == *partition)
        }
        _ => false,
    }
}

/// Whether a topic of this name was deleted after this position.
fn is_deleted(view: &View<'_>, topic: &str, position: fencepost_storage::Position) -> bool {
    view.reference
        .incarnations(&TopicRef::named(topic), position)
        .any(|it| it.deleted.is_some())
}

/// Whether `stored` is what a commit of `sent` may store. A position from before a recovery may be lowered, and then loses its epoch.
fn is_stored_form(view: &View<'_>, stored: &Committed, sent: &Committed) -> bool {
    let may_be_lost = view.conditions.recovery != Recovery::Ended(0) && sent.leader_epoch >= 0;
    // A position in a deleted topic is replaced by the group's own in the new one.
    let mut recreated = view
        .reference
        .topics
        .iter()
        .filter(|it| it.first_epoch() > 0);
    let is_replaced = sent.leader_epoch > 0
        && stored.leader_epoch < 0
        && stored.metadata == sent.metadata
        && recreated.any(|it| sent.leader_epoch < it.first_epoch().max(latest_epoch(view)));
    stored == sent
        || is_replaced
        || may_be_lost && stored.offset < sent.offset && stored.leader_epoch < 0
}

fn latest_epoch(view: &View<'_>) -> i32 {
    let epochs = view.shards.iter().map(|it| it.conditions.leader_epoch);
    epochs.fold(view.conditions.leader_epoch, i32::max)
}

/// Whichever request sends it, no position in records that a recovery has lost is stored. Its group would skip their successors.
fn check_position(view: &View<'_>, key: &OffsetKey, value: &Committed) -> Verdict {
    let Some(topic) = view
        .reference
        .live()
        .find(|it| it.name == key.1 && view.is_sharded())
    else {
        return Ok(());
    };
    let at = PartitionId {
        topic: topic.id,
        partition: key.2,
    };
    let logs = (0..view.shards.len())
        .filter_map(|shard| Some((shard, view.shards[shard].reference.log(at)?.1)));
    let Ok((owner, log)) = logs
        .filter(|(_, log)| !log.batches.is_empty())
        .exactly_one()
    else {
        return Ok(());
    };
    for &(kept, epoch) in view.shards[owner]
        .recoveries
        .iter()
        .filter(|(kept, _)| log.created <= *kept)
    {
        let end = log.bounds.at(kept).end;
        ensure!(
            value.offset <= end
                || !(0..=topic.leader_epoch(owner, epoch)).contains(&value.leader_epoch),
            "lost-position-stored",
            "{key:?} gets {value:?}, but a recovery after epoch {epoch} has truncated the log to {end}"
        );
    }
    Ok(())
}

/// Checks a batch for `__consumer_offsets`, and returns the request whose offsets it has.
pub(super) fn appended<'a>(
    view: &View<'a>,
    joined: &Joined,
    batch: &Batch,
) -> Verdict<Option<&'a Request>> {
    let (time, limit) = (batch.max_timestamp(), view.conditions.expiry.offsets_ms);
    let mut source = None;
    for (key, value) in batch.records().iter().filter_map(decode_offset) {
        if let Some(value) = value {
            view.across_shards(check_position(view, &key, &value))?;
            let is_sent = |sent: &(OffsetKey, Committed)| {
                sent.0 == key && is_stored_form(view, &value, &sent.1)
            };
            source = view.requests().find(|it| matches!(&it.body, Body::Commit(it) if it.producer == batch.producer() && it.offsets.iter().any(is_sent)));
            let state = view.reference.offsets.keys.get(&key).map(|it| it.latest());
            let mut earlier = state
                .iter()
                .flat_map(|it| it.committed.iter().chain(it.pending.values()));
            let is_lowered = view.conditions.recovery == Recovery::Lossy
                && earlier.any(|it| it.value.offset >= value.offset);
            ensure!(
                source.is_some() || is_lowered,
                UNREQUESTED,
                "no pending request of {:?} commits {value:?} for {key:?}",
                batch.producer()
            );
            continue;
        }
        let Some(state) = view.reference.offsets.keys.get(&key).map(|it| it.latest()) else {
            continue;
        };
        let mut commits = state.committed.iter().chain(state.pending.values());
        if view.is_requested(|it| deletes(it, &key))
            || commits.any(|it| is_deleted(view, &key.1, it.position))
        {
            continue;
        }
        ensure!(
            state.pending.is_empty(),
            EARLY,
            "{key:?} is deleted with a pending offset"
        );
        if let Some(commit) = &state.committed {
            let age = time - commit.time;
            ensure!(
                age >= limit,
                EARLY,
                "{key:?} expires after {age} of {limit} ms"
            );
            let deadline = state.changed_at.max(commit.time + limit);
            ensure!(
                joined.contains(&key.0) || !view.is_overdue(deadline, time),
                LATE,
                "{key:?} expires after {age} instead of {limit} ms"
            );
            view.reach("offset expiry");
        }
    }
    Ok(source)
}

/// `results` has the topic, partition and error code of each offset.
pub(super) fn acknowledged(
    view: &View<'_>,
    request: &Request,
    commit: &Commit,
    results: &[(&str, i32, i16)],
) -> Verdict {
    same_parts(
        commit
            .offsets
            .iter()
            .map(|(key, _)| (key.1.as_str(), key.2)),
        results.iter().map(|it| (it.0, it.1)),
    )?;
    for (key, value) in &commit.offsets {
        let (.., code) = *results
            .iter()
            .find(|it| (it.0, it.1) == (key.1.as_str(), key.2))
            .expect("the parts are the same");
        view.partition(&TopicRef::named(&key.1), key.2, request.since, code)?;
        let mut states = view
            .reference
            .offsets
            .keys
            .get(key)
            .into_iter()
            .flat_map(|it| it.since(request.since));
        let is_written = states.any(|state| {
            let written = commit
                .producer
                .map_or(state.committed.as_ref(), |it| state.pending.get(&it.0));
            if state.pending.len() > 1 {
                view.reach("two pending offsets");
            }
            written.is_some_and(|it| {
                is_stored_form(view, &it.value, value) && it.position > request.since
            })
        });
        ensure!(
            code != 0 || is_written,
            UNWRITTEN,
            "{value:?} is not stored for {key:?}"
        );
    }
    Ok(())
}

/// A request has deleted the offsets that match.
pub(super) fn deleted(
    view: &View<'_>,
    request: &Request,
    matches: impl Fn(&OffsetKey) -> bool,
) -> Verdict {
    for (key, states) in view
        .reference
        .offsets
        .keys
        .iter()
        .filter(|it| matches(it.0))
    {
        ensure!(
            states
                .since(request.since)
                .any(|it| it.committed.is_none() && it.pending.is_empty()),
            UNWRITTEN,
            "{key:?} is not deleted"
        );
    }
    Ok(())
}

/// One group of an OffsetFetch in any version.
struct Fetched {
    group: String,
    /// `None` for all partitions.
    requested: Option<Vec<(String, i32)>>,
    results: Vec<((String, i32), i16, Committed)>,
}

pub(super) fn fetched(
    view: &View<'_>,
    request: &Request,
    fetch: &OffsetFetchRequest,
    response: &OffsetFetchResponse,
) -> Verdict {
    macro_rules! group {
        ($request:expr, $response:expr) => {
            Fetched {
                group: $request.group_id.to_string(),
                requested: $request.topics.as_ref().map(|topics| {
                    topics
                        .iter()
                        .flat_map(|topic| {
                            topic
                                .partition_indexes
                                .iter()
                                .map(|it| (topic.name.to_string(), *it))
                        })
                        .collect()
                }),
                results: Vec::from_iter($response.topics.iter().flat_map(|topic| {
                    topic.partitions.iter().map(|it| {
                        let value =
                            committed(it.committed_offset, it.committed_leader_epoch, &it.metadata);
                        (
                            (topic.name.to_string(), it.partition_index),
                            it.error_code,
                            value,
                        )
                    })
                })),
            }
        };
    }
    if request.version < 8 && response.error_code == 0 {
        return check_group(
            view,
            request,
            fetch.require_stable,
            &group!(fetch, response),
        );
    }
    same_parts(
        fetch.groups.iter().map(|it| it.group_id.as_str()),
        response.groups.iter().map(|it| it.group_id.as_str()),
    )?;
    for result in response.groups.iter().filter(|it| it.error_code == 0) {
        let requested = fetch
            .groups
            .iter()
            .find(|it| it.group_id == result.group_id)
            .expect("the parts are the same");
        check_group(
            view,
            request,
            fetch.require_stable,
            &group!(requested, result),
        )?;
    }
    Ok(())
}

fn check_group(
    view: &View<'_>,
    request: &Request,
    require_stable: bool,
    fetched: &Fetched,
) -> Verdict {
    let (keys, group) = (&view.reference.offsets.keys, &fetched.group);
    // A crash can keep a topic's deletion and its successor, and lose the tombstones of its offsets. The topic ID then hides those.
    let may_be_absent = |topic: &str, committed_at: Option<_>| {
        committed_at.is_none_or(|position| is_deleted(view, topic, position))
    };
    if let Some(requested) = &fetched.requested {
        same_parts(requested.iter(), fetched.results.iter().map(|it| &it.0))?;
    } else {
        for (key, states) in keys.iter().filter(|it| it.0.0 == *group) {
            let is_listed = fetched
                .results
                .iter()
                .any(|it| it.0 == (key.1.clone(), key.2));
            let mut commits = states
                .since(request.since)
                .map(|state| state.committed.as_ref());
            ensure!(
                is_listed
                    || commits.any(|commit| may_be_absent(&key.1, commit.map(|it| it.position))),
                WRONG_RESPONSE,
                "the offsets of the group lack {key:?}"
            );
        }
    }
    for ((topic, partition), code, value) in &fetched.results {
        let key = (group.clone(), topic.clone(), *partition);
        let is_unstable = *code == ResponseError::UnstableOffsetCommit.code();
        let is_value = |it: &Committed| {
            (it.offset, &it.metadata) == (value.offset, &value.metadata)
                && (request.version < 5 || it.leader_epoch == value.leader_epoch)
        };
        let is_right = keys
            .get(&key)
            .map_or(!is_unstable && value.offset == -1, |states| {
                states.since(request.since).any(|state| {
                    if require_stable && !state.pending.is_empty() {
                        return is_unstable;
                    }
                    let commit = state.committed.as_ref();
                    let is_absent =
                        value.offset == -1 && may_be_absent(topic, commit.map(|it| it.position));
                    !is_unstable && (is_absent || commit.is_some_and(|it| is_value(&it.value)))
                })
            });
        ensure!(
            is_right || *code != 0 && !is_unstable,
            WRONG_RESPONSE,
            "error code {code} and {value:?} for {key:?}, which has {:?}",
            keys.get(&key).map(|it| it.latest())
        );
    }
    Ok(())
}

/// Checks that no offset is left that should have expired, or gone with its topic.
pub(super) fn check_deadlines(view: &View<'_>, joined: &Joined) -> Verdict {
    for (key, state) in view
        .reference
        .offsets
        .keys
        .iter()
        .map(|it| (it.0, it.1.latest()))
    {
        let Some(commit) = &state.committed else {
            continue;
        };
        ensure!(
            !is_deleted(view, &key.1, commit.position),
            LATE,
            "{key:?} has outlived its topic"
        );
        let deadline = state
            .changed_at
            .max(commit.time + view.conditions.expiry.offsets_ms);
        ensure!(
            joined.contains(&key.0)
                || !state.pending.is_empty()
                || !view.is_overdue(deadline, view.now),
            LATE,
            "{key:?} has not expired after {} ms",
            view.now - commit.time
        );
    }
    Ok(())
}
