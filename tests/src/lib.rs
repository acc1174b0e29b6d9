//! Support for the end-to-end tests: builds the binary, runs real clients against a broker, and crashes it.

pub mod clients;
pub mod cluster;
pub mod cpu;
pub mod crashes;
pub mod port;
pub mod program;
pub mod serve;
pub mod setup;
