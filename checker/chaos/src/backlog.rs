//! Whether the effects that a sink lacks after a crash may still be waiting in its own storage, behind a lease or a lock.

use crate::context::Context;
use crate::error::Result;
use crate::fault::Step;
use crate::inject;
use crate::session::Session;
use crate::upstream::Prelude;

/// A worker may have leased everything that one crash finds in its queue.
const CRASHES: usize = 2;

/// Describes the evidence for such a delay, from a run of its own. Without any, a committed record that has no effect is lost.
pub(crate) fn evidence(context: Context<'_>) -> Result<Option<&'static str>> {
    let mut session = Session::new(context, inject::waves(context, None), Prelude::Nothing)?;
    session.reserved_waves = 1;
    for _ in 0..CRASHES {
        if works_without_input(&mut session)? {
            return Ok(Some(
                "after a crash, the application finishes committed records from its own storage",
            ));
        }
    }
    Ok(ignores_input(&mut session)?
        .then_some("after a crash, the application consumes more input without any effect"))
}

/// Kills the application at a commit, and restarts it with its Fetch responses withheld.
fn works_without_input(session: &mut Session<'_>) -> Result<bool> {
    session.instances.stop_at_commit(true)?;
    let commit = session.forward_until(
        |_, it| it.step() == Some(Step::OffsetCommit),
        |it| it.is_stalled() || it.is_ready() && it.upstream.waves_left() <= it.reserved_waves,
    )?;
    let Some(commit) = commit else {
        session.instances.stop_at_commit(false)?;
        return Ok(false);
    };
    // The process stays stopped until it is dead. Otherwise a worker could lease the new records while the broker applies the commit.
    // If the broker rejects the commit, `outcome` kills the process.
    let _ = inject::kill(session, commit)?;
    let crashed = session.outcome()?;
    session.instances.stop_at_commit(false)?;
    let successor = session.instances.newest() + 1;
    session.restart("is killed")?;
    // On a busy machine, starting the application can take longer than the time that it then gets to work.
    let has_had_time = |it: &Session<'_>| match it.trace.first_fetch.get(&successor) {
        Some(first_fetch) => first_fetch.elapsed() > it.timeouts.linger,
        None => it.is_stalled(),
    };
    let (inputs, mut withheld) = (&session.context.experiment.inputs, Vec::new());
    while let Some(response) = session.forward_until(|_, it| it.delivers(inputs), has_had_time)? {
        withheld.push(response);
    }
    let restarted = session.outcome()?;
    session.restart("is killed")?;
    Ok(crashed.failure().is_none() && !restarted.difference(&crashed).is_empty())
}

/// Kills the application, restarts it, and sends the last wave of the input.
fn ignores_input(session: &mut Session<'_>) -> Result<bool> {
    let (has_input, linger) = (session.upstream.waves_left() > 0, session.timeouts.linger);
    let crashed = session.outcome()?;
    session.restart("is killed")?;
    session.reserved_waves = 0;
    session.run_until(|it| it.is_settled(linger) || it.is_stalled())?;
    Ok(has_input && session.outcome()?.difference(&crashed).is_empty())
}
