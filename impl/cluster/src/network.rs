//! openraft's requests to other members.

use std::io;
use std::rc::Rc;

use futures_util::Stream;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption, stream_append_sequential};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::{AsyncRuntime, BasicNode, RaftNetworkFactory, RaftNetworkV2};
use openraft_rt::Select2;

use crate::api::Lane;
use crate::commit_notice;
use crate::discard::NEEDS_SNAPSHOT;
use crate::identity::ReplicaId;
use crate::message::{AppendResponse, Request, Response};
use crate::rpc::{Peer, Rpc};
use crate::runtime::SteppedRuntime;
use crate::snapshot;
use crate::types::{Base, LogId, Snapshot, Types, Vote};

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
            has_failed: false,
            matched: None,
        }
    }
}

pub(crate) struct Client {
    rpc: Rc<Rpc>,
    peer: Peer,
    /// The last append with entries had no response.
    has_failed: bool,
    /// The last entry that the member has acknowledged to this client.
    matched: Option<LogId>,
}

type Responses<'s> = BoxStream<'s, Result<AppendResult<Types>, RPCError<Types>>>;

fn unreachable() -> Unreachable<Types> {
    Unreachable::new(&io::Error::from(io::ErrorKind::TimedOut))
}

impl Client {
    fn watch_for_reversion(
        &mut self,
        response: &AppendResponse,
        previous: Option<LogId>,
        last: Option<LogId>,
    ) {
        match response {
            AppendResponse::Success => self.matched = self.matched.max(last),
            AppendResponse::Conflict if previous <= self.matched => {
                self.matched = None;
                self.rpc.host.warn(format!(
                    "node {} has lost entries that it acknowledged, and receives them again. Its disk ignores fsync, or was restored \
                     from a backup: either can lose acknowledged writes",
                    self.peer.id.node
                ));
            }
            AppendResponse::Conflict | AppendResponse::HigherVote(_) => {}
        }
    }

    fn set_rejecting(&self, is_rejecting: bool) {
        let mut rejecting = self.rpc.rejecting.borrow_mut();
        match is_rejecting {
            true => rejecting.insert(self.peer.id),
            false => rejecting.remove(&self.peer.id),
        };
    }

    async fn request_vote(&self, request: Request) -> Result<VoteResponse<Types>, RPCError<Types>> {
        match self.rpc.call(&self.peer, Lane::Control, request).await {
            Some(Response::Vote(response)) => Ok(response),
            Some(Response::Failed(reason)) => {
                self.rpc
                    .host
                    .warn(format!("node {} reports: {reason:?}", self.peer.id.node));
                Err(unreachable().into())
            }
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
    ) -> Result<AppendResult<Types>, RPCError<Types>> {
        let lane = if request.entries.is_empty() {
            Lane::Control
        } else {
            Lane::Data
        };
        // Every append postpones the follower's election, and a probe does not. Otherwise a leader that can send but not
        // receive would never be replaced. A probe also waits until the lane has delivered an earlier copy of the entries.
        if (self.has_failed || !self.rpc.is_reachable(self.peer.id))
            && !self.rpc.ping(&self.peer, lane).await
        {
            return Err(unreachable().into());
        }
        let previous = request.prev_log_id;
        let last = request.entries.last().map(|it| it.log_id).or(previous);
        let request = Request::Append(request, self.rpc.needed_from.get());
        let response = self.rpc.call(&self.peer, lane, request).await;
        self.has_failed = response.is_none() && lane == Lane::Data;
        if lane == Lane::Data
            && let Some(response) = &response
        {
            self.set_rejecting(matches!(response, Response::Failed(it) if it == NEEDS_SNAPSHOT));
        }
        let Some(Response::Append(response)) = response else {
            return Err(unreachable().into());
        };
        self.watch_for_reversion(&response, previous, last);
        if lane == Lane::Data {
            self.rpc.transfers.borrow_mut().remove(&self.peer.id);
        }
        Ok(match response {
            AppendResponse::Success => Ok(last),
            AppendResponse::Conflict => Err(AppendError::Conflict {
                log_id: previous.ok_or_else(unreachable)?,
                hint: None,
            }),
            AppendResponse::HigherVote(vote) => Err(AppendError::HigherVote(vote)),
        })
    }

    fn stream_append<'s, S>(
        &'s mut self,
        requests: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<Responses<'s>, RPCError<Types>>>
    where
        S: Stream<Item = AppendEntriesRequest<Types>> + Unpin + 'static,
    {
        stream_append_sequential(self, commit_notice::merged(requests), option)
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        self.request_vote(Request::Vote(request.into())).await
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        self.request_vote(Request::PreVote(request.into())).await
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
        self.set_rejecting(false);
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
