//! The receiving side of a transfer into a backup. It only adds objects.
//!
//! A file in `progress` lets a later run continue. It holds a CRC-32C (`u32`), a length-prefixed compressed checkpoint, and an index.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use bytes::{Buf, Bytes};
use fencepost::types::Offset;

use super::index::{DATA, Index, Location, MAX_INLINE_BYTES, Piece, Stored, run_directory};
use super::object::{Object, length_of, publish};
use super::state::ShardState;
use super::view::PieceReader;
use crate::bulk_sync::BulkSync;
use crate::codec::{put_bytes, take_bytes};
use crate::disk::{Disk, DiskFile, read_file};
use crate::segments::{self, is_unusable};
use crate::transfer::{BULK_THRESHOLD, FINGERPRINT_BYTES, Part, Prefix, files, put_prefix};

/// The directory in which unfinished generations record what they have.
pub const PROGRESS: &str = "progress";
/// An object-store mount uploads a whole file at its fsync, and the broker's connection is idle meanwhile.
const MAX_PIECE_BYTES: u64 = 64 << 20;
/// A log that ends in this many small pieces gets them again as one. Each run would otherwise add a file to it for good.
const MAX_SMALL_PIECES: usize = 16;
const SMALL_PIECE_BYTES: u64 = 256 << 10;

/// The result of a chunk.
#[derive(Debug, PartialEq, Eq)]
pub enum Received {
    /// More chunks follow.
    Partial,
    /// The round is complete.
    Complete,
    /// The sender has other records than the previous generation, at the same offsets. The text names the partition.
    Conflict(String),
}

/// One shard of an unfinished generation. After an error it must be opened again.
#[derive(Debug)]
pub struct Receiver {
    disk: Arc<dyn Disk>,
    progress_path: String,
    /// Of the previous generation.
    previous: Option<(ShardState, Object)>,
    /// The checkpoint whose files `index` lists.
    state: Option<ShardState>,
    index: Index,
    run: u64,
    pieces_created: u32,
    writing: Option<OpenPiece>,
    /// The pieces that have not been read back yet. Those beyond [`BULK_THRESHOLD`] also await the bulk sync, if there is one.
    unverified: Vec<Object>,
    bulk: Option<Box<dyn BulkSync + Send>>,
}

#[derive(Debug)]
struct OpenPiece {
    /// The path of the file that it is a piece of.
    file: String,
    piece: Piece,
    writer: Arc<dyn DiskFile>,
}

impl Receiver {
    /// Starts from what an interrupted run has saved, or else from the previous generation's state and index.
    pub fn open(
        disk: &Arc<dyn Disk>,
        shard: usize,
        generation: u64,
        previous: Option<(ShardState, Object)>,
    ) -> io::Result<Self> {
        let progress_path = format!("{PROGRESS}/{generation}.{shard}");
        let (state, index) = match (read_progress(disk.as_ref(), &progress_path), &previous) {
            (Some((state, index)), _) => (Some(state), index),
            (None, Some((state, index))) => match Index::read(disk.as_ref(), index) {
                // Everything is copied again.
                Err(error) if is_unusable(&error) => (None, Index::default()),
                index => (Some(state.clone()), index?),
            },
            (None, None) => (None, Index::default()),
        };
        disk.create_dir(DATA)?;
        Ok(Self {
            disk: disk.clone(),
            progress_path,
            previous,
            state,
            index: usable_part(disk.as_ref(), index)?,
            run: disk.random(),
            pieces_created: 0,
            writing: None,
            unverified: Vec::new(),
            bulk: disk.shared_bulk_sync(DATA),
        })
    }

    /// The objects that it needs.
    pub fn objects(&self) -> impl Iterator<Item = Object> {
        let open = self
            .writing
            .iter()
            .map(|open| open.piece.object(&open.file));
        self.index.objects().chain(open)
    }

    /// Keeps the files that `new` shares with the last state, and returns their inventory for the sender.
    pub fn begin_round(&mut self, new: &ShardState) -> io::Result<Bytes> {
        self.flush()?;
        let mut before = std::mem::take(&mut self.index.0);
        if let Some(old) = self.state.replace(new.clone()) {
            let kept = files(&old.0).filter(|file| file.continues(&old.0, &new.0));
            self.index
                .0
                .extend(kept.filter_map(|file| before.remove_entry(&file.path())));
        }
        let mut inventory = Vec::new();
        for file in files(&new.0) {
            let prefix = self.index.0.get_mut(&file.path()).map(|stored| {
                if Some(stored.length()) < file.length() {
                    drop_small_pieces(stored);
                }
                let fingerprint = stored.pieces().last().and_then(|piece| piece.fingerprint);
                Prefix {
                    length: stored.length(),
                    fingerprint: fingerprint.unwrap_or(0),
                }
            });
            put_prefix(&mut inventory, prefix);
        }
        Ok(inventory.into())
    }

    /// Writes the next chunk.
    pub fn write(&mut self, mut chunk: Bytes) -> io::Result<Received> {
        while !chunk.is_empty() {
            match Part::take(&mut chunk)? {
                Part::Append(file, bytes) => self.append(file, &bytes)?,
                Part::Diverged(dir) => {
                    if let Some(conflict) = self.conflict(&dir) {
                        return Ok(Received::Conflict(conflict));
                    }
                    for path in Vec::from_iter(self.index.below(&dir).map(|(path, _)| path.clone()))
                    {
                        self.index.0.remove(&path);
                    }
                }
                Part::End(_) => return Ok(Received::Complete),
            }
        }
        Ok(Received::Partial)
    }

    /// `None` if there is a harmless reason for the sender's log in `dir` to differ from its copy.
    fn conflict(&self, dir: &str) -> Option<String> {
        let (previous, _) = self.previous.as_ref()?;
        let (at, old) = previous
            .0
            .partitions
            .iter()
            .find(|(at, _)| segments::dir(**at) == dir)?;
        let new = self.state.as_ref()?.0.partitions.get(at)?;
        // Each replica compacts by itself, so a new leader's segments can differ from its predecessor's.
        if old.compacted_to.max(new.compacted_to) > Offset::ZERO {
            return None;
        }
        // If the copy is corrupt, the sender repairs it.
        for (file, stored) in self.index.below(dir) {
            for piece in stored.pieces() {
                piece.object(file).verify(self.disk.as_ref()).ok()?;
            }
        }
        Some(previous.describe_divergence(*at))
    }

    fn append(&mut self, file: String, bytes: &[u8]) -> io::Result<()> {
        if self
            .writing
            .as_ref()
            .is_some_and(|open| open.file != file || open.piece.length >= MAX_PIECE_BYTES)
        {
            self.close_piece()?;
        }
        let is_first_part = !self.index.0.contains_key(&file);
        if is_first_part {
            // The sender splits only large files, so a small first part is the whole file. Only a log can grow later.
            if bytes.len() <= MAX_INLINE_BYTES && !is_log(&file) {
                self.index.0.insert(file, Stored::Inline(bytes.into()));
                return Ok(());
            }
            self.index
                .0
                .insert(file.clone(), Stored::Pieces(Vec::new()));
        }
        if bytes.is_empty() {
            return Ok(());
        }
        let mut open = match self.writing.take() {
            Some(open) => open,
            None => self.create_piece(file)?,
        };
        open.writer.write_at(bytes, open.piece.length)?;
        open.piece.length += bytes.len() as u64;
        open.piece.checksum = crc32c::crc32c_append(open.piece.checksum, bytes);
        self.writing = Some(open);
        Ok(())
    }

    fn create_piece(&mut self, file: String) -> io::Result<OpenPiece> {
        if self.unverified.is_empty() {
            self.disk.create_dir(&run_directory(self.run))?;
        }
        let location = Location::Data {
            run: self.run,
            number: self.pieces_created,
        };
        self.pieces_created += 1;
        let piece = Piece {
            location,
            length: 0,
            checksum: 0,
            fingerprint: Some(0),
        };
        let writer = self.disk.create(&piece.object(&file).path)?;
        Ok(OpenPiece {
            file,
            piece,
            writer,
        })
    }

    fn close_piece(&mut self) -> io::Result<()> {
        let Some(OpenPiece {
            file,
            piece,
            writer,
        }) = self.writing.take()
        else {
            return Ok(());
        };
        // A network file system reports a lost write only to this descriptor. Only local ones have a bulk sync.
        if self.bulk.is_none() || self.unverified.len() < BULK_THRESHOLD {
            writer.sync()?;
        }
        drop(writer);
        self.unverified.push(piece.object(&file));
        let Some(Stored::Pieces(pieces)) = self.index.0.get_mut(&file) else {
            return Err(io::Error::other(format!(
                "unexpected bytes of {file} in a transfer"
            )));
        };
        pieces.push(piece);
        if is_log(&file) {
            let length: u64 = pieces.iter().map(|piece| piece.length).sum();
            let start = length.saturating_sub(FINGERPRINT_BYTES);
            let mut tail = vec![0; (length - start) as usize];
            PieceReader::new(&self.disk).read_at(&file, pieces, &mut tail, start)?;
            pieces.last_mut().expect("it was just added").fingerprint = Some(crc32c::crc32c(&tail));
        }
        Ok(())
    }

    /// Makes the new pieces durable, and reads them back. Returns whether there were any.
    fn flush(&mut self) -> io::Result<bool> {
        self.close_piece()?;
        if self.unverified.is_empty() {
            return Ok(false);
        }
        if let Some(bulk) = &self.bulk
            && self.unverified.len() > BULK_THRESHOLD
        {
            bulk.sync().map_err(|error| {
                io::Error::new(
                    error.kind(),
                    format!("cannot sync {}: {error}", self.disk.display(DATA)),
                )
            })?;
        }
        for dir in [&run_directory(self.run), DATA, ""] {
            self.disk.sync_dir(dir)?;
        }
        for object in std::mem::take(&mut self.unverified) {
            object.verify(self.disk.as_ref())?;
        }
        Ok(true)
    }

    /// Lets a later run continue from here.
    pub fn save_progress(&mut self) -> io::Result<()> {
        if !self.flush()? {
            return Ok(());
        }
        let state = self.state.as_ref().expect("pieces arrive in a round");
        let mut body = Vec::new();
        put_bytes(&mut body, &state.compress()?);
        body.extend(self.index.compress()?);
        let checksum = crc32c::crc32c(&body).to_be_bytes();
        publish(
            self.disk.as_ref(),
            &self.progress_path,
            &[&checksum[..], &body].concat(),
        )
    }

    /// After a complete round, makes everything durable. Returns the index, and the size of the files that it lists.
    pub fn finish(mut self) -> io::Result<(Object, u64)> {
        self.flush()?;
        if let Some((_, index)) = self.previous
            && index.read(self.disk.as_ref()).ok() == Some(self.index.compress()?)
        {
            return Ok((index, self.index.bytes()));
        }
        Ok((self.index.write(self.disk.as_ref())?, self.index.bytes()))
    }
}

fn is_log(file: &str) -> bool {
    file.ends_with(".log")
}

fn read_progress(disk: &dyn Disk, path: &str) -> Option<(ShardState, Index)> {
    let mut bytes = read_file(disk, path).ok()?;
    if bytes.try_get_u32().ok()? != crc32c::crc32c(&bytes) {
        return None;
    }
    let state = ShardState::decompress(disk, &take_bytes(&mut bytes).ok()?).ok()?;
    Some((state, Index::decompress(&bytes).ok()?))
}

/// Ends each file before its first piece that is missing, truncated or known to be corrupt, so that the rest is copied again.
fn usable_part(disk: &dyn Disk, index: Index) -> io::Result<Index> {
    let mut usable = BTreeMap::new();
    for (file, mut stored) in index.0 {
        if let Stored::Pieces(pieces) = &mut stored {
            let mut count = 0;
            while let Some(piece) = pieces.get(count)
                && piece.fingerprint.is_some()
                && length_of(disk, &piece.object(&file).path)? >= Some(piece.length)
            {
                count += 1;
            }
            if count == 0 {
                continue;
            }
            pieces.truncate(count);
        }
        usable.insert(file, stored);
    }
    Ok(Index(usable))
}

fn drop_small_pieces(stored: &mut Stored) {
    let Stored::Pieces(pieces) = stored else {
        return;
    };
    let small = pieces
        .iter()
        .rev()
        .take_while(|piece| piece.length < SMALL_PIECE_BYTES)
        .count();
    if small >= MAX_SMALL_PIECES {
        pieces.truncate(pieces.len() - small);
    }
}
