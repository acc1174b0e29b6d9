//! The file `issued`: the terms and producer IDs that have been handed out.
//!
//! The journal records them too, but an operator may truncate a corrupt journal, and reusing either would confuse two
//! producers or two leaderships.
//!
//! A second record follows, which releases that did not compact compressed batches neither read nor overwrite. It repeats
//! the term, so a start of such a release invalidates it.
//!
//! The third record is a journal position that was fsynced in the newest journal file. Nothing in the journal itself shows
//! that this file has been deleted or emptied.
//!
//! ```text
//! 0    "FPI1"   checksum (u32)   term (i32)   next producer ID (i64)
//! 20   "FPI1"   checksum (u32)   term (i32)   the term since which compressed batches are compacted (i64)
//! 40   "FPI1"   checksum (u32)   term (i32)   a durable journal position (i64)
//! ```

use std::io;

use bytes::Buf;

use crate::disk::Disk;
use crate::error::OpenError;

pub(crate) const NAME: &str = "issued";
const MAGIC: u32 = 0x4650_4931;
/// Magic, checksum, term and one number. All records fit in a sector, so power loss cannot tear them.
const RECORD_LEN: usize = 20;

/// The terms and producer IDs issued so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Issued {
    /// The last term.
    pub(crate) term: i32,
    /// The first producer ID that is guaranteed unused.
    pub(crate) next_producer_id: i64,
    /// Every release from this term to `term` compacted compressed batches.
    pub(crate) compacts_compressed_since: Option<i32>,
    /// The journal has been durable up to this position.
    pub(crate) durable: u64,
}

impl Issued {
    /// Reads the file. Returns the default if an earlier release wrote none or it is corrupt; recovery then uses the journal
    /// alone.
    pub(crate) fn read(disk: &dyn Disk) -> Self {
        let (term, next_producer_id) = read_record(disk, 0).unwrap_or_default();
        let second = read_record(disk, RECORD_LEN).filter(|(written_in, _)| *written_in == term);
        let third = read_record(disk, 2 * RECORD_LEN);
        Self {
            term,
            next_producer_id,
            compacts_compressed_since: second.and_then(|(_, since)| since.try_into().ok()),
            durable: third.map_or(0, |(_, position)| position.cast_unsigned()),
        }
    }

    /// Rejects a journal that ends at `last` although it has been durable beyond it.
    pub(crate) fn check_journal_end(&self, disk: &dyn Disk, last: u64) -> Result<(), OpenError> {
        if last >= self.durable {
            return Ok(());
        }
        let description = format!(
            "the journal ends at position {last}, but position {} was fsynced, so its newest file is missing or was \
             overwritten. Restore the data directory from a backup. To start without the lost writes, run \
             `truncate -s {} {}`",
            self.durable,
            2 * RECORD_LEN,
            disk.display(NAME)
        );
        let source = io::Error::new(io::ErrorKind::InvalidData, description);
        Err(OpenError::io(disk, NAME, source))
    }

    /// Lets the next start accept a shorter journal.
    pub(crate) fn allow_truncation(mut self, disk: &dyn Disk) -> io::Result<()> {
        match std::mem::take(&mut self.durable) {
            0 => Ok(()),
            _ => self.write(disk),
        }
    }

    /// The state at the start of `term`.
    pub(crate) fn begin(self, term: i32) -> Self {
        let since = self
            .compacts_compressed_since
            .filter(|_| self.term + 1 == term);
        Self {
            term,
            compacts_compressed_since: since.or(Some(term)),
            ..self
        }
    }

    /// Persists the producer ID bound. Call it before issuing any ID below the new bound.
    pub(crate) fn raise(&mut self, disk: &dyn Disk, next_producer_id: i64) -> io::Result<()> {
        if next_producer_id <= self.next_producer_id {
            return Ok(());
        }
        self.next_producer_id = next_producer_id;
        self.write(disk)
    }

    /// Writes and fsyncs the file. A disk-full error is ignored, and a later write may succeed.
    pub(crate) fn write(&self, disk: &dyn Disk) -> io::Result<()> {
        let mut bytes = record(self.term, self.next_producer_id);
        if let Some(since) = self.compacts_compressed_since {
            bytes.extend(record(self.term, since.into()));
            bytes.extend(record(self.term, self.durable.cast_signed()));
        }
        let write = || {
            let found = disk.open(NAME);
            let is_new = found.is_err();
            let file = found.or_else(|_| disk.create(NAME))?;
            file.write_at(&bytes, 0)?;
            file.sync()?;
            if is_new { disk.sync_dir("") } else { Ok(()) }
        };
        match write() {
            Err(error) if error.kind() == io::ErrorKind::StorageFull => Ok(()),
            other => other,
        }
    }
}

fn record(term: i32, number: i64) -> Vec<u8> {
    let body = [&term.to_be_bytes()[..], &number.to_be_bytes()].concat();
    [
        &MAGIC.to_be_bytes()[..],
        &crc32c::crc32c(&body).to_be_bytes(),
        &body,
    ]
    .concat()
}

fn read_record(disk: &dyn Disk, offset: usize) -> Option<(i32, i64)> {
    let mut bytes = [0; RECORD_LEN];
    disk.open(NAME)
        .ok()?
        .read_at(&mut bytes, offset as u64)
        .ok()?;
    let mut rest = &bytes[..];
    let is_intact = rest.get_u32() == MAGIC && rest.get_u32() == crc32c::crc32c(rest);
    is_intact.then(|| (rest.get_i32(), rest.get_i64()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SimDisk;

    /// Otherwise producer IDs would be issued beyond the stored bound.
    #[test]
    fn only_a_full_disk_excuses_a_failed_write() {
        let (disk, mut issued) = (SimDisk::new(0), Issued::default());
        disk.set_capacity(0);
        issued.raise(&disk, 1).unwrap();
        disk.set_capacity(u64::MAX);
        issued.raise(&disk, 2).unwrap();
        let before = disk.operations();
        issued.write(&disk).unwrap();
        // The last operation of the next write is its fsync.
        disk.fail_at(2 * disk.operations() - before);
        assert!(issued.raise(&disk, 3).is_err());
    }
}
