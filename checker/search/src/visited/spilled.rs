//! The part of the visited set that is on disk: one sorted file, with a Bloom filter and a sparse index in memory.
//!
//! The filter rules out most new states without I/O. Any other lookup reads one block, so the result is exact.

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Seek, Write};
use std::path::Path;
use std::sync::OnceLock;

use crate::positioned::read_at;

/// Keys have this many bytes, and are uniformly distributed.
pub(super) const KEY_BYTES: usize = 13;
/// Keys per block, unless the index would exceed its budget.
const MIN_BLOCK_KEYS: usize = 64;
/// Keys per word of the filter, unless it would exceed its budget: about 0.1% false positives, each of which costs a read.
const KEYS_PER_WORD: usize = 2;
const BUFFER_BYTES: usize = 1 << 16;

/// An immutable set of keys.
pub(super) struct Spilled {
    /// Unlinked, so that a killed search leaves nothing behind.
    file: File,
    len: usize,
    block_keys: usize,
    /// The first key of each block.
    index: Vec<u128>,
    filter: Vec<u64>,
    /// Lookups happen in the search's inner loop, which cannot return errors.
    error: OnceLock<io::Error>,
}

impl Spilled {
    /// The union of `old` and `count` new keys in ascending order. Its filter and index take at most `budget` bytes.
    pub(super) fn merge(
        old: Option<Self>,
        (count, keys): (usize, impl Iterator<Item = u128>),
        directory: &Path,
        budget: usize,
    ) -> io::Result<Self> {
        // Frees the old filter and index before the new ones are allocated.
        let old = old.map(|old| (old.file, old.len));
        let len = count + old.as_ref().map_or(0, |(_, len)| *len);
        let max_blocks = (budget / 4 / size_of::<u128>()).max(1);
        let max_words = budget / 4 * 3 / size_of::<u64>();
        let block_keys = len.div_ceil(max_blocks).max(MIN_BLOCK_KEYS);
        let mut index = Vec::with_capacity(len.div_ceil(block_keys));
        let mut filter = vec![0; (len / KEYS_PER_WORD).min(max_words).max(1)];
        let mut writer = BufWriter::with_capacity(BUFFER_BYTES, tempfile::tempfile_in(directory)?);
        let mut written = 0;
        let mut write = |key: u128| {
            if written == index.len() * block_keys {
                index.push(key);
            }
            written += 1;
            let (word, bits) = filter_bits(key, filter.len());
            filter[word] |= bits;
            writer.write_all(&key.to_le_bytes()[..KEY_BYTES])
        };
        let mut keys = keys.peekable();
        if let Some((mut file, len)) = old {
            file.rewind()?;
            let mut reader = BufReader::with_capacity(BUFFER_BYTES, file);
            for _ in 0..len {
                let mut bytes = [0; KEY_BYTES];
                reader.read_exact(&mut bytes)?;
                let old_key = decode(&bytes);
                while let Some(key) = keys.next_if(|key| *key < old_key) {
                    write(key)?;
                }
                write(old_key)?;
            }
        }
        keys.try_for_each(write)?;
        Ok(Self {
            file: writer.into_inner()?,
            len,
            block_keys,
            index,
            filter,
            error: OnceLock::new(),
        })
    }

    /// Whether the key is in the set. Meaningless if [`Self::take_error`] then returns an error.
    pub(super) fn contains(&self, key: u128) -> bool {
        let (word, bits) = filter_bits(key, self.filter.len());
        if self.filter[word] & bits != bits {
            return false;
        }
        let Some(block) = self
            .index
            .partition_point(|first| *first <= key)
            .checked_sub(1)
        else {
            return false;
        };
        let first = block * self.block_keys;
        let mut keys = vec![[0; KEY_BYTES]; self.block_keys.min(self.len - first)];
        let offset = first as u64 * KEY_BYTES as u64;
        if let Err(error) = read_at(&self.file, keys.as_flattened_mut(), offset) {
            self.error.get_or_init(|| error);
        }
        keys.binary_search_by_key(&key, decode).is_ok()
    }

    /// The first error of a lookup since the last call.
    pub(super) fn take_error(&mut self) -> Option<io::Error> {
        self.error.take()
    }

    /// Bytes held in memory.
    pub(super) fn bytes(&self) -> usize {
        size_of_val(&self.index[..]) + size_of_val(&self.filter[..])
    }
}

/// A key's word of the filter and its five bits there. The high bits select the word, so a merge fills the filter in order.
fn filter_bits(key: u128, words: usize) -> (usize, u64) {
    let high = key >> (KEY_BYTES * 8 - 64);
    let bits = (0..5).fold(0, |bits, probe| bits | 1 << (key >> (6 * probe) & 63));
    (((high * words as u128) >> 64) as usize, bits)
}

fn decode(bytes: &[u8; KEY_BYTES]) -> u128 {
    let mut padded = [0; 16];
    padded[..KEY_BYTES].copy_from_slice(bytes);
    u128::from_le_bytes(padded)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fingerprint::Fingerprint;

    #[test]
    fn most_absent_keys_need_no_read_and_a_failed_read_is_reported() {
        let key = |seed: u32| Fingerprint::of(&seed).bits() >> 24;
        let mut keys: Vec<_> = (0..10_000).map(key).collect();
        keys.sort_unstable();
        let keys = (keys.len(), keys.into_iter());
        let mut spilled = Spilled::merge(None, keys, &std::env::temp_dir(), 1 << 20).unwrap();
        spilled.file.set_len(0).unwrap();
        let mut reads = |seed: &u32| {
            spilled.contains(key(*seed));
            spilled.take_error().is_some()
        };
        assert!(reads(&0));
        let false_positives = (10_000..20_000).filter(reads).count();
        assert!(false_positives < 100, "{false_positives}");
    }
}
