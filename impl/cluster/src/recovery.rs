//! Makes a stopped member the only voter of a new cluster, after a majority of the old one is lost or has moved.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use fencepost_storage::replica::{self, Contents, CorruptSegment, Directory, EncodedGroup};
use fencepost_storage::{Disk, METADATA_TOPIC_ID, Metadata, OpenError, Options, Position};
use openraft::{BasicNode, EntryPayload, LogIdOptionExt};
use uuid::Uuid;

use crate::directory::{check_cluster_id, describe_with, read_identity};
use crate::identity::Identity;
use crate::log::Log;
use crate::loss::{Loss, LostTerms};
use crate::sharding::producer_id_after_recovery;
use crate::types::{Entry, LogId, Membership, Vote};

/// The Unix time of term 0 in [`term_after_recovery`].
const TERM_ORIGIN: u64 = 1_700_000_000;
/// It leaves room for 100 million elections in a leader epoch's 31 bits.
const MAX_TERM_AFTER_RECOVERY: u64 = 2_000_000_000;
/// How many more terms the lost members may have held, if the clock is of no use.
const TERM_GAP: u64 = 1000;

/// The end of a member's log. Of two members of one cluster, the greater has every committed entry that the other has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct LastEntry {
    /// The term of the leader that appended it.
    pub term: u64,
    /// Its position in the Raft log.
    pub index: u64,
}

/// Reads a stopped member's identity and last entry. It changes no file.
pub fn inspect(disk: &Arc<dyn Disk>) -> io::Result<(Identity, LastEntry)> {
    let (identity, _, last, _directory) = open(disk, Directory::open_dry_run)?;
    Ok((identity, last))
}

/// What a stopped member would hold after [`recover`]. It changes no file.
pub fn contents(disk: &Arc<dyn Disk>) -> io::Result<Contents> {
    let (_, mut log, _, directory) = open(disk, Directory::open_dry_run)?;
    let mut contents = directory
        .contents(log.state().base.generation)
        .map_err(describe)?;
    for index in log.purged().next_index()..log.last().next_index() {
        if let Some(EntryPayload::Normal(group)) = log.read(index)?.map(|entry| entry.payload) {
            contents.apply(&group).map_err(io::Error::other)?;
        }
    }
    // Neither the metadata log nor the marker of an earlier recovery is a topic for clients.
    let topics = &mut contents.metadata.topics;
    topics.retain(|id, topic| *id != METADATA_TOPIC_ID && !Loss::is_stored_as(&topic.name));
    Ok(contents)
}

/// Verifies every batch of these topics, and fails if a start could not load one of their partitions. It changes no file.
pub fn corrupt_segments(
    disk: &Arc<dyn Disk>,
    topics: &BTreeSet<Uuid>,
) -> io::Result<Vec<CorruptSegment>> {
    let (_, log, _, directory) = open(disk, Directory::open_dry_run)?;
    directory
        .corrupt_segments(log.state().base.generation, topics)
        .map_err(describe)
}

/// Gives up the unreadable records. The member then differs from the others, so [`recover`] must follow.
pub fn drop_corrupt_records(disk: &Arc<dyn Disk>) -> io::Result<Vec<(String, CorruptSegment)>> {
    let (_, log, _, directory) = open(disk, Directory::open)?;
    directory.drop_corrupt_records(log.state().base.generation)
}

/// Gives a stopped member another cluster ID, so that the members of its former cluster ignore it.
pub fn set_cluster_id(disk: &Arc<dyn Disk>, cluster: &str) -> io::Result<()> {
    check_cluster_id(cluster)?;
    let (mut identity, _, _, directory) = open(disk, Directory::open)?;
    identity.cluster = cluster.to_owned();
    directory.set_identity(&identity.text())
}

/// No cluster is left in which the member could be replaced.
fn describe(error: OpenError) -> io::Error {
    describe_with(error, |problem| {
        let message = format!("{problem}. Recover another member's directory, or another backup");
        io::Error::new(io::ErrorKind::InvalidData, message)
    })
}

/// The directory is locked until it is dropped.
fn open(
    disk: &Arc<dyn Disk>,
    open_directory: fn(Arc<dyn Disk>, Options) -> Result<Directory, OpenError>,
) -> io::Result<(Identity, Log, LastEntry, Directory)> {
    if !replica::is_replica(disk.as_ref()).map_err(io::Error::other)? {
        return Err(io::Error::other(format!(
            "{} is not the data directory of a cluster member",
            disk.display("")
        )));
    }
    let directory = open_directory(disk.clone(), Options::default()).map_err(describe)?;
    let identity = read_identity(&directory, disk.as_ref())?;
    let log = Log::open(&directory, 0).map_err(describe)?;
    let generation = log.state().base.generation;
    if directory.is_discarded(generation).map_err(describe)? {
        return Err(io::Error::other(
            "this member deleted its data to make room for a snapshot that never arrived; recover another one",
        ));
    }
    let last = log.last().ok_or_else(|| {
        io::Error::other("this member has never received data; recover another one")
    })?;
    // A start rejects this, because the entries between the two are in neither.
    if directory.checkpointed(generation).map_err(describe)? < log.state().base.position {
        return Err(io::Error::other(format!(
            "the checkpoint in {} is older than the Raft log, as in a copy of a running member. Recover another member's directory, or another backup",
            disk.display("")
        )));
    }
    let (term, index) = (last.leader_id.term, last.index);
    Ok((identity, log, LastEntry { term, index }, directory))
}

/// Keeps every entry of the member's log, committed or not, because any of them may have been acknowledged. `voters` has this
/// member with its peer address. The new cluster has its own lineage, so it and the old members ignore each other.
///
/// One write to the journal makes the change. After an interruption, the call can be repeated.
pub fn recover(
    disk: &Arc<dyn Disk>,
    voters: &BTreeMap<i32, String>,
    now: SystemTime,
) -> io::Result<Identity> {
    let stored_id = contents(disk)?.metadata.next_producer_id;
    let (mut identity, mut log, last, directory) = open(disk, Directory::open)?;
    let id = identity.id;
    identity.address = match voters.get(&id.node) {
        Some(address) if voters.len() == 1 => address.clone(),
        _ => {
            return Err(io::Error::other(format!(
                "the voters must be node {} alone, which this directory belongs to. Add the others afterwards, on empty directories",
                id.node
            )));
        }
    };
    directory.sync_all()?;
    let seconds = now
        .duration_since(UNIX_EPOCH)
        .map_err(io::Error::other)?
        .as_secs();
    let voted = log.state().vote.map_or(0, |it| it.leader_id.term);
    let term = term_after_recovery(voted.max(last.term), seconds);
    let producer_ids = Metadata::NextProducerId(producer_id_after_recovery(
        identity.sharding.shard,
        stored_id,
        seconds,
    ));
    let membership = Membership::new(
        vec![[id].into()],
        BTreeMap::from([(id, BasicNode::new(&identity.address))]),
    );
    let last_term = last.term.max(adopt_checkpoint(&mut log, &directory)?);
    let terms = LostTerms {
        last_kept: last_term.try_into().map_err(io::Error::other)?,
        recovery: term.try_into().map_err(io::Error::other)?,
    };
    let marker =
        Loss::Recovery(Some(terms)).entry(Uuid::from_u64_pair(disk.random(), disk.random()));
    let position = last_position(&mut log)?;
    let payloads = [
        EntryPayload::Normal(EncodedGroup::of_metadata(position, producer_ids)),
        EntryPayload::Normal(EncodedGroup::of_metadata(Position(position.0 + 1), marker)),
        EntryPayload::Membership(membership.map_err(io::Error::other)?),
    ];
    log.update(|state| {
        let (founding, _) = state.lineage.unwrap_or_default().as_u64_pair();
        state.lineage = Some(Uuid::from_u64_pair(founding, disk.random()));
        state.vote = Some(Vote::new(term, id));
    });
    for (index, payload) in (last.index + 1..).zip(payloads) {
        log.append(Entry {
            log_id: LogId::new_term_index(term, index),
            payload,
        });
    }
    if !log.flush()? {
        return Err(io::ErrorKind::StorageFull.into());
    }
    log.confirm()?;
    Ok(identity)
}

/// Clients ignore metadata with an older leader epoch than they have seen, so the term must exceed those of the lost members,
/// and of every earlier recovery from the same backup. A clock that counts seconds outruns all their elections.
pub fn term_after_recovery(last_term: u64, unix_seconds: u64) -> u64 {
    match unix_seconds.checked_sub(TERM_ORIGIN) {
        Some(clock) if clock < MAX_TERM_AFTER_RECOVERY && last_term < clock + TERM_GAP => {
            clock.max(last_term + 1)
        }
        Some(_) | None => last_term + TERM_GAP,
    }
}

/// Whether two lineages of one founding are separated by a recovery. A recovery keeps the first half of the lineage, because a
/// cluster without shards has no other record of its earlier ones.
pub fn differ_by_recovery(a: Uuid, b: Uuid) -> bool {
    a != b && a.as_u64_pair().0 == b.as_u64_pair().0
}

/// A snapshot can hold entries that its receiver's log lacks, and storage would ignore new entries at their positions. Such a
/// checkpoint replaces the whole log. Returns the term of its last record, or 0 if the log is kept.
fn adopt_checkpoint(log: &mut Log, directory: &Directory) -> io::Result<u64> {
    let generation = log.state().base.generation;
    let stored = directory.contents(generation).map_err(describe)?;
    if stored.checkpointed <= last_position(log)? {
        return Ok(0);
    }
    let last = log.last();
    log.update(|state| (state.base.last, state.base.position) = (last, stored.checkpointed));
    let epochs = stored.epochs.values().flatten();
    // Raft counts terms from 1, and Kafka counts epochs from 0.
    let terms = epochs.map(|(epoch, _)| epoch.get() as u64 + 1);
    Ok(terms.max().unwrap_or(0))
}

/// The journal position after the log's last entry.
fn last_position(log: &mut Log) -> io::Result<Position> {
    for index in (log.state().base.last.next_index()..log.last().next_index()).rev() {
        if let Some(EntryPayload::Normal(group)) = log.read(index)?.map(|it| it.payload) {
            return Ok(group.last);
        }
    }
    Ok(log.state().base.position)
}
