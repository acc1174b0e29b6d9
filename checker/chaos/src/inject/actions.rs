//! Performs the actions of a schedule. One that does not fit the state of the run is left out.

use std::cell::Cell;
use std::time::{Duration, Instant};

use super::{
    Fired, HOLD_OTHER, await_exit, fired_if, handover, inject_at, is_target, kill, marker,
    note_fault,
};
use crate::error::Result;
use crate::fault::{Fault, Kind, Step};
use crate::schedule::{Action, Schedule};
use crate::session::Session;
use crate::situation::Situation;
use crate::traffic::Message;

pub(crate) fn perform(session: &mut Session<'_>, schedule: &Schedule) -> Result<Fired> {
    let (table, mut cuts, mut faults) = (session.context.input.table, schedule.cuts(), 0);
    session.reserved_waves = usize::MAX;
    if table > 0 {
        session.run_until(has_processed)?;
    }
    for action in &schedule.0 {
        session.progress.reset_timer();
        if action.disturbs() {
            session.run_until(|it| !it.instances.running().is_empty() || it.is_stalled())?;
        }
        let running = session.instances.running();
        match (action, &running[..]) {
            (Action::Input(_, step), _) => {
                let held = session.forward_until(
                    |_, it| it.step() == *step,
                    |it| step.is_none() || has_processed(it),
                )?;
                let end = cuts.next().unwrap_or(0).saturating_add(table);
                while session.upstream.waves_left() > 0 && session.upstream.sent.len() < end {
                    session.send_wave()?;
                    session
                        .trace
                        .reached
                        .extend(held.as_ref().map(|_| Situation::InputInFlight));
                }
                if let Some(request) = held {
                    // The consumer gets time to fetch the new records.
                    session.run_for(Duration::from_millis(100))?;
                    request.forward();
                }
            }
            (Action::Wait, _) => session.run_until(has_processed)?,
            (Action::Join, &[incumbent]) => join(session, incumbent)?,
            (
                &Action::Leave {
                    is_older,
                    is_graceful,
                },
                &[older, newer],
            ) => {
                let instance = if is_older { older } else { newer };
                session.trace.fault(instance, &action.to_string());
                if is_graceful {
                    session.terminate(instance);
                    await_exit(session, instance, Instant::now())?;
                } else {
                    session.kill(instance, "is killed")?;
                }
            }
            (Action::Restart | Action::LoseDir, [first, ..]) => {
                session.trace.fault(*first, &action.to_string());
                running
                    .iter()
                    .try_for_each(|it| session.kill(*it, "is killed"))?;
                if *action == Action::LoseDir {
                    session.lose_dir()?;
                }
            }
            (Action::Fault(fault, skip), _) => {
                faults += usize::from(inject(session, fault, *skip)?)
            }
            (Action::Join | Action::Leave { .. } | Action::Restart | Action::LoseDir, _) => {}
        }
    }
    session
        .trace
        .reached
        .extend((faults > 1).then_some(Situation::SeveralFaults));
    session.reserved_waves = 0;
    session.run_until(|it| it.markers_due.is_none())?;
    session.progress.reset_timer();
    fired_if(
        session.trace.history.events().iter().any(|it| it.is_fault),
        "no action of the schedule disturbed the application",
    )
}

/// Whether the application is done with the input so far, or is not going to be without more.
fn has_processed(session: &Session<'_>) -> bool {
    let timeouts = session.timeouts;
    session.is_ready()
        || session.progress.exits > 1
        || session.progress.since.elapsed() >= timeouts.linger
        || (session.has_fetched() && session.silence() >= timeouts.idle)
}

/// Returns once the new instance consumes. It may get no partition.
fn join(session: &mut Session<'_>, incumbent: usize) -> Result<()> {
    let (instance, start) = (session.start_instance()?, Instant::now());
    session.trace.fault(instance, "join");
    if handover::await_join(session, instance)? {
        // More would use up the records that the schedule means for the new owner.
        handover::keep_busy(session, incumbent, 1)?;
    }
    session.run_until(|it| {
        it.trace.first_fetch.contains_key(&instance)
            || !it.instances.is_running(instance)
            || start.elapsed() > it.timeouts.linger
    })
}

/// Returns whether the fault has fired.
fn inject(session: &mut Session<'_>, fault: &Fault, skip: usize) -> Result<bool> {
    let Some(step) = fault.step else {
        return Ok(false);
    };
    // There are never more than two instances.
    if let [_, newer] = session.instances.running()[..]
        && fault.kind.starts_instance()
    {
        session.kill(newer, "is killed")?;
    }
    let seen = Cell::new(0);
    let is_wanted = |session: &Session<'_>, it: &Message| {
        is_target(session, fault, step, it) && seen.replace(seen.get() + 1) >= skip
    };
    let mut request = session.forward_until(is_wanted, has_processed)?;
    // The input so far may not fill a batch, or may have caused too few requests.
    if request.is_none() && step != Step::InitProducerId && session.upstream.waves_left() > 1 {
        session.send_wave()?;
        request = session.forward_until(is_wanted, has_processed)?;
    }
    let Some(request) = request else {
        return Ok(false);
    };
    note_fault(session, fault, &request);
    let instance = request.instance;
    // A second instance may need more input to take over.
    if fault.kind.starts_instance() {
        session.reserved_waves = session.upstream.waves_left().saturating_sub(1);
    }
    let fired = match fault.kind {
        // Unlike the faults of the same name outside a schedule, these kill once, and do not wait for the marker.
        Kind::Kill if step == Step::Fetch => {
            request.forward();
            session.run_for(Duration::from_millis(fastrand::u64(..100)))?;
            session.kill(instance, "is killed").map(Ok)?
        }
        Kind::Kill => kill(session, request)?,
        Kind::DelayedMarker => {
            let topic = super::batch(&request, fault).map(|it| it.at.0.clone());
            marker::delay(
                session,
                request,
                topic.map(|it| (it, None)),
                session.timeouts.idle * 3,
            )?
        }
        _ => inject_at(session, fault, step, request, HOLD_OTHER)?,
    };
    session.reserved_waves = usize::MAX;
    if fired.is_ok() {
        session.trace.reach_with(fault);
    }
    Ok(fired.is_ok())
}
