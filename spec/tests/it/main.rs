//! Integration tests of the models: pinned counts, and cross-checks of the actor model, granularities and ghost
//! numbering.

mod action_text;
mod actor_model;
mod assumptions;
mod bare_actor_model;
mod blind_spots;
mod catalogue;
mod clients;
mod cluster;
mod digests;
mod extended;
mod false_alarms;
mod file_format;
mod fixed;
mod generated;
mod granularity;
mod guards;
mod journal;
mod kip_939;
mod large;
mod liveness;
mod numbering;
mod patched;
mod readme;
mod released_models;
mod repaired;
mod replicas;
mod search;
mod shards;
mod spilled;
mod stepping;
mod symmetry;

// As in the binary: these tests spend much of their time allocating.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
