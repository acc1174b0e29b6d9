//! The next-state relation, which also checks S6 and S7.

use super::action::{Action, Event};
use super::coordinator::{Assignment, GroupError, Partitions};
use super::state::{Client, State, Transaction};
use super::{ConsumerGroup, PARTITIONS};
use fencepost_spec::properties::Id;
use fencepost_spec::types::TransactionResult::{self, Abort, Commit};
use fencepost_spec::types::TransactionVersion;
use std::array::from_fn;

impl ConsumerGroup {
    /// The actions that may be enabled, in a fixed order.
    pub(super) fn candidates(&self, actions: &mut Vec<Action>) {
        use Event::*;
        for member in 0..self.scenario.members.into() {
            let events = [Heartbeat, Revoke, CommitOffset, End(Commit), End(Abort)].into_iter();
            let events = events.chain((0..PARTITIONS).map(Process));
            let events = events.chain([LoseHeartbeat, Expire]);
            actions.extend(events.map(|event| Action { member, event }));
        }
    }

    /// The successor; `None` if the action is not enabled or changes nothing.
    pub(super) fn take(&self, state: &State, Action { member, event }: Action) -> Option<State> {
        let mut next = *state;
        match event {
            Event::Heartbeat => {
                let response = self.heartbeat(&mut next, member);
                self.handle_heartbeat_response(&mut next.clients[member], response)?;
            }
            Event::LoseHeartbeat => {
                next.lost_heartbeats = state.lost_heartbeats.checked_sub(1)?;
                self.heartbeat(&mut next, member).ok()?;
                (next.coordinator != state.coordinator).then_some(())?;
            }
            Event::Revoke => {
                let client = &mut next.clients[member];
                self.release(client, client.assignment)?;
            }
            Event::Expire => {
                next.expiries = state.expiries.checked_sub(1)?;
                next.coordinator.expire(member)?;
            }
            Event::Process(partition) => self.process(&mut next, member, partition)?,
            Event::CommitOffset => self.commit_offset(&mut next, member)?,
            Event::End(result) => end(&mut next, member, result)?,
        }
        for (id, client) in next.clients.iter_mut().enumerate() {
            if let Some(open) = client.transaction.as_mut() {
                let holds =
                    client.owned[open.partition] && next.coordinator.holds(id, open.partition);
                open.ghost_lost = (open.ghost_lost || !holds) && open.response.is_none();
            }
        }
        (next != *state).then_some(next)
    }

    /// Lets the coordinator handle a member's heartbeat, and returns the response.
    pub fn heartbeat(&self, state: &mut State, member: usize) -> Result<Assignment, GroupError> {
        let Client { epoch, owned, .. } = state.clients[member];
        state
            .coordinator
            .heartbeat(&self.rules, member, epoch, owned)
    }

    /// The response to a member's TxnOffsetCommit for one partition, in the version that its producer uses.
    pub fn validate_commit(
        &self,
        state: &State,
        member: usize,
        epoch: u8,
        partition: usize,
    ) -> Result<(), GroupError> {
        let coordinator = &state.coordinator;
        let result = coordinator.validate_commit(&self.rules, member, epoch, partition);
        result.map_err(|error| match (self.version, error) {
            (
                TransactionVersion::Tv1,
                GroupError::StaleMemberEpoch | GroupError::GroupIdNotFound,
            ) => GroupError::IllegalGeneration,
            (_, error) => error,
        })
    }

    /// A fenced member loses all its partitions, and joins again under the same member ID.
    fn handle_heartbeat_response(
        &self,
        client: &mut Client,
        response: Result<Assignment, GroupError>,
    ) -> Option<()> {
        let Ok(Assignment { epoch, partitions }) = response else {
            (client.epoch, client.assignment) = (0, Partitions::default());
            return self.release(client, Partitions::default());
        };
        (client.epoch, client.assignment) = (epoch, partitions);
        client.owned = from_fn(|p| client.owned[p] || partitions[p]);
        Some(())
    }

    /// The rebalance listener gives up every partition outside `retained`.
    fn release(&self, client: &mut Client, retained: Partitions) -> Option<()> {
        if self.scenario.ends_before_revoking && client.transaction.is_some() {
            return None;
        }
        client.owned = from_fn(|p| client.owned[p] && retained[p]);
        client.positions = from_fn(|p| client.positions[p].filter(|_| retained[p]));
        Some(())
    }

    fn process(&self, state: &mut State, member: usize, partition: usize) -> Option<()> {
        let client = state.clients[member];
        let input = client.positions[partition].or_else(|| self.fetch(state, member, partition))?;
        let has_input = client.owned[partition] && input < self.scenario.inputs[partition];
        (has_input && client.transaction.is_none()).then_some(())?;
        let client = &mut state.clients[member];
        client.positions[partition] = Some(input + 1);
        client.transaction = Some(Transaction {
            partition,
            offset: input + 1,
            epoch: client.epoch,
            response: None,
            ghost_lost: false,
        });
        Some(())
    }

    /// OffsetFetch, which requires the current member epoch; `None` if the client must retry.
    pub fn fetch(&self, state: &State, member: usize, partition: usize) -> Option<u8> {
        let is_current = state.coordinator.members[member]?.epoch == state.clients[member].epoch;
        let is_unstable = self.rules.fetch_is_stable && state.is_pending(partition);
        (is_current && !is_unstable).then_some(state.committed[partition])
    }

    /// S7: a rejection is unjustified if the member has held the partition throughout.
    fn commit_offset(&self, state: &mut State, member: usize) -> Option<()> {
        let client = state.clients[member];
        let mut open = client.transaction.filter(|it| it.response.is_none())?;
        if !self.rules.metadata_from_poll {
            open.epoch = client.epoch;
        }
        let response = self.validate_commit(state, member, open.epoch, open.partition);
        if response.is_err() && !open.ghost_lost {
            state.ghost_violated |= Id::S7.bit();
        }
        open.response = Some(response);
        state.clients[member].transaction = Some(open);
        Some(())
    }
}

/// S6: each commit must be that of the partition's first unprocessed record. After an abort the application rewinds.
fn end(state: &mut State, member: usize, result: TransactionResult) -> Option<()> {
    let client = &mut state.clients[member];
    let open = client.transaction.take()?;
    match result {
        Abort => client.positions[open.partition] = None,
        Commit => {
            open.response?.ok()?;
            let processed = &mut state.ghost_processed[open.partition];
            if open.offset != *processed + 1 {
                state.ghost_violated |= Id::S6.bit();
            }
            *processed = open.offset.max(*processed);
            state.committed[open.partition] = open.offset;
        }
    }
    Some(())
}
