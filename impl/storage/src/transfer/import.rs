//! The receiving side of a transfer.
//!
//! The file `progress` holds a CRC-32C (`u32`), a length-prefixed manifest, and the inventory of what is durable. Whatever else
//! the directory has is copied again.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use bytes::{Buf, Bytes};

use super::manifest::{self, File, Prefix, txn_index_crc};
use super::part::{Part, partition_dir};
use crate::bulk_sync::BulkSync;
use crate::checkpoint::{self, Checkpoint};
use crate::codec::{put_bytes, take_bytes};
use crate::disk::{Disk, DiskFile, copy_file, read_file, replace_file};
use crate::segments;
use crate::subdirectory::{Subdirectory, join};

pub(crate) const PROGRESS: &str = "progress";
/// Fewer files are fsynced individually, because a bulk sync also waits for other programs' writes.
pub(crate) const BULK_THRESHOLD: usize = 32;

/// An older copy on the same disk, whose files need not be received.
#[derive(Debug)]
pub(crate) struct Seed {
    pub(crate) dir: String,
    pub(crate) checkpoint: Checkpoint,
    /// Whether a broker may still write to it, so that its active files cannot be shared.
    pub(crate) is_live: bool,
}

/// A directory that receives a copy. After an error it must be opened again.
#[derive(Debug)]
pub struct Import {
    root: Arc<dyn Disk>,
    dir: String,
    disk: Arc<dyn Disk>,
    /// `None` before the first round, and if the sender offers none.
    manifest: Option<Checkpoint>,
    /// The valid length of each file, by path.
    lengths: BTreeMap<String, u64>,
    /// Each with the descriptor that wrote it, because a network file system reports a lost write to no other. A hard link has
    /// none, and neither has a file that is left to the bulk sync.
    unsynced: BTreeMap<String, Option<Arc<dyn DiskFile>>>,
    bulk: Option<Box<dyn BulkSync + Send>>,
    seed: Option<Seed>,
}

impl Import {
    /// Continues any earlier transfer into `dir`.
    pub(crate) fn open(root: &Arc<dyn Disk>, dir: &str) -> io::Result<Self> {
        let disk = Subdirectory::open(root, dir);
        disk.create_dir(segments::DIR)?;
        root.sync_dir("")?;
        let (manifest, lengths) = read_progress(disk.as_ref()).unzip();
        let import = Self {
            root: root.clone(),
            dir: dir.to_owned(),
            bulk: disk.shared_bulk_sync(segments::DIR),
            disk,
            manifest,
            lengths: lengths.unwrap_or_default(),
            unsynced: BTreeMap::new(),
            seed: None,
        };
        import.remove_unlisted().map(|()| import)
    }

    /// For the next round only.
    pub(crate) fn set_seed(&mut self, seed: Seed) {
        self.seed = Some(seed);
    }

    /// The size of the files that it has.
    pub fn bytes(&self) -> u64 {
        self.lengths.values().sum()
    }

    /// Keeps the files that this manifest shares with the last one, and returns the input of [`super::Export::skip`].
    pub fn begin_round(&mut self, manifest: Bytes) -> io::Result<Bytes> {
        let new = Checkpoint::decode(self.disk.as_ref(), manifest).map_err(io::Error::other)?;
        let mut lengths = std::mem::take(&mut self.lengths);
        if let Some(old) = &self.manifest {
            let kept = manifest::files(old).filter(|file| file.continues(old, &new));
            self.lengths = kept
                .filter_map(|file| lengths.remove_entry(&file.path()))
                .collect();
        }
        self.manifest = Some(new.clone());
        // The old inventory must be gone before a file that it lists gets other contents.
        let inventory = self.save_progress()?;
        self.remove_unlisted()?;
        let count = self.lengths.len();
        if let Some(seed) = self.seed.take() {
            for file in manifest::files(&seed.checkpoint)
                .filter(|file| file.continues(&seed.checkpoint, &new))
            {
                self.adopt(&seed, &file)?;
            }
        }
        if self.lengths.len() == count {
            Ok(inventory)
        } else {
            self.save_progress()
        }
    }

    fn adopt(&mut self, seed: &Seed, file: &File) -> io::Result<()> {
        let path = file.path();
        if self.lengths.contains_key(&path) {
            return Ok(());
        }
        let (from, to) = (join(&seed.dir, &path), join(&self.dir, &path));
        let found = self.root.open(&from).and_then(|file| file.len()).ok();
        let Some(length) = file
            .length()
            .or(found)
            .filter(|length| Some(*length) <= found)
        else {
            return Ok(());
        };
        self.disk.create_dir(&segments::dir(file.at))?;
        let can_share = !(seed.is_live && file.is_active(&seed.checkpoint));
        // Some file systems have no hard links.
        if can_share && self.root.link(&from, &to).is_ok() {
            return self.note_written(path, length, None);
        }
        self.root.remove(&to)?;
        let original = self.root.open(&from)?;
        let copy = self.root.create(&to)?;
        copy_file(original.as_ref(), copy.as_ref(), length)?;
        self.note_written(path, length, Some(copy))
    }

    /// Keeps at most [`BULK_THRESHOLD`] descriptors open.
    fn note_written(
        &mut self,
        path: String,
        length: u64,
        writer: Option<Arc<dyn DiskFile>>,
    ) -> io::Result<()> {
        self.lengths.insert(path.clone(), length);
        if self.bulk.is_some() && self.unsynced.len() >= BULK_THRESHOLD {
            self.unsynced.entry(path).or_default();
            return Ok(());
        }
        self.unsynced.insert(path, writer);
        if self.bulk.is_none() && self.unsynced.len() >= BULK_THRESHOLD {
            self.sync()?;
        }
        Ok(())
    }

    fn remove_unlisted(&self) -> io::Result<()> {
        let partitions = self
            .manifest
            .iter()
            .flat_map(|manifest| manifest.partitions.keys().copied());
        segments::remove_others(self.disk.as_ref(), &Vec::from_iter(partitions))?;
        for dir in segments::partitions(self.disk.as_ref())?
            .into_iter()
            .map(segments::dir)
        {
            for path in self.disk.list(&dir)?.iter().map(|name| join(&dir, name)) {
                if !self.lengths.contains_key(&path) {
                    self.disk.remove(&path)?;
                }
            }
        }
        Ok(())
    }

    /// Writes the next chunk. Returns whether the copy is complete and durable.
    pub fn write(&mut self, mut chunk: Bytes) -> io::Result<bool> {
        while !chunk.is_empty() {
            match Part::take(&mut chunk)? {
                Part::Append(path, bytes) => self.append(path, &bytes)?,
                Part::Diverged(dir) => {
                    let prefix = format!("{dir}/");
                    self.lengths.retain(|path, _| !path.starts_with(&prefix));
                    self.unsynced.retain(|path, _| !path.starts_with(&prefix));
                    self.disk.remove(PROGRESS)?;
                    self.disk.sync_dir("")?;
                    self.disk.remove_dir(&dir)?;
                }
                Part::End(checkpoint) => return self.finish(checkpoint).map(|()| true),
            }
        }
        Ok(false)
    }

    fn append(&mut self, path: String, bytes: &[u8]) -> io::Result<()> {
        let (file, offset) = match (self.lengths.get(&path), self.unsynced.get(&path)) {
            (Some(length), Some(Some(writer))) => (writer.clone(), *length),
            (Some(length), _) => (self.disk.open(&path)?, *length),
            (None, _) => {
                self.disk.create_dir(partition_dir(&path)?)?;
                (self.disk.create(&path)?, 0)
            }
        };
        file.write_at(bytes, offset)?;
        self.note_written(path, offset + bytes.len() as u64, Some(file))
    }

    fn finish(&mut self, without_checksums: Bytes) -> io::Result<()> {
        let manifest = match self.manifest.take() {
            Some(manifest) => manifest,
            None => with_checksums(self.disk.as_ref(), without_checksums)?,
        };
        let bytes = self.manifest.insert(manifest).encode();
        self.save_progress()?;
        replace_file(self.disk.as_ref(), checkpoint::NAME, &bytes)
    }

    /// Makes the received files durable, and returns their inventory.
    fn save_progress(&mut self) -> io::Result<Bytes> {
        self.sync()?;
        let manifest = self.manifest.as_ref().expect("both callers set it");
        let mut inventory = Vec::new();
        for file in manifest::files(manifest) {
            let prefix = match self.lengths.get(&file.path()) {
                Some(&length) => Some(Prefix {
                    length,
                    fingerprint: file.fingerprint(self.disk.as_ref(), length)?,
                }),
                None => None,
            };
            manifest::put_prefix(&mut inventory, prefix);
        }
        let mut body = Vec::new();
        put_bytes(&mut body, &manifest.encode());
        body.extend(&inventory);
        let checksum = crc32c::crc32c(&body).to_be_bytes();
        replace_file(
            self.disk.as_ref(),
            PROGRESS,
            &[&checksum[..], &body].concat(),
        )?;
        Ok(inventory.into())
    }

    fn sync(&mut self) -> io::Result<()> {
        let mut paths = std::mem::take(&mut self.unsynced);
        paths.retain(|path, _| self.lengths.contains_key(path));
        if let Some(bulk) = self.bulk.as_ref().filter(|_| paths.len() >= BULK_THRESHOLD) {
            bulk.sync()?;
            paths.clear();
        }
        let mut dirs = BTreeSet::from([segments::DIR]);
        for (path, writer) in &paths {
            let file = match writer {
                Some(file) => file.clone(),
                None => self.disk.open(path)?,
            };
            file.sync()?;
            dirs.insert(partition_dir(path)?);
        }
        dirs.into_iter().try_for_each(|dir| self.disk.sync_dir(dir))
    }
}

/// Also truncates each file to its durable length.
fn read_progress(disk: &dyn Disk) -> Option<(Checkpoint, BTreeMap<String, u64>)> {
    let mut bytes = read_file(disk, PROGRESS).ok()?;
    if bytes.try_get_u32().ok()? != crc32c::crc32c(&bytes) {
        return None;
    }
    let manifest = Checkpoint::decode(disk, take_bytes(&mut bytes).ok()?).ok()?;
    let inventory = manifest::read_inventory(&manifest, bytes).ok()?.into_iter();
    let lengths = inventory.filter_map(|(file, prefix)| {
        let (path, length) = (file.path(), prefix?.length);
        let file = disk.open(&path).ok()?;
        if file.len().ok()?.checked_sub(length)? > 0 {
            file.set_len(length).ok()?;
        }
        Some((path, length))
    });
    Some((manifest, lengths.collect()))
}

/// Adds the checksums of the received transaction indexes to a checkpoint.
fn with_checksums(disk: &dyn Disk, checkpoint: Bytes) -> io::Result<Checkpoint> {
    let mut checkpoint = Checkpoint::decode(disk, checkpoint).map_err(io::Error::other)?;
    for (at, log) in &mut checkpoint.partitions {
        let segments = Arc::make_mut(log).segments.iter_mut();
        for segment in segments.filter(|segment| segment.txn_index_crc.is_none()) {
            segment.txn_index_crc = txn_index_crc(disk, *at, segment);
        }
    }
    Ok(checkpoint)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SimDisk;

    #[test]
    fn an_import_creates_no_file_outside_a_partitions_directory() {
        let disk: Arc<dyn Disk> = Arc::new(SimDisk::new(0));
        let mut import = Import::open(&disk, "copy").unwrap();
        import.append("topics/a-0/0.log".to_owned(), b"").unwrap();
        for path in [
            "member",
            "topics/../member",
            "topics/a-0/..",
            "topics//x",
            "/topics/a-0/x",
        ] {
            let error = import.append(path.to_owned(), b"").expect_err(path);
            assert!(error.to_string().contains("unexpected file"), "{path}");
        }
    }
}
