//! Harm to a consume-transform-produce loop: input that is processed twice, or never.

use super::history::{Evidence, Harm, Write};
use crate::notation::Names;
use fencepost_spec::properties::{input_of, lost_input};
use fencepost_spec::system::{World, stable_offset};
use fencepost_spec::types::Payload;
use fencepost_spec::view::Object;
use itertools::Itertools;

/// S6, for an input whose results are in different partitions.
pub(super) fn processed_twice(run: &Evidence<'_>) -> Option<Harm> {
    let input = |write: &Write<'_>| input_of(run.world, write.partition.index, write.record);
    let committed = run.writes().filter(Write::is_committed);
    let results = Vec::from_iter(committed.filter(|write| input(write).is_some()));
    let [first, second] = results.iter().array_combinations().find(|[one, other]| {
        input(one) == input(other) && one.record.ghost != other.record.ghost
    })?;
    let text = format!(
        "{} and {} have both processed input record {}. Both results are committed: the {}, and the {}.",
        run.world.transaction(first.record.ghost),
        run.world.transaction(second.record.ghost),
        input(first)?.0,
        first.name(),
        second.name()
    );
    let mark = format!("the same input as the {}", first.name());
    Some(Harm::to(&[first.record.ghost, second.record.ghost], text).mark(second, mark))
}

/// S6, for input that is never processed.
pub(super) fn skipped(run: &Evidence<'_>) -> Option<Harm> {
    let committed = run.last.group.as_ref()?.committed.0;
    let input = lost_input(run.world, run.last)?.0;
    Some(Harm::new(format!(
        "The group has committed offset {committed}, but the output for input record {input} is \
         aborted or missing. No member will process that record again, so it is lost."
    )).mark(Object::Group, format!("skips input {input}, which has no committed output")))
}

/// S17.
pub(super) fn unstable_offset(run: &Evidence<'_>) -> Option<Harm> {
    let mut offsets = run.writes().filter(Write::is_consumer_offset);
    let Some(Payload(stable)) = stable_offset(run.before.offsets_partition()?) else {
        let pending = offsets.find(|write| write.result.is_none())?;
        let text = format!(
            "OffsetFetch succeeds although {} is pending. If that is committed, the member will have started too early, and will process input again.",
            pending.name()
        );
        return Some(pending.harm(text, "OffsetFetch has not waited for it"));
    };
    let mark = format!("OffsetFetch returns another offset than {stable}");
    let text = format!(
        "{mark}, the last committed one in the log. The member starts at the wrong record, so it repeats or skips input."
    );
    let latest = offsets.filter(Write::is_committed).last();
    let transaction = latest.map(|write| write.record.ghost);
    Some(Harm::to(transaction.as_slice(), text).mark(Object::Group, mark))
}
