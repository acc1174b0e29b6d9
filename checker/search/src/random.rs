//! The random numbers of simulations.

use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{Rng, SeedableRng};

/// A generator with which a walk is the same in every run and on every machine.
#[derive(Clone, Debug)]
pub struct Random(SplitMix64);

impl Random {
    /// The standard sequence of this seed.
    #[doc(hidden)]
    pub fn from_seed(seed: u64) -> Self {
        Self(SplitMix64::seed_from_u64(seed))
    }

    /// A stream of its own for each walk.
    pub fn new(seed: u64, walk: u64) -> Self {
        let mut random = Self::from_seed(seed);
        let start = random.number() ^ walk.wrapping_mul(0xD1B5_4A32_D192_ED03);
        Self::from_seed(start)
    }

    /// The next number.
    pub fn number(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// A number below `bound`; `None` when there is none.
    pub fn below(&mut self, bound: usize) -> Option<usize> {
        // The product's high half: below the bound, and even enough for lists this short.
        let high = (u128::from(self.number()) * bound as u128) >> 64;
        (bound > 0).then_some(high as usize)
    }
}
