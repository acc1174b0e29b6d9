//! Ordering invariants over a trace. Tags link each request to the journal write that stores it.

use std::collections::{HashMap, HashSet};
use std::path::Path;

use super::trace::{Call, Kind, Trace};
use super::workload::tags;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Guarantee {
    /// Survives the process.
    Written,
    /// Survives a power loss.
    Fsynced,
}

/// No write is acknowledged before it has the guarantee. Returns the number of acknowledgements checked.
pub(super) fn acknowledgements(trace: &Trace, guarantee: Guarantee) -> Result<usize, String> {
    // Clients have one request in flight, so the next send on a socket is its response.
    let mut calls: Vec<&Call> = trace.calls().collect();
    calls.sort_by_key(|it| it.entered);
    let mut in_flight = HashMap::new();
    let mut checked = 0;
    for call in calls {
        if call.kind == Kind::Receive
            && let Some(tag) = tags(&call.arguments).last()
        {
            in_flight.insert(&call.path, (tag, call.returned));
        } else if call.kind == Kind::Send
            && let Some((tag, received)) = in_flight.remove(&call.path)
        {
            is_journaled(trace, tag, received, call, guarantee)
                .map_err(|step| format!("{tag} was acknowledged before {step}"))?;
            checked += 1;
        }
    }
    Ok(checked)
}

/// No response reveals data that a power loss could undo. Returns the number of tags checked.
pub(super) fn reads(trace: &Trace) -> Result<usize, String> {
    let mut checked = 0;
    for response in trace.calls().filter(|it| it.kind == Kind::Send) {
        for tag in tags(&response.arguments) {
            is_journaled(trace, tag, 0, response, Guarantee::Fsynced)
                .map_err(|step| format!("{tag} was sent to a client before {step}"))?;
            checked += 1;
        }
    }
    Ok(checked)
}

/// Checks the first journal write of `tag` after line `since`. The error names the step that the response overtook.
fn is_journaled(
    trace: &Trace,
    tag: &str,
    since: usize,
    response: &Call,
    guarantee: Guarantee,
) -> Result<(), String> {
    let earlier = || trace.calls().filter(|it| it.returned < response.entered);
    let write = earlier()
        .filter(|it| it.kind == Kind::Write && has_extension(&it.path, "wal"))
        .find(|it| it.entered > since && it.arguments.contains(tag))
        .ok_or("it was written to the journal")?;
    if guarantee == Guarantee::Written {
        return Ok(());
    }
    let entries = earlier().filter(|it| it.links() && write.path.starts_with(&it.path));
    are_durable(trace, entries.chain([write]), response.entered)
}

/// A checkpoint is published only after its content and all segment files are durable. The rename is itself durable
/// before a journal file is recycled, and before the process exits.
pub(super) fn checkpoints(trace: &Trace) -> Result<(), String> {
    let mut covers_records = false;
    for rename in trace.calls().filter(|it| it.path.ends_with("checkpoint")) {
        let Kind::Rename { from } = &rename.kind else {
            continue;
        };
        let topics = rename.path.with_file_name("topics");
        let earlier = || trace.calls().filter(|it| it.returned < rename.entered);
        let required = earlier().filter(|it| match it.kind {
            Kind::Write => it.path == *from || it.path.starts_with(&topics),
            _ => it.links() && it.path.starts_with(&topics),
        });
        are_durable(trace, required, rename.entered)
            .map_err(|step| format!("a checkpoint was published before {step}"))?;
        covers_records |=
            earlier().any(|it| it.kind == Kind::Write && has_extension(&it.path, "log"));

        let recycled = trace
            .calls()
            .filter(|it| it.entered > rename.returned)
            .find(|it| it.unlinked().is_some_and(|path| has_extension(path, "wal")));
        are_durable(
            trace,
            [rename],
            recycled.map_or(usize::MAX, |it| it.entered),
        )
        .map_err(|step| format!("the broker relied on a checkpoint before {step}"))?;
    }
    match covers_records {
        true => Ok(()),
        false => Err("shutdown wrote no checkpoint of any segment".to_owned()),
    }
}

/// A compacted file replaces the original only after a durable checkpoint references it. Returns the number of swaps.
pub(super) fn swaps(trace: &Trace) -> Result<usize, String> {
    let mut checked = 0;
    for swap in trace.calls().filter(|it| it.links()) {
        let Some(from) = swap.unlinked().filter(|it| has_extension(it, "swap")) else {
            continue;
        };
        let earlier = trace.calls().filter(|it| it.returned < swap.entered);
        let last = earlier
            .filter(|it| it.path == from || it.is_checkpoint())
            .last();
        if !last.is_some_and(|it| it.is_checkpoint() && trace.is_durable(it, swap.entered)) {
            return Err(format!(
                "{} was swapped in before its checkpoint was durable",
                from.display()
            ));
        }
        checked += 1;
    }
    Ok(checked)
}

/// The journal that a killed broker left in the page cache is fsynced before its successor serves any record.
pub(super) fn recovery(killed: &Trace, restarted: &Trace) -> Result<(), String> {
    let serves = |it: &Call| it.kind == Kind::Send && tags(&it.arguments).next().is_some();
    let before_serving = || restarted.calls().take_while(|it| !serves(it));
    let mut files = journal_files(killed).into_iter();
    match files.find(|file| !before_serving().any(|it| it.kind == Kind::Fsync && it.path == *file))
    {
        Some(file) => Err(format!(
            "records were served before {} was fsynced",
            file.display()
        )),
        None => Ok(()),
    }
}

/// The journal files that were written.
pub(super) fn journal_files(trace: &Trace) -> HashSet<&Path> {
    let writes = trace
        .calls()
        .filter(|it| it.kind == Kind::Write && has_extension(&it.path, "wal"));
    writes.map(|it| it.path.as_path()).collect()
}

fn are_durable<'a>(
    trace: &Trace,
    changes: impl IntoIterator<Item = &'a Call>,
    deadline: usize,
) -> Result<(), String> {
    match changes
        .into_iter()
        .find(|it| !trace.is_durable(it, deadline))
    {
        Some(it) if it.links() => Err(format!(
            "the directory entry of {} was fsynced",
            it.path.display()
        )),
        Some(it) => Err(format!("{} was fsynced", it.path.display())),
        None => Ok(()),
    }
}

fn has_extension(path: &Path, extension: &str) -> bool {
    path.extension().is_some_and(|it| it == extension)
}
