//! Replication of the broker's journal with [openraft](https://docs.rs/openraft).
//!
//! One Raft group replicates the journal of a shard. [`Engine::step`] takes an input and the time and returns outputs. It has no
//! socket, thread or clock, so the server and the simulator run the same code, and a seed repeats a run exactly.
//!
//! | module | job |
//! |---|---|
//! | `directory` | creates and opens a member's data directory |
//! | `log`, `log_store`, `state_machine`, `network`, `runtime` | the interfaces that openraft requires |
//! | `codec`, `message`, `versions`, `rpc`, `inbound` | encodings, and requests between members |
//! | `leadership`, `commit_notice` | terms, proposals and quorum confirmation |
//! | `founding`, `membership`, `recovery`, `fence` | the first and later sets of voters, and the end of one that was replaced |
//! | `retention`, `snapshot`, `transfers`, `discard` | purging the log, catching up without it, and making room for that |
//! | `space` | what a member rejects as its disk fills |
//!
//! This package is internal to the broker. Its items are not covered by the compatibility promise.
//!
//! | Rule | Reason |
//! |---|---|
//! | Every response waits for a quorum round that began after its request | A deposed leader cannot respond from stale state, whatever its clock shows |
//! | A leader serves only after applying its term's first entry | That applies all earlier terms |
//! | One proposal is in flight, and is retried if rejected | openraft may accept the next one, leaving a gap |
//! | A restarted leader needs a new term | The term is the leader and coordinator epoch |
//! | A Raft ID includes a random directory ID (KIP-853) | A wiped node cannot vote with an empty log |
//! | A silent member is probed before appends resume | A leader that can send but not receive would keep postponing elections |

mod api;
mod codec;
mod commit_notice;
mod directory;
mod discard;
mod engine;
mod fence;
mod founding;
mod host;
mod identity;
mod inbound;
mod leadership;
mod log;
mod log_store;
mod loss;
mod membership;
mod message;
mod network;
mod recovery;
mod retention;
mod rpc;
mod runtime;
mod sharding;
mod snapshot;
mod space;
mod state_machine;
mod status;
#[cfg(test)]
mod tests;
mod transfers;
mod types;
mod versions;

pub use api::{
    Command, CommandError, Config, Event, Input, Lane, Output, ReplicaStatus, ShardSender, Status,
    Task, TransferStatus,
};
pub use codec::Wire;
pub use directory::{Replica, init, init_restored, init_shard, open};
pub use engine::Engine;
pub use identity::{Identity, ReplicaId, parse_member, parse_members};
pub use loss::{Loss, LostTerms};
#[doc(hidden)]
pub use message::message_kind;
pub use recovery::{
    LastEntry, contents, corrupt_segments, differ_by_recovery, drop_corrupt_records, inspect,
    recover, set_cluster_id, term_after_recovery,
};
pub use sharding::{
    CONTROLLER, MAX_SHARDS, ShardId, Sharding, first_producer_id, is_clock_usable,
    producer_id_after_recovery, shard_of_producer,
};
