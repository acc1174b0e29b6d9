//! The file `manifest.json`, whose replacement completes a backup.

use std::io;

use fencepost_storage::Disk;
use fencepost_storage::backup::{is_ignorable, read_file, replace_file};
use serde::{Deserialize, Serialize};

use crate::protocol::backup::Point;

const NAME: &str = "manifest.json";
const FORMAT: u32 = 1;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Manifest {
    format: u32,
    /// Counts the backups into this directory.
    pub generation: u64,
    /// In order, and never empty.
    pub shards: Vec<Point>,
    /// CRC-32C of the compact JSON `[generation,shards]`.
    checksum: u32,
}

/// The directory of a shard's files.
pub(super) fn directory(shard: usize, generation: u64) -> String {
    format!("shard-{shard}.{generation}")
}

pub(super) fn generation_of(name: &str) -> Option<u64> {
    let (shard, generation) = name.strip_prefix("shard-")?.split_once('.')?;
    shard.parse::<usize>().and(generation.parse()).ok()
}

impl Manifest {
    /// `None` unless these are all shards of one cluster. The controller may know of a shard before the others do.
    pub(super) fn new(generation: u64, shards: Vec<Point>) -> Option<Self> {
        let controller = shards.first()?;
        let is_whole = usize::from(controller.shards) == shards.len()
            && (0..).zip(&shards).all(|(shard, point)| {
                point.shard == shard && point.cluster_id == controller.cluster_id
            })
            && (shards.len() == 1 || shards.iter().all(|point| !point.voters.is_empty()));
        is_whole.then_some(Self {
            format: FORMAT,
            checksum: crc32c::crc32c(&serde_json::to_vec(&(generation, &shards)).ok()?),
            generation,
            shards,
        })
    }

    /// `None` if the directory is empty, or has only an unfinished backup.
    pub(super) fn read(disk: &dyn Disk) -> io::Result<Option<Self>> {
        #[derive(Deserialize)]
        struct Versioned {
            format: u32,
        }
        let names = disk.list("")?;
        if !names.iter().any(|name| name == NAME) {
            let is_foreign = |name: &&String| {
                !(is_ignorable(name) || name.starts_with(NAME) || generation_of(name).is_some())
            };
            return match names.iter().find(is_foreign) {
                Some(name) => Err(io::Error::other(format!(
                    "{} is not a backup: it has {name:?}, and no {NAME}",
                    disk.display("")
                ))),
                None => Ok(None),
            };
        }
        let invalid = |problem: String| {
            io::Error::new(
                io::ErrorKind::InvalidData,
                format!("{}: {problem}", disk.display(NAME)),
            )
        };
        let bytes = read_file(disk, NAME)?;
        let Versioned { format } =
            serde_json::from_slice(&bytes).map_err(|error| invalid(error.to_string()))?;
        if format != FORMAT {
            return Err(io::Error::other(format!(
                "the backup has format {format}, and this release reads only format {FORMAT}"
            )));
        }
        let read: Self =
            serde_json::from_slice(&bytes).map_err(|error| invalid(error.to_string()))?;
        match Self::new(read.generation, read.shards) {
            Some(manifest) if manifest.checksum == read.checksum => Ok(Some(manifest)),
            Some(Self { checksum, .. }) => Err(invalid(format!(
                "it has changed: its contents have the checksum {checksum}"
            ))),
            None => Err(invalid("it does not list every shard".to_owned())),
        }
    }

    pub(super) fn write(&self, disk: &dyn Disk) -> io::Result<()> {
        replace_file(disk, NAME, &serde_json::to_vec_pretty(self)?)
    }

    pub fn is_single_broker(&self) -> bool {
        self.shards[0].voters.is_empty()
    }
}
