//! A message from another cluster member, and the journal entries that a Raft entry carries.

#![no_main]

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use fencepost_cluster::{Config, Engine, Input};
use fencepost_storage::replica::EncodedGroup;
use fencepost_storage::{Disk, Options, PartitionId, Position, SimDisk};

libfuzzer_sys::fuzz_target!(|data: &[u8]| receive(data));

fn receive(data: &[u8]) {
    let disk: Arc<dyn Disk> = Arc::new(SimDisk::new(0));
    let voters = [(1, "127.0.0.1:9191".to_owned())].into();
    fencepost_cluster::init(&disk, "a-name-that-no-input-has", 1, &voters, true)
        .expect("an empty disk");
    let tracked = PartitionId {
        topic: Default::default(),
        partition: 0,
    };
    let options = Options {
        journal_file_bytes: 16 << 10,
        ..Options::default()
    };
    let (replica, store, _) =
        fencepost_cluster::open(disk, options, Default::default(), Config::new(tracked, 0))
            .expect("a member's directory");

    let group = EncodedGroup {
        previous: Position(0),
        last: Position(2),
        bytes: Bytes::copy_from_slice(data),
    };
    let (mut applier, _) = store.follow(tracked).expect("an empty store");
    let _ = applier.apply(&group, |_| ());

    let sealed = [&crc32c::crc32c(data).to_be_bytes(), data].concat();
    let mut engine = Engine::new(replica, Duration::ZERO).expect("an empty log");
    engine
        .step(Input::Message(sealed.into()), Duration::ZERO)
        .expect("an invalid message does not stop the node");
}
