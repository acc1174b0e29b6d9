//! Searches that a user defines on the `/ask` page.
//!
//! Each runs in a child process, because the search engine cannot be interrupted and parsed scenarios are never freed.
//! The page reads the search's events from one HTTP response, and cancels it by closing that response.

mod form;
mod process;
mod verdict;
pub(crate) mod worker;

pub(crate) use form::{Form, MAX_SECONDS, MAX_STATES};
pub(crate) use process::events;
