//! Validates recordings against the model: correct ones are accepted, and each corruption is rejected at the event that shows
//! it.

mod groups;
mod prepared;

use fencepost_conformance::recording::{
    Event, Fetched, Pair, PartitionId, RecordedRequest, RecordedResponse, Rejection, Sent, Stored,
    Validator, Written,
};
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::types::TransactionVersion;
use std::collections::BTreeMap;
use std::time::Instant;

/// A recording of a correct TV2 broker and its clients.
#[derive(Default)]
struct Recording {
    events: Vec<Event>,
    logs: BTreeMap<PartitionId, Vec<Stored>>,
    next_producer_id: i64,
}

impl Recording {
    fn exchange(&mut self, request: RecordedRequest, answer: RecordedResponse) -> usize {
        let exchange = self.events.len() as u64;
        self.events.push(Event::Asked { exchange, request });
        self.events.push(Event::Answered { exchange, answer });
        self.events.len()
    }

    fn init(&mut self, id: &str) -> Pair {
        self.next_producer_id += 1;
        let producer = (1_000 + self.next_producer_id, 0);
        let request = RecordedRequest::InitProducerId {
            id: Some(id.to_owned()),
            expected: None,
            two_phase: false,
            keep_prepared: false,
        };
        self.exchange(request, identity(0, producer));
        producer
    }

    fn produce(&mut self, id: &str, producer: Pair, at: &PartitionId, sequence: i32) {
        let log = self.logs.entry(at.clone()).or_default();
        let offset = log.last().map_or(0, |it| it.last + 1);
        log.push(Stored {
            offset,
            last: offset + 1,
            producer,
            sequence,
            transactional: true,
            marker: None,
        });
        let sent = Sent {
            at: at.clone(),
            producer,
            sequence,
            count: 2,
            transactional: true,
        };
        let request = RecordedRequest::Produce {
            version: 12,
            id: Some(id.to_owned()),
            batches: vec![sent],
        };
        let written = vec![Written {
            at: at.clone(),
            error: 0,
            offset,
        }];
        self.exchange(request, RecordedResponse::Produce { written });
    }

    fn end(&mut self, id: &str, producer: Pair, commit: bool, places: &[&PartitionId]) -> Pair {
        let next = (producer.0, producer.1 + 1);
        let request = RecordedRequest::EndTxn {
            version: 5,
            id: id.to_owned(),
            producer,
            commit,
        };
        self.exchange(request, identity(0, next));
        for place in places {
            let log = self.logs.entry((*place).clone()).or_default();
            let offset = log.last().map_or(0, |it| it.last + 1);
            log.push(Stored {
                offset,
                last: offset,
                producer: next,
                sequence: -1,
                transactional: true,
                marker: Some(commit),
            });
        }
        next
    }

    /// A read_committed Fetch from `from` to the last stable offset.
    fn fetch(&mut self, at: &PartitionId, from: i64) -> i64 {
        let log = self.logs.entry(at.clone()).or_default().clone();
        let end = log.last().map_or(0, |it| it.last + 1);
        let mut open: BTreeMap<i64, i64> = BTreeMap::new();
        let mut aborted = Vec::new();
        for batch in &log {
            match batch.marker {
                Some(commit) => {
                    let first = open.remove(&batch.producer.0);
                    if let Some(first) = first.filter(|_| !commit && batch.offset >= from) {
                        aborted.push((batch.producer.0, first));
                    }
                }
                None => {
                    open.entry(batch.producer.0).or_insert(batch.offset);
                }
            }
        }
        let stable = open.values().min().copied().unwrap_or(end);
        let batches = log
            .into_iter()
            .filter(|it| it.offset >= from && it.last < stable)
            .collect();
        let fetched = Fetched {
            at: at.clone(),
            error: 0,
            high_watermark: end,
            last_stable_offset: stable,
            aborted,
            batches,
        };
        let request = RecordedRequest::Fetch {
            committed: true,
            partitions: vec![(at.clone(), from)],
        };
        let answer = RecordedResponse::Fetch {
            partitions: vec![fetched],
        };
        self.exchange(request, answer);
        stable
    }
}

fn identity(error: i16, producer: Pair) -> RecordedResponse {
    RecordedResponse::Identity {
        error,
        producer,
        ongoing: None,
    }
}

fn place(partition: i32) -> PartitionId {
    ("topic".to_owned(), partition)
}

/// Two transactional IDs commit and abort on two partitions, while a consumer follows.
fn honest() -> Recording {
    let mut run = Recording::default();
    let (p0, p1) = (place(0), place(1));
    let mut identities = [("a", run.init("a")), ("b", run.init("b"))];
    let mut position = 0;
    for round in 0..6 {
        for (id, identity) in &mut identities {
            run.produce(id, *identity, &p0, 0);
            run.produce(id, *identity, &p0, 2);
            run.produce(id, *identity, &p1, 0);
            position = run.fetch(&p0, position);
            *identity = run.end(id, *identity, round % 3 != 1, &[&p0, &p1]);
            position = run.fetch(&p0, position);
        }
    }
    run.fetch(&p0, 0);
    run.fetch(&p1, 0);
    run
}

fn judged(events: &[Event]) -> Result<Validator, Rejection> {
    let mut validator = Validator::with_rules(ProtocolRules::kafka(TransactionVersion::Tv2));
    for event in events {
        validator.event(event)?;
    }
    Ok(validator)
}

#[test]
fn a_correct_recording_validates() {
    let run = honest();
    let validator = judged(&run.events).unwrap_or_else(|refusal| panic!("{refusal}"));
    let summary = validator.summary();
    assert_eq!(summary.given_up, 0);
    assert!(summary.judged > 60, "{summary:?}");
    assert_eq!((summary.ids, summary.partitions), (2, 2));
}

#[test]
fn a_late_response_to_an_earlier_init_producer_id_is_not_the_current_epoch() {
    let mut run = Recording::default();
    let (id, _) = run.init("a");
    run.init("a");
    *identities(&mut run.events).nth(1).expect("two responses").1 = (id, 1);
    run.events[1..].rotate_left(1);
    run.produce("a", (id, 1), &place(0), 0);
    assert_eq!(judged(&run.events).err(), None);
}

/// The responses, with their event indices.
fn answers(events: &mut [Event]) -> impl Iterator<Item = (usize, &mut RecordedResponse)> {
    events
        .iter_mut()
        .enumerate()
        .filter_map(|(at, event)| match event {
            Event::Answered { answer, .. } => Some((at, answer)),
            Event::Asked { .. }
            | Event::Lost { .. }
            | Event::Shows { .. }
            | Event::Logged { .. }
            | Event::Appended { .. } => None,
        })
}

fn identities(events: &mut [Event]) -> impl Iterator<Item = (usize, &mut Pair)> {
    answers(events).filter_map(|(at, answer)| match answer {
        RecordedResponse::Identity { producer, .. } => Some((at, producer)),
        _ => None,
    })
}

fn fetches(events: &mut [Event]) -> impl Iterator<Item = (usize, &mut Fetched)> {
    answers(events).filter_map(|(at, answer)| match answer {
        RecordedResponse::Fetch { partitions } => Some((at, &mut partitions[0])),
        _ => None,
    })
}

/// A corruption: it edits the recording and returns the number of the event that shows it, from 1.
type Corruption = (&'static str, fn(&mut Vec<Event>) -> usize, &'static str);

const CORRUPTIONS: [Corruption; 13] = [
    (
        "a producer ID assigned twice",
        |events| {
            let first = identities(events)
                .next()
                .map(|(_, it)| *it)
                .expect("an init");
            let (at, second) = identities(events).nth(1).expect("a second init");
            *second = first;
            at + 1
        },
        "S8",
    ),
    (
        "an EndTxn without an epoch bump",
        |events| {
            let (at, end) = identities(events).nth(2).expect("an EndTxn");
            end.1 -= 1;
            at + 1
        },
        "EndTxn",
    ),
    (
        "an EndTxn that bumps the epoch twice",
        |events| {
            let (at, end) = identities(events).nth(3).expect("an EndTxn");
            end.1 += 1;
            at + 1
        },
        "EndTxn",
    ),
    (
        "an EndTxn rejected for no reason",
        |events| {
            let found = answers(events)
                .filter(|(_, it)| matches!(it, RecordedResponse::Identity { .. }))
                .nth(2);
            let (at, end) = found.expect("an EndTxn");
            *end = identity(49, (-1, -1));
            at + 1
        },
        "INVALID_PRODUCER_ID_MAPPING",
    ),
    (
        "a batch rejected for no reason",
        |events| {
            let found =
                answers(events).find(|(_, it)| matches!(it, RecordedResponse::Produce { .. }));
            let (at, produce) = found.expect("a batch");
            *produce = RecordedResponse::Produce {
                written: vec![Written {
                    at: place(0),
                    error: 49,
                    offset: -1,
                }],
            };
            at + 1
        },
        "Produce",
    ),
    (
        "two batches at one offset",
        |events| {
            let found = answers(events)
                .filter(|(_, it)| matches!(it, RecordedResponse::Produce { .. }))
                .nth(1);
            let (at, produce) = found.expect("a batch");
            *produce = RecordedResponse::Produce {
                written: vec![Written {
                    at: place(0),
                    error: 0,
                    offset: 0,
                }],
            };
            at + 1
        },
        "offset 0",
    ),
    (
        "a batch written twice",
        |events| {
            let last = fetches(events).last().map(|(at, _)| at).expect("a fetch");
            let (_, fetch) = fetches(events).last().expect("a fetch");
            let mut again = fetch.batches[0].clone();
            let end = fetch.high_watermark;
            (again.offset, again.last) = (end, end + 1);
            fetch.batches.push(again);
            fetch.high_watermark += 2;
            fetch.last_stable_offset += 2;
            last + 1
        },
        "S6",
    ),
    (
        "a marker left out",
        |events| {
            let (at, fetch) = fetches(events).last().expect("a fetch of everything");
            let marker = fetch.batches.iter().position(|it| it.marker.is_some());
            fetch.batches.remove(marker.expect("a marker"));
            at + 1
        },
        "are missing",
    ),
    (
        "a commit turned into an abort",
        |events| {
            let (at, fetch) = fetches(events)
                .find(|(_, it)| it.batches.iter().any(|b| b.marker == Some(true)))
                .expect("a marker");
            for marker in fetch.batches.iter_mut().filter(|it| it.marker.is_some()) {
                marker.marker = Some(false);
            }
            at + 1
        },
        "",
    ),
    (
        "a marker with the previous epoch",
        |events| {
            let (at, fetch) = fetches(events)
                .find(|(_, it)| it.batches.iter().any(|b| b.marker.is_some()))
                .expect("a marker");
            for marker in fetch.batches.iter_mut().filter(|it| it.marker.is_some()) {
                marker.producer.1 -= 1;
            }
            at + 1
        },
        "marker",
    ),
    (
        "a last stable offset past an open transaction",
        |events| {
            let (at, fetch) = fetches(events).next().expect("a fetch");
            fetch.last_stable_offset = fetch.high_watermark;
            at + 1
        },
        "S11",
    ),
    (
        "a last stable offset that goes back",
        |events| {
            let (at, fetch) = fetches(events).nth(4).expect("a fetch");
            fetch.last_stable_offset = 0;
            fetch.batches.clear();
            at + 1
        },
        "S10",
    ),
    (
        "aborted data missing from the aborted list",
        |events| {
            let (at, fetch) = fetches(events)
                .find(|(_, it)| !it.aborted.is_empty())
                .expect("an abort");
            fetch.aborted.clear();
            at + 1
        },
        "S2",
    ),
];

#[test]
fn every_corruption_is_rejected_at_its_event() {
    for (story, corrupt, word) in CORRUPTIONS {
        let mut events = honest().events;
        let shows = corrupt(&mut events);
        match judged(&events) {
            Ok(validator) => panic!("{story}: not rejected, {:?}", validator.summary()),
            Err(refusal) => {
                assert_eq!(refusal.event, shows as u64, "{story}: {refusal}");
                assert!(refusal.why.contains(word), "{story}: {refusal}");
            }
        }
    }
}

#[test]
fn a_compacted_batch_is_accepted_only_with_expiry() {
    let mut events = honest().events;
    let (_, fetch) = fetches(&mut events).last().expect("a fetch of everything");
    assert_eq!(fetch.batches.remove(2).marker, None);
    assert!(judged(&events).is_err());
    let mut lenient =
        Validator::with_rules(ProtocolRules::kafka(TransactionVersion::Tv2)).with_expiry(true);
    assert_eq!(events.iter().try_for_each(|it| lenient.event(it)), Ok(()));
}

#[test]
fn the_bump_of_an_expired_id_may_get_the_error_of_any_release() {
    let (mapping, fenced, invalid_state) = (49, 90, 48);
    let accepts = |error, may_expire| {
        let mut recording = Recording::default();
        let bump = RecordedRequest::InitProducerId {
            id: Some("idle".to_owned()),
            expected: Some(recording.init("idle")),
            two_phase: false,
            keep_prepared: false,
        };
        recording.exchange(bump, identity(error, (-1, -1)));
        let rules = ProtocolRules::kafka(TransactionVersion::Tv1);
        let mut validator = Validator::with_rules(rules).with_expiry(may_expire);
        recording
            .events
            .iter()
            .all(|it| validator.event(it).is_ok())
    };
    assert!(accepts(mapping, true) && accepts(fenced, true));
    assert!(!accepts(mapping, false) && !accepts(invalid_state, true));
}

#[test]
fn swapped_responses_are_rejected() {
    let mut events = honest().events;
    let ends: Vec<usize> = answers(&mut events)
        .filter(|(_, it)| matches!(it, RecordedResponse::Identity { .. }))
        .map(|(at, _)| at)
        .skip(2)
        .take(2)
        .collect();
    let take = |event: &Event| match event {
        Event::Answered { answer, .. } => answer.clone(),
        _ => panic!("a response"),
    };
    let (first, second) = (take(&events[ends[0]]), take(&events[ends[1]]));
    for (at, answer) in [(ends[0], second), (ends[1], first)] {
        if let Event::Answered { answer: place, .. } = &mut events[at] {
            *place = answer;
        }
    }
    let refusal = judged(&events).expect_err("swapped");
    assert_eq!(refusal.event, ends[0] as u64 + 1, "{refusal}");
}

/// Measures validation throughput with many transactional IDs, as on a busy broker.
#[test]
#[ignore = "a measurement"]
fn validation_throughput_over_a_million_events() {
    let mut run = Recording::default();
    let places = [place(0), place(1)];
    let mut identities: Vec<(String, Pair)> = Vec::new();
    for n in 0..100 {
        let id = format!("id{n}");
        let identity = run.init(&id);
        identities.push((id, identity));
    }
    let mut positions = [0, 0];
    while run.events.len() < 1_000_000 {
        for (n, (id, identity)) in identities.iter_mut().enumerate() {
            let at = &places[n % 2];
            run.produce(id, *identity, at, 0);
            run.produce(id, *identity, at, 2);
            *identity = run.end(id, *identity, n % 3 != 1, &[at]);
        }
        for (at, position) in places.iter().zip(&mut positions) {
            *position = run.fetch(at, *position);
            // Drop the batches that have been fetched.
            if let Some(log) = run.logs.get_mut(at) {
                log.drain(..log.len().saturating_sub(1));
            }
        }
    }
    let begun = Instant::now();
    let validator = judged(&run.events).unwrap_or_else(|refusal| panic!("{refusal}"));
    let seconds = begun.elapsed().as_secs_f64();
    println!(
        "{} events in {seconds:.1} s: {:.0} a minute; {:?}",
        run.events.len(),
        run.events.len() as f64 / seconds * 60.0,
        validator.summary()
    );
}
