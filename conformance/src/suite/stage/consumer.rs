//! KIP-848 members and their heartbeats.

use std::time::{Duration, Instant};

use fencepost_wire::{ConsumerBeat, CoordinatorKey, ErrorCode, GroupMember, HeldTopics};

use super::{AGAIN, Outcome, Stage, Stop, TRANSIENT};
use crate::suite::judge::Judge;

const KIP: &str = "KIP-848";
/// The timeout for convergence. Kafka computes at most one assignment per second.
pub(super) const PATIENCE: Duration = Duration::from_secs(30);

/// A member, with its last epoch and assignment.
#[derive(Clone, Debug)]
pub struct Consumer {
    name: &'static str,
    instance_id: Option<&'static str>,
    /// Its member ID.
    pub id: String,
    /// Its epoch.
    pub epoch: i32,
    held: HeldTopics,
}

/// The owned partitions in a heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Owned {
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
pub struct Beat {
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
pub const KEEP: Beat = Beat {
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
pub const JOIN: Beat = Beat {
    epoch: Some(0),
    rebalance_ms: 60_000,
    topics: Some(&[""]),
    owned: Owned::Nothing,
    ..KEEP
};

/// Reports the owned partitions.
pub const HAS: Beat = Beat {
    owned: Owned::Told,
    ..KEEP
};

/// Leaves.
pub const LEAVE: Beat = Beat {
    epoch: Some(-1),
    ..KEEP
};

/// A static member leaves for a while.
pub const PAUSE: Beat = Beat {
    epoch: Some(-2),
    ..KEEP
};

impl Consumer {
    /// The member as it commits offsets, at an epoch.
    pub fn at(&self, epoch: i32) -> GroupMember {
        GroupMember {
            generation_id: epoch,
            member_id: self.id.clone(),
            instance_id: None,
        }
    }
}

impl Stage {
    /// A client that has not joined yet.
    pub fn consumer(&self, name: &'static str) -> Consumer {
        Consumer {
            name,
            instance_id: None,
            id: format!("{}-{name}", self.group),
            epoch: 0,
            held: HeldTopics::new(),
        }
    }

    /// The same with an instance ID.
    pub fn consumer_as(&self, name: &'static str, instance_id: &'static str) -> Consumer {
        Consumer {
            instance_id: Some(instance_id),
            ..self.consumer(name)
        }
    }

    /// Sends a heartbeat, expecting one of these errors, or epochs and assignments.
    pub fn pulse(&mut self, of: &mut Consumer, beat: Beat, allowed: &[&str]) -> Outcome {
        let found = self.send_pulse(of, beat)?;
        self.expect(&worded(of, beat), &found, allowed, KIP)
    }

    /// Acknowledges assignments until the member reaches this epoch and assignment.
    pub fn comes_to(&mut self, of: &mut Consumer, expected: &str) -> Outcome {
        self.comes_to_any(of, &[expected])
    }

    /// The same, with several allowed outcomes.
    pub fn comes_to_any(&mut self, of: &mut Consumer, allowed: &[&str]) -> Outcome {
        let since = Instant::now();
        loop {
            let answer = self.send_pulse(of, HAS)?;
            let found = if answer.starts_with("epoch") {
                let held = self.named(&of.held)?;
                format!("epoch {} with {held}", of.epoch)
            } else {
                answer
            };
            let is_over = since.elapsed() > PATIENCE || !found.starts_with("epoch");
            if allowed.contains(&found.as_str()) || is_over || !self.a_little_later()? {
                let request = format!("heartbeats of {}", of.name);
                return self.expect(&request, &found, allowed, KIP);
            }
        }
    }

    /// Waits, or advances our broker's clock, towards the next assignment. Returns false after the deadline.
    pub(super) fn a_little_later(&mut self) -> Result<bool, Stop> {
        if self.judge.as_ref().is_some_and(Judge::takes_orders) {
            self.pass_ms(250)?;
        }
        Ok(self.route.pause(AGAIN))
    }

    fn send_pulse(&mut self, of: &mut Consumer, beat: Beat) -> Result<String, Stop> {
        self.require(68, "ConsumerGroupHeartbeat", beat.version)?;
        self.await_topics()?;
        let group = beat.group_id.map_or(self.group.clone(), str::to_owned);
        let name = |it: &&str| format!("{}{it}", self.topic);
        let owned = match beat.owned {
            Owned::Unsaid => None,
            Owned::Nothing => Some(HeldTopics::new()),
            Owned::Told => Some(of.held.clone()),
            Owned::Only(partitions) => {
                let topic = self.topic.clone();
                let ids = self.route.any()?.topic_ids()?;
                let ids = ids.into_iter().filter(|(_, name)| *name == topic);
                Some(ids.map(|(id, _)| (id, partitions.to_vec())).collect())
            }
        };
        let request = ConsumerBeat {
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
        let answer = loop {
            let coordinator = self.route.coordinator(CoordinatorKey::Group(&self.group))?;
            let answer = coordinator.consumer_heartbeat(beat.version, &request)?;
            if !TRANSIENT.contains(&answer.error.0) {
                break answer;
            }
            self.route.reset();
            if !self.route.pause(AGAIN) {
                break answer;
            }
        };
        if answer.error != ErrorCode::NONE {
            return Ok(answer.error.to_string());
        }
        if let Some(id) = answer.member_id {
            self.consumers.insert(id.clone(), (of.name, of.instance_id));
            of.id = id;
        }
        of.epoch = answer.epoch;
        let mut found = format!("epoch {}", answer.epoch);
        if let Some(assignment) = answer.assignment {
            found = format!("{found}, assigned {}", self.named(&assignment)?);
            of.held = assignment;
        }
        Ok(found)
    }

    /// Formats partitions, with a topic suffix unless they are of the case's topic.
    fn named(&mut self, held: &HeldTopics) -> Result<String, Stop> {
        let mut words = Vec::new();
        for (id, partitions) in held {
            if !self.topic_names.contains_key(id) {
                let found = self.route.any()?.topic_ids()?;
                self.topic_names.extend(found);
            }
            let name = self.topic_names.get(id).map_or("gone", String::as_str);
            let name = name.strip_prefix(&self.topic).unwrap_or(name);
            let slash = if name.is_empty() { "" } else { "/" };
            words.extend(partitions.iter().map(|at| format!("{name}{slash}{at}")));
        }
        words.sort();
        if words.is_empty() {
            return Ok("nothing".to_owned());
        }
        Ok(words.join(" "))
    }

    /// Repeats ConsumerGroupDescribe until it shows this state, group and assignment epochs, assignor, and each member's epoch,
    /// assignment and differing target.
    pub fn group_becomes(&mut self, expected: &str) -> Outcome {
        self.require(69, "ConsumerGroupDescribe", 1)?;
        let since = Instant::now();
        loop {
            let found = self.group_described()?;
            let is_over = since.elapsed() > PATIENCE;
            if found == expected || is_over || !self.route.pause(AGAIN) {
                return self.expect("ConsumerGroupDescribe v1", &found, &[expected], KIP);
            }
        }
    }

    fn group_described(&mut self) -> Result<String, Stop> {
        let group = self.group.clone();
        let coordinator = self.route.coordinator(CoordinatorKey::Group(&group))?;
        let found = coordinator.describe_consumer_group(&group)?;
        if found.error != ErrorCode::NONE {
            return Ok(found.error.to_string());
        }
        let mut members = Vec::new();
        for member in found.members {
            let name = self.consumers.get(&member.id).map_or("?", |it| it.0);
            let instance = member
                .instance_id
                .map_or(String::new(), |it| format!(" as {it}"));
            let has = self.named(&member.assignment)?;
            let target = self.named(&member.target)?;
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
    pub(super) fn dismiss_consumers(&mut self) -> Outcome {
        for (id, (name, instance_id)) in std::mem::take(&mut self.consumers) {
            let mut gone = Consumer {
                instance_id,
                id,
                ..self.consumer(name)
            };
            // Some have left already.
            self.send_pulse(&mut gone, LEAVE)?;
        }
        // Their responses have named them again.
        self.consumers.clear();
        Ok(())
    }
}

fn worded(of: &Consumer, beat: Beat) -> String {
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
