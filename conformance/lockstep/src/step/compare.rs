//! Compares the states of the two sides.

use super::compacted::{align, align_log};
use crate::actors::{Difference, Production, StepFrame};
use crate::map::{applied_group, applied_normal_group, normal_coordinator, normal_partition};
use crate::{Counters, Exclusion, Exclusions, Mismatch};
use fencepost_spec::actors::Context;
use fencepost_spec::actors::partition::{Partition, Record};
use fencepost_spec::system::{Actors, Fault};
use fencepost_spec::types::{Ghost, List};
use std::ops::DerefMut;
use std::sync::Arc;

/// The model's state with every actor in normal form.
pub(crate) fn normal(frame: &StepFrame<'_>, state: &Actors) -> Actors {
    let ctx = Context::new(frame.rules, state.version, frame.blocking);
    let group = applied_group(state, &ctx);
    let mut state = state.clone();
    for coordinator in &mut state.coordinators {
        **coordinator = normal_coordinator(coordinator);
    }
    for partition in &mut state.partitions {
        let offsets = frame.scenario.offsets && partition.index.0 == frame.scenario.partitions;
        **partition = normal_partition(partition, offsets);
        if takes_snapshots(frame) {
            forget_batches(partition);
        }
    }
    state.group = group.map(|group| applied_normal_group(&group, &ctx).into());
    state
}

/// The model's state once the group has applied every marker that is in its log, as production has.
pub(crate) fn applied(frame: &StepFrame<'_>, state: &Actors) -> Actors {
    let ctx = Context::new(frame.rules, state.version, frame.blocking);
    Actors {
        group: applied_group(state, &ctx).map(Into::into),
        ..state.clone()
    }
}

/// A step whose starting states were equal. An actor that it changed on neither side needs no second comparison.
#[derive(Clone, Copy)]
pub(crate) struct Since<'a> {
    pub(crate) model: (&'a Actors, &'a Actors),
    pub(crate) production: (&'a Production, &'a Production),
}

impl Since<'_> {
    fn kept_coordinator(self, at: usize) -> bool {
        let (model, production) = (self.model, self.production);
        Arc::ptr_eq(&production.0.brokers()[at], &production.1.brokers()[at])
            && model.0.coordinators[at] == model.1.coordinators[at]
    }

    fn kept_partition(self, at: usize) -> bool {
        let (model, production) = (self.model, self.production);
        Arc::ptr_eq(&production.0.replicas()[at], &production.1.replicas()[at])
            && model.0.partitions[at] == model.1.partitions[at]
    }

    fn kept_offsets(self) -> bool {
        let (model, production) = (self.model, self.production);
        let offsets = production.0.offsets().zip(production.1.offsets());
        offsets.is_some_and(|(before, after)| Arc::ptr_eq(before, after))
            && model.0.offsets_partition() == model.1.offsets_partition()
            && (&model.0.group, model.0.version) == (&model.1.group, model.1.version)
    }
}

/// Replaces the model's actors in a normal state by the abstractions of production's. Returns whether any of them differed.
fn abstract_into(
    state: &mut Actors,
    frame: &StepFrame<'_>,
    production: &Production,
    since: Option<Since<'_>>,
) -> Result<bool, Difference> {
    let mut differs = false;
    for (at, broker) in production.brokers().iter().enumerate() {
        if !since.is_some_and(|it| it.kept_coordinator(at)) {
            let found = broker.abstract_state(frame.scenario.ids, frame.blocking)?;
            differs |= replace(&mut state.coordinators[at], found);
        }
    }
    for (at, replica) in production.replicas().iter().enumerate() {
        if !since.is_some_and(|it| it.kept_partition(at)) {
            let lags = frame.scenario.pace.apply_lag;
            let mut found = replica.abstract_state(lags.then_some(state.partitions[at].applied))?;
            if takes_snapshots(frame) {
                forget_batches(&mut found);
            }
            align(&state.partitions[at], &mut found);
            differs |= replace(&mut state.partitions[at], found);
        }
    }
    for (client, producer) in production.clients().iter().zip(&mut state.producers) {
        let found = client.abstracted(frame, state.version, producer)?;
        differs |= replace(producer, found);
    }
    if let Some(offsets) = production.offsets()
        && !since.is_some_and(Since::kept_offsets)
    {
        let at = usize::from(frame.scenario.partitions);
        let mut found = offsets.abstract_partition()?;
        if frame.scenario.pace.apply_lag {
            found.applied = state.partitions[at].applied;
        }
        differs |= replace(&mut state.partitions[at], found);
        let group = Some(offsets.abstract_group()?.into());
        differs |= state.group != group;
        state.group = group;
    }
    Ok(differs)
}

/// Returns whether the value changed.
fn replace<T: PartialEq>(part: &mut impl DerefMut<Target = T>, found: T) -> bool {
    let differs = **part != found;
    if differs {
        **part = found;
    }
    differs
}

/// Production's state in the model's terms, given the model's state after the same step.
pub(crate) fn abstracted(
    frame: &StepFrame<'_>,
    model: &Actors,
    production: &Production,
) -> Result<Actors, Difference> {
    let mut state = normal(frame, model);
    abstract_into(&mut state, frame, production, None)?;
    Ok(state)
}

pub(crate) fn takes_snapshots(frame: &StepFrame<'_>) -> bool {
    frame.scenario.budgets.left(Fault::Snapshot) > 0
}

/// Keeps only each producer's last batch.
pub(crate) fn forget_batches(partition: &mut Partition) {
    let in_snapshot = partition
        .snapshot
        .iter_mut()
        .flat_map(|it| &mut it.producers);
    for entry in partition.producers.iter_mut().chain(in_snapshot) {
        let forgotten = entry.batches.len().saturating_sub(1);
        entry.batches.drain(..forgotten);
    }
}

/// Compares the model's state after a step with production's. Returns production's state, abstracted and in normal form.
pub(crate) fn compare(
    frame: &StepFrame<'_>,
    after: &Actors,
    production: &Production,
    since: Option<Since<'_>>,
    tally: &mut Counters,
) -> Result<Actors, Mismatch> {
    count(frame, after, &mut tally.exclusions);
    compare_actors(frame, after, production, since)
}

/// The same without [`count`].
pub(crate) fn compare_actors(
    frame: &StepFrame<'_>,
    after: &Actors,
    production: &Production,
    since: Option<Since<'_>>,
) -> Result<Actors, Mismatch> {
    let mut found = normal(frame, after);
    if abstract_into(&mut found, frame, production, since).map_err(rejected)? {
        return Err(Mismatch::States(Box::new((normal(frame, after), found))));
    }
    for partition in &after.partitions {
        let stable = production
            .last_stable_offset(partition.index)
            .map_err(rejected)?;
        let expected = partition.last_stable_offset();
        if let Some(stable) = stable
            && stable != expected
        {
            return Err(Mismatch::Value {
                what: format!("last stable offset of p{}", partition.index.0),
                model: format!("{expected:?}"),
                production: format!("{stable:?}"),
            });
        }
    }
    for (partition, replica) in after.partitions.iter().zip(production.replicas()) {
        compare_follower(partition, replica.follower_log().map_err(rejected)?)?;
    }
    if let Some((partition, offsets)) = after.offsets_partition().zip(production.offsets()) {
        compare_follower(partition, offsets.follower_log().map_err(rejected)?)?;
    }
    Ok(found)
}

fn compare_follower(model: &Partition, mut found: Option<List<Record, 6>>) -> Result<(), Mismatch> {
    let ghost = Ghost::NONE;
    let expected: Option<List<Record, 6>> = model
        .follower
        .as_ref()
        .map(|log| log.iter().map(|it| Record { ghost, ..*it }).collect());
    if let (Some(expected), Some(found)) = (&expected, &mut found) {
        align_log(expected, found);
    }
    if found == expected {
        return Ok(());
    }
    Err(Mismatch::Value {
        what: format!("log of p{}'s follower", model.index.0),
        model: format!("{expected:?}"),
        production: format!("{found:?}"),
    })
}

pub(crate) fn rejected(difference: Difference) -> Mismatch {
    Mismatch::Refused(difference.to_string())
}

/// Counts the exclusions that apply to this comparison.
pub(crate) fn count(frame: &StepFrame<'_>, after: &Actors, exclusions: &mut Exclusions) {
    exclusions.meet(Exclusion::Ghost);
    let decided = after
        .coordinators
        .iter()
        .flat_map(|it| &it.slots)
        .any(|slot| {
            slot.metadata
                .is_some_and(|it| it.state.prepared().is_some() && !it.partitions.is_empty())
        });
    if decided {
        exclusions.meet(Exclusion::DecidedPartitions);
    }
    if let Some(offsets) = after.offsets_partition()
        && offsets.producers.iter().any(|it| !it.batches.is_empty())
    {
        exclusions.meet(Exclusion::OffsetsSequences);
    }
    let mut batches = after.partitions.iter().flat_map(|it| &it.producers);
    if takes_snapshots(frame) && batches.any(|it| it.batches.len() > 1) {
        exclusions.meet(Exclusion::SnapshotBatches);
    }
    if frame.scenario.pace.apply_lag {
        exclusions.meet(Exclusion::Applied);
    }
}
