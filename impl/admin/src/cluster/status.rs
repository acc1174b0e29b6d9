//! The state of a cluster, from DescribeQuorum.

use std::fmt;
use std::time::Duration;

use kafka_protocol::messages::describe_quorum_response::{Node, PartitionData};
use serde::ser::SerializeStruct;
use serde::{Serialize, Serializer};

use super::clock;

/// The broker's tagged fields of a partition, with one message on each line.
const REJECTIONS_TAG: i32 = 10_000;
const NOTICES_TAG: i32 = 10_001;
const CLUSTER_ID_TAG: i32 = 10_002;

#[derive(Debug)]
pub struct Status {
    /// By number, and never empty.
    pub(super) shards: Vec<ShardStatus>,
}

#[derive(Debug, Serialize)]
pub(super) struct ShardStatus {
    pub(super) shard: u16,
    pub(super) leader: Option<i32>,
    pub(super) term: i32,
    pub(super) committed_entries: i64,
    pub(super) members: Vec<Member>,
    /// The broken links and the unfinished recoveries that its leader reports.
    warnings: Vec<String>,
    /// Why its leader rejects writes. A rolling restart may be the remedy, so the shard still counts as healthy.
    write_rejections: Vec<String>,
    /// Nearly full disks, and the progress of snapshots.
    pub(super) notices: Vec<String>,
    /// It comes from a broker of another shard, which cannot tell an outage from a cut.
    #[serde(skip)]
    pub(super) is_indirect: bool,
    #[serde(skip)]
    cluster_id: Option<String>,
}

#[derive(Debug, Serialize)]
pub(super) struct Member {
    pub(super) node_id: i32,
    role: &'static str,
    directory_id: String,
    peer_address: String,
    /// Committed entries that it lacks.
    lag: Option<i64>,
    /// The time since its last response to the leader.
    silent_ms: Option<i64>,
    /// How far its clock is ahead of this host's. A restart may be the remedy, so the shard still counts as healthy.
    pub(super) clock_skew_ms: Option<i64>,
}

impl Status {
    /// Brokers of earlier releases do not report it.
    fn cluster_id(&self) -> Option<&str> {
        self.shards
            .iter()
            .find_map(|shard| shard.cluster_id.as_deref())
    }

    /// Whether every shard has a leader.
    pub fn has_leaders(&self) -> bool {
        self.shards.iter().all(|it| it.leader.is_some())
    }

    /// Whether every shard has a leader, and none reports a broken link or an unfinished recovery.
    pub fn is_healthy(&self) -> bool {
        self.has_leaders() && self.shards.iter().all(|shard| shard.warnings.is_empty())
    }
}

/// The fields that predate shards describe shard 0.
impl Serialize for Status {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let controller = &self.shards[0];
        let mut fields = serializer.serialize_struct("Status", 6)?;
        fields.serialize_field("cluster_id", &self.cluster_id())?;
        fields.serialize_field("leader", &controller.leader)?;
        fields.serialize_field("term", &controller.term)?;
        fields.serialize_field("committed_entries", &controller.committed_entries)?;
        fields.serialize_field("members", &controller.members)?;
        fields.serialize_field("shards", &self.shards)?;
        fields.end()
    }
}

impl fmt::Display for Status {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(id) = self.cluster_id() {
            writeln!(out, "cluster ID: {id}")?;
        }
        if let [only] = &self.shards[..] {
            return only.fmt(out);
        }
        self.shards.iter().try_for_each(|it| match it.shard {
            0 => write!(out, "shard 0 (controller): {it}"),
            shard => write!(out, "\nshard {shard}: {it}"),
        })
    }
}

impl Member {
    pub(super) fn host(&self) -> &str {
        self.peer_address.rsplit_once(':').unwrap_or_default().0
    }
}

impl ShardStatus {
    pub(super) fn new(shard: u16, quorum: &PartitionData, nodes: &[Node]) -> Self {
        let leader = Some(quorum.leader_id.0).filter(|it| *it >= 0);
        let voters = quorum.current_voters.iter().map(|it| {
            (
                it,
                if it.replica_id == quorum.leader_id {
                    "leader"
                } else {
                    "voter"
                },
            )
        });
        // The leader reports its own clock as its last contact.
        let now = quorum
            .current_voters
            .iter()
            .map(|it| it.last_fetch_timestamp)
            .max()
            .unwrap_or_default();
        let members = voters
            .chain(quorum.observers.iter().map(|it| (it, "learner")))
            .map(|(replica, role)| {
                let behind = |end: i64, own: i64| {
                    (own >= 0 && leader.is_some()).then(|| end.saturating_sub(own).max(0))
                };
                let node = nodes.iter().find(|it| it.node_id == replica.replica_id);
                Member {
                    node_id: replica.replica_id.0,
                    role,
                    directory_id: replica.replica_directory_id.to_string(),
                    peer_address: node.and_then(|it| it.listeners.first()).map_or_else(
                        String::new,
                        |it| match it.host.contains(':') {
                            true => format!("[{}]:{}", it.host, it.port),
                            false => format!("{}:{}", it.host, it.port),
                        },
                    ),
                    lag: behind(quorum.high_watermark, replica.log_end_offset),
                    silent_ms: behind(now, replica.last_fetch_timestamp),
                    clock_skew_ms: None,
                }
            });
        let message = quorum.error_message.iter().filter(|_| leader.is_some());
        let warnings = message.flat_map(|text| text.lines());
        let tagged = |tag| -> Vec<String> {
            let text = quorum
                .unknown_tagged_fields
                .get(&tag)
                .map(|bytes| String::from_utf8_lossy(bytes));
            text.unwrap_or_default()
                .lines()
                .map(|line| line.replace(char::is_control, " "))
                .collect()
        };
        Self {
            shard,
            leader,
            write_rejections: tagged(REJECTIONS_TAG),
            notices: tagged(NOTICES_TAG),
            cluster_id: tagged(CLUSTER_ID_TAG).pop(),
            term: quorum.leader_epoch,
            committed_entries: quorum.high_watermark,
            members: members.collect(),
            // Only a shard's own members know their directories.
            is_indirect: leader.is_none()
                && (quorum.current_voters.iter()).any(|voter| voter.replica_directory_id.is_nil()),
            warnings: warnings
                .map(|line| line.replace(char::is_control, " "))
                .collect(),
        }
    }

    pub(super) fn has(&self, node: i32) -> bool {
        self.members.iter().any(|it| it.node_id == node)
    }

    /// The leader, then the voters that respond to it, by ascending lag. Empty without a leader.
    pub(super) fn eligible_leaders(&self) -> Vec<&Member> {
        let is_eligible =
            |it: &&Member| it.role == "leader" || (it.role == "voter" && it.lag.is_some());
        let mut members: Vec<_> = self.members.iter().filter(is_eligible).collect();
        members.sort_by_key(|it| (it.role != "leader", it.lag));
        members
    }

    /// Whether every voter has this many entries, and has responded to the leader within this time.
    pub(super) fn have_voters_replicated(&self, entries: i64, within: Duration) -> bool {
        self.members
            .iter()
            .filter(|it| it.role != "learner")
            .all(|it| {
                it.lag
                    .is_some_and(|lag| self.committed_entries - lag >= entries)
                    && it
                        .silent_ms
                        .is_some_and(|ms| Duration::from_millis(ms.cast_unsigned()) < within)
            })
    }

    /// Whether the node is a learner that responds to the leader.
    pub(super) fn is_catching_up(&self, node: i32) -> bool {
        self.members.iter().any(|it| {
            it.node_id == node && it.role == "learner" && it.silent_ms.is_some_and(|ms| ms < 5000)
        })
    }
}

impl fmt::Display for ShardStatus {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.leader {
            Some(leader) => writeln!(
                out,
                "leader {leader}, term {}, {} entries committed",
                self.term, self.committed_entries
            )?,
            None if self.members.is_empty() => writeln!(
                out,
                "no leader, and no known member: start all founders, and check their logs"
            )?,
            None if self.is_indirect => writeln!(
                out,
                "no leader is known: none of its brokers responds, so it is down or cut off"
            )?,
            None => writeln!(
                out,
                "no leader in term {}: a majority of the voters must run and reach each other",
                self.term
            )?,
        }
        for warning in self.warnings.iter().chain(&self.write_rejections) {
            writeln!(out, "warning: {warning}")?;
        }
        for member in &self.members {
            let skew_ms = member.clock_skew_ms.unwrap_or(0);
            if let Some(warning) = clock::warning(member.node_id, skew_ms) {
                writeln!(out, "warning: {warning}")?;
            }
        }
        for notice in &self.notices {
            writeln!(out, "note: {notice}")?;
        }
        for member in self
            .members
            .iter()
            .filter(|it| self.leader.is_some() && it.role == "voter" && it.lag.is_none())
        {
            writeln!(out, "note: node {} is not replicating", member.node_id)?;
        }
        writeln!(out, "node  role          lag  last response  peer address")?;
        for it in &self.members {
            let shown = |value: Option<i64>, unit| {
                value.map_or_else(|| "unknown".to_owned(), |it| format!("{it}{unit}"))
            };
            writeln!(
                out,
                "{:>4}  {:<7} {:>9}  {:>13}  {}",
                it.node_id,
                it.role,
                shown(it.lag, ""),
                shown(it.silent_ms, " ms ago"),
                it.peer_address.escape_debug()
            )?;
        }
        Ok(())
    }
}
