//! The random numbers of simulations.

/// The SplitMix64 generator (Steele, Lea and Flood 2014): a walk must be the same in every run and on every machine.
#[derive(Clone, Debug)]
pub struct Random(u64);

impl Random {
    const STEP: u64 = 0x9E37_79B9_7F4A_7C15;

    /// The standard sequence of this seed.
    #[doc(hidden)]
    pub fn from_seed(seed: u64) -> Self {
        Self(seed)
    }

    /// A stream of its own for each walk.
    pub fn new(seed: u64, walk: u64) -> Self {
        let mut random = Self(seed);
        let start = random.number() ^ walk.wrapping_mul(0xD1B5_4A32_D192_ED03);
        Self(start)
    }

    /// The next number.
    pub fn number(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(Self::STEP);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        mixed ^ (mixed >> 31)
    }

    /// A number below `bound`; `None` when there is none.
    pub fn below(&mut self, bound: usize) -> Option<usize> {
        // The product's high half: below the bound, and even enough for lists this short.
        let high = (u128::from(self.number()) * bound as u128) >> 64;
        (bound > 0).then_some(high as usize)
    }
}
