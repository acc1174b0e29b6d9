//! One hash table of the visited set: open addressing in cache lines of five slots, without tombstones.

use prefetch_index::prefetch_index;

use crate::fingerprint::{Digest, Fingerprint};

pub(super) const PAGES: usize = 256;
/// Lines of the smallest page at the start; the largest has nearly twice as many.
const FIRST_LINES: usize = 8;
/// A page doubles when it is fuller than this, so all are 3/8 to 3/4 full, and a fingerprint takes 24 bytes.
const FULL: (usize, usize) = (3, 4);
/// Slots of a line.
const SLOTS: usize = 5;

/// A cache line of slots, filled from the first.
#[derive(Clone, Copy)]
#[repr(align(64))]
struct Line {
    high: [u64; SLOTS],
    middle: [u32; SLOTS],
    filled: u32,
}

impl Line {
    const VACANT: Self = Self {
        high: [0; SLOTS],
        middle: [0; SLOTS],
        filled: 0,
    };

    #[inline]
    fn contains(&self, key: Key) -> bool {
        // No early exit: five comparisons cost less than a branch misprediction.
        let mut found = 0;
        for slot in 0..SLOTS {
            let equal = (self.high[slot] == key.high) & (self.middle[slot] == key.middle);
            found |= u32::from(equal) << slot;
        }
        // Ignore matches in unfilled slots.
        found & ((1 << self.filled) - 1) != 0
    }

    /// Stores a new key if `wanted`, which requires a free slot.
    #[inline]
    fn add_if(&mut self, wanted: bool, key: Key) {
        // Always writes, and counts only if `wanted`, to avoid an unpredictable branch.
        let slot = (self.filled as usize).min(SLOTS - 1);
        self.high[slot] = if wanted { key.high } else { self.high[slot] };
        self.middle[slot] = if wanted {
            key.middle
        } else {
            self.middle[slot]
        };
        self.filled += u32::from(wanted);
    }

    fn keys(&self) -> impl Iterator<Item = Key> {
        (0..self.filled as usize).map(|slot| Key {
            high: self.high[slot],
            middle: self.middle[slot],
        })
    }

    #[inline]
    fn is_full(&self) -> bool {
        self.filled as usize == SLOTS
    }
}

/// The part of a fingerprint that a line stores.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Key {
    high: u64,
    middle: u32,
}

impl Key {
    fn in_page(self, page: usize) -> u128 {
        (page as u128) << 96 | u128::from(self.high) << 32 | u128::from(self.middle)
    }
}

/// All bits of a fingerprint that the set stores, with the page number first.
pub(super) fn sort_key(fingerprint: Fingerprint) -> u128 {
    Key::from(fingerprint).in_page(page_of(fingerprint))
}

/// The low bits pick the page; the home line uses the high half.
#[inline]
pub(super) fn page_of(fingerprint: Fingerprint) -> usize {
    fingerprint.bits() as usize % PAGES
}

impl From<Fingerprint> for Key {
    #[inline]
    fn from(fingerprint: Fingerprint) -> Self {
        let bits = fingerprint.bits();
        Self {
            high: (bits >> 64) as u64,
            middle: (bits >> 32) as u32,
        }
    }
}

pub(super) struct Page {
    lines: Box<[Line]>,
    /// Fingerprints that may still be added before it grows.
    buffer: usize,
    /// The digest of every fingerprint ever inserted.
    pub(super) digest: Digest,
}

impl Page {
    pub(super) fn new(number: usize) -> Self {
        let lines = FIRST_LINES as f64 * 2f64.powf(number as f64 / PAGES as f64);
        let lines = lines as usize;
        Self {
            lines: vacant(lines),
            buffer: most(lines),
            digest: Digest::default(),
        }
    }

    pub(super) fn len(&self) -> usize {
        most(self.lines.len()) - self.buffer
    }

    pub(super) fn bytes(&self) -> usize {
        size_of_val(&self.lines[..])
    }

    /// Shrinks page `number` to an empty one, and returns the [`sort_key`]s of its fingerprints in ascending order.
    pub(super) fn drain_sorted(&mut self, number: usize) -> Vec<u128> {
        let mut keys = Vec::with_capacity(self.len());
        keys.extend(
            self.lines
                .iter()
                .flat_map(Line::keys)
                .map(|key| key.in_page(number)),
        );
        keys.sort_unstable();
        *self = Self {
            digest: self.digest,
            ..Self::new(number)
        };
        keys
    }

    #[inline]
    fn home(&self, key: Key) -> usize {
        // The high half, scaled to the number of lines: below it by construction.
        ((u128::from(key.high) * self.lines.len() as u128) >> 64) as usize
    }

    /// The line after this one; the first comes after the last.
    #[inline]
    fn after(&self, at: usize) -> usize {
        if at + 1 == self.lines.len() {
            0
        } else {
            at + 1
        }
    }

    #[inline]
    pub(super) fn expect(&self, fingerprint: Fingerprint) {
        prefetch_index(&self.lines, self.home(Key::from(fingerprint)));
    }

    #[inline]
    pub(super) fn contains(&self, fingerprint: Fingerprint) -> bool {
        let key = Key::from(fingerprint);
        let mut at = self.home(key);
        loop {
            let line = &self.lines[at];
            let known = line.contains(key);
            if known | !line.is_full() {
                return known;
            }
            at = self.after(at);
        }
    }

    // With several callers, the compiler would leave a call in the inner loop of the search.
    #[inline(always)]
    pub(super) fn insert(&mut self, fingerprint: Fingerprint) -> bool {
        let key = Key::from(fingerprint);
        let home = self.home(key);
        let line = &mut self.lines[home];
        let known = line.contains(key);
        let new = if !known & line.is_full() {
            self.insert_after(home, key)
        } else {
            line.add_if(!known, key);
            !known
        };
        self.digest.add_if(new, fingerprint);
        self.buffer -= usize::from(new);
        if self.buffer == 0 {
            self.grow();
        }
        new
    }

    /// Adds a key that is not in its home line, which is full; false when it was there.
    fn insert_after(&mut self, home: usize, key: Key) -> bool {
        let mut at = home;
        loop {
            at = self.after(at);
            let line = &mut self.lines[at];
            if line.contains(key) {
                return false;
            }
            // A page is never full.
            if !line.is_full() {
                line.add_if(true, key);
                return true;
            }
        }
    }

    #[cold]
    fn grow(&mut self) {
        let lines = self.lines.len() * 2;
        let old = std::mem::replace(&mut self.lines, vacant(lines));
        self.buffer = most(lines) - most(old.len());
        for line in &old {
            line.keys().for_each(|key| self.put(key));
        }
    }

    /// Inserts a new key into the first line with a free slot.
    #[inline]
    fn put(&mut self, key: Key) {
        let mut at = self.home(key);
        while self.lines[at].is_full() {
            at = self.after(at);
        }
        self.lines[at].add_if(true, key);
    }
}

/// The entry count at which a page of this size grows.
fn most(lines: usize) -> usize {
    lines * SLOTS * FULL.0 / FULL.1
}

fn vacant(lines: usize) -> Box<[Line]> {
    vec![Line::VACANT; lines].into_boxed_slice()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lookups_succeed_when_all_keys_collide() {
        let mut page = Page::new(0);
        let prints: Vec<_> = (0..200u32)
            .map(|value| Fingerprint::of(&value).sharing_home())
            .collect();
        assert!(prints.iter().all(|print| page.insert(*print)));
        assert!(prints.iter().all(|print| page.contains(*print)));
        assert!(!prints.iter().any(|print| page.insert(*print)));
    }

    #[test]
    fn resizing_a_page_preserves_all_keys() {
        let mut page = Page::new(100);
        let mut inserted = Vec::new();
        let mut lines = page.lines.len();
        for value in 0..60_000u32 {
            let print = Fingerprint::of(&value);
            // Some keys hash to the last line, so that probing wraps around to the first.
            let print = if value % 97 == 0 {
                print.sharing_home()
            } else {
                print
            };
            assert!(!page.contains(print), "{value}");
            assert!(page.insert(print), "{value}");
            inserted.push(print);
            if page.lines.len() != lines {
                lines = page.lines.len();
                assert!(
                    inserted.iter().all(|print| page.contains(*print)),
                    "{lines} lines"
                );
            }
        }
        assert!(lines > 16_000, "{lines} lines");
    }
}
