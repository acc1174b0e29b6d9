//! Journal replay: reads the intact frames, finds the end, and distinguishes a torn write from corruption.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use fencepost::types::Offset;

use super::entry::{Entry, Position};
use super::files::{DIR, FileName, Location, Start};
use super::frame::{self, HEADER_LEN, Header, SECTOR};
use super::stored::Stored;
use crate::codec::FormatError;
use crate::disk::{Disk, DiskFile};
use crate::error::OpenError;
use crate::format;
use crate::metadata::PartitionId;

/// The buffer size used when scanning for a valid frame after a bad one.
const SURVEY_BYTES: usize = 1 << 20;

/// The result of a replay.
#[derive(Debug)]
pub(crate) struct Replayed {
    /// Where replay started; `None` if there was nothing to read.
    pub(crate) start: Option<Start>,
    /// The last entry.
    pub(crate) last: Position,
    /// The highest term that started a write.
    pub(crate) term: i32,
    /// Where a torn write was discarded.
    pub(crate) torn: Option<Location>,
}

/// Replays the journal, from its beginning if no start is given. Skips batches that are already in segments, according to the
/// per-partition end offsets in `stored`.
///
/// The files are fsynced before they are read. Otherwise data that is only in the page cache could be served to consumers and
/// then lost on power failure.
pub(crate) fn replay(
    disk: &dyn Disk,
    salt: u64,
    start: Option<Start>,
    stored: BTreeMap<PartitionId, Offset>,
) -> Result<(Replayed, VecDeque<Entry>), OpenError> {
    let applied = start.map_or(Position(0), |start| start.applied);
    let (mut stored, mut entries) = (Stored::new(stored), VecDeque::new());
    let replayed = read_frames(disk, salt, start, &mut |_, header, frame| {
        let known = applied.0.saturating_sub(header.first.0 - 1);
        let unknown = frame::entries(header, frame)?
            .into_iter()
            .skip(known as usize);
        entries.extend(stored.leave_out(unknown));
        Ok(())
    })?;
    Ok((replayed, entries))
}

/// Receives each intact frame in order.
type Visit<'a> = dyn FnMut(Location, &Header, Bytes) -> Result<(), FormatError> + 'a;

pub(super) fn read_frames<'a>(
    disk: &'a dyn Disk,
    salt: u64,
    start: Option<Start>,
    visit: &'a mut Visit<'a>,
) -> Result<Replayed, OpenError> {
    let at_dir = |source| OpenError::io(disk, DIR, source);
    disk.sync_dir(DIR).map_err(at_dir)?;
    let names = disk.list(DIR).map_err(at_dir)?;
    let mut names: Vec<FileName> = names.iter().filter_map(|it| FileName::parse(it)).collect();
    names.sort();
    let term = names.last().map_or(0, |name| name.term);
    if let Some(start) = start {
        names.retain(|name| *name >= start.at.file);
        if names.first() != Some(&start.at.file) {
            return Err(OpenError::missing(disk, &start.at.file.path()));
        }
    }
    let mut files = Vec::with_capacity(names.len());
    for name in names {
        files.push(JournalFile::open(disk, salt, name)?);
    }
    let start = start.or_else(|| files.first().map(|first| Start::of(first.name)));
    let next = start.map_or(Position(1), |start| start.next);
    let mut reader = Reader {
        disk,
        files,
        next,
        applied: start.map_or(Position(0), |start| start.applied),
        synced: Position(next.0 - 1),
        unsure: VecDeque::new(),
        visit,
    };
    let torn = reader.read_all(start.map_or(0, |start| start.at.offset))?;
    reader.write_again()?;
    Ok(Replayed {
        start,
        last: Position(reader.next.0 - 1),
        term,
        torn,
    })
}

#[derive(Debug)]
struct JournalFile {
    salt: u64,
    name: FileName,
    path: String,
    file: Arc<dyn DiskFile>,
    len: u64,
    /// A multiple of the sector size.
    survey_bytes: usize,
}

/// A frame that no later frame confirms as durable.
struct Unsure {
    file: usize,
    offset: u64,
    length: usize,
    last: Position,
}

struct Reader<'a> {
    disk: &'a dyn Disk,
    files: Vec<JournalFile>,
    next: Position,
    /// Entries up to this position are skipped.
    applied: Position,
    synced: Position,
    /// In journal order.
    unsure: VecDeque<Unsure>,
    visit: &'a mut Visit<'a>,
}

/// The result of scanning past an unreadable frame.
struct Survey {
    /// The highest position that a later frame confirms as durable.
    synced: Position,
    /// The offset of a later frame in the same file that continues without a gap, so that only empty frames were lost.
    goes_on_at: Option<u64>,
    /// The I/O error, if some sectors are unreadable.
    unreadable: Option<io::Error>,
}

impl JournalFile {
    fn open(disk: &dyn Disk, salt: u64, name: FileName) -> Result<Self, OpenError> {
        let path = name.path();
        let open = || {
            let file = disk.open(&path)?;
            file.sync()?;
            let len = file.len()?;
            Ok((file, len))
        };
        let (file, len) = open().map_err(|source| OpenError::io(disk, &path, source))?;
        let opened = Self {
            salt,
            name,
            path,
            file,
            len,
            survey_bytes: disk.buffer_bytes(SURVEY_BYTES).next_multiple_of(SECTOR),
        };
        // Every file starts with a frame. With the wrong salt, all frames would look torn and be discarded.
        let is_other = |it: &Header| it.salt != salt && it.term == name.term;
        let first = opened.whole_frame(0, is_other);
        match first.map_err(|source| OpenError::io(disk, &opened.path, source))? {
            None => Ok(opened),
            Some(_) => Err(OpenError::Foreign {
                path: disk.display(&opened.path),
                format: disk.display(format::NAME),
            }),
        }
    }

    /// The frame at this offset, if it is intact, has this file's term and is not left over from before the file was recycled.
    fn frame_at(&self, offset: u64, next: Position) -> io::Result<Option<(Header, Bytes)>> {
        self.whole_frame(offset, |it| self.has_written(it) && it.first >= next)
    }

    /// Whether the header has this directory's salt and this file's term.
    fn has_written(&self, header: &Header) -> bool {
        header.salt == self.salt && header.term == self.name.term
    }

    /// The frame at this offset, if its header matches the predicate and the frame is intact.
    fn whole_frame(
        &self,
        offset: u64,
        is_looked_for: impl Fn(&Header) -> bool,
    ) -> io::Result<Option<(Header, Bytes)>> {
        if offset + HEADER_LEN as u64 > self.len {
            return Ok(None);
        }
        let mut head = [0; HEADER_LEN];
        self.file.read_at(&mut head, offset)?;
        let Some(header) = Header::read(&head).filter(is_looked_for) else {
            return Ok(None);
        };
        if offset + header.length as u64 > self.len {
            return Ok(None);
        }
        let mut frame = vec![0; header.length];
        self.file.read_at(&mut frame, offset)?;
        Ok(header.covers(&frame).then(|| (header, frame.into())))
    }

    /// Rewrites these frames unchanged, then fsyncs once.
    fn write_again<'a>(&self, frames: impl Iterator<Item = &'a Unsure>) -> io::Result<()> {
        let mut has_written = false;
        for frame in frames {
            let mut bytes = vec![0; frame.length];
            self.file.read_at(&mut bytes, frame.offset)?;
            self.file.write_at(&bytes, frame.offset)?;
            has_written = true;
        }
        match has_written {
            true => self.file.sync(),
            false => Ok(()),
        }
    }

    /// Fills the buffer, with zeros for each unreadable sector. Returns the I/O error, if any.
    fn read_sectors(&self, into: &mut [u8], start: u64) -> Option<io::Error> {
        if self.file.read_at(into, start).is_ok() {
            return None;
        }
        let mut why = None;
        for (offset, sector) in (start..).step_by(SECTOR).zip(into.chunks_mut(SECTOR)) {
            if let Err(error) = self.file.read_at(sector, offset) {
                sector.fill(0);
                why.get_or_insert(error);
            }
        }
        why
    }

    fn survey(&self, from: u64, next: Position) -> io::Result<Survey> {
        let mut found = Survey {
            synced: Position(0),
            goes_on_at: None,
            unreadable: None,
        };
        let mut chunk = vec![
            0;
            self.survey_bytes
                .min(self.len.saturating_sub(from) as usize)
        ];
        let mut start = from;
        while start < self.len {
            let size = chunk.len().min((self.len - start) as usize);
            let unreadable = self.read_sectors(&mut chunk[..size], start);
            found.unreadable = found.unreadable.or(unreadable);
            for at in (0..size).step_by(SECTOR) {
                let offset = start + at as u64;
                if Header::read(&chunk[at..size]).is_none() {
                    continue;
                }
                let Some((header, _)) = self.frame_at(offset, next)? else {
                    continue;
                };
                found.synced = found.synced.max(header.synced);
                if header.first == next && found.goes_on_at.is_none() {
                    found.goes_on_at = Some(offset);
                }
            }
            start += size as u64;
        }
        Ok(found)
    }
}

impl Reader<'_> {
    /// Returns the location of the torn write, if the journal ends with one.
    fn read_all(&mut self, offset: u64) -> Result<Option<Location>, OpenError> {
        if self.files.is_empty() {
            return Ok(None);
        }
        let (mut at, mut offset) = (0, offset);
        loop {
            offset = self.read_file(at, offset)?;
            let mut further = self.follower(at);
            if further.is_none() && self.next <= self.applied {
                // Only empty frames may be missing before a frame that the checkpoint partly covers.
                if let Some(goes_on) = self.goes_on_in(at, offset)? {
                    offset = goes_on;
                    continue;
                }
                // Without fsync, power loss can drop journal entries that a checkpoint has already made durable.
                self.next = self.applied.next();
                further = self.follower(at);
            }
            if let Some(further) = further {
                (at, offset) = (further, 0);
                continue;
            }
            match self.look_behind(at, offset)? {
                Behind::GoesOn(further) => offset = further,
                Behind::Nothing => return Ok(None),
                Behind::Torn => {
                    let file = self.files[at].name;
                    return Ok(Some(Location { file, offset }));
                }
            }
        }
    }

    /// Reads consecutive frames, and returns the offset of the first that is invalid or out of sequence.
    fn read_file(&mut self, at: usize, mut offset: u64) -> Result<u64, OpenError> {
        let file = &self.files[at];
        // Entries from a later term's first position onwards were discarded when that term began.
        let mut later = self.files[at..].iter();
        let later_term = later.find(|it| it.name.term > file.name.term);
        let limit = later_term.map(|it| it.name.first);
        while Some(self.next) != limit {
            let read = file.frame_at(offset, self.next);
            let read = read.map_err(|source| OpenError::io(self.disk, &file.path, source))?;
            let Some((header, frame)) = read.filter(|(header, _)| header.first == self.next) else {
                break;
            };
            let location = Location {
                file: file.name,
                offset,
            };
            (self.visit)(location, &header, frame).map_err(|error| {
                OpenError::unreadable(self.disk, &file.path, offset, error.to_string())
            })?;
            self.next = header.end();
            self.synced = self.synced.max(header.synced);
            self.unsure.push_back(Unsure {
                file: at,
                offset,
                length: header.length,
                last: Position(self.next.0 - 1),
            });
            while self.unsure.front().is_some_and(|it| it.last <= self.synced) {
                self.unsure.pop_front();
            }
            offset += header.length as u64;
        }
        Ok(offset)
    }

    /// The file that starts at the next expected position.
    fn follower(&self, at: usize) -> Option<usize> {
        (at + 1..self.files.len()).find(|further| self.files[*further].name.first == self.next)
    }

    /// The offset at which the file continues without a gap after unreadable data.
    fn goes_on_in(&self, at: usize, offset: u64) -> Result<Option<u64>, OpenError> {
        let file = &self.files[at];
        let survey = file.survey(offset, self.next);
        let survey = survey.map_err(|source| OpenError::io(self.disk, &file.path, source))?;
        Ok(survey.goes_on_at)
    }

    /// Classifies the point where replay stopped as the end, a torn write or corruption. It is corruption if a later frame or
    /// term treats the data as durable, because it may already have been read or acknowledged.
    fn look_behind(&self, at: usize, offset: u64) -> Result<Behind, OpenError> {
        let file = &self.files[at];
        let corrupt = || OpenError::corrupt(self.disk, &file.path, offset);
        let (mut is_end, mut unreadable) = (true, None);
        for (index, further) in self.files.iter().enumerate().skip(at) {
            if further.name.term > file.name.term {
                return Err(corrupt());
            }
            let from = if index == at { offset } else { 0 };
            let survey = further
                .survey(from, self.next)
                .map_err(|source| OpenError::io(self.disk, &further.path, source))?;
            if survey.synced >= self.next {
                return Err(corrupt());
            }
            if let Some(offset) = survey.goes_on_at.filter(|_| index == at) {
                return Ok(Behind::GoesOn(offset));
            }
            is_end &= index == at;
            unreadable = unreadable.or(survey.unreadable.map(|it| (further, it)));
        }
        if is_end && self.is_blank(at, offset)? {
            // Unreadable sectors past the end predate this file's current contents.
            return Ok(Behind::Nothing);
        }
        match unreadable {
            None => Ok(Behind::Torn),
            // The unreadable sectors may hold a later frame that confirms this one as durable.
            Some((file, source)) => Err(OpenError::io(self.disk, &file.path, source)),
        }
    }

    /// Whether no write of this term started at this offset.
    fn is_blank(&self, at: usize, offset: u64) -> Result<bool, OpenError> {
        let file = &self.files[at];
        if offset + HEADER_LEN as u64 > file.len {
            return Ok(true);
        }
        let mut head = [0; HEADER_LEN];
        let read = file.file.read_at(&mut head, offset);
        read.map_err(|source| OpenError::io(self.disk, &file.path, source))?;
        let header = Header::read(&head);
        Ok(header.is_none_or(|it| !file.has_written(&it) || it.first < self.next))
    }

    /// Rewrites the frames that no later frame confirms as durable. After a failed fsync the kernel may mark pages clean that
    /// never reached the disk, so the fsync before replay would have skipped them.
    fn write_again(&self) -> Result<(), OpenError> {
        for (index, file) in self.files.iter().enumerate() {
            let frames = self.unsure.iter().filter(|frame| frame.file == index);
            let written = file.write_again(frames);
            written.map_err(|source| OpenError::io(self.disk, &file.path, source))?;
        }
        Ok(())
    }
}

enum Behind {
    Nothing,
    Torn,
    GoesOn(u64),
}
