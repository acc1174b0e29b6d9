//! Model and production side by side, through the public interface.

mod agreement;
mod cache;
mod faults;
mod generated;
mod invariants;
mod offsets_model;
mod random;
mod reach;

// As in the binary: these tests spend much of their time allocating.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
