//! Giving up a missing or corrupt segment costs only its own records, and exposes no aborted one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fencepost::batch::{BatchProducer, EndTxnMarker, NewBatch, NewRecord};
use fencepost::types::*;

use super::missing::files;
use super::snapshots::{into_replica, receive_snapshot};
use super::support::{at, create_topic, open, plain, small};
use crate::replica::{Directory, ReplicaStore};
use crate::{Config, Disk, Fsync, Options, Random, SimDisk};

const END: i64 = 60;

/// Interleaves the transactions of two producers. Returns the offsets of the records that are not aborted.
fn write(disk: &SimDisk, random: &mut Random) -> BTreeSet<i64> {
    let (mut storage, _) = open(
        disk,
        Options {
            segment_bytes: 700,
            ..small(Fsync::Group)
        },
    )
    .unwrap();
    storage.journal.append(create_topic(1));
    let (mut visible, mut open) = (BTreeSet::new(), BTreeMap::<_, Vec<_>>::new());
    let (producer_epoch, time) = (ProducerEpoch::new(3), Timestamp::from_millis(1));
    for offset in 0..END {
        let producer_id = ProducerId::new(random.below(2) as i64);
        let mut batch = plain(offset, vec![NewRecord::new(time, None, None)]);
        if random.chance(35)
            && let Some(offsets) = open.remove(&producer_id)
        {
            let commits = random.chance(50);
            visible.extend(offsets.into_iter().filter(|_| commits));
            let result = if commits {
                TransactionResult::Commit
            } else {
                TransactionResult::Abort
            };
            let marker = EndTxnMarker {
                result,
                coordinator_epoch: CoordinatorEpoch::new(2),
            };
            batch = NewBatch {
                base_offset: batch.base_offset,
                leader_epoch: batch.leader_epoch,
                ..NewBatch::end_txn_marker(producer_id, producer_epoch, marker, time)
            };
        } else {
            open.entry(producer_id).or_default().push(offset);
            batch.producer = Some(BatchProducer {
                producer_id,
                producer_epoch,
                base_sequence: Some(Sequence::ZERO),
            });
            batch.is_transactional = true;
        }
        storage.produce(at(0), batch.write().unwrap());
    }
    storage.checkpoint(1);
    visible.extend(open.into_values().flatten());
    visible
}

/// As Java's consumer: a producer's records are skipped from an aborted transaction's first offset to its next marker.
fn consume(store: &mut ReplicaStore) -> BTreeSet<i64> {
    let state = store.lead(LeaderEpoch::new(9)).unwrap();
    let log = &state.recovered.partitions[&at(0)];
    assert_eq!(log.log_end_offset.get(), END);
    let (mut received, mut skipped, mut next) = (BTreeSet::new(), BTreeSet::new(), Offset::ZERO);
    while let Some(batch) = state
        .reader
        .read(at(0), next, log.log_end_offset, 1)
        .unwrap()
        .pop()
    {
        let begun = log
            .aborted
            .iter()
            .filter(|aborted| (next..batch.next_offset()).contains(&aborted.first_offset));
        skipped.extend(begun.map(|aborted| aborted.producer_id));
        let producer = batch.producer().unwrap().producer_id;
        if batch.header().is_control {
            skipped.remove(&producer);
        } else if !skipped.contains(&producer) {
            received.insert(batch.base_offset().get());
        }
        next = batch.next_offset();
    }
    received
}

#[test]
fn consumers_of_a_new_member_miss_only_the_reported_offsets() {
    for seed in 0..200 {
        let (disk, random) = (SimDisk::new(seed), &mut Random::new(seed));
        let mut expected = write(&disk, random);
        drop(into_replica(&disk));
        let segments = files(&disk, ".log");
        let path = &segments[random.below(segments.len() as u64) as usize];
        let length = disk.open(path).unwrap().len().unwrap();
        match seed % 5 {
            0 => disk.remove(path).unwrap(),
            1 => disk
                .open(path)
                .unwrap()
                .set_len(random.below(length))
                .unwrap(),
            2 => disk.corrupt(path, length - 1),
            3 => [".log", ".txnindex"]
                .iter()
                .for_each(|suffix| disk.remove(&path.replace(".log", suffix)).unwrap()),
            _ => disk.remove_dir(path.rsplit_once('/').unwrap().0).unwrap(),
        }
        let directory = Directory::open(Arc::new(disk.clone()), small(Fsync::Group)).unwrap();
        let dropped = directory.drop_corrupt_records(0).unwrap();
        let lost = BTreeSet::from_iter(
            dropped
                .iter()
                .flat_map(|(_, segment)| segment.offsets.start.get()..segment.offsets.end.get()),
        );
        // A segment has at most ten batches.
        assert!(
            seed % 5 > 2 || (1..=10).contains(&lost.len()),
            "seed {seed}: {lost:?}"
        );
        expected.retain(|offset| !lost.contains(offset));
        let mut store = directory.store(0, Config::new()).unwrap();
        assert_eq!(
            consume(&mut receive_snapshot(&mut store)),
            expected,
            "seed {seed}"
        );
    }
}
