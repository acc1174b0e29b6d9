//! Lagging consumers on a slow disk.

use std::io;
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::thread;
use std::time::Duration;

use fencepost::types::{IsolationLevel, TransactionVersion};
use fencepost_storage::{Disk, DiskFile, Lock, SimDisk};
use kafka_protocol::messages::MetadataRequest;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;

use super::connection::{Connection, Error};
use super::list_offsets::offset_at;
use super::responses::{over, topic};
use super::{Producer, Server, reader};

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
        over(Arc::new(self.clone()), |_| {})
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
    let names = vec![MetadataRequestTopic::default().with_name(Some(topic("t")))];
    let request = MetadataRequest::default().with_topics(Some(names));
    Connection::open(server.address())?.call(12, &request)?;
    commit(&server, "old")?;
    drop(server);

    // Everything is in segments now, so every fetch reads from the disk.
    let server = disk.serve()?;
    let address = server.address();
    let closed = Closed::new(&disk.gate);
    let search = thread::spawn(move || offset_at(&mut Connection::open(address)?, 0));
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
    assert_eq!(search.join().expect("no panic")?.1, 0);
    Ok(())
}
