//! A broker to back up, with a record of what it was sent, and the brokers that are restored from it.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use fencepost::batch::scan;
use fencepost::types::Timestamp;
use fencepost_broker::backup::{self, API_KEY, Error, Network, Summary};
use fencepost_broker::node::{ConnectionId, Event, Reply};
use fencepost_broker::test_support::{Client, Fixture, request_as, requests};
use fencepost_storage::{Disk, Options, SimDisk};

/// The values of each topic.
pub(crate) type Topics = BTreeMap<String, Vec<String>>;

pub(crate) struct Source {
    pub(crate) broker: Fixture,
    pub(crate) topics: Topics,
    pub(crate) warnings: Vec<String>,
    pub(crate) keep: Option<Duration>,
    /// What happens after this many more requests of a backup.
    pub(crate) interruption: Option<(u64, Interruption)>,
    elapsed: Duration,
}

pub(crate) type Interruption = fn(&mut Source) -> Result<(), Error>;

pub(crate) fn shared(disk: &(impl Disk + Clone + 'static)) -> Arc<dyn Disk> {
    Arc::new(disk.clone())
}

pub(crate) fn files(disk: &SimDisk) -> BTreeMap<String, Vec<u8>> {
    let read = |(path, length): (String, u64)| {
        let bytes = disk
            .open(&path)
            .unwrap()
            .read_vec(length as usize, 0)
            .unwrap();
        (path, bytes)
    };
    disk.files().into_iter().map(read).collect()
}

/// A disk on which these files are durable.
pub(crate) fn disk_with(files: &BTreeMap<String, Vec<u8>>, seed: u64) -> SimDisk {
    // The seed also names new objects, so it must differ from that of the original disk.
    let disk = SimDisk::new(1000 + seed);
    for (path, bytes) in files {
        let dirs = Vec::from_iter(path.match_indices('/').map(|(end, _)| &path[..end]));
        dirs.iter().for_each(|dir| disk.create_dir(dir).unwrap());
        let file = disk.create(path).unwrap();
        file.write_at(bytes, 0).unwrap();
        file.sync().unwrap();
        dirs.iter()
            .chain(&[""])
            .for_each(|dir| disk.sync_dir(dir).unwrap());
    }
    disk
}

pub(crate) fn generations(backup: &SimDisk) -> Vec<u64> {
    let catalog = backup::list(&shared(backup)).unwrap();
    assert!(catalog.corrupt.is_empty(), "{catalog:?}");
    catalog
        .generations
        .iter()
        .map(|generation| generation.number)
        .collect()
}

pub(crate) fn restore(
    from: &Arc<dyn Disk>,
    generation: Option<u64>,
    to: Arc<dyn Disk>,
    now: Timestamp,
) -> io::Result<String> {
    backup::restore(
        backup::verify(from, generation, false)?,
        &[(to, String::new())],
        now,
    )
}

/// What a consumer reads after a restore.
#[track_caller]
pub(crate) fn restored(backup: &SimDisk, generation: u64) -> Topics {
    let disk = SimDisk::new(0);
    restore(
        &shared(backup),
        Some(generation),
        shared(&disk),
        requests::BEGIN,
    )
    .unwrap();
    Source::on(disk).topics
}

impl Source {
    pub(crate) fn new() -> Self {
        Self::on(SimDisk::new(0))
    }

    pub(crate) fn on(disk: SimDisk) -> Self {
        let options = Options {
            journal_file_bytes: 16 << 10,
            segment_bytes: 6000,
            ..Options::default()
        };
        let mut broker = Fixture::on(disk, options, |_| {});
        let listed = broker
            .succeed(12, &requests::all_metadata())
            .topics
            .into_iter();
        let names = listed
            .filter(|topic| !topic.is_internal)
            .map(|topic| topic.name.unwrap().to_string());
        let topics = names
            .map(|name| (name.clone(), consume(&mut broker, &name)))
            .collect();
        Self {
            broker,
            topics,
            warnings: Vec::new(),
            keep: None,
            interruption: None,
            elapsed: Duration::ZERO,
        }
    }

    pub(crate) fn produce(&mut self, topic: &str, value: &str) {
        if !self.topics.contains_key(topic) {
            self.broker.create_topic(topic, 1);
        }
        self.broker
            .succeed(9, &requests::produce_value(topic, 0, value));
        // The broker rejects writes once its backlog fills a few journal files.
        if self.broker.background().waiting_bytes() > 8 << 10 {
            self.broker.checkpoint();
        }
        self.topics
            .entry(topic.to_owned())
            .or_default()
            .push(value.to_owned());
    }

    pub(crate) fn delete(&mut self, topic: &str) {
        self.broker.succeed(5, &requests::delete_topic(topic));
        self.topics.remove(topic);
    }

    pub(crate) fn back_up(&mut self, to: &(impl Disk + Clone + 'static)) -> Result<Summary, Error> {
        self.broker.jump(1);
        self.warnings.clear();
        let options = backup::Options {
            timeout: Duration::from_secs(10),
            keep: self.keep,
        };
        let summary = backup::take(self, &shared(to), options)?;
        self.interruption = None;
        backup::announce(self, &summary.manifest).unwrap();
        Ok(summary)
    }
}

fn consume(broker: &mut Fixture, topic: &str) -> Vec<String> {
    let mut values = Vec::new();
    loop {
        let response = broker.succeed(12, &requests::fetch(topic, 0..1, values.len() as i64));
        let batches = scan(
            response.responses[0].partitions[0]
                .records
                .clone()
                .unwrap_or_default(),
        )
        .batches;
        if batches.is_empty() {
            return values;
        }
        for record in batches.iter().flat_map(|batch| batch.records().unwrap()) {
            values.push(String::from_utf8(record.unwrap().value.unwrap().to_vec()).unwrap());
        }
    }
}

impl Network for Source {
    type Connection = ConnectionId;

    fn connect(&mut self, _: Option<(String, u16)>) -> Result<ConnectionId, Error> {
        Ok(self.broker.connect())
    }

    fn send(&mut self, &mut connection: &mut ConnectionId, body: Bytes) -> Result<(), Error> {
        match self.interruption.take() {
            Some((0, interrupt)) => interrupt(self)?,
            Some((count, interrupt)) => self.interruption = Some((count - 1, interrupt)),
            None => {}
        }
        let frame = [&API_KEY.to_be_bytes()[..], &[0; 8], &body].concat();
        let request = request_as("User:ANONYMOUS", frame.into());
        self.broker.step(Event::Request {
            connection,
            request,
        });
        Ok(())
    }

    fn receive(&mut self, connection: &mut ConnectionId) -> Result<Bytes, Error> {
        match self.broker.take_reply(*connection) {
            // Without the length and the correlation ID.
            Some(Reply::Frame(frame)) => Ok(frame.slice(8..)),
            other => panic!("{other:?}"),
        }
    }

    fn close(&mut self, connection: ConnectionId) {
        self.broker.close(connection);
    }

    fn elapsed(&self) -> Duration {
        self.elapsed
    }

    fn sleep(&mut self, time: Duration) {
        self.elapsed += time;
        self.broker.checkpoint();
    }

    fn warn(&mut self, message: String) {
        self.warnings.push(message);
    }
}
