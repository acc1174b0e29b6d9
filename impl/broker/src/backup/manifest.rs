//! The manifest of a generation, whose appearance completes it.

use std::io;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fencepost_storage::Disk;
use fencepost_storage::backup::{Object, ShardState};
use serde::{Deserialize, Serialize};

use crate::protocol::backup::Point;

pub(super) const FORMAT: u32 = 2;
/// A larger file is not read into memory.
const MAX_BYTES: u64 = 64 << 20;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Manifest {
    format: u32,
    /// Counts the backups into this directory.
    pub generation: u64,
    /// In order, and never empty.
    pub shards: Vec<Point>,
    /// By shard. Format 1 has none.
    #[serde(default)]
    files: Vec<ShardFiles>,
    /// CRC-32C of the compact JSON `[generation,shards,files]`, in format 1 without `files`.
    checksum: u32,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct ShardFiles {
    bytes: u64,
    #[serde(with = "ObjectFields")]
    index: Object,
    /// Compressed, in Base64. It is not an object, because it differs in every generation.
    checkpoint: String,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Object")]
struct ObjectFields {
    path: String,
    length: u64,
    checksum: u32,
}

/// What listing and pruning need of a manifest.
#[derive(Clone, Debug, Serialize)]
pub struct Generation {
    #[serde(rename = "generation")]
    pub number: u64,
    pub unix_ms: i64,
    /// The size of its files, including those that it shares.
    pub total_bytes: u64,
    /// By shard. Format 1 has none.
    #[serde(skip)]
    pub(super) indexes: Vec<Object>,
}

impl ShardFiles {
    pub(super) fn new(state: &ShardState, index: Object, bytes: u64) -> io::Result<Self> {
        Ok(Self {
            bytes,
            index,
            checkpoint: STANDARD.encode(state.compress()?),
        })
    }
}

/// Whether these are all shards of one cluster. The controller may know of a shard before the others do.
pub(super) fn is_whole(shards: &[Point]) -> bool {
    let Some(controller) = shards.first() else {
        return false;
    };
    usize::from(controller.shards) == shards.len()
        && (0..)
            .zip(shards)
            .all(|(shard, point)| point.shard == shard && point.cluster_id == controller.cluster_id)
        && (shards.len() == 1 || shards.iter().all(|point| !point.voters.is_empty()))
}

/// Returns a JSON file with its `format`, unless that is of a later release.
pub(super) fn read_versioned(disk: &dyn Disk, path: &str) -> io::Result<(u32, Vec<u8>)> {
    #[derive(Deserialize)]
    struct Versioned {
        format: u32,
    }
    let file = disk.open(path)?;
    let length = file.len()?;
    if length > MAX_BYTES {
        return Err(corrupt(disk, path, format!("it has {length} bytes")));
    }
    let bytes = file.read_vec(length as usize, 0)?;
    let Versioned { format } =
        serde_json::from_slice(&bytes).map_err(|error| corrupt(disk, path, error))?;
    if format > FORMAT {
        return Err(io::Error::other(format!(
            "{} has format {format}, and this release reads formats up to {FORMAT}",
            disk.display(path)
        )));
    }
    Ok((format, bytes))
}

pub(super) fn corrupt(disk: &dyn Disk, path: &str, problem: impl std::fmt::Display) -> io::Error {
    let message = format!("{} is corrupt: {problem}", disk.display(path));
    io::Error::new(io::ErrorKind::InvalidData, message)
}

impl Manifest {
    pub(super) fn new(
        generation: u64,
        shards: Vec<Point>,
        files: Vec<ShardFiles>,
    ) -> io::Result<Self> {
        let mut manifest = Self {
            format: FORMAT,
            generation,
            shards,
            files,
            checksum: 0,
        };
        manifest.checksum = manifest.compute_checksum()?;
        Ok(manifest)
    }

    fn compute_checksum(&self) -> io::Result<u32> {
        let json = match self.format {
            1 => serde_json::to_vec(&(self.generation, &self.shards))?,
            _ => serde_json::to_vec(&(self.generation, &self.shards, &self.files))?,
        };
        Ok(crc32c::crc32c(&json))
    }

    pub(super) fn read(disk: &dyn Disk, path: &str) -> io::Result<Self> {
        let (format, bytes) = read_versioned(disk, path)?;
        let manifest: Self =
            serde_json::from_slice(&bytes).map_err(|error| corrupt(disk, path, error))?;
        let expected_files = if format == FORMAT {
            manifest.shards.len()
        } else {
            0
        };
        if !is_whole(&manifest.shards) || manifest.files.len() != expected_files {
            return Err(corrupt(disk, path, "it does not list every shard"));
        }
        let checksum = manifest.compute_checksum()?;
        if checksum != manifest.checksum {
            return Err(corrupt(
                disk,
                path,
                format!("its contents have the checksum {checksum}"),
            ));
        }
        Ok(manifest)
    }

    pub(super) fn state(&self, disk: &Arc<dyn Disk>, shard: usize) -> io::Result<ShardState> {
        let Some(files) = self.files.get(shard) else {
            return ShardState::of_format1(disk, self.shards[shard].shard, self.generation);
        };
        let compressed = STANDARD
            .decode(&files.checkpoint)
            .map_err(io::Error::other)?;
        ShardState::decompress(disk.as_ref(), &compressed)
    }

    /// `None` in format 1, and for a shard that was added later.
    pub(super) fn index(&self, shard: usize) -> Option<&Object> {
        self.files.get(shard).map(|files| &files.index)
    }

    pub(super) fn summary(&self, disk: &Arc<dyn Disk>) -> io::Result<Generation> {
        let sizes = (0..self.shards.len()).map(|shard| match self.files.get(shard) {
            Some(files) => Ok(files.bytes),
            None => Ok(self.state(disk, shard)?.bytes()),
        });
        Ok(Generation {
            number: self.generation,
            unix_ms: self.shards[0].unix_ms,
            total_bytes: sizes.sum::<io::Result<_>>()?,
            indexes: self.files.iter().map(|files| files.index.clone()).collect(),
        })
    }

    pub fn is_single_broker(&self) -> bool {
        self.shards[0].voters.is_empty()
    }
}
