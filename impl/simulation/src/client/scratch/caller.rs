//! A reconnecting client that chooses a version for each request.

use std::cell::Ref;
use std::ops::RangeBounds;
use std::time::Duration;

use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::{GroupId, TopicName};
use kafka_protocol::protocol::{Request, StrBytes};
use uuid::Uuid;

use crate::client::routing::{connect, locate};
use crate::client::{Connection, Context, Target};
use crate::monitor::Shard;

pub(super) const TOPICS: [&str; 3] = ["scratch-a", "scratch-b", "scratch-c"];
/// Groups without members.
pub(super) const GROUPS: [&str; 2] = ["offsets-a", "offsets-b"];
pub(super) const MOST_PARTITIONS: i32 = 3;
const RETRY: Duration = Duration::from_millis(60);
/// The attempts at a request once the workload has ended.
const LAST_ATTEMPTS: usize = 4;
/// The attempts at a request for partitions of one shard. They may have been created again on different ones.
const PARTITION_ATTEMPTS: usize = 10;

/// Partitions, grouped by topic.
pub(super) type Selection = Vec<(&'static str, Vec<i32>)>;

pub(super) fn text(value: &str) -> StrBytes {
    StrBytes::from_string(value.to_owned())
}

pub(super) fn topic_name(name: &str) -> TopicName {
    TopicName(text(name))
}

pub(super) fn group_id(name: &str) -> GroupId {
    GroupId(text(name))
}

fn is_retriable(code: i16) -> bool {
    use ResponseError::*;
    matches!(
        ResponseError::try_from_code(code),
        Some(
            NotLeaderOrFollower
                | NotCoordinator
                | NotController
                | CoordinatorNotAvailable
                | CoordinatorLoadInProgress
                | ConcurrentTransactions
        )
    )
}

/// A retriable error among a response's codes, otherwise any error, otherwise 0.
pub(super) fn worst(codes: impl Iterator<Item = i16>) -> i16 {
    codes
        .max_by_key(|it| (is_retriable(*it), *it != 0))
        .unwrap_or(0)
}

pub(super) struct Caller {
    pub context: Context,
    connection: Option<Connection>,
    target: Target,
    /// The node that it last selected.
    node: i32,
}

impl Caller {
    pub(super) fn new(context: Context) -> Self {
        Self {
            context,
            connection: None,
            target: Target::Any,
            node: 1,
        }
    }

    pub(super) fn chance(&self, percent: u64) -> bool {
        self.context.below(100) < percent
    }

    pub(super) fn pick<T: Clone>(&self, choices: &[T]) -> T {
        choices[self.context.below(choices.len() as u64) as usize].clone()
    }

    /// Pauses for about this many milliseconds. Returns whether the workload continues.
    pub(super) async fn rest(&self, millis: u64) -> bool {
        self.context.pause(Duration::from_millis(millis)).await;
        self.context.goes_on()
    }

    /// A random version in `range` that both the broker and the codec have.
    pub(super) fn version<R: Request>(&self, range: impl RangeBounds<i16>) -> i16 {
        let advertised = self.context.shared.borrow().api_versions[&R::KEY].clone();
        let usable = advertised
            .filter(|it| range.contains(it) && (R::VERSIONS.min..=R::VERSIONS.max).contains(it));
        self.pick(&usable.collect_vec())
    }

    /// The factor by which this seed multiplies the partitions of a scratch topic.
    pub(super) fn width(&self) -> i32 {
        if self.context.shared.borrow().swarm.is_wide {
            100
        } else {
            1
        }
    }

    /// Every scratch partition that may exist.
    pub(super) fn all_partitions(&self) -> Selection {
        let indexes = 0..MOST_PARTITIONS * self.width();
        TOPICS.map(|it| (it, indexes.clone().collect())).into()
    }

    /// Up to `most` distinct scratch partitions in random order. Most of them exist.
    pub(super) fn partitions(&self, most: u64) -> Selection {
        let shared = self.context.shared.borrow();
        let exists = |(name, index): &(&str, i32)| {
            shared
                .monitor
                .controller()
                .reference
                .live()
                .any(|it| it.name == *name && it.logs.len() > *index as usize)
        };
        let all = itertools::iproduct!(TOPICS, 0..MOST_PARTITIONS * self.width()).collect_vec();
        let existing = all.iter().copied().filter(exists).collect_vec();
        // Nearly every large selection would otherwise have a partition that does not exist.
        let draw = |_| {
            self.pick(if existing.is_empty() || (self.chance(4) && most < 100) {
                &all
            } else {
                &existing
            })
        };
        let mut selection = Selection::new();
        for (name, index) in (0..=self.context.below(most)).map(draw).unique() {
            match selection.iter_mut().find(|it| it.0 == name) {
                Some((_, indexes)) => indexes.push(index),
                None => selection.push((name, vec![index])),
            }
        }
        selection
    }

    /// The ID that a metadata cache may have for a topic: usually the latest, and sometimes that of a deleted namesake.
    pub(super) fn topic_id(&self, name: &str) -> Uuid {
        let shared = self.context.shared.borrow();
        let mut ids = shared
            .monitor
            .controller()
            .reference
            .topics
            .iter()
            .rev()
            .filter(|it| it.name == name)
            .map(|it| it.id);
        let unknown = || Uuid::from_u128(1000 + name.bytes().map(u128::from).sum::<u128>());
        let latest = ids.next().unwrap_or_else(unknown);
        ids.next().filter(|_| self.chance(5)).unwrap_or(latest)
    }

    /// A value for `current_leader_epoch`: none, the latest or, rarely, a wrong one.
    pub(super) fn leader_epoch(&self) -> i32 {
        let epoch = self.shard().conditions.leader_epoch;
        match self.context.below(20) {
            0 => epoch - 1,
            1 => epoch + 1,
            2..10 => epoch,
            _ => -1,
        }
    }

    /// An offset in or just outside a partition's log.
    pub(super) fn offset_in(&self, name: &str, partition: i32) -> i64 {
        let shard = self.shard();
        let topic = shard.reference.live().find(|it| it.name == name);
        let bounds = topic
            .and_then(|it| it.logs.get(partition as usize))
            .map(|it| *it.bounds.latest())
            .unwrap_or_default();
        let inside =
            bounds.start + self.context.below((bounds.end - bounds.start + 1) as u64) as i64;
        self.pick(&[
            inside,
            inside,
            inside,
            inside,
            bounds.start,
            bounds.start,
            bounds.end,
            bounds.end + 1,
            (bounds.start - 1).max(0),
        ])
    }

    pub(super) fn violate(&self, property: &'static str, evidence: String) {
        self.context
            .shared
            .borrow_mut()
            .monitor
            .violate(property, evidence);
    }

    pub(super) fn is_sharded(&self) -> bool {
        self.context.topology().is_sharded()
    }

    /// The shard that its requests go to.
    pub(super) fn shard(&self) -> Ref<'_, Shard> {
        Ref::map(self.context.shared.borrow(), |it| {
            &it.monitor.shards[it.topology.shard_of(self.node)]
        })
    }

    /// Selects the node for the following requests.
    pub(super) async fn route(&mut self, target: Target) {
        if let Some(node) = locate(&self.context, &target).await {
            self.connection.take_if(|it| it.node != node);
            self.node = node;
        }
        self.target = target;
    }

    /// Selects the node of a random item, and returns the items that it serves.
    pub(super) async fn route_some<T>(
        &mut self,
        items: Vec<T>,
        target: impl Fn(&T) -> Target,
    ) -> Vec<T> {
        if !self.is_sharded() {
            return items;
        }
        let chosen = target(&items[self.context.below(items.len() as u64) as usize]);
        self.route(chosen.clone()).await;
        let routes = self.context.routes.borrow();
        let is_served = |it: Target| {
            it == chosen
                || routes
                    .get(&chosen)
                    .is_some_and(|node| routes.get(&it) == Some(node))
        };
        items
            .into_iter()
            .filter(|it| is_served(target(it)))
            .collect()
    }

    /// As [`Self::route_some`].
    pub(super) async fn route_partitions(&mut self, mut selection: Selection) -> Selection {
        let all = selection
            .iter()
            .flat_map(|(name, indexes)| indexes.iter().map(|it| (*name, *it)));
        let served = self
            .route_some(all.collect(), |it| Target::Partition(it.0.to_owned(), it.1))
            .await;
        selection.retain_mut(|(name, indexes)| {
            indexes.retain(|it| served.contains(&(*name, *it)));
            !indexes.is_empty()
        });
        selection
    }

    pub(super) async fn connection(&mut self) -> &Connection {
        let connection = match self.connection.take() {
            Some(connection) => connection,
            None => connect(&self.context, &self.target).await,
        };
        self.node = connection.node;
        self.connection.insert(connection)
    }

    pub(super) async fn disconnect(&mut self) {
        self.connection = None;
        self.context.pause(RETRY).await;
    }

    /// Returns whether the request should be sent again, having looked for the leader if necessary.
    pub(super) async fn must_retry(&mut self, code: i16) -> bool {
        if code == ResponseError::ConcurrentTransactions.code() {
            self.context.pause(RETRY).await;
        } else if is_retriable(code) {
            self.connection().await.refresh_metadata().await;
            self.disconnect().await;
        }
        is_retriable(code)
    }

    /// Sends a request once. `None` if the connection is lost.
    pub(super) async fn once<R: Request>(
        &mut self,
        version: i16,
        request: &R,
    ) -> Option<R::Response> {
        let response = self.connection().await.call(version, request).await.ok();
        if response.is_none() {
            self.disconnect().await;
        }
        response
    }

    /// Retries until `code` finds no retriable error in the response. `None` if the workload ends first.
    pub(super) async fn call<R: Request>(
        &mut self,
        version: i16,
        request: &R,
        code: impl Fn(&R::Response) -> i16,
    ) -> Option<R::Response> {
        let mut attempts = Attempts::default();
        while attempts.another(self) {
            if let Some(response) = self.once(version, request).await
                && !self.must_retry(code(&response)).await
            {
                return Some(response);
            }
        }
        None
    }
}

/// Limits the retries after the end of the workload.
#[derive(Default)]
pub(super) struct Attempts {
    all: usize,
    late: usize,
}

impl Attempts {
    pub(super) fn another(&mut self, caller: &Caller) -> bool {
        self.all += 1;
        self.late += usize::from(!caller.context.goes_on());
        let may_have_moved = caller.is_sharded() && matches!(caller.target, Target::Partition(..));
        self.late <= LAST_ATTEMPTS && (!may_have_moved || self.all <= PARTITION_ATTEMPTS)
    }
}
