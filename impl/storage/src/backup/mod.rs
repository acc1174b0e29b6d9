//! One shard's part of a backup: a checkpoint as of an exact journal position, with its files.
//!
//! A backup directory holds [`Object`]s, which never change. An [`Index`] lists the objects that make up each file of a checkpoint,
//! so generations share whatever is unchanged, and a segment that has grown only adds a piece.

mod format1;
mod index;
mod object;
mod receiver;
mod restore;
mod state;
mod target;
mod view;

pub use crate::directory::is_ignorable;
pub use crate::downtime::Downtime;
pub use crate::dry_run::DryRun;
pub use index::{DATA, Index, is_format1_directory};
pub use object::{Object, publish};
pub use receiver::{PROGRESS, Received, Receiver};
pub use restore::ShardCopy;
pub use state::ShardState;
pub use target::Target;
