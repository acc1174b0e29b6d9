//! Large transactions, whose added partitions are logged without the earlier ones.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use proptest::prelude::*;

use super::*;
use crate::records::transaction_log::AdditionKey;

/// A coordinator of one transactional ID, and its log.
struct Logging {
    coordinator: Coordinator,
    log: Vec<LogRecord>,
    /// The bytes of all keys and values that were written.
    bytes: usize,
    /// The partitions of the last markers.
    marked: Vec<TopicPartition>,
}

impl Logging {
    fn new() -> Self {
        let mut logging = Self {
            coordinator: Coordinator::new(Config::default(), TV1),
            log: Vec::new(),
            bytes: 0,
            marked: Vec::new(),
        };
        logging.reload();
        logging.request(Request::InitProducerId(init(None)), AppendOutcome::Written);
        logging
    }

    fn reload(&mut self) {
        let config = Config {
            transaction_log_partitions: 1,
            ..Config::default()
        };
        self.coordinator = Coordinator::new(config, TV1);
        self.coordinator.set_logs_additions(true);
        let (partition, coordinator_epoch) = (0, epoch(0));
        let block = ProducerIdBlock {
            first: ProducerId::new(P),
            len: 10,
        };
        for input in [
            Input::ProducerIdBlockArrived(Some(block)),
            Input::Leadership(Leadership::Elected {
                partition,
                coordinator_epoch,
            }),
            Input::Leadership(Leadership::Replayed {
                partition,
                coordinator_epoch,
                records: self.log.clone(),
            }),
            Input::Leadership(Leadership::Loaded {
                partition,
                coordinator_epoch,
            }),
        ] {
            self.step(input, AppendOutcome::Written);
        }
    }

    fn step(&mut self, input: Input, outcome: AppendOutcome) {
        for effect in self.coordinator.step(input, Timestamp::from_millis(0)) {
            if let Effect::SendMarkers { ticket, partitions } = &effect {
                self.marked.clone_from(partitions);
                let written =
                    |at: &TopicPartition| (at.clone(), MarkerOutcome::Answered(ErrorCode::None));
                let outcomes = partitions.iter().map(written).collect();
                self.step(Input::MarkersAnswered(ticket.clone(), outcomes), outcome);
            }
            if let Effect::Append {
                ticket, records, ..
            } = effect
            {
                if outcome == AppendOutcome::Written {
                    let size =
                        |it: &LogRecord| it.key.len() + it.value.as_ref().map_or(0, Bytes::len);
                    self.bytes += records.iter().map(size).sum::<usize>();
                    self.log.extend(records);
                }
                self.step(Input::AppendFinished(ticket, outcome), outcome);
            }
        }
    }

    fn request(&mut self, request: Request, outcome: AppendOutcome) {
        self.step(Input::Request(Correlation(0), request), outcome);
    }

    fn add(&mut self, partitions: &[TopicPartition], outcome: AppendOutcome) {
        let form = AddPartitionsToTxnForm::Client { version: 3 };
        let request = add(form, claim(P, 0), partitions);
        self.request(Request::AddPartitionsToTxn(request), outcome);
    }

    fn commit(&mut self, outcome: AppendOutcome) {
        self.request(Request::EndTxn(end(3, claim(P, 0), COMMIT)), outcome);
    }

    fn metadata(&self) -> TransactionMetadata {
        let slot = self.coordinator.owner(&id()).unwrap().get(&id());
        TransactionMetadata::clone(slot.unwrap().current())
    }

    /// One pass of the log cleaner over the first `end` records. It also drops their tombstones.
    fn compact(&mut self, end: usize) {
        let rest = self.log.split_off(end);
        let keys = self.log.iter().map(|record| record.key.clone());
        let last: BTreeMap<Bytes, usize> = keys.zip(0..).collect();
        let cleaned = (0..).zip(self.log.drain(..));
        let kept = cleaned.filter(|(index, it)| last[&it.key] == *index && it.value.is_some());
        self.log = kept.map(|(_, record)| record).chain(rest).collect();
    }
}

fn bytes_of_a_transaction(count: i32, partition: fn(i32) -> TopicPartition) -> usize {
    let mut logging = Logging::new();
    for number in 0..count {
        logging.add(&[partition(number)], AppendOutcome::Written);
    }
    logging.commit(AppendOutcome::Written);
    assert_eq!(logging.marked.len(), count as usize);
    logging.bytes
}

#[test]
fn adding_partitions_one_at_a_time_writes_linear_bytes() {
    let of_one_topic = |number| TopicPartition::new("t", number);
    let of_own_topics = |number| TopicPartition::new(&format!("topic-{number}"), 0);
    for partition in [of_one_topic, of_own_topics] {
        let [small, large] = [500, 2000].map(|count| bytes_of_a_transaction(count, partition));
        assert!(large < 5 * small, "{small} bytes, then {large}");
    }
}

#[test]
fn a_small_transaction_keeps_kafkas_format() {
    let mut logging = Logging::new();
    for number in 0..200 {
        logging.add(&[TopicPartition::new("t", number)], AppendOutcome::Written);
    }
    assert!(logging.log.iter().all(|it| it.key == logging.log[0].key));
}

#[test]
fn the_key_of_an_addition_is_pinned() {
    let key = AdditionKey {
        transactional_id: id(),
        number: 7,
    };
    let bytes = b"\x03\xe8\0\x03txn\0\0\0\x07";
    assert_eq!(key.encode().unwrap(), bytes[..]);
    assert_eq!(AdditionKey::decode(bytes), Ok(key));
    for end in 0..bytes.len() {
        assert!(AdditionKey::decode(&bytes[..end]).is_err());
    }
}

#[derive(Clone, Debug)]
enum Step {
    Add(Vec<i32>),
    Commit,
    Reload,
    Compact(prop::sample::Index),
    /// A member of an earlier release joins or leaves the cluster.
    SetEnabled(bool),
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]
    #[test]
    fn no_added_partition_is_lost_and_no_addition_outlives_its_transaction(
        steps in proptest::collection::vec((prop_oneof![
            40 => proptest::collection::vec(0..300, 1..4).prop_map(Step::Add),
            1 => Just(Step::Commit),
            3 => Just(Step::Reload),
            4 => any::<prop::sample::Index>().prop_map(Step::Compact),
            1 => any::<bool>().prop_map(Step::SetEnabled),
        ], proptest::bool::weighted(0.15)), 0..150),
    ) {
        // Long names make a transaction large after a few partitions.
        let partition = |number: &i32| TopicPartition::new(&format!("{number:0>100}"), 0);
        let (mut logging, mut added) = (Logging::new(), BTreeSet::new());
        for (step, fails) in steps.into_iter().chain([(Step::Commit, false)]) {
            let outcome = match fails {
                true => AppendOutcome::Failed(ErrorCode::NotEnoughReplicas),
                false => AppendOutcome::Written,
            };
            match step {
                Step::Add(numbers) => {
                    let partitions = Vec::from_iter(numbers.iter().map(partition));
                    logging.add(&partitions, outcome);
                    added.extend(partitions.into_iter().filter(|_| !fails));
                }
                Step::Commit => {
                    logging.commit(outcome);
                    if !fails && !added.is_empty() {
                        prop_assert_eq!(&logging.marked, &Vec::from_iter(std::mem::take(&mut added)));
                    }
                }
                Step::Reload => {
                    let before = logging.metadata();
                    logging.reload();
                    prop_assert_eq!(logging.metadata(), before);
                }
                Step::Compact(end) => logging.compact(end.index(logging.log.len() + 1)),
                Step::SetEnabled(enabled) => logging.coordinator.set_logs_additions(enabled),
            }
            prop_assert!(logging.metadata().partitions.as_slice().iter().eq(&added));
        }
        logging.compact(logging.log.len());
        prop_assert_eq!(logging.log.len(), 1);
    }
}
