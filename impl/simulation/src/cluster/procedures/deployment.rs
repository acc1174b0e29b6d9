//! Which hosts form which shard, and the commands that an operator runs on them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use fencepost_broker::test_support::{ErrorCodes, first_error};
use fencepost_cluster::{self as engine, Sharding};
use fencepost_storage::{Disk, Position, Random};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::*;
use kafka_protocol::protocol::Request;

use super::variants::Variants;
use crate::cluster::peers::address;
use crate::cluster::testbed::Testbed;
use crate::requests::{message, name};
use crate::swarm::pick;
use crate::topology::CONTROLLER;

const MAX_BACKOFF: Duration = Duration::from_millis(200);

/// The contents of each file of a data directory.
pub(super) type Files = BTreeMap<String, Vec<u8>>;

pub(super) struct Deployment {
    pub bed: Testbed,
    /// For each shard, the host of each node. A node starts on the host with its own number.
    pub shards: Vec<BTreeMap<i32, i32>>,
    pub random: Random,
    /// While a procedure runs in all its variants.
    pub variants: Option<Variants>,
    pub cluster_id: String,
    /// The reasons for which a backup was retried, by their names in the coverage report.
    pub backup_retries: BTreeSet<&'static str>,
    /// Each deletion can raise the leader epoch of the next topic of that name, as an election does.
    pub deleted_topics: u64,
    /// Spare hosts are numbered after all nodes.
    last_host: i32,
    /// For the evidence of a step that never succeeds.
    last_error: Option<ResponseError>,
}

impl Deployment {
    pub(super) fn new(bed: Testbed, random: Random) -> Self {
        Self {
            bed,
            shards: Vec::new(),
            random,
            variants: None,
            cluster_id: "simulated".to_owned(),
            backup_retries: BTreeSet::new(),
            deleted_topics: 0,
            last_host: 900,
            last_error: None,
        }
    }

    pub(super) fn spare_host(&mut self) -> i32 {
        self.last_host += 1;
        self.last_host
    }

    /// Assigns a spare host to a node, and returns it.
    pub(super) fn relocate(&mut self, node: i32) -> i32 {
        let host = self.spare_host();
        let shard = self.shard_of(node);
        self.shards[shard].insert(node, host);
        self.bed.moved.insert(node, host);
        host
    }

    pub(super) fn hosts(&self, shard: usize) -> Vec<i32> {
        self.shards[shard].values().copied().collect()
    }

    /// The hosts of every shard but one.
    pub(super) fn other_hosts(&self, except: usize) -> Vec<i32> {
        let others = (0..self.shards.len()).filter(|shard| *shard != except);
        others.flat_map(|shard| self.hosts(shard)).collect()
    }

    pub(super) fn all_hosts(&self) -> Vec<i32> {
        self.other_hosts(usize::MAX)
    }

    pub(super) fn any_host(&mut self, shard: usize) -> i32 {
        let hosts = self.hosts(shard);
        pick(&mut self.random, &hosts)
    }

    pub(super) fn any_shard(&mut self) -> usize {
        self.random.below(self.shards.len() as u64) as usize
    }

    /// A choice that makes a variant of a procedure. If it is random, repeating an alternative makes that more likely.
    pub(super) fn variant<T: Clone + PartialEq>(&mut self, choices: &[T]) -> T {
        let Some(variants) = &mut self.variants else {
            return pick(&mut self.random, choices);
        };
        let mut distinct = choices.to_vec();
        distinct.dedup();
        distinct.swap_remove(variants.choose(distinct.len()))
    }

    /// As [`Self::variant`], with the chance of `true`.
    pub(super) fn either(&mut self, percent: u64) -> bool {
        self.variant(&Vec::from_iter((0..100).map(|number| number < percent)))
    }

    /// As [`Self::variant`], among the shards.
    pub(super) fn variant_shard(&mut self) -> usize {
        self.variant(&Vec::from_iter(0..self.shards.len()))
    }

    pub(super) fn shard_of(&self, node: i32) -> usize {
        self.bed.plan.topology.shard_of(node)
    }

    pub(super) fn shard_of_host(&self, host: i32) -> usize {
        let mut shards = 0..self.shards.len();
        shards
            .find(|shard| self.hosts(*shard).contains(&host))
            .expect("a member")
    }

    /// The host of a node that a response names.
    pub(super) fn host_of(&self, node: BrokerId) -> Option<i32> {
        self.shards
            .iter()
            .find_map(|hosts| hosts.get(&node.0).copied())
    }

    /// Initialises and starts the founders of the next shard.
    pub(super) fn found_shard(&mut self) {
        let (shard, topology) = (self.shards.len(), self.bed.plan.topology);
        self.shards
            .push(topology.members(shard).map(|node| (node, node)).collect());
        for node in topology.members(shard) {
            self.init(node, false);
        }
    }

    /// `cluster init` on an empty disk, and a start.
    pub(super) fn init(&mut self, node: i32, joins: bool) {
        let shard = self.shard_of(node);
        let voters = |shard: usize| {
            self.shards[shard]
                .iter()
                .map(|(node, host)| (*node, address(*host)))
                .collect()
        };
        let mut sharding = Sharding::default();
        match shard {
            CONTROLLER => sharding.shards = self.bed.plan.topology.shards as u16,
            _ => (sharding.shard, sharding.controllers) = (shard as u16, voters(CONTROLLER)),
        }
        let (voters, host) = (voters(shard), self.shards[shard][&node]);
        let disk = self.bed.replace_disk(host);
        engine::init_shard(&disk, &self.cluster_id, node, &voters, joins, sharding)
            .expect("the disk is empty");
        self.bed.start(host);
    }

    /// `cluster add`, through a host of the node's shard.
    pub(super) fn add(&mut self, node: i32, through: i32) {
        let shard = self.shard_of(node);
        let listener = message!(add_raft_voter_request::Listener {
            name: name(&format!("SHARD_{shard}")),
            host: name("node"),
            port: self.shards[shard][&node] as u16,
        });
        let request = message!(AddRaftVoterRequest {
            cluster_id: None,
            timeout_ms: 3000,
            voter_id: node,
            listeners: vec![listener],
        });
        self.retry("`cluster add`", |this| this.succeed(through, 0, &request));
    }

    pub(super) fn read_files(&self, host: i32) -> Files {
        let disk = &self.bed.disks[&host];
        let read = |(path, length): (String, u64)| {
            let bytes = disk
                .open(&path)
                .and_then(|file| file.read_vec(length as usize, 0));
            (path, bytes.expect("the disk works"))
        };
        disk.files().into_iter().map(read).collect()
    }

    /// Copies files to an empty disk. Like `cp`, it fsyncs nothing.
    pub(super) fn write_files(&mut self, host: i32, files: &Files) -> Arc<dyn Disk> {
        let disk = self.bed.replace_disk(host);
        for (path, bytes) in files {
            let directory = path.rsplit_once('/').map_or("", |(directory, _)| directory);
            let written = disk
                .create_dir(directory)
                .and_then(|()| disk.create(path)?.write_at(bytes, 0));
            written.expect("the disk works");
        }
        disk
    }

    /// `cluster recover`, after a dry run and before a power loss. Returns the last position that it keeps.
    pub(super) fn recover(&mut self, node: i32, host: i32) -> Position {
        let (disk, before) = (self.bed.disk(host), self.read_files(host));
        let contents = engine::inspect(&disk)
            .and_then(|_| engine::contents(&disk))
            .expect("a dry run reads a backup");
        assert!(
            self.read_files(host) == before,
            "a dry run changes the directory"
        );
        // As the guide requires, the leader epochs since an earlier recovery have not outrun the clock.
        let seconds = self.bed.clock().now.as_millis() as u64 / 1000;
        let highest = self.bed.highest_term + self.deleted_topics;
        let lead = highest.saturating_sub(engine::term_after_recovery(0, seconds));
        // A larger lead is a jump of the term, for which no operator would wait.
        if (1..10 + self.deleted_topics).contains(&lead) {
            self.bed.run_at_most(Duration::from_secs(lead), |_| false);
        }
        let now = UNIX_EPOCH + Duration::from_millis(self.bed.clock().now.as_millis() as u64);
        engine::recover(&disk, &[(node, address(host))].into(), now)
            .expect("a backup can be recovered");
        self.bed.disks[&host].lose_power();
        contents.last
    }

    /// The leader's host, if it responds and has no warning, as `cluster status` requires.
    pub(super) fn healthy_leader(&mut self, shard: usize) -> Option<i32> {
        let (leader, warnings) = self.status(shard)?;
        warnings.is_empty().then_some(leader)
    }

    /// The host of a shard's leader, and its warnings.
    pub(super) fn status(&mut self, shard: usize) -> Option<(i32, Vec<String>)> {
        let partition =
            describe_quorum_request::PartitionData::default().with_partition_index(shard as i32);
        let topic = message!(describe_quorum_request::TopicData {
            topic_name: name("__cluster_metadata"),
            partitions: vec![partition],
        });
        let host = self.any_host(shard);
        let response = self.succeed(
            host,
            2,
            &DescribeQuorumRequest::default().with_topics(vec![topic]),
        )?;
        let quorum = &response.topics[0].partitions[0];
        let warnings = quorum.error_message.iter().flat_map(|text| text.lines());
        Some((
            self.host_of(quorum.leader_id)?,
            warnings.map(str::to_owned).collect(),
        ))
    }

    /// `cluster status --wait`.
    pub(super) fn await_health(&mut self) {
        self.retry("`cluster status --wait`", |this| {
            (0..this.shards.len()).try_for_each(|shard| this.healthy_leader(shard).map(drop))
        });
    }

    /// The response, unless it has an error.
    pub(super) fn succeed<R: Request<Response: ErrorCodes>>(
        &mut self,
        host: i32,
        version: i16,
        request: &R,
    ) -> Option<R::Response> {
        let response = self.bed.request(host, version, request)?;
        self.last_error = first_error(&response);
        self.last_error.is_none().then_some(response)
    }

    /// Repeats an admin request at the controller until it succeeds, or fails as the retry of a success does.
    pub(super) fn administer<R: Request<Response: ErrorCodes>>(
        &mut self,
        version: i16,
        request: &R,
        on_retry: Option<ResponseError>,
    ) {
        self.retry(std::any::type_name::<R>(), |this| {
            let host = this.any_host(CONTROLLER);
            let error = first_error(&this.bed.request(host, version, request)?);
            (error.is_none() || error == on_retry).then_some(())
        });
    }

    /// Sends a request that the controller must fail with this error, because another shard is away.
    pub(super) fn administer_in_vain<R: Request<Response: ErrorCodes>>(
        &mut self,
        version: i16,
        request: &R,
        expected: ResponseError,
    ) {
        let name = std::any::type_name::<R>();
        self.retry(name, |this| {
            let host = this.any_host(CONTROLLER);
            let error = first_error(&this.bed.request(host, version, request)?);
            assert!(
                error.is_some_and(|error| error.is_retriable()),
                "{name} returns {error:?} although a shard lacks the change"
            );
            (error == Some(expected)).then_some(())
        });
    }

    /// The first attempts follow each other quickly, so they fall into the first moments after a start.
    pub(super) fn retry<T>(
        &mut self,
        what: &str,
        mut attempt: impl FnMut(&mut Self) -> Option<T>,
    ) -> T {
        let (deadline, mut backoff) = (
            self.bed.now + self.bed.time_limit(),
            Duration::from_millis(1),
        );
        loop {
            if let Some(result) = attempt(self) {
                return result;
            }
            assert!(
                self.bed.now < deadline,
                "{what} does not succeed (last error: {:?})",
                self.last_error
            );
            self.bed.run_at_most(backoff, |_| false);
            backoff = (backoff * 3 / 2).min(MAX_BACKOFF);
        }
    }
}
