//! A per-worker cache of recent fingerprints. Most duplicates come from nearby parents, so this avoids a cache miss in the visited
//! set.

use crate::fingerprint::Fingerprint;

/// 64 KiB fits in any L2 cache, and catches 80% of the duplicates in `InitPid` with four clients.
const SLOTS: usize = 1 << 12;

/// A direct-mapped cache, indexed by the low bits. Zero marks an empty slot.
pub(super) struct Recent(Box<[u128; SLOTS]>);

impl Recent {
    pub(super) fn new() -> Self {
        Self(Box::new([0; SLOTS]))
    }

    /// Inserts the fingerprint, and returns whether it was present.
    #[inline]
    pub(super) fn knows(&mut self, fingerprint: Fingerprint) -> bool {
        let bits = fingerprint.bits();
        let slot = &mut self.0[bits as usize % SLOTS];
        std::mem::replace(slot, bits) == bits
    }

    /// Empties the cache.
    pub(super) fn clear(&mut self) {
        self.0.fill(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_has_no_false_positives() {
        let mut recent = Recent::new();
        let prints: Vec<_> = (0..20_000u32)
            .map(|value| Fingerprint::of(&value))
            .collect();
        assert!(!prints.iter().any(|print| recent.knows(*print)));
        assert!(recent.knows(prints[19_999]));
        let known = prints
            .iter()
            .rev()
            .filter(|print| recent.knows(**print))
            .count();
        assert!((SLOTS * 3 / 4..=SLOTS).contains(&known), "{known}");
        recent.clear();
        assert!(!prints.iter().any(|print| recent.knows(*print)));
    }
}
