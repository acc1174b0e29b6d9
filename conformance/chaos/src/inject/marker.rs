//! The fault in which a commit succeeds while one of its partitions has no marker, as when that partition's leader is slow.

use std::time::Duration;

use fencepost_broker::node::FaultCommand;
use fencepost_conformance::recording::PartitionId;

use super::{Fired, fired_if, once_applied};
use crate::error::Result;
use crate::fault::Step;
use crate::session::Session;
use crate::traffic::Message;

/// Long enough for the application to act on its commit, and far below any client's default timeout.
const DELAY: Duration = Duration::from_secs(2);

/// Delays the marker of the partition that `write` adds to. Without a partition, that is the one with the group's offsets.
pub(super) fn delay(
    session: &mut Session<'_>,
    write: Message,
    partition: Option<PartitionId>,
) -> Result<Fired> {
    let (topic, partition) = match &partition {
        Some((topic, partition)) => (topic.as_str(), Some(*partition)),
        None => ("__consumer_offsets", None),
    };
    session.cluster.control.delay_markers(topic, partition)?;
    let instance = write.instance;
    write.forward();
    let fired = commit_without_marker(session, instance)?;
    session.cluster.control.operate(FaultCommand::LetGo)?;
    if fired.is_ok() {
        session
            .trace
            .note(instance, format!("its delayed marker reaches {topic}"));
    }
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
        // Input usually waits for committed offsets. The next transaction should meet the undecided one.
        if session.upstream.waves_left() > session.reserved_waves {
            session.send_wave()?;
        }
        return session.run_for(DELAY).map(Ok);
    }
    fired_if(false, "the transaction did not commit")
}
