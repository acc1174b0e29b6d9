//! Model and production side by side, through the public interface.

mod agreement;
mod epochs;
mod generated;
mod offsets_model;
mod random;
mod reach;
