//! A consumer group's subscriptions, by topic name or regex.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use im::OrdMap;

use super::{ConsumerGroup, ConsumerMember, ResolvedRegexes};
use crate::error_code::ErrorCode;
use crate::group::Topics;
use crate::records::consumer_group::TopicId;
use crate::types::TopicName;

/// The latest resolution of each regex of a group.
pub(super) type Matched = OrdMap<String, Arc<BTreeSet<TopicName>>>;

impl ConsumerMember {
    /// The topics subscribed by name or regex.
    pub(super) fn topic_names<'a>(
        &'a self,
        matched: &'a Matched,
    ) -> impl Iterator<Item = &'a TopicName> {
        let by_regex = self.value.topic_regex.as_ref();
        let by_regex = by_regex.and_then(|it| matched.get(it));
        self.value
            .topics
            .iter()
            .chain(by_regex.into_iter().flat_map(|it| it.iter()))
    }
}

impl ConsumerGroup {
    /// The regexes that the members subscribe to.
    #[must_use]
    pub fn regexes(&self) -> BTreeSet<&str> {
        let members = self.members.values();
        members
            .filter_map(|it| it.value.topic_regex.as_deref())
            .collect()
    }

    /// Whether the subscriptions were last refreshed against these topics.
    pub(in crate::group) fn has_seen(&self, topics: &Topics) -> bool {
        self.seen.as_ref().is_some_and(|seen| seen.is_same(topics))
    }

    /// Refreshes the subscribed topics, and returns whether they or their partition counts differ from the group epoch's.
    ///
    /// # Errors
    /// COORDINATOR_LOAD_IN_PROGRESS if a regex has never been resolved: treating it as empty would revoke partitions
    /// after every restart.
    pub(super) fn refresh_subscriptions(
        &mut self,
        topics: &Topics,
        resolved: &ResolvedRegexes,
        reads_others: bool,
    ) -> Result<bool, ErrorCode> {
        let is_known = |(regex, names): (&String, _)| self.matched.get(regex) == Some(names);
        if !reads_others && self.has_seen(topics) && resolved.iter().all(is_known) {
            return Ok(false);
        }
        let matched = self.regexes().into_iter().map(|regex| {
            let names = resolved.get(regex).or_else(|| self.matched.get(regex))?;
            Some((regex.to_owned(), Arc::clone(names)))
        });
        let matched: Option<Matched> = matched.collect();
        self.matched = matched.ok_or(ErrorCode::CoordinatorLoadInProgress)?;
        self.seen = Some(topics.clone());
        let before = self.value.topics_hash;
        self.value.topics_hash = self.topics_hash(topics);
        Ok(self.value.topics_hash != before)
    }

    /// A departed member's subscription is removed, which is not a topic metadata change.
    pub(super) fn look_again(&mut self) {
        if let Some(topics) = self.seen.clone() {
            self.value.topics_hash = self.topics_hash(&topics);
        }
    }

    /// The member's subscribed topics that exist.
    pub(super) fn topics_of(&self, member: &ConsumerMember, topics: &Topics) -> BTreeSet<TopicId> {
        let names = member.topic_names(&self.matched);
        names
            .filter_map(|name| Some(topics.get(name)?.id))
            .collect()
    }

    /// All subscribed topic names, or `None` while a regex is unresolved.
    pub(in crate::group) fn topic_names(&self) -> Option<BTreeSet<TopicName>> {
        let mut names = BTreeSet::new();
        for member in self.members.values() {
            let regex = member.value.topic_regex.as_ref();
            if regex.is_some_and(|it| !self.matched.contains_key(it)) {
                return None;
            }
            names.extend(member.topic_names(&self.matched).cloned());
        }
        Some(names)
    }

    /// An FNV-1a hash of the topics' names, IDs and partition counts. It is opaque, so it need not match Kafka's.
    fn topics_hash(&self, topics: &Topics) -> i64 {
        let members = self.members.values();
        let names: BTreeSet<&TopicName> = members
            .flat_map(|member| member.topic_names(&self.matched))
            .collect();
        let mut hash: u64 = 0xcbf2_9ce4_8422_2325;
        let mut add = |bytes: &[u8]| {
            for byte in bytes {
                hash = (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
            }
        };
        let mut any = false;
        for (name, topic) in names
            .into_iter()
            .filter_map(|it| Some((it, topics.get(it)?)))
        {
            any = true;
            add(name.as_str().as_bytes());
            add(&topic.id);
            add(&topic.partitions.to_be_bytes());
        }
        if any { hash.cast_signed() } else { 0 }
    }

    /// The partitions of all subscribed topics, by topic ID.
    pub(super) fn partitions(&self, topics: &Topics) -> BTreeMap<TopicId, i32> {
        let members = self.members.values();
        let names = members.flat_map(|member| member.topic_names(&self.matched));
        let found = names.filter_map(|name| topics.get(name));
        found.map(|topic| (topic.id, topic.partitions)).collect()
    }
}
