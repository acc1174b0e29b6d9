//! Checks every Markdown page: its links, its commands and its generated blocks.
//!
//! CONTRIBUTING.md describes the conventions. `FENCEPOST_UPDATE_DOCS=1` rewrites the generated blocks.

mod charts;
mod commands;
mod diagrams;
mod example;
mod generated;
mod links;
mod live;
mod page;
mod transcript;
