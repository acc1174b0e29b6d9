//! The transaction coordinator. An action is the moment at which its record is replicated.

use super::state::*;
use super::theorems;
use crate::logic::{Action, FALSE, Sort, TRUE, Term, all, ite};
use fencepost_spec::rules::Rules;

pub(super) fn actions(rules: &Rules) -> Vec<Action> {
    vec![
        init_new(),
        init_bump(rules),
        init_keep(),
        add_partition(),
        end_txn(rules),
        fence(rules),
        time_out(rules),
        complete(),
        retry_end_txn(rules),
        expire(),
        allocate_elsewhere(),
    ]
}

fn init_new() -> Action {
    let description = "InitProducerId creates the transactional ID";
    grant(Action::new("init_new", &[I, X], description))
        .require(phase().is(ABSENT))
        .require(is_fresh(X))
        .set(phase(), EMPTY)
        .set(stored(), X)
        .set(prev_pid(), X.pid())
}

fn init_bump(rules: &Rules) -> Action {
    let description = "InitProducerId bumps the epoch or rotates the producer ID";
    grant(Action::new("init_bump", &[I, X], description))
        .require(is_idle())
        .require(succeeds_latest(X, rules.init.init_rotates))
        .set(phase(), EMPTY)
        .set(stored(), X)
        .set(prev_pid(), stored().pid())
}

fn init_keep() -> Action {
    let description = "InitProducerId with keepPreparedTxn takes over the ongoing transaction";
    grant(Action::new("init_keep", &[I, X], description))
        .require(phase().is(ONGOING) & keeps(I))
        .require(succeeds_latest(X, true))
        .set(has_next(), TRUE)
        .set(next(), X)
        .set(kept(X, txn()), TRUE)
}

fn add_partition() -> Action {
    let description = "a partition leader adds its partition to the transaction";
    Action::new("add_partition", &[P, T], description)
        .require(is_idle() | phase().is(ONGOING))
        .require(begun(T) & held(T).is(stored()))
        .set(phase(), ONGOING)
        .set(prev_pid(), stored().pid())
        .set(member(P), TRUE)
        .set(txn(), ite(is_idle(), T, txn()))
        .set(verified(P, stored()), TRUE)
}

/// An empty transaction may commit, as on Kafka's trunk (KAFKA-21181). Kafka 4.4.0 takes a subset of these steps.
fn end_txn(rules: &Rules) -> Action {
    let description = "EndTxn prepares a commit or an abort";
    let ended = ite(is_idle(), T, txn());
    let bumps = usize::from(rules.end_txn.bump_epoch_at_prepare);
    let response = if rules.end_txn.answer_next_identity {
        latest_after_prepare(true)
    } else {
        M
    };
    let action = Action::new("end_txn", &[T, M, X, C], description)
        .require(is_idle() | phase().is(ONGOING))
        .require(begun(T) & held(T).is(latest()))
        .require(C.implies(commit_requested(held(T))))
        .assert(theorems::s5_decision(ended.clone()))
        .set(txn(), ended)
        .set(end_response(T, response, C), TRUE);
    prepare(action, C, bumps, true)
}

fn fence(rules: &Rules) -> Action {
    let description = "InitProducerId aborts the ongoing transaction";
    let action = Action::new("fence", &[M, X], description);
    abort(action, rules, rules.init.fence_bumps_epoch)
}

fn time_out(rules: &Rules) -> Action {
    let description = "the ongoing transaction times out";
    let action = Action::new("time_out", &[M, X], description);
    abort(action, rules, rules.log.timer_bumps_epoch)
}

fn complete() -> Action {
    let description = "the coordinator completes the transaction";
    let has_markers = member(ANY_P).implies(acked(ANY_P) | deleted(ANY_P));
    Action::new("complete", &[], description)
        .require(phase().is(PREPARE))
        .assume("markers", has_markers)
        .set(phase(), COMPLETE)
        .set(commits(), FALSE)
        .set(stored(), latest())
        .set(has_next(), FALSE)
        .set(next(), unused(Sort::IdAndEpoch))
        .set(member(ANY_P), FALSE)
        .set(acked(ANY_P), FALSE)
        .set(txn(), unused(Sort::Txn))
        .set(cached_complete(latest(), prev_pid(), commits()), TRUE)
}

fn retry_end_txn(rules: &Rules) -> Action {
    let description = "a coordinator, possibly deposed, takes an EndTxn for a retry";
    let is_cached = if rules.end_txn.retry_needs_same_verb {
        cached_complete(X, PID, C)
    } else {
        cached_complete(X, PID, C) | cached_complete(X, PID, !C)
    };
    Action::new("retry_end_txn", &[T, X, PID, C], description)
        .require(is_cached)
        .require(begun(T) & is_retry(held(T), X, PID))
        .set(end_response(T, X, C), TRUE)
}

fn expire() -> Action {
    Action::new("expire", &[], "the transactional ID expires")
        .require(is_idle())
        .set(phase(), ABSENT)
        .set(stored(), unused(Sort::IdAndEpoch))
        .set(prev_pid(), unused(Sort::ProducerId))
}

fn allocate_elsewhere() -> Action {
    let description = "a producer ID goes to another producer, or to an append that fails";
    Action::new("allocate_elsewhere", &[PID], description)
        .assume("producer-ids", !taken(PID))
        .set(taken(PID), TRUE)
        .set(foreign(PID), TRUE)
}

/// An abort on the coordinator's own initiative.
fn abort(action: Action, rules: &Rules, bumps: bool) -> Action {
    let bumps = usize::from(bumps) + usize::from(!rules.init.fence_single_bump);
    let action = action.require(phase().is(ONGOING));
    prepare(action, FALSE, bumps, rules.init.fence_rotates)
}

/// The Prepare record. Markers carry `m`. If the client cannot continue with `m`, NextProducerId is `x`.
fn prepare(action: Action, outcome: Term, bumps: usize, rotates: bool) -> Action {
    let marker_epoch = (0..bumps).fold(stored().epoch(), |epoch, _| epoch.plus_one());
    let request = || marker(ANY_P, M, txn(), outcome.clone());
    let decision = || decided(ANY_X, outcome.clone());
    let is_ending = ANY_X.is(stored()) | ANY_X.is(latest());
    let action = action
        .require(same_pid(M, stored()) & M.epoch().is(marker_epoch))
        .require(needs_next(rotates).implies(succeeds_latest(X, rotates)))
        .set(phase(), PREPARE)
        .set(stored(), M)
        .set(prev_pid(), latest().pid())
        .set(has_next(), needs_next(rotates))
        .set(next(), ite(needs_next(rotates), X, next()))
        .set(commits(), outcome.clone())
        .set(decision(), decision() | is_ending)
        .set(request(), request() | member(ANY_P));
    let issued = latest_after_prepare(rotates);
    issue(action, issued, owner(latest()), origin(latest()))
}

/// The transaction was taken over, or its epoch is exhausted.
fn needs_next(rotates: bool) -> Term {
    has_next() | must_rotate(rotates)
}

fn latest_after_prepare(rotates: bool) -> Term {
    ite(needs_next(rotates), X, M)
}

fn must_rotate(rotates: bool) -> Term {
    if rotates {
        EXHAUSTED.at_most(latest().epoch())
    } else {
        FALSE
    }
}

fn succeeds_latest(x: Term, rotates: bool) -> Term {
    ite(
        must_rotate(rotates),
        is_fresh(x.clone()),
        is_bump(latest(), x),
    )
}

fn is_fresh(x: Term) -> Term {
    all([!taken(x.clone().pid()), x.epoch().is(FIRST_EPOCH)])
}

/// InitProducerId returns `x` to instance `i`. A late duplicate does so even if `i` has started.
fn grant(action: Action) -> Action {
    issue(action, X, I, clock().plus_one()).set(init_response(I, X), TRUE)
}

fn issue(action: Action, x: Term, to: Term, since: Term) -> Action {
    action
        .set(taken(x.clone().pid()), TRUE)
        .set(clock(), clock().plus_one())
        .set(issued_at(x.clone()), clock().plus_one())
        .set(owner(x.clone()), to)
        .set(origin(x), since)
}
