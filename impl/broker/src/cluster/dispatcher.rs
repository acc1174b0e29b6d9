//! Passes each client request to this node's leader, to its follower or to another node, and each response back.

use std::time::Duration;

use bytes::Bytes;
use fencepost_storage::Random;

use super::clients::{Client, Clients};
use super::forwarded::ForwardedRequests;
use super::interface::Output;
use super::leader::{Leader, Recipient};
use super::peer::{Envelope, PeerMessage};
use super::routing::{Action, Route, Situation, route};
use super::shard_links::ShardLinks;
use super::shard_peer::ShardPeerMessage;
use super::shard_routing;
use crate::node::{Clock, ConnectionId, Event, Node, Reply};
use crate::state::connections;

/// How long the leader may take to respond to a forwarded request.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(30);

/// The member's place in the cluster, which no request changes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Role {
    pub(super) is_leading: bool,
    /// The leader's quorum round waits for disk space, and with it every response at the commit gate.
    pub(super) is_out_of_space: bool,
    /// The leader waits for the metadata that its shard has missed.
    pub(super) is_holding: bool,
    pub(super) is_stopping: bool,
    pub(super) is_member: bool,
    pub(super) has_caught_up: bool,
    /// Its credentials and ACLs are current.
    pub(super) is_in_sync: bool,
    pub(super) is_isolated: bool,
    pub(super) other_leader: Option<i32>,
    /// How long a request waits for a leader.
    pub(super) max_wait: Duration,
}

/// For a forwarded request that the follower serves at once. No client and no leader uses this number.
const BORROWED: ConnectionId = ConnectionId(u64::MAX);

impl Role {
    /// Whether the leader serves a request from committed state, so that `cluster status` can say why nothing commits.
    fn bypasses_gate(self, frame: &Bytes, follower: &Node) -> bool {
        self.is_out_of_space
            && self.is_in_sync
            && matches!(
                route(frame, &follower.state().replicas.topics),
                Route::Unrestricted | Route::Quorum
            )
    }
}

/// Borrows a member's connections and nodes for one step.
pub(super) struct Dispatcher<'a> {
    pub(super) role: Role,
    pub(super) clock: Clock,
    pub(super) clients: &'a mut Clients,
    pub(super) forwarded: &'a mut ForwardedRequests,
    pub(super) follower: &'a mut Node,
    pub(super) leader: &'a mut Option<Leader>,
    pub(super) shards: &'a ShardLinks,
    pub(super) ids: &'a mut Random,
    pub(super) outputs: &'a mut Vec<Output>,
}

impl Dispatcher<'_> {
    pub(super) fn serve_forwarded(
        &mut self,
        (from, id): (i32, u64),
        recipient: Recipient,
        envelope: Envelope,
    ) {
        // The network may deliver a request twice, and serving it is not idempotent.
        if !self.forwarded.insert((from, id)) {
            return;
        }
        let (connection, request) = (BORROWED, envelope.into_request());
        match self.leader.as_mut().filter(|_| !self.role.is_stopping) {
            Some(_) if self.role.bypasses_gate(&request.frame, self.follower) => {
                for output in self.follower.handle(
                    Event::Request {
                        connection,
                        request,
                    },
                    self.clock,
                ) {
                    match output.connection {
                        BORROWED => self.deliver(recipient.clone(), output.action),
                        other => self.respond(other, output.action),
                    }
                }
                self.step_follower(Event::Closed { connection });
            }
            Some(leader) => leader.serve_forwarded(recipient, request, self.clock),
            None => self.deliver(recipient, connections::Action::Close),
        }
    }

    /// Passes the response to a forwarded request to its client.
    pub(super) fn relay(&mut self, id: u64, reply: &Reply) {
        for connection in self
            .clients
            .select(|it| it.forwarded.is_some_and(|(pending, _)| pending == id))
        {
            self.deliver(Recipient::Client(connection), reply.clone().into());
        }
    }

    pub(super) fn deliver(&mut self, recipient: Recipient, action: connections::Action) {
        match recipient {
            Recipient::Client(connection) => {
                self.respond(connection, action);
                self.dispatch(connection);
            }
            Recipient::Follower(to, id) => {
                let reply = PeerMessage::Reply(id, Reply::from(&action));
                self.outputs.push(Output::Engine(reply.to(to)));
            }
            Recipient::OtherShard(address, id) => {
                let reply = ShardPeerMessage::Reply(id, Reply::from(&action));
                self.outputs.push(Output::Engine(reply.to(&address)));
            }
        }
    }

    pub(super) fn dispatch_all(&mut self) {
        for connection in self.clients.select(|it| !it.queued.is_empty()) {
            self.dispatch(connection);
        }
    }

    /// Starts the connection's queued requests, as far as they need not wait.
    pub(super) fn dispatch(&mut self, connection: ConnectionId) {
        let (now, role) = (self.clock.elapsed, self.role);
        while let Some(client) = self.clients.get(connection)
            && let Some((request, arrived)) = client.queued.pop_front()
        {
            let has_timed_out = now >= arrived + role.max_wait;
            let serving = self
                .leader
                .as_ref()
                .filter(|_| role.is_leading)
                .map_or(&*self.follower, |it| &it.node);
            let elsewhere = match client.forwarded_to {
                // Another shard has the previous request, and responses must keep their order.
                Some(_) => Some(Action::Wait),
                None => shard_routing::decide(
                    &request.frame,
                    serving.state(),
                    |leader| !self.shards.pings.have_failed(*leader, now),
                    role.is_holding,
                    client.in_progress == 0,
                    has_timed_out,
                ),
            };
            let action = elsewhere.unwrap_or_else(|| match role.is_leading {
                // During a hand-over, requests wait to be redirected.
                true if self.role.is_stopping => Action::Wait,
                true => Action::Serve,
                // The follower would respond before the leader has responded to a forwarded request.
                false if client.in_progress > 0 => Action::Wait,
                false => {
                    let state = self.follower.state();
                    let situation = Situation {
                        leader: role.other_leader,
                        has_caught_up: role.has_caught_up,
                        can_authorize: role.is_in_sync
                            || state
                                .config
                                .authorizer
                                .allows_everything(&request.session.principal),
                        awaits_sasl: request.session.awaits_sasl,
                        is_isolated: role.is_isolated,
                        has_timed_out,
                        is_member: role.is_member && state.controller.is_founded(),
                        may_report_no_leader: !client.saw_no_leader,
                        knows_brokers: state.config.topology.knows_other_brokers(),
                        may_be_cut_off: self.shards.may_be_cut_off(&state.config.topology, now),
                        leader_knows_more: (role.other_leader)
                            .is_some_and(|leader| self.shards.silences.is_better_informed(leader)),
                    };
                    situation.decide(route(&request.frame, &state.replicas.topics))
                }
            });
            let is_gated = role.is_leading
                && (client.in_progress > 0 || !role.bypasses_gate(&request.frame, self.follower));
            client.in_progress += usize::from(action != Action::Wait);
            client.saw_no_leader |= action == Action::ReportNoLeader;
            match (action, self.leader.as_mut().filter(|_| is_gated)) {
                (Action::Wait, _) => return client.queued.push_front((request, arrived)),
                (Action::Close, _) => self.close(
                    connection,
                    "this node is not in sync with a leader".to_owned(),
                ),
                (Action::Forward(to), _) => {
                    let id = self.ids.number();
                    client.forwarded = Some((id, now + FORWARD_TIMEOUT));
                    self.outputs.push(Output::Engine(
                        PeerMessage::Forward(id, request.into()).to(to),
                    ));
                }
                (Action::ForwardToShard(to), _) => {
                    let id = self.ids.number();
                    (client.forwarded, client.forwarded_to) =
                        (Some((id, now + FORWARD_TIMEOUT)), Some(to));
                    let input = self
                        .shards
                        .directory
                        .send(to.shard, &ShardPeerMessage::Forward(to, id, request.into()));
                    self.outputs.extend(input.map(Output::Engine));
                }
                (Action::Serve | Action::ReportNoLeader, Some(leader)) => leader.step(
                    Event::Request {
                        connection,
                        request,
                    },
                    self.clock,
                ),
                (Action::Serve | Action::ReportNoLeader, None) => {
                    self.step_follower(Event::Request {
                        connection,
                        request,
                    })
                }
            }
        }
    }

    pub(super) fn step_nodes(&mut self, event: impl Fn() -> Event) {
        self.step_follower(event());
        if let Some(leader) = self.leader {
            leader.step(event(), self.clock);
        }
    }

    /// A follower knows only committed state, so its responses pass no gate.
    pub(super) fn step_follower(&mut self, event: Event) {
        for output in self.follower.handle(event, self.clock) {
            self.respond(output.connection, output.action);
        }
    }

    fn respond(&mut self, connection: ConnectionId, action: connections::Action) {
        let Some(client) = self.clients.get(connection) else {
            return;
        };
        client.in_progress -= 1;
        (client.forwarded, client.forwarded_to) = (None, None);
        match action {
            connections::Action::Send(frame) => {
                self.outputs.push(Output::Respond(connection, Some(frame)))
            }
            connections::Action::Nothing => self.outputs.push(Output::Respond(connection, None)),
            connections::Action::Close => {
                let leader = self.leader.as_ref().filter(|_| self.role.is_leading);
                let node = leader.map_or(&*self.follower, |leader| &leader.node);
                let reason = node.state().connections.close_reason(connection);
                self.close(
                    connection,
                    reason.map_or_else(
                        || "the leader did not serve a forwarded request".to_owned(),
                        ToString::to_string,
                    ),
                );
            }
        }
    }

    pub(super) fn close_where(&mut self, matches: impl Fn(&Client) -> bool, reason: &str) {
        for connection in self.clients.select(matches) {
            self.close(connection, reason.to_owned());
        }
    }

    fn close(&mut self, connection: ConnectionId, reason: String) {
        self.outputs.push(Output::Close(connection, reason));
        self.forget(connection);
    }

    pub(super) fn forget(&mut self, connection: ConnectionId) {
        self.clients.remove(connection);
        self.step_nodes(|| Event::Closed { connection });
    }
}
