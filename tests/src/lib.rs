//! What the end-to-end tests share with people: the program, real clients on any broker, and on one
//! that crashes.

pub mod clients;
pub mod crashes;
pub mod program;
pub mod serve;
pub mod setup;
