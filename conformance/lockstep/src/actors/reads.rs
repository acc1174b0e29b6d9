//! Compares the production consumer's reads with the model's. Its only state is its position, which each fetch compares.

use super::replica::abstract_batch;
use super::{Difference, Production, StepFrame};
use crate::map;
use fencepost::batch::RecordBatch;
use fencepost_spec::actors::consumer::{Consumer, FetchStage};
use fencepost_spec::actors::partition::Record;
use fencepost_spec::system::Action;
use fencepost_spec::types::*;
use std::fmt::Debug;

/// The result of one consumer step on both sides.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Read {
    /// The model's bound, end of data, or delivered records and next position.
    pub model: String,
    /// Production's bound, end of data, or delivered records and next position.
    pub production: String,
}

/// Returns both sides' results for a consumer step, or `None` for any other action.
///
/// # Errors
/// [`Difference`] if production cannot take the step.
pub(crate) fn compare_read(
    production: &Production,
    frame: &StepFrame<'_>,
    action: &Action,
) -> Result<Option<Read>, Difference> {
    let (Action::TakeBound(i) | Action::TakeData(i) | Action::TakeAborted(i)) = *action else {
        return Ok(None);
    };
    let reader = &frame.before.consumers[usize::from(i)];
    let at = usize::from(reader.partition.0);
    let model = &frame.before.partitions[at];
    let replica = &production.replicas()[at];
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
    let mut after = reader.clone();
    let read = match (*action, reader.stage) {
        (Action::TakeBound(_), _) => {
            let mut bound = map::spec_offset(replica.core()?.fetch_bound(isolation))?;
            if reader.isolation == IsolationLevel::ReadCommitted {
                // Production has applied its whole log.
                bound = bound.min(model.applied);
            }
            let expected = model.upper_bound(rules, reader.isolation);
            Read::of(expected.map(|bound| bound.upper), Some(bound))
        }
        (Action::TakeData(_), FetchStage::Bounded { bound, .. }) => {
            after.read_data(model, rules);
            let end = map::spec_offset(consume(bound.upper)?.position)?;
            Read::of(end_of_data(&after), Some(end))
        }
        (Action::TakeAborted(_), FetchStage::HasData { upper, .. }) => {
            let consumed = consume(upper)?;
            let delivered = after.read_aborted(model, rules).map(without_ghosts);
            let position = map::spec_offset(consumed.position)?;
            Read::of(
                (delivered, after.position),
                (Some(records(&consumed.batches)?), position),
            )
        }
        (_, _) => {
            return Err(Difference::Missing(
                "Fetch response in this state".to_owned(),
            ));
        }
    };
    Ok(Some(read))
}

impl Read {
    fn of<T: Debug>(model: T, production: T) -> Self {
        Self {
            model: format!("{model:?}"),
            production: format!("{production:?}"),
        }
    }
}

fn end_of_data(reader: &Consumer) -> Option<Offset> {
    match reader.stage {
        FetchStage::HasData { upper, .. } => Some(upper),
        FetchStage::Idle | FetchStage::Parked | FetchStage::Bounded { .. } => None,
    }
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
