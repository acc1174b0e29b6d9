//! Reads the journal back: what is whole, where it ends, and whether that end is a torn write or damage.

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

/// Bytes that are looked through at a time for a frame behind a bad one.
const SURVEY_BYTES: usize = 1 << 20;

/// What the journal held.
#[derive(Debug)]
pub(crate) struct Replayed {
    /// Where reading has begun; none where there was nothing to read.
    pub(crate) start: Option<Start>,
    /// The last entry.
    pub(crate) last: Position,
    /// The highest term that has written, or begun to.
    pub(crate) term: i32,
    /// Where an unfinished write was cut off.
    pub(crate) torn: Option<Location>,
}

/// Reads the journal, from its beginning if no start is given. Batches are left out that segments hold: `stored` says up to
/// which offset they do.
///
/// The files are flushed before they are read: what only the kernel's memory holds would be told to the readers, and be
/// gone after the next power cut.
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
}

/// A frame that no later one says to be durable.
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
    /// Entries up to here are not needed.
    applied: Position,
    synced: Position,
    /// In the order of the journal.
    unsure: VecDeque<Unsure>,
    visit: &'a mut Visit<'a>,
}

/// What lies behind a frame that cannot be read.
struct Survey {
    /// The highest place that a later frame says to be durable.
    synced: Position,
    /// A later frame in the same file that goes on without a gap: only empty frames are lost between.
    goes_on_at: Option<u64>,
    /// Why the disk cannot read some of it.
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
        };
        // A file begins with a frame. Under another salt all of them would be taken for torn, and cut off.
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

    /// The frame at this offset, if it is whole, of this file's term and not of an earlier life of the file.
    fn frame_at(&self, offset: u64, next: Position) -> io::Result<Option<(Header, Bytes)>> {
        self.whole_frame(offset, |it| self.has_written(it) && it.first >= next)
    }

    /// Whether this header is of this directory and this file's term.
    fn has_written(&self, header: &Header) -> bool {
        header.salt == self.salt && header.term == self.name.term
    }

    /// The frame at this offset, if its header is what is looked for, and all of it as it was written.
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

    /// Writes these frames as they are, and flushes them together.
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

    /// Fills the buffer, with zeros for each sector that the disk cannot read. Answers why it cannot, if there is one.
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
        let mut chunk = vec![0; SURVEY_BYTES.min(self.len.saturating_sub(from) as usize)];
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
    /// Answers with the place of a torn write, if the journal ends with one.
    fn read_all(&mut self, offset: u64) -> Result<Option<Location>, OpenError> {
        if self.files.is_empty() {
            return Ok(None);
        }
        let (mut at, mut offset) = (0, offset);
        loop {
            offset = self.read_file(at, offset)?;
            let mut further = self.follower(at);
            if further.is_none() && self.next <= self.applied {
                // Only empty frames may be lost before one of which a checkpoint has a part.
                if let Some(goes_on) = self.goes_on_in(at, offset)? {
                    offset = goes_on;
                    continue;
                }
                // Without flushes a power cut may take from the journal what a checkpoint has made durable.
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

    /// Reads frame after frame up to the first that is not the next one, and answers with its offset.
    fn read_file(&mut self, at: usize, mut offset: u64) -> Result<u64, OpenError> {
        let file = &self.files[at];
        // What a later term has not taken over was cut off when that term began.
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

    /// The file that goes on where this one has ended.
    fn follower(&self, at: usize) -> Option<usize> {
        (at + 1..self.files.len()).find(|further| self.files[*further].name.first == self.next)
    }

    /// Where a file goes on without a gap, behind what cannot be read.
    fn goes_on_in(&self, at: usize, offset: u64) -> Result<Option<u64>, OpenError> {
        let file = &self.files[at];
        let survey = file.survey(offset, self.next);
        let survey = survey.map_err(|source| OpenError::io(self.disk, &file.path, source))?;
        Ok(survey.goes_on_at)
    }

    /// Nothing goes on here. That is the end, a torn write, or damage: what a later frame, or a later term, has taken for
    /// durable was read or answered once.
    fn look_behind(&self, at: usize, offset: u64) -> Result<Behind, OpenError> {
        let file = &self.files[at];
        let damaged = || OpenError::damaged(self.disk, &file.path, offset);
        let (mut is_end, mut unreadable) = (true, None);
        for (index, further) in self.files.iter().enumerate().skip(at) {
            if further.name.term > file.name.term {
                return Err(damaged());
            }
            let from = if index == at { offset } else { 0 };
            let survey = further
                .survey(from, self.next)
                .map_err(|source| OpenError::io(self.disk, &further.path, source))?;
            if survey.synced >= self.next {
                return Err(damaged());
            }
            if let Some(offset) = survey.goes_on_at.filter(|_| index == at) {
                return Ok(Behind::GoesOn(offset));
            }
            is_end &= index == at;
            unreadable = unreadable.or(survey.unreadable.map(|it| (further, it)));
        }
        if is_end && self.is_blank(at, offset)? {
            // What cannot be read behind the end was there before this file began.
            return Ok(Behind::Nothing);
        }
        match unreadable {
            None => Ok(Behind::Torn),
            // There a later frame may say that this one was durable.
            Some((file, source)) => Err(OpenError::io(self.disk, &file.path, source)),
        }
    }

    /// Whether no write of this term has begun at this offset.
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

    /// Writes those frames once more that no later one says to be durable. Where a flush has failed, the kernel may take
    /// pages for clean that never reached the disk, and the flush before reading would have found nothing to do.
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
