//! The fault in which a commit succeeds while one of its partitions has no marker, as when that partition's leader is slow.

use std::time::{Duration, Instant};

use super::{Fired, fired_if, once_applied};
use crate::error::Result;
use crate::fault::Step;
use crate::history::Fact;
use crate::session::Session;
use crate::traffic::Message;

/// Long enough for the application to act on its commit, and far below any client's default timeout.
pub(super) const DELAY: Duration = Duration::from_secs(2);

/// Delays the marker of the topic, or of one partition of it, that `write` adds to. Without a topic, that is the one with the
/// group's offsets. Returns once the transaction has committed; the session releases the marker later.
pub(super) fn delay(
    session: &mut Session<'_>,
    write: Message,
    target: Option<(String, Option<i32>)>,
    delay: Duration,
) -> Result<Fired> {
    let (topic, partition) = target.unwrap_or(("__consumer_offsets".to_owned(), None));
    // An earlier marker would block the commit.
    session.run_until(|it| it.markers_due.is_none())?;
    session.cluster.control.delay_markers(&topic, partition)?;
    let instance = write.instance;
    session.trace.history.add(instance, Fact::MarkerDelayed);
    write.forward();
    let fired = commit_without_marker(session, instance)?;
    let delay = if fired.is_ok() { delay } else { Duration::ZERO };
    session.markers_due = Some(Instant::now() + delay);
    Ok(fired)
}

fn commit_without_marker(session: &mut Session<'_>, instance: usize) -> Result<Fired> {
    // The application's other producers may end their transactions first.
    while let Some(end) = session.forward_until(
        |_, it| it.step() == Some(Step::EndTxn),
        |it| it.is_stalled() || !it.instances.is_running(instance),
    )? {
        let is_abort = end.is_abort();
        let applied = once_applied(session, end, |_, response| {
            response.forward();
            Ok(Ok(()))
        })?;
        if session.cluster.control.delayed_markers()? == 0 {
            continue;
        }
        if is_abort || applied.is_err() {
            break;
        }
        return Ok(Ok(()));
    }
    fired_if(false, "the transaction did not commit")
}
