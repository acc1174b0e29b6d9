//! The clients that a [`Swarm`](crate::swarm::Swarm) adds. They use scratch topics and groups, which an administrator changes
//! and deletes under them, and vary each request's version and shape. The [monitor](crate::monitor) checks the responses.

mod administrator;
mod caller;
mod committer;
mod consumer;
mod inspector;
pub(crate) mod invalid;
mod member;
mod probe;
mod quorum;
pub(crate) mod rebalance;
mod security;
mod transactional;
mod writer;

use super::Context;
use crate::swarm::{Guarantee, Role};
use caller::Caller;
pub(crate) use transactional::{MOST_IDS, transactional_id};

pub(crate) async fn run(context: Context, role: Role) {
    let caller = Caller::new(context);
    match role {
        Role::Writer(Guarantee::None) => writer::run(caller, false).await,
        Role::Writer(Guarantee::Idempotent) => writer::run(caller, true).await,
        Role::Writer(Guarantee::Transactional) => transactional::run(caller, false).await,
        Role::Writer(Guarantee::TwoPhase) => transactional::run(caller, true).await,
        Role::Administrator => administrator::run(caller).await,
        Role::Recreator => administrator::recreate(caller).await,
        Role::Consumer => consumer::run(caller).await,
        Role::Inspector => inspector::run(caller).await,
        Role::Committer => committer::run(caller).await,
        Role::Member => member::run(caller).await,
        Role::Probe => probe::run(caller).await,
        Role::SecurityAdministrator => security::run(caller).await,
        Role::QuorumAdministrator => quorum::run(caller).await,
    }
}

/// Learns the broker's API versions and creates the first scratch topics.
pub(crate) async fn set_up(context: Context) {
    let mut caller = Caller::new(context);
    probe::learn_versions(&mut caller).await;
    administrator::create_first_topics(&mut caller).await;
}

/// Reads all scratch partitions, offsets and descriptions, so that the monitor compares them with the journal.
pub(crate) async fn audit(context: Context) {
    // A follower responds to Metadata itself.
    context.leaders.set([context.any_node(); 2]);
    let mut caller = Caller::new(context);
    inspector::list_topics(&mut caller).await;
    consumer::read_everything(&mut caller).await;
    inspector::inspect_everything(&mut caller).await;
    committer::fetch_everything(&mut caller).await;
    security::describe_everything(&mut caller).await;
}

/// Removes a voter and adds it again.
pub(crate) async fn replace_voter(context: Context, shard: usize) {
    quorum::replace_voter(&mut Caller::new(context), shard).await;
}
