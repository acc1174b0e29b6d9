//! A member's two nodes: the follower, which it always has, and the leader of a term that it has won.

use std::collections::BTreeMap;
use std::time::Duration;

use tracing::warn;

use super::interface::{NodeTag, Output};
use super::leader::Leader;
use crate::maintenance::Report;
use crate::metadata_log::registry::Registry;
use crate::node::Node;

#[derive(Debug)]
pub(super) struct Nodes {
    /// It has the committed state only, on a leading member too.
    pub(super) follower: Node,
    /// It is kept while the quorum is unreachable, because the term may continue.
    pub(super) leader: Option<Leader>,
    is_leading: bool,
}

impl Nodes {
    pub(super) fn new(follower: Node) -> Self {
        Self {
            follower,
            leader: None,
            is_leading: false,
        }
    }

    /// Whether requests go to the leader.
    pub(super) fn is_leading(&self) -> bool {
        self.is_leading
    }

    /// Sends requests to the leader if it is open and has a quorum. Returns whether another node serves them now.
    pub(super) fn select(&mut self, has_quorum: bool) -> bool {
        let is_leading = self.leader.is_some() && has_quorum;
        if let Some(leader) = &mut self.leader
            && has_quorum
            && !self.is_leading
        {
            leader.node.take_first_batches(&mut self.follower);
        }
        is_leading != std::mem::replace(&mut self.is_leading, is_leading)
    }

    /// The node that serves clients now.
    pub(super) fn serving(&self) -> &Node {
        let leader = self.leader.as_ref().filter(|_| self.is_leading);
        leader.map_or(&self.follower, |leader| &leader.node)
    }

    pub(super) fn term(&self) -> Option<u64> {
        self.leader.as_ref().map(|leader| leader.term)
    }

    /// The newest registry. The leader's may be ahead of the committed one.
    pub(super) fn registry(&self) -> &Registry {
        let leader = self.leader.as_ref();
        let node = leader.map_or(&self.follower, |leader| &leader.node);
        node.state().metadata.registry()
    }

    /// Whether there is a leader, in a cluster with shards that it has exchanged metadata with.
    pub(super) fn has_joined(&self) -> bool {
        self.leader.is_some() && self.registry().origin().is_some()
    }

    /// Whether copied metadata names a shard that the serving node's topology lacks.
    pub(super) fn has_undescribed_shard(&self) -> bool {
        let state = self.serving().state();
        state.metadata.registry().shards().len() > state.config.topology.others.len() + 1
    }

    pub(super) fn maintained(&mut self, report: Report) {
        match &mut self.leader {
            Some(leader) => leader.node.maintained(report),
            // Retention is the leader's decision. A follower only reports file problems.
            None => self.follower.stored(BTreeMap::new()),
        }
    }

    /// Logs both nodes' problems and outputs their jobs, tagged so that a later term's leader receives no earlier term's result.
    pub(super) fn poll(&mut self, outputs: &mut Vec<Output>) {
        let leader = self.leader.as_mut();
        let leader = leader.map(|leader| (NodeTag(Some(leader.term)), &mut leader.node));
        for (tag, node) in std::iter::once((NodeTag(None), &mut self.follower)).chain(leader) {
            for problem in node.take_problems() {
                warn!("{problem}");
            }
            let jobs = node.take_jobs().into_iter();
            outputs.extend(jobs.map(|job| Output::Job(tag, job)));
        }
    }

    pub(super) fn wakes(&self) -> Duration {
        let leader = self.leader.iter().map(|leader| leader.node.wakes());
        leader.fold(self.follower.wakes(), Duration::min)
    }
}
