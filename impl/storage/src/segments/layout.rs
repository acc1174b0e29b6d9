//! The names of partition directories and their files.

use std::collections::HashSet;
use std::io;

use fencepost::types::Offset;
use uuid::Uuid;

use crate::disk::Disk;
use crate::metadata::PartitionId;

/// The directory of all partitions.
pub(crate) const DIR: &str = "topics";
/// The suffix of a compacted file until it replaces the original.
pub(super) const SWAP: &str = ".swap";
/// The suffix of a deleted segment during `file.delete.delay.ms`.
pub(super) const DELETED: &str = ".deleted";

/// The kinds of files that begin with an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Log,
    OffsetIndex,
    TimeIndex,
    TxnIndex,
    Snapshot,
}

impl Kind {
    pub(crate) const OF_SEGMENT: [Self; 4] = [
        Self::Log,
        Self::OffsetIndex,
        Self::TimeIndex,
        Self::TxnIndex,
    ];

    fn suffix(self) -> &'static str {
        match self {
            Self::Log => "log",
            Self::OffsetIndex => "index",
            Self::TimeIndex => "timeindex",
            Self::TxnIndex => "txnindex",
            Self::Snapshot => "snapshot",
        }
    }

    /// The file name for a base offset.
    pub(crate) fn name(self, base: Offset) -> String {
        format!("{:020}.{}", base.get(), self.suffix())
    }
}

/// Whether the broker created this file, temporary or not.
pub(super) fn is_broker_owned(name: &str) -> bool {
    let unfinished = [SWAP, ".tmp"].iter().find_map(|it| name.strip_suffix(it));
    let name = unfinished.unwrap_or(name);
    let of_kind = || {
        let (base, suffix) = name.split_once('.')?;
        let base = Offset::from_wire(base.parse().ok()?)?;
        let mut kinds = [Kind::Snapshot].into_iter().chain(Kind::OF_SEGMENT);
        kinds.find(|it| it.suffix() == suffix && it.name(base) == name)
    };
    [EPOCHS, PARTITION_METADATA].contains(&name) || of_kind().is_some()
}

/// The directory of one partition.
pub(crate) fn dir(at: PartitionId) -> String {
    format!("{DIR}/{}-{}", at.topic, at.partition)
}

/// Parses the name of a partition directory.
fn partition_of(name: &str) -> Option<PartitionId> {
    let (topic, partition) = name.rsplit_once('-')?;
    let at = PartitionId {
        topic: Uuid::parse_str(topic).ok()?,
        partition: partition.parse().ok()?,
    };
    (dir(at) == format!("{DIR}/{name}")).then_some(at)
}

/// The partitions that have a directory. Other entries are ignored.
pub(crate) fn partitions(disk: &dyn Disk) -> io::Result<Vec<PartitionId>> {
    let names = disk.list(DIR)?;
    Ok(names.iter().filter_map(|it| partition_of(it)).collect())
}

/// Removes the directories of these topics.
pub(crate) fn remove_topics(disk: &dyn Disk, topics: &HashSet<Uuid>) -> io::Result<()> {
    remove_dirs(disk, |at| topics.contains(&at.topic))
}

/// Removes the directories of partitions that are not among these.
pub(crate) fn remove_others(disk: &dyn Disk, known: &[PartitionId]) -> io::Result<()> {
    let known: HashSet<&PartitionId> = known.iter().collect();
    remove_dirs(disk, |at| !known.contains(&at))
}

/// Continues after a failure and returns the first error.
fn remove_dirs(disk: &dyn Disk, is_gone: impl Fn(PartitionId) -> bool) -> io::Result<()> {
    let mut done = Ok(());
    for at in partitions(disk)?.into_iter().filter(|at| is_gone(*at)) {
        let dir = dir(at);
        let removed = disk.remove_dir(&dir).map_err(|error| {
            let why = format!("{} cannot be removed: {error}", disk.display(&dir));
            io::Error::new(error.kind(), why)
        });
        done = done.and(removed);
    }
    done
}

/// The leader epochs, for Kafka's tools only.
pub(crate) const EPOCHS: &str = "leader-epoch-checkpoint";
/// The file that names the topic, for Kafka's tools.
pub(crate) const PARTITION_METADATA: &str = "partition.metadata";
