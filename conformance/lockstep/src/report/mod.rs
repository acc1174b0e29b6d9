//! What a comparison reports: its counts, its exclusions, and the first divergence.

pub(crate) mod counters;
pub(crate) mod divergence;
pub(crate) mod exclusion;
pub(crate) mod run;
