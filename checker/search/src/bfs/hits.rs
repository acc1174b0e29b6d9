//! What a search has counted and found, by the number of the state. None of it depends on the model's types.

use crate::checks::MAX_NAMES;
use crate::hits_by_action::HitsByAction;
use crate::outcome::HitPlace;

/// The counts and hits of one worker, or of all.
pub(super) struct Totals {
    pub(super) generated: u64,
    pub(super) terminal: u64,
    pub(super) deadlocks: u64,
    pub(super) outside_boundary: u64,
    pub(super) too_many_actions: bool,
    pub(super) violated: FirstHits,
    pub(super) reached: FirstHits,
    pub(super) by_action: HitsByAction,
}

impl Totals {
    pub(super) fn new() -> Self {
        Self {
            generated: 0,
            terminal: 0,
            deadlocks: 0,
            outside_boundary: 0,
            too_many_actions: false,
            violated: FirstHits::new(),
            reached: FirstHits::new(),
            by_action: HitsByAction::default(),
        }
    }

    pub(super) fn merge(&mut self, other: &Self) {
        self.generated += other.generated;
        self.terminal += other.terminal;
        self.deadlocks += other.deadlocks;
        self.outside_boundary += other.outside_boundary;
        self.too_many_actions |= other.too_many_actions;
        self.violated.merge(&other.violated);
        self.reached.merge(&other.reached);
        self.by_action.merge(&other.by_action);
    }
}

/// The lowest-numbered hit of each bit. States are numbered in the order of a breadth-first search, so the lowest number has a
/// shortest path.
#[derive(Clone, Debug)]
pub(super) struct FirstHits {
    /// Bits hit so far.
    bits: u64,
    first: [(u64, HitPlace); MAX_NAMES],
}

impl FirstHits {
    pub(super) fn new() -> Self {
        Self {
            bits: 0,
            first: [(u64::MAX, HitPlace::State); MAX_NAMES],
        }
    }

    /// The bits hit so far.
    pub(super) fn bits(&self) -> u64 {
        self.bits
    }

    /// State number `state` hits these bits.
    #[inline]
    pub(super) fn record(&mut self, bits: u64, state: u64, place: HitPlace) {
        if bits != 0 {
            self.record_each(bits, state, place);
        }
    }

    fn record_each(&mut self, bits: u64, state: u64, place: HitPlace) {
        self.bits |= bits;
        for (bit, first) in self.first.iter_mut().enumerate() {
            // A hit found before expansion is not reclassified as terminal.
            if bits >> bit & 1 == 1 && state < first.0 {
                *first = (state, place);
            }
        }
    }

    fn merge(&mut self, other: &FirstHits) {
        for (bit, state, place) in other.list() {
            self.record(1 << bit, state, place);
        }
    }

    /// The bit, state number and location of each first hit.
    pub(super) fn list(&self) -> Vec<(u32, u64, HitPlace)> {
        (0..MAX_NAMES as u32)
            .zip(&self.first)
            .filter(|(bit, _)| self.bits >> bit & 1 == 1)
            .map(|(bit, (state, place))| (bit, *state, *place))
            .collect()
    }
}
