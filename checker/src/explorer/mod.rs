//! The Explorer: our own pages on a loopback address, and behind them stateright's Explorer, in a
//! process for each model that is open.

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
