//! A broker or several shards to back up, with a record of what it was sent, and the brokers that are restored from it.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use fencepost::batch::scan;
use fencepost::types::Timestamp;
use fencepost_broker::backup::{self, API_KEY, Error, Network, Point, Summary};
use fencepost_broker::node::{ConnectionId, Event, Reply};
use fencepost_broker::test_support::{Client, Fixture, request_as, requests};
use fencepost_cluster::Wire;
use fencepost_storage::{Disk, Options, SimDisk};

/// The values of each topic.
pub(crate) type Topics = BTreeMap<String, Vec<String>>;

pub(crate) struct Source {
    pub(crate) broker: Fixture,
    pub(crate) topics: Topics,
    /// Single brokers that pass for the shards after this one.
    pub(crate) shards: Vec<Source>,
    /// The disk that an interruption may change.
    pub(crate) target: SimDisk,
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

/// What a consumer reads after a restore. Of several shards, it is what their restored segments hold.
#[track_caller]
pub(crate) fn restored(backup: &SimDisk, generation: u64) -> Topics {
    let verified = backup::verify(&shared(backup), Some(generation), false).unwrap();
    let metadata = Vec::from_iter(verified.contents.iter().map(|shard| shard.metadata.clone()));
    let mut disks = Vec::from_iter((0..metadata.len() as u64).map(SimDisk::new));
    let targets = (9000..).zip(&disks);
    let targets =
        Vec::from_iter(targets.map(|(port, disk)| (shared(disk), format!("peer:{port}"))));
    backup::restore(verified, &targets, requests::BEGIN).unwrap();
    if disks.len() == 1 {
        return Source::on(disks.remove(0)).topics;
    }
    let mut topics = Topics::new();
    for (metadata, disk) in metadata.iter().zip(&disks) {
        let files = files(disk);
        for (id, topic) in metadata
            .topics
            .iter()
            .filter(|(_, topic)| !topic.name.starts_with("__"))
        {
            let directory = format!("topics/{id}-0/");
            let logs = files
                .iter()
                .filter(|(path, _)| path.starts_with(&directory) && path.ends_with(".log"));
            let values = logs.flat_map(|(_, bytes)| values(bytes.clone().into()));
            topics.insert(topic.name.clone(), values.collect());
        }
    }
    topics
}

impl Source {
    pub(crate) fn new() -> Self {
        Self::on(SimDisk::new(0))
    }

    /// Each shard has one record. Topic names must differ between shards.
    pub(crate) fn with_shards(count: usize) -> Self {
        let mut source = Self::new();
        source.shards.extend((1..count).map(|_| Self::new()));
        for shard in 0..count {
            source.shard(shard).produce(&format!("idle{shard}"), "idle");
        }
        source
    }

    pub(crate) fn shard(&mut self, shard: usize) -> &mut Self {
        match shard {
            0 => self,
            _ => &mut self.shards[shard - 1],
        }
    }

    /// The topics of all shards.
    pub(crate) fn all_topics(&self) -> Topics {
        let shards = self.shards.iter().chain([self]);
        shards.flat_map(|shard| shard.topics.clone()).collect()
    }

    /// Makes a single broker's response that of a shard's leader.
    fn as_shard(&self, shard: usize, response: Bytes) -> Bytes {
        const LEADERS: u8 = 0;
        const MANIFEST: u8 = 3;
        let count = self.shards.len() as u16 + 1;
        let (mut body, mut rest) = (vec![response[0]], response.slice(1..));
        match response[0] {
            _ if count == 1 => return response,
            LEADERS => {
                Vec::from_iter((0..count).map(|port| Some((String::new(), port)))).put(&mut body)
            }
            MANIFEST => {
                let mut point = Point::take(&mut rest).unwrap();
                (point.shard, point.shards) = (shard as u16, count);
                point.cluster_id = "sharded".to_owned();
                point.voters = vec![shard as i32 + 1];
                point.put(&mut body);
                body.extend(rest);
            }
            _ => return response,
        }
        body.into()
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
            shards: Vec::new(),
            target: SimDisk::new(0),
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
    let start =
        broker.succeed(7, &requests::list_offsets(topic, -2)).topics[0].partitions[0].offset;
    let mut consumed = Vec::new();
    loop {
        let offset = start + consumed.len() as i64;
        let response = broker.succeed(12, &requests::fetch(topic, 0..1, offset));
        let records = response.responses[0].partitions[0].records.clone();
        let fetched = values(records.unwrap_or_default());
        if fetched.is_empty() {
            return consumed;
        }
        consumed.extend(fetched);
    }
}

fn values(log: Bytes) -> Vec<String> {
    let batches = scan(log).batches;
    let records = batches.iter().flat_map(|batch| batch.records().unwrap());
    let values = records.map(|record| record.unwrap().value.unwrap().to_vec());
    Vec::from_iter(values.map(|value| String::from_utf8(value).unwrap()))
}

impl Network for Source {
    /// With its shard, which is the port of a leader's address.
    type Connection = (usize, ConnectionId);

    fn connect(&mut self, address: Option<(String, u16)>) -> Result<Self::Connection, Error> {
        let shard = address.map_or(0, |(_, port)| port.into());
        Ok((shard, self.shard(shard).broker.connect()))
    }

    fn send(
        &mut self,
        &mut (shard, connection): &mut Self::Connection,
        body: Bytes,
    ) -> Result<(), Error> {
        match self.interruption.take() {
            Some((0, interrupt)) => interrupt(self)?,
            Some((count, interrupt)) => self.interruption = Some((count - 1, interrupt)),
            None => {}
        }
        let frame = [&API_KEY.to_be_bytes()[..], &[0; 8], &body].concat();
        let request = request_as("User:ANONYMOUS", frame.into());
        self.shard(shard).broker.step(Event::Request {
            connection,
            request,
        });
        Ok(())
    }

    fn receive(&mut self, &mut (shard, connection): &mut Self::Connection) -> Result<Bytes, Error> {
        match self.shard(shard).broker.take_reply(connection) {
            // Without the length and the correlation ID.
            Some(Reply::Frame(frame)) => Ok(self.as_shard(shard, frame.slice(8..))),
            other => panic!("{other:?}"),
        }
    }

    fn close(&mut self, (shard, connection): Self::Connection) {
        self.shard(shard).broker.close(connection);
    }

    fn elapsed(&self) -> Duration {
        self.elapsed
    }

    fn sleep(&mut self, time: Duration) {
        self.elapsed += time;
        (0..=self.shards.len()).for_each(|shard| self.shard(shard).broker.checkpoint());
    }

    fn warn(&mut self, message: String) {
        self.warnings.push(message);
    }
}
