//! A message from another cluster member, and the journal entries that a Raft entry carries.

#![no_main]

use std::cell::RefCell;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use fencepost_cluster::{Config, Engine, Input};
use fencepost_storage::replica::{Applier, EncodedGroup};
use fencepost_storage::{Disk, Options, PartitionId, Position, SimDisk};

thread_local! {
    // Opening a directory for each input would take far longer than parsing it.
    static MEMBER: RefCell<Member> = RefCell::new(Member::open());
}

libfuzzer_sys::fuzz_target!(|data: &[u8]| MEMBER.with_borrow_mut(|it| it.receive(data)));

struct Member {
    engine: Engine,
    applier: Applier,
    applied: Position,
}

impl Member {
    fn open() -> Self {
        let disk: Arc<dyn Disk> = Arc::new(SimDisk::new(0));
        let voters = [(1, "127.0.0.1:9191".to_owned())].into();
        fencepost_cluster::init(&disk, "a-name-that-no-input-has", 1, &voters, true)
            .expect("an empty disk");
        let tracked = PartitionId {
            topic: Default::default(),
            partition: 0,
        };
        let (replica, store, _) = fencepost_cluster::open(
            disk,
            Options::default(),
            Default::default(),
            Config::new(tracked, 0),
        )
        .expect("a member's directory");
        Self {
            engine: Engine::new(replica, Duration::ZERO).expect("an empty log"),
            applier: store.follow(tracked).expect("an empty store").0,
            applied: Position(0),
        }
    }

    fn receive(&mut self, data: &[u8]) {
        let group = EncodedGroup {
            previous: self.applied,
            last: Position(self.applied.0 + 1),
            bytes: Bytes::copy_from_slice(data),
        };
        if self.applier.apply(&group, |_| ()).is_ok() {
            self.applied = group.last;
        }
        let sealed = [&crc32c::crc32c(data).to_be_bytes(), data].concat();
        self.engine
            .step(Input::Message(sealed.into()), Duration::ZERO)
            .expect("an invalid message does not stop the node");
    }
}
