//! The commit gate: a response leaves the broker only when the journal position it depends on is committed.
//!
//! The state machines treat an append as done once it has a position, so they never wait for the disk. This is safe because
//! nothing they decide is visible before it has passed the gate. The rule is model-checked in `fencepost_spec_models::journal`.
//!
//! The gate does no I/O. The server and the simulator both run it, each with its own [`Journal`].

use std::collections::{BTreeMap, HashMap};
use std::hash::Hash;

use fencepost_storage::{Group, Position};

/// A log that commits groups of entries in order: by fsync on a single node, by a quorum if it is replicated.
pub trait Journal {
    /// Whether another node can take over the log. This node may then be deposed without knowing it, and its state outdated, so
    /// every response also waits for a quorum round that began after its request arrived.
    const IS_REPLICATED: bool = false;

    /// Starts to commit `group`, without blocking. At most one group is in flight.
    ///
    /// Success is reported through [`CommitGate::commit`]. If the outcome is unknown, as after a failed fsync or a lost
    /// leadership, the owner must drop the gate and the node: their state is ahead of the log, and no held response may be sent.
    fn propose(&mut self, group: Group);

    /// Like [`Self::propose`], for a round without entries. Only a replicated journal needs it.
    fn confirm(&mut self) {}
}

/// Holds responses `R` to connections `C` until journal `J` has committed what they depend on.
#[derive(Debug)]
pub struct CommitGate<J, C, R> {
    journal: J,
    is_in_flight: bool,
    committed: Position,
    held: BTreeMap<Position, Vec<(C, R)>>,
    /// The position of the last held response of each connection that has one. Later responses must not overtake it.
    last_held: HashMap<C, Position>,
    /// With a replicated journal, the responses that wait for the next round to begin.
    unconfirmed: Vec<(C, R)>,
}

impl<J: Journal, C: Copy + Eq + Hash, R> CommitGate<J, C, R> {
    /// A gate on a journal that is committed up to `committed`.
    pub fn new(journal: J, committed: Position) -> Self {
        Self {
            journal,
            is_in_flight: false,
            committed,
            held: BTreeMap::new(),
            last_held: HashMap::new(),
            unconfirmed: Vec::new(),
        }
    }

    /// Holds a response that depends on everything up to `position`, or returns it if it may be sent now.
    #[must_use]
    pub fn submit(&mut self, connection: C, position: Position, response: R) -> Option<(C, R)> {
        if J::IS_REPLICATED {
            // The next round includes everything appended so far.
            self.unconfirmed.push((connection, response));
            return None;
        }
        let earlier = self.last_held.get(&connection).copied();
        let position = position.max(earlier.unwrap_or_default());
        if position <= self.committed {
            return Some((connection, response));
        }
        self.last_held.insert(connection, position);
        self.held
            .entry(position)
            .or_default()
            .push((connection, response));
        None
    }

    /// Proposes the next group unless one is in flight. Appends accumulate in the meantime, which gives group commit without a
    /// linger time.
    pub fn propose(&mut self, next_group: impl FnOnce() -> Option<Group>) {
        if self.is_in_flight {
            return;
        }
        let group = next_group();
        let end = group.as_ref().map_or(self.committed, Group::last);
        match group {
            Some(group) => self.journal.propose(group),
            None if self.unconfirmed.is_empty() => return,
            None => self.journal.confirm(),
        }
        self.is_in_flight = true;
        if !self.unconfirmed.is_empty() {
            self.held.insert(end, std::mem::take(&mut self.unconfirmed));
        }
    }

    /// Records that the group in flight, which ends at `position`, is committed. Returns the responses that this releases.
    #[must_use]
    pub fn commit(&mut self, position: Position) -> Vec<(C, R)> {
        self.is_in_flight = false;
        self.committed = position;
        self.last_held.retain(|_, last| *last > position);
        let later = self.held.split_off(&Position(position.0 + 1));
        let released = std::mem::replace(&mut self.held, later);
        released.into_values().flatten().collect()
    }

    /// Whether a proposed group is not committed yet.
    pub fn is_in_flight(&self) -> bool {
        self.is_in_flight
    }

    /// The journal behind the gate.
    pub fn journal(&mut self) -> &mut J {
        &mut self.journal
    }
}

#[cfg(test)]
mod tests;
