//! The inputs and outputs of the engine.

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use fencepost_storage::replica::{FollowerState, LeaderState, ReplicaStore};
use fencepost_storage::{Entry, Group, PartitionId};
use thiserror::Error;
use uuid::Uuid;

use crate::identity::{Identity, ReplicaId};
use crate::sharding::ShardId;

/// Timeouts and size limits. None of them affects safety.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Config {
    /// The partition whose batches followers receive in [`Event::Applied`].
    pub tracked: PartitionId,
    /// The unit of all timeouts. A follower starts an election after 2.5 to 3 times this without a leader.
    pub election_timeout: Duration,
    /// How much of the log is kept for a member that does not respond.
    pub retention_bytes: u64,
    /// The target size of an entry, an append request and a snapshot chunk.
    pub message_bytes: usize,
    /// How much of the log's end stays in memory.
    pub cache_bytes: usize,
    /// The seed of election timeouts.
    pub seed: u64,
}

impl Config {
    /// The default of [`Self::election_timeout`].
    pub const ELECTION_TIMEOUT: Duration = Duration::from_millis(500);
    /// The default of [`Self::retention_bytes`].
    pub const RETENTION_BYTES: u64 = 1 << 30;

    /// The defaults.
    pub fn new(tracked: PartitionId, seed: u64) -> Self {
        Self {
            tracked,
            election_timeout: Self::ELECTION_TIMEOUT,
            retention_bytes: Self::RETENTION_BYTES,
            message_bytes: 4 << 20,
            cache_bytes: 32 << 20,
            seed,
        }
    }

    /// The interval of heartbeats, retries and status events.
    pub fn heartbeat(&self) -> Duration {
        self.election_timeout / 3
    }

    /// A member, or a quorum, that is silent for this long counts as unreachable.
    pub fn unreachable_after(&self) -> Duration {
        self.election_timeout * 4
    }
}

/// An input of [`crate::Engine::step`].
#[derive(Debug)]
pub enum Input {
    /// A message from another member. Messages may be lost, delayed, reordered and duplicated.
    Message(Bytes),
    /// Starts a quorum round, which ends with [`Event::Committed`] or [`Event::Deposed`]. At most one may be in flight.
    Propose {
        /// The term of [`Event::Elected`].
        term: u64,
        /// Without entries, the round only confirms that this node still leads.
        group: Option<Group>,
    },
    /// Delivers [`Event::Received`] to another member, without retries.
    Send {
        /// The node ID.
        to: i32,
        /// The broker's message.
        payload: Bytes,
    },
    /// Delivers [`Event::FromShard`] to a member of another shard, without retries.
    SendToShard {
        /// Its peer address.
        address: String,
        /// The connection to use.
        lane: Lane,
        /// The broker's message.
        payload: Bytes,
    },
    /// An operator's command. [`Event::Completed`] returns its result under the same number.
    Command(u64, Command),
    /// Stops this node for this reason, now and at every start until it is recovered.
    Fence(String),
    /// Writes and fsyncs the journal. It is due when [`crate::Engine::needs_flush`].
    Flush,
    /// Time has passed, or a [`Task`] has run.
    Wake,
}

/// An output of [`crate::Engine::step`].
#[derive(Debug)]
pub enum Output {
    /// A message for another member.
    Send {
        /// Its peer address.
        address: String,
        /// The connection to use.
        lane: Lane,
        /// The message.
        message: Bytes,
    },
    /// Work for the maintenance thread. Tasks run in order, each followed by [`Input::Wake`].
    Task(Task),
    /// An event for the node's thread. Events are delivered in order.
    Event(Event),
}

/// Each kind of traffic has its own connection, so that bulk data delays no heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Lane {
    /// Votes, heartbeats and responses.
    Control,
    /// Log entries and forwarded client requests.
    Data,
    /// Snapshot chunks.
    Snapshot,
    /// Heartbeats, markers and verifications between shards.
    Shard,
    /// Metadata and forwarded client requests between shards.
    ShardBulk,
}

/// An operation on the replica's segments, which may block.
pub struct Task(pub(crate) Box<dyn FnOnce(&mut ReplicaStore) + Send>);

impl Task {
    /// Runs the operation. The engine sees the result at its next step.
    pub fn run(self, store: &mut ReplicaStore) {
        (self.0)(store);
    }
}

impl fmt::Debug for Task {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("Task")
    }
}

/// A notification from the engine to the broker.
#[derive(Debug)]
pub enum Event {
    /// A snapshot has replaced the committed state, or that state is empty until one arrives.
    Installed(Box<FollowerState>),
    /// Newly committed metadata, and batches of [`Config::tracked`].
    Applied(Vec<Entry>),
    /// This node leads in this term, and has applied all earlier terms. It happens at most once per term.
    Elected(u64, Box<LeaderState>),
    /// The round in flight is complete.
    Committed,
    /// This node no longer leads. The outcome of a round in flight is unknown.
    Deposed,
    /// Sent when the leader or the membership changes, and periodically.
    Status(Status),
    /// A broker's message from the member with this node ID.
    Received(i32, Bytes),
    /// A broker's message from another shard of a cluster with the same ID.
    FromShard(ShardSender, Bytes),
    /// The result of [`Input::Command`].
    Completed(u64, Result<(), CommandError>),
}

/// A member of another shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardSender {
    /// Its shard.
    pub shard: ShardId,
    /// As [`Status::lineage`].
    pub lineage: Uuid,
    /// Its node ID.
    pub node: i32,
    /// Its peer address.
    pub address: String,
}

/// One member's view of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Status {
    /// The current Raft term.
    pub term: u64,
    /// The leader's node ID. `None` during an election, and while this node cannot reach the leader or, as leader, a quorum.
    pub leader: Option<i32>,
    /// The number of entries known to be committed.
    pub committed: u64,
    /// Whether this node has applied all committed entries at some time since it started or discarded its data.
    pub has_caught_up: bool,
    /// Whether this node has a leader, and has applied what that leader had committed at most [`Config::unreachable_after`] ago.
    pub is_in_sync: bool,
    /// Voters and learners, by ID.
    pub replicas: Vec<ReplicaStatus>,
    /// Identifies the Raft group once it is founded. A recovery starts a new lineage.
    pub lineage: Option<Uuid>,
    /// On the leader, the bytes that both it and a majority of the voters can still spare for clients.
    pub spare_bytes: Option<u64>,
}

impl Status {
    /// What the engine of [`Identity::of_sole_voter`] would report as the leader. The lineage is the directory ID.
    #[doc(hidden)]
    pub fn of_sole_voter(identity: &Identity, term: u64) -> Self {
        let replica = ReplicaStatus {
            id: identity.id,
            address: identity.address.clone(),
            is_voter: true,
            replicated: None,
            is_reachable: true,
            silent_for: None,
            supports_shards: true,
            supports_additions: true,
            is_low_on_space: false,
            transfer: None,
        };
        Self {
            term,
            leader: Some(identity.id.node),
            has_caught_up: true,
            is_in_sync: true,
            replicas: vec![replica],
            lineage: Some(identity.id.directory),
            ..Self::default()
        }
    }
}

/// A voter or a learner.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReplicaStatus {
    /// Its identity.
    pub id: ReplicaId,
    /// Its peer address.
    pub address: String,
    /// Whether it counts towards a majority.
    pub is_voter: bool,
    /// The number of entries that it has fsynced. Only the leader knows.
    pub replicated: Option<u64>,
    /// Whether it has responded to this node within [`Config::unreachable_after`].
    pub is_reachable: bool,
    /// The time since its last response to this node.
    pub silent_for: Option<Duration>,
    /// Whether it is known to run a release that can apply the metadata records of shards.
    pub supports_shards: bool,
    /// Whether it is known to run a release that can load the additions in the transaction log.
    pub supports_additions: bool,
    /// Whether its disk is nearly full.
    pub is_low_on_space: bool,
    /// The snapshot that this node is sending to it.
    pub transfer: Option<TransferStatus>,
}

/// The progress of a snapshot.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct TransferStatus {
    /// The size of the leader's segments.
    pub total_bytes: u64,
    /// The part of that which the receiver lacks.
    pub remaining_bytes: u64,
    /// An estimate, unless the remainder has not shrunk yet.
    pub time_left: Option<Duration>,
    /// Why the last attempt has failed.
    pub problem: Option<String>,
}

/// An operation on the leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Adds a learner and promotes it once it has caught up. It replaces any member with the same node ID. After a timeout the
    /// learner keeps catching up, and the command can be repeated.
    Add {
        /// The node ID.
        node: i32,
        /// The expected directory ID, if known.
        directory: Option<Uuid>,
        /// The peer address.
        address: String,
        /// How long to wait for it to catch up.
        timeout: Duration,
        /// Whether the log has records about shards, at which a node of an earlier release would stop.
        needs_shards: bool,
    },
    /// Removes a voter or learner.
    Remove {
        /// The node ID.
        node: i32,
        /// Restricts the command to one directory ID.
        directory: Option<Uuid>,
    },
    /// Starts to hand leadership to this node, or to the most up-to-date voter.
    TransferLeadership(Option<i32>),
    /// Ends this term, and starts an election for at least the given one.
    RaiseTerm(u64),
}

/// Why a [`Command`] did not complete.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum CommandError {
    /// The command may have taken effect.
    #[error("this node is not the leader")]
    NotLeader,
    /// The command can be repeated.
    #[error("{0}")]
    Pending(String),
    /// There is no such member.
    #[error("node {0} is not a member of the cluster")]
    NotFound(i32),
    /// The command had no effect.
    #[error("{0}")]
    Invalid(String),
}
