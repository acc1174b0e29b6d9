//! The commands that a member has given its replication engine, and the shutdown that waits for one of them.

use std::collections::BTreeMap;
use std::time::Duration;

use fencepost_cluster::{Command, Input};
use fencepost_storage::Random;

use super::interface::Output;
use super::leader::Leader;

#[derive(Debug, PartialEq, Eq)]
enum Purpose {
    /// The operation with this token in the leader's node.
    Request(u64),
    ShutDown,
    /// A hand-over to a follower that reaches more shards.
    Reconnect,
    /// A topic that has lost its records needs a new leader epoch.
    NewEpoch,
}

#[derive(Debug, Default)]
pub(super) struct Commands {
    pending: BTreeMap<u64, Purpose>,
    /// When a shutdown stops waiting for another leader.
    stop_by: Option<Duration>,
}

impl Commands {
    pub(super) fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }

    /// A repeated signal does not postpone the deadline.
    pub(super) fn shut_down(&mut self, deadline: Duration) {
        self.stop_by.get_or_insert(deadline);
    }

    pub(super) fn stop_by(&self) -> Option<Duration> {
        self.stop_by
    }

    pub(super) fn is_stopping(&self) -> bool {
        self.stop_by.is_some()
    }

    /// Issues the commands that the leader's clients have requested, and those that end its term.
    pub(super) fn poll(
        &mut self,
        leader: &mut Leader,
        ids: &mut Random,
        outputs: &mut Vec<Output>,
    ) {
        for (token, command) in leader.node.take_commands() {
            outputs.push(self.issue(Purpose::Request(token), command, ids));
        }
        if let Some(term) = leader.required_term()
            && !self.is_pending(Purpose::NewEpoch)
        {
            outputs.push(self.issue(Purpose::NewEpoch, Command::RaiseTerm(term), ids));
        }
        // A hand-over during a quorum round would close the connections that wait for that round.
        if self.is_stopping() && leader.is_idle() && !self.is_pending(Purpose::ShutDown) {
            outputs.push(self.issue(Purpose::ShutDown, Command::TransferLeadership(None), ids));
        }
    }

    /// Hands leadership over to a follower that reaches more shards.
    pub(super) fn transfer(&mut self, to: i32, ids: &mut Random) -> Output {
        self.issue(
            Purpose::Reconnect,
            Command::TransferLeadership(Some(to)),
            ids,
        )
    }

    fn is_pending(&self, purpose: Purpose) -> bool {
        self.pending.values().any(|pending| *pending == purpose)
    }

    fn issue(&mut self, purpose: Purpose, command: Command, ids: &mut Random) -> Output {
        let id = ids.number();
        self.pending.insert(id, purpose);
        Output::Engine(Input::Command(id, command))
    }

    /// Returns the token of the leader's operation that waits for this command, if there is one.
    pub(super) fn complete(&mut self, id: u64, has_failed: bool, now: Duration) -> Option<u64> {
        match *self.pending.get(&id)? {
            Purpose::Request(token) => return self.pending.remove(&id).map(|_| token),
            // The next link check retries a failure.
            Purpose::Reconnect => drop(self.pending.remove(&id)),
            // It stays pending, so that it is issued only once. After a failure there is nothing left to wait for.
            Purpose::ShutDown if has_failed => self.stop_by = Some(now),
            Purpose::ShutDown | Purpose::NewEpoch => {}
        }
        None
    }

    /// Abandons the commands of a term that has ended.
    pub(super) fn clear(&mut self) {
        self.pending.clear();
    }
}
