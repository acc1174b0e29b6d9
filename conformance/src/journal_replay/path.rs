//! A serving broker beside the journal model: requests, responses, and the journal entry of each of the model's records.

use fencepost_spec::system;
use std::collections::{BTreeMap, VecDeque};

use fencepost_broker::node::{ConnectionId, NodeConfig, Position};
use fencepost_lockstep::map;
use fencepost_spec::message::Message;
use fencepost_spec::types::ProducerId;
use fencepost_spec_models::journal::{Action, Node, Record, State};
use serde::Serialize;

use super::broker::{Broker, Kind, text};
use super::call::Server;
use super::client::{self, Client, TRANSACTION_TIMEOUT, same};
use super::compare;
use super::settings::{LogLayout, node_config};

/// A broker that follows one path of a model.
pub(super) trait Replayer {
    type State;
    type Action;

    fn is_crash(action: &Self::Action) -> bool;

    /// Takes the model's action, and compares the responses.
    fn take(&mut self, action: Self::Action, step: Step<'_, Self::State>) -> Result<(), String>;

    /// What the last step has left uncompared.
    fn take_exclusion(&mut self) -> Option<Exclusion> {
        None
    }
}

/// An aspect of some transitions that is not compared. The rest of each is, and its path continues.
#[derive(Clone, Copy, Debug, Serialize)]
#[non_exhaustive]
pub struct Exclusion {
    /// Its name.
    pub name: &'static str,
    /// What is not compared, and why.
    pub reason: &'static str,
    /// The distinct transitions that it applied to.
    pub transitions: usize,
}

impl Exclusion {
    pub(super) const fn new(name: &'static str, reason: &'static str) -> Self {
        Self {
            name,
            reason,
            transitions: 1,
        }
    }
}

/// A transition of the model.
pub(super) struct Step<'a, S> {
    pub before: &'a S,
    pub after: &'a S,
    /// No earlier path has taken it, so the states after it must be compared too.
    pub is_new: bool,
}

impl<'a, S> Step<'a, S> {
    pub(super) fn new(before: &'a S, after: &'a S, is_new: bool) -> Self {
        Self {
            before,
            after,
            is_new,
        }
    }
}

/// A response that the model's client has not received.
struct Undelivered {
    response: Message,
    connection: ConnectionId,
    producer_id: Option<(ProducerId, i64)>,
}

pub(super) struct Path<'a> {
    /// The model in which every request has a response.
    model: &'a Node,
    pub broker: Broker,
    client: Client,
    /// For each of the model's unflushed records, the position of the broker's entry.
    positions: VecDeque<Position>,
    /// The entry of the last record that the model has flushed.
    pub flushed: Position,
    /// The uncommitted entries that the model has no record for.
    unmodelled: Vec<Position>,
    undelivered: Vec<Undelivered>,
    /// The last Fetch of each consumer.
    fetches: BTreeMap<usize, ConnectionId>,
}

/// The settings of a broker that runs this model.
pub(super) fn config(model: &Node, layout: LogLayout, seed: u64) -> NodeConfig {
    let version = map::cluster_version(model.rules.protocol.transaction_version);
    let mut config = node_config(version, layout, seed);
    config.producer_id_block = model.scenario.producer_ids.into();
    config
}

impl<'a> Path<'a> {
    /// Brings an empty broker to the model's initial state.
    pub(super) fn new(model: &'a Node, mut broker: Broker) -> Result<Self, String> {
        let mut client = Client::default();
        client::create_topic(&mut broker, &model.scenario.actors)?;
        client.rebalance(&mut broker, &model.initial().world)?;
        let (flushed, _) = *broker.appended.last().ok_or("nothing was appended")?;
        broker.appended.clear();
        broker.log.commit_through(flushed).map_err(text)?;
        Ok(Self {
            model,
            broker,
            client,
            positions: VecDeque::new(),
            flushed,
            unmodelled: Vec::new(),
            undelivered: Vec::new(),
            fetches: BTreeMap::new(),
        })
    }

    /// The entry of the last of the model's first `records` unflushed records.
    pub(super) fn position(&self, records: u8) -> Position {
        let last = usize::from(records).checked_sub(1);
        last.map_or(self.flushed, |it| self.positions[it])
    }

    /// Takes the action of a client, or of the journal, on the broker.
    pub(super) fn take(&mut self, action: Action, step: Step<'_, State>) -> Result<(), String> {
        let Step { before, after, .. } = step;
        match action {
            Action::Step(delivery @ system::Action::Deliver { message, .. }) => {
                match message.is_from_producer() {
                    true => self.request(&message, delivery, &step)?,
                    false => self.deliver(&message)?,
                }
            }
            Action::Step(system::Action::Timeout(..)) => self.broker.pass(2 * TRANSACTION_TIMEOUT),
            Action::Step(system::Action::CompleteRebalance(_)) => {
                self.client.rebalance(&mut self.broker, &after.world)?;
            }
            Action::Fetch(reader) => self.fetch(reader.into(), after)?,
            Action::Step(_)
            | Action::ReserveProducerIds
            | Action::Write(_)
            | Action::Flush(_)
            | Action::CutPower
            | Action::Kill(_) => {}
        }
        let has_appended = !self.broker.appended.is_empty();
        self.follow_journal(after)?;
        let (old, new) = (&before.world, &after.world);
        let has_changed =
            has_appended || (&old.log, &old.partitions) != (&new.log, &new.partitions);
        if step.is_new && has_changed {
            compare::states(&mut self.broker, new, self.model.scenario.actors.partitions)?;
        }
        Ok(())
    }

    /// Continues on a restarted broker or a new leader, and returns the old one. Responses that it has released may still arrive.
    pub(super) fn replace(&mut self, new: Broker, step: Step<'_, State>) -> Result<Broker, String> {
        let old = std::mem::replace(&mut self.broker, new);
        self.broker.connection = old.connection;
        self.broker.log.released.clone_from(&old.log.released);
        self.undelivered.retain(|it| !old.holds(it.connection));
        self.flushed = self.broker.node.recovered();
        self.positions.clear();
        self.unmodelled.clear();
        self.fetches.clear();
        self.follow_journal(step.after)?;
        // An earlier path may have taken this transition, but with another layout of the logs.
        let partitions = self.model.scenario.actors.partitions;
        compare::states(&mut self.broker, &step.after.world, partitions)?;
        Ok(old)
    }

    /// A deposed leader completes no quorum round, so it must hold even a response that appends nothing.
    pub(super) fn send_to_deposed(
        &mut self,
        deposed: &mut Broker,
        request: &Message,
        after: &State,
    ) -> Result<(), String> {
        self.client.send(deposed, request)?;
        self.drop_lost_responses(after);
        let responds = !deposed.holds(deposed.connection);
        same("the deposed leader responds", false, responds)
    }

    /// Commits the oldest entry if the model has no record for it, and so cannot schedule it. Returns whether it did.
    pub(super) fn commit_unmodelled(&mut self) -> Result<bool, String> {
        let next = self.broker.log.next();
        let Some(next) = next.filter(|it| self.unmodelled.contains(it)) else {
            return Ok(false);
        };
        self.broker.log.commit_through(next).map_err(text)?;
        Ok(true)
    }

    fn request(
        &mut self,
        request: &Message,
        delivery: system::Action,
        Step { before, after, .. }: &Step<'_, State>,
    ) -> Result<(), String> {
        let sent = new_response(before, after);
        let response = sent.or_else(|| {
            let responded = self.model.take(before, &Action::Step(delivery))?;
            new_response(before, &responded)
        });
        let response = response.ok_or("the model does not respond")?;
        let producer_id = self
            .client
            .send(&mut self.broker, request)?
            .compare(&response)?;
        let connection = self.broker.connection;
        if sent.is_some() {
            self.undelivered.push(Undelivered {
                response,
                connection,
                producer_id,
            });
        } else if !self.broker.holds(connection) && awaits_entry(after, u8::MAX) {
            return Err(released_early(&response));
        }
        Ok(())
    }

    fn deliver(&mut self, response: &Message) -> Result<(), String> {
        let mut undelivered = self.undelivered.iter();
        let at = undelivered.position(|it| it.response == *response);
        let at = at.ok_or("the broker has no such response")?;
        let delivered = self.undelivered.remove(at);
        while self.broker.holds(delivered.connection) {
            if !self.commit_unmodelled()? {
                return Err("the commit gate holds a response that the model has released".into());
            }
        }
        let producer_id = delivered.producer_id;
        producer_id.map_or(Ok(()), |it| self.client.adopt(it))
    }

    fn fetch(&mut self, index: usize, after: &State) -> Result<(), String> {
        let reader = &after.world.consumers[index];
        let expected = after.journal.fetches[index].map_or(reader.position, |(it, _)| it);
        let fetched = compare::fetch(reader.partition, reader.isolation, |versions, request| {
            self.broker.call(versions, request)
        })?;
        self.fetches.insert(index, self.broker.connection);
        same("position after Fetch", expected.0.into(), fetched.position)
    }

    /// Matches new entries with new records, commits those that the model has written, and checks the gate.
    fn follow_journal(&mut self, after: &State) -> Result<(), String> {
        let journal = &after.journal;
        let appended = std::mem::take(&mut self.broker.appended);
        while self.positions.len() > journal.unflushed.len() {
            self.flushed = self.positions.pop_front().unwrap_or(self.flushed);
        }
        if journal.unflushed.is_empty() {
            // Once no failure remains, the model flushes records in the step that appends them.
            let last = appended.iter().rfind(|(_, kind)| *kind != Kind::Metadata);
            self.flushed = last.map_or(self.flushed, |(position, _)| *position);
            self.unmodelled.extend(appended.iter().map(|it| it.0));
        } else {
            self.match_entries(&journal.unflushed[self.positions.len()..], appended)?;
        }
        let written = self.position(journal.trusted);
        self.broker.log.commit_through(written).map_err(text)?;
        self.drop_lost_responses(after);
        self.compare_gate(after)
    }

    /// The entries must be in the order of the records. Only those that change nothing in the model may lack one.
    fn match_entries(
        &mut self,
        records: &[Record],
        entries: Vec<(Position, Kind)>,
    ) -> Result<(), String> {
        let differs = || format!("journal: the model appends {records:?}, the broker {entries:?}");
        let mut unmatched = entries.iter().copied();
        let mut skipped = Vec::new();
        for record in records {
            let kind = match *record {
                Record::Partition(it) if it.0 < self.model.scenario.actors.partitions => {
                    Kind::Data(it.0.into())
                }
                Record::Partition(_) => Kind::Offsets,
                Record::Transaction(..) => Kind::Transaction,
                Record::Membership(_) => Kind::Membership,
                Record::ProducerIds => {
                    let previous = self.position(self.positions.len() as u8);
                    self.positions.push_back(previous);
                    continue;
                }
            };
            let entry = loop {
                match unmatched.next().ok_or_else(differs)? {
                    entry if entry.1 == kind => break entry,
                    entry => skipped.push(entry),
                }
            };
            self.positions.push_back(entry.0);
        }
        for (position, kind) in skipped.into_iter().chain(unmatched) {
            match kind {
                Kind::Data(_) | Kind::Offsets => return Err(differs()),
                // A retried InitProducerId writes the same value again.
                Kind::Transaction | Kind::Membership | Kind::Metadata => {
                    self.unmodelled.push(position);
                }
            }
        }
        Ok(())
    }

    fn drop_lost_responses(&mut self, after: &State) {
        let network = &after.world.network;
        self.undelivered.retain(|it| network.contains(&it.response));
    }

    /// The gate must hold every response that the model holds.
    fn compare_gate(&self, after: &State) -> Result<(), String> {
        let journal = &after.journal;
        let waiting = || {
            let waiting = journal.waiting.iter();
            waiting.filter_map(|it| awaits_entry(after, it.after).then_some(it.answer))
        };
        for response in waiting() {
            let copies = self.undelivered.iter().filter(|it| it.response == response);
            let held = copies.filter(|it| self.broker.holds(it.connection));
            if held.count() < waiting().filter(|it| *it == response).count() {
                return Err(released_early(&response));
            }
        }
        for (reader, connection) in &self.fetches {
            if journal.fetches[*reader].is_some() && !self.broker.holds(*connection) {
                return Err(released_early(&format_args!("a Fetch response")));
            }
        }
        Ok(())
    }
}

/// Whether one of the first `records` unflushed records is unwritten. The broker has recorded each block of producer IDs earlier.
fn awaits_entry(state: &State, records: u8) -> bool {
    let awaited = state.journal.unflushed.iter().take(records.into());
    let mut unwritten = awaited.skip(state.journal.trusted.into());
    unwritten.any(|it| *it != Record::ProducerIds)
}

fn new_response(before: &State, after: &State) -> Option<Message> {
    let copies = |state: &State, message| {
        let network = state.world.network.iter();
        network.filter(|it| **it == message).count()
    };
    let mut network = after.world.network.iter().copied();
    network.find(|it| it.is_response_to_producer() && copies(after, *it) > copies(before, *it))
}

fn released_early(response: &impl std::fmt::Debug) -> String {
    format!("the commit gate released {response:?} before its records were durable")
}
