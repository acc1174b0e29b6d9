//! The models beside the protocol model of [`fencepost_spec`], and the search for a condition in any of them.
//!
//! Each model has its own state, rules, scenarios and mutants.
//!
//! | Module | Subject |
//! |---|---|
//! | [`journal`] | The protocol's actors on one broker whose journal can lose unflushed records |
//! | [`cluster`] | That journal, replicated by one Raft group |
//! | [`shards`] | Transactions across two such groups |
//! | [`connections`] | The connection fence, which stops late requests under TV1 |
//! | [`replicas`] | The protocol's actors with Kafka's followers: the ISR, elections and compaction |
//! | [`offsets`] | One group's committed offsets, in more detail than [`group`](fencepost_spec::actors::group) |
//! | [`consumer_group`] | KIP-848 member epochs, which fence transactional offset commits |
//! | [`scenarios`] | The protocol model's fault combinations, known violations, and rules of `trunk`, `tv2-fixed` and `fencepost` |
//! | [`mutants`] | Edits of the protocol model's rules that inject bugs |
//! | [`trace_file`] | A saved path, with its scenario, rules and mutant |
//! | [`query`] | What a condition means in each model, and the model that `fencepost find` searches |

pub mod cluster;
pub mod connections;
pub mod consumer_group;
pub mod journal;
pub mod mutants;
pub mod offsets;
pub mod query;
pub mod replicas;
pub mod scenarios;
pub mod shards;
pub mod trace_file;
