//! The Mermaid diagrams of `docs/how-transactions-work.md`, drawn by running the model.
//!
//! `fencepost export` shows every step. These show only requests, responses and what the logs store.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use fencepost_spec::coordinator::{Stage, Then, TransactionMetadata};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{EndTxn, Message};
use fencepost_spec::partition::RecordKind;
use fencepost_spec::scenario::{self, RuleSet};
use fencepost_spec::trace::{Line, TraceFile};
use fencepost_spec::world::{Action, State, World};

const COORDINATOR: &str = "C";
const CONSUMER: &str = "K";
const GROUP: &str = "group";

/// From left to right.
const LANES: [(&str, &str); 7] = [
    ("P", "Producer P"),
    ("Q", "Producer Q"),
    (COORDINATOR, "Coordinator"),
    ("p0", "Partition p0"),
    ("p1", "Partition p1"),
    (GROUP, "Group coordinator"),
    (CONSUMER, "Consumer"),
];

/// A trace from `first_step` on, counting from 1. A request is drawn where it arrives, and a response where it is sent.
pub(crate) fn sequence(trace: &str, first_step: usize) -> String {
    let trace = TraceFile::read(trace).expect("a valid trace");
    let run = trace.replay().expect("the trace replays");
    let mut chart = Chart {
        world: trace.world(),
        lanes: BTreeSet::new(),
        body: String::new(),
    };
    for (action, states) in run
        .actions
        .iter()
        .zip(run.states.windows(2))
        .skip(first_step - 1)
    {
        chart.action(action, &states[0]);
        chart.changes(&states[0], &states[1]);
        for message in chart.world.sent(&states[0], action) {
            chart.response(message, &states[0]);
        }
    }
    let mut text = String::from("sequenceDiagram\n");
    for (lane, name) in LANES.iter().filter(|(lane, _)| chart.lanes.contains(*lane)) {
        text += &format!("    participant {lane} as {name}\n");
    }
    text + &chart.body
}

struct Chart {
    world: World,
    lanes: BTreeSet<String>,
    body: String,
}

impl Chart {
    fn arrow(&mut self, from: &str, arrow: &str, to: &str, label: &str) {
        self.lanes.extend([from, to].map(str::to_owned));
        self.body += &format!("    {from}{arrow}{to}: {label}\n");
    }

    fn note(&mut self, lane: &str, text: &str) {
        self.lanes.insert(lane.to_owned());
        self.body += &format!("    Note over {lane}: {text}\n");
    }

    fn partition(&self, index: u8) -> String {
        if index == self.world.scenario.partitions {
            GROUP.to_owned()
        } else {
            format!("p{index}")
        }
    }

    fn action(&mut self, action: &Action, before: &State) {
        let line = Line::from(action);
        match action {
            Action::Deliver { message, .. } => self.request(message, line, before),
            Action::ResendRequest(_) => self.note(&line.actor, "times out, resends"),
            Action::Load(_) => self.note(
                COORDINATOR,
                "another broker is elected<br>and loads the log",
            ),
            Action::TakeAborted(consumer) => {
                let mut consumer = before.readers[usize::from(*consumer)].clone();
                let partition = &before.partitions[usize::from(consumer.partition.0)];
                let (lane, start) = (self.partition(partition.index.0), consumer.position);
                let delivered = consumer.take_aborted(partition, &self.world.rules.fetch);
                let mut label = format!("offsets {} to {}", start.0, consumer.position.0 - 1);
                for aborted in partition.aborted_in(start, consumer.position) {
                    label += &format!(
                        "<br>aborted: producer {} from offset {}",
                        aborted.producer_id.0, aborted.first.0
                    );
                }
                self.arrow(CONSUMER, "->>", &lane, "Fetch read_committed");
                self.arrow(&lane, "-->>", CONSUMER, &label);
                for record in delivered.expect("the step is enabled") {
                    self.note(CONSUMER, &format!("delivers offset {}", record.offset.0));
                }
            }
            _ => {}
        }
    }

    fn request(&mut self, message: &Message, mut line: Line, before: &State) {
        let (from, to) = match (message, line.field("from")) {
            (Message::VerifyPartition(request), _) => {
                (self.partition(request.partition.0), COORDINATOR.to_owned())
            }
            (Message::WriteTxnMarkers(request), _) => {
                (COORDINATOR.to_owned(), self.partition(request.partition.0))
            }
            (_, Some(producer)) if line.actor.starts_with("coordinator") => {
                (producer.to_owned(), COORDINATOR.to_owned())
            }
            (_, Some(producer)) => (producer.to_owned(), line.actor.clone()),
            (_, None) => return,
        };
        line.fields
            .retain(|(key, _)| key != "txn" && key != "sequence");
        let mut label = line.label_with(&["result", "identity"]);
        if let Message::EndTxn(EndTxn { correlation, .. }) = message
            && before.producers[usize::from(correlation.producer.0)]
                .request
                .is_none()
        {
            label += "<br>(delayed original)";
        }
        self.arrow(&from, "->>", &to, &label);
    }

    fn response(&mut self, message: Message, before: &State) {
        let mut success = String::from("OK");
        let (from, error) = match message {
            Message::CoordinatorAnswer(response) => {
                success.extend(response.identity.map(|next| format!(", use {next}")));
                success.extend(
                    response
                        .ongoing
                        .map(|kept| format!("<br>ongoing transaction {kept}")),
                );
                (COORDINATOR.to_owned(), response.error)
            }
            Message::ProduceAnswer {
                partition, error, ..
            } => (self.partition(partition.0), error),
            Message::TxnOffsetCommitAnswer { error, .. } => (GROUP.to_owned(), error),
            _ => return,
        };
        let to = Line::from(&Action::Deliver {
            message,
            broker: None,
        })
        .actor;
        let label = if error == ErrorCode::None {
            success
        } else {
            error.to_string()
        };
        let mut producers = before.producers.iter();
        if producers.any(|producer| producer.index.to_string() == to && producer.awaits(&message)) {
            self.arrow(&from, "-->>", &to, &label);
        } else {
            self.arrow(&from, "--x", &to, &format!("{label} (not received)"));
        }
    }

    fn changes(&mut self, before: &State, after: &State) {
        for (old, new) in before.log.committed.iter().zip(&after.log.committed) {
            if let Some(record) = new.filter(|_| old != new) {
                self.note(COORDINATOR, &self.log_record(&record));
            }
        }
        if let (Some(old), Some(new)) = (&before.group, &after.group)
            && old.committed != new.committed
        {
            self.note(GROUP, &format!("committed offset {}", new.committed.0));
        }
        for (old, new) in before.partitions.iter().zip(&after.partitions) {
            let lane = self.partition(new.index.0);
            for record in new.log.iter().filter(|record| record.offset >= old.log_end) {
                let mut text = match record.kind {
                    RecordKind::Marker(_) if lane == GROUP => continue,
                    RecordKind::Marker(result) => {
                        format!("offset {}: {result} marker", record.offset.0)
                    }
                    _ if lane == GROUP => format!("pending offset {}", record.payload.0),
                    _ => format!("offset {}: record", record.offset.0),
                };
                if !after.readers.is_empty() {
                    text += &format!("<br>last stable offset {}", new.last_stable_offset().0);
                }
                self.note(&lane, &text);
            }
        }
    }

    fn log_record(&self, record: &TransactionMetadata) -> String {
        let mut text = format!("{:?} {}", record.state, record.identity());
        let partitions = Vec::from_iter(
            record
                .partitions
                .iter()
                .map(|index| self.partition(index.0)),
        );
        if !partitions.is_empty() {
            text += &format!(" [{}]", partitions.join(", "));
        }
        if record.next.is_some() || record.prev_producer_id != record.producer_id {
            text += &format!("<br>PrevProducerId {}", record.prev_producer_id.0);
        }
        text.extend(record.next.map(|next| format!("<br>NextProducerId {next}")));
        text
    }
}

/// Every change of state in the transaction log that these TV2 scenarios reach, with its causes.
pub(crate) fn coordinator_states() -> String {
    let mut edges = BTreeMap::<_, BTreeSet<_>>::new();
    for name in ["smoke", "timer-once", "zombie"] {
        let entry = scenario::find(name).expect(name);
        let world = World::new(entry.scenario(RuleSet::Tv2), entry.rules(RuleSet::Tv2));
        let (mut seen, mut pending) = (HashSet::new(), vec![world.initial()]);
        while let Some(state) = pending.pop() {
            for (_, next) in world.enabled(&state) {
                let [from, to] =
                    [&state, &next].map(|state| state.log.committed[0].map(|record| record.state));
                if from != to {
                    edges.entry([from, to]).or_default().insert(cause(&state));
                }
                if seen.insert(next.clone()) {
                    pending.push(next);
                }
            }
        }
    }
    let mut text = String::from("stateDiagram-v2\n");
    for (states, causes) in edges {
        let [from, to] =
            states.map(|state| state.map_or("[*]".to_owned(), |state| format!("{state:?}")));
        text += &format!(
            "    {from} --> {to}: {}\n",
            Vec::from_iter(causes).join(", ")
        );
    }
    text
}

/// Why the coordinator is appending a record.
fn cause(state: &State) -> &'static str {
    let pending = state.coordinators[0].slots[0].pending;
    match pending.expect("a transition is pending").stage {
        Stage::Appending(Then::AnswerInit { .. } | Then::Fence { .. }) => "InitProducerId",
        Stage::Appending(Then::AnswerVerify { .. }) => "first write",
        Stage::Appending(Then::AnswerEnd { .. }) => "EndTxn",
        Stage::Appending(Then::Timeout) => "timeout",
        Stage::Appending(Then::Complete) => "markers written",
        stage => panic!("no label for {stage:?}"),
    }
}
