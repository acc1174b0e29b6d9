//! Compares the production consumer's reads with the model's. Its only state is its position, which each fetch compares.

use super::replica::abstract_batch;
use super::{Difference, Production, StepFrame};
use crate::map;
use fencepost::batch::RecordBatch;
use fencepost_spec::actors::consumer::{ConsumerStep, FetchStage};
use fencepost_spec::actors::partition::Record;
use fencepost_spec::system::{Action, System};
use fencepost_spec::types::Ghost;
use std::fmt::Debug;

/// Returns both sides' results for a consumer step, if they differ: the bound, the end of the data, or the delivered records
/// and the next position.
///
/// # Errors
/// [`Difference`] if production cannot take the step.
pub(crate) fn compare_read(
    system: &System,
    production: &Production,
    frame: &StepFrame<'_>,
    action: &Action,
) -> Result<Option<[String; 2]>, Difference> {
    let Action::Consume(index, step) = *action else {
        return Ok(None);
    };
    let reader = &frame.before.consumers[usize::from(index)];
    let at = usize::from(reader.partition.0);
    let model = &frame.before.partitions[at];
    let replica = &production.replicas[at];
    if replica.is_deleted() {
        return Ok(None);
    }
    let rules = &frame.rules.fetch;
    let isolation = map::isolation(reader.isolation);
    let consume = |upper| {
        replica.consume(
            (map::offset(reader.position), map::offset(upper)),
            isolation,
        )
    };
    let read = match (step, reader.fetch.map(|fetch| fetch.stage)) {
        (ConsumerStep::Seek(_), _) => return Ok(None),
        (ConsumerStep::ReadBound, _) => {
            let bound = map::spec_offset(replica.core()?.fetch_bound(isolation))?;
            let expected = model.upper_bound(rules, reader.isolation);
            differing(expected.map(|bound| bound.upper), Some(bound))
        }
        (ConsumerStep::ReadData, Some(FetchStage::Bounded(bound))) => {
            let fetch = reader.fetch.and_then(|it| model.read_data(rules, it));
            let end = map::spec_offset(consume(bound.upper)?.position)?;
            differing(fetch.map(|it| it.stage), Some(FetchStage::HasData(end)))
        }
        (ConsumerStep::Respond(limit), Some(FetchStage::HasData(end))) => {
            let consumed = consume(limit.unwrap_or(end))?;
            let mut delivered = records(&consumed.batches)?;
            let mut position = map::spec_offset(consumed.position)?;
            // A group member's application takes one record, and seeks to the next.
            if frame.scenario.consumers[usize::from(index)]
                .member
                .is_some()
            {
                delivered.truncate(1);
                position = delivered.first().map_or(position, |it| it.offset.next());
            }
            let expected = system.delivery(frame.before, index, limit);
            differing(
                expected.map(|it| (without_ghosts(it.records), it.passed.end)),
                Some((delivered, position)),
            )
        }
        (_, _) => {
            return Err(Difference::Missing(
                "Fetch response in this state".to_owned(),
            ));
        }
    };
    Ok(read)
}

fn differing<T: Debug + PartialEq>(model: T, production: T) -> Option<[String; 2]> {
    (model != production).then(|| [model, production].map(|it| format!("{it:?}")))
}

fn without_ghosts(records: impl IntoIterator<Item = Record>) -> Vec<Record> {
    let ghost = Ghost::NONE;
    records
        .into_iter()
        .map(|record| Record { ghost, ..record })
        .collect()
}

fn records(batches: &[RecordBatch]) -> Result<Vec<Record>, Difference> {
    batches
        .iter()
        .filter(|batch| batch.header().record_count > 0)
        .map(|batch| Ok(abstract_batch(batch)?))
        .collect()
}
