//! One process of the broker.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use fencepost_broker::commit::{CommitGate, Journal};
use fencepost_broker::maintenance::{Schedule, Scheduler};
use fencepost_broker::node::{
    Clock, ConnectionId, Event, Job, JobDone, Node, Outgoing, Position, Reply,
};
use fencepost_storage::{Background, Group, Random, Writer};

use crate::event_queue::Turn;
use crate::monitor::{Proposal, proposal};
use crate::observer::SharedObserver;
use crate::threads::{Maintenance, Threads};

/// The idle time after which the journal records that its last group is durable.
const REST: Duration = Duration::from_millis(50);

/// The node and its storage.
#[derive(Debug)]
pub(crate) struct Process {
    /// The sequence number of this process on its machine.
    pub(crate) number: u64,
    pub(crate) node: Node,
    writer: Writer,
    background: Background,
    scheduler: Scheduler,
    written_at: Duration,
    gate: CommitGate<SimulatedJournal, ConnectionId, Reply>,
    /// The workers' queued jobs and their results, by number.
    jobs: BTreeMap<u64, Job>,
    done: BTreeMap<u64, JobDone>,
    last_job: u64,
    threads: Threads,
    wakes: Option<Duration>,
    /// The longest that a group waits for the disk, in microseconds.
    flush: u64,
    observer: SharedObserver,
    /// The last journal position reported to the observer.
    appended: Position,
}

/// The result of a turn: released responses and further turns to schedule.
#[derive(Debug, Default)]
pub(crate) struct Step {
    pub(crate) replies: Vec<(ConnectionId, Reply)>,
    pub(crate) turns: Vec<(Duration, Turn)>,
    pub(crate) committed: Option<Position>,
    pub(crate) proposed: Option<Proposal>,
    /// The node's warnings for the operator.
    pub(crate) problems: Vec<String>,
}

impl Process {
    pub(super) fn new(
        number: u64,
        node: Node,
        (writer, background, schedule): (Writer, Background, Schedule),
        (flush, threads, observer): (Duration, Threads, SharedObserver),
        now: Duration,
    ) -> Self {
        Self {
            number,
            flush: u64::try_from(flush.as_micros()).unwrap_or(u64::MAX).max(1),
            observer,
            appended: node.recovered(),
            gate: CommitGate::new(SimulatedJournal::default(), node.recovered()),
            node,
            writer,
            background,
            scheduler: Scheduler::new(schedule, now),
            written_at: Duration::ZERO,
            jobs: BTreeMap::new(),
            done: BTreeMap::new(),
            last_job: 0,
            threads,
            wakes: None,
        }
    }

    /// Handles the node's startup writes and schedules the maintenance thread's first turn.
    pub(crate) fn begin(&mut self, clock: Clock, random: &mut Random) -> Step {
        let mut step = self.after(Vec::new(), clock, random);
        step.turns.push((soon(random, 700_000), Turn::Keep));
        step
    }

    /// Delivers an event to the node.
    pub(crate) fn step(&mut self, event: Event, clock: Clock, random: &mut Random) -> Step {
        let outgoing = self.node.step(event, clock);
        self.after(outgoing, clock, random)
    }

    /// Passes the node's output to the commit gate and schedules the resulting turns.
    fn after(&mut self, outgoing: Vec<Outgoing>, clock: Clock, random: &mut Random) -> Step {
        let replies = outgoing.into_iter();
        let mut step = Step {
            replies: replies
                .filter_map(|it| self.gate.submit(it.connection, it.after, it.reply))
                .collect(),
            problems: self.node.take_problems(),
            ..Step::default()
        };
        if !self.gate.is_in_flight() {
            self.gate.propose(|| self.node.take_group());
            if let Some(group) = &self.gate.journal().0 {
                self.appended = group.last();
                step.proposed = Some(proposal(group));
                step.turns.push((soon(random, self.flush), Turn::Write));
            }
            self.observer.borrow_mut().appended(self.appended);
        }
        for job in self.node.take_jobs() {
            self.last_job += 1;
            let wait = soon(random, 2000) + self.threads.delay(&job, clock.elapsed, random);
            self.jobs.insert(self.last_job, job);
            step.turns.push((wait, Turn::Work(self.last_job)));
        }
        let wakes = self.node.wakes();
        if self
            .wakes
            .is_none_or(|at| at <= clock.elapsed || wakes < at)
        {
            self.wakes = Some(wakes);
            let wait = wakes.saturating_sub(clock.elapsed);
            step.turns.push((wait, Turn::Wake));
        }
        step
    }

    /// Marks the end of the journal, as a clean shutdown does.
    pub(crate) fn shut_down(&mut self) -> io::Result<()> {
        self.writer.flush()?;
        self.writer.rest()
    }

    /// Runs one turn of a thread.
    ///
    /// # Errors
    /// An I/O error, on which the process exits.
    pub(crate) fn turn(
        &mut self,
        turn: Turn,
        clock: Clock,
        random: &mut Random,
    ) -> io::Result<Step> {
        match turn {
            Turn::Wake => {}
            Turn::Write => {
                let group = self.gate.journal().0.take();
                let Some(up_to) = self.writer.write_unless_full(group.as_slice())? else {
                    self.gate.journal().0 = group;
                    return Ok(Step {
                        turns: vec![(REST, Turn::Write)],
                        ..Step::default()
                    });
                };
                self.written_at = clock.elapsed;
                return Ok(Step {
                    turns: vec![
                        (soon(random, 2000), Turn::Written(up_to)),
                        (REST, Turn::Rest),
                    ],
                    ..Step::default()
                });
            }
            Turn::Written(up_to) => {
                self.observer.borrow_mut().written(up_to);
                let replies = self.gate.commit(up_to);
                let mut step = self.after(Vec::new(), clock, random);
                step.replies.extend(replies);
                step.committed = Some(up_to);
                return Ok(step);
            }
            Turn::Rest => {
                if !self.gate.is_in_flight() && clock.elapsed >= self.written_at + REST {
                    self.writer.rest()?;
                }
                return Ok(Step::default());
            }
            Turn::Work(number) => {
                let job = self.jobs.remove(&number).expect("a job runs once");
                let (done, delay) = self.threads.run(job, clock.elapsed, random);
                self.done.insert(number, done);
                return Ok(Step {
                    turns: vec![(soon(random, 2000) + delay, Turn::Done(number))],
                    ..Step::default()
                });
            }
            Turn::Done(number) => {
                if let Some(done) = self.done.remove(&number) {
                    return Ok(self.step(Event::Done(done), clock, random));
                }
            }
            Turn::Keep => {
                let mut host = Maintenance::new(clock, u64::MAX);
                self.scheduler.tick(&mut self.background, &mut host)?;
                for report in host.reports {
                    self.node.maintained(report);
                }
                let mut step = self.after(Vec::new(), clock, random);
                step.turns.push((soon(random, 700_000), Turn::Keep));
                return Ok(step);
            }
        }
        Ok(self.step(Event::Wake, clock, random))
    }
}

/// Holds the proposed group until the writer's turn.
#[derive(Debug, Default)]
struct SimulatedJournal(Option<Group>);

impl Journal for SimulatedJournal {
    fn propose(&mut self, group: Group) {
        self.0 = Some(group);
    }
}

pub(crate) fn soon(random: &mut Random, micros: u64) -> Duration {
    Duration::from_micros(10 + random.below(micros))
}
