//! A partition's log files, in Apache Kafka's layout so that its tools can read them.
//!
//! A [`StoredLog`] describes the valid part of these files; anything beyond it is left over from interrupted work. It is
//! replaced atomically by a checkpoint, and no byte that the old one references changes before that.

mod append;
mod check;
mod compact;
mod corruption;
mod files;
mod filter;
mod index;
mod layout;
mod limits;
mod placement;
mod producers;
mod read;
mod rebuild;
mod salvage;
mod segment;
mod stored_log;
mod tools;
mod truncate;
mod txn_index;
mod unopened;
mod writer;

pub(crate) use append::Appender;
pub(crate) use check::claim_root;
pub(crate) use compact::{Compaction, Step, may_be_due, must_roll};
pub(crate) use files::{LogFiles, is_unusable};
pub(crate) use filter::Filter;
#[cfg(test)]
pub(crate) use filter::KEY_OVERHEAD;
pub(crate) use layout::{
    DIR, EPOCHS, Kind, PARTITION_METADATA, dir, partitions, remove_others, remove_topics,
};
pub(crate) use limits::{CompactionLimits, SegmentLimits};
pub(crate) use segment::Segment;
pub(crate) use stored_log::StoredLog;
pub(crate) use unopened::{check_unopened, read_unopened};
