//! openraft's requests to other members.

use std::io;
use std::rc::Rc;

use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::{AsyncRuntime, BasicNode, RaftNetworkFactory, RaftNetworkV2};
use openraft_rt::Select2;

use crate::api::Lane;
use crate::identity::ReplicaId;
use crate::message::{Request, Response};
use crate::rpc::{Peer, Rpc};
use crate::runtime::SteppedRuntime;
use crate::snapshot;
use crate::types::{Base, Snapshot, Types, Vote};

pub(crate) struct Network(pub(crate) Rc<Rpc>);

impl RaftNetworkFactory<Types> for Network {
    type Network = Client;

    async fn new_client(&mut self, id: ReplicaId, node: &BasicNode) -> Client {
        Client {
            rpc: self.0.clone(),
            peer: Peer {
                id,
                address: node.addr.clone(),
            },
        }
    }
}

pub(crate) struct Client {
    rpc: Rc<Rpc>,
    peer: Peer,
}

fn unreachable() -> Unreachable<Types> {
    Unreachable::new(&io::Error::from(io::ErrorKind::TimedOut))
}

impl Client {
    async fn request_vote(&self, request: Request) -> Result<VoteResponse<Types>, RPCError<Types>> {
        match self.rpc.call(&self.peer, Lane::Control, request).await {
            Some(Response::Vote(response)) => Ok(response),
            _ => Err(unreachable().into()),
        }
    }
}

impl RaftNetworkV2<Types> for Client {
    type SnapshotData = Base;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Result<AppendEntriesResponse<Types>, RPCError<Types>> {
        // Every append postpones the follower's election, and a probe does not. Otherwise a leader that can send but not
        // receive would never be replaced.
        if !self.rpc.is_reachable(self.peer.id) {
            let probe = self.rpc.call(&self.peer, Lane::Control, Request::Probe);
            probe.await.ok_or_else(unreachable)?;
        }
        let lane = if request.entries.is_empty() {
            Lane::Control
        } else {
            Lane::Data
        };
        match self
            .rpc
            .call(
                &self.peer,
                lane,
                Request::Append(request, self.rpc.needed_from.get()),
            )
            .await
        {
            Some(Response::Append(response)) => Ok(response),
            _ => Err(unreachable().into()),
        }
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        self.request_vote(Request::Vote(request)).await
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        self.request_vote(Request::PreVote(request)).await
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Types>,
        _: RPCOption,
    ) -> Result<TransferLeaderResponse<Types>, RPCError<Types>> {
        let request = Request::TransferLeader(
            *request.from_leader(),
            *request.to_node_id(),
            request.last_log_id().copied(),
        );
        match self.rpc.call(&self.peer, Lane::Control, request).await {
            Some(Response::Accepted) => Ok(Ok(())),
            _ => Err(unreachable().into()),
        }
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        match SteppedRuntime::select2(
            cancel,
            snapshot::send(&self.rpc, &self.peer, vote, snapshot.snapshot),
        )
        .await
        {
            Select2::First(closed) => Err(closed.into()),
            Select2::Second(Some(vote)) => Ok(SnapshotResponse { vote }),
            Select2::Second(None) => Err(unreachable().into()),
        }
    }

    /// Short, because a failed request has already waited for its timeout.
    fn backoff(&self) -> Option<Backoff> {
        Some(Backoff::new(std::iter::repeat(
            self.rpc.host.config.heartbeat() / 4,
        )))
    }
}
