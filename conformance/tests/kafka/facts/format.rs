//! Formats responses and states as the recordings have them.

use std::fmt::Write as _;

use fencepost_client::{
    ErrorCode, FetchResponse, IsolationLevel, Producer, TopicPartition, TransactionLogValue,
    transaction_log_key,
};

use super::harness::FAR_EPOCH;
use super::session::Session;

/// The transaction states, in the order of their numbers in the transaction log.
pub(super) const STATES: [&str; 8] = [
    "Empty",
    "Ongoing",
    "PrepareCommit",
    "PrepareAbort",
    "CompleteCommit",
    "CompleteAbort",
    "Dead",
    "PrepareEpochFence",
];

impl Session {
    pub(super) fn pair(&mut self, producer: Producer) -> String {
        let name = self.name(producer.id);
        format!("({name},{})", producer.epoch)
    }

    /// An error code, with the producer ID and epoch if the response has them.
    pub(super) fn with_pair(&mut self, error: ErrorCode, producer: Producer) -> String {
        if producer == Producer::NONE {
            return error.to_string();
        }
        let pair = self.pair(producer);
        format!("{error} {pair}")
    }

    pub(super) fn state(&mut self) -> String {
        let described = self.describe();
        if described.error != ErrorCode::NONE {
            return described.error.to_string();
        }
        let pair = self.pair(described.producer);
        let mut text = format!("{} {pair}", described.state);
        if !described.partitions.is_empty() {
            let _ = write!(text, " {} part.", described.partitions.len());
        }
        text
    }

    /// The partition's producer state. The epoch of a real coordinator counts its restarts, and is left out.
    pub(super) fn producers(&mut self) -> String {
        let (error, producers) = self
            .leader
            .describe_producers(&self.partition)
            .expect("DescribeProducers");
        if error != ErrorCode::NONE {
            return error.to_string();
        }
        let texts: Vec<String> = producers
            .iter()
            .map(|state| {
                let pair = self.pair(state.producer);
                let coordinator = match state.coordinator_epoch {
                    FAR_EPOCH => "far".to_owned(),
                    -1 => "none".to_owned(),
                    epoch if self.area == "markers" => epoch.to_string(),
                    _ => "real".to_owned(),
                };
                let open = match state.current_txn_start_offset {
                    -1 => "none".to_owned(),
                    offset => offset.to_string(),
                };
                format!(
                    "{pair} seq {} coord {coordinator} open {open}",
                    state.last_sequence
                )
            })
            .collect();
        if texts.is_empty() {
            return "no producers".to_owned();
        }
        texts.join("; ")
    }

    /// High watermark, last stable offset, and the log in short: data batches as `d`, markers as
    /// `C` and `A` with their epochs.
    pub(super) fn log(&mut self) -> String {
        let mut batches = Vec::new();
        let mut offset = 0;
        // Kafka may end a response at any batch boundary, so fetch until the log end.
        let response = loop {
            let mut response = self
                .leader
                .fetch(&self.partition, offset, IsolationLevel::ReadUncommitted)
                .expect("Fetch");
            let Some(last) = response.batches.last() else {
                break response;
            };
            offset = last.last_offset + 1;
            batches.append(&mut response.batches);
        };
        let committed = self.fetch_committed();
        let batches: Vec<String> = batches
            .iter()
            .map(|batch| match batch.control {
                Some(marker) if marker.committed => format!("C{}", batch.producer.epoch),
                Some(_) => format!("A{}", batch.producer.epoch),
                None if batch.transactional => format!("d{}", batch.producer.epoch),
                None => "n".to_owned(),
            })
            .collect();
        let aborted = committed.aborted.unwrap_or_default().len();
        format!(
            "[{}] hw {} lso {} aborted {aborted}",
            batches.join(" "),
            response.high_watermark,
            committed.last_stable_offset
        )
    }

    pub(super) fn fetch_committed(&mut self) -> FetchResponse {
        let response = self
            .leader
            .fetch(&self.partition, 0, IsolationLevel::ReadCommitted);
        response.expect("Fetch")
    }

    /// The last record of the transactional ID in `__transaction_state`, in short.
    pub(super) fn stored(&mut self) -> String {
        let Some(value) = self.stored_value() else {
            return "nothing stored".to_owned();
        };
        let pair = self.pair(value.producer);
        let mut text = format!(
            "stored v{} {} {pair}",
            value.version, STATES[value.status as usize]
        );
        for (number, label) in [
            (0, "prev"),
            (1, "next"),
            (2, "clientTV"),
            (3, "nextEpoch"),
            (4, "lastEpoch"),
        ] {
            if let Some(number) = value.tag(number) {
                let shown = if number >= 0 && (label == "prev" || label == "next") {
                    self.name(number)
                } else {
                    number.to_string()
                };
                let _ = write!(text, " {label}={shown}");
            }
        }
        let unknown: Vec<u32> = value
            .tags
            .iter()
            .map(|(tag, _)| *tag)
            .filter(|tag| *tag > 4)
            .collect();
        if !unknown.is_empty() {
            let _ = write!(text, " tags {unknown:?}");
        }
        text
    }

    fn stored_value(&mut self) -> Option<TransactionLogValue> {
        let key = transaction_log_key(&self.id);
        let mut last = None;
        for partition in 0..3 {
            let partition = TopicPartition::new("__transaction_state", partition);
            let mut offset = 0;
            loop {
                let response = self
                    .coordinator
                    .fetch(&partition, offset, IsolationLevel::ReadUncommitted)
                    .expect("Fetch");
                let Some(end) = response.batches.last().map(|batch| batch.last_offset + 1) else {
                    break;
                };
                for record in response.batches.into_iter().flat_map(|batch| batch.records) {
                    if record.key.as_ref() == Some(&key) {
                        last = record.value;
                    }
                }
                offset = end;
            }
        }
        last.map(|value| TransactionLogValue::decode(&value).expect("stored value"))
    }
}
