//! Checkpoints of many partitions, measured in disk operations.

use fencepost::types::Timestamp;

use super::missing::produced;
use super::support::{at, create_topic, open, read_all, records, write};
use crate::{Entry, Options, SimDisk, Storage};

const NOW: Timestamp = Timestamp::from_millis(0);

/// Appends an idempotent producer's batch to each partition.
fn touch(storage: &mut Storage, partitions: i32, number: i64) {
    for at in (0..partitions).map(at) {
        let batch = produced(number);
        storage.journal.append(Entry::Batch { at, batch });
    }
    write(storage).unwrap();
}

fn dirty(disk: &SimDisk, partitions: i32) -> Storage {
    // Every batch rolls its segment, which is the most expensive case.
    let options = Options {
        segment_bytes: 1,
        ..Options::default()
    };
    let (mut storage, _) = open(disk, options).unwrap();
    storage.journal.append(create_topic(partitions + 1));
    touch(&mut storage, partitions, 0);
    storage
}

#[test]
fn ten_thousand_partitions_take_ten_steps_of_a_few_syncs() {
    let disk = SimDisk::new(1);
    let mut storage = dirty(&disk, 10_000);
    for number in 1..=2 {
        for step in 1..=10 {
            let (syncs, backlog) = (disk.syncs(), storage.background.waiting_bytes());
            storage.background.checkpoint_step(NOW).unwrap();
            assert!(disk.syncs() - syncs <= 5, "{} syncs", disk.syncs() - syncs);
            assert!(storage.background.waiting_bytes() < backlog);
            assert_eq!(storage.background.has_more_steps(), step < 10);
        }
        assert!(!storage.background.is_waiting());
        touch(&mut storage, 10_000, number);
    }
}

#[test]
fn every_step_stores_the_busiest_partition_and_starves_none() {
    let mut storage = dirty(&SimDisk::new(1), 3000);
    let busy = at(3000);
    for step in 0..4 {
        let batch = records(step, &[100_000], 1);
        storage.journal.append(Entry::Batch { at: busy, batch });
        touch(&mut storage, 3000, step + 1);
        let stored = storage.background.checkpoint_step(NOW).unwrap();
        assert!(stored.below.contains_key(&busy), "step {step}");
        if !storage.background.has_more_steps() {
            break;
        }
    }
    assert!(!storage.background.has_more_steps());
    assert!((0..3000).all(|it| storage.reader.stored(at(it)).0 > 0));
}

#[test]
fn deferred_partitions_survive_power_loss() {
    let disk = SimDisk::new(1);
    let mut storage = dirty(&disk, 2500);
    for expected in [1024, 1024, 452] {
        assert_eq!(
            storage.background.checkpoint_step(NOW).unwrap().below.len(),
            expected
        );
        disk.lose_power();
        let (reopened, recovered) = open(&disk, Options::default()).unwrap();
        let logs = read_all(&reopened, &recovered).unwrap();
        assert_eq!(
            logs.values().filter(|it| **it == [produced(0)]).count(),
            2500
        );
        assert_eq!(reopened.reader.take_findings(), []);
        storage = reopened;
    }
}
