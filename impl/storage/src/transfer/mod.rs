//! Copies a checkpoint with its files, for a snapshot or a backup.
//!
//! 1. The sender offers its checkpoint as the *manifest*.
//! 2. The receiver responds with an *inventory*: how much it already has of each file.
//! 3. The sender streams the rest in chunks. A chunk holds parts, each a path and bytes to append to that file.
//!
//! Such a *round* can end at any chunk, and the next one can have a later manifest or another sender. A long copy therefore keeps
//! no file for longer than one round. Version 2 of the peer protocol has only the third step.

mod export;
mod import;
mod manifest;
mod part;
mod requests;

pub use export::Export;
pub(crate) use export::verify;
pub use import::Import;
pub(crate) use import::{BULK_THRESHOLD, PROGRESS, Seed};
pub(crate) use manifest::{FINGERPRINT_BYTES, Prefix, agree_below, files, put_prefix, total_bytes};
pub(crate) use part::{Part, partition_dir};
pub(crate) use requests::ExportRequests;
pub use requests::PendingExport;
