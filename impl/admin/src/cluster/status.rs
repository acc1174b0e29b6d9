//! The state of a cluster, from DescribeQuorum.

use std::fmt;
use std::time::Duration;

use kafka_protocol::messages::DescribeQuorumResponse;
use serde::Serialize;

#[derive(Debug, Serialize)]
pub struct Status {
    pub leader: Option<i32>,
    pub(super) term: i32,
    pub(super) committed_entries: i64,
    members: Vec<Member>,
}

#[derive(Debug, Serialize)]
struct Member {
    node_id: i32,
    role: &'static str,
    directory_id: String,
    peer_address: String,
    /// Committed entries that it lacks.
    lag: Option<i64>,
    /// The time since its last response to the leader.
    silent_ms: Option<i64>,
}

impl Status {
    pub(super) fn new(response: &DescribeQuorumResponse) -> Option<Self> {
        let quorum = response.topics.first()?.partitions.first()?;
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
            .max()?;
        let members = voters
            .chain(quorum.observers.iter().map(|it| (it, "learner")))
            .map(|(replica, role)| {
                let behind = |end: i64, own: i64| {
                    (own >= 0 && leader.is_some()).then(|| end.saturating_sub(own).max(0))
                };
                let node = response
                    .nodes
                    .iter()
                    .find(|it| it.node_id == replica.replica_id);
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
                }
            });
        Some(Self {
            leader,
            term: quorum.leader_epoch,
            committed_entries: quorum.high_watermark,
            members: members.collect(),
        })
    }

    pub(super) fn has(&self, node: i32) -> bool {
        self.members.iter().any(|it| it.node_id == node)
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

impl fmt::Display for Status {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.leader {
            Some(leader) => writeln!(
                out,
                "leader {leader}, term {}, {} entries committed",
                self.term, self.committed_entries
            )?,
            None => writeln!(
                out,
                "no leader in term {}: a majority of the voters must run and reach each other",
                self.term
            )?,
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
