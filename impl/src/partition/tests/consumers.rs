//! Interleaved transactions, fetched from every offset and with every size, and filtered as each client library does it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use proptest::prelude::*;

use super::*;

/// The offsets that a consumer delivers from a response to a fetch at this offset.
type Consumer = fn(i64, &[RecordBatch], &[AbortedTxn]) -> Vec<i64>;

const CONSUMERS: [(&str, Consumer); 3] = [
    ("KafkaJS", kafkajs),
    ("Java", java),
    ("librdkafka", librdkafka),
];

fn offsets(batch: &RecordBatch, from: i64) -> impl Iterator<Item = i64> {
    let base = batch.base_offset().get();
    base.max(from)..base + i64::from(batch.header().record_count)
}

fn producer_of(batch: &RecordBatch) -> ProducerId {
    batch.producer().unwrap().producer_id
}

fn is_abort_marker(batch: &RecordBatch) -> bool {
    let is_abort = |record: crate::batch::Record<'_>| record.key == Some(&[0; 4]);
    batch.header().is_control && batch.records().unwrap().flatten().any(is_abort)
}

/// `filterAbortedMessages.js` of KafkaJS 2.2.4, which looks only at the head of the list, once for each record.
fn kafkajs(from: i64, batches: &[RecordBatch], aborted: &[AbortedTxn]) -> Vec<i64> {
    let mut remaining = VecDeque::from_iter(aborted);
    let (mut current, mut delivered) = (BTreeSet::new(), Vec::new());
    for batch in batches {
        for offset in offsets(batch, from) {
            if let Some(txn) = remaining.pop_front_if(|txn| offset >= txn.first_offset.get()) {
                current.insert(txn.producer_id);
            }
            let is_hidden =
                batch.header().is_transactional && current.contains(&producer_of(batch));
            if is_abort_marker(batch) {
                current.remove(&producer_of(batch));
            } else if !is_hidden && !batch.header().is_control {
                delivered.push(offset);
            }
        }
    }
    delivered
}

/// `CompletedFetch`, which has a priority queue by first offset.
fn java(from: i64, batches: &[RecordBatch], aborted: &[AbortedTxn]) -> Vec<i64> {
    let mut queue = aborted.to_vec();
    let (mut current, mut delivered) = (BTreeSet::new(), Vec::new());
    for batch in batches {
        let begun = queue.extract_if(.., |txn| txn.first_offset <= batch.last_offset());
        current.extend(begun.map(|txn| txn.producer_id));
        let is_hidden = batch.header().is_transactional && current.contains(&producer_of(batch));
        if is_abort_marker(batch) {
            current.remove(&producer_of(batch));
        } else if !is_hidden && !batch.header().is_control {
            delivered.extend(offsets(batch, from));
        }
    }
    delivered
}

/// `rdkafka_msgset_reader.c`, which keeps each producer's sorted first offsets, and drops one at each of its abort markers.
fn librdkafka(from: i64, batches: &[RecordBatch], aborted: &[AbortedTxn]) -> Vec<i64> {
    let mut starts: BTreeMap<ProducerId, BTreeSet<Offset>> = BTreeMap::new();
    for txn in aborted {
        let own = starts.entry(txn.producer_id).or_default();
        own.insert(txn.first_offset);
    }
    let mut delivered = Vec::new();
    for batch in batches {
        let own = starts.entry(producer_of(batch)).or_default();
        let is_aborted = batch.header().is_transactional
            && own
                .first()
                .is_some_and(|first| *first <= batch.base_offset());
        if is_aborted && is_abort_marker(batch) {
            own.pop_first();
        } else if !is_aborted && !batch.header().is_control {
            delivered.extend(offsets(batch, from));
        }
    }
    delivered
}

#[derive(Clone, Copy, Debug)]
enum Step {
    /// A transactional batch of this many records.
    Write(i32),
    /// A record outside any transaction, from another producer.
    Plain,
    End(TransactionResult),
}

const PRODUCERS: i64 = 4;

fn steps() -> impl Strategy<Value = Vec<(i64, Step)>> {
    let step = prop_oneof![
        4 => Just(Step::Write(1)),
        2 => (2..4).prop_map(Step::Write),
        1 => Just(Step::Plain),
        2 => Just(Step::End(TransactionResult::Abort)),
        1 => Just(Step::End(TransactionResult::Commit)),
    ];
    proptest::collection::vec((0..PRODUCERS, step), 1..24)
}

/// The partition after these steps and an abort of what is still open, and the offsets of its committed and aborted records.
fn history(steps: &[(i64, Step)]) -> (Partition, BTreeMap<i64, TransactionResult>) {
    let mut leader = Leader::unverified();
    let mut sequences: BTreeMap<i64, i32> = BTreeMap::new();
    let mut open: BTreeMap<i64, Vec<i64>> = BTreeMap::new();
    let mut outcomes = BTreeMap::new();
    let aborts = (0..PRODUCERS).map(|id| (id, Step::End(TransactionResult::Abort)));
    for (id, step) in steps.iter().copied().chain(aborts) {
        match step {
            Step::Write(count) => {
                let sequence = sequences.entry(id).or_default();
                let base = leader.produce_at(Data::txn(id, 0, *sequence).of(count));
                *sequence += count;
                let written = base.unwrap()..leader.end();
                open.entry(id).or_default().extend(written);
            }
            Step::Plain => {
                let offset = leader.produce_at(Data::plain(PRODUCERS + leader.end(), 0, 0));
                outcomes.insert(offset.unwrap(), TransactionResult::Commit);
            }
            Step::End(result) => {
                leader.mark(Marker::tv1(id, 0, result)).unwrap();
                let ended = open.remove(&id).unwrap_or_default();
                outcomes.extend(ended.into_iter().map(|offset| (offset, result)));
            }
        }
    }
    leader.replicate_all();
    (leader.partition, outcomes)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]
    /// Bit `n` of `compacted` empties the aborted batch at offset `n`, as compaction does with a producer's last batch.
    #[test]
    fn every_client_delivers_exactly_the_committed_records(
        steps in steps(),
        compacted in prop_oneof![Just(0), any::<u128>()],
    ) {
        let (partition, outcomes) = history(&steps);
        let compact = |batch: RecordBatch| {
            let base = batch.base_offset().get();
            let is_aborted = outcomes.get(&base) == Some(&TransactionResult::Abort);
            if is_aborted && (compacted >> base) & 1 == 1 {
                return batch.retain(|_| false).unwrap();
            }
            batch
        };
        let end = partition.last_stable_offset();
        prop_assert_eq!(end, partition.log().end_offset());
        for from in (0..end.get()).map(Offset::new) {
            let rest = partition.fetch_data(from, end, usize::MAX).unwrap().batches;
            let rest = Vec::from_iter(rest.into_iter().map(compact));
            // A fetch size selects a number of whole batches.
            for count in 1..=rest.len() {
                let (batches, upper) = (rest[..count].to_vec(), rest[count - 1].next_offset());
                let data = FetchData { batches, upper };
                let fetched = partition.fetched(from, IsolationLevel::ReadCommitted, data);
                let aborted = fetched.aborted_transactions.unwrap();
                let fetched_outcomes = outcomes.range(from.get()..upper.get());
                let committed = fetched_outcomes.filter(|(_, result)| **result == TransactionResult::Commit);
                let expected = Vec::from_iter(committed.map(|(offset, _)| *offset));
                for (client, consume) in CONSUMERS {
                    let delivered = consume(from.get(), &fetched.data.batches, &aborted);
                    prop_assert_eq!(&delivered, &expected, "{} in {:?}..{:?}", client, from, upper);
                }
            }
        }
    }
}
