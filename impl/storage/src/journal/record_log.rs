//! A replica's journal: opaque records in the same frames and files as a single node's entries.

use std::io;
use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes};

use super::appender::Appender;
use super::entry::Position;
use super::files::{DIR, FileName, Location, Start, reuse};
use super::frame::{self, HEADER_LEN, Header};
use super::replay::read_frames;
use crate::codec::FormatError;
use crate::disk::{Disk, read_file};
use crate::error::OpenError;
use crate::options::Options;

/// Where a record is. Later records have greater addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Address {
    frame: Location,
    index: usize,
}

/// An append-only log with random reads. After any error it must be opened again.
#[derive(Debug)]
pub struct RecordLog {
    disk: Arc<dyn Disk>,
    file_bytes: u64,
    appender: Appender,
    bounds: Bounds,
    /// The records that an unfinished append has written.
    written: Vec<Address>,
    /// The frame that was read last.
    cached: Option<(Location, Vec<Bytes>)>,
}

impl RecordLog {
    pub(crate) fn create(disk: Arc<dyn Disk>, options: Options, salt: u64) -> io::Result<Self> {
        disk.create_dir(DIR)?;
        disk.create(Bounds::NAME)?;
        disk.sync_dir("")?;
        let appender = Appender::begin(disk.clone(), options, salt, 1, Position(0))?;
        Self::new(disk, options, appender.location().file, appender)
    }

    pub(crate) fn open(
        disk: Arc<dyn Disk>,
        options: Options,
        salt: u64,
        mut visit: impl FnMut(Address, Bytes) -> Result<(), FormatError>,
    ) -> Result<Self, OpenError> {
        let Bounds { first, last } = Bounds::read(disk.as_ref())?;
        disk.open(&last.path())
            .map_err(|it| OpenError::io(disk.as_ref(), &last.path(), it))?;
        let start = Start {
            at: Location {
                file: first,
                offset: 0,
            },
            next: first.first,
            applied: Position(first.first.0 - 1),
        };
        let replayed = read_frames(
            disk.as_ref(),
            salt,
            Some(start),
            &mut |frame, header, bytes| {
                let mut records = frame::records(header, bytes)?.into_iter().enumerate();
                records.try_for_each(|(index, record)| visit(Address { frame, index }, record))
            },
        )?;
        Appender::begin(
            disk.clone(),
            options,
            salt,
            replayed.term + 1,
            replayed.last,
        )
        .and_then(|appender| Self::new(disk.clone(), options, first, appender))
        // With a spare file, the member can still vote after another program has filled the disk.
        .and_then(|log| reuse(disk.as_ref(), first, log.file_bytes).map(|()| log))
        .map_err(|it| OpenError::io(disk.as_ref(), DIR, it))
    }

    fn new(
        disk: Arc<dyn Disk>,
        options: Options,
        first: FileName,
        appender: Appender,
    ) -> io::Result<Self> {
        let bounds = Bounds {
            first,
            last: appender.location().file,
        };
        bounds.write(disk.as_ref())?;
        Ok(Self {
            disk,
            file_bytes: options.journal_file_bytes,
            appender,
            bounds,
            written: Vec::new(),
            cached: None,
        })
    }

    /// How often the log has been opened.
    pub fn starts(&self) -> i32 {
        self.bounds.last.term
    }

    /// The bytes that can be appended even on a full disk.
    pub fn preallocated(&self) -> u64 {
        self.appender.preallocated()
    }

    /// Writes and fsyncs records. Returns `None` if the disk is full; the next call must then begin with the same records.
    pub fn append(&mut self, records: &[Bytes]) -> io::Result<Option<Vec<Address>>> {
        self.write(records)
            .map_err(|it| self.appender.describe(&it))
    }

    fn write(&mut self, records: &[Bytes]) -> io::Result<Option<Vec<Address>>> {
        for (count, record) in (1..).zip(records).skip(self.written.len()) {
            self.appender.frame.push_record(record);
            if self.appender.frame.is_full() || count == records.len() {
                let Some(frame) = self.appender.write_frame()? else {
                    return Ok(None);
                };
                self.written
                    .extend((0..count - self.written.len()).map(|index| Address { frame, index }));
            }
        }
        self.appender.sync()?;
        let last = self.appender.location().file;
        if std::mem::replace(&mut self.bounds.last, last) != last {
            self.bounds.write(self.disk.as_ref())?;
        }
        Ok(Some(std::mem::take(&mut self.written)))
    }

    /// Marks the last append as durable, so that recovery can tell its corruption from a torn write. Call it when idle.
    pub fn confirm(&mut self) -> io::Result<()> {
        self.appender
            .confirm()
            .map_err(|it| self.appender.describe(&it))
    }

    /// Reads a record and verifies its checksum.
    pub fn read(&mut self, Address { frame, index }: Address) -> io::Result<Bytes> {
        let cached = match self.cached.take().filter(|(at, _)| *at == frame) {
            Some(cached) => cached,
            None => (frame, self.read_frame(frame)?),
        };
        let record = self.cached.insert(cached).1.get(index).cloned();
        record.ok_or_else(|| self.corrupt(frame))
    }

    fn read_frame(&self, at: Location) -> io::Result<Vec<Bytes>> {
        let file = self.disk.open(&at.file.path())?;
        let mut bytes = vec![0; HEADER_LEN];
        file.read_at(&mut bytes, at.offset)?;
        let remaining = file.len()? - at.offset;
        let header = Header::read(&bytes).filter(|it| it.length as u64 <= remaining);
        let header = header.ok_or_else(|| self.corrupt(at))?;
        bytes.resize(header.length, 0);
        file.read_at(&mut bytes, at.offset)?;
        if !header.covers(&bytes) {
            return Err(self.corrupt(at));
        }
        frame::records(&header, bytes.into()).map_err(|_| self.corrupt(at))
    }

    fn corrupt(&self, at: Location) -> io::Error {
        let path = self.disk.display(&at.file.path());
        io::Error::new(
            io::ErrorKind::InvalidData,
            format!("{path} is corrupt at byte {}", at.offset),
        )
    }

    /// Recycles the files that hold only records before `address`.
    pub fn discard_before(&mut self, address: Address) -> io::Result<()> {
        if address.frame.file <= self.bounds.first {
            return Ok(());
        }
        self.bounds.first = address.frame.file;
        self.bounds.write(self.disk.as_ref())?;
        reuse(self.disk.as_ref(), self.bounds.first, self.file_bytes)
    }
}

/// The files that must exist. A replica that lost its newest file unnoticed would forget votes and acknowledgements.
#[derive(Debug)]
struct Bounds {
    first: FileName,
    last: FileName,
}

impl Bounds {
    const NAME: &str = "bounds";
    /// Less than a sector, so power loss cannot tear it.
    const LEN: usize = 28;

    fn read(disk: &dyn Disk) -> Result<Self, OpenError> {
        let mut bytes =
            read_file(disk, Self::NAME).map_err(|it| OpenError::io(disk, Self::NAME, it))?;
        if bytes.len() != Self::LEN || bytes.get_u32() != crc32c::crc32c(&bytes) {
            return Err(OpenError::DamagedWhole {
                path: disk.display(Self::NAME),
            });
        }
        let mut name = || FileName {
            term: bytes.get_i32(),
            first: Position(bytes.get_u64()),
        };
        Ok(Self {
            first: name(),
            last: name(),
        })
    }

    fn write(&self, disk: &dyn Disk) -> io::Result<()> {
        let mut body = Vec::new();
        for name in [self.first, self.last] {
            body.put_i32(name.term);
            body.put_u64(name.first.0);
        }
        let file = disk.open(Self::NAME)?;
        file.write_at(
            &[&crc32c::crc32c(&body).to_be_bytes(), &body[..]].concat(),
            0,
        )?;
        file.sync()
    }
}
