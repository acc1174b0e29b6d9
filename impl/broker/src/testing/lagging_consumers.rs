//! Lagging consumers on a slow disk.

use std::io;
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::thread;
use std::time::Duration;

use fencepost::types::{IsolationLevel, TransactionVersion};
use fencepost_storage::{Disk, DiskFile, Lock, Options, SimDisk, Storage};

use super::connection::{Connection, Error};
use super::{Producer, Server, ServerConfig, reader};
use crate::node::{Node, NodeConfig, Unwatched};
use crate::test_support::Client;
use crate::test_support::requests::list_offsets;

/// More than the number of reader threads.
const READERS: usize = 9;
/// Longer than a test may take.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Whether segments can be read now, and how many reads are blocked.
#[derive(Debug, Default)]
struct Gate {
    state: Mutex<(bool, usize)>,
    changed: Condvar,
}

impl Gate {
    fn state(&self) -> MutexGuard<'_, (bool, usize)> {
        self.state.lock().expect("the lock is not poisoned")
    }

    fn set_closed(&self, is_closed: bool) {
        self.state().0 = is_closed;
        self.changed.notify_all();
    }

    fn pass(&self) {
        let mut state = self.state();
        state.1 += 1;
        self.changed.notify_all();
        let passed = self.changed.wait_while(state, |it| it.0);
        passed.expect("the lock is not poisoned").1 -= 1;
    }

    /// Waits until a read is blocked.
    fn wait_for_a_reader(&self) {
        let nobody = |it: &mut (bool, usize)| it.1 == 0;
        let waited = self
            .changed
            .wait_timeout_while(self.state(), TIMEOUT, nobody);
        let waited = waited.expect("the lock is not poisoned").1;
        assert!(!waited.timed_out(), "no segment is read");
    }
}

/// A closed gate that opens on drop, because a server cannot stop while its reads are blocked.
struct Closed(Arc<Gate>);

impl Closed {
    fn new(gate: &Arc<Gate>) -> Self {
        gate.set_closed(true);
        Self(Arc::clone(gate))
    }
}

impl Drop for Closed {
    fn drop(&mut self) {
        self.0.set_closed(false);
    }
}

/// A disk whose segments cannot be read while its gate is closed.
#[derive(Clone, Debug)]
struct SlowDisk {
    disk: SimDisk,
    gate: Arc<Gate>,
}

#[derive(Debug)]
struct SlowFile {
    file: Arc<dyn DiskFile>,
    gate: Arc<Gate>,
}

impl SlowDisk {
    fn slow(&self, path: &str, file: Arc<dyn DiskFile>) -> Arc<dyn DiskFile> {
        if !path.ends_with(".log") {
            return file;
        }
        let gate = Arc::clone(&self.gate);
        Arc::new(SlowFile { file, gate })
    }

    fn serve(&self) -> Result<Server, Error> {
        let (storage, recovered) =
            Storage::open(Arc::new(self.clone()), Options::default()).unwrap();
        let ends = (storage.journal, storage.reader);
        let any = ServerConfig::new(([127, 0, 0, 1], 0).into());
        let disk = Some((storage.writer, storage.background));
        Server::start(any, disk, |address, clock| {
            let advertised = (address.ip().to_string(), address.port());
            let config = NodeConfig::new(advertised, TransactionVersion::V1);
            Ok(Node::open(config, clock, Box::new(Unwatched), ends, recovered).unwrap())
        })
    }
}

impl Disk for SlowDisk {
    fn create_dir(&self, dir: &str) -> io::Result<()> {
        self.disk.create_dir(dir)
    }
    fn list(&self, dir: &str) -> io::Result<Vec<String>> {
        self.disk.list(dir)
    }
    fn open(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        Ok(self.slow(path, self.disk.open(path)?))
    }
    fn create(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        Ok(self.slow(path, self.disk.create(path)?))
    }
    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.disk.rename(from, to)
    }
    fn remove(&self, path: &str) -> io::Result<()> {
        self.disk.remove(path)
    }
    fn remove_dir(&self, dir: &str) -> io::Result<()> {
        self.disk.remove_dir(dir)
    }
    fn sync_dir(&self, dir: &str) -> io::Result<()> {
        self.disk.sync_dir(dir)
    }
    fn lock(&self, path: &str) -> io::Result<Lock> {
        self.disk.lock(path)
    }
    fn available(&self) -> io::Result<u64> {
        self.disk.available()
    }
    fn display(&self, path: &str) -> String {
        self.disk.display(path)
    }
}

impl DiskFile for SlowFile {
    fn read_at(&self, into: &mut [u8], offset: u64) -> io::Result<()> {
        self.gate.pass();
        self.file.read_at(into, offset)
    }
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_at(bytes, offset)
    }
    fn sync(&self) -> io::Result<()> {
        self.file.sync()
    }
    fn set_len(&self, len: u64) -> io::Result<()> {
        self.file.set_len(len)
    }
    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }
}

fn commit(server: &Server, value: &str) -> Result<(), Error> {
    let mut producer = Producer::connect(server.address(), TransactionVersion::V1, "id")?;
    producer.begin()?;
    producer.send("t", 0, value)?;
    producer.commit()
}

#[test]
fn a_commit_is_not_blocked_by_fetches_waiting_for_the_disk() -> Result<(), Error> {
    let disk = SlowDisk {
        disk: SimDisk::new(1),
        gate: Arc::default(),
    };
    let server = disk.serve()?;
    Connection::open(server.address())?.create_topic("t", 1);
    commit(&server, "old")?;
    drop(server);

    // Everything is in segments now, so every fetch reads from the disk.
    let server = disk.serve()?;
    let address = server.address();
    let closed = Closed::new(&disk.gate);
    let mut connection = Connection::open(address)?;
    let search = thread::spawn(move || connection.succeed(7, &list_offsets("t", 0)));
    let readers: Vec<_> = (0..READERS)
        .map(|_| {
            thread::spawn(move || reader::read(address, ("t", 0), IsolationLevel::ReadCommitted))
        })
        .collect();
    disk.gate.wait_for_a_reader();
    commit(&server, "new")?;
    assert!(!search.is_finished() && readers.iter().all(|it| !it.is_finished()));
    drop(closed);
    for reader in readers {
        assert_eq!(reader.join().expect("no panic")?, ["old", "new"]);
    }
    let found = search.join().expect("no panic");
    assert_eq!(found.topics[0].partitions[0].offset, 0);
    Ok(())
}
