//! What a comparison reports: its counts, its exclusions, and the first divergence.

pub(crate) mod counters;
pub(crate) mod crash_points;
pub(crate) mod divergence;
pub(crate) mod exclusion;
pub(crate) mod fields;
pub(crate) mod mismatch;
pub(crate) mod properties;
pub(crate) mod run;
pub(crate) mod side;
