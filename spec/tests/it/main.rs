//! Integration tests of the models: pinned counts, and cross-checks of the actor model, granularities and ghost
//! numbering.

mod action_text;
mod actor_model;
mod assumptions;
mod blind_spots;
mod catalogue;
mod clients;
mod cluster;
mod consumer;
mod digests;
mod false_alarms;
mod file_format;
mod fixed;
mod generated;
mod granularity;
mod guarantees;
mod guards;
mod inside_broker;
mod invariants;
mod journal;
mod kip_939;
mod large;
mod liveness;
mod numbering;
mod patched;
mod readme;
mod repaired;
mod replicas;
mod search;
mod shards;
mod spilled;
mod stepping;
mod symmetry;
mod view;

// As in the binary: these tests spend much of their time allocating.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
