//! The ways to choose the steps that are compared: every one, seeded walks, and saved traces.

mod diverged;
pub(crate) mod fingerprint_map;
pub(crate) mod product;
pub(crate) mod reachable;
pub(crate) mod replay;
pub(crate) mod sample;
mod step_cache;
pub(crate) mod walk;
