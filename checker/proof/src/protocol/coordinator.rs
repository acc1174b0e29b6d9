//! The transaction coordinator. An action is the moment at which its record is replicated.

use super::state::*;
use super::theorems;
use super::version::Version::Tv2;
use crate::logic::{Action, FALSE, Sort, TRUE, Term, all, ite};
use fencepost_spec::rules::ProtocolRules;

pub(super) const FENCE: &str = "InitProducerId aborts the ongoing transaction";
pub(super) const TIME_OUT: &str = "the ongoing transaction times out";

/// Those of both transaction versions.
pub(super) fn actions(rules: &ProtocolRules) -> Vec<Action> {
    vec![
        init_new(),
        init_bump(rules),
        bump_epoch(rules),
        retry_bump(),
        lose_has_last(),
        expire(),
        allocate_elsewhere(),
    ]
}

pub(super) fn tv2_actions(rules: &ProtocolRules) -> Vec<Action> {
    vec![
        init_keep(),
        add_partition("a partition leader adds its partition to the transaction"),
        end_txn(rules),
        fence(rules),
        time_out(rules),
        complete().set(cached_complete(latest(), prev_pid(), commits()), TRUE),
        retry_end_txn(rules),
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

fn init_bump(rules: &ProtocolRules) -> Action {
    let description = "InitProducerId bumps the epoch or rotates the producer ID";
    let action = grant(Action::new("init_bump", &[I, X], description));
    next_epoch(without_last_epoch(action), rules)
}

/// KIP-360. If a transaction is ongoing, `fence` comes first.
fn bump_epoch(rules: &ProtocolRules) -> Action {
    let description = "InitProducerId with a producer's own epoch bumps it, or rotates the ID";
    let is_own = is_known(held(T)) & held(T).epoch().is(stored().epoch());
    // A TV1 abort has used up the epochs, so the retry cannot have the record's.
    let is_used_up = stored().epoch().is(MAX_EPOCH) & is_bump_retry(held(T));
    let action = Action::new("bump_epoch", &[T, X], description)
        .require(begun(T) & (is_own | is_used_up))
        .set(end_response(T, X, FALSE), TRUE);
    let action = issue(action, X, owner(stored()), origin(stored()));
    next_epoch(with_last_epoch(action, held(T).epoch()), rules)
}

/// Kafka resets the state to Empty and overwrites PrevProducerId. Fencepost may keep either.
fn retry_bump() -> Action {
    let description = "InitProducerId with the last epoch returns the current one";
    Action::new("retry_bump", &[T, PID, RESETS], description)
        .require(is_idle() & !stored().epoch().is(MAX_EPOCH))
        .require(begun(T) & is_bump_retry(held(T)))
        .require(PID.is(prev_pid()) | PID.is(stored().pid()))
        .set(phase(), ite(RESETS, EMPTY, phase()))
        .set(prev_pid(), PID)
        .set(end_response(T, stored(), FALSE), TRUE)
}

fn lose_has_last() -> Action {
    let description = "the coordinator forgets the last epoch";
    without_last_epoch(Action::new("lose_has_last", &[], description))
}

pub(super) fn with_last_epoch(action: Action, epoch: Term) -> Action {
    action.set(has_last(), TRUE).set(last_epoch(), epoch)
}

fn without_last_epoch(action: Action) -> Action {
    action.set(has_last(), FALSE).set(last_epoch(), FIRST_EPOCH)
}

/// The Empty record with `x`.
fn next_epoch(action: Action, rules: &ProtocolRules) -> Action {
    action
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

pub(super) fn add_partition(description: &'static str) -> Action {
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
fn end_txn(rules: &ProtocolRules) -> Action {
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
        .assert(theorems::s5_decision(Tv2, ended.clone()))
        .set(txn(), ended)
        .set(end_response(T, response, C), TRUE);
    prepare(action, C, bumps, true)
}

fn fence(rules: &ProtocolRules) -> Action {
    let action = Action::new("fence", &[M, X], FENCE);
    abort(action, rules, rules.init.fence_bumps_epoch)
}

fn time_out(rules: &ProtocolRules) -> Action {
    let action = Action::new("time_out", &[M, X], TIME_OUT);
    abort(action, rules, rules.log.timer_bumps_epoch)
}

pub(super) fn complete() -> Action {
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
}

fn retry_end_txn(rules: &ProtocolRules) -> Action {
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
    without_last_epoch(Action::new("expire", &[], "the transactional ID expires"))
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
fn abort(action: Action, rules: &ProtocolRules, bumps: bool) -> Action {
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
    let action = with_last_epoch(action, latest().epoch())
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

pub(super) fn is_fresh(x: Term) -> Term {
    all([!taken(x.clone().pid()), x.epoch().is(FIRST_EPOCH)])
}

/// InitProducerId returns `x` to instance `i`. A late duplicate does so even if `i` has started.
fn grant(action: Action) -> Action {
    issue(action, X, I, clock().plus_one()).set(init_response(I, X), TRUE)
}

pub(super) fn issue(action: Action, x: Term, to: Term, since: Term) -> Action {
    action
        .set(taken(x.clone().pid()), TRUE)
        .set(clock(), clock().plus_one())
        .set(issued_at(x.clone()), clock().plus_one())
        .set(owner(x.clone()), to)
        .set(origin(x), since)
}
