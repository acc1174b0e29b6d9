//! Fetch requests that wait for data. A fetch is evaluated when it arrives, when one of its partitions changes, and at its deadline.

pub(crate) mod leader_epochs;
pub(crate) mod read;
pub(crate) mod sessions;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fencepost::types::{IsolationLevel, TopicPartition};

use crate::state::connections::ConnectionId;
use crate::state::ids::IdGenerator;
use crate::state::jobs::{Job, SegmentRead, Task};
use crate::state::pending::Origin;
use crate::state::store::LogChange;
use read::{Draft, FetchLimits, Fetcher, Logs};
use sessions::{Context, Key, Partitions, SessionRequest, SessionResponse, Sessions};

/// The upper bound of `fetch.max.wait.ms`.
const MAX_WAIT: Duration = Duration::from_secs(60);
/// A request that names more partitions holds much of `queued.max.request.bytes`, so it waits less.
const LARGE: usize = 10_000;
const MAX_LARGE_WAIT: Duration = Duration::from_secs(1);

/// A decoded Fetch request.
#[derive(Debug)]
pub(crate) struct Fetch {
    pub(crate) fetcher: Fetcher,
    pub(crate) session: SessionRequest,
    pub(crate) partitions: Partitions,
    pub(crate) forgotten: Vec<Key>,
    pub(crate) limits: FetchLimits,
    pub(crate) max_wait: Duration,
}

#[derive(Debug)]
struct Waiting {
    origin: Origin,
    fetcher: Fetcher,
    context: Context,
    /// For an incremental fetch, only the partitions that may have something to report.
    partitions: Partitions,
    limits: FetchLimits,
    deadline: Duration,
    /// Bytes that must be appended before the fetch is worth evaluating again.
    missing: usize,
    /// The partial response, while a segment read is in progress.
    reading: Option<Draft>,
    changed_while_reading: bool,
}

/// An event that wakes a delayed fetch.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Trigger {
    Partition(TopicPartition),
    Session(i32),
}

impl Waiting {
    /// An incremental fetch registers once, however many partitions its session has.
    fn triggers(&self) -> Vec<Trigger> {
        match self.context {
            Context::Incremental { id, .. } => vec![Trigger::Session(id)],
            Context::Sessionless | Context::Full { .. } => self
                .partitions
                .values()
                .filter_map(|it| it.at.clone())
                .map(Trigger::Partition)
                .collect(),
        }
    }
}

/// The result of evaluating a fetch.
pub(crate) enum Progress {
    Complete(Origin, SessionResponse),
    Read(Job),
}

/// Waiting fetches by request number, and fetch sessions.
#[derive(Debug)]
pub(crate) struct Fetches {
    sessions: Sessions,
    waiting: BTreeMap<u64, Waiting>,
    by_trigger: BTreeMap<Trigger, BTreeSet<u64>>,
    by_connection: BTreeMap<ConnectionId, u64>,
    by_deadline: BTreeSet<(Duration, u64)>,
    woken: BTreeSet<u64>,
    /// `fetch.max.bytes`.
    max_bytes: usize,
    /// Memory for the responses of one step, and what is left of it.
    budget: usize,
    available_bytes: usize,
}

impl Fetches {
    pub(crate) fn new(session_slots: usize, max_bytes: usize) -> Self {
        Self {
            sessions: Sessions::new(session_slots),
            waiting: BTreeMap::new(),
            by_trigger: BTreeMap::new(),
            by_connection: BTreeMap::new(),
            by_deadline: BTreeSet::new(),
            woken: BTreeSet::new(),
            max_bytes,
            budget: usize::MAX,
            available_bytes: usize::MAX,
        }
    }

    pub(crate) fn set_budget(&mut self, bytes: usize) {
        self.budget = bytes;
    }

    pub(crate) fn renew_budget(&mut self) {
        self.available_bytes = self.budget;
    }

    pub(crate) fn clear_sessions(&mut self) {
        self.sessions.clear();
    }

    /// Adds a fetch, which becomes due at once. A session error completes it instead.
    pub(crate) fn add(
        &mut self,
        number: u64,
        origin: Origin,
        fetch: Fetch,
        now: Duration,
    ) -> Option<Progress> {
        let is_large = fetch.partitions.len() + fetch.forgotten.len() > LARGE;
        let (context, partitions) =
            match self
                .sessions
                .begin(fetch.session, fetch.partitions, &fetch.forgotten, now)
            {
                Ok(begun) => begun,
                Err(error) => {
                    return Some(Progress::Complete(origin, SessionResponse::rejected(error)));
                }
            };
        let wait_limit = if is_large { MAX_LARGE_WAIT } else { MAX_WAIT };
        let waiting = Waiting {
            origin,
            fetcher: fetch.fetcher,
            context,
            partitions,
            limits: fetch.limits.capped(self.max_bytes),
            deadline: now + fetch.max_wait.min(wait_limit),
            missing: 0,
            reading: None,
            changed_while_reading: false,
        };
        for trigger in waiting.triggers() {
            self.by_trigger.entry(trigger).or_default().insert(number);
        }
        self.by_connection.insert(waiting.origin.connection, number);
        self.by_deadline.insert((waiting.deadline, number));
        self.woken.insert(number);
        self.waiting.insert(number, waiting);
        None
    }

    /// Wakes the fetches that a change may complete.
    pub(crate) fn notify(&mut self, change: LogChange) {
        let (at, bytes, is_transactional) = match change {
            LogChange::Appended {
                at,
                bytes,
                is_transactional,
            } => (at, bytes, is_transactional),
            LogChange::Moved(at) => (at, usize::MAX, false),
            LogChange::All => {
                self.sessions.touch_all();
                return self.woken.extend(self.waiting.keys());
            }
        };
        let sessions = self.sessions.touch(&at).into_iter().map(Trigger::Session);
        let triggers = sessions.chain([Trigger::Partition(at)]);
        for number in triggers.filter_map(|it| self.by_trigger.get(&it)).flatten() {
            let Some(waiting) = self.waiting.get_mut(number) else {
                continue;
            };
            // Only its marker makes a transactional batch visible to read_committed.
            if is_transactional && waiting.limits.isolation == IsolationLevel::ReadCommitted {
                continue;
            }
            waiting.missing = waiting.missing.saturating_sub(bytes);
            if waiting.missing == 0 || waiting.reading.is_some() {
                self.woken.insert(*number);
            }
        }
    }

    pub(crate) fn closed(&mut self, connection: ConnectionId) {
        if let Some(number) = self.by_connection.get(&connection) {
            self.remove(*number);
        }
    }

    pub(crate) fn first_deadline(&self) -> Option<Duration> {
        self.by_deadline.first().map(|(deadline, _)| *deadline)
    }

    /// The fetches to evaluate now.
    pub(crate) fn take_due(&mut self, now: Duration) -> BTreeSet<u64> {
        let mut due = std::mem::take(&mut self.woken);
        due.extend(
            self.by_deadline
                .range(..=(now, u64::MAX))
                .map(|(_, number)| number),
        );
        due
    }

    /// Evaluates a due fetch, or resumes one with the segment reads that it requested. `None` if it keeps waiting.
    pub(crate) fn evaluate(
        &mut self,
        number: u64,
        reads: Option<Vec<SegmentRead>>,
        logs: &Logs<'_>,
        ids: &mut IdGenerator,
        now: Duration,
    ) -> Option<Progress> {
        let waiting = self.waiting.get_mut(&number)?;
        let mut draft = if reads.is_some() {
            self.by_deadline.insert((waiting.deadline, number));
            if std::mem::take(&mut waiting.changed_while_reading) {
                self.woken.insert(number);
            }
            waiting.reading.take()?
        } else if waiting.reading.is_some() {
            waiting.changed_while_reading = true;
            return None;
        } else {
            if let Context::Incremental { id, epoch } = waiting.context {
                waiting.partitions = self.sessions.start_read(id, epoch);
            }
            Draft::new(waiting.limits.capped(self.available_bytes))
        };
        let reads = reads.unwrap_or_default();
        if let Some(ranges) = draft.fill(&waiting.partitions, &waiting.fetcher, logs, reads) {
            // The deadline cannot complete a fetch whose read is in progress.
            self.by_deadline.remove(&(waiting.deadline, number));
            waiting.reading = Some(draft);
            return Some(Progress::Read(Job(Task::Read(
                number,
                ranges,
                logs.store.reader()?.clone(),
            ))));
        }
        waiting.missing = draft.missing();
        if waiting.missing > 0
            && now < waiting.deadline
            && self.sessions.may_wait(waiting.context, &waiting.partitions)
        {
            return None;
        }
        let waiting = self.remove(number)?;
        // One append can complete many fetches before the server accounts for any of their responses.
        self.available_bytes = self.available_bytes.saturating_sub(draft.bytes());
        let response = self.sessions.end(
            waiting.context,
            waiting.partitions,
            draft.partitions,
            (ids.number(), now),
        );
        Some(Progress::Complete(waiting.origin, response))
    }

    fn remove(&mut self, number: u64) -> Option<Waiting> {
        let waiting = self.waiting.remove(&number)?;
        self.by_connection.remove(&waiting.origin.connection);
        self.by_deadline.remove(&(waiting.deadline, number));
        self.woken.remove(&number);
        for trigger in waiting.triggers() {
            if let Some(numbers) = self.by_trigger.get_mut(&trigger)
                && numbers.remove(&number)
                && numbers.is_empty()
            {
                self.by_trigger.remove(&trigger);
            }
        }
        Some(waiting)
    }
}
