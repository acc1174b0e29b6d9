//! Hash tables whose keys are fingerprints, and so need no further hashing.

use fencepost_search::{Fingerprint, LowHalf};
use std::collections::{HashMap, HashSet};
use std::hash::BuildHasherDefault;

pub(crate) type FingerprintMap<T> = HashMap<Fingerprint, T, BuildHasherDefault<LowHalf>>;
pub(crate) type FingerprintSet = HashSet<Fingerprint, BuildHasherDefault<LowHalf>>;
