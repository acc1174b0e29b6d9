//! One process of a node: the production engine, member and store, whose threads take turns.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use fencepost_broker::cluster::{self as member, Member, NodeTag};
use fencepost_broker::maintenance::{Schedule, Scheduler};
use fencepost_broker::node::{Clock, ConnectionId, Event, Job, Reply};
use fencepost_cluster::{self as engine, Engine, Lane, ReplicaId, Task};
use fencepost_storage::replica::ReplicaStore;
use fencepost_storage::{Config, Disk, Position, Random};

use super::peers::node_at;
use super::plan::Plan;
use crate::broker::{Settings, soon};
use crate::client::Shared;
use crate::monitor::proposal;
use crate::threads::{Maintenance, Threads};

/// An error on which the real process would exit.
pub(crate) type Fatal = Box<dyn Error>;

/// One call that a thread of the server would make.
#[derive(Debug)]
pub(crate) enum Turn {
    Engine(engine::Input),
    Member(member::Input),
    Job(NodeTag, Job),
    Task(Task),
    Maintenance,
}

impl Turn {
    /// Whether its thread blocks on a disk that does not respond.
    pub(super) fn uses_disk(&self) -> bool {
        !matches!(self, Self::Member(_))
    }
}

pub(crate) enum Effect {
    Schedule(Duration, Turn),
    Send(i32, Lane, Bytes),
    Reply(ConnectionId, Reply),
}

/// A thread's queue and timer.
#[derive(Default)]
struct Thread {
    /// When it takes its last queued input.
    busy_until: Duration,
    wakes: Duration,
}

impl Thread {
    fn enqueue(&mut self, earliest: Duration, turn: Turn) -> Effect {
        self.busy_until = self.busy_until.max(earliest);
        Effect::Schedule(self.busy_until, turn)
    }

    fn set_timer(&mut self, now: Duration, due: Duration, turn: Turn) -> Option<Effect> {
        // Time must pass even if the timer is always due.
        let due = due.max(now) + Duration::from_micros(10);
        (self.wakes <= now || due < self.wakes).then(|| {
            self.wakes = due;
            Effect::Schedule(due, turn)
        })
    }
}

pub(crate) struct Process {
    /// Distinguishes it from all other processes of the run.
    pub number: u64,
    pub id: ReplicaId,
    pub engine: Engine,
    pub member: Member,
    store: ReplicaStore,
    scheduler: Scheduler,
    engine_thread: Thread,
    member_thread: Thread,
    maintenance_thread: Thread,
    is_flushing: bool,
    /// The engine's tasks that the maintenance thread has not run yet.
    tasks: usize,
    batches_inputs: bool,
    threads: Threads,
    /// The term and the end of the group in flight.
    pub proposed: Option<(u64, Position)>,
    flush_micros: u64,
    clock_rate: u32,
    random: Random,
}

impl Process {
    pub(crate) fn start(
        plan: &Plan,
        node: i32,
        disk: Arc<dyn Disk>,
        number: u64,
        clock: Clock,
    ) -> Result<Self, Fatal> {
        let mut settings = Settings::new(&plan.workload, &plan.swarm);
        if plan.has_default_schedule {
            settings.schedule = Schedule::default();
            // As by default, a checkpoint is due before the backlog is full.
            settings.schedule.checkpoint_bytes = settings.storage.journal_file_bytes as usize;
        }
        let (mut node_config, mut engine_config) = (settings.node.clone(), plan.engine);
        let mut random = Random::new(number);
        (node_config.seed, engine_config.seed) = (random.number(), random.number());
        node_config.advertised.0 = format!("node-{node}");
        if plan.enforces_acls {
            node_config.enable_authorizer("User:admin");
            node_config.allow_everyone_without_acl();
        }
        if plan.topology.is_sharded() && plan.swarm.sizes.is_none() && plan.migrates_after.is_none()
        {
            node_config.coordinator.transaction_log_partitions = plan.topology.shards as i32;
            node_config.coordinator.offsets_partitions = plan.topology.shards as i32;
        }
        let clock_rate = plan.clock_rates[node as usize - 1];
        let (replica, mut store, state) =
            engine::open(disk, settings.storage, Config::new(), engine_config)?;
        settings.apply_to(store.background());
        let member = Member::new(node_config, &replica.identity, engine_config, state, clock)?;
        let lease = member.deletion_lease();
        Ok(Self {
            number,
            id: replica.identity.id,
            member,
            engine: Engine::new(replica, clock.elapsed * clock_rate / 100)?,
            store,
            scheduler: Scheduler::new(settings.schedule, clock.elapsed).with_lease(lease),
            engine_thread: Thread::default(),
            member_thread: Thread::default(),
            maintenance_thread: Thread::default(),
            is_flushing: false,
            tasks: 0,
            threads: plan.swarm.threads,
            proposed: None,
            batches_inputs: plan.swarm.batches_inputs,
            flush_micros: plan.workload.flush.as_micros() as u64,
            clock_rate,
            random,
        })
    }

    pub(crate) fn turn(&mut self, turn: Turn, clock: Clock) -> Result<Vec<Effect>, Fatal> {
        let now = clock.elapsed;
        Ok(match turn {
            Turn::Engine(input) => self.step_engine(input, now)?,
            Turn::Member(input) => self.step_member(input, clock)?,
            Turn::Job(tag, job) => {
                let (done, delay) = self.threads.run(job, now, &mut self.random);
                let turn = Turn::Member(member::Input::Done(tag, done));
                vec![match delay.is_zero() {
                    true => self.post(now, turn),
                    false => Effect::Schedule(now + delay, turn),
                }]
            }
            Turn::Task(task) => {
                task.run(&mut self.store);
                self.tasks -= 1;
                vec![self.post(now, Turn::Engine(engine::Input::Wake))]
            }
            Turn::Maintenance => {
                // Any task of the engine interrupts it.
                let is_interrupted = self.threads.stall && self.random.chance(30);
                let steps = if is_interrupted {
                    self.random.below(8)
                } else {
                    u64::MAX
                };
                let mut host = Maintenance::new(clock, steps);
                self.scheduler.tick(self.store.background(), &mut host)?;
                let reports = host
                    .reports
                    .into_iter()
                    .map(|it| Turn::Member(member::Input::Maintained(it)));
                reports
                    .chain([Turn::Maintenance])
                    .map(|it| self.post(now, it))
                    .collect()
            }
        })
    }

    /// Shows the checks what the member and the engine send each other.
    pub(super) fn report(&mut self, turn: &Turn, shared: &mut Shared) {
        let (shard, now) = (
            shared.topology.shard_of(self.id.node),
            shared.queue.millis(),
        );
        let leaders = shared.leaders.as_mut().expect("a cluster has leaders");
        match turn {
            Turn::Engine(engine::Input::Propose { term, group }) => {
                self.proposed = group.as_ref().map(|group| (*term, group.last()));
                if let Some(group) = group {
                    shared.monitor.proposed(shard, *term, proposal(group), now);
                }
            }
            Turn::Member(member::Input::Engine(engine::Event::Elected(term, state))) => {
                leaders.elected(self.id.node, *term, state.journal.last());
                shared
                    .monitor
                    .elected(shard, *term, state.journal.last(), now);
            }
            Turn::Member(member::Input::Engine(engine::Event::Committed)) => {
                if let Some((term, position)) = self.proposed.take() {
                    leaders.committed(shard, term, position);
                    shared.monitor.committed(shard, term, position, now);
                }
            }
            _ => {}
        }
    }

    /// After a turn of the engine, whether it has fsynced every term that it has reported. While it installs a snapshot, openraft
    /// reports a new term at once, but saves the vote, and responds to the candidate, only afterwards.
    pub(super) fn has_saved_vote(&self) -> bool {
        self.tasks == 0 && !self.engine.needs_flush() && !self.engine.lacks_space()
    }

    /// Writes the last checkpoint of an orderly stop.
    pub(super) fn shut_down(mut self, clock: Clock) -> Result<(), Fatal> {
        let mut host = Maintenance::new(clock, 0);
        Ok(self
            .scheduler
            .shut_down(self.store.background(), &mut host)?)
    }

    /// Passes a turn to its thread, which occasionally stalls.
    fn post(&mut self, now: Duration, turn: Turn) -> Effect {
        let longest_micros = match turn {
            Turn::Maintenance => 700_000,
            _ if self.random.below(500) == 0 => 50_000,
            Turn::Task(_) | Turn::Job(..) => 3000,
            Turn::Engine(_) | Turn::Member(_) => 200,
        };
        let at = now + soon(&mut self.random, longest_micros);
        match turn {
            Turn::Engine(_) => self.engine_thread.enqueue(at, turn),
            Turn::Member(_) => self.member_thread.enqueue(at, turn),
            Turn::Task(_) => self.maintenance_thread.enqueue(at, turn),
            Turn::Job(..) | Turn::Maintenance => Effect::Schedule(at, turn),
        }
    }

    fn step_engine(&mut self, input: engine::Input, now: Duration) -> Result<Vec<Effect>, Fatal> {
        self.is_flushing &= !matches!(input, engine::Input::Flush);
        let outputs = self
            .engine
            .step(input, now * self.clock_rate / 100)?
            .into_iter();
        let mut effects = Vec::from_iter(outputs.map(|output| match output {
            engine::Output::Send {
                address,
                lane,
                message,
            } => Effect::Send(node_at(&address), lane, message),
            engine::Output::Task(task) => {
                self.tasks += 1;
                self.post(now, Turn::Task(task))
            }
            engine::Output::Event(event) => {
                self.post(now, Turn::Member(member::Input::Engine(event)))
            }
        }));
        if self.engine.needs_flush() && !std::mem::replace(&mut self.is_flushing, true) {
            let done = now + soon(&mut self.random, self.flush_micros);
            effects.push(Effect::Schedule(done, Turn::Engine(engine::Input::Flush)));
        }
        let due = self.engine.wakes() * 100 / self.clock_rate;
        effects.extend(
            self.engine_thread
                .set_timer(now, due, Turn::Engine(engine::Input::Wake)),
        );
        Ok(effects)
    }

    fn step_member(&mut self, input: member::Input, clock: Clock) -> Result<Vec<Effect>, Fatal> {
        let wake = Turn::Member(member::Input::Client(Event::Wake));
        let is_request = matches!(
            input,
            member::Input::Client(Event::Request { .. }) | member::Input::Done(..)
        );
        self.member.step(input, clock)?;
        if self.batches_inputs && is_request {
            let polls = clock.elapsed + soon(&mut self.random, 5000);
            return Ok(vec![Effect::Schedule(polls, wake)]);
        }
        let (now, outputs) = (clock.elapsed, self.member.poll().into_iter());
        let mut effects = Vec::from_iter(outputs.map(|output| match output {
            member::Output::Respond(connection, frame) => Effect::Reply(
                connection,
                frame.map_or(Reply::Nothing, |it| Reply::Frame(it.contiguous())),
            ),
            member::Output::Close(connection, _) => Effect::Reply(connection, Reply::Close),
            member::Output::Engine(input) => self.post(now, Turn::Engine(input)),
            member::Output::Job(tag, job) => {
                let delay = self.threads.delay(&job, now, &mut self.random);
                self.post(now + delay, Turn::Job(tag, job))
            }
        }));
        effects.extend(self.member_thread.set_timer(now, self.member.wakes(), wake));
        Ok(effects)
    }
}
