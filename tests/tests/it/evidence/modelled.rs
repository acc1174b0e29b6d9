//! Runs of the protocol model, whose ghost state tells what became of each transaction, as logs and recordings.

use fencepost_spec::rules::Clients;
use std::collections::BTreeMap;
use std::fs;

use fastrand::Rng;
use fencepost_spec::actors::partition::{Partition, Record, RecordKind, decided};
use fencepost_spec::message::{Correlation, Message};
use fencepost_spec::properties::{Kind, PROPERTIES};
use fencepost_spec::scenario::{CATALOGUE, Granularity, Profile};
use fencepost_spec::system::{Action, State, System};
use fencepost_spec::types::TransactionResult::{Abort, Commit};
use fencepost_spec::types::{Identity, TransactionVersion, TransactionalId};
use fencepost_spec_models::trace_file::TraceFile;
use serde_json::{Value, json};

use crate::evidence::history::Batch;
use crate::evidence::recording::{Recording, Response};
use crate::evidence::tools::{inspect_partitions, validate};
use crate::support::root;

/// A mutant may retry for ever.
const MAX_STEPS: usize = 400;

struct Run {
    world: System,
    actions: Vec<Action>,
    /// One more than `actions`.
    states: Vec<State>,
}

/// What a run's final logs mean for consumers.
#[derive(Clone, Copy, Debug)]
struct Truth {
    /// The properties that it has violated on the way.
    violated: u32,
    /// A transaction is committed in one partition and aborted in another.
    is_split: bool,
    /// Records are aborted, although their transaction's COMMIT marker follows.
    is_overridden: bool,
    /// Records have no marker.
    is_blocked: bool,
}

impl Run {
    /// Takes random steps, each of which may be a fault with this chance, until only faults remain.
    fn finish(mut self, rng: &mut Rng, fault_percent: u8) -> Self {
        while self.actions.len() < MAX_STEPS {
            let (mut enabled, allows_fault) = (
                self.world.enabled(self.last()),
                rng.u8(..100) < fault_percent,
            );
            enabled.retain(|(_, next)| allows_fault || next.budgets == self.last().budgets);
            let Some((action, next)) = rng.choice(enabled) else {
                break;
            };
            self.actions.push(action);
            self.states.push(next);
        }
        self
    }

    fn last(&self) -> &State {
        self.states.last().expect("the initial state")
    }

    /// Without the offsets partition, whose records have no sequence numbers.
    fn partitions(&self) -> impl Iterator<Item = &Partition> {
        let all = self.last().partitions.iter().map(|it| &**it);
        all.take(self.world.scenario.partitions.into())
    }

    fn truth(&self) -> Truth {
        let mut outcomes = Vec::new();
        let mut is_overridden = false;
        for partition in self.partitions() {
            let log = &partition.log;
            for record in log
                .iter()
                .filter(|it| it.kind == RecordKind::Data && it.transactional)
            {
                let outcome = decided(log, record);
                let commits = |it: &Record| {
                    it.kind == RecordKind::Marker(Commit)
                        && it.ghost == record.ghost
                        && it.offset > record.offset
                };
                is_overridden |= outcome == Some(Abort) && log.iter().any(commits);
                outcomes.push((record.ghost, outcome));
            }
        }
        let on_the_way = self
            .states
            .iter()
            .map(|state| self.world.violated_by_actors(state));
        Truth {
            violated: on_the_way.fold(self.world.violated_at_end(self.last()), |all, it| all | it),
            is_split: outcomes.iter().any(|(ghost, it)| {
                *it == Some(Abort) && outcomes.contains(&(*ghost, Some(Commit)))
            }),
            is_overridden,
            is_blocked: outcomes.iter().any(|(_, it)| it.is_none()),
        }
    }

    /// Whether an EndTxn arrives after a later request of its producer.
    fn has_late_end_txn(&self) -> bool {
        let mut latest = BTreeMap::new();
        self.actions.iter().any(|action| {
            let Action::Deliver { message, .. } = action else {
                return false;
            };
            request(message).is_some_and(|((it, _), _)| {
                let latest = latest.entry(it.producer).or_insert(it.number);
                *latest = it.number.max(*latest);
                matches!(message, Message::EndTxn(_)) && it.number < *latest
            })
        })
    }

    /// What a proxy at the brokers records, and then a consumer of each partition. `None` if it cannot record the run as it was.
    fn recording(&self) -> Option<String> {
        // Other granularities send responses within a step, and a recording has one transaction version.
        if self.world.scenario.granularity != Granularity::E0 || self.world.rules.upgrade {
            return None;
        }
        let (mut recording, mut in_flight) = (Recording::default(), BTreeMap::<_, Vec<_>>::new());
        for (action, states) in self.actions.iter().zip(self.states.windows(2)) {
            if let Action::Deliver { message, .. } = action
                && let Some((key, request)) = request(message)
            {
                in_flight
                    .entry(key)
                    .or_default()
                    .push(recording.ask(&request));
            }
            for message in self.world.output(&states[0], action).messages {
                if let Some((key, response)) = response(&message, &states[1])
                    && let Some(exchange) = in_flight.get_mut(&key).and_then(Vec::pop)
                {
                    recording.answer(exchange, Some(&response));
                }
            }
        }
        for (index, partition) in self.partitions().enumerate().filter(|(_, it)| !it.deleted) {
            let stable = i64::from(partition.last_stable_offset().0);
            let aborted = partition
                .aborted
                .iter()
                .map(|it| (it.producer_id.0.into(), it.first.0.into()));
            let mut response = Response {
                batches: batches(partition),
                aborted: aborted.collect(),
                high_watermark: partition.high_watermark.0.into(),
                last_stable_offset: stable,
            };
            response.batches.retain(|batch| batch.offset < stable);
            recording.select(index);
            recording.fetch(0, &response);
            (response.batches, response.aborted) = (Vec::new(), Vec::new());
            (0..3).for_each(|_| recording.fetch(stable, &response));
        }
        Some(recording.lines.join("\n"))
    }

    fn check(&self) -> Result<Truth, String> {
        let (truth, scenario) = (self.truth(), &self.world.scenario);
        let is_tv2 = self.world.rules.transaction_version == TransactionVersion::Tv2;
        let is_healthy = truth.violated == 0 && !truth.is_blocked;
        let logs = Vec::from_iter(self.partitions().map(batches));
        let (reports, dump) = inspect_partitions(&logs);
        let input = format!("{} {truth:?}\n{dump}", scenario.name);
        for report in reports
            .iter()
            .filter(|_| logs.iter().any(|log| !log.is_empty()))
        {
            let has_finding = report.has("/findings");
            let (is_met, expected) = match truth {
                _ if is_healthy => (!has_finding && report.verdict() == 0, "no alarm"),
                Truth {
                    is_overridden: true,
                    ..
                } => (has_finding, "an overridden commit"),
                Truth { is_split: true, .. } if is_tv2 => (has_finding, "a split transaction"),
                Truth {
                    is_blocked: true, ..
                } => (
                    report.has("/open") || report.mentions("open transaction blocks"),
                    "a blocked consumer",
                ),
                _ => (
                    has_finding || report.mentions("cannot show"),
                    "the limits of a log",
                ),
            };
            report.require(is_met, expected, &input)?;
        }
        if let Some(recording) = self.recording() {
            // An operator's marker bypasses the proxy, so `validate` rightly objects to it.
            let has_operator = self
                .actions
                .iter()
                .any(|it| matches!(it, Action::OperatorMarker(_)));
            // It also objects to a write that only a broker without verification accepts.
            let is_standard = !has_operator && self.world.rules.verification;
            let report = validate(&recording, is_tv2, true);
            let (is_met, expected) = match truth {
                _ if is_healthy && is_standard => {
                    // A scenario may begin inside a transaction.
                    let starts_late = report.code == 2 && report.has("/unchecked_transactions");
                    (
                        report.code == 0 || starts_late || !report.has("/judged"),
                        "no alarm",
                    )
                }
                _ if truth.is_split && !is_tv2 && self.has_late_end_txn() => (
                    report.code != 0 || report.mentions("late copy"),
                    "the limits of a recording",
                ),
                _ if truth.is_split || truth.is_overridden => (report.code != 0, "a violation"),
                _ => (
                    !truth.is_blocked || report.code != 0 || report.has("/limitations"),
                    "a blocked consumer",
                ),
            };
            report.require(is_met, expected, &format!("{input}{recording}"))?;
        }
        Ok(truth)
    }
}

fn pair(identity: Identity) -> (i64, i16) {
    (identity.producer_id.0.into(), identity.producer_epoch.0)
}

fn batches(partition: &Partition) -> Vec<Batch> {
    let batch = |record: &Record| {
        let marker = match record.kind {
            RecordKind::Marker(result) => Some(result == Commit),
            RecordKind::Data | RecordKind::Emptied => None,
        };
        Batch {
            name: record.offset.0.into(),
            offset: record.offset.0.into(),
            count: 1,
            producer: if record.transactional {
                pair(record.identity)
            } else {
                (-1, -1)
            },
            sequence: if record.transactional && marker.is_none() {
                record.sequence.0
            } else {
                -1
            },
            marker,
        }
    };
    // `Batch` has records, and a mutant's overflowed epoch cannot be encoded.
    let is_encodable = |record: &&Record| {
        record.kind != RecordKind::Emptied && record.identity.producer_epoch.0 >= 0
    };
    partition
        .log
        .iter()
        .filter(is_encodable)
        .map(batch)
        .collect()
}

/// Matches a response to its request; that of a batch also has its partition, producer and sequence.
type Key = (Correlation, Option<(u8, Identity, i32)>);

fn request(message: &Message) -> Option<(Key, Value)> {
    let name = |id: TransactionalId| format!("id-{}", id.0);
    let version = |version, tv2: i16| tv2 - i16::from(version == TransactionVersion::Tv1);
    let (correlation, request) = match *message {
        Message::InitProducerId(it) => (
            it.correlation,
            json!({
                "kind": "init_producer_id", "id": name(it.transactional_id?), "expected": it.expected.map(pair),
                "two_phase": it.enable_2pc, "keep_prepared": it.keep_prepared_txn,
            }),
        ),
        Message::AddPartitionsToTxn(it) => (
            it.correlation,
            json!({
                "kind": "add_partitions", "id": name(it.transactional_id), "producer": pair(it.identity), "partitions": [("orders", it.partition.0)],
            }),
        ),
        Message::AddOffsetsToTxn(it) => (
            it.correlation,
            json!({"kind": "add_offsets", "id": name(it.transactional_id), "producer": pair(it.identity)}),
        ),
        Message::TxnOffsetCommit(it) => (
            it.correlation,
            json!({
                "kind": "txn_offset_commit", "version": version(it.version, 5), "id": name(it.transactional_id), "producer": pair(it.identity),
            }),
        ),
        Message::EndTxn(it) => (
            it.correlation,
            json!({
                "kind": "end_txn", "version": version(it.version, 5), "id": name(it.transactional_id), "producer": pair(it.identity),
                "commit": it.result == Commit,
            }),
        ),
        Message::Produce(it) => {
            let batch = json!({"at": ("orders", it.partition.0), "producer": pair(it.identity), "sequence": it.sequence.0, "count": 1, "transactional": true});
            let request = json!({"kind": "produce", "version": version(it.version, 12), "id": name(it.transactional_id?), "batches": [batch]});
            return Some((
                (
                    it.correlation,
                    Some((it.partition.0, it.identity, it.sequence.0)),
                ),
                request,
            ));
        }
        _ => return None,
    };
    Some(((correlation, None), request))
}

fn response(message: &Message, state: &State) -> Option<(Key, Value)> {
    use fencepost_spec::message::RequestKind::{EndTxn, InitProducerId};
    let (correlation, error) = match *message {
        Message::CoordinatorResponse(it) if matches!(it.request, InitProducerId | EndTxn) => {
            let producer = it.identity.map_or((-1, -1), pair);
            let response = json!({"kind": "identity", "error": it.error.number(), "producer": producer, "ongoing": it.ongoing.map(pair)});
            return Some(((it.correlation, None), response));
        }
        Message::ProduceResponse {
            correlation,
            identity,
            partition,
            sequence,
            error,
        } => {
            let mut log = state.partitions[usize::from(partition.0)].log.iter();
            let record = log.rfind(|it| {
                it.kind == RecordKind::Data && (it.identity, it.sequence) == (identity, sequence)
            });
            let offset = record.map_or(-1, |it| i64::from(it.offset.0));
            let response = json!({"kind": "produce", "written": [{"at": ("orders", partition.0), "error": error.number(), "offset": offset}]});
            return Some((
                (correlation, Some((partition.0, identity, sequence.0))),
                response,
            ));
        }
        Message::CoordinatorResponse(it) => (it.correlation, it.error),
        Message::TxnOffsetCommitResponse { correlation, error } => (correlation, error),
        _ => return None,
    };
    Some((
        (correlation, None),
        json!({"kind": "plain", "error": error.number()}),
    ))
}

/// A random run of Kafka's rules, with the faults of a random scenario.
pub(crate) fn a_modelled_run_is_reported_as_it_was(rng: &mut Rng) -> Result<bool, String> {
    let entries = Vec::from_iter(CATALOGUE.iter().filter(|it| {
        it.profile == Profile::Default
            && !it.has_internal_faults()
            && it.clients() == Clients::DEFAULT
    }));
    let entry = rng.choice(entries).expect("a scenario");
    let rules = rng.choice(&entry.runs).expect("a rule set").0;
    let mut scenario = entry.scenario(rules);
    scenario.granularity = Granularity::E0;
    let world = System::new(scenario, entry.protocol_rules(rules));
    let (actions, states) = (Vec::new(), vec![world.initial()]);
    let run = Run {
        world,
        actions,
        states,
    }
    .finish(rng, 20);
    run.check()
        .map(|_| run.partitions().any(|it| !it.log.is_empty()))
}

#[test]
fn every_saved_safety_violation_is_reported_or_named_as_a_blind_spot() {
    let (mut truths, mut failures) = (Vec::new(), Vec::new());
    for directory in ["counterexample", "kafka"] {
        for file in root()
            .join("tests/traces")
            .join(directory)
            .read_dir()
            .expect("traces")
        {
            let path = file.expect("a file").path();
            let text = fs::read_to_string(&path).expect("a trace");
            // Traces of the other models do not parse as the protocol's.
            let Some(trace) = TraceFile::read(&text)
                .ok()
                .filter(|_| text.contains("expect: violates S"))
            else {
                continue;
            };
            let replayed = trace.replay().expect("it replays");
            let run = Run {
                world: trace.system(),
                actions: replayed.actions,
                states: replayed.states,
            };
            match run.finish(&mut Rng::with_seed(1), 0).check() {
                Ok(truth) => truths.push(truth),
                Err(why) => failures.push(format!("{}: {why}", path.display())),
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    for property in PROPERTIES.iter().filter(|it| it.kind == Kind::Safety) {
        assert!(
            truths.iter().any(|it| it.violated & property.id.bit() != 0),
            "{:?}",
            property.id
        );
    }
    assert!(
        truths.iter().any(|it| it.is_split)
            && truths.iter().any(|it| it.is_overridden)
            && truths.iter().any(|it| it.is_blocked)
    );
}
