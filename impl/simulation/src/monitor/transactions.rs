//! Transactions as their clients requested them. Markers, timeouts and descriptions are checked against these, never against
//! the coordinator's state.

use std::collections::{BTreeMap, BTreeSet};

use fencepost::records::transaction_log::TransactionLogValue;
use kafka_protocol::messages::{
    DescribeTransactionsResponse, EndTxnRequest, EndTxnResponse, InitProducerIdRequest,
    InitProducerIdResponse,
};

use super::coordinators::{Coordinators, Transition};
use super::request::{Body, Request};
use super::view::{
    EARLY, LATE, SLACK, Shard, UNREQUESTED, UNWRITTEN, Verdict, View, WRONG_RESPONSE, ensure,
};
use crate::reference::{Appended, Batch, Log, Producer, transaction_records, transactional_id};

const WRONG_OUTCOME: &str = "wrong-outcome";
/// No simulated client requests more.
const LONGEST_TIMEOUT_MS: i64 = 4000;

/// When a transactional ID becomes idle with a record that is appended at `time`. As in Kafka, a completion has the time at which
/// its markers were first sent, however much later it is appended.
fn idle_since(view: &View<'_>, value: &[u8], time: i64) -> i64 {
    /// CompleteCommit and CompleteAbort.
    const COMPLETE: [i8; 2] = [4, 5];
    let value = TransactionLogValue::decode(value).expect("a value can be decoded");
    if value.transaction_partitions.iter().flatten().count() > 100 {
        view.reach("transaction of over 100 partitions");
    }
    match COMPLETE.contains(&value.transaction_status) {
        true => value
            .last_update_timestamp
            .as_millis()
            .clamp(if view.is_sharded() { 0 } else { time - SLACK }, time),
        false => time,
    }
}

#[derive(Debug)]
struct Idle {
    shard: usize,
    since: i64,
    /// It cannot expire before this time, because markers were outstanding.
    completed: i64,
}

/// What InitProducerId requested.
#[derive(Clone, Debug)]
struct Session {
    id: String,
    /// `None` for two-phase commit.
    timeout_ms: Option<i64>,
}

#[derive(Debug)]
struct Transaction {
    session: Session,
    /// Its first request arrived before the coordinator started it, and its first batch was proposed afterwards.
    began: i64,
    first_append: Option<i64>,
    added: BTreeSet<(String, i32)>,
    /// The results of the EndTxn requests.
    requested: BTreeSet<bool>,
    /// The result of its first marker or successful EndTxn.
    result: Option<bool>,
}

impl Transaction {
    fn decide(&mut self, commits: bool) -> Verdict {
        ensure!(
            *self.result.get_or_insert(commits) == commits,
            WRONG_OUTCOME,
            "a transaction of {} is both committed and aborted",
            self.session.id
        );
        Ok(())
    }

    fn deadline(&self) -> Option<i64> {
        Some(self.first_append? + self.session.timeout_ms?)
    }
}

#[derive(Debug, Default)]
pub(super) struct Transactions {
    pub coordinators: Coordinators,
    sessions: BTreeMap<Producer, Session>,
    current: BTreeMap<Producer, usize>,
    all: Vec<Transaction>,
    idempotent_ids: BTreeSet<i64>,
    /// The transactional IDs that have not been deleted.
    logged: BTreeMap<String, Idle>,
    two_phase_ids: BTreeSet<String>,
}

impl Transactions {
    pub(super) fn reload(&mut self, shards: &[Shard]) {
        self.coordinators = Coordinators::load(shards);
        self.sessions.clear();
        self.current.clear();
    }

    pub(super) fn forget_ids(&mut self) {
        self.logged.clear();
    }

    /// Returns the number of the request's transaction.
    pub(super) fn requested(&mut self, request: &Request) -> Option<usize> {
        if let Body::Init(init) = &request.body {
            self.two_phase_ids.extend(
                init.transactional_id
                    .iter()
                    .filter(|_| init.enable_2_pc)
                    .map(|it| it.to_string()),
            );
        }
        let producer = request.body.transactional_producer()?;
        let session = self.sessions.get(&producer)?;
        let number = *self.current.entry(producer).or_insert_with(|| {
            self.all.push(Transaction {
                session: session.clone(),
                began: request.arrived,
                first_append: None,
                added: BTreeSet::new(),
                requested: BTreeSet::new(),
                result: None,
            });
            self.all.len() - 1
        });
        match &request.body {
            Body::Add(_, partitions) => self.all[number].added.extend(partitions.iter().cloned()),
            Body::EndTxn(end) => _ = self.all[number].requested.insert(end.committed),
            _ => {}
        }
        Some(number)
    }

    pub(super) fn initialized(
        &mut self,
        view: &View<'_>,
        request: &InitProducerIdRequest,
        response: &InitProducerIdResponse,
    ) -> Verdict {
        let producer = (response.producer_id.0, response.producer_epoch);
        if response.error_code != 0 {
            return Ok(());
        }
        ensure!(
            producer.0 < view.reference.next_producer_id,
            UNWRITTEN,
            "producer ID {} is not allocated",
            producer.0
        );
        let Some(id) = &request.transactional_id else {
            let is_new = self.idempotent_ids.insert(producer.0)
                && !self.sessions.keys().any(|it| it.0 == producer.0);
            ensure!(
                is_new,
                WRONG_RESPONSE,
                "producer ID {} is issued twice",
                producer.0
            );
            return Ok(());
        };
        if view.conditions.is_recovering() {
            return Ok(());
        }
        let timeout_ms = (!request.enable_2_pc).then_some(request.transaction_timeout_ms.into());
        self.sessions.insert(
            producer,
            Session {
                id: id.to_string(),
                timeout_ms,
            },
        );
        if let Some(kept) = self.current.get(&(
            response.ongoing_txn_producer_id.0,
            response.ongoing_txn_producer_epoch,
        )) {
            view.reach("prepared transaction kept");
            self.current.insert(producer, *kept);
        }
        Ok(())
    }

    pub(super) fn ended(
        &mut self,
        view: &View<'_>,
        request: &Request,
        end: &EndTxnRequest,
        response: &EndTxnResponse,
    ) -> Verdict {
        let Some(number) = request.transaction.filter(|_| response.error_code == 0) else {
            return Ok(());
        };
        let producer = (end.producer_id.0, end.producer_epoch);
        if request.version >= 5 {
            let session = self.sessions[&producer].clone();
            self.sessions
                .entry((response.producer_id.0, response.producer_epoch))
                .or_insert(session);
        } else if self.current.get(&producer) == Some(&number) {
            self.current.remove(&producer);
        }
        // The broker writes the markers of its own shard in the step that decides.
        let is_open = open_batches(view).any(|it| it.transaction == Some(number));
        ensure!(
            !is_open,
            UNWRITTEN,
            "a transaction of {} has ended, but a partition lacks its marker",
            end.transactional_id.as_str()
        );
        self.all[number].decide(end.committed)
    }

    /// A batch of this request is appended. `partition` is given if the client had to add it to the transaction.
    pub(super) fn appended(
        &mut self,
        view: &View<'_>,
        request: &Request,
        partition: Option<(String, i32)>,
    ) -> Verdict {
        let Some(number) = request.transaction else {
            return Ok(());
        };
        let transaction = &mut self.all[number];
        // A batch may reach one shard after the abort marker has reached another.
        let may_overtake = view.is_sharded() && transaction.result == Some(false);
        let is_open = (transaction.result.is_none() || may_overtake)
            && partition.is_none_or(|it| transaction.added.contains(&it));
        ensure!(
            is_open,
            UNREQUESTED,
            "a batch of {} is appended outside its transaction",
            transaction.session.id
        );
        transaction.first_append.get_or_insert(view.now);
        Ok(())
    }

    pub(super) fn marked(
        &mut self,
        view: &View<'_>,
        log: &Log,
        marker: &Batch,
        commits: bool,
    ) -> Verdict {
        let state = marker.producer().and_then(|it| log.producers.get(&it.0));
        // Without shards, a marker is written in the step that decides.
        let decision = marker
            .producer()
            .and_then(|it| self.coordinators.last_transition(it.0));
        for number in state
            .iter()
            .flat_map(|it| &it.open)
            .filter_map(|it| log.batches[*it].transaction)
        {
            let transaction = &mut self.all[number];
            let is_first = transaction.result.is_none();
            transaction.decide(commits)?;
            let Session { id, timeout_ms } = &transaction.session;
            let Transition {
                time,
                conditions,
                is_fenced,
            } = decision
                .clone()
                .unwrap_or_else(|| Transition::new(view, id, marker.max_timestamp()));
            let age = time - transaction.began;
            ensure!(
                !transaction
                    .deadline()
                    .is_some_and(|it| conditions.is_overdue(it, time)),
                LATE,
                "a transaction of {id} with a timeout of {timeout_ms:?} ms ends after {age} ms"
            );
            if !is_first || transaction.requested.contains(&commits) || !commits && is_fenced {
                continue;
            }
            ensure!(
                !commits,
                WRONG_OUTCOME,
                "a transaction of {id} is committed without a request"
            );
            let has_timed_out =
                timeout_ms.is_some_and(|it| age >= it || view.conditions.has_clock_stepped);
            ensure!(
                has_timed_out,
                EARLY,
                "a transaction of {id} with a timeout of {timeout_ms:?} ms is aborted after {age} ms, without a request"
            );
            view.reach("transaction timeout");
        }
        Ok(())
    }

    /// A batch is appended to the transaction log.
    pub(super) fn logged(&mut self, view: &View<'_>, batch: &Batch) -> Verdict {
        let (time, limit) = (
            batch.max_timestamp(),
            view.conditions.expiry.transactional_id_ms,
        );
        for record in transaction_records(batch) {
            let id = transactional_id(record);
            if let Some(value) = &record.value {
                self.logged.insert(
                    id,
                    Idle {
                        shard: view.shard,
                        since: idle_since(view, value, time),
                        completed: time,
                    },
                );
            } else if let Some(last) = self.logged.remove(&id)
                && !view.conditions.may_remove_ids(time)
            {
                let idle = time - last.since;
                ensure!(
                    !view.conditions.expiry.retains_ids,
                    EARLY,
                    "{id} is deleted although the broker has the memory to retain it"
                );
                ensure!(
                    !self.open(view).any(|it| it.session.id == id),
                    EARLY,
                    "{id} expires with an open transaction"
                );
                ensure!(
                    idle >= limit,
                    EARLY,
                    "{id} expires after {idle} of {limit} ms"
                );
                ensure!(
                    !view.is_overdue(last.completed.max(last.since + limit), time),
                    LATE,
                    "{id} expires after {idle} instead of {limit} ms"
                );
                view.reach("transactional ID expiry");
            }
        }
        Ok(())
    }

    fn open<'a>(&'a self, view: &View<'a>) -> impl Iterator<Item = &'a Transaction> {
        open_batches(view).filter_map(|it| self.all.get(it.transaction?))
    }

    pub(super) fn described(
        &self,
        view: &View<'_>,
        request: &Request,
        response: &DescribeTransactionsResponse,
    ) -> Verdict {
        let not_found = kafka_protocol::ResponseError::TransactionalIdNotFound.code();
        for topic in view.reference.live().filter(|it| !it.is_internal()) {
            for (partition, log) in (0..).zip(&topic.logs) {
                let open = log
                    .open_transactions()
                    .filter(|it| it.position <= request.since);
                for transaction in open.filter_map(|it| self.all.get(it.transaction?)) {
                    let Session { id, timeout_ms } = &transaction.session;
                    let mut states = response.transaction_states.iter();
                    let Some(state) = states.find(|it| {
                        it.transactional_id.as_str() == id
                            && [0, not_found].contains(&it.error_code)
                    }) else {
                        continue;
                    };
                    let starts = transaction.began..=transaction.first_append.unwrap_or(i64::MAX);
                    let is_right = state.transaction_state.as_str() == "Ongoing"
                        && timeout_ms
                            .is_none_or(|it| it == i64::from(state.transaction_timeout_ms))
                        && (starts.contains(&state.transaction_start_time_ms)
                            || view.conditions.has_clock_stepped)
                        && state.topics.iter().any(|it| {
                            it.topic.as_str() == topic.name && it.partitions.contains(&partition)
                        });
                    ensure!(
                        is_right,
                        WRONG_RESPONSE,
                        "{transaction:?} is open in {}-{partition}, but is described as {state:?}",
                        topic.name
                    );
                }
            }
        }
        Ok(())
    }

    /// Checks that nothing is left that should have expired.
    pub(super) fn check_deadlines(&self, view: &View<'_>) -> Verdict {
        for transaction in self.open(view) {
            ensure!(
                !transaction
                    .deadline()
                    .is_some_and(|it| view.is_overdue(it, view.now)),
                LATE,
                "a transaction of {} never times out",
                transaction.session.id
            );
        }
        if view.conditions.expiry.retains_ids {
            return Ok(());
        }
        let limit = view
            .conditions
            .expiry
            .transactional_id_ms
            .max(LONGEST_TIMEOUT_MS);
        for (id, last) in self
            .logged
            .iter()
            .filter(|it| it.1.shard == view.shard && !self.two_phase_ids.contains(it.0))
        {
            ensure!(
                !view.is_overdue(last.completed.max(last.since + limit), view.now),
                LATE,
                "{id} has not expired after {} ms",
                view.now - last.since
            );
        }
        Ok(())
    }
}

/// The first batch of each open transaction in each partition.
fn open_batches<'a>(view: &View<'a>) -> impl Iterator<Item = &'a Appended> + use<'a> {
    view.reference
        .live()
        .flat_map(|it| &it.logs)
        .flat_map(Log::open_transactions)
}
