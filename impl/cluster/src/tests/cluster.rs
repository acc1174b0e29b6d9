//! Three members that take turns in steps of simulated time, and one partition to write to.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use fencepost::batch::{NewBatch, NewRecord};
use fencepost::types::{LeaderEpoch, Offset, Timestamp};
use fencepost_storage::replica::{LeaderState, ReplicaStore};
use fencepost_storage::{Disk, Entry, Metadata, MetadataImage, Options, PartitionId, SimDisk};
use uuid::Uuid;

use crate::{Command, Config, Engine, Event, Input, Lane, Output, Status};

const STEPS_PER_CHECKPOINT: u32 = 50;
const PARTITION: PartitionId = PartitionId {
    topic: Uuid::from_u128(7),
    partition: 0,
};
pub(super) const RECORD_BYTES: u64 = 8 << 10;

struct Process {
    engine: Engine,
    store: ReplicaStore,
    inputs: VecDeque<Input>,
    status: Status,
    leads: Option<(u64, Box<LeaderState>)>,
    is_proposing: bool,
}

pub(super) struct Member {
    pub(super) disk: SimDisk,
    process: Option<Process>,
    /// Why the last process has ended by itself.
    pub(super) failure: Option<io::Error>,
    /// Without checkpoints, it purges nothing.
    pub(super) checkpoints: bool,
    /// Whether the fsyncs of its log complete.
    pub(super) flushes: bool,
}

pub(super) struct Cluster {
    pub(super) members: Vec<Member>,
    now: Duration,
    /// The delay of a message, at most.
    pub(super) step: Duration,
    /// How many messages were sent.
    pub(super) messages: usize,
    /// The size of the snapshot messages among them.
    pub(super) snapshot_bytes: u64,
    /// The additional delay of each snapshot message.
    pub(super) snapshot_delay: Duration,
    delayed: VecDeque<(Duration, String, Bytes)>,
    steps: u32,
    /// The number of records that were proposed.
    written: i64,
    /// The log start offset.
    start: i64,
}

impl Cluster {
    /// Returns once the partition exists.
    pub(super) fn start(seed: u64) -> Self {
        let voters: BTreeMap<_, _> = (0..3).map(|it| (it, format!("node{it}:9191"))).collect();
        let members = voters.keys().map(|node| {
            let disk = SimDisk::new(seed * 3 + *node as u64);
            let shared: Arc<dyn Disk> = Arc::new(disk.clone());
            crate::init(&shared, "test", *node, &voters, false).unwrap();
            Member {
                disk,
                process: None,
                failure: None,
                checkpoints: true,
                flushes: true,
            }
        });
        let mut cluster = Self {
            members: members.collect(),
            now: Duration::ZERO,
            step: Duration::from_millis(10),
            messages: 0,
            snapshot_bytes: 0,
            snapshot_delay: Duration::ZERO,
            delayed: VecDeque::new(),
            start: 0,
            steps: 0,
            written: 0,
        };
        (0..3).for_each(|node| cluster.restart(node));
        cluster.commit(Entry::Metadata(Metadata::TopicCreated {
            id: PARTITION.topic,
            name: "t".to_owned(),
            partitions: 1,
            config: BTreeMap::new(),
        }));
        cluster
    }

    /// Cuts the power.
    pub(super) fn stop(&mut self, node: usize) {
        let member = &mut self.members[node];
        member.disk.lose_power();
        member.process = None;
    }

    pub(super) fn restart(&mut self, node: usize) {
        self.stop(node);
        self.open(node).unwrap();
    }

    pub(super) fn open(&mut self, node: usize) -> io::Result<()> {
        let member = &mut self.members[node];
        let untracked = PartitionId {
            partition: 1,
            ..PARTITION
        };
        let mut config = Config::new(untracked, member.disk.random());
        (config.retention_bytes, config.message_bytes) = (0, 32 << 10);
        let options = Options {
            journal_file_bytes: 32 << 10,
            segment_bytes: 16 * RECORD_BYTES,
            ..Options::default()
        };
        let disk = Arc::new(member.disk.clone());
        let (replica, store, _) = crate::open(disk, options, Default::default(), config)?;
        member.failure = None;
        member.process = Some(Process {
            engine: Engine::new(replica, self.now)?,
            store,
            inputs: VecDeque::new(),
            status: Status::default(),
            leads: None,
            is_proposing: false,
        });
        Ok(())
    }

    /// Starts a member on an empty disk, and makes the leader add it.
    pub(super) fn replace(&mut self, node: usize) {
        self.stop(node);
        self.run_for(Duration::from_secs(3));
        self.members[node].disk = SimDisk::new(self.steps.into());
        let disk: Arc<dyn Disk> = Arc::new(self.members[node].disk.clone());
        let address = format!("node{node}:9191");
        let voters = [(node as i32, address.clone())].into();
        crate::init(&disk, "test", node as i32, &voters, true).unwrap();
        self.restart(node);
        let add = Command::Add {
            node: node as i32,
            directory: None,
            address,
            timeout: Duration::from_secs(100),
            needs_shards: false,
        };
        let leader = self.wait_for_leader();
        let process = self.members[leader].process.as_mut().unwrap();
        process.inputs.push_back(Input::Command(1, add));
    }

    pub(super) fn leader(&self) -> Option<usize> {
        let leads = |it: &Member| it.process.as_ref().is_some_and(|it| it.leads.is_some());
        self.members.iter().position(leads)
    }

    pub(super) fn wait_for_leader(&mut self) -> usize {
        self.run_until("a leader", |it| it.leader().is_some());
        self.leader().unwrap()
    }

    pub(super) fn write(&mut self, records: u64) {
        for _ in 0..records {
            let record = NewRecord::new(Timestamp::from_millis(0), None, Some(value(self.written)));
            let batch = NewBatch {
                base_offset: Offset::new(self.written),
                leader_epoch: Some(LeaderEpoch::new(1)),
                producer: None,
                is_transactional: false,
                is_control: false,
                records: vec![record],
            };
            self.written += 1;
            self.commit(Entry::Batch {
                at: PARTITION,
                batch: batch.write().unwrap(),
            });
        }
    }

    /// Deletes all but the last records.
    pub(super) fn retain(&mut self, records: u64) {
        self.start = self.written - records as i64;
        self.commit(Entry::Metadata(Metadata::LogStart {
            at: PARTITION,
            offset: Offset::new(self.start),
        }));
    }

    fn commit(&mut self, entry: Entry) {
        let leader = self.wait_for_leader();
        let process = self.members[leader].process.as_mut().unwrap();
        let (term, state) = process.leads.as_mut().unwrap();
        state.journal.append(entry);
        process.inputs.push_back(Input::Propose {
            term: *term,
            group: state.journal.take_group(),
        });
        process.is_proposing = true;
        self.run_until("a commit", |it| !it.process(leader).is_proposing);
    }

    fn process(&self, node: usize) -> &Process {
        let member = &self.members[node];
        let process = member.process.as_ref();
        process.unwrap_or_else(|| panic!("node {node} has stopped: {:?}", member.failure))
    }

    pub(super) fn status(&self, node: usize) -> &Status {
        &self.process(node).status
    }

    pub(super) fn is_discarded(&self, node: usize) -> bool {
        self.process(node).store.is_discarded()
    }

    pub(super) fn has_applied_everything(&mut self, node: usize) -> bool {
        let store = &mut self.members[node].process.as_mut().unwrap().store;
        store
            .background()
            .checkpoint(Timestamp::from_millis(0))
            .unwrap();
        self.has_stored_everything(node)
    }

    pub(super) fn has_stored_everything(&self, node: usize) -> bool {
        self.process(node).store.reader().stored(PARTITION).1 == Offset::new(self.written)
    }

    /// The metadata with which the leader began its term.
    pub(super) fn metadata_at_election(&mut self) -> &MetadataImage {
        let leader = self.wait_for_leader();
        let (_, state) = self.process(leader).leads.as_ref().unwrap();
        &state.recovered.metadata
    }

    /// Waits until the member's segments have as many records as were written, and compares them.
    pub(super) fn assert_catches_up(&mut self, node: usize) {
        let end = Offset::new(self.written);
        self.run_until("all records", |it| {
            it.status(node).is_in_sync && it.has_stored_everything(node)
        });
        let reader = self.process(node).store.reader();
        for offset in self.start..self.written {
            let read = reader.read(PARTITION, Offset::new(offset), end, 1).unwrap();
            let expected = value(offset);
            assert_eq!(read[0].base_offset(), Offset::new(offset));
            let bytes = read[0].bytes();
            assert!(bytes[..bytes.len() - 1].ends_with(&expected), "{offset}");
        }
    }

    pub(super) fn run_for(&mut self, time: Duration) {
        let end = self.now + time;
        self.run_until("time to pass", |it| it.now >= end);
    }

    pub(super) fn run_until(&mut self, what: &str, is_done: impl Fn(&Self) -> bool) {
        let deadline = self.now + Duration::from_secs(120);
        while !is_done(self) {
            assert!(self.now < deadline, "still waiting for {what}");
            self.now += self.step;
            self.steps += 1;
            for node in 0..self.members.len() {
                self.turn(node);
            }
        }
    }

    fn turn(&mut self, node: usize) {
        let member = &mut self.members[node];
        let Some(process) = &mut member.process else {
            return;
        };
        let checkpoints = member.checkpoints && self.steps.is_multiple_of(STEPS_PER_CHECKPOINT);
        let sent = process
            .run(self.now, checkpoints, member.flushes)
            .unwrap_or_else(|error| {
                (member.process, member.failure) = (None, Some(error));
                Vec::new()
            });
        self.messages += sent.len();
        let mut arriving = Vec::new();
        for (address, lane, message) in sent {
            if lane == Lane::Snapshot {
                self.snapshot_bytes += message.len() as u64;
                self.delayed
                    .push_back((self.now + self.snapshot_delay, address, message));
            } else {
                arriving.push((address, message));
            }
        }
        while let Some((_, address, message)) =
            self.delayed.pop_front_if(|(due, ..)| *due <= self.now)
        {
            arriving.push((address, message));
        }
        for (address, message) in arriving {
            let to: usize = address["node".len()..][..1].parse().unwrap();
            if let Some(receiver) = &mut self.members[to].process {
                receiver.inputs.push_back(Input::Message(message));
            }
        }
    }
}

impl Process {
    /// Handles all inputs, and returns the messages to send.
    fn run(
        &mut self,
        now: Duration,
        checkpoints: bool,
        flushes: bool,
    ) -> io::Result<Vec<(String, Lane, Bytes)>> {
        if checkpoints {
            // A checkpoint that fails is repeated later, as by the broker's scheduler.
            let _ = self
                .store
                .background()
                .checkpoint(Timestamp::from_millis(0));
        }
        if self.engine.wakes() <= now {
            self.inputs.push_back(Input::Wake);
        }
        let mut sent = Vec::new();
        while let Some(input) = self
            .inputs
            .pop_front()
            .or_else(|| (flushes && self.engine.needs_flush()).then_some(Input::Flush))
        {
            for output in self.engine.step(input, now)? {
                match output {
                    Output::Send {
                        address,
                        lane,
                        message,
                    } => sent.push((address, lane, message)),
                    Output::Task(task) => {
                        task.run(&mut self.store);
                        self.inputs.push_back(Input::Wake);
                    }
                    Output::Event(Event::Elected(term, state)) => self.leads = Some((term, state)),
                    Output::Event(Event::Deposed) => self.leads = None,
                    Output::Event(Event::Committed) => self.is_proposing = false,
                    Output::Event(Event::Status(status)) => self.status = status,
                    Output::Event(_) => {}
                }
            }
        }
        Ok(sent)
    }
}

fn value(offset: i64) -> Bytes {
    vec![offset as u8; RECORD_BYTES as usize].into()
}
