//! Records events inside the broker: requests and responses, and the log appends that a proxy cannot see.

use std::io::{self, Write};

use bytes::Bytes;
use fencepost::batch::RecordBatch;
use fencepost::coordinator::LogRecord;
use fencepost::records::transaction_log::{TransactionLogKey, TransactionLogValue};
use fencepost::types::{ProducerEpoch, TopicPartition};
use fencepost_broker::node::{Reply, Watch};
use fencepost_broker::protocol::Head;
use fencepost_client::read_batch_headers;

use super::{Event, InternalEventKind, Logged, LoggedState, TopicNames, decode};
use crate::suite::loopback::{Loopback, LoopbackConfig};

/// The bytes of a frame's length.
const LENGTH: usize = 4;

impl Loopback {
    /// Starts the broker, and writes its events to `log`, one per line, for [`Validator`](super::Validator).
    ///
    /// # Errors
    /// If the address cannot be bound.
    pub fn start_logged(config: LoopbackConfig, log: Box<dyn Write + Send>) -> io::Result<Self> {
        Self::begin(config, watch(Box::new(Lines(log))))
    }
}

/// Where events go.
pub trait Events: Send {
    /// Takes the next one.
    fn take(&mut self, event: Event);

    /// Flushes buffered events.
    fn flush(&mut self) {}
}

/// Watches a node that begins with empty logs, and turns what it does into events, for [`Validator`](super::Validator).
#[must_use]
pub fn watch(mut events: Box<dyn Events>) -> Box<dyn Watch> {
    events.take(Event::Shows {
        inside: vec![
            InternalEventKind::TransactionLog,
            InternalEventKind::Partitions,
        ],
    });
    Box::new(Journal {
        events,
        exchanges: 0,
    })
}

/// An event a line, as JSON.
struct Lines(Box<dyn Write + Send>);

impl Events for Lines {
    fn take(&mut self, event: Event) {
        if let Ok(line) = serde_json::to_string(&event) {
            // A write error must not stop the broker; it truncates the recording.
            let _ = writeln!(self.0, "{line}");
        }
    }

    fn flush(&mut self) {
        let _ = self.0.flush();
    }
}

struct Journal {
    events: Box<dyn Events>,
    exchanges: u64,
}

impl Journal {
    fn write(&mut self, event: impl FnOnce() -> Option<Event>) {
        if let Some(event) = event() {
            self.events.take(event);
        }
    }
}

impl Watch for Journal {
    /// Records a request. Returns its exchange number if the model covers it.
    fn asked(&mut self, head: &Head, frame: Bytes) -> Option<u64> {
        let request = decode::request(head.api_key, head.version, frame, &TopicNames::default())?;
        self.exchanges += 1;
        let exchange = self.exchanges;
        self.write(|| Some(Event::Asked { exchange, request }));
        Some(exchange)
    }

    /// Records its response, or the lack of one.
    fn answered(&mut self, exchange: Option<u64>, head: &Head, reply: &Reply) {
        let Some(exchange) = exchange else { return };
        let response = match reply {
            Reply::Frame(frame) => {
                let body = Bytes::copy_from_slice(&frame[LENGTH..]);
                decode::response(head.api_key, head.version, body, &TopicNames::default())
            }
            Reply::Nothing | Reply::Close => None,
        };
        self.write(|| {
            Some(match response {
                Some(response) => Event::Answered {
                    exchange,
                    answer: response,
                },
                None => Event::Lost { exchange },
            })
        });
    }

    /// A record of the transaction log. An undecodable one is skipped, which shows at the next event.
    fn logged(&mut self, record: &LogRecord) {
        self.write(|| {
            let key = TransactionLogKey::decode(&record.key).ok()?;
            let value = match &record.value {
                Some(bytes) => Some(logged(&TransactionLogValue::decode(bytes).ok()?)?),
                None => None,
            };
            Some(Event::Logged {
                id: key.transactional_id.as_str().to_owned(),
                record: value,
            })
        });
    }

    /// What a partition has appended.
    fn appended(&mut self, at: &TopicPartition, batch: &RecordBatch) {
        self.write(|| {
            let batches = read_batch_headers(batch.bytes()).ok()?;
            Some(Event::Appended {
                at: (at.topic.as_str().to_owned(), at.partition),
                batch: decode::stored(batches.first()?),
            })
        });
    }

    fn flush(&mut self) {
        self.events.flush();
    }
}

fn logged(value: &TransactionLogValue) -> Option<Logged> {
    let epoch = |epoch: Option<ProducerEpoch>| epoch.map_or(0, ProducerEpoch::get);
    let producer = value.producer_id.get();
    let previous = value.previous_producer_id.map_or(producer, |id| id.get());
    let next = value.next_producer_id.map(|id| id.get());
    Some(Logged {
        state: match value.transaction_status {
            0 => LoggedState::Empty,
            1 => LoggedState::Ongoing,
            2 => LoggedState::PrepareCommit,
            3 => LoggedState::PrepareAbort,
            4 => LoggedState::CompleteCommit,
            5 => LoggedState::CompleteAbort,
            _ => return None,
        },
        producer: (producer, ProducerEpoch::to_wire(value.producer_epoch)),
        previous,
        next: next.map(|id| (id, epoch(value.next_producer_epoch))),
        partitions: value
            .transaction_partitions
            .iter()
            .flatten()
            .map(|at| (at.topic.as_str().to_owned(), at.partition))
            .collect(),
    })
}
