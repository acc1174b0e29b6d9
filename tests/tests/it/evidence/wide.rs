//! The cases for `validate` on transactions over many partitions, with concurrent requests, lost responses and zombies.

use fastrand::Rng;
use serde_json::{Value, json};

use crate::evidence::history::{Batch, Producer};
use crate::evidence::recording::{Recording, Response};
use crate::evidence::tools::{Report, validate};

const ID: &str = "shop";
const INVALID_PRODUCER_EPOCH: i16 = 47;
const CONCURRENT_TRANSACTIONS: i16 = 51;
const PRODUCER_FENCED: i16 = 90;
/// MESSAGE_TOO_LARGE, TOPIC_AUTHORIZATION_FAILED, INVALID_TIMESTAMP, three sequence and transaction errors, and INVALID_RECORD.
const REJECTIONS: [i16; 7] = [10, 29, 32, 45, 47, 48, 87];

/// A correct broker and a producer with one transactional ID. Single operations can be made wrong.
pub(crate) struct Run {
    is_tv2: bool,
    recording: Recording,
    logs: Vec<Vec<Batch>>,
    producer: Producer,
    /// The partitions of the open transaction.
    open: Vec<usize>,
}

impl Run {
    pub(crate) fn new(is_tv2: bool, partitions: usize) -> Self {
        let mut run = Self {
            is_tv2,
            recording: Recording::default(),
            logs: vec![Vec::new(); partitions],
            producer: (7, -1),
            open: Vec::new(),
        };
        run.restart();
        run
    }

    /// After up to three transactions, if `has_faults` with zombies and lost responses.
    fn random(rng: &mut Rng, has_faults: bool) -> Self {
        let partitions = [2, 3, 6, 12, rng.usize(2..=60)][rng.usize(..5)];
        let mut run = Self::new(rng.bool(), partitions);
        for _ in 0..rng.u8(..4) {
            run.write_some(rng, has_faults);
            if has_faults && rng.u8(..3) == 0 {
                let zombie = run.producer;
                run.restart();
                run.reject_zombie(zombie, rng.usize(..partitions));
                continue;
            }
            let commit = rng.u8(..3) > 0;
            run.end(commit, has_faults && rng.bool());
        }
        run
    }

    /// Writes to at least two partitions. Up to five requests per partition are in flight together.
    fn write_some(&mut self, rng: &mut Rng, has_faults: bool) {
        let mut partitions: Vec<usize> = (0..self.logs.len()).collect();
        rng.shuffle(&mut partitions);
        if rng.bool() {
            partitions.truncate(rng.usize(2..=partitions.len()));
        }
        // Java sends a request per broker, and librdkafka one per partition.
        let size = [1, 3, usize::MAX][rng.usize(..3)];
        let depth = if rng.u8(..3) == 0 {
            rng.usize(2..=5)
        } else {
            1
        };
        self.write(&partitions, size, depth, has_faults && rng.u8(..3) == 0);
    }

    /// Sends `depth` batches to each partition, in requests of `size` batches.
    pub(crate) fn write(&mut self, partitions: &[usize], size: usize, depth: usize, is_lost: bool) {
        self.add(partitions);
        let mut requests = Vec::new();
        for chunk in (0..depth).flat_map(|_| partitions.chunks(size)) {
            let batches = chunk
                .iter()
                .map(|at| (*at, self.append(*at, self.producer, None)));
            requests.push(batches.collect::<Vec<_>>());
        }
        for is_answered in [false, true].into_iter().skip(usize::from(!is_lost)) {
            let exchanges: Vec<_> = requests.iter().map(|it| self.send(it)).collect();
            for (exchange, batches) in exchanges.into_iter().zip(&requests) {
                let response = is_answered.then(|| written(batches, 0));
                self.recording.answer(exchange, response.as_ref());
            }
        }
    }

    fn add(&mut self, partitions: &[usize]) {
        self.open = partitions.to_vec();
        if !self.is_tv2 {
            let partitions: Vec<_> = partitions.iter().map(|it| ("orders", it)).collect();
            self.recording.exchange(
                &json!({"kind": "add_partitions", "id": ID, "producer": self.producer, "partitions": partitions}),
                &json!({"kind": "plain", "error": 0}),
            );
        }
    }

    /// The next batch of this producer.
    fn batch(&self, at: usize, producer: Producer, marker: Option<bool>) -> Batch {
        let log = &self.logs[at];
        let own = log
            .iter()
            .filter(|it| it.producer == producer && it.marker.is_none());
        Batch {
            name: log.len(),
            offset: log.len() as i64,
            count: 1,
            producer,
            sequence: marker.map_or(own.count() as i32, |_| -1),
            marker,
        }
    }

    fn append(&mut self, at: usize, producer: Producer, marker: Option<bool>) -> Batch {
        let batch = self.batch(at, producer, marker);
        self.logs[at].push(batch);
        batch
    }

    fn send(&mut self, batches: &[(usize, Batch)]) -> usize {
        let sent = |(at, it): &(usize, Batch)| json!({"at": ("orders", at), "producer": it.producer, "sequence": it.sequence, "count": 1, "transactional": true});
        let batches: Vec<_> = batches.iter().map(sent).collect();
        let version = 11 + i16::from(self.is_tv2);
        self.recording
            .ask(&json!({"kind": "produce", "version": version, "id": ID, "batches": batches}))
    }

    fn produce(&mut self, at: usize, batch: Batch, error: i16) {
        let exchange = self.send(&[(at, batch)]);
        self.recording
            .answer(exchange, Some(&written(&[(at, batch)], error)));
    }

    fn end_txn(&mut self, producer: Producer, commit: bool) -> usize {
        let version = 4 + i16::from(self.is_tv2);
        self.recording.ask(&json!({"kind": "end_txn", "version": version, "id": ID, "producer": producer, "commit": commit}))
    }

    fn decide(&mut self, commit: bool, bumps: bool) {
        self.producer.1 += i16::from(bumps);
        for at in std::mem::take(&mut self.open) {
            self.append(at, self.producer, Some(commit));
        }
    }

    pub(crate) fn end(&mut self, commit: bool, is_retried: bool) {
        if is_retried {
            let exchange = self.end_txn(self.producer, commit);
            self.recording.answer(exchange, None);
        }
        let exchange = self.end_txn(self.producer, commit);
        self.decide(commit, self.is_tv2);
        let next = if self.is_tv2 { self.producer } else { (-1, -1) };
        self.recording.answer(exchange, Some(&identity(0, next)));
    }

    pub(crate) fn restart(&mut self) {
        let request = json!({"kind": "init_producer_id", "id": ID, "expected": null});
        if !self.open.is_empty() {
            self.recording
                .exchange(&request, &identity(CONCURRENT_TRANSACTIONS, (-1, -1)));
            self.decide(false, true);
        }
        self.producer.1 += 1;
        self.recording
            .exchange(&request, &identity(0, self.producer));
    }

    /// A fenced instance writes, and tries to commit.
    pub(crate) fn reject_zombie(&mut self, zombie: Producer, at: usize) {
        self.produce(at, self.batch(at, zombie, None), INVALID_PRODUCER_EPOCH);
        if at.is_multiple_of(2) {
            let exchange = self.end_txn(zombie, true);
            self.recording
                .answer(exchange, Some(&identity(PRODUCER_FENCED, (-1, -1))));
        }
    }

    /// Commits a batch for which the broker has returned this error.
    pub(crate) fn commit_rejected(&mut self, at: usize, error: i16) {
        self.add(&[at]);
        let batch = self.append(at, self.producer, None);
        self.produce(at, batch, error);
        self.end(true, false);
    }

    pub(crate) fn consume(&mut self) {
        for (at, log) in self.logs.iter().enumerate() {
            self.recording.select(at);
            self.recording.fetch(0, &Response::of(log, 0, usize::MAX));
        }
    }

    pub(crate) fn validate(&self) -> Report {
        validate(&self.recording.lines.join("\n"), self.is_tv2, false)
    }

    fn require(mut self, what: &str, holds: impl Fn(&Report) -> bool) -> Result<bool, String> {
        self.consume();
        let report = self.validate();
        report.require(holds(&report), what, &self.recording.lines.join("\n"))?;
        Ok(true)
    }
}

fn identity(error: i16, producer: Producer) -> Value {
    json!({"kind": "identity", "error": error, "producer": producer})
}

fn written(batches: &[(usize, Batch)], error: i16) -> Value {
    let result = |(at, it): &(usize, Batch)| json!({"at": ("orders", at), "error": error, "offset": if error == 0 { it.offset } else { -1 }});
    json!({"kind": "produce", "written": batches.iter().map(result).collect::<Vec<_>>()})
}

pub(crate) fn a_valid_run_over_many_partitions_is_accepted(rng: &mut Rng) -> Result<bool, String> {
    let mut run = Run::random(rng, true);
    run.write_some(rng, true);
    run.end(true, false);
    run.require("a plain pass", |it| {
        it.code == 0 && !it.has("/warnings") && !it.has("/limitations")
    })
}

pub(crate) fn a_violation_on_any_partition_is_found(rng: &mut Rng) -> Result<bool, String> {
    let mut run = Run::random(rng, false);
    run.write_some(rng, false);
    let at = run.open[rng.usize(..run.open.len())];
    let what = match rng.u8(..5) {
        0 => {
            let zombie = run.producer;
            run.restart();
            let batch = run.append(at, zombie, None);
            run.produce(at, batch, 0);
            "a fenced write"
        }
        1 => {
            run.end(true, false);
            run.commit_rejected(at, REJECTIONS[rng.usize(..REJECTIONS.len())]);
            "a rejected batch in the log"
        }
        4 => {
            run.end(true, false);
            run.write(&[(at + 1) % run.logs.len()], 1, 1, false);
            run.end(true, false);
            run.add(&[at]);
            let mut batch = run.batch(at, run.producer, None);
            batch.sequence += 1;
            run.logs[at].push(batch);
            run.produce(at, batch, 0);
            "a gap in the sequence numbers, after a transaction without the partition"
        }
        kind => {
            let commit = rng.bool();
            if kind == 2 {
                run.end(commit, false);
            } else {
                let exchange = run.end_txn(run.producer, commit);
                run.recording.answer(exchange, None);
                run.decide(commit, run.is_tv2);
                run.restart();
            }
            run.logs[at].last_mut().expect("a marker").marker = Some(!commit);
            "markers that disagree"
        }
    };
    run.require(what, |it| it.code == 1)
}

/// An idempotent producer sends one batch several times. It is in the log, so some attempt must not have been rejected.
pub(crate) fn a_written_batch_needs_an_attempt_that_was_not_rejected(
    rng: &mut Rng,
) -> Result<bool, String> {
    let mut run = Run::random(rng, false);
    run.write(&[0], 1, 1, false);
    run.end(true, false);
    let (recording, offset) = (&mut run.recording, run.logs[0].len());
    recording.exchange(
        &json!({"kind": "init_producer_id", "id": null, "expected": null}),
        &identity(0, (8, 0)),
    );
    let sent = json!({"at": ("orders", 0), "producer": (8, 0), "sequence": 0, "count": 1, "transactional": false});
    let mut is_explained = false;
    for _ in 0..rng.u8(1..4) {
        let exchange =
            recording.ask(&json!({"kind": "produce", "version": 9, "id": null, "batches": [sent]}));
        // No response, success, REQUEST_TIMED_OUT and NOT_ENOUGH_REPLICAS_AFTER_APPEND.
        let outcomes = [None, Some(0), Some(7), Some(20)];
        let outcome = outcomes.get(rng.usize(..12));
        is_explained |= outcome.is_some();
        let error = outcome
            .copied()
            .unwrap_or(Some(REJECTIONS[rng.usize(..REJECTIONS.len())]));
        let result = |error| json!({"at": ("orders", 0), "error": error, "offset": if error == 0 { offset as i64 } else { -1 }});
        let response = error.map(|error| json!({"kind": "produce", "written": [result(error)]}));
        recording.answer(exchange, response.as_ref());
    }
    let stored = json!({"offset": offset, "last": offset, "producer": (8, 0), "sequence": 0, "transactional": false, "marker": null});
    let partition = json!({
        "at": ("orders", 0), "error": 0, "high_watermark": offset + 1, "last_stable_offset": offset + 1, "aborted": [], "batches": [stored],
    });
    recording.exchange(
        &json!({"kind": "fetch", "committed": true, "partitions": [[("orders", 0), offset]]}),
        &json!({"kind": "fetch", "partitions": [partition]}),
    );
    let report = run.validate();
    let expected = i32::from(!is_explained);
    report.require(
        report.code == expected,
        &format!("exit code {expected}"),
        &run.recording.lines.join("\n"),
    )?;
    Ok(true)
}
