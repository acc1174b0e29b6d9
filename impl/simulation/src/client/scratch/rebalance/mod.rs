//! A group whose members come, go, crash and resubscribe, under either protocol and with or without static membership.
//!
//! - No two members own a partition at the same time.
//! - After each change the group becomes stable, with a complete and balanced assignment that its description shows.
//! - A broker restart changes nothing about a stable group.
//! - `__consumer_offsets` retains no record of a departed member or a deleted group.

mod description;
mod member;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use itertools::Itertools;
use kafka_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::{CreatePartitionsRequest, CreateTopicsRequest, DeleteGroupsRequest};

use super::caller::{Caller, group_id, topic_name};
use crate::client::Context;
use crate::coverage::Category;
use crate::monitor::WRONG_RESPONSE;
use crate::reference::OFFSETS_TOPIC;
use description::{Description, check_listed, describe};
use member::{GROUP, Partitions, Settings, Slot, TOPICS, partitions_of};

/// The most members at one time.
pub(crate) const SLOTS: usize = 4;
/// Several session timeouts.
const DEADLINE: Duration = Duration::from_secs(15);
/// Several heartbeat intervals.
const POLL: Duration = Duration::from_millis(400);

#[derive(Clone, Default)]
pub(crate) struct Group {
    slots: Rc<RefCell<[Slot; SLOTS]>>,
    /// Its description when it was last stable.
    stable: Rc<RefCell<Option<Description>>>,
}

impl Group {
    pub(crate) async fn run_member(self, context: Context, slot: usize) {
        member::run(Caller::new(context), &*self.slots, slot).await;
    }

    /// Changes some members and topics, and waits until the group is stable.
    pub(crate) async fn change(self, context: Context) {
        let mut caller = Caller::new(context);
        change_topics(&mut caller).await;
        // The leader of a classic group must notice, because a static successor would keep the old assignment.
        caller.context.sleep(2 * POLL).await;
        let classic_percent = caller.pick(&[0, 50, 100, 100]);
        let topics = Settings::topics(&caller);
        let is_uniform = caller.chance(50);
        for slot in 0..SLOTS {
            let topics = match is_uniform {
                true => topics.clone(),
                false => Settings::topics(&caller),
            };
            let old = self.slots.borrow()[slot].wanted.clone();
            let new = Settings::new(&caller, caller.chance(classic_percent), topics);
            self.slots.borrow_mut()[slot].wanted = match (old, caller.context.below(10)) {
                (_, 0..2) if slot > 0 => None,
                (Some(old), 2..4) => Some(old.resubscribed(new)),
                (Some(old), 4..6) => Some(old.restarted(new)),
                (Some(old), 6) => Some(old),
                _ => Some(new),
            };
            if caller.chance(40) {
                caller.rest(200).await;
            }
        }
        let stable = self.await_stable(&mut caller).await;
        if let Some(stable) = &stable {
            let monitor = &mut caller.context.shared.borrow_mut().monitor;
            monitor.reach(Category::Behaviour, stable.kind());
        }
        self.stable.replace(stable);
        let slots = self.slots.borrow();
        for id in slots.iter().flat_map(|it| &it.former_ids) {
            check_forgotten(&caller, id);
        }
    }

    async fn await_stable(&self, caller: &mut Caller) -> Option<Description> {
        let (deadline, mut previous) = (caller.context.now() + DEADLINE, None);
        loop {
            caller.context.sleep(POLL).await;
            let description = describe(caller).await?;
            match self.compare(caller, &description) {
                Ok(()) if previous.as_ref() == Some(&description) => return previous,
                Err(why) if caller.context.now() > deadline => {
                    caller.violate("no-progress", format!("{why}: {description:?}"));
                    return None;
                }
                result => previous = result.ok().map(|()| description),
            }
        }
    }

    /// Returns why the group is not yet what its members want.
    fn compare(&self, caller: &Caller, description: &Description) -> Result<(), String> {
        let slots = self.slots.borrow();
        let members = Vec::from_iter(
            slots
                .iter()
                .filter_map(|it| Some((it, it.wanted.as_ref()?))),
        );
        let expected = members
            .iter()
            .map(|(slot, settings)| (slot.id.clone(), slot.described(settings)));
        let expected = BTreeMap::from_iter(expected);
        if slots.iter().any(|it| it.running != it.wanted) || description.members != expected {
            return Err(format!("the description lacks the members {expected:?}"));
        }
        if members.iter().any(|it| it.1.is_classic && it.0.is_joining) {
            return Err("a member awaits its assignment".to_owned());
        }
        let state = if members.is_empty() {
            "Empty"
        } else {
            "Stable"
        };
        let is_classic = members.iter().all(|it| it.1.is_classic);
        if description.state != state
            || !members.is_empty() && is_classic != description.assignor.is_none()
        {
            return Err("the group has the wrong state or type".to_owned());
        }
        let subscribed = |settings: &Settings| partitions_of(caller, &settings.topics);
        let all: Partitions = members.iter().flat_map(|it| subscribed(it.1)).collect();
        let owned: Partitions = members.iter().flat_map(|it| it.0.owned.clone()).collect();
        if owned != all
            || members
                .iter()
                .any(|it| !it.0.owned.is_subset(&subscribed(it.1)))
        {
            return Err("the assignment does not match the subscriptions".to_owned());
        }
        let requested = members.iter().filter_map(|it| it.1.assignor).counts();
        let votes = |name| requested.get(name).copied().unwrap_or(0);
        let is_balanced = |topic: Option<&str>| {
            let is_counted = |name: &str| topic.is_none_or(|it| it == name);
            let subscribers = members
                .iter()
                .filter(|it| it.1.topics.iter().any(|it| is_counted(it)));
            let counts =
                subscribers.map(|it| it.0.owned.iter().filter(|it| is_counted(it.0)).count());
            counts
                .minmax()
                .into_option()
                .is_none_or(|(least, most)| most - least <= 1)
        };
        let is_right = match description.assignor.as_deref() {
            None => true,
            Some("range") => {
                votes("range") >= votes("uniform").max(1)
                    && TOPICS.map(Some).into_iter().all(is_balanced)
            }
            Some(_) => {
                votes("uniform") >= votes("range")
                    && (!members.iter().map(|it| &it.1.topics).all_equal() || is_balanced(None))
            }
        };
        is_right
            .then_some(())
            .ok_or_else(|| format!("the assignment does not follow {requested:?}"))
    }

    /// Runs after a restart of the broker, and once more after the members' heartbeats.
    pub(crate) async fn check_recovered(self, context: Context) {
        let mut caller = Caller::new(context);
        let Some(before) = self.stable.take() else {
            return;
        };
        for _ in 0..2 {
            let after = describe(&mut caller).await;
            if after.as_ref() != Some(&before) {
                let evidence = format!("a restart turns {before:?} into {after:?}");
                caller.violate(WRONG_RESPONSE, evidence);
            }
            check_listed(&mut caller, &before).await;
            caller.context.sleep(POLL).await;
        }
    }

    /// Stops the members and deletes the group.
    pub(crate) async fn dissolve(self, context: Context) {
        let mut caller = Caller::new(context);
        for slot in self.slots.borrow_mut().iter_mut() {
            (slot.wanted, slot.is_closed) = (None, true);
        }
        self.await_stable(&mut caller).await;
        let request = DeleteGroupsRequest::default().with_groups_names(vec![group_id(GROUP)]);
        let version = caller.version::<DeleteGroupsRequest>(..);
        caller
            .call(version, &request, |it| it.results[0].error_code)
            .await;
        check_forgotten(&caller, GROUP);
    }
}

/// Creates a topic that does not exist yet, or adds partitions. Members may subscribe before their topic exists.
async fn change_topics(caller: &mut Caller) {
    for name in TOPICS {
        let count = partitions_of(caller, &BTreeSet::from([name])).len() as i32;
        let added = caller.pick(&[1, 2, 5]);
        if count == 0 && caller.chance(75) {
            let topic = CreatableTopic::default()
                .with_name(topic_name(name))
                .with_num_partitions(added)
                .with_replication_factor(-1);
            let request = CreateTopicsRequest::default().with_topics(vec![topic]);
            caller.call(7, &request, |_| 0).await;
        } else if count > 0 && caller.chance(25) {
            let topic = CreatePartitionsTopic::default()
                .with_name(topic_name(name))
                .with_count(count + added)
                .with_assignments(None);
            let request = CreatePartitionsRequest::default().with_topics(vec![topic]);
            caller.call(3, &request, |_| 0).await;
        }
    }
}

/// Every key of `__consumer_offsets` that contains this name must end with a tombstone.
fn check_forgotten(caller: &Caller, name: &str) {
    let retained = {
        let reference = &caller.shard().reference;
        let topic = reference.live().filter(|it| it.name == OFFSETS_TOPIC);
        let batches = topic.flat_map(|it| &it.logs).flat_map(|it| &it.batches);
        let mut latest = BTreeMap::new();
        for record in batches.flat_map(|it| it.batch.records()) {
            let key = record.key.as_deref().unwrap_or_default();
            if key.windows(name.len()).any(|it| it == name.as_bytes()) {
                latest.insert(key, record.value.is_some());
            }
        }
        let retained = latest.into_iter().find(|it| it.1);
        retained.map(|it| it.0.escape_ascii().to_string())
    };
    if let Some(key) = retained {
        let evidence = format!("{name} is gone, but the key {key} has no tombstone");
        caller.violate("unreclaimed-space", evidence);
    }
}
