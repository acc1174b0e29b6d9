//! The model and the broker, side by side on one path.

use std::collections::{BTreeMap, VecDeque};

use fencepost_broker::node::{ConnectionId, NodeConfig, Position};
use fencepost_lockstep::map;
use fencepost_spec::journal::{Action, Fsync, Node, Record, State};
use fencepost_spec::message::Message;
use fencepost_spec::types::ProducerId;
use fencepost_spec::world;
use fencepost_storage::replica::LeaderState;
use fencepost_storage::{self as storage, Disk, Group, Options, SimDisk};

use super::broker::{Broker, START, text};
use super::client::{self, Client, TRANSACTION_TIMEOUT, same};
use super::walk::Walk;

/// What one step appended.
struct Append {
    /// The number of the model's records. Zero if only the broker appended, as when it prefetches producer IDs.
    records: u8,
    last: Position,
    unwritten: Option<Group>,
}

/// A response that the model's client has not received.
struct Undelivered {
    response: Message,
    connection: ConnectionId,
    producer_id: Option<(ProducerId, i64)>,
}

pub(super) struct Path<'a> {
    model: &'a Node,
    state: State,
    disk: SimDisk,
    options: Options,
    config: NodeConfig,
    broker: Broker,
    client: Client,
    /// The appends that the model takes for unsynced, oldest first.
    unsynced: VecDeque<Append>,
    undelivered: Vec<Undelivered>,
    /// The last Fetch of each consumer.
    fetches: BTreeMap<usize, ConnectionId>,
}

impl<'a> Path<'a> {
    /// On a single node, unless `leader` is given.
    pub(super) fn new(
        model: &'a Node,
        seed: u64,
        leader: Option<LeaderState>,
    ) -> Result<Self, String> {
        let (state, disk) = (model.initial(), SimDisk::new(seed));
        let options = Options {
            fsync: match model.scenario.fsync {
                Fsync::Group => storage::Fsync::Group,
                Fsync::Never => storage::Fsync::Never,
            },
            journal_file_bytes: 128 << 10,
            ..Options::default()
        };
        let mut config = NodeConfig::new(
            ("broker".to_owned(), 9092),
            map::cluster_version(state.world.version),
        );
        config.coordinator.transaction_log_partitions = 1;
        config.coordinator.offsets_partitions = 1;
        config.group.initial_rebalance_delay_ms = 0;
        config.producer_id_block = model.scenario.producer_ids.into();
        let mut broker = match leader {
            Some(state) => Broker::lead(state, config.clone(), START)?,
            None => Broker::start(&disk, options, config.clone(), START)?,
        };
        let mut client = Client::default();
        client::create_topic(&mut broker, model.scenario.actors.partitions)?;
        client.rebalance(&mut broker, &state.world)?;
        let setup = broker
            .node
            .take_group()
            .ok_or("CreateTopics appended nothing")?;
        broker.commit(setup)?;
        Ok(Self {
            model,
            state,
            disk,
            options,
            config,
            broker,
            client,
            unsynced: VecDeque::new(),
            undelivered: Vec::new(),
            fetches: BTreeMap::new(),
        })
    }

    /// Whether a group ends after this many of the model's unsynced records.
    pub(super) fn is_boundary(&self, records: u8) -> bool {
        records == 0 || self.ends().any(|end| end == records)
    }

    /// The number of the model's unsynced records up to the end of each append.
    fn ends(&self) -> impl Iterator<Item = u8> {
        self.unsynced.iter().scan(0, |end, append| {
            *end += append.records;
            Some(*end)
        })
    }

    /// As [`Self::take`], for a step that the cluster model has taken. A quorum round follows if nothing is uncommitted.
    pub(super) fn take_replicated(&mut self, action: Action, next: State) -> Result<(), String> {
        let before = std::mem::replace(&mut self.state, next);
        self.follow(action, before)?;
        if self.state.journal.unflushed.is_empty() {
            self.take_uncommitted(0)
                .into_iter()
                .try_for_each(|it| self.broker.commit(it))?;
            self.broker.commit(None)?;
        }
        Ok(())
    }

    /// Removes the unsynced groups, and returns them except for those with the model's last `lost` records.
    pub(super) fn take_uncommitted(&mut self, lost: u8) -> Vec<Group> {
        let kept = self.ends().last().unwrap_or(0) - lost;
        let count = self.ends().take_while(|end| *end <= kept).count();
        self.unsynced
            .drain(..)
            .take(count)
            .filter_map(|it| it.unwritten)
            .collect()
    }

    /// The groups that the leader has committed since the last call.
    pub(super) fn take_committed(&mut self) -> Vec<Group> {
        self.broker.take_committed()
    }

    /// Continues on a new leader, and returns the old one. Responses that it has released may still arrive.
    pub(super) fn fail_over(&mut self, leader: LeaderState, next: State) -> Result<Broker, String> {
        self.config.seed += 1;
        let new = Broker::lead(leader, self.config.clone(), self.broker.clock)?;
        let old = std::mem::replace(&mut self.broker, new);
        (self.broker.connection, self.broker.released) = (old.connection, old.released.clone());
        self.undelivered.retain(|it| {
            old.released.contains(&it.connection) && next.world.network.contains(&it.response)
        });
        self.fetches.clear();
        self.take_replicated(Action::Flush(0), next).map(|()| old)
    }

    /// A deposed leader completes no quorum round, so it must hold even a response that appends nothing.
    pub(super) fn send_to_deposed(
        &mut self,
        deposed: &mut Broker,
        request: &Message,
        next: State,
    ) -> Result<(), String> {
        self.client.send(deposed, request)?;
        self.undelivered
            .retain(|it| next.world.network.contains(&it.response));
        self.state = next;
        same(
            "the deposed leader responds",
            false,
            deposed.released.contains(&deposed.connection),
        )
    }

    /// Takes the model's last action on the broker.
    fn follow(&mut self, action: Action, before: State) -> Result<(), String> {
        match action {
            Action::Step(world::Action::Deliver { message, .. }) if message.is_from_producer() => {
                self.request(&message, &before)?
            }
            Action::Step(world::Action::Deliver { message, .. }) => return self.deliver(&message),
            Action::Step(world::Action::Timeout(..)) => {
                drop(self.broker.pass(2 * TRANSACTION_TIMEOUT))
            }
            Action::Step(world::Action::CompleteRebalance(_)) => {
                self.client.rebalance(&mut self.broker, &self.state.world)?
            }
            Action::Fetch(reader) => self.fetch(reader.into())?,
            Action::Step(_)
            | Action::ReserveProducerIds
            | Action::Write(_)
            | Action::Flush(_)
            | Action::CutPower
            | Action::Kill(_) => {}
        }
        self.follow_journal()?;
        if matches!(action, Action::Flush(_)) && self.model.scenario.fsync == Fsync::Never {
            self.write_back().map_err(text)?;
        }
        self.compare_gate()?;
        let (old, new) = (&before.world, &self.state.world);
        if (&old.log, &old.partitions) != (&new.log, &new.partitions) {
            client::compare(&mut self.broker, new, self.model.scenario.actors.partitions)?;
        }
        Ok(())
    }

    /// Returns the previous state.
    fn step_model(&mut self, action: Action) -> Result<State, String> {
        let next = self
            .model
            .take(&self.state, &action)
            .ok_or("the action is not enabled")?;
        Ok(std::mem::replace(&mut self.state, next))
    }

    /// Returns how many of the model's unsynced records the broker recovered.
    fn restart(&mut self) -> Result<u8, String> {
        self.config.seed += 1;
        self.broker = Broker::start(
            &self.disk,
            self.options,
            self.config.clone(),
            self.broker.clock,
        )?;
        self.undelivered.clear();
        self.fetches.clear();
        let recovered = self.broker.node.recovered();
        let survivors = self.unsynced.drain(..).filter(|it| it.last <= recovered);
        Ok(survivors.map(|it| it.records).sum())
    }

    fn request(&mut self, request: &Message, before: &State) -> Result<(), String> {
        let copies = |state: &State, message| {
            state
                .world
                .network
                .iter()
                .filter(|it| **it == message)
                .count()
        };
        let mut network = self.state.world.network.iter().copied();
        let response = network
            .find(|it| copies(&self.state, *it) > copies(before, *it))
            .ok_or("the model does not respond")?;
        let producer_id = self.client.exchange(&mut self.broker, request, &response)?;
        self.undelivered.push(Undelivered {
            response,
            connection: self.broker.connection,
            producer_id,
        });
        Ok(())
    }

    fn deliver(&mut self, response: &Message) -> Result<(), String> {
        let at = self
            .undelivered
            .iter()
            .position(|it| it.response == *response);
        let delivered = self
            .undelivered
            .remove(at.ok_or("the broker has no such response")?);
        // The model cannot schedule an append that only the broker makes, so that is written when a response needs it.
        while !self.broker.released.contains(&delivered.connection) {
            let next = self.unsynced.iter_mut().find(|it| it.unwritten.is_some());
            let group = next
                .filter(|it| it.records == 0)
                .and_then(|it| it.unwritten.take());
            self.broker.commit(
                group.ok_or("the commit gate holds a response that the model has released")?,
            )?;
        }
        delivered
            .producer_id
            .map_or(Ok(()), |it| self.client.adopt(it))
    }

    fn fetch(&mut self, index: usize) -> Result<(), String> {
        let reader = &self.state.world.readers[index];
        let expected =
            self.state.journal.fetches[index].map_or(reader.position, |(position, _)| position);
        let (_, position) = client::fetch(&mut self.broker, reader.partition, reader.isolation)?;
        self.fetches.insert(index, self.broker.connection);
        same("position after Fetch", expected.0.into(), position)
    }

    /// Closes the step's group, and writes the groups that the model has written or synced.
    fn follow_journal(&mut self) -> Result<(), String> {
        let (unflushed, known) = (
            self.state.journal.unflushed.len() as u8,
            self.ends().last().unwrap_or(0),
        );
        if let Some(group) = self.broker.node.take_group() {
            self.unsynced.push_back(Append {
                records: unflushed.saturating_sub(known),
                last: group.last(),
                unwritten: Some(group),
            });
        }
        let mut synced = known.saturating_sub(unflushed);
        self.write(synced + self.state.journal.trusted)?;
        while synced > 0
            && let Some(append) = self.unsynced.pop_front()
        {
            synced -= append.records;
        }
        Ok(())
    }

    /// Writes the groups of the model's first `records` unsynced records.
    fn write(&mut self, records: u8) -> Result<(), String> {
        let count = self.ends().take_while(|end| *end < records).count() + usize::from(records > 0);
        let mut groups = self
            .unsynced
            .iter_mut()
            .take(count)
            .filter_map(|it| it.unwritten.take());
        groups.try_for_each(|group| self.broker.commit(group))
    }

    /// With `fsync=never` it is the kernel that syncs the journal.
    fn write_back(&self) -> std::io::Result<()> {
        let files = self.disk.files();
        let mut journal = files
            .iter()
            .filter(|(path, _)| path.starts_with("journal/"));
        journal.try_for_each(|(path, _)| self.disk.open(path)?.sync())
    }

    /// The gate must hold every response that the model holds.
    fn compare_gate(&self) -> Result<(), String> {
        let journal = &self.state.journal;
        let is_held = |connection| !self.broker.released.contains(connection);
        for response in journal.waiting.iter().map(|it| it.answer) {
            let held = self
                .undelivered
                .iter()
                .filter(|it| it.response == response && is_held(&it.connection));
            if held.count()
                < journal
                    .waiting
                    .iter()
                    .filter(|it| it.answer == response)
                    .count()
            {
                return Err(format!(
                    "the commit gate released {response:?} before its records were durable"
                ));
            }
        }
        match self
            .fetches
            .iter()
            .all(|(reader, it)| journal.fetches[*reader].is_none() || is_held(it))
        {
            true => Ok(()),
            false => Err(
                "the commit gate released a Fetch response before its records were durable"
                    .to_owned(),
            ),
        }
    }
}

impl Walk for Path<'_> {
    type State = State;
    type Action = Action;

    fn is_crash(action: &Action) -> bool {
        matches!(action, Action::CutPower | Action::Kill(_))
    }

    fn state(&self) -> &State {
        &self.state
    }

    fn enabled(&self) -> Vec<Action> {
        let journal = &self.state.journal;
        let actions = self
            .model
            .enabled(&self.state)
            .into_iter()
            .map(|(action, _)| action);
        let is_possible = |action: &Action| match *action {
            // The broker has recorded this block earlier, so there is no write for a crash to interrupt.
            _ if journal.unflushed.contains(&Record::ProducerIds) => {
                *action == Action::Flush(journal.unflushed.len() as u8)
            }
            Action::Write(records) => self.is_boundary(journal.trusted + records),
            Action::Flush(records) | Action::Kill(records) => {
                records >= journal.trusted && self.is_boundary(records)
            }
            Action::Step(_) | Action::Fetch(_) | Action::ReserveProducerIds | Action::CutPower => {
                true
            }
        };
        actions.filter(is_possible).collect()
    }

    fn take(&mut self, action: Action) -> Result<(), String> {
        if let Action::Kill(written) = action {
            self.write(written)?;
            self.disk.kill();
            self.restart()?;
        } else if action == Action::CutPower {
            self.disk.lose_power();
            // The disk chooses how much of the page cache survives. To the model that is an fsync just before.
            let survived = self.restart()?;
            self.step_model(Action::Flush(survived))?;
        }
        let before = self.step_model(action)?;
        self.follow(action, before)
    }
}
