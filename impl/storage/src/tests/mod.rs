//! Storage as a whole, on the simulated disk and on the real one.

mod account;
mod checkpoints;
mod cleaner;
mod compaction;
mod compressed;
mod consumer;
mod damage;
mod faults;
mod flipped;
mod formats;
mod full_disk;
mod gaps;
mod journal;
mod lagging;
mod made_anew;
mod migrations;
mod missing;
mod producer_expiry;
mod retention;
mod scale;
mod simulation;
mod support;
mod topic;
mod topic_configs;
mod txn_index;
