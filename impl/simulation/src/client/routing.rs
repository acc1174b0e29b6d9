//! Finds leaders and coordinators with Metadata and FindCoordinator. Without shards, one node is all of them.

use std::collections::BTreeMap;

use kafka_protocol::messages::{FindCoordinatorRequest, MetadataRequest};

use super::{Connection, Context, Target};

/// The node for a target, from the client's cache or from any broker.
pub(super) async fn locate(context: &Context, target: &Target) -> Option<i32> {
    let cached = || context.routes.borrow().get(target).copied();
    let routes = match target {
        _ if !context.topology().is_sharded() || cached().is_some() => return cached(),
        Target::Any => return None,
        Target::Node(node) => return Some(*node),
        Target::Partition(..) => leaders(context).await?,
        Target::Group(key) | Target::Transaction(key) => {
            let request = FindCoordinatorRequest::default()
                .with_key(key.clone().into())
                .with_key_type(matches!(target, Target::Transaction(_)).into());
            let response = Connection::open(context).call(3, &request).await.ok()?;
            vec![(target.clone(), response.node_id.0)]
        }
    };
    context
        .routes
        .borrow_mut()
        .extend(routes.into_iter().filter(|it| it.1 > 0));
    cached()
}

async fn leaders(context: &Context) -> Option<Vec<(Target, i32)>> {
    let connection = Connection::open(context);
    let request = MetadataRequest::default().with_topics(None);
    let mut routes = Vec::new();
    for topic in connection.call(12, &request).await.ok()?.topics {
        let name = topic.name?;
        routes.extend(topic.partitions.iter().map(|it| {
            (
                Target::Partition(name.to_string(), it.partition_index),
                it.leader_id.0,
            )
        }));
    }
    Some(routes)
}

/// If the lookup fails, it connects to any node, which must reject what it does not lead.
pub(super) async fn connect(context: &Context, target: &Target) -> Connection {
    match locate(context, target).await {
        Some(node) => Connection::to(context, node),
        None => Connection::open(context),
    }
}

/// A connection for each target, or without shards one for all.
#[derive(Debug)]
pub(super) struct Connections {
    pub context: Context,
    open: BTreeMap<Target, Connection>,
}

impl Connections {
    pub(super) fn new(context: &Context) -> Self {
        Self {
            context: context.clone(),
            open: BTreeMap::new(),
        }
    }

    /// Like [`Self::new`], with a bootstrap connection.
    pub(super) fn open(context: &Context) -> Self {
        Self {
            context: context.clone(),
            open: [(Target::Any, Connection::open(context))].into(),
        }
    }

    fn key<'a>(&self, target: &'a Target) -> &'a Target {
        if self.context.topology().is_sharded() {
            target
        } else {
            &Target::Any
        }
    }

    pub(super) fn get(&self, target: &Target) -> Option<&Connection> {
        self.open.get(self.key(target))
    }

    pub(super) async fn to(&mut self, target: &Target) -> &Connection {
        let key = self.key(target);
        if !self.open.contains_key(key) {
            self.open
                .insert(key.clone(), connect(&self.context, key).await);
        }
        &self.open[key]
    }

    pub(super) fn close(&mut self, target: &Target) {
        self.open.remove(self.key(target));
    }
}
