//! The replication engine of a cluster with one voter, without threads or a real clock.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use fencepost_broker::cluster::engine_config;
use fencepost_broker::test_support::Store;
use fencepost_cluster::{Engine, Event, Input, Output};
use fencepost_storage::replica::{LeaderState, ReplicaStore};
use fencepost_storage::{Background, Config, Disk, Group, Options};

pub(crate) struct SoleVoter {
    store: ReplicaStore,
    engine: Engine,
    now: Duration,
    term: u64,
}

impl Store for SoleVoter {
    fn write(&mut self, group: Group) {
        let (term, group) = (self.term, Some(group));
        self.run(Input::Propose { term, group }).unwrap();
    }

    fn background(&mut self) -> &mut Background {
        self.store.background()
    }
}

impl SoleVoter {
    pub(crate) fn elect(disk: Arc<dyn Disk>, options: Options) -> io::Result<(Self, LeaderState)> {
        let (replica, store, _) =
            fencepost_cluster::open(disk, options, Config::new(), engine_config(1))?;
        let now = Duration::ZERO;
        let mut voter = Self {
            store,
            engine: Engine::new(replica, now)?,
            now,
            term: 0,
        };
        let Event::Elected(term, state) = voter.run(Input::Wake)? else {
            unreachable!("nothing was proposed")
        };
        voter.term = term;
        Ok((voter, *state))
    }

    /// Steps until an election or a commit.
    fn run(&mut self, mut input: Input) -> io::Result<Event> {
        let mut result = None;
        while self.now < Duration::from_secs(60) {
            for output in self.engine.step(input, self.now)? {
                match output {
                    Output::Task(task) => task.run(&mut self.store),
                    Output::Event(event @ (Event::Elected(..) | Event::Committed)) => {
                        result = Some(event)
                    }
                    Output::Event(_) | Output::Send { .. } => {}
                }
            }
            if let Some(event) = result {
                return Ok(event);
            }
            self.now += Duration::from_millis(10);
            input = if self.engine.needs_flush() {
                Input::Flush
            } else {
                Input::Wake
            };
        }
        panic!("the engine makes no progress");
    }
}
