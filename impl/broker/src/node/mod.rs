//! The broker as one deterministic state machine.
//!
//! [`Node::step`] takes an event and the time, and returns responses together with the journal positions that they depend on. The
//! node has no socket, thread or clock, so the server, the simulator and tests run the same broker.

mod event;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;
use std::{fmt, io};

use fencepost::types::Offset;
use fencepost::{coordinator, group};
use fencepost_cluster::{Command, CommandError, ShardId, Status};
use fencepost_storage::replica::FollowerState;
use fencepost_storage::{Entry, Group, Journal, PartitionId, Reader, Recovered};

use crate::api;
use crate::faults::injector::Injector;
use crate::faults::{self, Fault};
use crate::maintenance::Report;
use crate::metadata_log::{METADATA_PARTITION, Note};
use crate::shards::ShardLeader;
use crate::shards::registration::{self, Candidate};
use crate::state::connections::Output;
use crate::state::fetches::Progress;
use crate::state::fetches::read::Logs;
use crate::state::jobs::{SegmentRead, Task, TaskResult};
use crate::state::leadership::lead_all;
use crate::state::losses::Losses;
use crate::state::offset_search::Lookup;
use crate::state::pending::Outcome;
use crate::state::router::Router;
use crate::state::shard_message::ShardMessage;
use crate::state::store::Store;
use crate::state::topic_admin::TopicAdmin;
use crate::state::topology::{Brokers, LeaderId, OtherShard};
use crate::state::{State, data_loss, following, recovery};

pub use crate::clock::{Clock, timestamp};
pub use crate::faults::command::{Blocks, FaultCommand};
pub use crate::faults::injected_errors::InjectedError;
pub use crate::state::checks::{Checks, Request, Unchecked};
pub use crate::state::config::NodeConfig;
pub use crate::state::connections::{ConnectionId, Outgoing, Reply};
pub use crate::state::hooks::Rights;
pub use crate::state::jobs::{Job, JobDone};
pub use crate::state::recovery::StartError;
pub use crate::state::tamper::Tamper;
pub use crate::state::watch::{Unwatched, Watch};
pub use event::Event;
pub use fencepost_storage::Position;

/// A broker that leads every partition and coordinates every transaction and group.
///
/// # Calling order
///
/// Create it with [`Self::new`] or [`Self::open`], then repeat:
///
/// 1. **Input.** Pass one or more events to [`Self::step`], with a clock whose monotonic time never decreases. A connection's events
///    are [`Event::Opened`], its requests, and [`Event::Closed`]. Results of the maintenance thread go to [`Self::stored`],
///    [`Self::expire`] and [`Self::low_on_space`].
/// 2. **Responses.** Hold each [`Outgoing`] until its journal position is durable, and keep each connection's responses in order.
///    Everything up to [`Self::recovered`] is durable from the start.
/// 3. **Output.** Write what [`Self::take_group`] returns to the journal, in order. Run each job of [`Self::take_jobs`] on any thread,
///    and return its result as [`Event::Done`]. Log [`Self::take_problems`].
/// 4. **Waiting.** Wait for the next input until [`Self::wakes`], and then pass [`Event::Wake`].
///
/// [`Self::operate`] and [`Self::coordinate`] inject faults, and count as step 1. The other methods may be called at any point.
pub struct Node {
    state: State,
    injector: Injector,
    shards: ShardLeader,
}

impl Node {
    /// A node with empty logs that keeps everything in memory.
    #[must_use]
    pub fn new(config: NodeConfig, clock: Clock, watch: Box<dyn Watch>) -> Self {
        Self::lead(State::new(config, clock, watch))
    }

    /// A node on a data directory, which may be empty.
    ///
    /// # Errors
    /// [`StartError`]. Nothing has been appended in that case.
    pub fn open(
        mut config: NodeConfig,
        clock: Clock,
        watch: Box<dyn Watch>,
        (journal, reader): (Journal, Reader),
        mut recovered: Recovered,
    ) -> Result<Self, StartError> {
        let losses = Losses::take_from(&mut recovered.metadata);
        recovery::adopt_settings(&mut config, &recovered.metadata)?;
        let mut state = State::new(config, clock, watch);
        state.store = Store::new(journal, reader, &state.config);
        state.replicas.topics.losses = losses;
        recovery::recover(&mut state, recovered)?;
        let mut node = Self::lead(state);
        // Saves the first producer a retry.
        node.router()
            .apply(coordinator::Effect::AllocateProducerIds);
        node.router().run();
        data_loss::fence_producers(&mut node.router());
        data_loss::complete_restore(&mut node.router());
        node.state.store.report_findings(&node.state.replicas, None);
        Ok(node)
    }

    /// A node without leaderships, which serves a cluster member's committed metadata and redirects clients.
    pub(crate) fn follower(
        mut config: NodeConfig,
        clock: Clock,
        committed: FollowerState,
    ) -> Result<Self, StartError> {
        recovery::adopt_settings(&mut config, &committed.metadata)?;
        let mut state = State::new(config, clock, Box::new(Unwatched));
        state.replicas.topics.is_leader = false;
        state.store = Store::following(committed.reader);
        let mut node = Self {
            injector: Injector::new(state.config.tamper),
            shards: ShardLeader::default(),
            state,
        };
        node.follow(committed.metadata.records().map(Entry::Metadata))?;
        node.follow(committed.batches.into_iter().map(|batch| Entry::Batch {
            at: METADATA_PARTITION,
            batch,
        }))?;
        node.publish_metadata();
        Ok(node)
    }

    /// Applies committed metadata on a follower.
    pub(crate) fn follow(&mut self, entries: impl IntoIterator<Item = Entry>) -> io::Result<()> {
        entries
            .into_iter()
            .try_for_each(|entry| following::apply(&mut self.state, entry))?;
        self.router().run();
        Ok(())
    }

    /// Makes the rest of the process use this node's credentials, in place of a deposed leader's uncommitted ones.
    pub(crate) fn publish_metadata(&mut self) {
        self.state.metadata.publish(&self.state.config.credentials);
    }

    pub(crate) fn update_topology(
        &mut self,
        status: &Status,
        leader: Option<i32>,
        brokers: &Brokers,
        others: &BTreeMap<ShardId, OtherShard>,
        is_fresh: bool,
    ) {
        let now = self.state.timers.now();
        self.state
            .config
            .topology
            .update(status, leader, brokers, now);
        self.state.config.topology.others.clone_from(others);
        self.state.config.topology.is_fresh = is_fresh;
        registration::register_controller(&mut self.state);
        self.shards.topology_changed(&mut self.state);
        let topics = &mut self.state.replicas.topics;
        // This member's own terms count too. Once it is isolated, clients would ignore that it reports no leader at an older epoch.
        if let Ok(term) = i32::try_from(status.term)
            && status.leader.is_some()
            && !topics.is_leader
        {
            topics.leader_epoch = recovery::epoch_of_term(term);
        }
    }

    pub(crate) fn set_spare_bytes(&mut self, spare: Option<u64>) {
        self.state.store.set_spare_bytes(spare);
    }

    /// Makes the connection fence reject every TV1 request on the connections that are open now.
    #[doc(hidden)]
    pub fn retire_connections(&mut self) {
        self.state.connections.fence.retire_all();
    }

    /// The number of requests that the connection fence has rejected. Other rejections have the same error codes.
    #[doc(hidden)]
    #[must_use]
    pub fn fenced_requests(&self) -> u64 {
        self.state.config.fenced_requests.count()
    }

    /// Takes over what only the member's follower remembers.
    pub(crate) fn inherit(&mut self, follower: &Self) {
        let former = &follower.state.replicas.topics.former_placements;
        self.state.replicas.topics.former_placements = former.clone();
    }

    /// Takes over the batches that the member's follower has rejected, so that no later one overtakes them here.
    pub(crate) fn take_first_batches(&mut self, follower: &mut Self) {
        self.state.first_batches = std::mem::take(&mut follower.state.first_batches);
    }

    /// See [`registration::register`].
    pub(crate) fn register_shard(&mut self, candidate: Candidate<'_>) -> Result<(), String> {
        registration::register(&mut self.state, candidate)
    }

    /// See [`State::note`].
    pub(crate) fn note(&mut self, note: Note, text: Option<String>) {
        self.state.note(note, text);
    }

    /// Handles messages that another shard has sent to this term, after all that it sent earlier.
    pub(crate) fn receive(
        &mut self,
        from: LeaderId,
        messages: Vec<ShardMessage>,
        clock: Clock,
    ) -> Vec<Output> {
        self.advance(clock);
        let mut router = Router::new(&mut self.state, &mut self.injector);
        self.shards.receive(&mut router, from, messages);
        self.handle(Event::Wake, clock)
    }

    /// The messages for other shards since the last call.
    pub(crate) fn take_shard_messages(&mut self) -> Vec<(LeaderId, ShardMessage)> {
        self.state.outbox.take_messages()
    }

    /// How long each request to another shard has taken, since the last call.
    pub(crate) fn take_shard_times(&mut self) -> Vec<Duration> {
        self.state.outbox.take_times()
    }

    /// The quorum changes requested since the last call. Each result must come back through [`Self::complete_command`].
    pub(crate) fn take_commands(&mut self) -> Vec<(u64, Command)> {
        self.state.controller.take_commands()
    }

    pub(crate) fn complete_command(
        &mut self,
        token: u64,
        result: Result<(), CommandError>,
    ) -> Vec<Output> {
        self.router().complete(token, result.into());
        self.serve()
    }

    fn lead(state: State) -> Self {
        let mut node = Self {
            injector: Injector::new(state.config.tamper),
            shards: ShardLeader::default(),
            state,
        };
        node.state.activate_metadata();
        lead_all(&mut node.router());
        node
    }

    /// Handles one event.
    pub fn step(&mut self, event: Event, clock: Clock) -> Vec<Outgoing> {
        contiguous(self.handle(event, clock))
    }

    /// [`Self::step`], without copying fetched records.
    pub(crate) fn handle(&mut self, event: Event, clock: Clock) -> Vec<Output> {
        self.advance(clock);
        match event {
            Event::Opened { connection, host } => self.state.connections.opened(connection, host),
            Event::Request {
                connection,
                request,
            } => self.state.connections.enqueue(connection, request),
            Event::Closed { connection } => {
                self.state.connections.closed(connection);
                self.state.fetches.closed(connection);
                self.state.backups.close(connection);
            }
            Event::Done(JobDone(result)) => self.job_done(result),
            Event::Wake => {}
        }
        if let Some(due) = self.state.timers.tick() {
            self.router().tick(due);
            data_loss::complete_restore(&mut self.router());
            self.shards
                .tick(&mut Router::new(&mut self.state, &mut self.injector));
            self.flush_watch();
        }
        self.serve()
    }

    /// The monotonic time by which the node needs its next event, [`Event::Wake`] if there is no other.
    #[must_use]
    pub fn wakes(&self) -> Duration {
        self.state
            .timers
            .next_tick()
            .min(self.state.fetches.first_deadline().unwrap_or(Duration::MAX))
    }

    /// The journal entries appended since the last call.
    pub fn take_group(&mut self) -> Option<Group> {
        api::backup::propose(&mut self.state);
        self.state.store.take_group()
    }

    /// The committed position when the node started.
    #[must_use]
    pub fn recovered(&self) -> Position {
        self.state.store.recovered()
    }

    /// The jobs created since the last call. Each result must come back as [`Event::Done`].
    pub fn take_jobs(&mut self) -> Vec<Job> {
        std::mem::take(&mut self.state.jobs)
    }

    /// The validator of Produce requests, for use on other threads.
    #[must_use]
    pub fn checks(&self) -> Checks {
        self.state.replicas.topics.checks.clone()
    }

    /// Limits the records in the Fetch responses of one step to this many bytes, but for one batch in each response.
    pub fn limit_fetches(&mut self, max_bytes: usize) {
        self.state.fetches.set_budget(max_bytes);
    }

    /// Applies a result of the maintenance scheduler.
    #[doc(hidden)]
    pub fn maintained(&mut self, report: Report) {
        match report {
            Report::Stored(below) => self.stored(below),
            Report::Expired(logs) => self.expire(logs),
            Report::LowOnSpace(is_low) => self.low_on_space(is_low),
        }
    }

    /// Segments hold everything below these offsets, so those batches may be evicted from memory.
    pub fn stored(&mut self, below: BTreeMap<PartitionId, Offset>) {
        self.state.store.stored(below, &mut self.state.replicas);
    }

    /// Advances log start offsets as retention allows.
    pub fn expire(&mut self, logs: Vec<(PartitionId, Offset)>) {
        let mut admin = self.topic_admin();
        for (id, offset) in logs {
            if let Some(at) = admin.topics.partition_name(id) {
                // An error means that the log has changed since, and the next check sees that.
                let _ = admin.delete_records(&at, Some(offset));
            }
        }
    }

    /// While the disk is nearly full, Produce is rejected so that deletions can still be written.
    pub fn low_on_space(&mut self, is_low: bool) {
        self.state.store.set_low_on_space(is_low);
    }

    /// Queues a warning for the operator.
    pub fn report(&mut self, problem: String) {
        self.state.store.report(problem);
    }

    /// The warnings since the last call.
    pub fn take_problems(&mut self) -> Vec<String> {
        self.state.store.take_problems()
    }

    /// The number of requests in progress, excluding fetches.
    #[must_use]
    pub fn unanswered(&self) -> usize {
        self.state.pending.len()
    }

    /// Flushes the [`Watch`].
    pub fn flush_watch(&mut self) {
        self.state.watch.flush();
    }

    /// Injects a fault.
    pub fn operate(&mut self, command: FaultCommand, clock: Clock) -> Vec<Outgoing> {
        contiguous(self.inject(Fault::Command(command), clock))
    }

    /// Moves the transaction coordinator away from this broker, or back.
    pub fn coordinate(&mut self, does: bool, clock: Clock) -> Vec<Outgoing> {
        contiguous(self.inject(Fault::Coordinates(does), clock))
    }

    /// Rejects future requests, or drops their responses.
    pub fn refuse(&mut self, injected: InjectedError) {
        faults::inject(Fault::Error(injected), &mut self.state, &mut self.injector);
    }

    /// Fires a timer early, and returns whether it was running. The next step returns the responses.
    #[doc(hidden)]
    pub fn fire(&mut self, timer: faults::timers::Timer) -> bool {
        faults::timers::fire(timer, &mut self.router()).is_some()
    }

    pub(crate) fn inject(&mut self, fault: Fault, clock: Clock) -> Vec<Output> {
        self.advance(clock);
        faults::inject(fault, &mut self.state, &mut self.injector);
        self.serve()
    }

    /// Read-only access, for metrics and log messages.
    pub(crate) fn state(&self) -> &State {
        &self.state
    }

    fn router(&mut self) -> Router<'_> {
        Router::new(&mut self.state, &mut self.injector)
    }

    fn topic_admin(&mut self) -> TopicAdmin<'_> {
        self.state.topic_admin()
    }

    fn advance(&mut self, clock: Clock) {
        self.state.fetches.renew_budget();
        let by_ms = self.state.timers.advance(clock);
        if by_ms != 0 {
            self.router().broadcast(&group::Event::ClockSet { by_ms });
        }
    }

    /// Handles requests and due fetches until every connection is idle or waiting.
    fn serve(&mut self) -> Vec<Output> {
        loop {
            self.shards
                .publish(&mut Router::new(&mut self.state, &mut self.injector));
            if let Some((connection, request)) = self.state.connections.next() {
                self.request(connection, request);
                continue;
            }
            let State {
                store,
                fetches,
                timers,
                ..
            } = &mut self.state;
            store
                .take_changes()
                .for_each(|change| fetches.notify(change));
            let due = fetches.take_due(timers.clock().elapsed);
            if due.is_empty() {
                return self.state.connections.take_outputs();
            }
            for number in due {
                self.evaluate_fetch(number, None);
            }
        }
    }

    fn request(&mut self, connection: ConnectionId, request: Request) {
        let Some(request) = self.validated(connection, request) else {
            return;
        };
        let number = self.state.pending.token();
        match api::handle(
            &mut self.state,
            &mut self.injector,
            connection,
            number,
            request,
        ) {
            Ok((origin, api::Response::Ready(body))) => {
                // The request may have queued work, whose appends its response must wait for.
                self.router().run();
                let mut router = Router::new(&mut self.state, &mut self.injector);
                self.shards.respond(&mut router, origin, body);
            }
            Ok((origin, api::Response::Revocation(response))) => {
                let mut router = Router::new(&mut self.state, &mut self.injector);
                self.shards
                    .respond_to_revocation(&mut router, origin, response);
            }
            Ok((origin, api::Response::Deferred(outcomes, finish))) => {
                self.state.pending.insert(number, origin, outcomes, finish);
                self.router().run();
                self.router().respond_if_complete(number);
            }
            Ok((origin, api::Response::Fetch(fetch))) => {
                let progress = self.state.fetches.add(
                    number,
                    origin,
                    fetch,
                    self.state.timers.clock().elapsed,
                );
                self.fetch_progressed(progress);
            }
            Err(error) => {
                self.router().run();
                self.state.connections.close(connection, error);
            }
        }
    }

    /// Returns the request unless it is a Produce whose records need validation, which becomes a job. That includes records that were
    /// validated before their topic was created or deleted.
    fn validated(&mut self, connection: ConnectionId, request: Request) -> Option<Request> {
        if request
            .writes
            .as_ref()
            .is_some_and(|it| self.state.replicas.topics.are_as_checked(it))
        {
            return Some(request);
        }
        match Unchecked::read_in(request.frame, &request.session) {
            Ok(mut unchecked) => {
                unchecked.lookup = request.lookup;
                let task = Task::Check(
                    connection,
                    Box::new(unchecked),
                    self.checks(),
                    self.state.timers.clock().now,
                );
                self.state.jobs.push(Job(task));
                None
            }
            Err(frame) => Some(Request { frame, ..request }),
        }
    }

    fn job_done(&mut self, result: TaskResult) {
        self.state.store.catch_up(&mut self.state.replicas);
        match result {
            TaskResult::Read(number, reads) => self.evaluate_fetch(number, Some(reads)),
            TaskResult::Encoded(token, body) => {
                self.router().complete(token, Outcome::Encoded(body))
            }
            TaskResult::Checked(connection, request) => self.request(connection, request),
            TaskResult::Found(token, search, found) => {
                match search.revalidate(found, &self.state.replicas, &self.state.store) {
                    Ok(Lookup::Search(search)) => {
                        self.state.jobs.push(Job(Task::Search(token, search)))
                    }
                    Ok(Lookup::Found(found)) => {
                        self.router().complete(token, Outcome::Offset(found))
                    }
                    Err(error) => self.router().complete(token, Outcome::Rejected(error)),
                }
            }
        }
    }

    fn evaluate_fetch(&mut self, number: u64, reads: Option<Vec<SegmentRead>>) {
        let state = &mut self.state;
        let logs = Logs {
            replicas: &state.replicas,
            store: &state.store,
            hooks: &self.injector,
        };
        let progress = state.fetches.evaluate(
            number,
            reads,
            &logs,
            &mut state.ids,
            state.timers.clock().elapsed,
        );
        self.fetch_progressed(progress);
    }

    fn fetch_progressed(&mut self, progress: Option<Progress>) {
        match progress {
            Some(Progress::Complete(origin, response)) => {
                let frame = api::fetch::frame(&origin.head, response);
                self.router()
                    .respond_framed(&origin, frame.map(Some).map_err(Into::into));
            }
            Some(Progress::Read(job)) => self.state.jobs.push(job),
            None => {}
        }
    }
}

fn contiguous(outputs: Vec<Output>) -> Vec<Outgoing> {
    outputs.into_iter().map(Outgoing::from).collect()
}

impl fmt::Debug for Node {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Node")
            .field("config", &self.state.config)
            .field("position", &self.state.store.position())
            .finish_non_exhaustive()
    }
}
