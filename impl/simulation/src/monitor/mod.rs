//! Checks the broker from both sides of the [reference model](crate::reference).
//!
//! - Every committed journal entry must follow from a pending request, or from a deadline that the requests determine.
//! - Every response must follow from a state that the committed journal had between the request's arrival and the response.
//!
//! So clients need no expectations of their own, and may send any request in any version. Times are in wall-clock milliseconds.
//! Each shard has its own journal and reference model. [`coordinators`] and [`metadata_copy`] relate them to each other.

mod acls;
mod coordinators;
mod credentials;
mod entries;
mod fetch;
mod journal;
mod lookups;
mod metadata_copy;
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
use fencepost_storage::{Entry, Metadata, Position};

use crate::coverage::{Category, Coverage};
use crate::reference::{Batch, Reference};
use crate::swarm::{Role, Swarm};
use crate::topology::CONTROLLER;
use fetch::FetchSession;
pub(crate) use journal::{History, Proposal, proposal};
use journal::{JOURNAL_ENTRIES, Journal, Proposed, entry_type};
pub(crate) use request::INVALID_CLIENT;
use request::{Body, Request};
pub(crate) use retention::RETENTION_DELAY_MS;
use transactions::Transactions;
pub(crate) use view::{
    Conditions, EARLY, Failure, HEALTHY_REJECTED, LATE, SLACK, Shard, WRONG_RESPONSE, ensure,
};
use view::{Recovery, Verdict, View};

const BEHAVIOURS: [&str; 17] = [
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
    "transaction of over 100 partitions",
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
    pub shards: Vec<Shard>,
    pub coverage: RefCell<Coverage>,
    /// The first violation. Nothing is checked after it, because the reference may no longer be the broker's state.
    pub violation: Option<Failure>,
    /// Set if nothing is to be checked.
    pub is_off: bool,
    /// One for each shard.
    journals: Vec<Journal>,
    connections: BTreeMap<ConnectionId, Connection>,
    unresolved: BTreeMap<u64, Request>,
    last_request: u64,
    transactions: Transactions,
    joined: offsets::Joined,
}

/// Borrows the fields that the checks read, leaving the others free to change.
macro_rules! view {
    ($monitor:ident, $shard:expr, $conditions:expr, $now:expr) => {
        View {
            shards: &$monitor.shards,
            shard: $shard,
            reference: &$monitor.shards[$shard].reference,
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
        let controller = Shard {
            reference: Reference::new(),
            conditions: Conditions {
                expiry: swarm.expiry(),
                fetch_max_bytes: swarm.sizes.map_or(usize::MAX, |it| it.fetch_max_bytes),
                has_authorizer: swarm.has(Role::SecurityAdministrator),
                is_cluster: false,
                is_sharded: false,
                has_stale_nodes: false,
                is_fast: false,
                has_clock_stepped: false,
                is_corrupt: false,
                leader_epoch: 0,
                term_start: Position(0),
                stable_since: 0,
                recovery: Recovery::Ended(0),
            },
            recoveries: Vec::new(),
        };
        Self {
            shards: vec![controller],
            coverage: RefCell::new(coverage),
            violation: None,
            is_off: false,
            journals: vec![Journal::new()],
            connections: BTreeMap::new(),
            unresolved: BTreeMap::new(),
            last_request: 0,
            transactions: Transactions::default(),
            joined: offsets::Joined::new(),
        }
    }

    /// Must be called before any broker starts.
    pub(crate) fn add_shard(&mut self) {
        self.shards.push(Shard {
            reference: Reference::new(),
            conditions: self.controller().conditions.clone(),
            recoveries: Vec::new(),
        });
        self.journals.push(Journal::new());
        self.coverage
            .get_mut()
            .expect(Category::Behaviour, &coordinators::BEHAVIOURS);
    }

    pub(crate) fn controller(&self) -> &Shard {
        &self.shards[CONTROLLER]
    }

    /// Changes the conditions of every shard.
    pub(crate) fn assume(&mut self, change: impl Fn(&mut Conditions)) {
        self.shards
            .iter_mut()
            .for_each(|it| change(&mut it.conditions));
    }

    /// What the shards have yet to finish: a transaction, or a copy of the metadata.
    pub(crate) fn unsettled(&self) -> Option<Failure> {
        metadata_copy::check_converged(&self.shards)
            .and_then(|()| self.transactions.coordinators.check_finished())
            .err()
    }

    pub(crate) fn is_checking(&self) -> bool {
        !self.is_off && self.violation.is_none()
    }

    pub(crate) fn is_recovering(&self) -> bool {
        self.controller().conditions.is_recovering()
    }

    /// For the expectations of a client, which rest on responses that a recovery may have undone.
    pub(crate) fn violate(&mut self, property: &'static str, evidence: String) {
        if self.is_checking() && !self.is_recovering() {
            self.violation = Some((property, evidence));
        }
    }

    fn conclude(
        &mut self,
        shard: usize,
        verdict: Verdict,
        now: i64,
        subject: impl FnOnce() -> String,
    ) {
        if let Err((property, evidence)) = verdict
            && self.is_checking()
        {
            let seconds = (now - crate::event_queue::BEGIN.as_millis()) as f64 / 1000.0;
            let place = match self.shards.len() {
                1 => String::new(),
                _ => format!(" on shard {shard}"),
            };
            self.violation = Some((
                property,
                format!("at {seconds:.3} s{place}, {}: {evidence}", subject()),
            ));
        }
    }

    pub(crate) fn reach(&mut self, category: Category, name: &'static str) {
        self.coverage.get_mut().reach(category, name);
    }

    /// The leader may not act until this time.
    pub(crate) fn disturb(&mut self, shard: usize, until: i64) {
        self.shards[shard].conditions.stable_since =
            self.shards[shard].conditions.stable_since.max(until);
    }

    /// A leader has loaded the journal up to `loaded`. The entries after it are lost.
    pub(crate) fn elected(&mut self, shard: usize, term: u64, loaded: Position, now: i64) {
        if term <= self.journals[shard].term() {
            return;
        }
        self.committed(shard, self.journals[shard].term(), loaded, now);
        let committed = self.journals[shard].committed();
        if loaded != committed && !self.journals[shard].is_rewound {
            self.violate(
                "committed-entry-lost",
                format!(
                    "journal position {} is committed, but term {term} begins at {}",
                    committed.0, loaded.0
                ),
            );
        }
        self.journals[shard].begin_term(term, loaded, now);
        self.shards[shard].conditions.leader_epoch = term as i32 - 1;
        self.shards[shard].conditions.term_start = loaded;
        self.disturb(shard, now);
    }

    pub(crate) fn history(&self, shard: usize) -> History {
        History {
            entries: self.journals[shard].all_entries(),
            recoveries: self.shards[shard].recoveries.clone(),
        }
    }

    /// A shard continues from a directory that holds `history` up to `last`. That begins a [`Recovery::Lossy`].
    pub(crate) fn rewind(&mut self, shard: usize, mut history: History, last: Position) {
        history.entries.retain(|(position, ..)| *position <= last);
        history
            .recoveries
            .push((last, self.shards[shard].conditions.leader_epoch));
        self.shards[shard].reference = Reference::replay(&history.entries);
        self.shards[shard].recoveries = history.recoveries;
        self.journals[shard] = Journal::new();
        (
            self.journals[shard].entries,
            self.journals[shard].is_rewound,
        ) = (history.entries, true);
        self.assume(|it| it.recovery = Recovery::Lossy);
        self.journals
            .iter_mut()
            .for_each(Journal::begin_lossy_recovery);
        // No earlier transaction has to end as its client requests.
        self.transactions.reload(&self.shards);
        let topics = self
            .shards
            .iter_mut()
            .flat_map(|it| &mut it.reference.topics);
        for log in topics.flat_map(|topic| &mut topic.logs) {
            log.batches
                .iter_mut()
                .for_each(|batch| batch.transaction = None);
        }
        for request in self.unresolved.values_mut() {
            request.transaction = None;
            if request.shard == shard {
                request.since = request.since.min(last);
            }
        }
    }

    /// A single broker without fsync has found its journal up to `last`. It never fences the producers of lost entries, so that recovery never ends.
    pub(crate) fn lose_unsynced(&mut self, last: Position) {
        if self.is_off || last < self.journals[CONTROLLER].committed() {
            self.rewind(CONTROLLER, self.history(CONTROLLER), last);
        }
    }

    /// All shards were rewound to one backup, so the rules across shards hold from the start.
    pub(crate) fn expect_consistency(&mut self, now: i64) {
        self.assume(|it| it.recovery = Recovery::Consistent);
        self.shards
            .iter_mut()
            .for_each(|it| _ = it.recoveries.pop());
        let view = view!(self, CONTROLLER, self.controller().conditions, now);
        let verdict = self.transactions.coordinators.check_loaded(&view);
        self.conclude(CONTROLLER, verdict, now, || "in the backup".to_owned());
    }

    pub(crate) fn end_recovery(&mut self, now: i64) {
        // A shard may remove its transactional IDs one tick after their last markers.
        self.transactions.forget_ids();
        self.assume(|it| (it.recovery, it.stable_since) = (Recovery::Ended(now), now));
    }

    pub(crate) fn proposed(&mut self, shard: usize, term: u64, proposal: Proposal, now: i64) {
        self.journals[shard].propose(term, proposal, &self.shards[shard].conditions, now);
    }

    pub(crate) fn committed(&mut self, shard: usize, term: u64, up_to: Position, now: i64) {
        while let Some(proposed) = self.journals[shard].commit_next(term, up_to, now) {
            let (position, name) = (proposed.position, entry_type(&proposed.entry));
            self.reach(Category::JournalEntry, name);
            if self.is_checking() {
                let verdict = self.apply(shard, proposed, now);
                self.conclude(shard, verdict, now, || {
                    format!("journal entry {} ({name})", position.0)
                });
            }
        }
    }

    fn apply(&mut self, shard: usize, proposed: Proposed, now: i64) -> Verdict {
        match proposed.entry.clone() {
            Entry::Batch { at, batch } => {
                let batch = Batch::new(batch);
                let view = view!(self, shard, proposed.conditions, proposed.times.1);
                let transaction = entries::check_batch(
                    &view,
                    &mut self.transactions,
                    &self.joined,
                    &proposed,
                    at,
                    &batch,
                )?;
                self.shards[shard].reference.append(
                    at,
                    batch,
                    transaction,
                    proposed.position,
                    proposed.times.1,
                    now,
                );
            }
            Entry::Metadata(change) if self.shards[shard].reference.is_about_loss(&change) => {}
            Entry::Metadata(change) => {
                let view = view!(self, shard, proposed.conditions, proposed.times.1);
                match shard {
                    // A recovered controller learns of them from the other shards.
                    CONTROLLER if matches!(change, Metadata::PartitionsAdded { .. }) => {
                        view.across_shards(topics::changed(&view, &change))?
                    }
                    CONTROLLER => topics::changed(&view, &change)?,
                    _ => view.across_shards(metadata_copy::changed(&view, &change))?,
                }
                if let Metadata::LogStart { at, offset } = change {
                    let (topic, log) = self.shards[shard]
                        .reference
                        .log(at)
                        .ok_or_else(|| entries::unknown(at))?;
                    retention::advanced(
                        &view,
                        topic,
                        at.partition,
                        log,
                        (offset.get(), proposed.settled),
                    )?;
                }
                self.shards[shard]
                    .reference
                    .change(change, proposed.position, now);
            }
        }
        Ok(())
    }

    /// A request has reached a broker.
    pub(crate) fn request(
        &mut self,
        receiver: usize,
        connection: ConnectionId,
        frame: Bytes,
        now: i64,
    ) {
        let mut request = Request::decode(frame, receiver, now, |it| self.journals[it].committed());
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
        // It has sent only requests that are not checked, such as those of a backup.
        let Some(state) = self.connections.get_mut(&connection) else {
            return;
        };
        state.is_closed |= *reply == Reply::Close;
        if state.is_closed {
            return;
        }
        let request = state
            .requests
            .pop_front()
            .and_then(|it| self.unresolved.remove(&it));
        let mut request = request.expect("a reply has a request");
        let shard = request.shard;
        if let Reply::Frame(frame) = reply
            && is_checking
        {
            self.coverage
                .get_mut()
                .reach_version(request.key as i16, request.version);
            let mut check = |it: &Request| {
                let view = view!(self, it.shard, self.shards[it.shard].conditions, now);
                response::check(&view, &mut self.transactions, &mut state.session, it, frame)
            };
            let mut verdict = check(&request);
            if let Some(copy) = request.copy.filter(|_| verdict.is_err()) {
                (request.shard, request.since) = copy;
                verdict = check(&request);
            }
            self.conclude(shard, verdict, now, || {
                format!("{:?} v{}", request.key, request.version)
            });
        }
        produce::resolved(
            &view!(self, shard, self.shards[shard].conditions, now),
            &request,
        );
    }

    /// Checks that everything has expired that should have. No client has been active since `quiet_since`.
    pub(crate) fn check_deadlines(&mut self, quiet_since: i64, now: i64) {
        for shard in 0..self.shards.len() {
            // What the leader has appended may not be committed yet.
            let oldest = self.journals[shard].uncommitted_since().unwrap_or(now);
            let view = view!(self, shard, self.shards[shard].conditions, oldest);
            let verdict = self
                .transactions
                .check_deadlines(&view)
                .and_then(|()| offsets::check_deadlines(&view, &self.joined))
                .and_then(|()| retention::check_deadlines(&view, quiet_since));
            self.conclude(shard, verdict, now, || "after the workload".to_owned());
        }
    }
}
