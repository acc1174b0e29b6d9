//! What a scenario's invariants remember of the path to a state.

use std::hash::{Hash, Hasher};

/// A bit for each `ever`, `always` and fact about an earlier step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct GhostHistory(pub(crate) u64);

/// An empty history adds nothing to a hash, so the digests of scenarios without invariants, which checkpoints store, do not depend on it.
impl Hash for GhostHistory {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        if self.0 != 0 {
            self.0.hash(hasher);
        }
    }
}
