//! Transaction version 1, where it differs from version 2.
//!
//! EndTxn bumps no epoch, so an epoch cannot keep a late message out of the next transaction. The verification guard, sequence
//! numbers and the coordinator epoch each stop some. The assumptions `request-order`, `abandoned-writes` and `marker-order` rule
//! out the rest.

use super::coordinator::{FENCE, TIME_OUT, is_fresh, issue, with_last_epoch};
use super::state::*;
use super::version::Version::Tv1;
use super::{coordinator, partition, theorems};
use crate::logic::{Action, FALSE, TRUE, Term, all, ite};
use fencepost_spec::rules::ProtocolRules;

pub(super) fn actions(rules: &ProtocolRules) -> Vec<Action> {
    vec![
        add_partition(),
        end_txn(),
        abort("fence", FENCE, rules.init.fence_bumps_epoch),
        abort("time_out", TIME_OUT, rules.log.timer_bumps_epoch),
        complete(),
        retry_end_txn(),
        elect(),
        request_end(),
        request_commit(),
        append(rules),
        write_marker(rules),
        replicate_marker(),
        reset_coordinator_epoch(),
    ]
}

/// A request of `t` would act on a later transaction with the same producer ID and epoch.
fn is_late(t: Term) -> Term {
    all([
        !current(t.clone()),
        is_active() & !txn().is(t.clone()),
        held(txn()).is(held(t)),
    ])
}

/// A late copy may add its partition to a later transaction, which only costs a marker. It must not begin one.
fn add_partition() -> Action {
    coordinator::add_partition("AddPartitionsToTxn or AddOffsetsToTxn adds a partition")
        .assume("request-order", is_idle().implies(!ending(T)))
        .set(added(T), TRUE)
}

fn end_txn() -> Action {
    let description = "EndTxn prepares a commit or an abort";
    let action = Action::new("end_txn", &[T, C], description)
        .require(phase().is(ONGOING) & is_requested())
        .assume("request-order", !is_late(T))
        .assert(theorems::s5_decision(Tv1, txn()))
        .set(end_response(T, stored(), C), TRUE);
    prepare(action, stored(), C)
}

/// Transaction `t` has sent EndTxn with this outcome, and with the record's producer ID and epoch.
fn is_requested() -> Term {
    all([
        ending(T) & held(T).is(stored()),
        C.implies(txn_commit_requested(T)),
    ])
}

/// The coordinator's own abort follows the broker's `transaction.version`, whatever the client's. At 1 it may leave epoch 32767, which
/// no instance receives. At 2 it then rotates the producer ID. Markers carry `m`, and the record keeps `x` after completion.
fn abort(name: &str, description: &'static str, bumps: bool) -> Action {
    let is_next = if bumps {
        is_bump(stored(), M)
    } else {
        M.is(stored())
    };
    let action = Action::new(name, &[M, X], description)
        .require(phase().is(ONGOING) & is_next)
        .require(X.is(M) | (M.epoch().is(MAX_EPOCH) & is_fresh(X)))
        .set(has_next(), !X.is(M))
        .set(next(), ite(X.is(M), next(), X));
    let action = with_last_epoch(action, stored().epoch());
    let action = issue(action, X, owner(stored()), origin(stored()));
    prepare(action, M, FALSE)
}

fn prepare(action: Action, m: Term, outcome: Term) -> Action {
    let request = || marker(ANY_P, m.clone(), txn(), outcome.clone());
    let sender = || sent_by(ANY_P, txn(), leader());
    action
        .set(phase(), PREPARE)
        .set(stored(), m.clone())
        .set(commits(), outcome.clone())
        .set(txn_decided(txn(), outcome.clone()), TRUE)
        .set(request(), request() | member(ANY_P))
        .set(sender(), sender() | member(ANY_P))
}

/// By `marker-order`, no copy of this coordinator's own markers is left. Those of deposed coordinators are.
fn complete() -> Action {
    let is_record = all([
        ANY_X.is(latest()),
        ANY_PID.is(prev_pid()),
        ANY_C.is(commits()),
    ]);
    coordinator::complete()
        .set(cached_complete(ANY_X, ANY_PID, ANY_C), is_record)
        .set(sent_by(ANY_P, txn(), leader()), FALSE)
}

/// The coordinator cannot tell whether its Complete record is about `t`.
fn retry_end_txn() -> Action {
    let description = "a coordinator takes an EndTxn for a retry";
    Action::new("retry_end_txn", &[T, X, PID, C], description)
        .require(cached_complete(X, PID, C) & X.is(stored()))
        .require(is_requested())
        .assume("current-coordinator", phase().is(COMPLETE))
        .set(end_response(T, X, C), TRUE)
}

fn elect() -> Action {
    let description = "a coordinator with a higher coordinator epoch loads the log";
    let request = || marker(ANY_P, stored(), txn(), commits());
    let resends = || phase().is(PREPARE) & member(ANY_P);
    let sender = || sent_by(ANY_P, txn(), K);
    Action::new("elect", &[K], description)
        .require(coordinator_epoch(leader()).below(coordinator_epoch(K)))
        .set(leader(), K)
        .set(acked(ANY_P), FALSE)
        .set(request(), request() | resends())
        .set(sender(), sender() | resends())
}

/// librdkafka's abort does not wait for AddPartitionsToTxn, so the transaction may have no partition yet.
fn request_end() -> Action {
    Action::new("request_end", &[T], "a producer sends EndTxn")
        .require(begun(T))
        .set(ending(T), TRUE)
}

fn request_commit() -> Action {
    Action::new("request_commit", &[T], "that EndTxn is for a commit")
        .require(ending(T) & txn_flushed(T))
        .set(txn_commit_requested(T), TRUE)
}

/// The transaction of `q` is no longer open to the leader once a marker follows it, even if that is not replicated.
fn append(rules: &ProtocolRules) -> Action {
    let (t, p) = (|| txn_of(R), || partition_of(R));
    let is_copy = open(R) | durable(R);
    let is_offset_copy = stores_offsets(p()) & acknowledged(t());
    partition::append(rules, !followed(Q, ANY_X, ANY_T))
        .assume("registration", added(t()))
        .assume("sequences", is_copy.implies(stores_offsets(p())))
        .assume("request-order", is_offset_copy.implies(!is_late(t())))
        .assume("abandoned-writes", is_late(t()).implies(acknowledged(t())))
}

/// The verification guard: the marker voids every verification of its producer ID that is under way. No new one succeeds, because
/// the coordinator has left Ongoing.
fn write_marker(rules: &ProtocolRules) -> Action {
    let is_voided = if rules.produce.compare_guard {
        same_pid(ANY_X, M)
    } else {
        FALSE
    };
    let is_accepted = if rules.produce.check_coordinator_epoch {
        !is_deposed(P, M.pid(), K)
    } else {
        TRUE
    };
    partition::write_marker(&[P, M, T, C, K], false)
        .require(sent_by(P, T, K) & is_accepted)
        .set(written_by(P, T, K), TRUE)
        .set(verified(P, ANY_X), verified(P, ANY_X) & !is_voided)
}

fn replicate_marker() -> Action {
    let lowest = || min_coordinator_epoch(P, M.pid());
    let own = || coordinator_epoch(K);
    let is_awaited = all([phase().is(PREPARE), txn().is(T), leader().is(K)]);
    partition::replicate_marker(&[P, M, T, C, K, R], is_awaited)
        .require(written_by(P, T, K))
        .set(lowest(), ite(lowest().below(own()), own(), lowest()))
}

fn reset_coordinator_epoch() -> Action {
    let description = "expiry, compaction or recovery changes a partition's coordinator epoch";
    let is_rejected = all([
        sent_by(P, ANY_T, ANY_K) & !deleted(P),
        held(ANY_T).pid().is(PID) & is_deposed(P, PID, ANY_K),
    ]);
    let stays_rejected = coordinator_epoch(ANY_K).below(coordinator_epoch(K));
    Action::new("reset_coordinator_epoch", &[P, PID, K], description)
        .assume("producer-state", is_rejected.implies(stays_rejected))
        .set(min_coordinator_epoch(P, PID), coordinator_epoch(K))
}
