//! The faults in which a second instance starts while the first is paused.

use std::time::{Duration, Instant};

use kafka_protocol::messages::ApiKey;

use super::{Fired, REACTION, fired_if};
use crate::error::Result;
use crate::session::Session;
use crate::situation::Situation;
use crate::traffic::{Body, Message};

/// The longest wait for a client to pass fetched records on.
const HANDOFF: Duration = Duration::from_millis(10);
/// Longer than the default `heartbeat.interval.ms`.
const HEARTBEAT: Duration = Duration::from_secs(4);
/// The longest wait for a consumer to fetch new records, and then for the application to start on them.
const FETCH: Duration = Duration::from_millis(600);
const START: Duration = Duration::from_millis(30);
/// A cooperative rebalance revokes partitions at the second request of a member, and assigns them at the third.
pub(super) const GROUP_REQUESTS: usize = 3;

pub(super) fn rebalance(session: &mut Session<'_>, request: Message) -> Result<Fired> {
    let first = request.instance;
    let fired = while_paused(session, request, |session| {
        let second = session.start_instance()?;
        fired_if(
            await_join(session, second)?,
            &obstacle(session, second, "join"),
        )
    })?;
    keep_busy(session, first, GROUP_REQUESTS)?;
    Ok(fired)
}

pub(super) fn await_join(session: &mut Session<'_>, instance: usize) -> Result<bool> {
    // KIP-394: the first JoinGroup only fetches a member ID.
    let mut has_joined = false;
    for _ in 0..2 {
        let start = Instant::now();
        let is_late = |it: &Session<'_>| has_joined && start.elapsed() > it.timeouts.idle;
        let request = session.forward_until(
            |_, it| it.instance == instance && matches!(it.body, Body::Join(_)),
            |it| has_given_up(it, instance) || is_late(it),
        )?;
        has_joined |= request.map(Message::forward).is_some();
    }
    Ok(has_joined)
}

/// Imitates a steady input with few records: some arrive just before each response that can revoke the instance's partitions.
pub(super) fn keep_busy(session: &mut Session<'_>, instance: usize, requests: usize) -> Result<()> {
    use ApiKey::{ConsumerGroupHeartbeat, Heartbeat, SyncGroup};
    let (context, reserved) = (session.context, session.reserved_waves);
    session.reserved_waves = usize::MAX;
    let may_revoke = |it: &Message| {
        matches!(
            it.frame.api(),
            Some(Heartbeat | SyncGroup | ConsumerGroupHeartbeat)
        )
    };
    for index in 0..requests {
        let limit = if index == 0 { HEARTBEAT } else { REACTION };
        let Some(request) = session.next_of(instance, limit, may_revoke)? else {
            break;
        };
        let count = (context.input.partitions as usize + 1) * context.experiment.inputs.len();
        if session.upstream.split(count) {
            session.send_wave()?;
            let inputs = &context.experiment.inputs;
            if let Some(records) = session.next_of(instance, FETCH, |it| it.delivers(inputs))? {
                records.forward();
                session.run_for(START)?;
                session.trace.reached.insert(Situation::BusyRebalance);
            }
        }
        request.forward();
    }
    session.reserved_waves = reserved;
    Ok(())
}

/// The other instance could finish the input before this one has shown what it does with its stale records.
pub(super) fn await_rejoin(session: &mut Session<'_>, instance: usize) -> Result<()> {
    let is_join = |it: &Message| it.body == Body::Join(ApiKey::JoinGroup);
    let rejoin = session.next_of(instance, session.timeouts.idle, is_join)?;
    rejoin.into_iter().for_each(Message::forward);
    Ok(())
}

fn obstacle(session: &Session<'_>, second: usize, action: &str) -> String {
    let limit = session.timeouts.stall.as_secs();
    match session.instances.is_running(second) {
        true => format!(
            "a second instance did not {action} within {limit} s; if it is only slow, raise --stall-timeout"
        ),
        false => format!(
            "a second instance exited before it could {action}; give it its own ports and files with {{instance}}"
        ),
    }
}

/// The first instance's transaction stays open unless it blocks the second, because an abort would fence the zombie.
pub(super) fn take_over(session: &mut Session<'_>, request: Message) -> Result<Fired> {
    let first = request.instance;
    while_paused(session, request, |session| {
        let (second, before) = replace(session)?;
        let is_over =
            |it: &Session<'_>| has_taken_over(it, second, before) || has_given_up(it, second);
        let start = Instant::now();
        session.run_until(|it| {
            let is_blocked =
                it.trace.conduct.has_pending_offsets() && !it.trace.busy.contains(&second);
            let is_due = is_blocked || start.elapsed() > it.timeouts.idle * 2;
            is_over(it) || (is_due && start.elapsed() >= it.timeouts.orphan)
        })?;
        if !is_over(session) {
            session.abort_transactions(|it| it == first)?;
            session.progress.reset_timer();
            session.run_until(is_over)?;
        }
        let has_fired = has_taken_over(session, second, before);
        fired_if(has_fired, &obstacle(session, second, "take over"))
    })
}

/// The first instance's offsets are in its transaction, and commit only after the second has looked for its starting point.
pub(super) fn with_pending_offsets(session: &mut Session<'_>, commit: Message) -> Result<Fired> {
    while_paused(session, commit, |session| {
        let (second, before) = replace(session)?;
        let is_over =
            |it: &Session<'_>| has_taken_over(it, second, before) || has_given_up(it, second);
        let Some(request) = session.forward_until(|_, it| it.is_offset_fetch(), is_over)? else {
            let has_fired = has_taken_over(session, second, before);
            return fired_if(has_fired, &obstacle(session, second, "fetch offsets"));
        };
        request.forward();
        // It may fetch them in several requests, or restore state first.
        let start = Instant::now();
        session.run_until(|it| is_over(it) || start.elapsed() > REACTION)?;
        Ok(Ok(()))
    })
}

/// Removes the paused instance from its group, and starts another. Also returns the sum of the committed offsets.
fn replace(session: &mut Session<'_>) -> Result<(usize, i64)> {
    session.cluster.control.expire_sessions()?;
    Ok((session.start_instance()?, session.progress.committed))
}

fn has_taken_over(session: &Session<'_>, second: usize, committed_before: i64) -> bool {
    let mut ends = session.upstream.ends.iter();
    let has_fetched = session.trace.busy.contains(&second)
        && ends.all(|it| session.progress.is_at(&[second], it));
    session.progress.committed > committed_before
        || (session.tracked().is_none()
            && has_fetched
            && session.silence() >= session.context.profile.pace)
}

fn has_given_up(session: &Session<'_>, second: usize) -> bool {
    session.is_stalled() || !session.instances.is_running(second)
}

/// Pauses an instance as if it had not yet sent this request, or just after it has received these records.
fn while_paused(
    session: &mut Session<'_>,
    frame: Message,
    meanwhile: impl FnOnce(&mut Session<'_>) -> Result<Fired>,
) -> Result<Fired> {
    let (instance, start) = (frame.instance, Instant::now());
    let request = if matches!(frame.body, Body::Delivery(_)) {
        // A client discards a response that arrives after its partitions are lost. Its next request shows that it has taken this one.
        frame.forward();
        session.forward_until(
            |_, it| matches!(it.body, Body::Request(_)),
            |_| start.elapsed() > HANDOFF,
        )?
    } else {
        Some(frame)
    };
    session.instances.pause(instance)?;
    let fired = meanwhile(session)?;
    session.trace.note(instance, "resumes");
    request.into_iter().for_each(Message::forward);
    session.instances.resume(instance)?;
    Ok(fired)
}
