//! The one notation for the steps of every model, as docs/how-transactions-work.md introduces it: requests, responses, and what the
//! logs store. The terminal, the Explorers and the manual all draw from it.
//!
//! A step is an [`Event`], which consists of [`Row`]s. Each row has its text and its typed [`Meaning`]. Code that selects or explains
//! steps reads only the meaning.

mod actions;
mod consumers;
mod duplicates;
mod effects;
mod messages;
mod names;
mod row;

pub(crate) use actions::{delay, event, headline};
pub(crate) use duplicates::has_same_sequence;
pub(crate) use effects::added;
pub(crate) use messages::delivery;
pub use names::Actor;
pub(crate) use names::{Names, nth_transaction, partition_list};
pub use row::{Event, Meaning, Response, Row};
pub(crate) use row::{origin, request_name};
