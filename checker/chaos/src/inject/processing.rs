//! Kills the application while it processes records.
//!
//! No request marks the moment between two writes to a database, so the fault tries many moments: shortly after the records
//! arrive, and after a random number of changes to the files under `{dir}`.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use fastrand::Rng;

use crate::error::Result;
use crate::files;
use crate::session::Session;
use crate::traffic::Message;

pub(super) const KILLS: usize = 16;
/// The longest wait for another change after the first.
const BURST: Duration = Duration::from_millis(50);

#[derive(Clone, Copy)]
enum Moment {
    After(Duration),
    AtChange(u32),
}

pub(super) fn kill_repeatedly(session: &mut Session<'_>, first: Message) -> Result<()> {
    let (context, state) = (session.context, session.instances.state());
    let mut rng = Rng::with_seed(context.experiment.seed);
    let mut has_files = !files::snapshot(&state).is_empty();
    let (mut delivery, mut kills) = (Some(first), 0);
    session.reserved_waves = 0;
    while let Some(records) = delivery {
        kills += 1;
        // Both are uniform on a logarithmic scale, because the duration of a write is unknown.
        let moment = match has_files && kills % 4 != 0 {
            true => Moment::AtChange(12_f64.powf(rng.f64()) as u32),
            false => Moment::After(Duration::from_millis(1).mul_f64(400_f64.powf(rng.f64()))),
        };
        has_files &= kill_at(session, records, moment, &state)?;
        session.send_wave()?;
        delivery = session.forward_until(
            |_, it| it.delivers(&context.experiment.inputs),
            |it| kills == KILLS || it.is_stalled() || it.is_settled(context.profile.pace),
        )?;
    }
    Ok(())
}

/// Returns false if it waited for a change in vain.
fn kill_at(
    session: &mut Session<'_>,
    records: Message,
    moment: Moment,
    state: &Path,
) -> Result<bool> {
    let (instance, limit) = (records.instance, session.timeouts.idle);
    let (group, is_cancelled) = (session.instances.group(instance), AtomicBool::new(false));
    // A thread of its own reacts within microseconds, while this one keeps the application's requests flowing.
    let is_on_time = thread::scope(|scope| {
        let trigger = scope.spawn(|| {
            let is_on_time = deliver_and_wait(records, moment, state, limit);
            group
                .filter(|_| !is_cancelled.load(Ordering::SeqCst))
                .inspect(|it| it.stop());
            is_on_time
        });
        let result =
            session.run_until(|it| trigger.is_finished() || !it.instances.is_running(instance));
        is_cancelled.store(true, Ordering::SeqCst);
        result.map(|()| trigger.join().unwrap_or(false))
    })?;
    if session.instances.is_running(instance) {
        session.kill(instance, "is killed")?;
    }
    Ok(is_on_time)
}

fn deliver_and_wait(records: Message, moment: Moment, state: &Path, limit: Duration) -> bool {
    let mut files = files::snapshot(state);
    records.forward();
    let wanted = match moment {
        Moment::After(delay) => {
            thread::sleep(delay);
            return true;
        }
        Moment::AtChange(number) => number,
    };
    let (mut changes, mut deadline) = (0, Instant::now() + limit);
    while changes < wanted && Instant::now() < deadline {
        thread::sleep(Duration::from_micros(20));
        let now = files::snapshot(state);
        if now != files {
            (files, changes, deadline) = (now, changes + 1, Instant::now() + BURST);
        }
    }
    changes > 0
}
