//! Two shards of one voter each, without sockets, threads or a real clock.

use std::collections::VecDeque;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use fencepost_broker::cluster::{Input, Member, Output, engine_config};
use fencepost_broker::node::{Clock, ConnectionId, Event};
use fencepost_broker::test_support::Client;
use fencepost_cluster::{self as engine, Engine, Sharding};
use fencepost_storage::replica::ReplicaStore;
use fencepost_storage::{Config, Disk, SimDisk};

use super::broker::{CLOCK, config};
use super::replica::options;

const CLIENT: ConnectionId = ConnectionId(1);

struct Shard {
    member: Member,
    engine: Engine,
    store: ReplicaStore,
    inputs: VecDeque<engine::Input>,
}

pub(crate) struct TwoShards {
    /// Otherwise all messages between the shards are lost.
    pub is_connected: bool,
    shards: [Shard; 2],
    clock: Clock,
    /// The shard that receives requests.
    target: usize,
    response: Option<Bytes>,
}

impl TwoShards {
    pub(crate) fn new_disks() -> [SimDisk; 2] {
        let voters = |node: i32| [(node, format!("node{node}:9191"))].into();
        [0, 1].map(|shard: u16| {
            let (disk, node) = (SimDisk::new(shard.into()), i32::from(shard) + 1);
            let sharding = Sharding {
                shard,
                shards: 2,
                controllers: voters(1),
            };
            let shared: Arc<dyn Disk> = Arc::new(disk.clone());
            engine::init_shard(&shared, "sample", node, &voters(node), false, sharding).unwrap();
            disk
        })
    }

    pub(crate) fn open(disks: &[SimDisk; 2], is_connected: bool) -> Self {
        let clock = CLOCK;
        let shards = disks.clone().map(|disk| {
            let (seed, timeouts) = (disk.random(), engine_config(1));
            let (replica, store, state) =
                engine::open(Arc::new(disk), options(), Config::new(), timeouts).unwrap();
            let mut member =
                Member::new(config(seed), &replica.identity, timeouts, state, clock).unwrap();
            let opened = Event::Opened {
                connection: CLIENT,
                host: Ipv4Addr::LOCALHOST.into(),
            };
            member.step(Input::Client(opened), clock).unwrap();
            Shard {
                member,
                engine: Engine::new(replica, clock.elapsed).unwrap(),
                store,
                inputs: VecDeque::new(),
            }
        });
        let mut this = Self {
            is_connected,
            shards,
            clock,
            target: 0,
            response: None,
        };
        this.settle();
        this
    }

    pub(crate) fn shard(&mut self, shard: usize) -> &mut Self {
        self.target = shard;
        self
    }

    /// Runs for longer than an election or a timeout between shards takes.
    pub(crate) fn settle(&mut self) {
        (0..500).for_each(|_| self.step());
    }

    fn step(&mut self) {
        self.clock.now = self.clock.now.plus_millis(10);
        self.clock.elapsed += Duration::from_millis(10);
        for index in 0..2 {
            let sent = self.shards[index].step(self.clock, &mut self.response);
            if self.is_connected {
                self.shards[1 - index]
                    .inputs
                    .extend(sent.into_iter().map(engine::Input::Message));
            }
        }
    }
}

impl Client for TwoShards {
    fn exchange(&mut self, frame: Bytes) -> Option<Bytes> {
        let request = Input::Client(Event::Request {
            connection: CLIENT,
            request: frame.into(),
        });
        self.shards[self.target]
            .member
            .step(request, self.clock)
            .unwrap();
        (0..500).find_map(|_| {
            self.step();
            self.response.take()
        })
    }
}

impl Shard {
    /// Returns the messages for the other shard.
    fn step(&mut self, clock: Clock, response: &mut Option<Bytes>) -> Vec<Bytes> {
        self.member.step(Input::Client(Event::Wake), clock).unwrap();
        for output in self.member.poll() {
            match output {
                Output::Respond(_, frame) => {
                    *response = frame.map(|frame| frame.contiguous().slice(4..))
                }
                Output::Close(_, reason) => panic!("{reason}"),
                Output::Engine(input) => self.inputs.push_back(input),
                Output::Job(tag, job) => self
                    .member
                    .step(Input::Done(tag, job.run()), clock)
                    .unwrap(),
            }
        }
        self.inputs.push_back(engine::Input::Wake);
        let mut sent = Vec::new();
        while let Some(input) = self
            .inputs
            .pop_front()
            .or_else(|| self.engine.needs_flush().then_some(engine::Input::Flush))
        {
            for output in self.engine.step(input, clock.elapsed).unwrap() {
                match output {
                    engine::Output::Send { message, .. } => sent.push(message),
                    engine::Output::Task(task) => task.run(&mut self.store),
                    engine::Output::Event(event) => {
                        self.member.step(Input::Engine(event), clock).unwrap()
                    }
                }
            }
        }
        sent
    }
}
