//! Writes a history as `fencepost record` would.

use fastrand::Rng;
use serde_json::{Value, json};

use crate::evidence::history::{Batch, History, Producer, Step};
use crate::evidence::oracle::{marker_of, stable};

const PARTITION: (&str, i32) = ("orders", 0);
const CONCURRENT_TRANSACTIONS: i16 = 51;

#[derive(Debug, Default)]
pub(crate) struct Recording {
    pub lines: Vec<String>,
    /// The fetch offset of the consumer's session.
    session: Option<i64>,
    /// The partition that the consumer reads.
    consumed: usize,
    exchanges: usize,
}

/// A `read_committed` Fetch response.
#[derive(Clone, Debug)]
pub(crate) struct Response {
    pub batches: Vec<Batch>,
    /// Producer ID and first offset.
    pub aborted: Vec<(i64, i64)>,
    pub high_watermark: i64,
    pub last_stable_offset: i64,
}

impl Response {
    /// What a broker with this log returns, up to a size limit in batches.
    pub(crate) fn of(log: &[Batch], from: i64, limit: usize) -> Self {
        let high_watermark = log.iter().map(Batch::end).max().unwrap_or(0);
        let (readable, rest) = log.split_at(stable(log));
        let batches = readable.iter().skip_while(|it| it.end() <= from);
        let mut aborted = Vec::new();
        for (at, batch) in readable.iter().enumerate() {
            let previous = log[..at]
                .iter()
                .rfind(|it| it.producer.0 == batch.producer.0);
            let is_first = batch.marker.is_none() && previous.is_none_or(|it| it.marker.is_some());
            let aborts = |it: &Batch| it.marker == Some(false) && it.offset >= from;
            if is_first && marker_of(log, at).is_some_and(aborts) {
                aborted.push((batch.producer.0, batch.offset));
            }
        }
        Self {
            batches: batches.take(limit).copied().collect(),
            aborted,
            high_watermark,
            last_stable_offset: rest.first().map_or(high_watermark, |it| it.offset),
        }
    }

    /// Consumes it as Kafka's client does, and advances the position.
    fn consume(&self, position: &mut i64) -> Vec<Batch> {
        let (mut listed, mut hidden) = (self.aborted.clone(), Vec::new());
        let mut received = Vec::new();
        for batch in &self.batches {
            let begun = listed.extract_if(.., |(_, first)| *first < batch.end());
            hidden.extend(begun.map(|(producer, _)| producer));
            match batch.marker {
                Some(false) => hidden.retain(|it| *it != batch.producer.0),
                None if !hidden.contains(&batch.producer.0) && batch.end() > *position => {
                    received.push(*batch);
                }
                _ => {}
            }
            *position = batch.end().max(*position);
        }
        received
    }
}

impl Recording {
    /// The producers' requests to a broker that writes `log`. Intermediate fetches are included only if `rng` is given.
    pub(crate) fn of(history: &History, log: &[Batch], mut rng: Option<&mut Rng>) -> Self {
        let mut recording = Self::default();
        let tv2 = i16::from(history.is_tv2);
        for step in &history.steps {
            match *step {
                Step::Init(producer) => recording.init(producer, 0, producer),
                Step::Fence(producer) => recording.init(producer, CONCURRENT_TRANSACTIONS, (-1, -1)),
                Step::AddPartition(producer) => recording.exchange(
                    &json!({"kind": "add_partitions", "id": id(producer), "producer": producer, "partitions": [PARTITION]}),
                    &json!({"kind": "plain", "error": 0}),
                ),
                Step::Produce(batch) => {
                    let written = log.iter().find(|it| it.name == batch.name);
                    let is_retried = batch.is_transactional() && rng.as_mut().is_some_and(|it| it.u8(..8) == 0);
                    for _ in 0..=u8::from(is_retried) {
                        recording.produce(11 + tv2, written.unwrap_or(&batch));
                    }
                }
                Step::End(producer, commit) => {
                    let next = if history.is_tv2 { (producer.0, producer.1 + 1) } else { (-1, -1) };
                    recording.exchange(
                        &json!({"kind": "end_txn", "version": 4 + tv2, "id": id(producer), "producer": producer, "commit": commit}),
                        &json!({"kind": "identity", "error": 0, "producer": next}),
                    );
                }
                Step::Fetch(length) => {
                    if let Some(rng) = &mut rng {
                        let from = rng.i64(0..=history.log[length - 1].end());
                        recording.fetch(from, &Response::of(&history.log[..length], from, rng.usize(1..4)));
                    }
                }
            }
        }
        recording
    }

    /// Reads the log to its end with random size limits, and returns what the consumer receives. `alter` may change a response.
    pub(crate) fn consume(
        &mut self,
        rng: &mut Rng,
        log: &[Batch],
        mut position: i64,
        mut alter: impl FnMut(&mut Rng, &mut Response),
    ) -> Vec<Batch> {
        let mut received = Vec::new();
        loop {
            if rng.u8(..6) == 0 {
                // Other partitions have used up the response's size limit.
                self.fetch(position, &Response::of(log, position, 0));
            }
            let mut response = Response::of(log, position, rng.usize(1..8));
            let is_last = response.batches.is_empty();
            alter(rng, &mut response);
            self.fetch(position, &response);
            received.extend(response.consume(&mut position));
            if is_last {
                return received;
            }
        }
    }

    fn init(&mut self, of: Producer, error: i16, producer: Producer) {
        self.exchange(
            &json!({"kind": "init_producer_id", "id": id(of), "expected": null}),
            &json!({"kind": "identity", "error": error, "producer": producer}),
        );
    }

    fn produce(&mut self, version: i16, batch: &Batch) {
        let sent = json!({
            "at": PARTITION, "producer": batch.producer, "sequence": batch.sequence, "count": batch.count,
            "transactional": batch.is_transactional(),
        });
        let id = batch.is_transactional().then(|| id(batch.producer));
        self.exchange(
            &json!({"kind": "produce", "version": version, "id": id, "batches": [sent]}),
            &json!({"kind": "produce", "written": [{"at": PARTITION, "error": 0, "offset": batch.offset}]}),
        );
    }

    /// Lets the consumer read another partition.
    pub(crate) fn select(&mut self, partition: usize) {
        (self.consumed, self.session) = (partition, None);
    }

    pub(crate) fn fetch(&mut self, from: i64, response: &Response) {
        let at = (PARTITION.0, self.consumed);
        let stored = |it: &Batch| {
            json!({
                "offset": it.offset, "last": it.end() - 1, "producer": it.producer, "sequence": it.sequence,
                "transactional": it.is_transactional(), "marker": it.marker,
            })
        };
        let partition = json!({
            "at": at, "error": 0, "high_watermark": response.high_watermark, "last_stable_offset": response.last_stable_offset,
            "aborted": response.aborted, "batches": response.batches.iter().map(stored).collect::<Vec<_>>(),
        });
        // An incremental request (KIP-227) omits a partition whose fetch offset has not changed.
        let is_changed = self.session.replace(from) != Some(from);
        let partitions = Vec::from_iter(is_changed.then_some((at, from)));
        self.exchange(
            &json!({"kind": "fetch", "committed": true, "partitions": partitions}),
            &json!({"kind": "fetch", "partitions": [partition]}),
        );
    }

    pub(crate) fn exchange(&mut self, request: &Value, answer: &Value) {
        let exchange = self.ask(request);
        self.answer(exchange, Some(answer));
    }

    pub(crate) fn ask(&mut self, request: &Value) -> usize {
        self.exchanges += 1;
        let event = json!({"event": "asked", "exchange": self.exchanges, "request": request});
        self.lines.push(event.to_string());
        self.exchanges
    }

    /// Without an answer, the connection closes.
    pub(crate) fn answer(&mut self, exchange: usize, answer: Option<&Value>) {
        let event = match answer {
            Some(answer) => json!({"event": "answered", "exchange": exchange, "answer": answer}),
            None => json!({"event": "lost", "exchange": exchange}),
        };
        self.lines.push(event.to_string());
    }
}

fn id(producer: Producer) -> String {
    format!("id-{}", producer.0)
}
