//! What the broker's own tests and the simulator share: a node without sockets, request builders, and assertions on responses.

mod client;
mod error_codes;
mod fixture;
pub mod requests;

pub use crate::settings::topic::with_synonyms as topic_configs;
pub use client::{CLIENT_ID, Client, frame};
pub use error_codes::{ErrorCodes, first_error};
pub use fixture::{Fixture, Store, TICK_MS, request_as};
