//! Checks the broker from both sides of the [reference model](crate::reference).
//!
//! - Every committed journal entry must follow from a pending request, or from a deadline that the requests determine.
//! - Every response must follow from a state that the committed journal had between the request's arrival and the response.
//!
//! So clients need no expectations of their own, and may send any request in any version. Times are in wall-clock milliseconds.

mod acls;
mod credentials;
mod fetch;
mod journal;
mod lookups;
mod offsets;
mod produce;
mod records;
mod request;
mod response;
mod retention;
#[cfg(test)]
mod tests;
mod topics;
mod transaction_log;
mod transactions;
mod view;

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use fencepost_broker::node::{ConnectionId, Reply};
use fencepost_storage::{Entry, METADATA_TOPIC_ID, Metadata, PartitionId, Position};

use crate::coverage::{Category, Coverage};
use crate::reference::{Batch, OFFSETS_TOPIC, Reference, SecurityChange, TRANSACTIONS_TOPIC};
use crate::swarm::{Role, Swarm};
use fetch::FetchSession;
use journal::{JOURNAL_ENTRIES, Journal, Proposed, entry_type};
pub(crate) use journal::{Proposal, proposal};
pub(crate) use request::INVALID_CLIENT;
use request::{Body, Request};
use transactions::Transactions;
pub(crate) use view::{Conditions, EARLY, Failure, LATE, SLACK, WRONG_RESPONSE, ensure};
use view::{UNREQUESTED, Verdict, View};

const BEHAVIOURS: [&str; 16] = [
    "ACL deleted",
    "ACLs of an earlier term described",
    "credentials of an earlier term described",
    "duplicate batch",
    "incremental fetch",
    "marker compacted",
    "member expiry",
    "offset expiry",
    "prepared transaction kept",
    "producer expiry",
    "record compacted",
    "retention",
    "tombstone compacted",
    "transaction timeout",
    "transactional ID expiry",
    "two pending offsets",
];

#[derive(Debug, Default)]
struct Connection {
    /// The numbers of its requests without a response, oldest first.
    requests: VecDeque<u64>,
    session: FetchSession,
    /// The broker has closed it, so the outcome of its remaining requests stays unknown.
    is_closed: bool,
}

#[derive(Debug)]
pub(crate) struct Monitor {
    pub reference: Reference,
    pub conditions: Conditions,
    pub coverage: RefCell<Coverage>,
    /// The first violation. Nothing is checked after it, because the reference may no longer be the broker's state.
    pub violation: Option<Failure>,
    /// Set if nothing is to be checked, as after a power loss with `fsync=never`.
    pub is_off: bool,
    journal: Journal,
    connections: BTreeMap<ConnectionId, Connection>,
    unresolved: BTreeMap<u64, Request>,
    last_request: u64,
    transactions: Transactions,
    joined: offsets::Joined,
}

/// Borrows the fields that the checks read, leaving the others free to change.
macro_rules! view {
    ($monitor:ident, $conditions:expr, $now:expr) => {
        View {
            reference: &$monitor.reference,
            conditions: $conditions.clone(),
            unresolved: &$monitor.unresolved,
            coverage: &$monitor.coverage,
            now: $now,
        }
    };
}

impl Monitor {
    pub(crate) fn new(swarm: &Swarm) -> Self {
        let mut coverage = Coverage::default();
        coverage.expect(Category::JournalEntry, &JOURNAL_ENTRIES);
        coverage.expect(Category::Behaviour, &BEHAVIOURS);
        Self {
            reference: Reference::new(),
            conditions: Conditions {
                expiry: swarm.expiry(),
                fetch_max_bytes: swarm.sizes.map_or(usize::MAX, |it| it.fetch_max_bytes),
                has_authorizer: swarm.has(Role::SecurityAdministrator),
                is_cluster: false,
                has_stale_nodes: false,
                is_fast: false,
                has_clock_stepped: false,
                is_corrupt: false,
                leader_epoch: 0,
                term_start: Position(0),
                stable_since: 0,
            },
            coverage: RefCell::new(coverage),
            violation: None,
            is_off: false,
            journal: Journal::new(),
            connections: BTreeMap::new(),
            unresolved: BTreeMap::new(),
            last_request: 0,
            transactions: Transactions::default(),
            joined: offsets::Joined::new(),
        }
    }

    pub(crate) fn is_checking(&self) -> bool {
        !self.is_off && self.violation.is_none()
    }

    pub(crate) fn violate(&mut self, property: &'static str, evidence: String) {
        if self.is_checking() {
            self.violation = Some((property, evidence));
        }
    }

    fn conclude(&mut self, verdict: Verdict, now: i64, subject: impl FnOnce() -> String) {
        if let Err((property, evidence)) = verdict {
            let seconds = (now - crate::event_queue::BEGIN.as_millis()) as f64 / 1000.0;
            self.violate(
                property,
                format!("at {seconds:.3} s, {}: {evidence}", subject()),
            );
        }
    }

    pub(crate) fn reach(&mut self, category: Category, name: &'static str) {
        self.coverage.get_mut().reach(category, name);
    }

    /// The leader may not act until this time.
    pub(crate) fn disturb(&mut self, until: i64) {
        self.conditions.stable_since = self.conditions.stable_since.max(until);
    }

    /// A leader has loaded the journal up to `loaded`. The entries after it are lost.
    pub(crate) fn elected(&mut self, term: u64, loaded: Position, now: i64) {
        if term <= self.journal.term() {
            return;
        }
        self.committed(self.journal.term(), loaded, now);
        let committed = self.journal.committed();
        if loaded != committed {
            self.violate(
                "committed-entry-lost",
                format!(
                    "journal position {} is committed, but term {term} begins at {}",
                    committed.0, loaded.0
                ),
            );
        }
        self.journal.begin_term(term, now);
        self.conditions.leader_epoch = term as i32 - 1;
        self.conditions.term_start = loaded;
        self.disturb(now);
    }

    pub(crate) fn proposed(&mut self, term: u64, proposal: Proposal, now: i64) {
        self.journal.propose(term, proposal, &self.conditions, now);
    }

    pub(crate) fn committed(&mut self, term: u64, up_to: Position, now: i64) {
        while let Some(proposed) = self.journal.commit_next(term, up_to, now) {
            let (position, name) = (proposed.position, entry_type(&proposed.entry));
            self.reach(Category::JournalEntry, name);
            if self.is_checking() {
                let verdict = self.apply(proposed, now);
                self.conclude(verdict, now, || {
                    format!("journal entry {} ({name})", position.0)
                });
            }
        }
    }

    fn apply(&mut self, proposed: Proposed, now: i64) -> Verdict {
        match proposed.entry.clone() {
            Entry::Batch { at, batch } => {
                let batch = Batch::new(batch);
                let transaction = self.check_batch(&proposed, at, &batch)?;
                self.reference
                    .append(at, batch, transaction, proposed.position, now);
            }
            Entry::Metadata(change) => {
                let view = view!(self, proposed.conditions, proposed.times.1);
                topics::changed(&view, &change)?;
                if let Metadata::LogStart { at, offset } = change {
                    let (topic, log) = self.reference.log(at).ok_or_else(|| unknown(at))?;
                    retention::advanced(
                        &view,
                        topic,
                        at.partition,
                        log,
                        (offset.get(), proposed.settled),
                    )?;
                }
                self.reference.change(change, proposed.position, now);
            }
        }
        Ok(())
    }

    /// Returns the number of the batch's transaction.
    fn check_batch(
        &mut self,
        proposed: &Proposed,
        at: PartitionId,
        batch: &Batch,
    ) -> Verdict<Option<usize>> {
        let view = view!(self, proposed.conditions, proposed.times.1);
        let (topic, log) = self.reference.log(at).ok_or_else(|| unknown(at))?;
        let (name, end, epoch) = (
            &topic.name,
            log.bounds.latest().end,
            view.conditions.leader_epoch,
        );
        ensure!(
            (batch.base(), batch.leader_epoch()) == (end, epoch),
            UNREQUESTED,
            "{name}-{} is at offset {end} and epoch {epoch}, but the batch has {} and {}",
            at.partition,
            batch.base(),
            batch.leader_epoch()
        );
        let has_broker_time = topic.is_internal() || batch.raw.header().is_control;
        let is_timely = (proposed.times.0..=proposed.times.1).contains(&batch.max_timestamp());
        ensure!(
            !has_broker_time || is_timely || view.conditions.has_clock_stepped,
            UNREQUESTED,
            "a batch for {name} has the timestamp {}, outside {:?}",
            batch.max_timestamp(),
            proposed.times
        );
        let (request, added) = match (batch.marker(), name.as_str()) {
            (Some(commits), _) => {
                return self
                    .transactions
                    .marked(&view, log, batch, commits)
                    .map(|()| None);
            }
            (None, TRANSACTIONS_TOPIC) => {
                return self.transactions.logged(&view, batch).map(|()| None);
            }
            (None, OFFSETS_TOPIC) => (offsets::appended(&view, &self.joined, batch)?, None),
            (None, _) if at.topic == METADATA_TOPIC_ID => {
                return check_metadata_batch(&view, batch).map(|()| None);
            }
            (None, _) if topic.is_internal() => (None, None),
            (None, _) => {
                let request = produce::appended(&view, topic, at.partition, log, batch)?;
                // KIP-890: from version 12, Produce adds its partitions.
                (
                    Some(request),
                    (request.version < 12).then(|| (name.clone(), at.partition)),
                )
            }
        };
        request.map_or(Ok(None), |it| {
            self.transactions
                .appended(&view, it, added)
                .map(|()| it.transaction)
        })
    }

    /// A request has reached a broker.
    pub(crate) fn request(&mut self, connection: ConnectionId, frame: Bytes, now: i64) {
        let mut request = Request::decode(frame, now, self.journal.committed());
        request.transaction = self.transactions.requested(&request);
        if let Body::Join(group) = &request.body {
            self.joined.insert(group.clone());
        }
        self.last_request += 1;
        self.connections
            .entry(connection)
            .or_default()
            .requests
            .push_back(self.last_request);
        self.unresolved.insert(self.last_request, request);
    }

    /// A broker has released a reply.
    pub(crate) fn reply(&mut self, connection: ConnectionId, reply: &Reply, now: i64) {
        let is_checking = self.is_checking();
        let state = self.connections.entry(connection).or_default();
        state.is_closed |= *reply == Reply::Close;
        if state.is_closed {
            return;
        }
        let request = state
            .requests
            .pop_front()
            .and_then(|it| self.unresolved.remove(&it));
        let request = request.expect("a reply has a request");
        if let Reply::Frame(frame) = reply
            && is_checking
        {
            self.coverage
                .get_mut()
                .reach_version(request.key as i16, request.version);
            let view = view!(self, self.conditions, now);
            let verdict = response::check(
                &view,
                &mut self.transactions,
                &mut state.session,
                &request,
                frame,
            );
            self.conclude(verdict, now, || {
                format!("{:?} v{}", request.key, request.version)
            });
        }
        produce::resolved(&view!(self, self.conditions, now), &request);
    }

    /// Checks that everything has expired that should have. No client has been active since `quiet_since`.
    pub(crate) fn check_deadlines(&mut self, quiet_since: i64, now: i64) {
        // What the leader has appended may not be committed yet.
        let oldest = self.journal.uncommitted_since().unwrap_or(now);
        let view = view!(self, self.conditions, oldest);
        let verdict = self
            .transactions
            .check_deadlines(&view)
            .and_then(|()| offsets::check_deadlines(&view, &self.joined))
            .and_then(|()| retention::check_deadlines(&view, quiet_since));
        self.conclude(verdict, now, || "after the workload".to_owned());
    }
}

fn check_metadata_batch(view: &View<'_>, batch: &Batch) -> Verdict {
    let mut changes = batch.records().iter().filter_map(SecurityChange::decode);
    changes.try_for_each(|change| match change {
        SecurityChange::AclCreated(acl) => acls::logged(view, &acl, true),
        SecurityChange::AclDeleted(acl) => acls::logged(view, &acl, false),
        SecurityChange::Credential(key, value) => credentials::logged(view, &(key, value)),
    })
}

fn unknown(at: PartitionId) -> Failure {
    (UNREQUESTED, format!("{at:?} does not exist"))
}
