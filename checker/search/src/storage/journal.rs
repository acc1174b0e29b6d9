//! The checkpoint: a file to which each completed level is appended.
//!
//! A level is stored as the steps that first reached its states. Resuming reconstructs the states by replay, which also verifies
//! that the model is unchanged. Each record ends with a checksum, so a torn write from a killed process is truncated.
//!
//! The file is `FPSRCH\0`, a format byte, a frame with the search's label, and a frame with the [record](super::record) of each level.
//! A frame is a little-endian `u64` length, that many bytes, and their 16-byte fingerprint.

use std::fs::{self, File, OpenOptions};
use std::hash::Hasher;
use std::io::{self, Read, Seek, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::StorageError;
use super::record::{self, Format, LevelRecord};
use crate::fingerprint::StateHasher;

const FILE: &str = "search.checkpoint";
/// Followed by one byte, the format.
const MAGIC: &[u8] = b"FPSRCH\0";
const CHECKSUM: usize = 16;
/// Small levels follow each other faster than a disk can sync.
const SYNC_EVERY: Duration = Duration::from_secs(1);

/// The open checkpoint of a search.
pub(crate) struct Journal {
    path: PathBuf,
    file: File,
    format: Format,
    /// Levels in the file.
    levels: usize,
    synced: Instant,
}

impl Journal {
    /// Begins an empty checkpoint.
    pub(crate) fn begin(directory: &Path, label: &str) -> Result<Self, StorageError> {
        let path = directory.join(FILE);
        let file = fs::create_dir_all(directory).and_then(|()| create(&path, label));
        Ok(Self {
            file: file.map_err(failed(&path))?,
            path,
            format: Format::NEWEST,
            levels: 0,
            synced: Instant::now(),
        })
    }

    /// Opens a checkpoint and reads its complete levels.
    pub(crate) fn resume(
        directory: &Path,
        label: &str,
    ) -> Result<(Self, Vec<LevelRecord>), StorageError> {
        let path = directory.join(FILE);
        let file = OpenOptions::new().read(true).write(true).open(&path);
        let mut file = file.map_err(failed(&path))?;
        let Some((format, found)) = read_header(&mut file).map_err(failed(&path))? else {
            return Err(StorageError::NotACheckpoint { path });
        };
        if found != label {
            return Err(StorageError::OtherLabel {
                found,
                expected: label.to_owned(),
            });
        }
        let records = recover_records(&mut file, format).map_err(failed(&path))?;
        let journal = Self {
            path,
            file,
            format,
            levels: records.len(),
            synced: Instant::now(),
        };
        Ok((journal, records))
    }

    /// Levels in the file.
    pub(crate) fn levels(&self) -> usize {
        self.levels
    }

    /// Appends a level. It survives a process crash immediately, and power loss after about a second.
    pub(crate) fn append(&mut self, record: &LevelRecord) -> Result<(), StorageError> {
        debug_assert!(!self.is_outdated());
        write_frame(&mut self.file, &record::encode(record)).map_err(failed(&self.path))?;
        if self.synced.elapsed() >= SYNC_EVERY {
            self.synced = Instant::now();
            self.file.sync_data().map_err(failed(&self.path))?;
        }
        self.levels += 1;
        Ok(())
    }

    /// Whether it has an earlier format, whose digests may differ from today's for the same states.
    pub(crate) fn is_outdated(&self) -> bool {
        self.format != Format::NEWEST
    }

    /// Atomically replaces the file with these levels, in the newest format.
    pub(crate) fn upgrade(
        &mut self,
        label: &str,
        records: &[LevelRecord],
    ) -> Result<(), StorageError> {
        let temporary = self.path.with_extension("new");
        let rewrite = || {
            let mut file = create(&temporary, label)?;
            for record in records {
                write_frame(&mut file, &record::encode(record))?;
            }
            file.sync_data()?;
            Ok(file)
        };
        self.file = rewrite().map_err(failed(&temporary))?;
        (self.format, self.levels) = (Format::NEWEST, records.len());
        fs::rename(temporary, &self.path).map_err(failed(&self.path))
    }
}

fn failed(path: &Path) -> impl FnOnce(io::Error) -> StorageError {
    |source| StorageError::Io {
        path: path.to_owned(),
        source,
    }
}

fn create(path: &Path, label: &str) -> io::Result<File> {
    let mut header = [MAGIC, &[Format::NEWEST as u8]].concat();
    write_frame(&mut header, label.as_bytes())?;
    let mut file = File::create(path)?;
    file.write_all(&header)?;
    Ok(file)
}

/// The format and the label; `None` if the file is not a checkpoint.
fn read_header(file: &mut File) -> io::Result<Option<(Format, String)>> {
    let magic = read(file, MAGIC.len() as u64 + 1)?.unwrap_or_default();
    let format = match magic.strip_prefix(MAGIC) {
        Some([2]) => Format::V2,
        Some([3]) => Format::V3,
        Some([4]) => Format::V4,
        Some([5]) => Format::V5,
        _ => return Ok(None),
    };
    let label = read_frame(file)?.and_then(|label| String::from_utf8(label).ok());
    Ok(label.map(|label| (format, label)))
}

/// Reads records up to the first torn or corrupt one, and truncates the file there.
fn recover_records(file: &mut File, format: Format) -> io::Result<Vec<LevelRecord>> {
    let mut records = Vec::new();
    let mut end = file.stream_position()?;
    while let Some(record) = read_frame(file)?.and_then(|it| record::decode(&it, format)) {
        records.push(record);
        end = file.stream_position()?;
    }
    file.set_len(end)?;
    file.seek(io::SeekFrom::Start(end))?;
    Ok(records)
}

/// A frame is a length, that many bytes, and their checksum.
fn write_frame(to: &mut impl Write, payload: &[u8]) -> io::Result<()> {
    to.write_all(&(payload.len() as u64).to_le_bytes())?;
    to.write_all(payload)?;
    to.write_all(&checksum(payload))
}

fn read_frame(file: &mut File) -> io::Result<Option<Vec<u8>>> {
    let Some(length) = read(file, 8)?.and_then(|it| it.try_into().ok()) else {
        return Ok(None);
    };
    let payload = read(file, u64::from_le_bytes(length))?;
    let stored = read(file, CHECKSUM as u64)?.unwrap_or_default();
    Ok(payload.filter(|payload| stored == checksum(payload)))
}

/// `None` if the file has fewer bytes left.
fn read(file: &mut File, length: u64) -> io::Result<Option<Vec<u8>>> {
    if length
        > file
            .metadata()?
            .len()
            .saturating_sub(file.stream_position()?)
    {
        return Ok(None);
    }
    let mut bytes = vec![0; length as usize];
    file.read_exact(&mut bytes)?;
    Ok(Some(bytes))
}

fn checksum(bytes: &[u8]) -> [u8; CHECKSUM] {
    let mut hasher = StateHasher::new();
    hasher.write(bytes);
    hasher.fingerprint().bits().to_le_bytes()
}
