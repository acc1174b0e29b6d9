//! The Explorer: a web UI on a loopback address, backed by one process of stateright's Explorer per open model.

pub mod address;
mod assets;
mod counterexample;
mod front;
mod guard;
pub mod model_server;
mod models;
mod pages;
mod saved;
mod shown;
mod tour;

pub use counterexample::counterexample;
pub use front::{Settings, listen, serve};
