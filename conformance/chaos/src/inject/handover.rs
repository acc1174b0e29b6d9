//! The faults in which a second instance starts while the first is paused.

use std::time::{Duration, Instant};

use kafka_protocol::messages::ApiKey;

use super::{Fired, REACTION, fired_if};
use crate::error::Result;
use crate::session::Session;
use crate::traffic::{Body, Message};

/// The longest wait for a client to pass fetched records on.
const HANDOFF: Duration = Duration::from_millis(10);
const HINT: &str = "give it its own ports and files with {instance}";

pub(super) fn rebalance(session: &mut Session<'_>, request: Message) -> Result<Fired> {
    while_paused(session, request, |session| {
        let second = session.start_instance()?;
        // KIP-394: the first JoinGroup only fetches a member ID.
        let mut has_joined = false;
        for _ in 0..2 {
            let start = Instant::now();
            let is_late = |it: &Session<'_>| has_joined && start.elapsed() > it.timeouts.idle;
            let request = session.forward_until(
                |_, it| matches!(it.body, Body::Join(_)),
                |it| has_given_up(it, second) || is_late(it),
            )?;
            has_joined |= request.map(Message::forward).is_some();
        }
        fired_if(
            has_joined,
            &format!("a second instance did not join; {HINT}"),
        )
    })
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
        fired_if(
            has_fired,
            &format!("a second instance did not take over; {HINT}"),
        )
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
            return fired_if(
                has_fired,
                &format!("a second instance did not fetch offsets; {HINT}"),
            );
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
    // The other instance could finish the input before this one has shown what it does with its stale records.
    let resumed = Instant::now();
    let rejoin = session.forward_until(
        |_, it| it.instance == instance && it.body == Body::Join(ApiKey::JoinGroup),
        |it| resumed.elapsed() > it.timeouts.idle || !it.instances.is_running(instance),
    )?;
    if let Some(rejoin) = rejoin {
        rejoin.forward();
    }
    Ok(fired)
}
