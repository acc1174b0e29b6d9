//! Removes a case's resources, so that it is safe on a shared broker.

use std::time::{Duration, Instant};

use fencepost_client::{CoordinatorKey, ErrorCode, InitProducerId};
use kafka_protocol::messages::ApiKey;

use super::{broker, compare, consumer, controller};
use crate::suite::context::{RETRY_DELAY, SendMode, Stop, TestContext};

const DELETE_TOPICS_VERSION: i16 = 4;
const DELETE_GROUPS_VERSION: i16 = 1;

/// How long a broker may take to complete an abort. A broker that never completes it delays each case by this long.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Aborts open transactions and deletes the group and topic. Failures are reported, but do not change the verdict.
pub(crate) fn remove_resources(s: &mut TestContext) -> Vec<String> {
    // If resuming fails, the next case shows it.
    let _ = broker::resume(s);
    s.set_mode(SendMode::Retrying);
    s.router.reset();
    s.router.set_deadline(Instant::now() + TIMEOUT);
    let mut left = Vec::new();
    for id in [s.producers.initialized(), s.producers.others.clone()].concat() {
        if let Err(why) = end_transaction(s, &id) {
            left.push(format!("transaction of {id}: {}", why.reason()));
        }
    }
    if let Err(why) = delete_group(s) {
        left.push(format!("group {}: {}", s.group.id(), why.reason()));
    }
    for group in s.group.others.clone() {
        if let Err(why) = delete_empty_group(s, &group) {
            left.push(format!("group {group}: {}", why.reason()));
        }
    }
    if let Err(why) = delete_topics(s) {
        left.push(format!("topic {}: {}", s.topics.name(), why.reason()));
    }
    left
}

/// InitProducerId fences and aborts at any epoch. It is retried until the abort completes.
fn end_transaction(s: &mut TestContext, id: &str) -> Result<(), Stop> {
    let can_describe = s.features.supports(ApiKey::DescribeTransactions, 0);
    loop {
        let mut state = "a state that cannot be queried".to_owned();
        if can_describe {
            state = compare::describe(s, id)?.state;
        }
        let is_decided = state.starts_with("Prepare");
        if can_describe && !is_decided && state != "Ongoing" {
            return Ok(());
        }
        if is_decided && s.faults.is_coordinator_fenced() {
            let why = "the case wrote a marker that fences the coordinator's";
            return Err(Stop::Unclear(format!("{state}: {why}")));
        }
        if !is_decided {
            let is_aborting = |error| error == ErrorCode::CONCURRENT_TRANSACTIONS;
            let response = s.retry_unless(is_aborting, |router| {
                let coordinator = router.coordinator(CoordinatorKey::Transaction(id))?;
                coordinator.init_producer_id(1, InitProducerId::plain(id))
            })?;
            if !can_describe && !is_aborting(response.error) {
                return Ok(());
            }
        }
        if !s.router.pause(RETRY_DELAY) {
            return Err(Stop::Unclear(state));
        }
    }
}

fn delete_group(s: &mut TestContext) -> Result<(), Stop> {
    consumer::remove_all(s)?;
    let members = s.group.take_classic();
    if !s.router.has_routed_to_a_group() && members.is_empty() {
        return Ok(());
    }
    let group = s.group.id();
    for member in members {
        let key = CoordinatorKey::Group(&group);
        s.retry(|router| router.coordinator(key)?.leave_group(&group, &member))?;
    }
    delete_empty_group(s, &group)
}

fn delete_empty_group(s: &mut TestContext, group: &str) -> Result<(), Stop> {
    s.features
        .require(ApiKey::DeleteGroups, DELETE_GROUPS_VERSION)?;
    let key = CoordinatorKey::Group(group);
    match s.retry(|router| router.coordinator(key)?.delete_group(group))? {
        ErrorCode::NONE | ErrorCode::GROUP_ID_NOT_FOUND => Ok(()),
        error => Err(Stop::Unclear(error.to_string())),
    }
}

fn delete_topics(s: &mut TestContext) -> Result<(), Stop> {
    s.features
        .require(ApiKey::DeleteTopics, DELETE_TOPICS_VERSION)?;
    for topic in Vec::from_iter(s.topics.all().map(ToOwned::to_owned)) {
        match controller::delete_topic(s, &topic)? {
            ErrorCode::NONE => {}
            error => return Err(Stop::Unclear(error.to_string())),
        }
    }
    Ok(())
}
