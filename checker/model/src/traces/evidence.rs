//! The steps that a reader needs in order to believe a counterexample, however far they are from its last step.

use super::execution::{Execution, Step};
use fencepost_spec::extended::Id;

/// The steps that need a known defect, those that an earlier fault has left behind, and the writes that follow their own marker.
pub(super) fn defective_steps(run: &Execution) -> impl Iterator<Item = usize> {
    let is_defective = |at: &usize| {
        let Step {
            line, needs_defect, ..
        } = &run.steps[*at];
        *needs_defect
            || line.verb == "resume"
            || line.field("at") == Some("deposed")
            || marker_before(run, *at).is_some()
    };
    (0..run.steps.len()).filter(is_defective)
}

/// The step in which a replica that step `at` elects rejoined the ISR. Without it, an offline replica would seem to be elected.
pub(super) fn rejoin_before(run: &Execution, at: usize) -> Option<usize> {
    let election = Some(&run.steps[at].line).filter(|it| it.verb == "elect")?;
    let mut earlier = run.steps[..at].iter();
    earlier.rposition(|it| it.line.verb == "join_isr" && it.line.actor == election.actor)
}

/// The earlier step that handled the request which step `at` handles again, on any broker.
pub(super) fn first_attempt(run: &Execution, at: usize) -> Option<usize> {
    let request = |at: usize| {
        let line = &run.steps[at].line;
        Some((&line.verb, line.field("from")?, line.field("number")?))
    };
    let retry = request(at)?;
    (0..at).find(|it| request(*it) == Some(retry))
}

/// The EndTxn behind the outcome that step `at` reports to an application.
pub(super) fn end_txn_before(run: &Execution, at: usize) -> Option<usize> {
    let mut changes = run.steps[at].changes.iter();
    let outcome = changes.find(|it| it.after.as_deref() == Some("CommitTold"))?;
    let transaction = outcome.field.strip_prefix("transaction ")?;
    let mut steps = run.steps[..=at].iter();
    steps.rposition(|it| it.line.verb == "end_txn" && it.line.field("txn") == Some(transaction))
}

/// The marker that ended the transaction of the record which step `at` appends too late.
pub(super) fn marker_before(run: &Execution, at: usize) -> Option<usize> {
    let late = &run.steps[at];
    let transaction = |step: &Step, is_marker: bool| {
        let changes = step.changes.iter();
        let mut records =
            changes.filter(|it| it.before.is_none() && it.field.starts_with("offset "));
        let record = records
            .next()?
            .after
            .as_ref()
            .filter(|it| it.contains(" marker ") == is_marker)?;
        Some(record.rsplit_once(' ')?.1.to_owned())
    };
    let own = transaction(late, false)?;
    let mut earlier = run.steps[..at].iter();
    earlier.rposition(|it| {
        it.line.actor == late.line.actor && transaction(it, true).as_ref() == Some(&own)
    })
}

/// The steps that bring in a rival: a later instance's first InitProducerId, or a new group epoch.
pub(super) fn arrivals(run: &Execution) -> impl Iterator<Item = usize> {
    let arrives = |at: &usize| {
        let Step { line, changes, .. } = &run.steps[*at];
        let initializes = line.verb == "init_producer_id" && line.field("number") == Some("1");
        initializes && first_attempt(run, *at).is_none()
            || changes
                .iter()
                .any(|it| it.actor == "group" && it.field == "epoch")
    };
    (0..run.steps.len()).filter(arrives).skip(1)
}

/// Whether a member of a consumer group commits an offset. A duplicate needs two commits, and neither causes the other.
pub(super) fn commits_input(run: &Execution, at: usize) -> bool {
    let mut changes = run.steps[at].changes.iter();
    changes.any(|it| it.field.starts_with("committed offset of p"))
}

pub(super) fn writes_blamed_record(run: &Execution, at: usize, property: Option<Id>) -> bool {
    let mut blamed = run.blamed.iter().filter(|it| Some(it.0) == property);
    blamed.any(|(_, partition, offset)| {
        let field = format!("offset {offset}");
        let mut new = run.steps[at]
            .changes
            .iter()
            .filter(|it| it.before.is_none());
        new.any(|it| it.actor == *partition && it.field == field)
    })
}

/// For the first record that the property blames, or each of a split transaction: the write of the marker that decides it, and the coordinator's decision.
pub(super) fn outcome_of_blamed_record(run: &Execution, property: Option<Id>) -> Vec<usize> {
    let steps = &run.steps;
    let marker = |(_, partition, _): &(Id, String, u8)| {
        let first = (0..steps.len()).find(|at| {
            steps[*at].line.actor == *partition && writes_blamed_record(run, *at, property)
        })?;
        let (_, producer_id) = appended(&steps[first]).next()?;
        (first..steps.len()).find(|at| {
            steps[*at].line.actor == *partition
                && appended(&steps[*at]).any(|it| it == (true, producer_id))
        })
    };
    let decision = |marker: usize| {
        let pending = format!("id {} pending", steps[marker].line.field("id")?);
        let sent = run.sending_step(marker).unwrap_or(marker);
        steps[..sent].iter().rposition(|step| {
            let mut changes = step.changes.iter().filter(|it| it.field == pending);
            changes.any(|it| {
                it.after
                    .as_ref()
                    .is_some_and(|it| it.starts_with("appending Prepare"))
            })
        })
    };
    let blamed = run.blamed.iter().filter(|it| Some(it.0) == property);
    let count = if property == Some(Id::S3) {
        usize::MAX
    } else {
        1
    };
    let markers = blamed.take(count).filter_map(marker);
    markers
        .flat_map(|marker| [Some(marker), decision(marker)])
        .flatten()
        .collect()
}

/// For each record that a step appends: whether it is a marker, and its producer ID.
fn appended(step: &Step) -> impl Iterator<Item = (bool, &str)> {
    let changes = step.changes.iter();
    let new = changes.filter(|it| it.before.is_none() && it.field.starts_with("offset "));
    new.filter_map(|it| {
        let (kind, producer_id) = it.after.as_ref()?.split_once('/')?.0.rsplit_once(' ')?;
        Some((kind.ends_with("marker"), producer_id))
    })
}

/// For a group member's commit at step `at`: the step that processed the record, the one that assigned its partition to the
/// member, and any that revoked it before the commit.
pub(super) fn ownership_before(run: &Execution, at: usize) -> Vec<usize> {
    let member = &run.steps[at].line.actor;
    let is_poll = |it: &Step| it.line.actor == *member && it.line.verb == "process";
    let poll = run.steps[..at].iter().rposition(is_poll);
    let Some(poll) = poll.filter(|_| run.steps[at].line.field("result") == Some("commit")) else {
        return Vec::new();
    };
    let partition = run.steps[poll].line.field("partition").unwrap_or_default();
    let owns = |value: &Option<String>| value.as_ref().is_some_and(|it| it.contains(partition));
    let moves = |step: &usize| {
        let changes = run.steps[*step].changes.iter();
        let mut own = changes.filter(|it| it.actor == *member && it.field == "consumer state");
        own.any(|it| owns(&it.before) != owns(&it.after))
    };
    let assigned = (0..poll).rfind(moves).into_iter();
    assigned
        .chain([poll])
        .chain((poll..at).filter(moves))
        .collect()
}
