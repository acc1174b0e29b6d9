//! A term as leader: opening it, its quorum rounds, and ending it early.

use std::io;
use std::rc::Rc;

use fencepost::types::LeaderEpoch;
use fencepost_storage::Group;
use fencepost_storage::replica::EncodedGroup;
use openraft::impls::ProgressResponder;
use openraft::raft::VoteRequest;
use openraft::{AsyncRuntime, ReadPolicy};
use openraft_rt::{Instant as _, Select2, WatchReceiver};
use tokio::sync::mpsc::UnboundedReceiver;
use uuid::Uuid;

use crate::api::Event;
use crate::host::Host;
use crate::identity::ReplicaId;
use crate::rpc::Rpc;
use crate::runtime::{Instant, SteppedRuntime, sleep};
use crate::state_machine::{Raft, StateMachine};
use crate::types::{LogId, Vote};

/// The term and the group of each [`crate::Input::Propose`].
pub(crate) type Proposal = (u64, Option<Group>);

/// Serves each term that this node wins, until Raft stops.
pub(crate) async fn run(
    rpc: Rc<Rpc>,
    raft: Raft,
    machine: StateMachine,
    mut proposals: UnboundedReceiver<Proposal>,
) {
    let host = &rpc.host;
    let (mut role, mut term) = (raft.server_metrics(), 0);
    while let Ok(won) = role
        .wait_until(|it| it.state.is_leader() && it.vote.leader_id.term > term)
        .await
    {
        term = won.vote.leader_id.term;
        let lost = role.wait_until(|it| !it.state.is_leader() || it.vote != won.vote);
        let leading = Term {
            host,
            rpc: &rpc,
            raft: &raft,
            machine: &machine,
            term,
        };
        if let Select2::Second(Err(error)) =
            SteppedRuntime::select2(lost, leading.serve(&mut proposals)).await
        {
            host.fail(error);
        }
        host.emit(Event::Deposed);
    }
}

pub(crate) async fn send_heartbeats(host: Rc<Host>, raft: Raft) {
    loop {
        sleep(host.config.heartbeat()).await;
        if raft.is_leader() && raft.trigger().heartbeat().await.is_err() {
            return;
        }
    }
}

/// openraft has no call that skips terms, so the leader first votes for a replica that does not exist. Raft tolerates a candidate
/// that is never heard from again. Returns `None` if Raft has stopped.
pub(crate) async fn raise_term(raft: &Raft, min: u64) -> Option<()> {
    let own = raft.server_metrics().borrow_watched().vote;
    let term = min.saturating_sub(1).max(own.leader_id.term + 1);
    let nobody = ReplicaId {
        node: i32::MAX,
        directory: Uuid::max(),
    };
    let request = VoteRequest {
        vote: Vote::new(term, nobody),
        last_log_id: Some(LogId::new_term_index(term, 0)),
        // It overrides the leader's lease.
        leadership_transfer_from: Some(own),
    };
    raft.vote(request).await.ok()?;
    raft.trigger().elect(false).await.ok()
}

/// Its methods retry for ever. They are cancelled when the term ends.
struct Term<'a> {
    host: &'a Host,
    rpc: &'a Rpc,
    raft: &'a Raft,
    machine: &'a StateMachine,
    term: u64,
}

impl Term<'_> {
    async fn serve(&self, proposals: &mut UnboundedReceiver<Proposal>) -> io::Result<()> {
        // This waits until the term's first entry is applied, and with it all earlier terms (Redpanda #5025).
        self.confirm().await;
        let epoch = LeaderEpoch::new(i32::try_from(self.term).map_err(io::Error::other)?);
        let state = self.host.with_store(move |store| store.lead(epoch)).await?;
        self.host.emit(Event::Elected(self.term, Box::new(state)));
        while let Some((term, group)) = proposals.recv().await {
            if term != self.term {
                continue;
            }
            match group {
                Some(group) => {
                    for part in EncodedGroup::split(group, self.host.config.message_bytes) {
                        self.commit(part).await;
                    }
                }
                None => self.confirm().await,
            }
            self.host.emit(Event::Committed);
        }
        Ok(())
    }

    /// A leader whose lease has lapsed rejects a proposal but accepts later ones in the same term. Skipping the rejected one
    /// would leave a gap in the journal.
    async fn commit(&self, group: EncodedGroup) {
        while !self.can_log(&group) {
            self.host
                .warn("the disk is full, so all requests wait until space is freed".to_owned());
            sleep(self.host.config.heartbeat()).await;
        }
        let began = Instant::now();
        loop {
            let (responder, result) = ProgressResponder::complete_only();
            let proposed = self
                .raft
                .write(group.clone())
                .with_leader(self.term)
                .responder(responder)
                .await;
            if proposed.is_ok() && matches!(result.await, Ok(Ok(_))) {
                return;
            }
            self.back_off(began).await;
        }
    }

    fn can_log(&self, group: &EncodedGroup) -> bool {
        let space = self.machine.free_space();
        self.rpc.set_spare_bytes(space.spare());
        space.can_log(group.bytes.len() as u64)
    }

    /// ReadIndex (Raft dissertation, section 6.4): a majority acknowledges this term after the call began. It relies on no clock.
    async fn confirm(&self) {
        let began = Instant::now();
        loop {
            let confirmed = self.raft.ensure_linearizable(ReadPolicy::ReadIndex).await;
            if confirmed.is_ok_and(|it| it.committed_leader_id().term == self.term) {
                return;
            }
            self.back_off(began).await;
        }
    }

    async fn back_off(&self, began: Instant) {
        if began.elapsed() > self.host.config.unreachable_after() {
            self.host.warn(
                "no majority confirms this leader in time, so requests wait. If the other voters run, their round trip is too long \
                 for cluster.election.timeout.ms".to_owned(),
            );
        }
        sleep(self.host.config.heartbeat() / 8).await;
    }
}
