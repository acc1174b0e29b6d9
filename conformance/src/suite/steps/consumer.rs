//! KIP-848 members and their heartbeats.

use std::time::{Duration, Instant};

use super::broker;
use crate::suite::context::{Outcome, RETRY_DELAY, Stop, TestContext};
use fencepost_client::{
    AssignedPartitions, ConsumerHeartbeat, CoordinatorKey, ErrorCode, GroupMember, timed_out,
};
use kafka_protocol::messages::ApiKey;

const KIP: &str = "KIP-848";
/// The timeout for convergence. Kafka computes at most one assignment per second.
pub(super) const TIMEOUT: Duration = Duration::from_secs(30);
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(20);

/// A member, with its last epoch and assignment.
#[derive(Clone, Debug)]
pub(crate) struct Consumer {
    name: &'static str,
    instance_id: Option<&'static str>,
    /// Its member ID.
    pub id: String,
    /// Its epoch.
    pub epoch: i32,
    held: AssignedPartitions,
}

/// The owned partitions in a heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Owned {
    /// Nothing has changed.
    Unsaid,
    /// None.
    Nothing,
    /// Its last assignment.
    Told,
    /// These of the case's topic.
    Only(&'static [i32]),
}

/// A heartbeat. Topic names are suffixes of the case's topic.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Heartbeat {
    /// Version of the request.
    pub version: i16,
    /// Another epoch than the member's.
    pub epoch: Option<i32>,
    /// Another member ID.
    pub member_id: Option<&'static str>,
    /// Another group.
    pub group_id: Option<&'static str>,
    /// Another instance ID.
    pub instance_id: Option<&'static str>,
    /// Rack.
    pub rack_id: Option<&'static str>,
    /// The rebalance timeout.
    pub rebalance_ms: i32,
    /// Topics by name.
    pub topics: Option<&'static [&'static str]>,
    /// The subscribed regex.
    pub regex: Option<&'static str>,
    /// Assignor.
    pub assignor: Option<&'static str>,
    /// The owned partitions.
    pub owned: Owned,
}

/// Nothing has changed.
pub(crate) const KEEP: Heartbeat = Heartbeat {
    version: 1,
    epoch: None,
    member_id: None,
    group_id: None,
    instance_id: None,
    rack_id: None,
    rebalance_ms: -1,
    topics: None,
    regex: None,
    assignor: None,
    owned: Owned::Unsaid,
};

/// Joins to read the case's topic.
pub(crate) const JOIN: Heartbeat = Heartbeat {
    epoch: Some(0),
    rebalance_ms: 60_000,
    topics: Some(&[""]),
    owned: Owned::Nothing,
    ..KEEP
};

/// Reports the owned partitions.
pub(crate) const HAS: Heartbeat = Heartbeat {
    owned: Owned::Told,
    ..KEEP
};

/// Leaves.
pub(crate) const LEAVE: Heartbeat = Heartbeat {
    epoch: Some(-1),
    ..KEEP
};

/// A static member leaves for a while.
pub(crate) const PAUSE: Heartbeat = Heartbeat {
    epoch: Some(-2),
    ..KEEP
};

impl Consumer {
    /// The member as it commits offsets, at an epoch.
    pub(crate) fn at(&self, epoch: i32) -> GroupMember {
        GroupMember {
            generation_id: epoch,
            member_id: self.id.clone(),
            instance_id: None,
        }
    }

    /// The member as it commits offsets now.
    pub(crate) fn current(&self) -> GroupMember {
        GroupMember {
            instance_id: self.instance_id.map(str::to_owned),
            ..self.at(self.epoch)
        }
    }
}

/// A client that has not joined yet.
pub(crate) fn new_member(s: &TestContext, name: &'static str) -> Consumer {
    Consumer {
        name,
        instance_id: None,
        id: format!("{}-{name}", s.group.id()),
        epoch: 0,
        held: AssignedPartitions::new(),
    }
}

/// A member with an instance ID, which has not joined yet.
pub(crate) fn new_static_member(
    s: &TestContext,
    name: &'static str,
    instance_id: &'static str,
) -> Consumer {
    Consumer {
        instance_id: Some(instance_id),
        ..new_member(s, name)
    }
}

/// Sends a heartbeat, expecting one of these errors, or epochs and assignments.
pub(crate) fn heartbeat(
    s: &mut TestContext,
    of: &mut Consumer,
    beat: Heartbeat,
    allowed: &[&str],
) -> Outcome {
    let found = send_heartbeat(s, of, beat)?;
    s.expect(&request_text(of, beat), &found, allowed, KIP)
}

/// Acknowledges assignments until the member reaches this epoch and assignment.
pub(crate) fn converges_to(s: &mut TestContext, of: &mut Consumer, expected: &str) -> Outcome {
    converges_to_any(s, of, &[expected])
}

/// Sends heartbeats until the member has one of the allowed epochs and assignments.
pub(crate) fn converges_to_any(
    s: &mut TestContext,
    of: &mut Consumer,
    allowed: &[&str],
) -> Outcome {
    let since = Instant::now();
    loop {
        let response = send_heartbeat(s, of, HAS)?;
        let found = if response.starts_with("epoch") {
            let held = s.topics.format_assignment(&mut s.router, &of.held)?;
            format!("epoch {} with {held}", of.epoch)
        } else {
            response
        };
        let is_over = since.elapsed() > TIMEOUT || !found.starts_with("epoch");
        if allowed.contains(&found.as_str()) || is_over || !await_next_assignment(s)? {
            let request = format!("heartbeats of {}", of.name);
            return s.expect(&request, &found, allowed, KIP);
        }
    }
}

/// Sends `first`, and then acknowledges assignments until the member owns this many partitions at another epoch. Brokers may
/// number their epochs as they like.
pub(crate) fn await_partitions(
    s: &mut TestContext,
    of: &mut Consumer,
    first: Heartbeat,
    count: usize,
) -> Outcome {
    // The loop also waits for a coordinator that does not know the topic yet.
    s.topics.take_unpropagated();
    let (before, mut beat) = (of.epoch, first);
    loop {
        let response = send_heartbeat(s, of, beat)?;
        if response == ErrorCode::UNSUPPORTED_VERSION.to_string() {
            return Err(Stop::Skip(
                "the consumer group protocol is disabled".to_owned(),
            ));
        }
        if !response.starts_with("epoch") {
            return Err(Stop::Wrong(format!(
                "{}: {response}",
                request_text(of, beat)
            )));
        }
        // An automatically created topic may have further partitions.
        let owned = of.held.values().flatten().count().min(2);
        if of.epoch < 0 || of.epoch != before && owned == count {
            s.note(format!(
                "member {} owns {count} partitions at epoch {}",
                of.name, of.epoch
            ));
            return Ok(());
        }
        beat = HAS;
        if !await_next_assignment(s)? || !s.router.pause(HEARTBEAT_INTERVAL) {
            let reason = format!(
                "member {} still owns {owned} partitions, not {count}",
                of.name
            );
            return Err(Stop::Unclear(reason));
        }
    }
}

/// Waits, or advances our broker's clock, towards the next assignment. Returns false after the deadline.
pub(super) fn await_next_assignment(s: &mut TestContext) -> Result<bool, Stop> {
    if s.faults.is_in_process() {
        broker::advance_ms(s, 250)?;
    }
    Ok(s.router.pause(RETRY_DELAY))
}

fn send_heartbeat(s: &mut TestContext, of: &mut Consumer, beat: Heartbeat) -> Result<String, Stop> {
    s.features
        .require(ApiKey::ConsumerGroupHeartbeat, beat.version)?;
    await_topics(s)?;
    let group = beat.group_id.map_or(s.group.id(), str::to_owned);
    let name = |it: &&str| format!("{}{it}", s.topics.name());
    let owned = match beat.owned {
        Owned::Unsaid => None,
        Owned::Nothing => Some(AssignedPartitions::new()),
        Owned::Told => Some(of.held.clone()),
        Owned::Only(partitions) => {
            let topic = s.topics.name().to_owned();
            let ids = s.router.any()?.topic_ids()?;
            let ids = ids.into_iter().filter(|(_, name)| *name == topic);
            Some(ids.map(|(id, _)| (id, partitions.to_vec())).collect())
        }
    };
    let request = ConsumerHeartbeat {
        group_id: group.clone(),
        member_id: beat.member_id.map_or(of.id.clone(), str::to_owned),
        epoch: beat.epoch.unwrap_or(of.epoch),
        instance_id: beat.instance_id.or(of.instance_id).map(str::to_owned),
        rack_id: beat.rack_id.map(str::to_owned),
        rebalance_timeout_ms: beat.rebalance_ms,
        topics: beat.topics.map(|names| names.iter().map(name).collect()),
        topic_regex: beat.regex.map(|it| match it {
            "" => String::new(),
            it => name(&it),
        }),
        assignor: beat.assignor.map(str::to_owned),
        owned,
    };
    let own_group = s.group.id();
    let response = s.retry(|router| {
        let coordinator = router.coordinator(CoordinatorKey::Group(&own_group))?;
        coordinator.consumer_heartbeat(beat.version, &request)
    })?;
    if response.error != ErrorCode::NONE {
        return Ok(response.error.to_string());
    }
    if let Some(id) = response.member_id {
        s.group.add_consumer(id.clone(), (of.name, of.instance_id));
        of.id = id;
    }
    of.epoch = response.epoch;
    let mut found = format!("epoch {}", response.epoch);
    if let Some(assignment) = response.assignment {
        found = format!(
            "{found}, assigned {}",
            s.topics.format_assignment(&mut s.router, &assignment)?
        );
        of.held = assignment;
    }
    Ok(found)
}

/// Repeats ConsumerGroupDescribe until it shows this state, group and assignment epochs, assignor, and each member's epoch,
/// assignment and differing target.
pub(crate) fn group_becomes(s: &mut TestContext, expected: &str) -> Outcome {
    s.features.require(ApiKey::ConsumerGroupDescribe, 1)?;
    let since = Instant::now();
    loop {
        let found = group_described(s)?;
        let is_over = since.elapsed() > TIMEOUT;
        if found == expected || is_over || !s.router.pause(RETRY_DELAY) {
            return s.expect("ConsumerGroupDescribe v1", &found, &[expected], KIP);
        }
    }
}

fn group_described(s: &mut TestContext) -> Result<String, Stop> {
    let group = s.group.id();
    let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
    let found = coordinator.describe_consumer_group(&group)?;
    if found.error != ErrorCode::NONE {
        return Ok(found.error.to_string());
    }
    let mut members = Vec::new();
    for member in found.members {
        let name = s.group.consumer_name(&member.id);
        let instance = member
            .instance_id
            .map_or(String::new(), |it| format!(" as {it}"));
        let has = s
            .topics
            .format_assignment(&mut s.router, &member.assignment)?;
        let target = s.topics.format_assignment(&mut s.router, &member.target)?;
        let target = if target == has {
            String::new()
        } else {
            format!(" for {target}")
        };
        members.push(format!(
            "{name}{instance} {} has {has}{target}",
            member.epoch
        ));
    }
    members.sort();
    let (epoch, assigned) = found.epochs;
    let head = format!("{} {epoch}/{assigned} {}", found.state, found.assignor);
    members.insert(0, head);
    Ok(members.join("; "))
}

/// Removes the remaining members.
pub(super) fn remove_all(s: &mut TestContext) -> Outcome {
    for (id, (name, instance_id)) in s.group.take_consumers() {
        let mut gone = Consumer {
            instance_id,
            id,
            ..new_member(s, name)
        };
        // Some have left already.
        send_heartbeat(s, &mut gone, LEAVE)?;
    }
    // Their responses have named them again.
    s.group.take_consumers();
    Ok(())
}

/// The group coordinator's metadata may lag Metadata responses, so this waits until another group on the same partition is
/// assigned the topics.
fn await_topics(s: &mut TestContext) -> Outcome {
    let topics = s.topics.take_unpropagated();
    if topics.is_empty() {
        return Ok(());
    }
    // Java has the same hash for "up" and "vQ".
    let group_id = s.group.id().replace("-group", "-grovQ");
    let joins = ConsumerHeartbeat {
        member_id: "scout".to_owned(),
        epoch: 0,
        instance_id: None,
        rack_id: None,
        rebalance_timeout_ms: 60_000,
        topic_regex: None,
        assignor: None,
        owned: Some(AssignedPartitions::new()),
        topics: Some(topics),
        group_id,
    };
    let leaves = ConsumerHeartbeat {
        epoch: -1,
        ..joins.clone()
    };
    let expected = joins.topics.as_ref().map(Vec::len);
    loop {
        let coordinator = s
            .router
            .coordinator(CoordinatorKey::Group(&joins.group_id))?;
        let response = coordinator.consumer_heartbeat(1, &joins)?;
        coordinator.consumer_heartbeat(1, &leaves)?;
        if response.assignment.map(|it| it.len()) == expected {
            coordinator.delete_group(&joins.group_id)?;
            return Ok(());
        }
        if !s.router.pause(RETRY_DELAY) {
            return Err(timed_out("the coordinator's topic metadata").into());
        }
    }
}

fn request_text(of: &Consumer, beat: Heartbeat) -> String {
    let mut words = format!("heartbeat v{} of {} at {}", beat.version, of.name, of.epoch);
    let mut add = |what: &str, it: Option<String>| {
        if let Some(it) = it {
            words.push_str(&format!(", {what} {it}"));
        }
    };
    add("member epoch", beat.epoch.map(|it| it.to_string()));
    add("reads", beat.topics.map(|it| format!("{it:?}")));
    add("expression", beat.regex.map(|it| format!("{it:?}")));
    add("assignor", beat.assignor.map(|it| format!("{it:?}")));
    let has = (beat.owned != Owned::Unsaid).then(|| format!("{:?}", beat.owned));
    add("has", has);
    words
}
