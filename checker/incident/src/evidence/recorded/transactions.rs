//! Follows a recording's transactions, their writes, and the partitions and groups that are blocked.

use super::producer::{Participant, Producer, Target, Timing, Write};
use super::rejections::errors;
use fencepost_conformance::recording::{Pair, RecordedRequest, RecordedResponse};
use fencepost_spec::error_code::ErrorCode;
use std::collections::BTreeMap;

/// The first versions of transaction version 2 (KIP-890), in which a write adds its own partition and EndTxn bumps the epoch.
const PRODUCE_TV2: i16 = 12;
const TXN_OFFSET_COMMIT_TV2: i16 = 5;
const END_TXN_TV2: i16 = 5;

/// The errors with which a producer learns that the coordinator has aborted its transaction.
const FENCING: [ErrorCode; 3] = [
    ErrorCode::InvalidProducerEpoch,
    ErrorCode::InvalidProducerIdMapping,
    ErrorCode::ProducerFenced,
];

#[derive(Default)]
pub(super) struct Transactions {
    /// The number of events so far.
    now: u64,
    /// By transactional ID.
    pub producers: BTreeMap<String, Producer>,
    /// The targets that were blocked when they were last read, each partition with its last stable offset.
    pub blocked: BTreeMap<Target, Option<i64>>,
    /// The transactional ID and producer of each acknowledged write, by target and offset. Of a group's offset, only the last.
    pub writers: BTreeMap<(Target, Option<i64>), (String, Pair)>,
}

/// What was known when a request was sent.
pub(super) struct Sending {
    at: u64,
    writes: Vec<SentWrite>,
}

struct SentWrite {
    target: Target,
    producer: Pair,
    adds_itself: bool,
    timing: Timing,
    /// Its timing if its transaction may end before the response.
    if_overtaken: Timing,
}

impl Transactions {
    pub(super) fn on_request(&mut self, request: &RecordedRequest, is_resent: bool) -> Sending {
        self.now += 1;
        let mut sending = Sending {
            at: self.now,
            writes: Vec::new(),
        };
        let Some((id, claimed)) = sender(request) else {
            return sending;
        };
        let producer = self.producers.entry(id.to_owned()).or_default();
        let is_stale = claimed.is_some_and(|claimed| producer.is_stale(claimed));
        for (target, claimed, adds_itself) in writes(request) {
            let mut write = SentWrite {
                timing: producer.timing(&target, claimed, adds_itself),
                if_overtaken: producer.racing(&target),
                target,
                producer: claimed,
                adds_itself,
            };
            // The leader may acknowledge it as a duplicate of a batch that came in time.
            if is_resent && write.timing == Timing::Outside {
                write.timing = Timing::Racing;
            }
            if adds_itself {
                producer.request(write.target.participant());
            }
            sending.writes.push(write);
        }
        for participant in additions(request) {
            producer.request(participant);
        }
        match *request {
            RecordedRequest::EndTxn { version, .. } if !is_stale => {
                producer.may_end(self.now);
                if version >= END_TXN_TV2 {
                    producer.ended_under_tv2 = claimed;
                }
            }
            RecordedRequest::InitProducerId {
                two_phase,
                keep_prepared,
                ..
            } => {
                producer.two_phase = two_phase || keep_prepared && producer.two_phase;
                // Kafka aborts the open transaction even for a stale epoch.
                if !keep_prepared {
                    producer.may_end(self.now);
                }
            }
            _ => {}
        }
        sending
    }

    pub(super) fn on_response(
        &mut self,
        request: &RecordedRequest,
        sending: &Sending,
        response: &RecordedResponse,
    ) {
        self.now += 1;
        let Some((id, claimed)) = sender(request) else {
            let stable_since = match request {
                RecordedRequest::OffsetFetch {
                    require_stable: true,
                    ..
                } => Some(sending.at),
                _ => None,
            };
            return self.on_read(response, stable_since);
        };
        for (write, offset) in acknowledged(sending, response) {
            self.on_write(id, write, offset, sending.at);
        }
        let producer = self.producers.entry(id.to_owned()).or_default();
        let is_stale = claimed.is_some_and(|claimed| producer.is_stale(claimed));
        let errors = errors(response);
        if !is_stale && FENCING.iter().any(|it| errors.contains(&it.number())) {
            producer.may_end(self.now);
        }
        if errors != [0] {
            return;
        }
        if let Some(claimed) = claimed {
            for participant in additions(request) {
                producer.confirm_addition(claimed, participant, sending.at);
            }
        }
        let has_ended = match *request {
            RecordedRequest::EndTxn { .. } => !is_stale,
            RecordedRequest::InitProducerId { keep_prepared, .. } => !keep_prepared,
            _ => false,
        };
        if let RecordedResponse::Identity { producer: next, .. } = *response {
            producer.learn(next);
        }
        if has_ended {
            // The last read preceded the end, so it says nothing about the marker.
            for write in producer.confirm_end(sending.at, self.now) {
                if self.blocked.get(&write.target) == Some(&write.offset) {
                    self.blocked.remove(&write.target);
                }
            }
        }
    }

    fn on_write(&mut self, id: &str, write: &SentWrite, offset: Option<i64>, sent_at: u64) {
        let writer = (id.to_owned(), write.producer);
        let earlier = self.writers.insert((write.target.clone(), offset), writer);
        let is_duplicate = earlier.is_some() && offset.is_some();
        let producer = self.producers.entry(id.to_owned()).or_default();
        let timing = match write.timing {
            Timing::InTime if producer.has_ended_since(sent_at) => write.if_overtaken,
            timing => timing,
        };
        if timing == Timing::InTime && write.adds_itself {
            producer.confirm_addition(write.producer, write.target.participant(), sent_at);
        }
        if !is_duplicate {
            producer.add_write(Write {
                target: write.target.clone(),
                producer: write.producer,
                offset,
                timing,
                acknowledged_at: self.now,
            });
        }
    }

    /// Handles a response to a consumer. `stable_since` is the event that sent an OffsetFetch with RequireStable.
    pub(super) fn on_read(&mut self, response: &RecordedResponse, stable_since: Option<u64>) {
        match response {
            RecordedResponse::Fetch { partitions } => {
                for read in partitions.iter().filter(|it| it.last_stable_offset >= 0) {
                    let target = Target::Partition(read.at.clone());
                    let stable = Some(read.last_stable_offset);
                    self.remove_ended(&target, |write| write.offset < stable);
                    if read.last_stable_offset < read.high_watermark {
                        self.blocked.insert(target, stable);
                    } else {
                        self.blocked.remove(&target);
                    }
                }
            }
            RecordedResponse::Offsets { groups } => {
                for group in groups.iter().filter(|group| group.error == 0) {
                    for (partition, _, error) in &group.offsets {
                        let target = Target::Offset(group.group.clone(), partition.clone());
                        if *error == ErrorCode::UnstableOffsetCommit.number() {
                            self.blocked.insert(target, None);
                        } else if let (0, Some(sent_at)) = (*error, stable_since) {
                            self.remove_ended(&target, |write| write.acknowledged_at < sent_at);
                            self.blocked.remove(&target);
                        }
                    }
                }
            }
            _ => {}
        }
    }

    /// Removes the writes to the target that a consumer has seen ended.
    fn remove_ended(&mut self, target: &Target, is_ended: impl Fn(&Write) -> bool) {
        for producer in self.producers.values_mut() {
            let is_removed = |write: &mut Write| write.target == *target && is_ended(write);
            let removed = Vec::from_iter(producer.writes.extract_if(.., is_removed));
            // A recording does not show a timeout, only its marker.
            let is_of_ongoing = |write: &Write| {
                write.timing == Timing::InTime && Some(write.producer) == producer.ongoing
            };
            if removed.iter().any(is_of_ongoing) {
                producer.may_end(self.now);
            }
        }
    }
}

/// The transactional ID of a producer's request, with the producer ID and epoch that it carries.
fn sender(request: &RecordedRequest) -> Option<(&str, Option<Pair>)> {
    match request {
        RecordedRequest::InitProducerId { id, expected, .. } => Some((id.as_deref()?, *expected)),
        RecordedRequest::Produce { id, batches, .. } => {
            Some((id.as_deref()?, batches.first().map(|batch| batch.producer)))
        }
        RecordedRequest::AddPartitions { id, producer, .. }
        | RecordedRequest::AddOffsets { id, producer }
        | RecordedRequest::TxnOffsetCommit { id, producer, .. }
        | RecordedRequest::EndTxn { id, producer, .. } => Some((id, Some(*producer))),
        _ => None,
    }
}

/// What a request asks the coordinator to add.
fn additions(request: &RecordedRequest) -> Vec<Participant> {
    match request {
        RecordedRequest::AddPartitions { partitions, .. } => {
            Vec::from_iter(partitions.iter().cloned().map(Participant::Partition))
        }
        RecordedRequest::AddOffsets { .. } => vec![Participant::Offsets],
        _ => Vec::new(),
    }
}

/// A request's transactional writes, each with its producer and whether the broker adds its partition to the transaction.
fn writes(request: &RecordedRequest) -> Vec<(Target, Pair, bool)> {
    let mut writes = Vec::new();
    match request {
        RecordedRequest::Produce {
            version, batches, ..
        } => {
            for batch in batches.iter().filter(|batch| batch.transactional) {
                let target = Target::Partition(batch.at.clone());
                writes.push((target, batch.producer, *version >= PRODUCE_TV2));
            }
        }
        RecordedRequest::TxnOffsetCommit {
            version,
            producer,
            group,
            offsets,
            ..
        } => {
            for (partition, _) in offsets {
                let target = Target::Offset(group.clone(), partition.clone());
                writes.push((target, *producer, *version >= TXN_OFFSET_COMMIT_TV2));
            }
        }
        _ => {}
    }
    writes
}

/// The writes that a response acknowledges, each batch with its offset.
fn acknowledged<'a>(
    sending: &'a Sending,
    response: &RecordedResponse,
) -> Vec<(&'a SentWrite, Option<i64>)> {
    let mut acknowledged = Vec::new();
    for write in &sending.writes {
        match (&write.target, response) {
            (Target::Partition(partition), RecordedResponse::Produce { written }) => {
                let result = written.iter().find(|result| result.at == *partition);
                if let Some(result) = result.filter(|result| result.error == 0) {
                    acknowledged.push((write, Some(result.offset)));
                }
            }
            (Target::Offset(..), RecordedResponse::Plain { error: 0 }) => {
                acknowledged.push((write, None));
            }
            _ => {}
        }
    }
    acknowledged
}
