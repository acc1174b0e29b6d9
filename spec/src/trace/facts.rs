//! A state in Kafka's terms, as a list of facts: actor, field, value. One list displays a state, and the difference
//! between two shows what a step changed.

use super::line::in_flight;
use crate::actors::consumer::{Consumer, FetchStage};
use crate::actors::coordinator::{
    Coordinator, Pending, Slot, Stage, TransactionLog, TransactionMetadata,
};
use crate::actors::group::Group;
use crate::actors::manager::Manager;
use crate::actors::partition::{Partition, Record, RecordKind};
use crate::actors::producer::{Outcome, Producer};
use crate::protocol::short_list::ShortList;
use crate::system::Actors;
use std::fmt::{self, Display};

/// One field of a state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fact {
    /// An actor's name as in a trace, or `network` for messages in flight.
    pub actor: String,
    /// The field's name.
    pub field: String,
    /// Its value.
    pub value: String,
}

impl Display for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} = {}", self.actor, self.field, self.value)
    }
}

/// How the name of a fault's remaining budget begins.
pub(crate) const FAULTS_LEFT: &str = "faults left";

/// Every fact of `state`, in a fixed order.
pub fn facts(state: &Actors) -> Vec<Fact> {
    fact_list(state).facts
}

/// As [`facts`], for a model that adds facts of its own.
pub fn fact_list(state: &Actors) -> FactList {
    let mut list = FactList::default();
    for producer in &state.producers {
        list.producer(producer);
    }
    for coordinator in &state.coordinators {
        list.coordinator(coordinator);
    }
    list.log(&state.log);
    for partition in &state.partitions {
        list.partition(partition);
    }
    if let Some(group) = &state.group {
        list.group(group);
    }
    for (i, consumer) in state.consumers.iter().enumerate() {
        list.consumer(i, consumer);
    }
    list.manager(&state.manager);
    list.add("cluster", "transaction.version", state.version);
    for (fault, left) in state
        .budgets
        .faults()
        .filter(|(fault, _)| !fault.is_variation())
    {
        list.add("cluster", format!("{FAULTS_LEFT}: {}", fault.name()), left);
    }
    list.network(state);
    list
}

/// Collects the facts of actors.
#[derive(Default)]
pub struct FactList {
    /// The facts so far.
    pub facts: Vec<Fact>,
}

impl FactList {
    /// Adds a fact. Facts with the same name are merged, because a step's changes are matched by name.
    pub fn add(&mut self, actor: impl Display, field: impl Display, value: impl Display) {
        self.merge(&actor, &field, &value);
    }

    fn merge(&mut self, actor: &dyn Display, field: &dyn Display, value: &dyn Display) {
        let fact = Fact {
            actor: actor.to_string(),
            field: field.to_string(),
            value: value.to_string(),
        };
        let same = |it: &&mut Fact| it.actor == fact.actor && it.field == fact.field;
        match self.facts.iter_mut().find(same) {
            Some(known) => known.value = format!("{}, {}", known.value, fact.value),
            None => self.facts.push(fact),
        }
    }

    pub(crate) fn some(
        &mut self,
        actor: impl Display,
        field: impl Display,
        value: Option<impl Display>,
    ) {
        if let Some(value) = value {
            self.add(actor, field, value);
        }
    }

    pub(crate) fn producer(&mut self, p: &Producer) {
        let name = p.index;
        self.add(name, "phase", format!("{:?}", p.phase));
        self.some(name, "ID/epoch", p.identity);
        for (txn, outcome) in p.outcome.into_iter().enumerate() {
            if outcome != Outcome::Open {
                self.add(
                    name,
                    format!("transaction {name}{txn}"),
                    outcome_text(outcome),
                );
            }
        }
        if p.takeover != Outcome::Open {
            self.add(name, "transaction taken over", outcome_text(p.takeover));
        }
        self.some(name, "waits for", p.request.map(super::request_word));
        for batch in &p.in_flight {
            self.add(
                name,
                format!(
                    "batch in flight to p{} sequence {}",
                    batch.partition.0, batch.sequence.0
                ),
                batch.identity,
            );
        }
        if p.needs_bump {
            self.add(name, "must bump its epoch", true);
        }
    }

    pub(crate) fn coordinator(&mut self, c: &Coordinator) {
        let name = format!("coordinator/{}", c.broker.0);
        self.add(&name, "role", format!("{:?}", c.role));
        self.add(&name, "coordinator_epoch", c.epoch.0);
        if c.clock_back {
            self.add(&name, "clock", "behind");
        }
        for (id, slot) in c.slots.iter().enumerate() {
            self.slot(&name, id, slot);
        }
    }

    fn slot(&mut self, name: &str, id: usize, slot: &Slot) {
        if let Some(metadata) = &slot.metadata {
            self.metadata(name, &format!("id {id}"), metadata);
        }
        self.some(
            name,
            format!("id {id} pending"),
            slot.pending.map(|p| pending(&p)),
        );
        if slot.has_failed_epoch_fence {
            self.add(name, format!("id {id} failed epoch fence"), true);
        }
    }

    fn metadata(&mut self, name: &str, prefix: &str, m: &TransactionMetadata) {
        self.add(name, format!("{prefix} state"), format!("{:?}", m.state));
        self.add(
            name,
            format!("{prefix} ProducerId/ProducerEpoch"),
            m.identity(),
        );
        self.some(
            name,
            format!("{prefix} NextProducerId/NextProducerEpoch"),
            m.next,
        );
        // Until the producer ID is rotated, these only repeat the previous producer ID and epoch.
        if m.prev_producer_id != m.producer_id {
            let epoch = m
                .last_producer_epoch
                .map_or_else(|| "none".to_owned(), |it| it.0.to_string());
            let field = format!("{prefix} PrevProducerId/LastProducerEpoch");
            self.add(name, field, format!("{}/{epoch}", m.prev_producer_id.0));
        }
        if !m.partitions.is_empty() {
            self.add(name, format!("{prefix} partitions"), m.partitions);
        }
    }

    pub(crate) fn log(&mut self, log: &TransactionLog) {
        self.add("log", "leader", format!("coordinator/{}", log.leader.0));
        self.add("log", "leader_epoch", log.epoch.0);
        for (id, record) in log.committed.iter().enumerate() {
            if let Some(record) = record {
                self.metadata("log", &format!("id {id}"), record);
            }
        }
        // Keyed by transactional ID: with indices, each record would appear to change into its successor.
        for record in &log.appended {
            let state = record.value.map(|m| format!("{:?}", m.state));
            let field = format!("id {} not replicated", record.transactional_id.0);
            let tombstone = || "tombstone".to_owned();
            self.add("log", field, state.unwrap_or_else(tombstone));
        }
    }

    pub(crate) fn partition(&mut self, p: &Partition) {
        let name = format!("p{}", p.index.0);
        for record in &p.log {
            self.add(&name, format!("offset {}", record.offset.0), text(record));
        }
        self.add(&name, "high_watermark", p.high_watermark.0);
        // Without its producer state a leader would treat every transaction as decided, so it serves no requests.
        let stable = match p.recovering {
            true => "not known before it has recovered".to_owned(),
            false => p.last_stable_offset().0.to_string(),
        };
        self.add(&name, "last_stable_offset", stable);
        for entry in &p.producers {
            let open = entry
                .open
                .map_or_else(String::new, |o| format!(", open from offset {}", o.0));
            self.add(
                &name,
                format!("producer {}", entry.producer_id.0),
                format!("epoch {}{open}", entry.epoch.0),
            );
        }
        for aborted in &p.aborted {
            self.add(
                &name,
                format!("aborted transaction from offset {}", aborted.first.0),
                format!(
                    "of producer {}, to offset {}",
                    aborted.producer_id.0, aborted.last.0
                ),
            );
        }
        for parked in &p.parked {
            let (identity, sequence) = (parked.request.identity(), parked.request.sequence().0);
            let guard = if parked.guard_stands {
                "guard valid"
            } else {
                "guard cleared"
            };
            self.add(
                &name,
                format!("awaiting verification: {identity}/{sequence}"),
                guard,
            );
        }
        if p.deleted {
            self.add(&name, "topic", "deleted");
        }
        if p.recovering {
            self.add(&name, "recovering", true);
        }
        self.some(
            &name,
            "snapshot at",
            p.snapshot.as_ref().map(|s| s.offset.0),
        );
    }

    pub(crate) fn group(&mut self, g: &Group) {
        self.add("group", "state", format!("{:?}", g.state));
        self.add("group", "generation", g.generation.0);
        self.add("group", "member", g.member);
        self.add("group", "committed offset", g.committed.0);
        for staged in g.staged.iter().filter(|it| !it.is_tombstone()) {
            let kind = if staged.decided { "decided" } else { "pending" };
            self.add(
                "group",
                format!("{kind} offset of {}", staged.identity),
                staged.offset.0,
            );
        }
        for marker in &g.unapplied {
            self.add(
                "group",
                format!("marker not applied: {}", marker.identity),
                marker.result,
            );
        }
    }

    /// Several transactions' values are listed in the order of the producers and their scripts.
    pub(crate) fn manager(&mut self, manager: &Manager) {
        for (_, record) in manager.prepared() {
            self.add("manager", "prepared", record.identity);
            self.some("manager", "decision", record.decision);
        }
    }

    pub(crate) fn consumer(&mut self, i: usize, r: &Consumer) {
        let name = format!("reader/{i}");
        let stage = match r.fetch.map(|fetch| fetch.stage) {
            None => "idle".to_owned(),
            Some(FetchStage::Unbounded) => "delayed".to_owned(),
            Some(FetchStage::Bounded(bound)) => format!("bounded at offset {}", bound.upper.0),
            Some(FetchStage::HasData(end)) => format!("read up to offset {}", end.0),
        };
        self.add(&name, "fetch", stage);
        self.some(&name, "position", r.is_assigned.then_some(r.position.0));
        for producer_id in &r.filter.aborting {
            self.add(&name, "drops records of producer ID", producer_id.0);
        }
    }

    /// Messages in flight, each with its number of copies.
    fn network(&mut self, state: &Actors) {
        let mut lines: Vec<String> = state
            .network
            .iter()
            .map(|message| in_flight(message).as_message())
            .collect();
        lines.sort_short();
        for same in lines.chunk_by(|a, b| a == b) {
            self.add("network", &same[0], same.len());
        }
    }
}

fn pending(pending: &Pending) -> String {
    let to = pending
        .to
        .map_or_else(|| "a tombstone".to_owned(), |m| format!("{:?}", m.state));
    match pending.stage {
        Stage::Appending(_) => format!("appending {to}"),
        Stage::WritingMarkers { queued, awaiting } => {
            format!("writing markers: queued {queued}, awaited {awaiting}")
        }
        Stage::Abandoned => format!("{to} abandoned until a fail-over"),
    }
}

fn outcome_text(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Open => "open",
        Outcome::CommitRequested => "commit requested",
        Outcome::AbortRequested => "abort requested",
        Outcome::CommitAcknowledged => "commit acknowledged",
        Outcome::AbortAcknowledged => "abort acknowledged",
        Outcome::DefiniteError => "definite error",
        Outcome::Unknown => "outcome unknown",
    }
}

fn text(record: &Record) -> String {
    let identity = record.identity;
    let txn = record
        .ghost
        .ghost_reveal(0)
        .map_or_else(String::new, |(p, txn)| format!(" of {p}{txn}"));
    match record.kind {
        RecordKind::Data if record.transactional => {
            format!("data {identity} sequence {}{txn}", record.sequence.0)
        }
        RecordKind::Data => {
            format!(
                "non-transactional data {identity} sequence {}",
                record.sequence.0
            )
        }
        RecordKind::Emptied => format!("emptied batch {identity} sequence {}", record.sequence.0),
        RecordKind::Marker(result) if record.has_delete_horizon() => {
            format!("{result} marker {identity}{txn} with a delete horizon")
        }
        RecordKind::Marker(result) => format!("{result} marker {identity}{txn}"),
    }
}
