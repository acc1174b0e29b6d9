//! The node of one term, behind a commit gate whose journal is the Raft log.

use std::collections::BTreeMap;
use std::time::Duration;

use fencepost_cluster::{Input, Loss, ShardId, ShardSender, Status};
use fencepost_storage::replica::LeaderState;
use fencepost_storage::{Group, Position};
use uuid::Uuid;

use super::shard_peer::{Heartbeat, Packet};
use super::shard_progress::{Progress, Reporting, Unreported};
use super::shard_streams::Streams;
use crate::commit::{CommitGate, Journal};
use crate::metadata_log::Note;
use crate::node::{Clock, ConnectionId, Event, Node, NodeConfig, Request, StartError, Unwatched};
use crate::state::State;
use crate::state::connections::{Action, Output};
use crate::state::lookups::ClientLookups;
use crate::state::shard_message::ShardMessage;
use crate::state::topology::{Brokers, LeaderId, members};

/// Turns the gate's rounds into inputs of the replication engine.
#[derive(Debug)]
struct RaftJournal {
    term: u64,
    proposed: Position,
    round: Option<Input>,
}

impl Journal for RaftJournal {
    const IS_REPLICATED: bool = true;

    fn propose(&mut self, group: Group) {
        self.proposed = group.last();
        self.round = Some(Input::Propose {
            term: self.term,
            group: Some(group),
        });
    }

    fn confirm(&mut self) {
        self.round = Some(Input::Propose {
            term: self.term,
            group: None,
        });
    }
}

/// Where a response goes.
#[derive(Clone, Debug)]
pub(super) enum Recipient {
    Client(ConnectionId),
    /// A follower's node ID, and its ID of the forwarded request.
    Follower(i32, u64),
    /// The same for a member of another shard, with its peer address.
    OtherShard(String, u64),
}

/// What waits at the gate.
#[derive(Debug)]
enum Held {
    Response(Recipient, Action),
    Message(LeaderId, ShardMessage),
}

#[derive(Debug)]
pub(super) struct Leader {
    pub(super) term: u64,
    pub(super) node: Node,
    /// Whether the term began with the marker of `cluster recover`.
    is_recovered: bool,
    /// Whether it has applied a complete metadata update that is not committed yet. An incremental one proves nothing: it may have
    /// waited in a socket or at the gate during the whole outage.
    is_copying: bool,
    /// Whether it has committed one, or on the controller, another shard has. [`Self::take_confirmation`] resets it.
    is_confirmed: bool,
    /// How many more of the controller's heartbeats are to be noted in the journal.
    heartbeats_to_note: u8,
    committed: Position,
    /// The journal position at which a loss began to require a higher term.
    outdated_at: Option<Position>,
    progress: Progress,
    reporting: Reporting,
    gate: CommitGate<RaftJournal, (), Held>,
    /// When the last quorum round began.
    proposed_at: Duration,
    streams: Streams,
    held_bytes: usize,
    /// Each forwarded request has its own connection. Their numbers count down, away from the server's.
    forwarded: BTreeMap<ConnectionId, Recipient>,
    last_forwarded: u64,
    /// A forwarded request does not identify its client, so all count as one client's.
    forwarded_lookups: ClientLookups,
}

impl Leader {
    pub(super) fn open(
        mut config: NodeConfig,
        term: u64,
        state: LeaderState,
        clock: Clock,
    ) -> Result<Self, StartError> {
        // An earlier term of this process must not repeat its topic and member IDs.
        config.seed ^= fencepost_storage::Random::new(term).number();
        let is_recovered = state
            .recovered
            .metadata
            .topics
            .values()
            .any(|it| Loss::is_stored_as(&it.name));
        let node = Node::open(
            config,
            clock,
            Box::new(Unwatched),
            (state.journal, state.reader),
            state.recovered,
        )?;
        drop(state.pin);
        if let Some(error) = node.state().store.unreadable_log() {
            return Err(std::io::Error::other(format!(
                "{error}. This node stops so that an intact replica leads; replace it"
            ))
            .into());
        }
        let journal = RaftJournal {
            term,
            proposed: node.recovered(),
            round: None,
        };
        let noted = node.state().controller.notes.get(&Note::Unreported);
        let start = noted.and_then(|text| Unreported::parse(text)?.inherited_by(term));
        let start = start.unwrap_or(node.recovered().0);
        let progress = Progress {
            node: node.state().config.topology.node,
            term,
            elected_at: clock.now.as_millis(),
            start,
            committed: start,
            number: 0,
        };
        Ok(Self {
            term,
            committed: node.recovered(),
            outdated_at: None,
            progress,
            reporting: Reporting::From(Position(0)),
            gate: CommitGate::new(journal, node.recovered()),
            node,
            is_recovered,
            is_copying: false,
            is_confirmed: false,
            heartbeats_to_note: 0,
            proposed_at: clock.elapsed,
            streams: Streams::default(),
            held_bytes: 0,
            forwarded: BTreeMap::new(),
            last_forwarded: u64::MAX,
            forwarded_lookups: ClientLookups::default(),
        })
    }

    pub(super) fn step(&mut self, event: Event, clock: Clock) {
        let outgoing = self.node.handle(event, clock);
        self.hold(outgoing, clock);
    }

    pub(super) fn serve_forwarded(
        &mut self,
        recipient: Recipient,
        mut request: Request,
        clock: Clock,
    ) {
        request.lookup = self.forwarded_lookups.track(&request.frame, clock.elapsed);
        self.last_forwarded -= 1;
        let connection = ConnectionId(self.last_forwarded);
        self.forwarded.insert(connection, recipient);
        self.step(
            Event::Request {
                connection,
                request,
            },
            clock,
        );
    }

    pub(super) fn hold(&mut self, outgoing: Vec<Output>, clock: Clock) {
        let mut finished = Vec::new();
        for Output {
            connection,
            action,
            after,
        } in outgoing
        {
            let follower = self.forwarded.remove(&connection);
            finished.extend(follower.as_ref().map(|_| connection));
            self.held_bytes += size(&action);
            let recipient = follower.unwrap_or(Recipient::Client(connection));
            self.submit(after, Held::Response(recipient, action));
        }
        for connection in finished {
            self.step(Event::Closed { connection }, clock);
        }
    }

    fn submit(&mut self, after: Position, held: Held) {
        let released = self.gate.submit((), after, held);
        assert!(released.is_none(), "a replicated gate holds every response");
    }

    /// `None` until the node has the engine's first status.
    pub(super) fn id(&self) -> Option<LeaderId> {
        let topology = &self.node.state().config.topology;
        topology.lineage().map(|lineage| LeaderId {
            shard: topology.shard(),
            lineage,
            term: self.term,
        })
    }

    pub(super) fn progress(&self) -> Progress {
        self.progress
    }

    /// Keeps this term's start for the next one, as long as no other shard can have compared it with what it knows.
    pub(super) fn withhold_progress(&mut self) {
        let unreported = Unreported {
            term: self.term,
            since: self.progress.start,
        };
        self.node
            .note(Note::Unreported, Some(unreported.to_string()));
        self.reporting = Reporting::Withheld;
    }

    /// Ends [`Self::withhold_progress`].
    pub(super) fn report_progress(&mut self) {
        if self.reporting == Reporting::Withheld {
            self.node.note(Note::Unreported, None);
            self.reporting = Reporting::From(self.node.state().store.position());
        }
    }

    /// Heartbeats pass no gate, so whatever other shards act on comes from the `committed` state.
    pub(super) fn heartbeat(
        &self,
        committed: &State,
        status: &Status,
        brokers: Brokers,
        is_holding: bool,
    ) -> Heartbeat {
        Heartbeat {
            origin: self.node.state().metadata.registry().origin(),
            is_serving: !committed.awaits_metadata() && !is_holding,
            is_recovered: self.is_recovered,
            fenced_below: committed.metadata.registry().fencing().fenced_below,
            members: members(status),
            live: brokers.live.into_iter().collect(),
            former_leaders: brokers.former_leaders.into_iter().collect(),
        }
    }

    /// Handles a packet from another shard's leader.
    pub(super) fn receive(&mut self, from: &ShardSender, packet: Packet, clock: Clock) {
        if self
            .id()
            .is_some_and(|it| self.streams.accept(it, from.lineage, &packet))
        {
            let from = LeaderId {
                shard: from.shard,
                lineage: from.lineage,
                term: packet.term,
            };
            self.is_copying |= packet.messages.iter().any(is_complete_update);
            self.is_confirmed |= packet.messages.iter().any(confirms_metadata);
            let is_update = |message| matches!(message, &ShardMessage::UpdateMetadata(_));
            if packet.messages.iter().any(is_update) {
                // The first may have been sent before the update was committed.
                self.heartbeats_to_note = 2;
            }
            let outgoing = self.node.receive(from, packet.messages, clock);
            self.hold(outgoing, clock);
        }
    }

    /// Handles an admitted heartbeat between the controller and another shard.
    pub(super) fn note_progress(&mut self, from: &ShardSender, progress: Progress) {
        let note = Note::Progress(from.shard);
        let noted = self.node.state().controller.notes.get(&note);
        let is_noted = noted
            .and_then(|text| Progress::from_text(text))
            .is_some_and(|(lineage, noted)| {
                lineage == from.lineage && !progress.supersedes(&noted)
            });
        if !is_noted || self.heartbeats_to_note > 0 {
            self.heartbeats_to_note = self.heartbeats_to_note.saturating_sub(1);
            self.node.note(note, Some(progress.to_text(from.lineage)));
        }
    }

    /// The lineage and progress of other shards, as this shard has last noted them.
    pub(super) fn noted_progress(&self) -> impl Iterator<Item = (ShardId, (Uuid, Progress))> {
        let notes = self.node.state().controller.notes.iter();
        notes.filter_map(|(note, text)| match note {
            Note::Progress(shard) => Some((*shard, Progress::from_text(text)?)),
            Note::Unreported
            | Note::Listeners(_)
            | Note::Restoring
            | Note::Downtime
            | Note::LastBackup
            | Note::ReservedNames
            | Note::DeletedTopics => None,
        })
    }

    /// Passes the node's messages for other shards to the gate, and returns those that may leave. Call it before [`Self::propose`].
    pub(super) fn take_packets(&mut self) -> Vec<Packet> {
        for (to, message) in self.node.take_shard_messages() {
            match message.awaits_commit() {
                true => self.submit(
                    self.node.state().store.position(),
                    Held::Message(to, message),
                ),
                false => self.streams.push(to, message),
            }
        }
        self.streams.take_packets(self.term)
    }

    /// The next quorum round, if one is needed and none is in flight.
    pub(super) fn propose(&mut self, now: Duration) -> Option<Input> {
        let state = self.node.state();
        if state.backups.is_holding(state.timers.clock().elapsed) {
            return None;
        }
        self.gate.propose(|| self.node.take_group());
        self.gate
            .journal()
            .round
            .take()
            .inspect(|_| self.proposed_at = now)
    }

    /// When the round in flight began.
    pub(super) fn waits_since(&self) -> Option<Duration> {
        self.gate.is_in_flight().then_some(self.proposed_at)
    }

    pub(super) fn committed(&mut self) -> Vec<(Recipient, Action)> {
        let position = self.gate.journal().proposed;
        self.committed = position;
        if matches!(self.reporting, Reporting::From(first) if first <= position) {
            self.progress.committed = position.0;
        }
        let mut released = Vec::new();
        for ((), held) in self.gate.commit(position) {
            match held {
                Held::Response(recipient, action) => released.push((recipient, action)),
                Held::Message(to, message) => {
                    self.is_confirmed |=
                        confirms_metadata(&message) && std::mem::take(&mut self.is_copying);
                    self.streams.push(to, message)
                }
            }
        }
        self.held_bytes -= released.iter().map(|(_, it)| size(it)).sum::<usize>();
        released
    }

    /// The update that awaits its commit confirms nothing.
    pub(super) fn distrust_update(&mut self) {
        self.is_copying = false;
    }

    pub(super) fn take_confirmation(&mut self) -> bool {
        std::mem::take(&mut self.is_confirmed)
    }

    /// The higher term that a loss requires, once the next leader is sure to find that loss.
    pub(super) fn required_term(&mut self) -> Option<u64> {
        let state = self.node.state();
        let term = state.replicas.topics.required_term()?;
        let position = *self.outdated_at.get_or_insert(state.store.position());
        (position <= self.committed).then_some(term)
    }

    pub(super) fn is_idle(&self) -> bool {
        !self.gate.is_in_flight()
    }

    pub(super) fn limit_fetches(&mut self, max_bytes: usize) {
        self.node
            .limit_fetches(max_bytes.saturating_sub(self.held_bytes));
    }
}

fn is_complete_update(message: &ShardMessage) -> bool {
    matches!(message, ShardMessage::UpdateMetadata(update) if update.is_complete)
}

fn confirms_metadata(message: &ShardMessage) -> bool {
    matches!(message, ShardMessage::UpdateMetadataResponse(..))
}

fn size(action: &Action) -> usize {
    match action {
        Action::Send(frame) => frame.len(),
        Action::Nothing | Action::Close => 0,
    }
}
