//! Reference partition leaders, and the batches that the application still waits for.

use std::collections::{BTreeMap, VecDeque};

use fencepost::client::{BatchId, Call, Input, ProduceBatch};
use fencepost::error_code::ErrorCode;
use fencepost::types::{ProducerEpoch, ProducerId, ProducerIdAndEpoch, TopicPartition};
use fencepost_storage::Random;

use crate::swarm::pick;

pub(super) fn first_producer() -> ProducerIdAndEpoch {
    ProducerIdAndEpoch {
        producer_id: ProducerId::new(1),
        producer_epoch: ProducerEpoch::ZERO,
    }
}

#[derive(Debug, Default)]
pub(super) struct Partitions {
    /// The partition and record count of each. A batch's ID is the number of its first record.
    pub incomplete: BTreeMap<BatchId, (TopicPartition, i32)>,
    pub in_flight: VecDeque<ProduceBatch>,
    /// Each batch, with the sequence after it.
    logs: [Vec<(ProduceBatch, i32)>; 2],
    records: u64,
}

impl Partitions {
    pub(super) fn new_batch(&mut self, random: &mut Random) -> Call {
        let (batch, count) = (BatchId(self.records), 1 + random.below(3) as i32);
        self.records += count as u64;
        Call::Send {
            partition: TopicPartition::new("t", pick(random, &[0, 0, 1])),
            batch,
            count,
        }
    }

    pub(super) fn accepted(&mut self, call: &Call) {
        if let Call::Send {
            partition,
            batch,
            count,
        } = call
        {
            self.incomplete.insert(*batch, (partition.clone(), *count));
        }
    }

    pub(super) fn sent(&mut self, batch: ProduceBatch) {
        assert!(
            self.incomplete.contains_key(&batch.batch),
            "{batch:?} is complete"
        );
        self.in_flight
            .retain(|it| it.batch != batch.batch || it.producer == batch.producer);
        assert!(!self.in_flight.contains(&batch), "{batch:?} is in flight");
        let others = self
            .in_flight
            .iter()
            .filter(|it| (&it.partition, it.producer) == (&batch.partition, batch.producer));
        assert!(
            others.count() < 5,
            "a broker deduplicates only five batches"
        );
        self.in_flight.push_back(batch);
    }

    pub(super) fn is_written(&self, batch: BatchId) -> bool {
        self.logs.iter().flatten().any(|it| it.0.batch == batch)
    }

    pub(super) fn finished(&mut self, batch: BatchId, is_acknowledged: bool) {
        assert!(
            self.incomplete.remove(&batch).is_some(),
            "{batch:?} completes twice"
        );
        assert!(
            !is_acknowledged || self.is_written(batch),
            "{batch:?} is lost"
        );
        self.in_flight.retain(|it| it.batch != batch);
    }

    pub(super) fn expire(&self, random: &mut Random) -> Option<Input> {
        let (&batch, (partition, _)) = self.incomplete.iter().nth(random.below(3) as usize)?;
        Some(Input::BatchExpired {
            partition: partition.clone(),
            batch,
        })
    }

    /// Handles the oldest request. After REQUEST_TIMED_OUT the batch may be written, and after other errors it is not.
    pub(super) fn respond(&mut self, error: Option<ErrorCode>) -> Option<Input> {
        let batch = self.in_flight.pop_front()?;
        let code = match error {
            Some(code @ ErrorCode::RequestTimedOut) => {
                self.append(&batch);
                code
            }
            Some(code) if !self.is_written(batch.batch) => code,
            _ => self.append(&batch),
        };
        Some(Input::BatchAnswered {
            partition: batch.partition,
            batch: batch.batch,
            code,
        })
    }

    fn append(&mut self, batch: &ProduceBatch) -> ErrorCode {
        let log = &mut self.logs[batch.partition.partition as usize];
        if log
            .iter()
            .any(|(it, _)| (it.producer, it.base_sequence) == (batch.producer, batch.base_sequence))
        {
            return ErrorCode::None;
        }
        let last = log.last();
        assert!(
            last.is_none_or(|it| it.0.producer.producer_epoch <= batch.producer.producer_epoch),
            "the producer has fenced its own {batch:?}"
        );
        let expected = last
            .filter(|it| it.0.producer == batch.producer)
            .map_or(0, |it| it.1);
        if batch.base_sequence.get() != expected {
            return ErrorCode::OutOfOrderSequenceNumber;
        }
        assert!(
            last.is_none_or(|it| it.0.batch < batch.batch),
            "{batch:?} is written after {last:?}"
        );
        log.push((batch.clone(), expected + self.incomplete[&batch.batch].1));
        ErrorCode::None
    }
}
