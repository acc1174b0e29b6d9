//! Snapshots from one replica to another.

use std::sync::Arc;

use bytes::Bytes;
use fencepost::types::LeaderEpoch;

use super::missing::NOW;
use super::support::{at, create_topic, records, small};
use crate::replica::{self, Directory, EncodedGroup, ReplicaStore};
use crate::{Config, Disk, Entry, Fsync, SimDisk};

pub(super) fn into_replica(disk: &SimDisk) -> ReplicaStore {
    let (disk, options): (Arc<dyn Disk>, _) = (Arc::new(disk.clone()), small(Fsync::Group));
    replica::convert(&disk, options, "", |_| Ok(Bytes::from_static(b"-"))).unwrap();
    let directory = Directory::open(disk, options).unwrap();
    directory.store(0, Config::new()).unwrap()
}

pub(super) fn receive_snapshot(sender: &mut ReplicaStore) -> ReplicaStore {
    let mut receiver = into_replica(&SimDisk::new(2));
    let mut export = sender.export().unwrap();
    receiver.begin_import().unwrap();
    while receiver
        .import(export.next_chunk(1 << 16).unwrap())
        .unwrap()
        .is_none()
    {}
    receiver.install().unwrap();
    receiver
}

#[test]
fn a_snapshot_includes_the_logs_that_a_checkpoint_step_has_deferred() {
    let mut sender = into_replica(&SimDisk::new(1));
    let (mut applier, _) = sender.follow(at(0)).unwrap();
    let mut journal = sender.lead(LeaderEpoch::new(1)).unwrap().journal;
    journal.append(create_topic(3));
    for at in (0..3).map(at) {
        let batch = records(0, &[10], 1);
        journal.append(Entry::Batch { at, batch });
    }
    for group in EncodedGroup::split(journal.take_group().unwrap(), usize::MAX) {
        applier.apply(&group, |_| ()).unwrap();
    }
    sender.background().set_bounds(|_| 1);
    sender.background().checkpoint_step(NOW).unwrap();
    let ends =
        |store: &ReplicaStore| [0, 1, 2].map(|index| store.reader().stored(at(index)).1.get());
    assert_eq!(ends(&sender), [1, 0, 0]);
    assert_eq!(ends(&receive_snapshot(&mut sender)), [1, 1, 1]);
}
