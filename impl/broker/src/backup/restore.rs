//! Makes a new cluster from a backup. It has another cluster ID, and knows no address of the original.
//!
//! The first leaders end the backup's transactions: see [`crate::state::data_loss::complete_restore`].

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use fencepost::batch::{NewBatch, NewRecord};
use fencepost::types::{Offset, Timestamp};
use fencepost_cluster::{self as engine, CONTROLLER, ReplicaId, Sharding};
use fencepost_storage::backup::{Downtime, ShardCopy, Target};
use fencepost_storage::replica::{Contents, CorruptSegment};
use fencepost_storage::{Disk, Entry, Lock, Metadata, Options, Recovered, Storage};
use itertools::Itertools;
use uuid::Uuid;

use super::directory::{self, Catalog, LOCK};
use super::manifest::Manifest;
use crate::metadata_log::record::Record;
use crate::metadata_log::shard_record::{Registration, ShardMember, ShardRecord};
use crate::metadata_log::{self, METADATA_PARTITION, Note};
use crate::protocol::backup::Point;
use crate::state::controller::id_of;
use crate::state::recovery::epoch_of_term;

/// A generation whose every batch is intact. No backup can prune it meanwhile.
#[derive(Debug)]
pub struct Verified {
    pub manifest: Manifest,
    /// By shard.
    pub contents: Vec<Contents>,
    /// The records that were given up, with their topics.
    pub dropped: Vec<(String, CorruptSegment)>,
    copies: Vec<ShardCopy>,
    _lock: Option<Lock>,
}

/// Reads only the manifests. It takes no lock, so it works while a backup runs.
pub fn list(disk: &Arc<dyn Disk>) -> io::Result<Catalog> {
    let catalog = Catalog::read(&Target::new(disk).disk())?;
    if catalog.generations.is_empty() && catalog.corrupt.is_empty() {
        return Err(no_backup(disk.as_ref()));
    }
    Ok(catalog)
}

fn no_backup(disk: &dyn Disk) -> io::Error {
    io::Error::other(format!("{} holds no complete backup", disk.display("")))
}

/// Reads a generation, by default the newest, and changes no file. The error is `InvalidData` if files are missing or corrupt,
/// unless `may_drop` gives their records up. It is `WouldBlock` while a backup has the directory's lock.
pub fn verify(
    disk: &Arc<dyn Disk>,
    generation: Option<u64>,
    may_drop: bool,
) -> io::Result<Verified> {
    // A copy of a backup may lack the lock file, or be on a medium without locks, which no backup would write to.
    let lock = match disk.lock(LOCK) {
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Err(error),
        lock => lock.ok(),
    };
    let mut target = Target::new(disk);
    if may_drop {
        target.give_up_bad_sectors();
    }
    let disk = target.disk();
    let mut verified = Verified {
        manifest: choose(disk.as_ref(), generation)?,
        contents: Vec::new(),
        dropped: Vec::new(),
        copies: Vec::new(),
        _lock: lock,
    };
    let mut errors = Vec::new();
    for shard in 0..verified.manifest.shards.len() {
        errors.extend(verified.add_shard(&disk, shard, may_drop).err());
        target.check()?;
    }
    if !errors.is_empty() {
        return Err(io::Error::new(
            io::ErrorKind::InvalidData,
            errors.iter().join("\n"),
        ));
    }
    Ok(verified)
}

fn choose(disk: &dyn Disk, generation: Option<u64>) -> io::Result<Manifest> {
    let manifests = directory::manifests(disk)?;
    let (newest, _) = manifests.last_key_value().ok_or_else(|| no_backup(disk))?;
    let generation = generation.unwrap_or(*newest);
    let Some(path) = manifests.get(&generation) else {
        return Err(io::Error::other(format!(
            "{} has no generation {generation}; --list shows those that it has",
            disk.display("")
        )));
    };
    directory::read(disk, generation, path)
}

impl Verified {
    fn add_shard(&mut self, disk: &Arc<dyn Disk>, shard: usize, may_drop: bool) -> io::Result<()> {
        let point = &self.manifest.shards[shard];
        let state = self.manifest.state(disk, shard)?;
        let (copy, errors) = match self.manifest.index(shard) {
            Some(index) => ShardCopy::open(disk, &state, index)?,
            None => (
                ShardCopy::of_format1(disk, point.shard, self.manifest.generation),
                Vec::new(),
            ),
        };
        drop(state);
        if may_drop {
            self.dropped.extend(copy.drop_corrupt_records()?);
        } else if !errors.is_empty() {
            return Err(io::Error::other(errors.iter().join("\n")));
        }
        let contents = copy.contents()?;
        if contents.checkpointed.0 != point.position {
            return Err(io::Error::other(format!(
                "shard {shard} has the checkpoint of another backup"
            )));
        }
        let corrupt = copy.corrupt_segments(&contents)?;
        if !corrupt.is_empty() {
            let paths = corrupt.iter().map(|segment| &segment.path).join(", ");
            return Err(io::Error::other(format!("corrupt batches in {paths}")));
        }
        self.contents.push(contents);
        self.copies.push(copy);
        Ok(())
    }
}

/// Fills one empty directory for each shard, whose only voter gets that peer address. They must not be used unless this succeeds.
/// Returns the cluster ID for `cluster init --join`.
pub fn restore(
    backup: Verified,
    targets: &[(Arc<dyn Disk>, String)],
    now: Timestamp,
) -> io::Result<String> {
    let shards = &backup.manifest.shards;
    let random = || targets[0].0.random();
    let cluster = format!("restored-{:016x}", random());
    let members = shards
        .iter()
        .zip_eq(targets)
        .filter_map(|(point, (_, address))| {
            let directory = Uuid::from_u64_pair(random(), random());
            Some((
                ReplicaId {
                    node: *point.voters.first()?,
                    directory,
                },
                address.clone(),
            ))
        });
    let members = Vec::from_iter(members);
    let seconds = now.as_millis().max(0).cast_unsigned() / 1000;
    let term = engine::term_after_recovery(
        shards.iter().map(|point| point.term).max().unwrap_or(0),
        seconds,
    );
    let term = i32::try_from(term).map_err(io::Error::other)?;
    // With many partitions, the backup's indexes and an open directory together would need too much memory.
    drop(backup.contents);
    for (copy, (disk, _)) in backup.copies.into_iter().zip(targets) {
        copy.unpack(&Target::new(disk).disk(), term)?;
    }
    for (point, (disk, _)) in shards.iter().zip(targets) {
        let disk = &Target::new(disk).disk();
        let (mut storage, recovered) =
            Storage::open(disk.clone(), Options::default()).map_err(io::Error::other)?;
        let next_id = engine::producer_id_after_recovery(
            point.shard,
            recovered.metadata.next_producer_id,
            seconds,
        );
        let changes = [
            Metadata::Cluster {
                id: id_of(&cluster),
            },
            Metadata::NextProducerId(next_id),
        ];
        for change in changes.into_iter().chain(notes(&recovered, point, now)) {
            storage.journal.append(Entry::Metadata(change));
        }
        if shards.len() > 1 {
            storage.journal.append(registry(&recovered, &members, now)?);
        }
        storage
            .writer
            .write(storage.journal.take_group().as_slice())?;
        drop(storage);
        if let Some((id, address)) = members.get(usize::from(point.shard)) {
            let controllers = match point.shard {
                CONTROLLER => BTreeMap::new(),
                _ => [(members[0].0.node, members[0].1.clone())].into(),
            };
            let sharding = Sharding {
                shard: point.shard,
                controllers,
                ..Sharding::default()
            };
            engine::init_restored(disk, &cluster, *id, address, sharding)?;
        }
    }
    Ok(cluster)
}

/// Replaces what the original's leaders have noted, such as each other's addresses.
fn notes(recovered: &Recovered, point: &Point, now: Timestamp) -> impl Iterator<Item = Metadata> {
    let topic = recovered.metadata.topics.get(&METADATA_PARTITION.topic);
    let mut config = topic.map_or_else(metadata_log::topic_config, |topic| topic.config.clone());
    let mut downtime = Downtime::parse(config.get(Downtime::KEY));
    downtime.0.push(point.unix_ms..now.as_millis());
    let notes = metadata_log::notes(&config).into_keys();
    for note in notes.filter(|note| *note != Note::DeletedTopics) {
        config.remove(&note.key());
    }
    config.extend([
        (Note::Restoring.key(), String::new()),
        (Note::Downtime.key(), downtime.to_string()),
    ]);
    let configured = Metadata::TopicConfigured {
        id: METADATA_PARTITION.topic,
        config,
    };
    topic
        .is_none()
        .then(metadata_log::creation)
        .into_iter()
        .chain([configured])
}

/// Registers each shard as if it had just been founded, so that no rule for a recovered shard applies.
fn registry(
    recovered: &Recovered,
    members: &[(ReplicaId, String)],
    now: Timestamp,
) -> io::Result<Entry> {
    let records = (0..).zip(members).map(|(shard, (id, address))| {
        let member = ShardMember {
            node: id.node,
            address: address.clone(),
            is_voter: true,
        };
        let registration = Registration {
            lineages: vec![id.directory],
            members: vec![member],
        };
        let (key, value) = Record::Shard(ShardRecord::Registration(shard, registration)).encode();
        NewRecord::new(now, Some(key), value)
    });
    let batch = NewBatch {
        base_offset: recovered
            .partitions
            .get(&METADATA_PARTITION)
            .map_or(Offset::ZERO, |log| log.log_end_offset),
        leader_epoch: Some(epoch_of_term(recovered.leader_epoch.get())),
        producer: None,
        is_transactional: false,
        is_control: false,
        records: records.collect(),
    };
    Ok(Entry::Batch {
        at: METADATA_PARTITION,
        batch: batch.write().map_err(io::Error::other)?,
    })
}
