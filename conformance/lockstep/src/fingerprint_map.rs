//! Hash tables whose keys are fingerprints, and so need no further hashing.

use fencepost_search::Fingerprint;
use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasherDefault, Hasher};

pub(crate) type FingerprintMap<T> = HashMap<Fingerprint, T, BuildHasherDefault<LowHalf>>;
pub(crate) type FingerprintSet = HashSet<Fingerprint, BuildHasherDefault<LowHalf>>;

#[derive(Default)]
pub(crate) struct LowHalf(u64);

impl Hasher for LowHalf {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, _: &[u8]) {
        unreachable!("a fingerprint hashes as one u128");
    }

    fn write_u128(&mut self, bits: u128) {
        self.0 = bits as u64;
    }
}
