//! Removes a case's resources, so that it is safe on a shared broker.

use std::time::{Duration, Instant};

use fencepost_client::{CoordinatorKey, ErrorCode, InitProducerId};
use kafka_protocol::messages::ApiKey;

use super::controller::administer;
use super::{broker, consumer};
use crate::suite::context::{RETRY_DELAY, SendMode, Stop, TRANSIENT, TestContext};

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
            left.push(format!("transaction of {id}: {}", reason(why)));
        }
    }
    if let Err(why) = delete_group(s) {
        left.push(format!("group {}: {}", s.group.id(), reason(why)));
    }
    for group in s.group.others.clone() {
        if let Err(why) = delete_empty_group(s, &group) {
            left.push(format!("group {group}: {}", reason(why)));
        }
    }
    if let Err(why) = delete_topics(s) {
        left.push(format!("topic {}: {}", s.topics.name(), reason(why)));
    }
    left
}

/// InitProducerId fences and aborts at any epoch. It is retried until the abort completes.
fn end_transaction(s: &mut TestContext, id: &str) -> Result<(), Stop> {
    let can_describe = s.features.supports(ApiKey::DescribeTransactions, 0);
    loop {
        let coordinator = s.router.coordinator(CoordinatorKey::Transaction(id))?;
        let found = match can_describe {
            true => coordinator
                .describe_transaction(id)
                .map(|it| (it.error, it.state))?,
            false => (ErrorCode::NONE, "a state that cannot be queried".to_owned()),
        };
        let (error, state) = found;
        let is_decided = state.starts_with("Prepare");
        let is_transient = TRANSIENT.contains(&error.0);
        if can_describe && !is_transient && !is_decided && state != "Ongoing" {
            return Ok(());
        }
        if is_decided && s.faults.is_coordinator_fenced() {
            let why = "the case wrote a marker that fences the coordinator's";
            return Err(Stop::Unclear(format!("{state}: {why}")));
        }
        if is_transient {
            s.router.reset();
        } else if !is_decided {
            let response = coordinator.init_producer_id(1, InitProducerId::plain(id))?;
            let again = response.error == ErrorCode::CONCURRENT_TRANSACTIONS
                || TRANSIENT.contains(&response.error.0);
            if !can_describe && !again {
                return Ok(());
            }
        }
        if !s.router.pause(RETRY_DELAY) {
            return Err(Stop::Unclear(format!("{error} {state}")));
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
        let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
        coordinator.leave_group(&group, &member)?;
    }
    delete_empty_group(s, &group)
}

fn delete_empty_group(s: &mut TestContext, group: &str) -> Result<(), Stop> {
    s.features
        .require(ApiKey::DeleteGroups, DELETE_GROUPS_VERSION)?;
    loop {
        let coordinator = s.router.coordinator(CoordinatorKey::Group(group))?;
        let error = coordinator.delete_group(group)?;
        if error == ErrorCode::NONE || error == ErrorCode::GROUP_ID_NOT_FOUND {
            return Ok(());
        }
        if !TRANSIENT.contains(&error.0) || !s.router.pause(RETRY_DELAY) {
            return Err(Stop::Unclear(error.to_string()));
        }
    }
}

fn delete_topics(s: &mut TestContext) -> Result<(), Stop> {
    s.features
        .require(ApiKey::DeleteTopics, DELETE_TOPICS_VERSION)?;
    for topic in Vec::from_iter(s.topics.all().map(ToOwned::to_owned)) {
        match administer(s, |broker| broker.delete_topic(&topic))? {
            ErrorCode::NONE | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {}
            error => return Err(Stop::Unclear(error.to_string())),
        }
    }
    Ok(())
}

fn reason(stop: Stop) -> String {
    match stop {
        Stop::Wrong(why) | Stop::Skip(why) | Stop::Unclear(why) => why,
        Stop::ResponseFailure(what) => what.to_string(),
    }
}
