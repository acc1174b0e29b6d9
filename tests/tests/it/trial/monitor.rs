//! Checks a recording against those of the proof's assumptions that constrain a producer's requests.
//!
//! A response is recorded before its client has it, so a client that waits for a response never appears to overtake it.

use std::collections::{BTreeMap, BTreeSet};

use fencepost_conformance::recording::{
    Event, Pair, PartitionId, RecordedRequest, RecordedResponse, Sent,
};

/// The first version of Produce that adds its partition to the transaction.
const TV2_VERSION: i16 = 12;
const DUPLICATE_SEQUENCE_NUMBER: i16 = 46;

/// The names of the monitored assumptions in the proof.
const CLIENTS: &str = "clients";
const FLUSH: &str = "flush";
const REGISTRATION: &str = "registration";

/// What a recording shows about the producers of one transactional ID.
#[derive(Debug, Default)]
pub(super) struct Findings {
    pub uses_tv2: bool,
    /// How often each assumption was violated.
    pub violated: BTreeMap<&'static str, usize>,
    /// How often a producer had an occasion to violate each, such as a request whose response was lost.
    pub occasions: BTreeMap<&'static str, usize>,
}

impl Findings {
    /// The manual's cells for the transaction version and the theorems.
    pub(super) fn cells(&self) -> [String; 2] {
        let version = if self.uses_tv2 { "TV2" } else { "TV1" };
        let names = Vec::from_iter(self.violated.keys().map(|it| format!("`{it}`")));
        let is_tested = [CLIENTS, FLUSH]
            .iter()
            .all(|it| self.occasions.contains_key(it));
        let theorems = if !names.is_empty() {
            format!("None: violates {}", names.join(" and "))
        } else if !is_tested {
            "Inconclusive".to_owned()
        } else if self.uses_tv2 {
            "All".to_owned()
        } else {
            "All, with the connection fence".to_owned()
        };
        [version.to_owned(), theorems]
    }

    fn note(&mut self, assumption: &'static str, is_violated: bool) {
        *self.occasions.entry(assumption).or_default() += 1;
        if is_violated {
            *self.violated.entry(assumption).or_default() += 1;
        }
    }
}

#[derive(Debug, Default)]
struct Batch {
    /// The exchanges of its copies that have no response.
    unanswered: BTreeSet<u64>,
    is_acknowledged: bool,
}

/// The requests of one producer ID and epoch between two successful EndTxn requests.
#[derive(Debug, Default)]
struct Transaction {
    /// By partition and first sequence.
    batches: BTreeMap<(PartitionId, i32), Batch>,
    has_added: bool,
    /// The number of EndTxn requests.
    ends: usize,
}

impl Transaction {
    fn has_unanswered_write(&self) -> bool {
        self.batches.values().any(|it| !it.unanswered.is_empty())
    }
}

#[derive(Default)]
struct Monitor {
    open: BTreeMap<Pair, Transaction>,
    findings: Findings,
}

/// Monitors the requests with this transactional ID.
pub(super) fn check(events: &[Event], transactional_id: &str) -> Findings {
    let mut monitor = Monitor::default();
    let mut pending = BTreeMap::new();
    for event in events {
        if let Event::Asked { exchange, request } = event
            && let Some(producer) = sender(request, transactional_id)
        {
            pending.insert(exchange, producer);
            monitor.on_request(*exchange, producer, request);
        } else if let Event::Answered { exchange, answer } = event
            && let Some(producer) = pending.remove(exchange)
        {
            monitor.on_response(*exchange, producer, answer);
        }
    }
    // A producer that was replaced after a failed EndTxn had that occasion too.
    for _ in monitor.open.values().filter(|it| it.ends > 0) {
        monitor.findings.note(CLIENTS, false);
    }
    monitor.findings
}

/// The producer ID and epoch of a request that is part of a transaction with this ID.
fn sender(request: &RecordedRequest, transactional_id: &str) -> Option<Pair> {
    let (id, producer) = match request {
        RecordedRequest::AddPartitions { id, producer, .. }
        | RecordedRequest::EndTxn { id, producer, .. } => (id, producer),
        // @platformatic/kafka uses the version for brokers.
        RecordedRequest::BrokerAdditions { transactions } => {
            transactions.first().map(|it| (&it.id, &it.producer))?
        }
        RecordedRequest::Produce { id, batches, .. } => (id.as_ref()?, &batches.first()?.producer),
        _ => return None,
    };
    (id == transactional_id).then_some(*producer)
}

impl Monitor {
    fn on_request(&mut self, exchange: u64, producer: Pair, request: &RecordedRequest) {
        if let RecordedRequest::EndTxn { commit, .. } = request {
            return self.end(producer, *commit);
        }
        if let RecordedRequest::Produce {
            version, batches, ..
        } = request
        {
            self.findings.uses_tv2 = *version >= TV2_VERSION;
            batches.iter().for_each(|it| self.write(exchange, it));
        }
    }

    fn write(&mut self, exchange: u64, batch: &Sent) {
        let transaction = self.open.entry(batch.producer).or_default();
        let key = (batch.at.clone(), batch.sequence);
        if transaction.ends > 0 && !transaction.batches.contains_key(&key) {
            // The producer has begun its next transaction without a successful EndTxn.
            self.findings.note(CLIENTS, true);
        }
        if !self.findings.uses_tv2 {
            self.findings.note(REGISTRATION, !transaction.has_added);
        }
        transaction
            .batches
            .entry(key)
            .or_default()
            .unanswered
            .insert(exchange);
    }

    fn end(&mut self, producer: Pair, is_commit: bool) {
        let transaction = self.open.entry(producer).or_default();
        transaction.ends += 1;
        if transaction.ends > 1 {
            return self.findings.note(CLIENTS, false);
        }
        let is_flushed = transaction.batches.values().all(|it| it.is_acknowledged);
        if is_commit && (!is_flushed || transaction.has_unanswered_write()) {
            self.findings.note(FLUSH, !is_flushed);
        }
    }

    fn on_response(&mut self, exchange: u64, producer: Pair, response: &RecordedResponse) {
        match response {
            RecordedResponse::Identity { error: 0, .. } => {
                self.open.remove(&producer);
            }
            RecordedResponse::Plain { error: 0 } => {
                self.open.entry(producer).or_default().has_added = true
            }
            RecordedResponse::Each { verdicts } if verdicts.iter().all(|it| it.error == 0) => {
                self.open.entry(producer).or_default().has_added = true;
            }
            RecordedResponse::Produce { written } => {
                for ((partition, _), batch) in &mut self.open.entry(producer).or_default().batches {
                    let result = written.iter().find(|it| it.at == *partition);
                    let has_succeeded =
                        result.is_some_and(|it| [0, DUPLICATE_SEQUENCE_NUMBER].contains(&it.error));
                    batch.is_acknowledged |= batch.unanswered.remove(&exchange) && has_succeeded;
                }
            }
            _ => {}
        }
    }
}

/// A recording from words. `add`, `write0` (by sequence), `commit` and `abort` are requests, `ok` and `error` respond to the latest
/// one that has no response, and `bump` changes the epoch.
fn recording(script: &str) -> Vec<Event> {
    use fencepost_conformance::recording::Written;
    let (id, at) = (|| "id".to_owned(), || ("t".to_owned(), 0));
    let (mut producer, mut pending, mut events) = ((1, 0), Vec::new(), Vec::new());
    for (exchange, word) in (0..).zip(script.split(' ')) {
        let request = match word {
            "bump" => {
                producer.1 += 1;
                continue;
            }
            "ok" | "error" => {
                let error = if word == "ok" { 0 } else { 15 };
                let (exchange, request) = pending.pop().unwrap();
                let answer = match request {
                    RecordedRequest::AddPartitions { .. } => RecordedResponse::Plain { error },
                    RecordedRequest::EndTxn { .. } => RecordedResponse::Identity {
                        error,
                        producer,
                        ongoing: None,
                    },
                    _ => RecordedResponse::Produce {
                        written: vec![Written {
                            at: at(),
                            error,
                            offset: 0,
                        }],
                    },
                };
                events.push(Event::Answered { exchange, answer });
                continue;
            }
            "add" => RecordedRequest::AddPartitions {
                id: id(),
                producer,
                partitions: vec![at()],
            },
            "commit" | "abort" => RecordedRequest::EndTxn {
                version: 3,
                id: id(),
                producer,
                commit: word == "commit",
            },
            _ => {
                let sequence = word.strip_prefix("write").unwrap().parse().unwrap();
                let batch = Sent {
                    at: at(),
                    producer,
                    sequence,
                    count: 1,
                    transactional: true,
                };
                RecordedRequest::Produce {
                    version: 9,
                    id: Some(id()),
                    batches: vec![batch],
                }
            }
        };
        pending.push((exchange, request.clone()));
        events.push(Event::Asked { exchange, request });
    }
    events
}

#[test]
fn each_assumption_is_violated_only_beyond_its_boundary() {
    let cases = [
        ("add ok write0 ok commit ok add ok write1 ok abort ok", None),
        ("add error add ok abort ok", None),
        ("add abort", None),
        ("add write0", Some(REGISTRATION)),
        ("add error write0", Some(REGISTRATION)),
        ("add ok write0 ok commit ok write1", Some(REGISTRATION)),
        ("add ok write0 ok abort abort ok add ok write1", None),
        ("add ok write0 ok abort error write1", Some(CLIENTS)),
        ("add ok write0 ok abort bump add ok write0", None),
        ("add ok write0 write0 ok commit", None),
        ("add ok write0 commit", Some(FLUSH)),
        ("add ok write0 error commit", Some(FLUSH)),
        // The connection fence stops the abandoned write.
        ("add ok write0 abort ok add", None),
    ];
    for (script, expected) in cases {
        let events = recording(script);
        let violated = check(&events, "id").violated.into_keys();
        assert_eq!(Vec::from_iter(violated), expected.as_slice(), "{script}");
        assert!(check(&events, "other").occasions.is_empty());
        assert!(expected.is_none_or(|it| fencepost_proof::assumptions::NAMES.contains(&it)));
    }
}

#[test]
fn a_client_is_covered_only_if_it_had_occasion_to_violate_each_assumption() {
    let retry = "add ok write0 ok commit commit ok";
    let theorems = |script: &str| check(&recording(script), "id").cells()[1].clone();
    assert_eq!(theorems(retry), "Inconclusive");
    let both = format!("{retry} add ok write1 write1 ok commit ok");
    assert_eq!(theorems(&both), "All, with the connection fence");
}
