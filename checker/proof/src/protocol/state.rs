//! The abstract state of one transactional ID, and the vocabulary of the formulas about it.
//!
//! Other transactional IDs and idempotent producers share only the supply of producer IDs and the consumer group with it.
//! An argument `c` is an outcome: true for commit, false for abort.

use crate::logic::{Kind, Sort, Symbol, Term, all, any, ite};

macro_rules! state {
    ($($(#[$doc:meta])* $kind:ident $name:ident($($argument:ident: $of:ident),*) -> $sort:ident as $symbol:ident;)+) => {
        enum Index { $(#[allow(non_camel_case_types)] $name),+ }

        /// Every symbol, by its index.
        pub(crate) const SYMBOLS: &[&Symbol] = &[$($symbol),+];

        $(
            pub(crate) const $symbol: &Symbol = &Symbol {
                index: Index::$name as u8,
                name: stringify!($name),
                arguments: &[$(Sort::$of),*],
                sort: Sort::$sort,
                kind: Kind::$kind,
            };

            $(#[$doc])*
            pub(crate) fn $name($($argument: Term),*) -> Term {
                Term::read($symbol, vec![$($argument),*])
            }
        )+
    };
}

state! {
    // The last replicated record of the transactional ID in `__transaction_state`.

    /// Its transaction state.
    State phase() -> Phase as PHASE;
    /// The state is PrepareCommit.
    State commits() -> Bool as COMMITS;
    /// ProducerId and ProducerEpoch.
    State stored() -> IdAndEpoch as STORED;
    /// PrevProducerId.
    State prev_pid() -> ProducerId as PREV_PID;
    /// Whether NextProducerId is set.
    State has_next() -> Bool as HAS_NEXT;
    /// NextProducerId and NextProducerEpoch.
    State next() -> IdAndEpoch as NEXT;
    /// Whether the coordinator knows LastProducerEpoch. Kafka 4.4.0 does not log it.
    Lossy has_last() -> Bool as HAS_LAST;
    /// LastProducerEpoch, by which it recognizes the retry of an epoch bump.
    State last_epoch() -> Epoch as LAST_EPOCH;
    /// The partitions of the transaction.
    State member(p: Partition) -> Bool as MEMBER;
    /// The transaction that the record is about, in Ongoing and Prepare.
    State txn() -> Txn as TXN;
    /// The producer ID can no longer be allocated.
    State taken(pid: ProducerId) -> Bool as TAKEN;

    // What a coordinator has sent, or could still send from its cache. A deposed coordinator may keep any past record
    // forever, and a message may arrive any number of times, so retries need no actions, and neither do TV2's failovers.

    /// A successful InitProducerId response.
    Lossy init_response(i: Instance, x: IdAndEpoch) -> Bool as INIT_RESPONSE;
    /// A successful response to EndTxn or to an epoch bump, with the producer ID and epoch for the next transaction. It
    /// acknowledges a commit if `c`.
    Lossy end_response(t: Txn, x: IdAndEpoch, c: Bool) -> Bool as END_RESPONSE;
    /// A successful AddPartitionsToTxn response to the partition's leader. Under TV1, its verification guard is still valid.
    Lossy verified(p: Partition, x: IdAndEpoch) -> Bool as VERIFIED;
    /// A WriteTxnMarkers request for transaction `t`.
    Lossy marker(p: Partition, m: IdAndEpoch, t: Txn, c: Bool) -> Bool as MARKER;
    /// A cached Complete record with this PrevProducerId, from which retries of EndTxn are served.
    Lossy cached_complete(x: IdAndEpoch, prev: ProducerId, c: Bool) -> Bool as CACHED_COMPLETE;
    /// The partition has replicated the marker of the transaction in Prepare.
    Lossy acked(p: Partition) -> Bool as ACKED;

    // Partitions, including `__consumer_offsets`. A failover truncates unreplicated records, which is a loss.

    /// The log has the record, and no replicated marker has ended it.
    Lossy open(r: Record) -> Bool as OPEN;
    /// The record is replicated. Compaction may have removed it since, if it was aborted.
    State durable(r: Record) -> Bool as DURABLE;
    /// The order of the log: an unreplicated marker `m` for `t` follows the open record, and has its producer ID.
    State followed(r: Record, m: IdAndEpoch, t: Txn) -> Bool as FOLLOWED;
    /// A replicated commit marker has ended the record.
    State committed(r: Record) -> Bool as COMMITTED;
    /// A replicated abort marker has ended the record, so the index of aborted transactions covers it.
    State aborted(r: Record) -> Bool as ABORTED;
    /// The log has this marker, not yet replicated.
    Lossy written(p: Partition, m: IdAndEpoch, t: Txn, c: Bool) -> Bool as WRITTEN;
    /// The epoch of the last replicated marker. The leader and its successors reject batches below it.
    State min_epoch(p: Partition, pid: ProducerId) -> Epoch as MIN_EPOCH;
    /// The topic was deleted.
    State deleted(p: Partition) -> Bool as DELETED;
    /// A read_committed consumer passes the record, and delivers it if `c`.
    Lossy consumed(r: Record, c: Bool) -> Bool as CONSUMED;

    // One input partition of a consumer group. A rebalance loses a position only if it takes that partition from the member.

    /// The partition of `__consumer_offsets` that stores its offset.
    Constant offsets() -> Partition as OFFSETS;
    /// The committed offset.
    State group_offset() -> Offset as GROUP_OFFSET;
    /// The instance's application may continue from its own position after a commit, without fetching the offset.
    Constant continues(i: Instance) -> Bool as CONTINUES;
    /// The transaction reads from `o`, and its member has owned the input partition ever since it fetched an offset.
    Lossy position(t: Txn, o: Offset) -> Bool as POSITION;
    /// The transaction has sent an offset commit for the input partition.
    State sends_offset(t: Txn) -> Bool as SENDS_OFFSET;
    /// The offset in the transaction's last offset commit.
    State input_end(t: Txn) -> Offset as INPUT_END;
    /// A member with another transactional ID owns the input partition, and has fetched the offset.
    Lossy other_position() -> Bool as OTHER_POSITION;
    /// Such a member has a pending offset.
    Lossy other_pending() -> Bool as OTHER_PENDING;

    // Producer instances. Any request of a transaction that has begun may arrive at any time, any number of times.

    /// The instance sets keepPreparedTxn (KIP-939).
    Constant keeps(i: Instance) -> Bool as KEEPS;
    /// The instance has received its first producer ID and epoch.
    State started(i: Instance) -> Bool as STARTED;
    /// An instance begins a transaction whenever InitProducerId or EndTxn succeeds.
    State begun(t: Txn) -> Bool as BEGUN;
    /// The transaction is its instance's latest.
    State current(t: Txn) -> Bool as CURRENT;
    /// The instance that runs the transaction.
    State instance(t: Txn) -> Instance as INSTANCE;
    /// The producer ID and epoch in the transaction's requests.
    State held(t: Txn) -> IdAndEpoch as HELD;

    // Applications.

    /// The application has sent the record. Its retries may arrive at any time.
    State sent(r: Record) -> Bool as SENT;
    /// The transaction that sent the record.
    State txn_of(r: Record) -> Txn as TXN_OF;
    /// The partition that the record was sent to.
    State partition_of(r: Record) -> Partition as PARTITION_OF;
    /// The transaction that holds `x` has called commitTransaction or prepareTransaction, and all its sends have succeeded.
    State flushed(x: IdAndEpoch) -> Bool as FLUSHED;
    /// It has sent EndTxn to commit. An EndTxn to abort may arrive regardless.
    State commit_requested(x: IdAndEpoch) -> Bool as COMMIT_REQUESTED;
    /// Its commitTransaction has returned successfully.
    State acknowledged(t: Txn) -> Bool as ACKNOWLEDGED;

    // TV1 only.

    /// The coordinator that leads the transaction log.
    State leader() -> Coordinator as LEADER;
    /// A coordinator's coordinator epoch.
    Constant coordinator_epoch(k: Coordinator) -> Time as COORDINATOR_EPOCH;
    /// The coordinator has sent, or could still send, the transaction's marker to the partition.
    Lossy sent_by(p: Partition, t: Txn, k: Coordinator) -> Bool as SENT_BY;
    /// The partition's log has that marker, not yet replicated.
    Lossy written_by(p: Partition, t: Txn, k: Coordinator) -> Bool as WRITTEN_BY;
    /// The coordinator epoch of the last replicated marker. The leader and its successors reject markers below it.
    State min_coordinator_epoch(p: Partition, pid: ProducerId) -> Time as MIN_COORDINATOR_EPOCH;
    /// The partition belongs to `__consumer_offsets`, so its records have no sequence numbers.
    Constant stores_offsets(p: Partition) -> Bool as STORES_OFFSETS;
    /// An AddPartitionsToTxn or AddOffsetsToTxn of the transaction has succeeded.
    Lossy added(t: Txn) -> Bool as ADDED;
    /// The transaction has sent EndTxn.
    State ending(t: Txn) -> Bool as ENDING;
    /// As `flushed`.
    State txn_flushed(t: Txn) -> Bool as TXN_FLUSHED;
    /// As `commit_requested`.
    State txn_commit_requested(t: Txn) -> Bool as TXN_COMMIT_REQUESTED;
    /// As `decided`.
    History txn_decided(t: Txn, c: Bool) -> Bool as TXN_DECIDED;

    // History.

    /// How many producer IDs and epochs the log has issued.
    History clock() -> Time as CLOCK;
    /// When `x` was issued, counting from 1; 0 if it was not.
    History issued_at(x: IdAndEpoch) -> Time as ISSUED_AT;
    /// The instance that `x` was issued for.
    History owner(x: IdAndEpoch) -> Instance as OWNER;
    /// The time of the InitProducerId from which `x` descends by epoch bumps and rotations.
    History origin(x: IdAndEpoch) -> Time as ORIGIN;
    /// When the instance's first producer ID and epoch were issued. A newer instance has a later time.
    History started_at(i: Instance) -> Time as STARTED_AT;
    /// The producer ID went to another transactional ID or an idempotent producer, or was wasted.
    History foreign(pid: ProducerId) -> Bool as FOREIGN;
    /// A Prepare record gave this outcome to the transaction that holds `x`.
    History decided(x: IdAndEpoch, c: Bool) -> Bool as DECIDED;
    /// InitProducerId issued `x` to take over `t` (KIP-939).
    History kept(x: IdAndEpoch, t: Txn) -> Bool as KEPT;
    /// The holder of `x`, or an instance that took its transaction over, has requested a commit.
    History wanted(x: IdAndEpoch) -> Bool as WANTED;
    /// The offset from which the transaction read the input that its last offset commit covers.
    History input_start(t: Txn) -> Offset as INPUT_START;
    /// The last offset commit from whose end an application continued while it was pending.
    History carried() -> Record as CARRIED;
}

// The parameters of actions.
pub(crate) const I: Term = Term::variable("i", Sort::Instance);
pub(crate) const T: Term = Term::variable("t", Sort::Txn);
pub(crate) const U: Term = Term::variable("u", Sort::Txn);
pub(crate) const P: Term = Term::variable("p", Sort::Partition);
pub(crate) const X: Term = Term::variable("x", Sort::IdAndEpoch);
pub(crate) const M: Term = Term::variable("m", Sort::IdAndEpoch);
pub(crate) const PID: Term = Term::variable("id", Sort::ProducerId);
pub(crate) const E: Term = Term::variable("e", Sort::Epoch);
pub(crate) const R: Term = Term::variable("r", Sort::Record);
pub(crate) const Q: Term = Term::variable("q", Sort::Record);
pub(crate) const O: Term = Term::variable("o", Sort::Offset);
pub(crate) const END: Term = Term::variable("end", Sort::Offset);
pub(crate) const C: Term = Term::variable("commit", Sort::Bool);
pub(crate) const K: Term = Term::variable("k", Sort::Coordinator);
pub(crate) const RESETS: Term = Term::variable("resets", Sort::Bool);

// Universally quantified variables.
pub(crate) const ANY_I: Term = Term::variable("I", Sort::Instance);
pub(crate) const ANY_T: Term = Term::variable("T", Sort::Txn);
pub(crate) const ANY_U: Term = Term::variable("U", Sort::Txn);
pub(crate) const ANY_P: Term = Term::variable("P", Sort::Partition);
pub(crate) const ANY_X: Term = Term::variable("X", Sort::IdAndEpoch);
pub(crate) const ANY_Y: Term = Term::variable("Y", Sort::IdAndEpoch);
pub(crate) const ANY_PID: Term = Term::variable("ID", Sort::ProducerId);
pub(crate) const ANY_R: Term = Term::variable("R", Sort::Record);
pub(crate) const ANY_Q: Term = Term::variable("Q", Sort::Record);
pub(crate) const ANY_O: Term = Term::variable("O", Sort::Offset);
pub(crate) const ANY_C: Term = Term::variable("COMMIT", Sort::Bool);
pub(crate) const ANY_K: Term = Term::variable("K", Sort::Coordinator);

pub(crate) const ABSENT: Term = Term::Literal(Sort::Phase, 0);
pub(crate) const EMPTY: Term = Term::Literal(Sort::Phase, 1);
pub(crate) const ONGOING: Term = Term::Literal(Sort::Phase, 2);
pub(crate) const PREPARE: Term = Term::Literal(Sort::Phase, 3);
pub(crate) const COMPLETE: Term = Term::Literal(Sort::Phase, 4);

pub(crate) const FIRST_EPOCH: Term = Term::Literal(Sort::Epoch, 0);
/// The last epoch that a client may hold.
pub(crate) const EXHAUSTED: Term = Term::Literal(Sort::Epoch, 32766);
pub(crate) const MAX_EPOCH: Term = Term::Literal(Sort::Epoch, 32767);
pub(crate) const NEVER: Term = Term::Literal(Sort::Time, 0);

pub(crate) const fn unused(sort: Sort) -> Term {
    Term::Literal(sort, 0)
}

/// No transaction is in progress, and the transactional ID exists.
pub(crate) fn is_idle() -> Term {
    phase().is(EMPTY) | phase().is(COMPLETE)
}

/// A transaction is in progress.
pub(crate) fn is_active() -> Term {
    phase().is(ONGOING) | phase().is(PREPARE)
}

pub(crate) fn is_committing() -> Term {
    phase().is(PREPARE) & commits()
}

/// The coordinator still owes the partition a marker.
pub(crate) fn awaits_marker(p: Term) -> Term {
    all([is_active(), member(p.clone()), !acked(p)])
}

/// `x` was issued to end the ongoing transaction of an older instance.
pub(crate) fn is_takeover(x: Term) -> Term {
    all([phase().is(ONGOING), has_next(), x.is(next())])
}

/// The producer ID and epoch that the record carries.
pub(crate) fn writer(r: Term) -> Term {
    held(txn_of(r))
}

pub(crate) fn is_open_in(r: Term, p: Term) -> Term {
    open(r.clone()) & partition_of(r).is(p)
}

/// The record is an offset commit that transaction `t` has sent.
pub(crate) fn is_offset_of(r: Term, t: Term) -> Term {
    all([
        sent(r.clone()),
        txn_of(r.clone()).is(t),
        partition_of(r).is(offsets()),
    ])
}

pub(crate) fn is_pending_offset(r: Term) -> Term {
    is_open_in(r, offsets())
}

/// The replication of marker `m` for `t` on partition `p` ends the record.
pub(crate) fn is_ended(r: Term) -> Term {
    followed(r.clone(), M, T) & partition_of(r).is(P)
}

/// A replicated marker has raised the partition's epoch above `x`.
pub(crate) fn is_fenced(p: Term, x: Term) -> Term {
    x.clone().epoch().below(min_epoch(p, x.pid()))
}

/// A replicated marker has raised the partition's coordinator epoch for this producer ID above that of `k`.
pub(crate) fn is_deposed(p: Term, pid: Term, k: Term) -> Term {
    coordinator_epoch(k).below(min_coordinator_epoch(p, pid))
}

/// A transaction that holds `x` can still be decided, as far as the record shows.
pub(crate) fn is_current(x: Term) -> Term {
    (!phase().is(ABSENT) & x.clone().is(latest())) | (phase().is(ONGOING) & x.is(stored()))
}

/// InitProducerId accepts the producer ID of `x`: it is the record's, or the previous one at its last epoch.
pub(crate) fn is_known(x: Term) -> Term {
    let was_rotated = x.clone().pid().is(prev_pid()) & EXHAUSTED.at_most(x.clone().epoch());
    same_pid(x, latest()) | was_rotated
}

/// InitProducerId with `x` counts as the retry of an epoch bump.
pub(crate) fn is_bump_retry(x: Term) -> Term {
    all([has_last(), is_known(x.clone()), x.epoch().is(last_epoch())])
}

/// The producer ID and epoch that the log issued last.
pub(crate) fn latest() -> Term {
    ite(has_next(), next(), stored())
}

pub(crate) fn is_issued(x: Term) -> Term {
    NEVER.below(issued_at(x))
}

pub(crate) fn same_pid(x: Term, y: Term) -> Term {
    x.pid().is(y.pid())
}

/// `new` is `old` with the next epoch.
pub(crate) fn is_bump(old: Term, new: Term) -> Term {
    same_pid(old.clone(), new.clone()) & new.epoch().is(old.epoch().plus_one())
}

/// Whether EndTxn with `sent` counts as a retry at a record with `stored` and PrevProducerId `prev`: Kafka's
/// `retryOnEpochBump` or `retryOnOverflow`.
pub(crate) fn is_retry(sent: Term, stored: Term, prev: Term) -> Term {
    any([
        is_bump(sent.clone(), stored.clone()),
        all([
            sent.clone().pid().is(prev),
            sent.epoch().is(EXHAUSTED),
            stored.epoch().is(FIRST_EPOCH),
        ]),
    ])
}
