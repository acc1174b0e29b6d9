//! The abstract state of one transactional ID, and the vocabulary of the formulas about it.
//!
//! Other transactional IDs and idempotent producers share only the supply of producer IDs with it.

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
    /// ProducerId and ProducerEpoch.
    State stored() -> IdAndEpoch as STORED;
    /// PrevProducerId.
    State prev_pid() -> ProducerId as PREV_PID;
    /// Whether NextProducerId is set.
    State has_next() -> Bool as HAS_NEXT;
    /// NextProducerId and NextProducerEpoch.
    State next() -> IdAndEpoch as NEXT;
    /// The partitions of the transaction.
    State member(p: Partition) -> Bool as MEMBER;
    /// The transaction that the record is about, in Ongoing and Prepare.
    State txn() -> Txn as TXN;
    /// The producer ID can no longer be allocated.
    State taken(pid: ProducerId) -> Bool as TAKEN;

    // What a coordinator has sent, or could still send from its cache. A deposed coordinator may keep any past record
    // forever, and a message may arrive any number of times, so retries and failovers need no actions.

    /// A successful InitProducerId response.
    Lossy init_response(i: Instance, x: IdAndEpoch) -> Bool as INIT_RESPONSE;
    /// A successful EndTxn response, with the producer ID and epoch for the next transaction.
    Lossy end_response(t: Txn, x: IdAndEpoch) -> Bool as END_RESPONSE;
    /// A successful AddPartitionsToTxn response to the partition's leader.
    Lossy verified(p: Partition, x: IdAndEpoch) -> Bool as VERIFIED;
    /// A WriteTxnMarkers request for transaction `t`.
    Lossy marker(p: Partition, m: IdAndEpoch, t: Txn) -> Bool as MARKER;
    /// A cached Complete record with this PrevProducerId, from which retries of EndTxn are served.
    Lossy cached_complete(x: IdAndEpoch, prev: ProducerId) -> Bool as CACHED_COMPLETE;
    /// The partition has replicated the marker of the transaction in Prepare.
    Lossy acked(p: Partition) -> Bool as ACKED;

    // Partitions, including `__consumer_offsets`. A failover truncates unreplicated records, which is a loss.

    /// The log has a record of `t` that no replicated marker follows.
    Lossy open(p: Partition, t: Txn) -> Bool as OPEN;
    /// The log has this marker, not yet replicated.
    Lossy written(p: Partition, m: IdAndEpoch, t: Txn) -> Bool as WRITTEN;
    /// The epoch of the last replicated marker. The leader and its successors reject batches below it.
    State min_epoch(p: Partition, pid: ProducerId) -> Epoch as MIN_EPOCH;
    /// The topic was deleted.
    State deleted(p: Partition) -> Bool as DELETED;

    // Producer instances. Any request of a transaction that has begun may arrive at any time, any number of times.

    /// The instance sets keepPreparedTxn (KIP-939).
    Constant keeps(i: Instance) -> Bool as KEEPS;
    /// The instance has received its first producer ID and epoch.
    State started(i: Instance) -> Bool as STARTED;
    /// An instance begins a transaction whenever it receives a producer ID and epoch.
    State begun(t: Txn) -> Bool as BEGUN;
    /// The transaction is its instance's latest.
    State current(t: Txn) -> Bool as CURRENT;
    /// The instance that runs the transaction.
    State instance(t: Txn) -> Instance as INSTANCE;
    /// The producer ID and epoch in the transaction's requests.
    State held(t: Txn) -> IdAndEpoch as HELD;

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

// Universally quantified variables.
pub(crate) const ANY_I: Term = Term::variable("I", Sort::Instance);
pub(crate) const ANY_T: Term = Term::variable("T", Sort::Txn);
pub(crate) const ANY_U: Term = Term::variable("U", Sort::Txn);
pub(crate) const ANY_P: Term = Term::variable("P", Sort::Partition);
pub(crate) const ANY_X: Term = Term::variable("X", Sort::IdAndEpoch);
pub(crate) const ANY_Y: Term = Term::variable("Y", Sort::IdAndEpoch);
pub(crate) const ANY_PID: Term = Term::variable("ID", Sort::ProducerId);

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
