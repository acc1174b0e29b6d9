//! The connection fence: keeps a delayed TV1 request from acting on a later transaction (KAFKA-17754).
//!
//! A TV1 request does not name its transaction, but a broker can tell that it was sent after an earlier request in two cases: it
//! follows that request on the same connection, or its connection was accepted later. Every other connection may have a request that
//! the client has long since retried. The fence *retires* those connections, and the broker rejects a request on one with a
//! retriable error. Only a client that still has the connection can repeat the request there, so the retry *renews* the connection.
//!
//! `docs/internals/connection-fence.md` explains each clause. N01 to N14 are their mutants in the model.

use std::collections::BTreeMap;

use crate::types::{
    ProducerEpoch, ProducerId, ProducerIdAndEpoch, Timestamp, TransactionResult, TransactionalId,
};

/// The most memory for all producers together.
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

/// The coordinator connection that the producer had when its transaction began.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Beginning {
    Unknown,
    /// The previous transaction ended on this one, and no request has begun the next.
    Presumed(ConnectionOrder),
    On(ConnectionOrder),
}

/// The barriers of one producer epoch. There are three, because a client may use a connection for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Entry {
    epoch: ProducerEpoch,
    coordinator: Barrier,
    offsets: Barrier,
    records: Barrier,
    began: Beginning,
    last_used: Timestamp,
}

impl Entry {
    fn new(epoch: ProducerEpoch, now: Timestamp) -> Self {
        Self {
            epoch,
            coordinator: Barrier::default(),
            offsets: Barrier::default(),
            records: Barrier::default(),
            began: Beginning::Unknown,
            last_used: now,
        }
    }

    fn barrier(&self, kind: RequestKind) -> Barrier {
        match kind {
            RequestKind::AddToTxn | RequestKind::EndTxn(_) => self.coordinator,
            RequestKind::TxnOffsetCommit => self.offsets,
            RequestKind::Produce => self.records,
        }
    }

    /// `barrier` retires every connection but the request's own.
    fn record(&mut self, kind: RequestKind, connection: ConnectionOrder, barrier: Barrier) {
        match kind {
            // After an abort, abandoned batches on another connection could continue this one's sequence numbers (N14).
            RequestKind::Produce => self.records = barrier,
            RequestKind::AddToTxn => match self.began {
                Beginning::Unknown | Beginning::Presumed(_) => {
                    self.began = Beginning::On(connection);
                }
                Beginning::On(_) => {}
            },
            RequestKind::TxnOffsetCommit => self.offsets = barrier,
            RequestKind::EndTxn(result) => {
                // The producer may have abandoned a write with its previous connection (N05). Without that sign, this would
                // delay librdkafka after each abort (N06). A reconnect between transactions, as after an idle period, is none.
                let has_moved = match self.began {
                    Beginning::Unknown => true,
                    Beginning::Presumed(first) | Beginning::On(first) => first != connection,
                };
                if result == TransactionResult::Abort && has_moved {
                    self.offsets = barrier;
                    self.records = barrier;
                }
                self.coordinator = barrier;
                self.began = Beginning::Presumed(connection);
            }
        }
    }
}

/// The fence of one leader in one term. It is neither stored nor replicated.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ConnectionFence {
    accepted: u64,
    /// Applies to every producer.
    common: Barrier,
    /// Clients are authorized by transactional ID, so the producer ID alone would let one retire another's connections.
    producers: BTreeMap<(ProducerId, TransactionalId), Entry>,
    /// The epoch and the time of each producer's last abort marker. A marker has no transactional ID.
    aborts: BTreeMap<ProducerId, (ProducerEpoch, Timestamp)>,
    bytes: usize,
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
        self.common = self.barrier(None);
        self.producers.clear();
        self.aborts.clear();
        self.bytes = 0;
    }

    /// Notes that a partition of this node has received a TV1 abort marker. The EndTxn itself may have gone to another shard.
    #[doc(hidden)]
    pub fn record_abort(&mut self, producer: ProducerIdAndEpoch, now: Timestamp) {
        self.shrink_if_full();
        let abort = (producer.producer_epoch, now);
        let Some(known) = self.aborts.get_mut(&producer.producer_id) else {
            self.aborts.insert(producer.producer_id, abort);
            self.bytes += ENTRY_BYTES;
            return;
        };
        // The late copy of an earlier epoch's marker must not hide the current epoch's abort.
        *known = abort.max(*known);
    }

    /// Decides whether a request is served and, if so, retires the connections that it supersedes.
    pub fn admit(
        &mut self,
        connection: &mut Connection,
        request: Request<'_>,
        now: Timestamp,
    ) -> Verdict {
        self.shrink_if_full();
        if self.serve(connection.order, request, now) {
            return Verdict::Serve;
        }
        // Any other request may have been sent behind the rejected one, before its client left the connection (N13).
        if let Some(&order) = connection.rejected.get(&request.fingerprint) {
            // The retry may be late too. It shows only that the client still had the connection at the rejection.
            connection.order = order;
            connection.rejected.clear();
            if self.serve(order, request, now) {
                return Verdict::Serve;
            }
        }
        if connection.rejected.len() == MAX_REJECTED {
            return Verdict::Close;
        }
        connection
            .rejected
            .insert(request.fingerprint, self.next_order());
        Verdict::Reject
    }

    fn shrink_if_full(&mut self) {
        if self.bytes > MAX_BYTES {
            // Evicting a producer would admit its late requests. This costs each one a retry instead.
            self.retire_all();
        }
    }

    /// Records a request and returns true, unless its connection is retired for it.
    fn serve(&mut self, connection: ConnectionOrder, request: Request<'_>, now: Timestamp) -> bool {
        if self.common.retires(connection) {
            return false;
        }
        let barrier = self.barrier(Some(connection));
        let epoch = request.producer.producer_epoch;
        let key = (
            request.producer.producer_id,
            request.transactional_id.clone(),
        );
        // Without an abort, sequence numbers already make the late copy of a retried batch harmless.
        let may_retire = request.kind != RequestKind::Produce || self.has_aborted(request.producer);
        let entry = match self.producers.get_mut(&key) {
            // The epoch fences it, and its sender should receive that error (N10).
            Some(entry) if epoch < entry.epoch => return true,
            Some(entry) if epoch == entry.epoch => entry,
            Some(_) | None if !may_retire => return true,
            // Flink begins each epoch on a pooled producer's old connection (N09).
            Some(entry) => {
                *entry = Entry::new(epoch, now);
                entry
            }
            None => {
                self.bytes += size(request.transactional_id);
                self.producers.entry(key).or_insert(Entry::new(epoch, now))
            }
        };
        if entry.barrier(request.kind).retires(connection) {
            return false;
        }
        if may_retire {
            entry.record(request.kind, connection, barrier);
        }
        entry.last_used = now;
        true
    }

    fn has_aborted(&self, producer: ProducerIdAndEpoch) -> bool {
        let abort = self.aborts.get(&producer.producer_id);
        abort.is_some_and(|(epoch, _)| *epoch == producer.producer_epoch)
    }

    /// Removes the producers that have been idle for longer than `max_idle_ms`, which no request's delay may exceed.
    pub fn expire(&mut self, max_idle_ms: i64, now: Timestamp) {
        self.producers
            .retain(|_, entry| now.millis_since(entry.last_used) <= max_idle_ms);
        self.aborts
            .retain(|_, (_, time)| now.millis_since(*time) <= max_idle_ms);
        self.bytes = self.producers.keys().map(|(_, id)| size(id)).sum();
        self.bytes += self.aborts.len() * ENTRY_BYTES;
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
        fence.record_abort(newest, Timestamp::from_millis(0));
        fence.record_abort(earlier, Timestamp::from_millis(5));
        fence.expire(10, Timestamp::from_millis(10));
        assert!(fence.has_aborted(newest) && !fence.has_aborted(earlier));
        assert_eq!(fence.bytes, ENTRY_BYTES);
        fence.expire(10, Timestamp::from_millis(11));
        assert_eq!((fence.has_aborted(newest), fence.bytes), (false, 0));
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
