//! The set of visited fingerprints.
//!
//! The low bits of a fingerprint select a page. Pages start at staggered sizes and double independently, so memory per fingerprint
//! is nearly constant and the set is never rehashed all at once.
//!
//! Under a memory budget, the pages are merged into a file whenever they outgrow their share of it.

mod page;
mod spilled;

use std::io;
use std::path::Path;

use page::{PAGES, Page, page_of, sort_key};
use spilled::{KEY_BYTES, Spilled};

use crate::fingerprint::{Digest, Fingerprint};

/// The number of bits that distinguish fingerprints: those stored in a line, plus those that select the page.
pub(crate) const KEPT_BITS: u32 = u64::BITS + u32::BITS + PAGES.trailing_zeros();
const _: () = assert!(KEPT_BITS as usize == KEY_BYTES * 8);
/// Empty pages take almost three quarters of this.
const MIN_BUDGET: usize = 256 << 10;

/// A set of fingerprints, with their digest.
pub(crate) struct Visited {
    pages: Vec<Page>,
    /// Disjoint from the pages.
    spilled: Option<Spilled>,
}

/// How the set is partitioned between threads.
#[derive(Clone, Copy)]
pub(crate) struct Sharing {
    pages_each: usize,
}

impl Sharing {
    /// At most `count` shards.
    pub(crate) fn between(count: usize) -> Self {
        Self {
            pages_each: PAGES.div_ceil(count.max(1)),
        }
    }

    pub(crate) fn count(self) -> usize {
        PAGES.div_ceil(self.pages_each)
    }

    #[inline]
    pub(crate) fn shard_of(self, fingerprint: Fingerprint) -> usize {
        page_of(fingerprint) / self.pages_each
    }
}

/// Some pages of a [`Visited`], for one thread to add to while others add to the rest.
pub(crate) struct Shard<'a> {
    first_page: usize,
    pages: &'a mut [Page],
    spilled: Option<&'a Spilled>,
}

impl Visited {
    pub(crate) fn new() -> Self {
        Self {
            pages: (0..PAGES).map(Page::new).collect(),
            spilled: None,
        }
    }

    /// Adds a fingerprint; true when it was not there.
    #[inline]
    pub(crate) fn insert(&mut self, fingerprint: Fingerprint) -> bool {
        let on_disk = self
            .spilled
            .as_ref()
            .is_some_and(|it| it.contains(sort_key(fingerprint)));
        !on_disk && self.pages[page_of(fingerprint)].insert(fingerprint)
    }

    /// Spills the pages to `directory` if they exceed their share of `budget` bytes.
    ///
    /// Also fails if a lookup since the last call could not read the file. The set is unusable after an error.
    pub(crate) fn limit_memory(&mut self, budget: usize, directory: &Path) -> io::Result<()> {
        if let Some(error) = self.spilled.as_mut().and_then(Spilled::take_error) {
            return Err(error);
        }
        let quarter = budget.max(MIN_BUDGET) / 4;
        if self.page_bytes() > 3 * quarter {
            let count = self.pages.iter().map(Page::len).sum();
            let pages = self.pages.iter_mut().enumerate();
            let keys = pages.flat_map(|(number, page)| page.drain_sorted(number));
            self.spilled = Some(Spilled::merge(
                self.spilled.take(),
                (count, keys),
                directory,
                quarter,
            )?);
        }
        Ok(())
    }

    /// Prefetches this fingerprint's cache line.
    #[inline]
    pub(crate) fn expect(&self, fingerprint: Fingerprint) {
        self.pages[page_of(fingerprint)].expect(fingerprint);
    }

    /// Marks those of at most 64 fingerprints that are not there.
    #[inline]
    pub(crate) fn absent(&self, fingerprints: &[Fingerprint]) -> u64 {
        let mut absent = 0u64;
        for (bit, fingerprint) in fingerprints.iter().enumerate() {
            let page = &self.pages[page_of(*fingerprint)];
            absent |= u64::from(!page.contains(*fingerprint)) << bit;
        }
        if let Some(spilled) = &self.spilled {
            for (bit, fingerprint) in fingerprints.iter().enumerate() {
                if absent >> bit & 1 == 1 && spilled.contains(sort_key(*fingerprint)) {
                    absent ^= 1 << bit;
                }
            }
        }
        absent
    }

    /// Splits the pages into shards. `sharing` maps each fingerprint to its shard.
    pub(crate) fn shards(&mut self, sharing: Sharing) -> Vec<Shard<'_>> {
        self.pages
            .chunks_mut(sharing.pages_each)
            .enumerate()
            .map(|(position, pages)| Shard {
                first_page: position * sharing.pages_each,
                pages,
                spilled: self.spilled.as_ref(),
            })
            .collect()
    }

    pub(crate) fn digest(&self) -> Digest {
        let mut digest = Digest::default();
        self.pages.iter().for_each(|page| digest.merge(page.digest));
        digest
    }

    /// Bytes held in memory.
    pub(crate) fn bytes(&self) -> usize {
        self.page_bytes() + self.spilled.as_ref().map_or(0, Spilled::bytes)
    }

    fn page_bytes(&self) -> usize {
        self.pages.iter().map(Page::bytes).sum()
    }
}

impl Shard<'_> {
    /// As [`Visited::expect`], for a fingerprint of this shard.
    #[inline]
    pub(crate) fn expect(&self, fingerprint: Fingerprint) {
        self.pages[page_of(fingerprint) - self.first_page].expect(fingerprint);
    }

    /// Adds at most 64 fingerprints, all of this shard, in order. Marks each that was not there.
    #[inline]
    pub(crate) fn claim(&mut self, fingerprints: &[Fingerprint]) -> u64 {
        let Some(spilled) = self.spilled else {
            return self.claim_in_memory(fingerprints);
        };
        let mut marks = 0;
        for (bit, fingerprint) in fingerprints.iter().enumerate() {
            let page = &mut self.pages[page_of(*fingerprint) - self.first_page];
            let known = page.contains(*fingerprint) || spilled.contains(sort_key(*fingerprint));
            marks |= u64::from(!known && page.insert(*fingerprint)) << bit;
        }
        marks
    }

    /// As [`Self::claim`], for fingerprints that are known not to be on disk, as after [`Visited::absent`].
    #[inline]
    pub(crate) fn claim_in_memory(&mut self, fingerprints: &[Fingerprint]) -> u64 {
        let mut marks = 0;
        for (bit, fingerprint) in fingerprints.iter().enumerate() {
            let page = &mut self.pages[page_of(*fingerprint) - self.first_page];
            marks |= u64::from(page.insert(*fingerprint)) << bit;
        }
        marks
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn agrees_with_a_hash_set_and_stays_within_26_bytes() {
        let mut visited = Visited::new();
        let mut oracle = HashSet::new();
        let mut digest = Digest::default();
        for step in 0..400_000u64 {
            // Every value is repeated, at various distances.
            let fingerprint = Fingerprint::of(&(step % 7 * (step % 90_001)));
            let new = oracle.insert(fingerprint);
            if new {
                digest.add(fingerprint);
            }
            assert_eq!(visited.insert(fingerprint), new);
        }
        assert!(oracle.len() > 100_000, "{}", oracle.len());
        assert_eq!(visited.digest(), digest);
        let each = visited.bytes() as f64 / oracle.len() as f64;
        assert!((18.0..26.0).contains(&each), "{each} bytes");
    }

    #[test]
    fn a_spilling_set_agrees_with_a_hash_set_within_its_budget() {
        let (mut visited, mut oracle) = (Visited::new(), HashSet::new());
        for step in 0..150_000u64 {
            let print = Fingerprint::of(&(Fingerprint::of(&step).bits() % 120_000));
            let new = oracle.insert(print);
            assert_eq!(visited.absent(&[print]), u64::from(new));
            let inserted = match step % 2 {
                0 => visited.insert(print),
                _ => visited.shards(Sharing::between(1))[0].claim(&[print]) == 1,
            };
            assert_eq!(inserted, new);
            if step % 500 == 0 {
                visited
                    .limit_memory(MIN_BUDGET, &std::env::temp_dir())
                    .unwrap();
                assert!(visited.bytes() <= MIN_BUDGET, "{}", visited.bytes());
            }
        }
        let mut digest = Digest::default();
        oracle.into_iter().for_each(|print| digest.add(print));
        assert_eq!(visited.digest(), digest);
    }

    #[test]
    fn shards_partition_the_visited_set() {
        let prints: Vec<_> = (0..5000u32).map(|value| Fingerprint::of(&value)).collect();
        for count in [1, 2, 3, 7, 256, 1000] {
            let mut visited = Visited::new();
            let sharing = Sharing::between(count);
            let mut claimed = 0;
            let shards = visited.shards(sharing);
            assert_eq!(shards.len(), sharing.count());
            for (number, mut shard) in shards.into_iter().enumerate() {
                let mut own = prints.clone();
                own.retain(|print| sharing.shard_of(*print) == number);
                for chunk in own.chunks(64) {
                    claimed += shard.claim(chunk).count_ones();
                    assert_eq!(shard.claim(chunk), 0);
                }
            }
            assert_eq!(claimed, 5000, "{count} shards");
            assert!(!prints.iter().any(|print| visited.insert(*print)));
        }
    }

    #[test]
    fn a_claim_marks_only_the_first_of_duplicate_fingerprints() {
        let mut visited = Visited::new();
        let prints = [1u8, 2, 1, 3, 2, 1].map(|value| Fingerprint::of(&value));
        assert_eq!(
            visited.shards(Sharing::between(1))[0].claim(&prints),
            0b001011
        );
    }

    #[test]
    fn memory_grows_evenly() {
        let mut visited = Visited::new();
        let mut most = 0.0f64;
        for value in 1..=1_000_000u32 {
            visited.insert(Fingerprint::of(&value));
            if value >= 250_000 && value % 10_000 == 0 {
                most = most.max(visited.bytes() as f64 / f64::from(value));
            }
        }
        assert!(most < 26.0, "{most} bytes");
    }
}
