//! Extracts evidence from a recording: non-retriable errors, transactions left open, and how far consumers could finally read.

use super::incident::{Incident, OpenTransaction, Rejection, Transaction};
use super::query::{Query, Severity, TWO_PHASE_TIMEOUT_MS};
use super::summary::printable;
use crate::causes::Constraints;
use crate::recording::Recording;
use fencepost_conformance::recording::{
    Event, Pair, PartitionId, RecordedRequest, RecordedResponse, Sent, is_rejection,
};
use fencepost_model::exit::Failure;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::system::Fault;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The fact for a partition with an undecided transaction.
const BEHIND: &str = "last stable offset < high watermark";

/// The state accumulated from the requests so far.
#[derive(Default)]
struct Run {
    /// Requests that have no response yet.
    in_flight: BTreeMap<u64, RecordedRequest>,
    /// Each partition's last stable offset at its latest fetch, if that was below the high watermark.
    behind: BTreeMap<PartitionId, Option<i64>>,
    /// The transactional ID whose open transaction began at that offset.
    holders: BTreeMap<PartitionId, String>,
    /// The transactional IDs with an open transaction.
    begun: BTreeMap<String, Begun>,
    /// The partitions that each ID has added since its last EndTxn or InitProducerId, if the recording has one.
    added: BTreeMap<String, BTreeSet<PartitionId>>,
    /// The IDs that were last initialized for two-phase commit (KIP-939).
    two_phase: BTreeSet<String>,
    /// IDs whose requests were rejected because of their epoch.
    refused: BTreeSet<String>,
    /// The number of InitProducerId requests without a current epoch, per ID.
    instances: BTreeMap<String, u32>,
    /// IDs that were rejected but later succeeded with the same epoch, so no other instance had fenced them.
    kept: BTreeSet<String>,
    /// Faults that cannot be ruled out.
    possible_faults: BTreeSet<Fault>,
    /// The batches and requests sent so far, to detect duplicates.
    sent: BTreeSet<String>,
    /// Whether some producer has no transactional ID.
    without_id: bool,
    /// Whether offsets were committed or read.
    with_offsets: bool,
}

/// The faults that are observable in a recording.
const SHOWN: [Fault; 3] = [Fault::ResendRequest, Fault::ResendBatch, Fault::GiveUp];

/// A transaction that has not been ended.
#[derive(Default)]
struct Begun {
    producer: Option<Pair>,
    /// The partitions written to, each with its first offset.
    partitions: BTreeMap<PartitionId, Option<i64>>,
}

/// Returns the number of the last line if it is truncated.
pub(super) fn read(
    path: &Path,
    query: &mut Query,
    incident: &mut Incident,
) -> Result<Option<u64>, Failure> {
    let mut recording = Recording::open(path)?;
    let mut run = Run::default();
    while let Some(event) = recording.next_event()? {
        match event {
            Event::Asked { exchange, request } => {
                if let RecordedRequest::InitProducerId {
                    two_phase,
                    keep_prepared,
                    ..
                } = request
                {
                    query.seen.two_phase |= two_phase || keep_prepared;
                }
                run.on_request(&request);
                run.in_flight.insert(exchange, request);
            }
            Event::Answered { exchange, answer } => {
                let request = run.in_flight.remove(&exchange);
                run.on_response(request.as_ref(), &answer);
                let Some(word) = request.as_ref().and_then(word) else {
                    continue;
                };
                let rejected = request
                    .as_ref()
                    .map(|it| rejections(it, word, &answer, exchange));
                incident.refused.extend(rejected.into_iter().flatten());
                for error in errors(&answer).into_iter().filter_map(fatal_error) {
                    query.add_rejection(format!("{word} answered {}", newest(word, error).name()));
                }
            }
            Event::Lost { exchange } => {
                if run.in_flight.remove(&exchange).is_some() {
                    run.possible_faults.extend(SHOWN);
                }
            }
            Event::Shows { .. } | Event::Logged { .. } | Event::Appended { .. } => {}
        }
    }
    // A client that got no response may have given up, or retried on another broker.
    if run.in_flight.values().any(|it| word(it).is_some()) {
        run.possible_faults.extend(SHOWN);
    }
    let without = SHOWN
        .into_iter()
        .filter(|it| !run.possible_faults.contains(it));
    query.seen = Constraints {
        two_phase: query.seen.two_phase,
        with_ids: !run.without_id,
        without_offsets: !run.with_offsets,
        shared: run.instances.values().any(|many| *many > 1),
        alone: run.refused.iter().all(|id| run.kept.contains(id))
            && run.instances.values().all(|many| *many == 1),
        without: without.collect(),
    };
    let behind = run
        .behind
        .iter()
        .filter_map(|(at, from)| Some((at, (*from)?)));
    for (at, from) in behind {
        let starts = run.begun.values().filter_map(|it| it.partitions.get(at));
        if starts.min().is_some_and(|it| *it <= Some(from)) {
            query.partition(&named(at), Severity::Open, BEHIND);
            continue;
        }
        query.hanging(&named(at), BEHIND);
        // The last stable offset is the start of the first open transaction.
        incident.holds(OpenTransaction {
            partition: named(at),
            from: Some(from),
            ..OpenTransaction::default()
        });
    }
    run.finish(incident);
    Ok(recording.cut_off())
}

fn named((topic, partition): &PartitionId) -> String {
    format!("{topic}-{partition}")
}

impl Run {
    fn on_request(&mut self, request: &RecordedRequest) {
        self.copies(request);
        self.with_offsets |= matches!(
            request,
            RecordedRequest::AddOffsets { .. }
                | RecordedRequest::TxnOffsetCommit { .. }
                | RecordedRequest::OffsetCommit { .. }
                | RecordedRequest::OffsetFetch { .. }
        );
        match request {
            RecordedRequest::Produce {
                id: Some(id),
                batches,
                version,
            } => {
                // Before version 12, a batch does not add its partition, so the coordinator does not know of it (KAFKA-12671).
                let added = self.added.get(id).filter(|_| *version < 12);
                let is_added = |it: &&Sent| added.is_none_or(|added| added.contains(&it.at));
                for it in batches.iter().filter(is_added) {
                    let begun = self.begun.entry(id.clone()).or_default();
                    begun.producer = Some(it.producer);
                    begun.partitions.entry(it.at.clone()).or_default();
                }
            }
            RecordedRequest::AddPartitions { id, producer, .. }
            | RecordedRequest::AddOffsets { id, producer }
            | RecordedRequest::TxnOffsetCommit { id, producer, .. } => {
                self.begun.entry(id.clone()).or_default().producer = Some(*producer);
                if let RecordedRequest::AddPartitions { partitions, .. } = request
                    && let Some(added) = self.added.get_mut(id)
                {
                    added.extend(partitions.iter().cloned());
                }
            }
            RecordedRequest::EndTxn { id, .. } => self.end(id),
            RecordedRequest::InitProducerId {
                id: Some(id),
                expected,
                two_phase,
                keep_prepared,
            } => {
                if !keep_prepared {
                    self.end(id);
                    self.two_phase.remove(id);
                }
                self.two_phase.extend(two_phase.then(|| id.clone()));
                *self.instances.entry(id.clone()).or_default() += u32::from(expected.is_none());
            }
            _ => {}
        }
    }

    fn end(&mut self, id: &str) {
        self.begun.remove(id);
        self.added.insert(id.to_owned(), BTreeSet::new());
    }

    /// Detects duplicate requests and batches.
    fn copies(&mut self, request: &RecordedRequest) {
        if let RecordedRequest::Produce { id, batches, .. } = request {
            self.without_id |= id.is_none();
            for it in batches {
                let batch = format!("{:?} {:?} {}", it.at, it.producer, it.sequence);
                if !self.sent.insert(batch) {
                    self.possible_faults
                        .extend([Fault::ResendBatch, Fault::GiveUp]);
                }
            }
        } else if word(request).is_some() && !self.sent.insert(format!("{request:?}")) {
            self.possible_faults.insert(Fault::ResendRequest);
        }
    }

    fn on_response(&mut self, request: Option<&RecordedRequest>, response: &RecordedResponse) {
        if let Some(RecordedRequest::EndTxn { id, .. }) = request
            && errors(response) == [0]
        {
            // The last Fetch preceded the end, so it says nothing about the marker.
            for (at, _) in self.holders.extract_if(.., |_, holder| holder == id) {
                self.behind.remove(&at);
            }
        }
        match (request, response) {
            (_, RecordedResponse::Fetch { partitions }) => {
                for it in partitions.iter().filter(|it| it.last_stable_offset >= 0) {
                    let is_behind = it.last_stable_offset < it.high_watermark;
                    let offset = is_behind.then_some(it.last_stable_offset);
                    self.behind.insert(it.at.clone(), offset);
                    let holds =
                        |begun: &Begun| is_behind && begun.partitions.get(&it.at) == Some(&offset);
                    match self.begun.iter().find(|(_, begun)| holds(begun)) {
                        Some((id, _)) => self.holders.insert(it.at.clone(), id.clone()),
                        None => self.holders.remove(&it.at),
                    };
                }
            }
            (
                Some(RecordedRequest::Produce { id: Some(id), .. }),
                RecordedResponse::Produce { written },
            ) => {
                if written.iter().any(|it| fatal_error(it.error).is_some()) {
                    self.refused.insert(id.clone());
                }
                let Some(begun) = self.begun.get_mut(id) else {
                    return;
                };
                for it in written {
                    // A rejected batch does not open a transaction.
                    match begun.partitions.get_mut(&it.at) {
                        Some(None) if it.error != 0 => drop(begun.partitions.remove(&it.at)),
                        Some(from @ None) => *from = Some(it.offset),
                        _ => {}
                    }
                }
            }
            (Some(RecordedRequest::EndTxn { id, .. }), _)
                if self.refused.contains(id) && errors(response) == [0] =>
            {
                self.kept.insert(id.clone());
            }
            _ => {}
        }
    }

    /// Adds the transactions that are still open to the incident.
    fn finish(self, incident: &mut Incident) {
        for (id, begun) in self.begun {
            let (producer, epoch) = begun.producer.unzip();
            incident.is(Transaction {
                timeout_ms: self.two_phase.contains(&id).then_some(TWO_PHASE_TIMEOUT_MS),
                id,
                state: "Ongoing".to_owned(),
                producer,
                epoch: epoch.map(i64::from),
                partitions: Some(begun.partitions.keys().map(named).collect()),
                ..Transaction::default()
            });
            for (at, from) in begun.partitions {
                incident.holds(OpenTransaction {
                    partition: named(&at),
                    producer,
                    epoch: epoch.map(i64::from),
                    from,
                    ..OpenTransaction::default()
                });
            }
        }
    }
}

/// The name of a request in query syntax.
fn word(request: &RecordedRequest) -> Option<&'static str> {
    match request {
        RecordedRequest::InitProducerId { .. } => Some("init_producer_id"),
        RecordedRequest::AddPartitions { .. } => Some("add_partitions_to_txn"),
        RecordedRequest::AddOffsets { .. } => Some("add_offsets_to_txn"),
        RecordedRequest::EndTxn { .. } => Some("end_txn"),
        RecordedRequest::Produce { .. } => Some("produce"),
        RecordedRequest::TxnOffsetCommit { .. } => Some("txn_offset_commit"),
        _ => None,
    }
}

fn errors(response: &RecordedResponse) -> Vec<i16> {
    match response {
        RecordedResponse::Identity { error, .. } | RecordedResponse::Plain { error } => {
            vec![*error]
        }
        RecordedResponse::Produce { written } => written.iter().map(|it| it.error).collect(),
        RecordedResponse::Each { .. }
        | RecordedResponse::Offsets { .. }
        | RecordedResponse::Fetch { .. } => Vec::new(),
    }
}

/// The non-retriable errors in a response.
fn rejections(
    request: &RecordedRequest,
    word: &str,
    response: &RecordedResponse,
    exchange: u64,
) -> Vec<Rejection> {
    let id = match request {
        RecordedRequest::InitProducerId { id, .. } | RecordedRequest::Produce { id, .. } => {
            id.as_deref()
        }
        RecordedRequest::AddPartitions { id, .. }
        | RecordedRequest::AddOffsets { id, .. }
        | RecordedRequest::EndTxn { id, .. }
        | RecordedRequest::TxnOffsetCommit { id, .. } => Some(id.as_str()),
        _ => None,
    };
    let rejection = |place: Option<&PartitionId>, error: i16| {
        let to = place.map(|at| format!(" to {}", printable(&named(at))));
        let to = to.unwrap_or_default();
        is_rejection(error).then(|| Rejection {
            id: id.map(printable),
            request: format!("{word}{to}"),
            error: fencepost_client::ErrorCode(error),
            exchange,
        })
    };
    match response {
        RecordedResponse::Produce { written } => {
            let written = written.iter();
            written
                .filter_map(|it| rejection(Some(&it.at), it.error))
                .collect()
        }
        _ => errors(response)
            .into_iter()
            .filter_map(|it| rejection(None, it))
            .collect(),
    }
}

/// The coordinator reports fencing to older clients with a different error code (KIP-588); the model uses the newest versions.
fn newest(word: &str, error: ErrorCode) -> ErrorCode {
    match (word, error) {
        ("produce" | "txn_offset_commit", _) => error,
        (_, ErrorCode::InvalidProducerEpoch) => ErrorCode::ProducerFenced,
        _ => error,
    }
}

/// The error code, if it is a fatal one whose cause the model is searched for.
fn fatal_error(number: i16) -> Option<ErrorCode> {
    let known = ErrorCode::ALL
        .iter()
        .find(|error| error.number() == number)?;
    let rendered = [
        ErrorCode::OutOfOrderSequenceNumber,
        ErrorCode::InvalidProducerEpoch,
        ErrorCode::InvalidTxnState,
        ErrorCode::InvalidProducerIdMapping,
        ErrorCode::ProducerFenced,
    ];
    rendered.contains(known).then_some(*known)
}
