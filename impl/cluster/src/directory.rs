//! Creates and opens a member's data directory.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use fencepost_storage::replica::{
    self, Applier, Directory, FollowerState, Inherited, ReplicaStore,
};
use fencepost_storage::{Disk, Fsync, OpenError, Options, Position};
use openraft::BasicNode;
use uuid::Uuid;

use crate::api::Config;
use crate::fence;
use crate::identity::{Identity, ReplicaId};
use crate::log::{HardState, Log, Record};
use crate::sharding::{CONTROLLER, Sharding};
use crate::types::{Base, LogId, Membership, StoredMembership, Vote};

/// An opened directory, from which [`crate::Engine::new`] starts. Unlike the engine, it can move between threads.
pub struct Replica {
    /// This member's identity.
    pub identity: Identity,
    pub(crate) config: Config,
    pub(crate) log: Log,
    pub(crate) applier: Applier,
    pub(crate) is_discarded: bool,
}

impl Replica {
    /// The number of voters in the newest membership, or of founders before the first. It is 0 unless this node is one of them.
    pub fn voters(&mut self) -> io::Result<usize> {
        Ok(match self.log.membership()?.get_joint_config().last() {
            Some(voters) if voters.contains(&self.identity.id) => voters.len(),
            Some(_) => 0,
            None => self.identity.founders.len(),
        })
    }
}

/// Makes a directory a member of a cluster. `voters` has the peer addresses of the founders, or if the node `joins` an existing
/// cluster, at least its own. A single node's directory keeps its data and becomes a cluster of one voter.
pub fn init(
    disk: &Arc<dyn Disk>,
    cluster: &str,
    node: i32,
    voters: &BTreeMap<i32, String>,
    joins: bool,
) -> io::Result<Identity> {
    init_shard(disk, cluster, node, voters, joins, Sharding::default())
}

/// As [`init`], for a member of any shard. `voters` are those of its shard.
pub fn init_shard(
    disk: &Arc<dyn Disk>,
    cluster: &str,
    node: i32,
    voters: &BTreeMap<i32, String>,
    joins: bool,
    sharding: Sharding,
) -> io::Result<Identity> {
    sharding.check(voters).map_err(io::Error::other)?;
    check_cluster_id(cluster)?;
    let address = voters.get(&node).ok_or_else(|| {
        io::Error::other(format!(
            "the voters must include node {node}, with its peer address"
        ))
    })?;
    let identity = Identity {
        cluster: cluster.to_owned(),
        id: ReplicaId {
            node,
            directory: Uuid::from_u64_pair(disk.random(), disk.random()),
        },
        address: address.clone(),
        founders: if joins {
            BTreeMap::new()
        } else {
            voters.clone()
        },
        sharding,
    };
    convert(disk, &identity, |inherited| {
        check_inherited(&identity, inherited)
    })?;
    Ok(identity)
}

/// Makes an unpacked backup the only voter of its shard, whose lineage is then the directory ID.
pub fn init_restored(
    disk: &Arc<dyn Disk>,
    cluster: &str,
    id: ReplicaId,
    address: &str,
    sharding: Sharding,
) -> io::Result<()> {
    let identity = Identity {
        cluster: cluster.to_owned(),
        id,
        address: address.to_owned(),
        founders: [(id.node, address.to_owned())].into(),
        sharding,
    };
    convert(disk, &identity, |_| Ok(()))
}

fn convert(
    disk: &Arc<dyn Disk>,
    identity: &Identity,
    check: impl FnOnce(Inherited) -> io::Result<()>,
) -> io::Result<()> {
    let first_record = |inherited| {
        check(inherited)?;
        Ok(Record::State(first_state(identity, inherited)?).to_bytes())
    };
    replica::convert(disk, Options::default(), &identity.text(), first_record)
        .map_err(io::Error::other)
}

pub(crate) fn check_cluster_id(cluster: &str) -> io::Result<()> {
    if !(1..=255).contains(&cluster.len())
        || cluster.contains(|it: char| it.is_control() || it.is_whitespace())
    {
        return Err(io::Error::other(
            "a cluster ID has 1 to 255 bytes, without spaces or control characters",
        ));
    }
    Ok(())
}

fn check_inherited(identity: &Identity, inherited: Inherited) -> io::Result<()> {
    if inherited.position == Position(0) {
        return Ok(());
    }
    if identity.sharding.shard != CONTROLLER || identity.sharding.shards > 1 {
        return Err(io::Error::other(
            "the directory holds a single node's data. To keep it, initialise it without --shard and --shards, then add shards on \
             empty directories",
        ));
    }
    if identity.founders.len() != 1 {
        return Err(io::Error::other(
            "the directory holds a single node's data. To keep it, initialise this node as the only voter, then add the others \
             with `fencepost cluster add`",
        ));
    }
    Ok(())
}

fn first_state(
    identity: &Identity,
    Inherited { position, term }: Inherited,
) -> io::Result<HardState> {
    if position == Position(0) {
        return Ok(HardState::default());
    }
    // The existing data counts as a purged entry, so every later member receives it in a snapshot. Terms continue above its epochs.
    let (id, term) = (identity.id, u64::from(term.cast_unsigned()));
    let last = Some(LogId::new_term_index(term, 0));
    let membership = Membership::new(
        vec![[id].into()],
        BTreeMap::from([(id, BasicNode::new(&identity.address))]),
    )
    .map_err(io::Error::other)?;
    Ok(HardState {
        lineage: Some(id.directory),
        vote: Some(Vote::new(term, id)),
        base: Base {
            last,
            membership: StoredMembership::new(last, membership),
            position,
            generation: 0,
        },
    })
}

/// Opens a member's directory. Returns its parts for the engine, the maintenance thread and the node's thread.
pub fn open(
    disk: Arc<dyn Disk>,
    options: Options,
    topic_defaults: fencepost_storage::Config,
    config: Config,
) -> io::Result<(Replica, ReplicaStore, FollowerState)> {
    if options.fsync != Fsync::Group {
        return Err(io::Error::other(
            "a cluster member cannot run with fsync=never: Raft requires durable votes and entries",
        ));
    }
    let root = disk.display("");
    let directory = Directory::open(disk.clone(), options).map_err(describe)?;
    let mut identity = read_identity(&directory, disk.as_ref())?;
    let mut log = Log::open(&directory, config.cache_bytes).map_err(describe)?;
    fence::check(&directory, log.state().lineage)?;
    // The file has the address that the member started with.
    if let Some(node) = log.membership()?.get_node(&identity.id) {
        identity.address.clone_from(&node.addr);
    }
    let base = &log.state().base;
    let store = directory
        .store(base.generation, topic_defaults)
        .map_err(describe)?;
    let (applier, state) = store
        .follow(config.tracked)
        .map_err(|it| corrupt(&it.to_string()))?;
    let is_discarded = store.is_discarded();
    if applier.checkpointed() < base.position && !is_discarded {
        return Err(corrupt(&format!(
            "the checkpoint in {root} is older than the Raft log"
        )));
    }
    Ok((
        Replica {
            identity,
            config,
            log,
            applier,
            is_discarded,
        },
        store,
        state,
    ))
}

pub(crate) fn read_identity(directory: &Directory, disk: &dyn Disk) -> io::Result<Identity> {
    Identity::parse(&directory.identity).ok_or_else(|| {
        corrupt(&format!(
            "the file `member` in {} is corrupt or was edited",
            disk.display("")
        ))
    })
}

/// Replaces the advice for a single node. A member that is truncated or restored from a backup forgets what it has acknowledged.
fn describe(error: OpenError) -> io::Error {
    describe_with(error, corrupt)
}

/// `corrupt` adds advice to the description of a corrupt or missing file.
pub(crate) fn describe_with(error: OpenError, corrupt: fn(&str) -> io::Error) -> io::Error {
    use io::ErrorKind::{InvalidData, NotFound, UnexpectedEof};
    match error {
        OpenError::Damaged { path, offset } => {
            corrupt(&format!("{path} is corrupt at byte {offset}"))
        }
        OpenError::DamagedWhole { path } | OpenError::Foreign { path, .. } => {
            corrupt(&format!("{path} is corrupt"))
        }
        OpenError::Missing { path } | OpenError::MissingCheckpoint { path } => {
            corrupt(&format!("{path} is missing"))
        }
        OpenError::Io { ref source, .. }
            if matches!(source.kind(), InvalidData | NotFound | UnexpectedEof) =>
        {
            corrupt(&error.to_string())
        }
        other => io::Error::other(other),
    }
}

pub(crate) fn corrupt(problem: &str) -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidData,
        format!(
            "{problem}. Do not repair or restore a cluster member. Replace it: run `fencepost cluster init --join` on an empty \
             directory, start the node, then run `fencepost cluster add`"
        ),
    )
}
