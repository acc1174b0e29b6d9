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
use itertools::{Itertools, iproduct};

const PRODUCER: ProducerIndex = ProducerIndex(0);
const CLIENT: Actor = Actor::Producer(PRODUCER);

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
        match *action {
            Action::Send(id, request) => {
                CLIENT.internal(format!("sends {request} on connection {id}"))
            }
            Action::Receive(id, request) | Action::Reject(id, request) => {
                let text = format!("{request} on connection {id}");
                Row::message(CLIENT, broker(), text, Meaning::Landmark)
            }
            Action::TimeOut(id) => {
                CLIENT.landmark(format!("times out on connection {id}, and will retry"))
            }
            Action::Abandon(id) => CLIENT.landmark(format!(
                "gives up its write on connection {id}, and will abort"
            )),
            Action::Elect(node) => broker().landmark(format!("{node} becomes the leader")),
            Action::Restart(node) => broker().landmark(format!("{node} restarts")),
            Action::Evict => broker().landmark("expires P's state"),
        }
    }

    fn event(&self, action: &Action, [before, after]: [&State; 2]) -> Event {
        let mut headline = self.headline(action);
        let mut effects = stored(&before.log, &after.log);
        if let Action::TimeOut(id) | Action::Abandon(id) = *action {
            let index = before.index_of(id).expect("the action is enabled");
            for request in &before.connections[index].in_flight {
                effects.push(CLIENT.landmark(format!("leaves {request} in flight there")));
            }
        }
        if let Action::Send(id, _) = *action
            && before.index_of(id).is_none()
        {
            effects.push(CLIENT.landmark(format!("opens a new connection {id}")));
        }
        effects.extend(retirements(self, [before, after]));
        let (Action::Receive(id, request) | Action::Reject(id, request)) = *action else {
            return Event { headline, effects };
        };
        let index = before.index_of(id).expect("the action is enabled");
        let connection = &before.connections[index];
        let response = match action {
            Action::Reject(..) => Response::Unavailable,
            _ => self.response(before, index),
        };
        if connection.is_abandoned() {
            let transaction = nth_transaction(PRODUCER, request.transaction);
            headline.text += &format!(" (delayed, from {transaction})");
            if response == Response::Retired {
                let text = format!("returns a retriable error on connection {id}");
                effects.push(broker().landmark(text));
            }
        } else {
            let (text, is_error) = (response_text(response), response != Response::Ok);
            let meaning = Meaning::OtherResponse { is_error };
            effects.push(Row::message(broker(), CLIENT, text, meaning));
        }
        if connection.node != before.leader(connection.node.shard) {
            headline.text += &format!(", to the follower {}", connection.node);
        }
        if after.epoch() != before.epoch() {
            effects.push(CLIENT.landmark(format!("bumps its epoch to {}", after.epoch())));
        }
        Event { headline, effects }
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
            let is_changed = |api| is_retired(new, api) && !is_retired(old, api);
            let changed = kinds.iter().filter(|(api, _)| is_changed(*api));
            let names = changed.map(|(_, name)| name).join(", ");
            if !names.is_empty() {
                rows.push(broker().landmark(format!("{verb} connection {id} for {names}")));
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
        let transaction = nth_transaction(PRODUCER, number);
        texts.push(format!("{verb} batch {batch} of {transaction}"));
    }
    if new.pending_offset != old.pending_offset
        && let Some(offset) = new.pending_offset
    {
        texts.push(format!("pending offset {offset}"));
    }
    if new.committed_offset != old.committed_offset {
        texts.push(format!("committed offset {}", new.committed_offset));
    }
    texts.iter().map(|text| broker().landmark(text)).collect()
}
