//! Harm to a consume-transform-produce loop: input that is processed twice, or never.

use super::history::{Evidence, Harm, Write};
use crate::notation::Names;
use fencepost_spec::properties::{input_of, lost_input};
use fencepost_spec::system::{World, stable_offset};
use fencepost_spec::view::Object;
use itertools::Itertools;

/// S6, for an input whose results are in different partitions.
pub(super) fn processed_twice(run: &Evidence<'_>) -> Option<Harm> {
    let input = |write: &Write<'_>| input_of(run.world, write.partition.index, write.record);
    let results = run
        .writes()
        .filter(|it| it.is_committed() && input(it).is_some());
    let results = Vec::from_iter(results);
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
    Some(
        Harm::to(&[first.record.ghost, second.record.ghost], text)
            .mark(second, format!("the same input as the {}", first.name())),
    )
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
    let Some(stable) = stable_offset(run.before.offsets_partition()?) else {
        let pending = run
            .writes()
            .find(|write| write.is_consumer_offset() && write.result.is_none())?;
        let text = format!(
            "OffsetFetch succeeds although {} is pending. If that is committed, the member will have started too early, and will process input again.",
            pending.name()
        );
        return Some(
            Harm::to(&[pending.record.ghost], text)
                .mark(&pending, "OffsetFetch has not waited for it"),
        );
    };
    let latest = run
        .writes()
        .filter(|it| it.is_consumer_offset() && it.is_committed());
    let text = format!(
        "OffsetFetch returns another offset than {}, the last committed one in the log. The member starts at the wrong record, so it repeats or skips input.",
        stable.0
    );
    let transactions = Vec::from_iter(latest.last().map(|write| write.record.ghost));
    Some(Harm::to(&transactions, text).mark(
        Object::Group,
        format!("OffsetFetch returns another offset than {}", stable.0),
    ))
}
