//! Harm that arises in one consumer's fetches, although the log is right.

use super::history::{Evidence, Harm};
use crate::notation::{Meaning, Names};
use fencepost_spec::actors::partition::Record;
use fencepost_spec::properties;
use fencepost_spec::types::{Offset, PartitionIndex};
use fencepost_spec::view::Object;
use std::ops::Range;

/// The violating step, if it is a Fetch response.
struct Fetched<'a> {
    partition: PartitionIndex,
    /// From the consumer's old position to its new one.
    passed: Range<Offset>,
    delivered: &'a [Record],
}

fn fetched<'a>(run: &'a Evidence<'_>) -> Option<Fetched<'a>> {
    let mut consumers = run.before.consumers.iter().zip(&run.after.consumers);
    let (old, new) = consumers.find(|(old, new)| old != new)?;
    run.violation().find_map(|meaning| match meaning {
        Meaning::Fetched(partition, delivered) => Some(Fetched {
            partition: *partition,
            passed: old.position..new.position,
            delivered,
        }),
        _ => None,
    })
}

/// S1.
pub(super) fn skipped_record(run: &Evidence<'_>) -> Option<Harm> {
    let fetched = fetched(run)?;
    let write = run.writes().find(|write| {
        write.partition.index == fetched.partition
            && write.is_committed()
            && fetched.passed.contains(&write.record.offset)
            && !fetched.delivered.contains(write.record)
    })?;
    let text = format!(
        "The {} is committed, but the consumer has passed it without delivering it.",
        write.name()
    );
    Some(write.harm(text, "committed, but a consumer has dropped it"))
}

/// S6.
pub(super) fn unwanted_record(run: &Evidence<'_>) -> Option<Harm> {
    let fetched = fetched(run)?;
    let mut delivered = fetched.delivered.iter();
    let record = delivered.find(|record| record.offset < fetched.passed.start)?;
    let text = format!(
        "The consumer delivers offset {} of {}, although its position is {}. The application can process that record twice.",
        record.offset.0,
        run.world.partition(fetched.partition),
        fetched.passed.start.0
    );
    let object = Object::Record(fetched.partition, record.offset);
    Some(Harm::to(&[record.ghost], text).mark(object, "delivered again"))
}

/// L5.
pub(super) fn stalled_consumer(run: &Evidence<'_>) -> Option<Harm> {
    let number = properties::stalled_consumer(run.world, run.last)?;
    let consumer = &run.last.consumers[usize::from(number)];
    Some(Harm::new(format!(
        "The consumer never gets past offset {} of {}, although the partition has more for it. It will receive no later record.",
        consumer.position.0,
        run.world.partition(consumer.partition)
    )).mark(Object::Consumer(number), "∞ never gets further"))
}
