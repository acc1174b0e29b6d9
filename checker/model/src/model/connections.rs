//! The connections model: late TV1 requests, and the fence that stops them.

use super::catalogue::{Kind, Mutant, MutantPlan};
use super::interface::{Catalogued, Model, split_line};
use super::target::Target;
use crate::bounds::Bounds;
use crate::harm::{Harm, History};
use crate::notation::{Actor, Event, Meaning, Row, nth_transaction};
use fencepost_spec::actors::producer::Outcome;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::trace::{Fact, Line};
use fencepost_spec::types::{BrokerId, ProducerIndex};
use fencepost_spec::view::Object;
use fencepost_spec_models::connections::{
    self, Action, Api, Connections, Entry, Log, MAX_BATCHES, MUTANTS, Response, State, record,
};
use itertools::iproduct;

const PRODUCER: ProducerIndex = ProducerIndex(0);

impl Catalogued for Connections {
    type Entry = Entry;

    fn mutants() -> Vec<Mutant> {
        let describe = |mutant: &connections::Mutant| {
            let plans = MutantPlan::killing(mutant.scenario, [RuleSet::Tv1], mutant.violates);
            Mutant::new(Kind::Connections, mutant.id, mutant.description, plans)
        };
        MUTANTS.iter().map(describe).collect()
    }

    fn build(entry: &Entry, target: &Target) -> Self {
        let mutant = MUTANTS.iter().find(|it| Some(it.id) == target.mutant_id());
        Self::new(entry, mutant)
    }
}

impl Model for Connections {
    fn setting(&self) -> Option<String> {
        Some("P uses TV1, and each of its transactions writes up to three batches and one consumer offset. A connection delivers in order, even after P has left it. P takes the acknowledgement of a batch as proof that the earlier ones are written, as librdkafka does. This broker has a connection fence, which Kafka lacks. It retires each connection that may hold a late request. If a request arrives on a retired connection, the broker applies nothing and returns a retriable error. A retry on that connection renews it.".to_owned())
    }

    fn assumptions(&self) -> Vec<&'static str> {
        vec![
            "The broker has Fencepost's connection fence. The scenario `retry` lifts this.",
            "A connection delivers in order, and the broker accepts it before the client sends a transactional request, because ApiVersions comes first (KIP-35).",
            "A request takes effect in one step, a run ends at its first violation, and only S1, S2, S6 and S7 are checked. The scenario `offsets` lifts this, without connections.",
        ]
    }

    fn bounds(&self) -> Bounds {
        Bounds::of_connections(&self.scenario)
    }

    fn violations(&self, state: &State) -> u32 {
        state.violated()
    }

    fn line(action: &Action) -> Line {
        split_line(&action.to_string())
    }

    fn sentence(action: &Action) -> String {
        action.sentence()
    }

    fn headline(&self, action: &Action) -> Row {
        let producer = Actor::Producer(PRODUCER);
        match *action {
            Action::Send(id, request) => {
                let text = format!("sends {request} on connection {id}");
                Row::at(producer, text, Meaning::Internal)
            }
            Action::Receive(id, request) | Action::Reject(id, request) => {
                let text = format!("{request} on connection {id}");
                Row::message(producer, broker(), text, Meaning::Landmark)
            }
            Action::TimeOut(id) => {
                at_producer(format!("times out on connection {id}, and will retry"))
            }
            Action::Abandon(id) => at_producer(format!(
                "gives up its write on connection {id}, and will abort"
            )),
            Action::Elect(node) => at_broker(format!("{node} becomes the leader")),
            Action::Restart(node) => at_broker(format!("{node} restarts")),
            Action::Evict => at_broker("expires P's state".to_owned()),
        }
    }

    fn event(&self, action: &Action, [before, after]: [&State; 2]) -> Event {
        let mut event = Event {
            headline: self.headline(action),
            effects: stored(&before.log, &after.log),
        };
        if let Action::TimeOut(id) | Action::Abandon(id) = *action {
            let index = before.index_of(id).expect("the action is enabled");
            for request in &before.connections[index].in_flight {
                let text = format!("leaves {request} in flight there");
                event.effects.push(at_producer(text));
            }
        }
        if let Action::Send(id, _) = *action
            && before.index_of(id).is_none()
        {
            event
                .effects
                .push(at_producer(format!("opens a new connection {id}")));
        }
        event.effects.extend(retirements(self, [before, after]));
        let (Action::Receive(id, request) | Action::Reject(id, request)) = *action else {
            return event;
        };
        let index = before.index_of(id).expect("the action is enabled");
        let connection = &before.connections[index];
        if connection.is_abandoned() {
            event.headline.text += &format!(
                " (delayed, from {})",
                nth_transaction(PRODUCER, request.transaction)
            );
        }
        let response = match action {
            Action::Reject(..) => Response::Unavailable,
            _ => self.response(before, index),
        };
        if connection.node != before.leader(connection.node.shard) {
            event.headline.text += &format!(", to the follower {}", connection.node);
        }
        if !connection.is_abandoned() {
            event.effects.push(Row::message(
                broker(),
                Actor::Producer(PRODUCER),
                response_text(response),
                Meaning::OtherResponse {
                    is_error: response != Response::Ok,
                },
            ));
        } else if response == Response::Retired {
            event.effects.push(at_broker(format!(
                "returns a retriable error on connection {id}"
            )));
        }
        if after.epoch() != before.epoch() {
            event
                .effects
                .push(at_producer(format!("bumps its epoch to {}", after.epoch())));
        }
        event
    }

    fn harm(&self, property: Id, run: &History<'_, State>) -> Option<Harm> {
        let state = run.last();
        let harm = Harm::new(state.symptom(property)?);
        let mut records = iproduct!(0..4, 0..MAX_BATCHES);
        Some(match property {
            Id::S1 => {
                let (number, batch) = records
                    .find(|(number, batch)| state.lost_records() & record(*number, *batch) != 0)?;
                harm.mark(
                    Object::Transaction(PRODUCER, number),
                    format!("∅ batch {batch} is not committed"),
                )
            }
            Id::S2 => {
                let (number, _) = records.find(|(number, batch)| {
                    state.log.committed_records & record(*number, *batch) != 0
                        && matches!(
                            state.outcome(*number),
                            Outcome::Open | Outcome::AbortAcknowledged
                        )
                })?;
                harm.mark(
                    Object::Transaction(PRODUCER, number),
                    "committed, although no commit was requested",
                )
            }
            Id::S6 => harm.mark(
                Object::Group,
                "≠ the offset that the application has committed",
            ),
            _ if state.is_rejected() => harm.mark(PRODUCER, "✗ nothing justifies the error"),
            _ if state.transaction() == self.scenario.transactions => {
                harm.mark(BrokerId(0), "no producer will end this transaction")
            }
            _ => harm.mark(PRODUCER, "✗ a request is rejected without a cause"),
        })
    }

    fn facts(state: &State) -> Vec<Fact> {
        state.facts()
    }

    fn faults_left(state: &State) -> u32 {
        state.faults().map(|(_, budget)| u32::from(budget)).sum()
    }
}

fn broker() -> Actor {
    Actor::named("broker")
}

fn at_broker(text: String) -> Row {
    Row::at(broker(), text, Meaning::Landmark)
}

fn at_producer(text: String) -> Row {
    Row::at(Actor::Producer(PRODUCER), text, Meaning::Landmark)
}

fn response_text(response: Response) -> &'static str {
    match response {
        Response::Ok => "OK",
        Response::NotLeader => "NOT_LEADER_OR_FOLLOWER",
        Response::Retired => "a retriable error, because the connection is retired",
        Response::NotFirstBatch => "a retriable error, because an earlier batch may be missing",
        Response::Unavailable => "a retriable error",
        Response::OutOfOrder => "OUT_OF_ORDER_SEQUENCE_NUMBER",
        Response::ReusedSequence => "UNKNOWN_PRODUCER_ID",
        Response::Fatal => "a fatal error",
    }
}

/// The connections that the fence retires in a step.
fn retirements(model: &Connections, [before, after]: [&State; 2]) -> Vec<Row> {
    let kinds = [
        (Api::InitProducerId, "InitProducerId"),
        (Api::AddPartitionsToTxn, "coordinator requests"),
        (Api::TxnOffsetCommit, "offsets"),
        (Api::Produce, "records"),
    ];
    let mut rows = Vec::new();
    for id in after.connections.iter().map(|connection| connection.id) {
        let is_retired = |state: &State, api| {
            state
                .index_of(id)
                .is_some_and(|index| model.retires(state, index, api))
        };
        for (verb, [old, new]) in [
            ("retires", [before, after]),
            ("no longer retires", [after, before]),
        ] {
            let changed = kinds
                .iter()
                .filter(|(api, _)| is_retired(new, *api) && !is_retired(old, *api));
            let names = Vec::from_iter(changed.map(|(_, name)| *name));
            if !names.is_empty() {
                rows.push(at_broker(format!(
                    "{verb} connection {id} for {}",
                    names.join(", ")
                )));
            }
        }
    }
    rows
}

/// What a step does to the records and the offsets.
fn stored(old: &Log, new: &Log) -> Vec<Row> {
    let mut texts = Vec::new();
    if new.is_ongoing() && !old.is_ongoing() {
        texts.push("begins a transaction".to_owned());
    }
    for (number, batch) in iproduct!(0..4, 0..MAX_BATCHES) {
        let has = |records| records & record(number, batch) != 0;
        let verb = match (has(old.pending_records), has(new.pending_records)) {
            (false, true) => "appends",
            (true, false) if has(new.committed_records) => "commits",
            (true, false) => "aborts",
            (true, true) | (false, false) => continue,
        };
        texts.push(format!(
            "{verb} batch {batch} of {}",
            nth_transaction(PRODUCER, number)
        ));
    }
    if new.pending_offset != old.pending_offset {
        texts.extend(
            new.pending_offset
                .map(|offset| format!("pending offset {offset}")),
        );
    }
    if new.committed_offset != old.committed_offset {
        texts.push(format!("committed offset {}", new.committed_offset));
    }
    texts.into_iter().map(at_broker).collect()
}
