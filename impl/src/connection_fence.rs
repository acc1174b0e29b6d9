//! The connection fence: keeps a delayed TV1 request, or a delayed InitProducerId, from acting on a later transaction (KAFKA-17754).
//!
//! A TV1 request does not name its transaction, but a broker can tell that it was sent after an earlier request in two cases: it
//! follows that request on the same connection, or its connection was accepted later. Every other connection may have a request that
//! the client has long since retried. The fence *retires* those connections, and the broker rejects a request on one with a
//! retriable error. Only a client that still has the connection can repeat the request there, so the retry *renews* the connection.
//!
//! `docs/internals/connection-fence.md` explains each clause. N01 to N14 and N19 are their mutants in the model.

use std::collections::BTreeMap;

use crate::types::{
    ProducerEpoch, ProducerId, ProducerIdAndEpoch, Timestamp, TransactionResult, TransactionalId,
};

/// The most memory for all producers together, and for all transactional IDs together.
const MAX_BYTES: usize = 64 << 20;
/// An estimate for one producer, without its transactional ID.
const ENTRY_BYTES: usize = 200;
/// The most rejected requests that may await their retry on one connection.
const MAX_REJECTED: usize = 256;

/// The position of a connection in the order of acceptance. The default precedes every connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct ConnectionOrder(u64);

/// What the fence knows of one connection. The default is older than every other.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Connection {
    order: ConnectionOrder,
    /// The fingerprint of each rejected request, and the order of a connection that was accepted at that moment.
    rejected: BTreeMap<u64, ConnectionOrder>,
}

/// The TV1 requests that act on a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestKind {
    /// AddPartitionsToTxn or AddOffsetsToTxn.
    AddToTxn,
    /// Produce with a transactional batch.
    Produce,
    /// TxnOffsetCommit.
    TxnOffsetCommit,
    /// EndTxn.
    EndTxn(TransactionResult),
}

/// What the fence needs of a request, whose sender must be authorized for the transactional ID.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    /// Its transactional ID.
    pub transactional_id: &'a TransactionalId,
    /// Its producer ID and epoch.
    pub producer: ProducerIdAndEpoch,
    /// Its API.
    pub kind: RequestKind,
    /// Equal for a request and its retry, and different for any two requests that a client has in flight on one connection.
    pub fingerprint: u64,
}

/// What the broker does with a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub enum Verdict {
    /// Pass it to the state machines.
    Serve,
    /// Respond with a retriable error, and apply nothing.
    Reject,
    /// Close its connection, whose client has left too many rejected requests without a retry.
    Close,
}

/// Retires all connections that were accepted up to some moment, except one. The default retires none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Barrier {
    first_later: ConnectionOrder,
    except: Option<ConnectionOrder>,
}

impl Barrier {
    fn retires(self, connection: ConnectionOrder) -> bool {
        connection < self.first_later && Some(connection) != self.except
    }
}

/// The barriers of one producer epoch. There are two, because a client may use a connection for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Entry {
    epoch: ProducerEpoch,
    coordinator: Barrier,
    offsets: Barrier,
    last_used: Timestamp,
}

/// A producer's last abort, whose barrier stops the writes that it has abandoned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Abort {
    epoch: ProducerEpoch,
    writes: Barrier,
    time: Timestamp,
}

/// The barrier and the time of each transactional ID's last InitProducerId.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Initializations {
    /// Replaces the entries that were dropped for lack of memory.
    common: Barrier,
    by_id: BTreeMap<TransactionalId, (Barrier, Timestamp)>,
    bytes: usize,
}

/// The fence of one leader in one term. It is neither stored nor replicated.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ConnectionFence {
    accepted: u64,
    /// Applies to every producer.
    common: Barrier,
    /// Clients are authorized by transactional ID, so the producer ID alone would let one retire another's connections.
    producers: BTreeMap<(ProducerId, TransactionalId), Entry>,
    /// A marker has no transactional ID.
    aborts: BTreeMap<ProducerId, Abort>,
    bytes: usize,
    /// They have their own limit, so that many short-lived TV2 producers cause no retry of a TV1 request.
    initializations: Initializations,
}

impl ConnectionFence {
    /// Numbers a connection. Call it when the connection opens, and not at its first transactional request, which may be late.
    pub fn accept(&mut self) -> Connection {
        Connection {
            order: self.next_order(),
            rejected: BTreeMap::new(),
        }
    }

    /// Retires every connection so far for every producer.
    pub fn retire_all(&mut self) {
        *self = Self {
            accepted: self.accepted,
            common: self.barrier(None),
            ..Self::default()
        };
    }

    /// Notes a TV1 abort marker from another shard. This node has not seen the EndTxn, so it cannot tell which connection the producer
    /// has kept, and retires them all for its writes (N14).
    pub fn record_remote_abort(&mut self, producer: ProducerIdAndEpoch, now: Timestamp) {
        self.shrink_if_full();
        self.record_abort(producer, self.barrier(None), now);
    }

    /// Decides whether a TV1 request is served and, if so, retires the connections that it supersedes.
    pub fn admit(
        &mut self,
        connection: &mut Connection,
        request: Request<'_>,
        now: Timestamp,
    ) -> Verdict {
        self.shrink_if_full();
        self.decide(connection, request.fingerprint, |fence, order| {
            fence.serve(order, request, now)
        })
    }

    /// Decides whether an InitProducerId is served, under either transaction version. A late copy would look like a new instance, and
    /// abort its own producer's transaction (N19). Its sender must be authorized for the transactional ID.
    pub fn admit_init(
        &mut self,
        connection: &mut Connection,
        id: &TransactionalId,
        fingerprint: u64,
        now: Timestamp,
    ) -> Verdict {
        if self.initializations.bytes > MAX_BYTES {
            self.initializations = Initializations {
                common: self.barrier(None),
                ..Initializations::default()
            };
        }
        self.decide(connection, fingerprint, |fence, order| {
            fence.serve_init(order, id, now)
        })
    }

    /// `serve` records the request and returns true, unless a connection of that order is retired for it.
    fn decide(
        &mut self,
        connection: &mut Connection,
        fingerprint: u64,
        serve: impl Fn(&mut Self, ConnectionOrder) -> bool,
    ) -> Verdict {
        let serve = |fence: &mut Self, order| !fence.common.retires(order) && serve(fence, order);
        if serve(self, connection.order) {
            return Verdict::Serve;
        }
        // Any other request may have been sent behind the rejected one, before its client left the connection (N13).
        if let Some(&order) = connection.rejected.get(&fingerprint) {
            // The retry may be late too. It shows only that the client still had the connection at the rejection.
            connection.order = order;
            connection.rejected.clear();
            if serve(self, order) {
                return Verdict::Serve;
            }
        }
        if connection.rejected.len() == MAX_REJECTED {
            return Verdict::Close;
        }
        connection.rejected.insert(fingerprint, self.next_order());
        Verdict::Reject
    }

    fn shrink_if_full(&mut self) {
        if self.bytes > MAX_BYTES {
            // Evicting a producer would admit its late requests. This costs each one a retry instead.
            self.retire_all();
        }
    }

    fn serve_init(
        &mut self,
        connection: ConnectionOrder,
        id: &TransactionalId,
        now: Timestamp,
    ) -> bool {
        let barrier = self.barrier(Some(connection));
        let known = &mut self.initializations;
        let last = known
            .by_id
            .get(id)
            .map_or(known.common, |(barrier, _)| *barrier);
        if last.retires(connection) {
            return false;
        }
        if known.by_id.insert(id.clone(), (barrier, now)).is_none() {
            known.bytes += size(id);
        }
        true
    }

    fn serve(&mut self, connection: ConnectionOrder, request: Request<'_>, now: Timestamp) -> bool {
        let (producer_id, epoch) = (
            request.producer.producer_id,
            request.producer.producer_epoch,
        );
        let key = (producer_id, request.transactional_id.clone());
        let (entry, abort) = (self.producers.get(&key), self.aborts.get(&producer_id));
        // The epoch fences it, and its sender should receive that error (N10).
        if entry.is_some_and(|it| epoch < it.epoch) || abort.is_some_and(|it| epoch < it.epoch) {
            return true;
        }
        // Flink begins each epoch on a pooled producer's old connection (N09).
        let mut entry = entry
            .filter(|it| it.epoch == epoch)
            .copied()
            .unwrap_or(Entry {
                epoch,
                coordinator: Barrier::default(),
                offsets: Barrier::default(),
                last_used: now,
            });
        let is_abandoned =
            abort.is_some_and(|it| it.epoch == epoch && it.writes.retires(connection));
        let is_retired = match request.kind {
            RequestKind::AddToTxn | RequestKind::EndTxn(_) => entry.coordinator.retires(connection),
            RequestKind::TxnOffsetCommit => is_abandoned || entry.offsets.retires(connection),
            RequestKind::Produce => is_abandoned,
        };
        if is_retired {
            return false;
        }
        let barrier = self.barrier(Some(connection));
        match request.kind {
            // Sequence numbers already make the late copy of a retried batch harmless.
            RequestKind::Produce => return true,
            RequestKind::AddToTxn => {}
            RequestKind::TxnOffsetCommit => entry.offsets = barrier,
            RequestKind::EndTxn(TransactionResult::Commit) => entry.coordinator = barrier,
            RequestKind::EndTxn(TransactionResult::Abort) => {
                entry.coordinator = barrier;
                // The producer may have abandoned a write on any other connection, which leaves no trace here (N05).
                self.record_abort(request.producer, barrier, now);
                // Otherwise every connection of a pool could be retired for offsets.
                entry.offsets = barrier;
            }
        }
        entry.last_used = now;
        if self.producers.insert(key, entry).is_none() {
            self.bytes += size(request.transactional_id);
        }
        true
    }

    fn record_abort(&mut self, producer: ProducerIdAndEpoch, writes: Barrier, time: Timestamp) {
        let epoch = producer.producer_epoch;
        match self.aborts.get(&producer.producer_id) {
            // The late copy of an earlier epoch's marker must not hide the current epoch's abort.
            Some(known) if epoch < known.epoch => return,
            Some(_) => {}
            None => self.bytes += ENTRY_BYTES,
        }
        self.aborts.insert(
            producer.producer_id,
            Abort {
                epoch,
                writes,
                time,
            },
        );
    }

    /// Removes what is older than `max_idle_ms`, which no request's delay may exceed.
    pub fn expire(&mut self, max_idle_ms: i64, now: Timestamp) {
        let is_recent = |time| now.millis_since(time) <= max_idle_ms;
        self.producers.retain(|_, entry| is_recent(entry.last_used));
        self.aborts.retain(|_, abort| is_recent(abort.time));
        self.bytes = self.producers.keys().map(|(_, id)| size(id)).sum();
        self.bytes += self.aborts.len() * ENTRY_BYTES;
        let initializations = &mut self.initializations;
        initializations
            .by_id
            .retain(|_, (_, time)| is_recent(*time));
        initializations.bytes = initializations.by_id.keys().map(size).sum();
    }

    fn next_order(&mut self) -> ConnectionOrder {
        self.accepted += 1;
        ConnectionOrder(self.accepted)
    }

    fn barrier(&self, except: Option<ConnectionOrder>) -> Barrier {
        Barrier {
            first_later: ConnectionOrder(self.accepted + 1),
            except,
        }
    }
}

fn size(id: &TransactionalId) -> usize {
    ENTRY_BYTES + id.as_str().len()
}

/// Lockstep compares the rule with the model's. These test what the model lacks: several producers, and the limits.
#[cfg(test)]
mod tests {
    use super::*;

    fn commit(
        fence: &mut ConnectionFence,
        connection: &mut Connection,
        id: &TransactionalId,
        producer_id: i64,
    ) -> Verdict {
        let request = Request {
            transactional_id: id,
            producer: ProducerIdAndEpoch {
                producer_id: ProducerId::new(producer_id),
                producer_epoch: ProducerEpoch::ZERO,
            },
            kind: RequestKind::EndTxn(TransactionResult::Commit),
            fingerprint: producer_id as u64,
        };
        fence.admit(connection, request, Timestamp::from_millis(0))
    }

    #[test]
    fn a_connection_is_retired_for_one_producer_until_that_expires() {
        let mut fence = ConnectionFence::default();
        let (first, second) = (&mut fence.accept(), &mut fence.accept());
        let [id, other] = ["a", "b"].map(TransactionalId::new);
        assert_eq!(commit(&mut fence, first, &id, 1), Verdict::Serve);
        assert_eq!(commit(&mut fence, second, &other, 1), Verdict::Serve);
        assert_eq!(commit(&mut fence, second, &id, 2), Verdict::Serve);
        fence.expire(10, Timestamp::from_millis(10));
        assert_eq!(commit(&mut fence, second, &id, 1), Verdict::Reject);
        fence.expire(10, Timestamp::from_millis(11));
        assert_eq!((fence.producers.len(), fence.bytes), (0, 0));
    }

    #[test]
    fn a_full_table_shrinks_without_admitting_a_late_request() {
        let mut fence = ConnectionFence::default();
        let late = &mut fence.accept();
        let id = TransactionalId::new(&"x".repeat(32_000));
        let capacity = MAX_BYTES / size(&id);
        for producer_id in 0..2 * capacity as i64 {
            let connection = &mut fence.accept();
            let is_served =
                (0..2).any(|_| commit(&mut fence, connection, &id, producer_id) == Verdict::Serve);
            assert!(is_served, "one retry suffices");
            assert!(fence.producers.len() <= capacity + 1);
        }
        assert_eq!(commit(&mut fence, late, &id, 0), Verdict::Reject);
    }

    #[test]
    fn an_abort_is_kept_for_the_newest_epoch_until_it_expires() {
        let mut fence = ConnectionFence::default();
        let [earlier, newest] = [0, 1].map(|epoch| ProducerIdAndEpoch {
            producer_id: ProducerId::new(1),
            producer_epoch: ProducerEpoch::new(epoch),
        });
        let late = fence.accept();
        let write = |fence: &mut ConnectionFence| {
            let request = Request {
                transactional_id: &TransactionalId::new("a"),
                producer: newest,
                kind: RequestKind::Produce,
                fingerprint: 0,
            };
            fence.admit(&mut late.clone(), request, Timestamp::from_millis(0))
        };
        fence.record_remote_abort(newest, Timestamp::from_millis(0));
        fence.record_remote_abort(earlier, Timestamp::from_millis(5));
        fence.expire(10, Timestamp::from_millis(10));
        assert_eq!(
            (write(&mut fence), fence.bytes),
            (Verdict::Reject, ENTRY_BYTES)
        );
        fence.expire(10, Timestamp::from_millis(11));
        assert_eq!((write(&mut fence), fence.bytes), (Verdict::Serve, 0));
    }

    #[test]
    fn a_full_table_of_transactional_ids_retires_connections_only_for_init_producer_id() {
        let mut fence = ConnectionFence::default();
        let late = &mut fence.accept();
        let now = Timestamp::from_millis(0);
        let id = |number| TransactionalId::new(&format!("{number:32000}"));
        let capacity = MAX_BYTES / size(&id(0));
        for number in 0..capacity + 2 {
            let connection = &mut fence.accept();
            let is_served =
                (0..2).any(|_| fence.admit_init(connection, &id(number), 0, now) == Verdict::Serve);
            assert!(is_served, "one retry suffices");
        }
        assert_eq!(fence.initializations.by_id.len(), 1);
        assert_eq!(fence.admit_init(late, &id(0), 0, now), Verdict::Reject);
        assert_eq!(commit(&mut fence, late, &id(0), 1), Verdict::Serve);
    }

    #[test]
    fn a_connection_is_closed_once_too_many_requests_await_their_retry() {
        let mut fence = ConnectionFence::default();
        let connection = &mut fence.accept();
        fence.retire_all();
        let id = TransactionalId::new("a");
        for producer_id in 0..MAX_REJECTED as i64 {
            assert_eq!(
                commit(&mut fence, connection, &id, producer_id),
                Verdict::Reject
            );
        }
        assert_eq!(
            commit(&mut fence, &mut connection.clone(), &id, 1000),
            Verdict::Close
        );
        assert_eq!(commit(&mut fence, connection, &id, 0), Verdict::Serve);
    }
}
