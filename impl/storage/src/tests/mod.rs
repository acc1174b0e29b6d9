//! Storage as a whole, on the simulated disk and on the real one.

mod bit_flips;
mod checkpoints;
mod cleaner;
mod compaction;
mod compressed;
mod corruption;
mod formats;
mod full_disk;
mod gaps;
mod journal;
mod lagging;
mod migrations;
mod missing;
mod producer_expiry;
mod read_ahead;
mod rebuilt_files;
mod recent;
mod retention;
mod salvage;
mod scale;
mod snapshots;
mod support;
mod topic;
mod topic_configs;
mod txn_index;
mod verification;
