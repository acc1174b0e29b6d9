//! The bytes of one file: as a process sees them, and as a power cut may leave them.

use crate::random::Random;

/// A power cut tears writes between sectors, never inside one.
pub(super) const SECTOR: usize = 512;

#[derive(Clone, Debug)]
enum Change {
    Bytes { offset: usize, bytes: Vec<u8> },
    Length(usize),
}

impl Change {
    fn apply(&self, to: &mut Vec<u8>) {
        match self {
            Self::Bytes { offset, bytes } => put(to, *offset, bytes),
            Self::Length(length) => to.resize(*length, 0),
        }
    }

    /// Applies the sectors that chance keeps, and counts those that stay and those that are lost.
    fn apply_torn(&self, to: &mut Vec<u8>, kept: u64, random: &mut Random) -> (u64, u64) {
        let (mut stay, mut lost) = (0, 0);
        match self {
            Self::Bytes { offset, bytes } => {
                let mut at = 0;
                while at < bytes.len() {
                    let sector_end = (offset + at + 1).next_multiple_of(SECTOR) - offset;
                    let end = sector_end.min(bytes.len());
                    if random.chance(kept) {
                        put(to, offset + at, &bytes[at..end]);
                        stay += 1;
                    } else {
                        lost += 1;
                    }
                    at = end;
                }
            }
            Self::Length(length) => {
                if random.chance(kept) {
                    to.resize(*length, 0);
                }
            }
        }
        (stay, lost)
    }
}

fn put(to: &mut Vec<u8>, offset: usize, bytes: &[u8]) {
    let end = offset + bytes.len();
    if to.len() < end {
        to.resize(end, 0);
    }
    to[offset..end].copy_from_slice(bytes);
}

#[derive(Clone, Debug, Default)]
pub(super) struct Content {
    issued: Vec<u8>,
    durable: Vec<u8>,
    /// Each with the number of its operation.
    pending: Vec<(u64, Change)>,
    /// The number of the operation in progress.
    pub(super) operation: u64,
}

impl Content {
    pub(super) fn len(&self) -> usize {
        self.issued.len()
    }

    pub(super) fn read(&self, offset: usize, into: &mut [u8]) -> bool {
        let found = offset
            .checked_add(into.len())
            .and_then(|end| self.issued.get(offset..end));
        if let Some(found) = found {
            into.copy_from_slice(found);
        }
        found.is_some()
    }

    pub(super) fn write(&mut self, offset: usize, bytes: &[u8]) {
        self.change(Change::Bytes {
            offset,
            bytes: bytes.to_vec(),
        });
    }

    pub(super) fn set_len(&mut self, length: usize) {
        self.change(Change::Length(length));
    }

    fn change(&mut self, change: Change) {
        change.apply(&mut self.issued);
        self.pending.push((self.operation, change));
    }

    pub(super) fn sync(&mut self) {
        for (_, change) in self.pending.drain(..) {
            change.apply(&mut self.durable);
        }
    }

    /// Makes the changes up to this operation durable, and discards the later ones.
    pub(super) fn keep_through(&mut self, operation: u64) {
        self.pending.retain(|(number, _)| *number <= operation);
        self.sync();
    }

    /// Simulates a failed fsync: some data reaches the disk, and the kernel marks the rest clean. A later fsync writes nothing,
    /// and reads still return the data that is only in the page cache.
    pub(super) fn fail_sync(&mut self, random: &mut Random) {
        for (_, change) in self.pending.drain(..) {
            change.apply_torn(&mut self.durable, 50, random);
        }
    }

    /// Simulates power loss: each unsynced sector ends up as any of its versions. Returns whether some writes survived and others
    /// were lost.
    pub(super) fn lose_power(&mut self, random: &mut Random) -> bool {
        let kept = [0, 50, 90, 100][random.below(4) as usize];
        let (mut stay, mut lost) = (0, 0);
        for (_, change) in self.pending.drain(..) {
            let (more, less) = change.apply_torn(&mut self.durable, kept, random);
            (stay, lost) = (stay + more, lost + less);
        }
        self.issued.clone_from(&self.durable);
        stay > 0 && lost > 0
    }

    /// Corrupts a byte in place, as a failing disk does.
    pub(super) fn corrupt(&mut self, offset: usize, mask: u8) {
        for bytes in [&mut self.issued, &mut self.durable] {
            if let Some(byte) = bytes.get_mut(offset) {
                *byte ^= mask;
            }
        }
    }
}
