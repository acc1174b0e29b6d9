//! Decides whether another shard's leader is admitted or fenced.
//!
//! A leader is fenced if it would acknowledge writes on an outdated directory, or take over from a shard that still runs.

use super::shard_succession::Succession;

const REPLACED: &str = "its shard was replaced by `fencepost cluster recover`. Stop all the old members, and delete their directories";
const OUTDATED: &str = "it is older than what its shard has committed. To use this copy anyway, run `fencepost cluster recover` on it";
const CONTESTED: &str = "it was recovered while its shard still runs. To replace that shard, stop all its members and recover this \
                         directory again. To examine a copy, recover it with another --cluster-id";
const PENDING: &str = "it was recovered, and is admitted once the members that it replaces have been silent for a few seconds";

/// How the sender's lineage relates to the registered ones. Each `cluster recover` starts a lineage.
#[derive(Clone, Copy)]
pub(super) enum Lineage {
    /// The current one, or one that registration accepts or rejects.
    Ordinary,
    Replaced,
    /// It is not registered, but is older than one that was.
    Forgotten,
    /// It would replace the current one.
    Successor(Succession),
}

/// How a heartbeat relates to what its own lineage has reported before.
#[derive(Clone, Copy)]
pub(super) enum Order {
    Newest,
    Overtaken,
    /// The sender lacks entries that its lineage has committed.
    Contradictory,
}

/// What to do about a heartbeat.
pub(super) enum Admission {
    Admit,
    Ignore,
    /// The sender keeps trying.
    Reject(&'static str),
    /// The sender exits, and does not start again until it is recovered.
    Fence(&'static str),
}

pub(super) fn decide(lineage: Lineage, order: Order) -> Admission {
    use Lineage::{Forgotten, Ordinary, Replaced, Successor};
    use Order::{Contradictory, Newest, Overtaken};
    match (lineage, order) {
        (Replaced, _) => Admission::Fence(REPLACED),
        (Forgotten, _) | (Ordinary | Successor(_), Contradictory) => Admission::Fence(OUTDATED),
        (Ordinary | Successor(_), Overtaken) => Admission::Ignore,
        (Ordinary | Successor(Succession::Due), Newest) => Admission::Admit,
        (Successor(Succession::Pending), Newest) => Admission::Reject(PENDING),
        (Successor(Succession::Contested), Newest) => Admission::Fence(CONTESTED),
    }
}
