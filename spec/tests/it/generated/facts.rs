//! Every kind of fact in the manual, as text and with its meaning in terms of logs and messages.

use super::naive::{Observed, Transaction};
use super::scenario_text::{chance, pick};
use fencepost_search::Random;
use fencepost_spec::actors::coordinator::TransactionState;
use fencepost_spec::actors::partition::{Partition, Record, RecordKind};
use fencepost_spec::actors::producer::{Outcome, Phase};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::properties::PROPERTIES;
use fencepost_spec::scenario::Scenario;
use fencepost_spec::system::{Action, Fault, State, World};
use fencepost_spec::trace::Line;
use fencepost_spec::types::*;

type Meaning = Box<dyn Fn(&Observed<'_>, usize, Transaction) -> bool>;
type Value = Box<dyn Fn(&State) -> Option<i32>>;

pub(super) struct Fact {
    pub text: String,
    /// Whether it holds after this many steps, where `it` is this transaction.
    pub holds: Meaning,
}

fn fact(text: String, holds: impl Fn(&Observed<'_>, usize, Transaction) -> bool + 'static) -> Fact {
    let holds = Box::new(holds);
    Fact { text, holds }
}

fn of_state(text: String, holds: impl Fn(&State, Transaction) -> bool + 'static) -> Fact {
    fact(text, move |run, at, it| holds(&run.path.states[at], it))
}

pub(super) struct FactGenerator<'a> {
    pub random: &'a mut Random,
    pub scenario: &'a Scenario,
    pub transactions: &'a [Transaction],
    /// Facts about steps and responses often take their arguments from this path, so that rare ones occur.
    pub sample: &'a Observed<'a>,
}

impl FactGenerator<'_> {
    pub(super) const KINDS: [fn(&mut Self) -> Option<Fact>; 10] = [
        Self::transaction_state,
        Self::producer_state,
        Self::outcome,
        Self::record,
        Self::open_transaction,
        Self::consumer,
        Self::response,
        Self::step,
        Self::property,
        Self::comparison,
    ];

    pub(super) fn generate(&mut self) -> Fact {
        loop {
            if let Some(fact) = pick(self.random, &Self::KINDS)(self) {
                return fact;
            }
        }
    }

    /// One of `count` actors, or any of them.
    fn one_or_any(&mut self, count: usize) -> Option<usize> {
        self.random.below(count).filter(|_| chance(self.random, 70))
    }

    /// A transaction, or `it`.
    fn transaction(&mut self) -> Option<(String, Option<Transaction>)> {
        let (producer, number) = self.transactions[self.random.below(self.transactions.len())?];
        Some(match chance(self.random, 30) {
            true => ("it".to_owned(), None),
            false => (format!("{producer}{number}"), Some((producer, number))),
        })
    }

    fn partition(&mut self) -> (String, Option<usize>) {
        let all = self.scenario.partitions + u8::from(self.scenario.offsets);
        let at = self.one_or_any(all.into());
        (
            at.map_or("a partition".to_owned(), |at| format!("p{at}")),
            at,
        )
    }

    fn transaction_state(&mut self) -> Option<Fact> {
        let id = self.random.below(self.scenario.ids.min(2))?;
        let wanted = *pick(self.random, &TransactionState::ALL);
        let broker = self.one_or_any(self.scenario.brokers.into());
        let owner = broker.map(|it| format!("coordinator/{it} "));
        let text = format!("{}id {id} is {wanted:?}", owner.unwrap_or_default());
        Some(of_state(text, move |state, _| {
            let cached = |broker: usize| state.coordinators[broker].slots[id].metadata;
            let metadata = broker.map_or(state.log.committed[id], cached);
            metadata.map(|it| it.state) == Some(wanted)
        }))
    }

    fn producer_state(&mut self) -> Option<Fact> {
        use TransactionResult::{Abort, Commit};
        let phases: [(&str, &[Phase]); 10] = [
            ("Unstarted", &[Phase::Unstarted]),
            ("Initializing", &[Phase::Initializing]),
            ("InTransaction", &[Phase::InTransaction]),
            ("AbortableError", &[Phase::AbortableError]),
            ("Prepared", &[Phase::Prepared]),
            ("Ending", &[Phase::Ending(Abort), Phase::Ending(Commit)]),
            ("Bumping", &[Phase::Bumping]),
            ("Done", &[Phase::Done]),
            ("Fatal", &[Phase::Fatal]),
            ("Crashed", &[Phase::Crashed]),
        ];
        let (wanted, phases) = *pick(self.random, &phases);
        let who = self.one_or_any(self.scenario.workloads.len());
        let text = format!("{} is {wanted}", producer_name(who));
        Some(of_state(text, move |state, _| {
            selected(&state.producers, who).any(|it| phases.contains(&it.phase))
        }))
    }

    fn outcome(&mut self) -> Option<Fact> {
        let (name, txn) = self.transaction()?;
        // A successor reports the outcome of a transaction that it took over, which the hand-written tests cover.
        if self
            .scenario
            .workloads
            .iter()
            .any(|it| it.takes_over.is_some())
        {
            return None;
        }
        let outcomes = [
            (
                Outcome::CommitRequested,
                ["'s commit is requested", " asked to commit"],
            ),
            (
                Outcome::AbortRequested,
                ["'s abort is requested", " asked to abort"],
            ),
            (
                Outcome::CommitAcknowledged,
                ["'s commit is acknowledged", " was told committed"],
            ),
            (
                Outcome::AbortAcknowledged,
                ["'s abort was acknowledged", " was told aborted"],
            ),
            (
                Outcome::DefiniteError,
                [" has a definite error", " was told an error"],
            ),
            (
                Outcome::Unknown,
                ["'s outcome is unknown", " told nothing certain"],
            ),
        ];
        let (wanted, words) = *pick(self.random, &outcomes);
        let text = format!("{name}{}", pick(self.random, &words)).replace("it's", "its");
        Some(of_state(text, move |state, it| {
            let (producer, number) = txn.unwrap_or(it);
            state.producers[usize::from(producer.0)].outcome[usize::from(number)] == wanted
        }))
    }

    fn record(&mut self) -> Option<Fact> {
        let kinds = [
            ("data", RecordKind::Data),
            ("a record", RecordKind::Data),
            (
                "a commit marker",
                RecordKind::Marker(TransactionResult::Commit),
            ),
            (
                "an abort marker",
                RecordKind::Marker(TransactionResult::Abort),
            ),
        ];
        let ((partition, at), (words, kind)) = (self.partition(), *pick(self.random, &kinds));
        let owner = self.transaction().filter(|_| chance(self.random, 60));
        let of = owner.as_ref().map(|(name, _)| format!(" of {name}"));
        let text = format!("{partition} has {words}{}", of.unwrap_or_default());
        Some(of_state(text, move |state, it| {
            let is_owned = |record| {
                owner
                    .iter()
                    .all(|(_, txn)| is_of(record, txn.unwrap_or(it)))
            };
            let mut records = selected(&state.partitions, at).flat_map(|it| &it.log);
            records.any(|record| record.kind == kind && is_owned(record))
        }))
    }

    fn open_transaction(&mut self) -> Option<Fact> {
        let (partition, at) = self.partition();
        let text = format!("{partition} has an open transaction");
        Some(of_state(text, move |state, _| {
            let is_open = |partition: &Partition| {
                let mut records = partition
                    .log
                    .iter()
                    .filter(|it| it.kind == RecordKind::Data);
                records.any(|it| it.transactional && next_marker(partition, it).is_none())
            };
            selected(&state.partitions, at).any(|it| is_open(it))
        }))
    }

    fn consumer(&mut self) -> Option<Fact> {
        let (name, txn) = self.transaction()?;
        let who = self.one_or_any(self.scenario.consumers.len());
        let (verb, is_received) = *pick(self.random, &[("received", true), ("skipped", false)]);
        let consumer = who.map_or("a consumer".to_owned(), |it| format!("reader/{it}"));
        let text = format!("{consumer} {verb} {name}");
        Some(fact(text, move |run, at, it| {
            let reads = |partition: &Partition, range: std::ops::Range<Offset>, level| {
                let mut records = partition.log.iter().filter(|it| range.contains(&it.offset));
                records.any(|record| {
                    let is_visible = level == IsolationLevel::ReadUncommitted
                        || next_marker(partition, record) == Some(TransactionResult::Commit);
                    record.kind == RecordKind::Data
                        && is_of(record, txn.unwrap_or(it))
                        && is_visible == is_received
                })
            };
            let steps = run.path.states[..=at].windows(2).zip(&run.path.actions);
            // A seek or a rewind also changes a position.
            let mut responses = steps.filter(|(_, action)| action.line().verb == "take_aborted");
            let by_its_own = responses.any(|(step, _)| {
                let consumers =
                    selected(&step[0].consumers, who).zip(selected(&step[1].consumers, who));
                consumers.into_iter().any(|(old, new)| {
                    let partition = &step[0].partitions[usize::from(old.partition.0)];
                    (who.is_some() || old.isolation == IsolationLevel::ReadCommitted)
                        && reads(partition, old.position..new.position, old.isolation)
                })
            });
            let data = &run.path.states[at].partitions[..run.world.scenario.partitions.into()];
            let by_a_new_one = data.iter().filter(|it| !it.recovering).any(|it| {
                let readable = it.last_stable_offset().min(it.applied);
                reads(it, Offset(0)..readable, IsolationLevel::ReadCommitted)
            });
            by_its_own || who.is_none() && by_a_new_one
        }))
    }

    fn response(&mut self) -> Option<Fact> {
        let requests = "InitProducerId AddPartitionsToTxn AddOffsetsToTxn EndTxn Produce TxnOffsetCommit OffsetFetch \
                        WriteTxnMarkers VerifyPartition";
        let requests = Vec::from_iter(requests.split(' '));
        let mut seen = Vec::from_iter(self.sample.sent.iter().flatten().filter_map(response));
        seen.sort_by_key(|it| (it.error, it.request.clone()));
        seen.dedup_by_key(|it| (it.error, it.request.clone()));
        let (request, error) = match self
            .random
            .below(seen.len())
            .filter(|_| chance(self.random, 70))
        {
            Some(at) => (seen[at].request.clone(), seen[at].error),
            None => (
                pick(self.random, &requests).to_string(),
                *pick(self.random, ErrorCode::ALL),
            ),
        };
        let request = chance(self.random, 60).then_some(request);
        let is_of_broker = request
            .as_ref()
            .is_some_and(|it| requests[7..].contains(&&it[..]));
        let who = self.one_or_any(self.scenario.workloads.len());
        let who = who.filter(|_| !is_of_broker);
        let text = match (who, &request) {
            (_, None) => format!(
                "{} {} {error}",
                producer_name(who),
                pick(self.random, &["gets", "receives"])
            ),
            (None, Some(request)) => format!("{request} returns {error}"),
            (_, Some(request)) => format!("{}'s {request} fails with {error}", producer_name(who)),
        };
        Some(fact(text, move |run, at, _| {
            let mut responses = run.sent[..at].iter().flatten().filter_map(response);
            responses.any(|it| {
                it.error == error
                    && request
                        .as_ref()
                        .map_or(it.to.is_some(), |wanted| *wanted == it.request)
                    && (who.is_none() || who == it.to)
            })
        }))
    }

    fn step(&mut self) -> Option<Fact> {
        if chance(self.random, 50) {
            let actions = &self.sample.path.actions;
            let verb = Line::from(&actions[self.random.below(actions.len())?]).verb;
            // The fault of this name is tested below.
            return (verb != "upgrade").then(|| {
                fact(format!("{verb} happened"), move |run, at, _| {
                    run.path.actions[..at]
                        .iter()
                        .any(|it| it.verb().word == verb)
                })
            });
        }
        let mut faults = Vec::from_iter(self.scenario.budgets.faults().map(|(fault, _)| fault));
        let ordinary = Vec::from_iter(
            Fault::ALL
                .iter()
                .copied()
                .filter(|fault| !fault.is_variation()),
        );
        faults.push(*pick(self.random, &ordinary));
        let fault = *pick(self.random, &faults);
        Some(fact(
            format!("{} occurred", fault.name()),
            move |run, at, _| {
                let [before, now] = [0, at].map(|at| run.path.states[at].budgets.left(fault));
                // A crashed producer's transaction times out without a budget.
                let is_timeout = |it: &Action| matches!(it, Action::Timeout(..));
                now < before
                    || fault == Fault::Timer && run.path.actions[..at].iter().any(is_timeout)
            },
        ))
    }

    fn property(&mut self) -> Option<Fact> {
        let id = pick(self.random, PROPERTIES).id;
        Some(fact(
            format!("{} is violated", id.name()),
            move |run, at, _| {
                let state = &run.path.states[at];
                let mut violated = run.world.violated(state);
                if run.path.is_complete && at == run.path.actions.len() {
                    violated |= run.world.violated_terminally(state);
                }
                violated & id.bit() != 0
            },
        ))
    }

    fn comparison(&mut self) -> Option<Fact> {
        let ((left_text, left), (right_text, right)) = (self.number()?, self.number()?);
        let sign = *pick(self.random, &["<", "<=", "=", "!=", ">=", ">"]);
        let text = format!("{left_text} {sign} {right_text}");
        Some(of_state(text, move |state, _| {
            left(state).zip(right(state)).is_some_and(|(left, right)| {
                sign.contains('<') && left < right
                    || sign.contains('>') && left > right
                    || sign.contains('=') && (left == right) != sign.contains('!')
            })
        }))
    }

    fn number(&mut self) -> Option<(String, Value)> {
        fn term(text: String, of: impl Fn(&State) -> Option<i32> + 'static) -> (String, Value) {
            (text, Box::new(of))
        }
        let scenario = self.scenario;
        let p = self.random.below(scenario.partitions.into())?;
        let who = self.random.below(scenario.workloads.len())?;
        let name = producer_name(Some(who));
        let n = *pick(self.random, &[-1, 0, 1, 2, 42, 32766]);
        let mut terms = vec![
            term(n.to_string(), move |_| Some(n)),
            term(format!("p{p} log end"), move |s| {
                Some(s.partitions[p].log_end.0.into())
            }),
            term(format!("p{p} HW"), move |s| {
                Some(s.partitions[p].high_watermark.0.into())
            }),
            term(format!("p{p} last stable offset"), move |s| {
                (!s.partitions[p].recovering).then(|| s.partitions[p].last_stable_offset().0.into())
            }),
            term(format!("{name} epoch"), move |s| {
                Some(s.producers[who].identity?.producer_epoch.0.into())
            }),
            term(format!("{name} ProducerId"), move |s| {
                Some(s.producers[who].identity?.producer_id.0.into())
            }),
        ];
        if let Some(id) = self.random.below(scenario.ids) {
            let logged = move |s: &State| s.log.committed[id];
            let field = |name: &str| format!("id {id} {name}");
            terms.extend([
                term(field("epoch"), move |s| {
                    Some(logged(s)?.producer_epoch.0.into())
                }),
                term(field("ProducerId"), move |s| {
                    Some(logged(s)?.producer_id.0.into())
                }),
                term(field("PrevProducerId"), move |s| {
                    Some(logged(s)?.prev_producer_id.0.into())
                }),
                term(field("NextProducerId"), move |s| {
                    Some(logged(s)?.next?.producer_id.0.into())
                }),
                term(field("NextProducerEpoch"), move |s| {
                    Some(logged(s)?.next?.producer_epoch.0.into())
                }),
                term(field("LastProducerEpoch"), move |s| {
                    // An ID that the log has deleted has no fields.
                    logged(s)?;
                    Some(
                        s.leader()?.slots[id]
                            .metadata?
                            .last_producer_epoch?
                            .0
                            .into(),
                    )
                }),
            ]);
        }
        if let Some(at) = self.random.below(scenario.consumers.len()) {
            terms.push(term(format!("reader/{at} position"), move |s| {
                let consumer = &s.consumers[at];
                consumer.is_assigned.then_some(consumer.position.0.into())
            }));
        }
        if scenario.offsets {
            terms.extend([
                term("group generation".to_owned(), |s| {
                    Some(s.group.as_ref()?.generation.0.into())
                }),
                term("group committed offset".to_owned(), |s| {
                    let is_loaded = !s.offsets_partition()?.recovering;
                    is_loaded.then_some(s.group.as_ref()?.committed.0.into())
                }),
            ]);
        }
        Some(terms.swap_remove(self.random.below(terms.len())?))
    }
}

struct Response {
    request: String,
    /// The producer, unless the response is for a broker.
    to: Option<usize>,
    error: ErrorCode,
}

fn response(message: &Message) -> Option<Response> {
    let (request, to, error) = match *message {
        Message::CoordinatorResponse(it) => {
            (format!("{:?}", it.request), Some(it.correlation), it.error)
        }
        Message::ProduceResponse {
            correlation, error, ..
        } => ("Produce".to_owned(), Some(correlation), error),
        Message::TxnOffsetCommitResponse { correlation, error } => {
            ("TxnOffsetCommit".to_owned(), Some(correlation), error)
        }
        Message::OffsetFetchResponse {
            correlation, error, ..
        } => ("OffsetFetch".to_owned(), Some(correlation), error),
        Message::WriteTxnMarkersResponse(it) => ("WriteTxnMarkers".to_owned(), None, it.error),
        Message::VerifyResponse { error, .. } => ("VerifyPartition".to_owned(), None, error),
        _ => return None,
    };
    Some(Response {
        request,
        to: to.map(|it| it.producer.0.into()),
        error,
    })
}

fn producer_name(index: Option<usize>) -> &'static str {
    index.map_or("a producer", |it| ["P", "Q", "R", "S"][it])
}

fn selected<T>(all: &[T], index: Option<usize>) -> impl Iterator<Item = &T> {
    index.map_or(all, |it| &all[it..=it]).iter()
}

fn is_of(record: &Record, transaction: Transaction) -> bool {
    record.ghost.ghost_reveal(0) == Some(transaction)
}

fn next_marker(partition: &Partition, record: &Record) -> Option<TransactionResult> {
    let later = partition.log.iter().filter(|it| it.offset > record.offset);
    let mut own = later.filter(|it| it.identity.producer_id == record.identity.producer_id);
    own.find_map(|it| match it.kind {
        RecordKind::Marker(result) => Some(result),
        RecordKind::Data | RecordKind::Emptied => None,
    })
}
