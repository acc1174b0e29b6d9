//! Where a backup stores each file of a checkpoint.
//!
//! An index is one zstd frame with an entry for each file. Integers are big-endian, and bytes and lists have a `u32` length.
//!
//! ```text
//! path      bytes     as in a data directory
//! kind      u8        0: the file's bytes follow. 1: a list of pieces follows, each of them:
//!   location     u8, u64, u32   0, run and number; or 1, generation and shard of a backup in format 1
//!   length       u64
//!   checksum     u32            CRC-32C
//!   fingerprint  u8, u32        whether there is one, and its value
//! ```

use std::collections::BTreeMap;
use std::io;

use bytes::{Buf, BufMut, Bytes};

use super::object::{Object, corrupt};
use crate::codec::{FormatError, put_bytes, put_length, take_bytes, take_count, take_text};
use crate::disk::Disk;
use crate::transfer::partition_dir;

/// Holds one directory of objects for each shard and run of the command.
pub const DATA: &str = "data";
/// Most files of a small partition have a few bytes, and an object for each would be slow on a network file system.
pub(super) const MAX_INLINE_BYTES: usize = 512;
const PIECE_LEN: usize = 30;

/// By the path that each file has in a data directory.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Index(pub(super) BTreeMap<String, Stored>);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Stored {
    Inline(Box<[u8]>),
    Pieces(Vec<Piece>),
}

/// Consecutive bytes of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Piece {
    pub(super) location: Location,
    pub(super) length: u64,
    pub(super) checksum: u32,
    /// What a transfer compares before it continues the file after this piece. `None` if later generations must not share it.
    pub(super) fingerprint: Option<u32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Location {
    /// `run` is random, so that a name is never used again, even after an interruption.
    Data {
        run: u64,
        number: u32,
    },
    Format1 {
        generation: u64,
        shard: u32,
    },
}

pub(super) fn run_directory(run: u64) -> String {
    format!("{DATA}/{run:016x}")
}

pub(super) fn format1_directory(shard: u32, generation: u64) -> String {
    format!("shard-{shard}.{generation}")
}

/// Whether format 1 gives this name to the directory of a shard's files.
pub fn is_format1_directory(name: &str) -> bool {
    let numbers = name
        .strip_prefix("shard-")
        .and_then(|rest| rest.split_once('.'));
    numbers.is_some_and(|(shard, generation)| {
        shard.parse::<u32>().is_ok() && generation.parse::<u64>().is_ok()
    })
}

impl Piece {
    /// `file` is the path of the file that it is a piece of.
    pub(super) fn object(&self, file: &str) -> Object {
        let path = match self.location {
            Location::Data { run, number } => {
                let name = file.trim_start_matches("topics/").replace('/', ".");
                format!("{}/{number}.{name}", run_directory(run))
            }
            Location::Format1 { generation, shard } => {
                format!("{}/{file}", format1_directory(shard, generation))
            }
        };
        Object {
            path,
            length: self.length,
            checksum: self.checksum,
        }
    }

    fn put(&self, out: &mut Vec<u8>) {
        let (kind, first, second) = match self.location {
            Location::Data { run, number } => (0, run, number),
            Location::Format1 { generation, shard } => (1, generation, shard),
        };
        out.put_u8(kind);
        out.put_u64(first);
        out.put_u32(second);
        out.put_u64(self.length);
        out.put_u32(self.checksum);
        out.put_u8(self.fingerprint.is_some().into());
        out.put_u32(self.fingerprint.unwrap_or(0));
    }

    fn take(from: &mut Bytes) -> Result<Self, FormatError> {
        Ok(Self {
            location: match (from.try_get_u8()?, from.try_get_u64()?, from.try_get_u32()?) {
                (0, run, number) => Location::Data { run, number },
                (1, generation, shard) => Location::Format1 { generation, shard },
                _ => return Err(FormatError::Field("location")),
            },
            length: from.try_get_u64()?,
            checksum: from.try_get_u32()?,
            fingerprint: match (from.try_get_u8()?, from.try_get_u32()?) {
                (0, 0) => None,
                (1, fingerprint) => Some(fingerprint),
                _ => return Err(FormatError::Field("fingerprint")),
            },
        })
    }
}

impl Stored {
    pub(super) fn length(&self) -> u64 {
        match self {
            Self::Inline(bytes) => bytes.len() as u64,
            Self::Pieces(pieces) => pieces.iter().map(|piece| piece.length).sum(),
        }
    }

    pub(super) fn pieces(&self) -> &[Piece] {
        match self {
            Self::Inline(_) => &[],
            Self::Pieces(pieces) => pieces,
        }
    }
}

impl Index {
    /// Fails as [`Object::verify`] does.
    pub fn read(disk: &dyn Disk, object: &Object) -> io::Result<Self> {
        Self::decompress(&object.read(disk)?)
            .map_err(|error| corrupt(disk, &object.path, &error.to_string()))
    }

    /// Stores it durably in a new object.
    pub fn write(&self, disk: &dyn Disk) -> io::Result<Object> {
        disk.create_dir(DATA)?;
        let path = format!("{DATA}/{:016x}.files", disk.random());
        let object = Object::write(disk, path, &self.compress()?)?;
        disk.sync_dir(DATA)?;
        disk.sync_dir("")?;
        Ok(object)
    }

    /// The size of the files that it lists.
    pub fn bytes(&self) -> u64 {
        self.0.values().map(Stored::length).sum()
    }

    /// The objects that hold them.
    pub fn objects(&self) -> impl Iterator<Item = Object> {
        self.0
            .iter()
            .flat_map(|(file, stored)| stored.pieces().iter().map(|piece| piece.object(file)))
    }

    /// The files below a directory.
    pub(super) fn below(&self, dir: &str) -> impl Iterator<Item = (&String, &Stored)> {
        let prefix = format!("{dir}/");
        self.0
            .range(prefix.clone()..)
            .take_while(move |(path, _)| path.starts_with(&prefix))
    }

    pub(super) fn compress(&self) -> io::Result<Vec<u8>> {
        let mut encoder = zstd::Encoder::new(Vec::new(), 1)?;
        for (path, stored) in &self.0 {
            io::Write::write_all(&mut encoder, &encode_entry(path, stored))?;
        }
        encoder.finish()
    }

    pub(super) fn decompress(bytes: &[u8]) -> io::Result<Self> {
        let mut entries = Bytes::from(zstd::decode_all(bytes)?);
        let mut index = Self::default();
        while !entries.is_empty() {
            let (path, stored) = take_entry(&mut entries).map_err(io::Error::other)?;
            partition_dir(&path)?;
            index.0.insert(path, stored);
        }
        Ok(index)
    }
}

fn encode_entry(path: &str, stored: &Stored) -> Vec<u8> {
    let mut out = Vec::new();
    put_bytes(&mut out, path.as_bytes());
    match stored {
        Stored::Inline(bytes) => {
            out.put_u8(0);
            put_bytes(&mut out, bytes);
        }
        Stored::Pieces(pieces) => {
            out.put_u8(1);
            put_length(&mut out, pieces.len());
            pieces.iter().for_each(|piece| piece.put(&mut out));
        }
    }
    out
}

fn take_entry(from: &mut Bytes) -> Result<(String, Stored), FormatError> {
    let path = take_text(from)?;
    let stored = match from.try_get_u8()? {
        0 => Stored::Inline(take_bytes(from)?[..].into()),
        1 => {
            let count = take_count(from, PIECE_LEN)?;
            let mut pieces = Vec::with_capacity(count);
            for _ in 0..count {
                pieces.push(Piece::take(from)?);
            }
            Stored::Pieces(pieces)
        }
        _ => return Err(FormatError::Field("kind")),
    };
    Ok((path, stored))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Random;

    #[test]
    fn an_entry_round_trips_and_none_of_its_bytes_is_ignored() {
        for seed in 0..2000 {
            let mut random = Random::new(seed);
            let pieces = Vec::from_iter((0..random.below(4) as u32).map(|number| Piece {
                location: match random.chance(50) {
                    true => Location::Data { run: seed, number },
                    false => Location::Format1 {
                        generation: seed,
                        shard: number,
                    },
                },
                length: random.number(),
                checksum: random.number() as u32,
                fingerprint: random.chance(50).then_some(number),
            }));
            let stored = match random.chance(30) {
                true => Stored::Inline(seed.to_be_bytes().into()),
                false => Stored::Pieces(pieces),
            };
            let mut bytes = encode_entry("path", &stored);
            let entry = Ok(("path".to_owned(), stored));
            assert_eq!(take_entry(&mut bytes.clone().into()), entry);
            let at = random.below(bytes.len() as u64) as usize;
            bytes[at] ^= 1 << random.below(8);
            assert_ne!(take_entry(&mut bytes.into()), entry, "seed {seed}");
        }
    }
}
