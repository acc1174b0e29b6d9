//! Other consumer group requests: offsets, listing, deletion and topic changes.

use fencepost_wire::{
    ConsumerBeat, CoordinatorKey, GroupMember, HeldTopics, TopicPartition, TopicSpec, timed_out,
};

use super::{AGAIN, Consumer, Outcome, Stage, TRANSIENT};

const KIP: &str = "KIP-848";

impl Stage {
    /// Checks that the coordinator generated a member ID.
    pub fn was_given_an_id(&mut self, of: &Consumer) -> Outcome {
        let found = if of.id.is_empty() || of.id == self.consumer("a").id {
            "none"
        } else {
            "some"
        };
        self.expect("the member ID in the response", found, &["some"], "KIP-848")
    }

    /// OffsetCommit for the active partition.
    pub fn commits(
        &mut self,
        version: i16,
        member: &GroupMember,
        offset: i64,
        allowed: &str,
    ) -> Outcome {
        let (group, at) = (self.group.clone(), self.topic_partition());
        let error = loop {
            let coordinator = self.route.coordinator(CoordinatorKey::Group(&group))?;
            let error = coordinator.offset_commit_in(version, &group, member, (&at, offset))?;
            if !TRANSIENT.contains(&error.0) || !self.route.pause(AGAIN) {
                break error;
            }
        };
        let (who, epoch) = (&member.member_id, member.generation_id);
        let partition = at.partition;
        let request =
            format!("OffsetCommit v{version} of {who:?} at {epoch}, {partition}: {offset}");
        self.expect(&request, &error.to_string(), &[allowed], KIP)
    }

    /// OffsetFetch v9 for the active partition: error and offset.
    pub fn fetches(&mut self, member_id: Option<&str>, epoch: i32, allowed: &str) -> Outcome {
        let (group, at) = (self.group.clone(), self.topic_partition());
        let coordinator = self.route.coordinator(CoordinatorKey::Group(&group))?;
        let found = coordinator.offset_fetch_as(&group, (member_id, epoch), &at)?;
        let found = format!("{} {}", found.error, found.offset);
        let request = format!("OffsetFetch v9 of {member_id:?} at {epoch}");
        self.expect(&request, &found, &[allowed], KIP)
    }

    /// The only member's subscription and protocol, from ConsumerGroupDescribe.
    pub fn member_reads(&mut self, allowed: &str) -> Outcome {
        let group = self.group.clone();
        let coordinator = self.route.coordinator(CoordinatorKey::Group(&group))?;
        let members = coordinator.describe_consumer_group(&group)?.members;
        let found = members.first().map_or("nobody".to_owned(), |it| {
            let (topics, regex) = (&it.topics, &it.topic_regex);
            let found = format!("{topics:?} {regex:?} type {}", it.kind);
            found.replace(&self.topic, "")
        });
        self.expect("ConsumerGroupDescribe v1", &found, &[allowed], KIP)
    }

    /// ListGroups v5 of these types and states: the group's protocol type, state and type, if it is there.
    pub fn listed(&mut self, types: &[&str], states: &[&str], allowed: &str) -> Outcome {
        let group = self.group.clone();
        let coordinator = self.route.coordinator(CoordinatorKey::Group(&group))?;
        let groups = coordinator.list_groups_of(types, states)?;
        let found = groups.iter().find(|it| it.id == group);
        let found = found.map_or("not listed".to_owned(), |it| {
            format!("{} {} {}", it.protocol_type, it.state, it.kind)
        });
        let request = format!("ListGroups v5 {types:?} {states:?}");
        self.expect(&request, &found, &[allowed], KIP)
    }

    /// DescribeGroups v6: error and state.
    pub fn described_by_the_old_request(&mut self, allowed: &str) -> Outcome {
        let group = self.group.clone();
        let coordinator = self.route.coordinator(CoordinatorKey::Group(&group))?;
        let (error, state) = coordinator.describe_group(&group)?;
        let found = format!("{error} {state}");
        self.expect("DescribeGroups v6", &found, &[allowed], "KIP-1043")
    }

    /// DeleteGroups.
    pub fn delete_group_now(&mut self, allowed: &str) -> Outcome {
        let group = self.group.clone();
        let coordinator = self.route.coordinator(CoordinatorKey::Group(&group))?;
        let error = coordinator.delete_group(&group)?.to_string();
        self.expect("DeleteGroups v1", &error, &[allowed], KIP)
    }

    /// OffsetDelete of the first partition of the case's topic, or of another one.
    pub fn delete_offset(&mut self, topic: &str, allowed: &str) -> Outcome {
        let at = TopicPartition::new(&format!("{}{topic}", self.topic), 0);
        let group = self.group.clone();
        let coordinator = self.route.coordinator(CoordinatorKey::Group(&group))?;
        let error = coordinator.offset_delete(&group, &at)?.to_string();
        let request = format!("OffsetDelete v0 of {topic:?}");
        self.expect(&request, &error, &[allowed], "KIP-496")
    }

    /// Creates another topic, with this suffix.
    pub fn create_topic(&mut self, name: &str, partitions: usize) -> Outcome {
        let name = format!("{}{name}", self.topic);
        let brokers = self.route.any()?.brokers()?;
        let first = brokers.iter().map(|it| it.id).min().unwrap_or_default();
        let spec = TopicSpec {
            replicas: vec![first; partitions],
            ..TopicSpec::one_partition(&name)
        };
        let error = self.route.any()?.create_topic(&spec)?;
        self.more_topics.push(name.clone());
        if self.consumers.is_empty() {
            self.unseen_topics.push(name);
        }
        self.expect("CreateTopics", &error.to_string(), &["NONE"], KIP)
    }

    /// Gives it more partitions.
    pub fn grow(&mut self, name: &str, partitions: i32) -> Outcome {
        let name = format!("{}{name}", self.topic);
        let error = self.route.any()?.grow_topic(&name, partitions)?;
        self.expect("CreatePartitions", &error.to_string(), &["NONE"], KIP)
    }

    /// Deletes it.
    pub fn delete(&mut self, name: &str) -> Outcome {
        let name = format!("{}{name}", self.topic);
        let error = self.route.any()?.delete_topic(&name)?;
        self.expect("DeleteTopics", &error.to_string(), &["NONE"], KIP)
    }

    /// The group coordinator's metadata may lag Metadata responses, so this waits until another group on the same partition is
    /// assigned the topics.
    pub(super) fn await_topics(&mut self) -> Outcome {
        let topics = std::mem::take(&mut self.unseen_topics);
        if topics.is_empty() {
            return Ok(());
        }
        // Java has the same hash for "up" and "vQ".
        let group_id = self.group.replace("-group", "-grovQ");
        let joins = ConsumerBeat {
            member_id: "scout".to_owned(),
            epoch: 0,
            instance_id: None,
            rack_id: None,
            rebalance_timeout_ms: 60_000,
            topic_regex: None,
            assignor: None,
            owned: Some(HeldTopics::new()),
            topics: Some(topics),
            group_id,
        };
        let leaves = ConsumerBeat {
            epoch: -1,
            ..joins.clone()
        };
        let expected = joins.topics.as_ref().map(Vec::len);
        loop {
            let coordinator = self
                .route
                .coordinator(CoordinatorKey::Group(&joins.group_id))?;
            let answer = coordinator.consumer_heartbeat(1, &joins)?;
            coordinator.consumer_heartbeat(1, &leaves)?;
            if answer.assignment.map(|it| it.len()) == expected {
                coordinator.delete_group(&joins.group_id)?;
                return Ok(());
            }
            if !self.route.pause(AGAIN) {
                return Err(timed_out("the coordinator's topic metadata").into());
            }
        }
    }
}
