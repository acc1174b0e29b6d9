//! Compares the states of the two sides.

use crate::actors::{Difference, Production, StepFrame};
use crate::map::{applied_group, normal_coordinator, normal_group, normal_partition};
use crate::report::mismatch::same;
use crate::{Counters, Exclusion, Mismatch};
use fencepost_spec::actors::partition::{Partition, Record};
use fencepost_spec::system::{Actors, World};
use fencepost_spec::types::{Ghost, List};
use std::ops::DerefMut;
use std::sync::Arc;

/// The model's state with every actor in normal form.
pub(crate) fn normal(frame: &StepFrame<'_>, state: &Actors) -> Actors {
    let group = applied_group(state, &frame.context(state));
    let mut state = state.clone();
    for coordinator in &mut state.coordinators {
        **coordinator = normal_coordinator(coordinator);
    }
    for partition in &mut state.partitions {
        let offsets = frame.is_offsets(partition.index);
        **partition = normal_partition(partition, offsets);
    }
    state.group = group.map(|group| normal_group(group).into());
    state
}

/// A step whose starting states were equal. An actor that it changed on neither side needs no second comparison.
#[derive(Clone, Copy)]
pub(crate) struct Since<'a> {
    pub(crate) model: (&'a Actors, &'a Actors),
    pub(crate) production: (&'a Production, &'a Production),
}

impl Since<'_> {
    fn kept_coordinator(self, index: usize) -> bool {
        let (model_before, model_after) = self.model;
        let (before, after) = self.production;
        Arc::ptr_eq(&before.brokers[index], &after.brokers[index])
            && model_before.coordinators[index] == model_after.coordinators[index]
    }

    fn kept_partition(self, index: usize) -> bool {
        let (model_before, model_after) = self.model;
        let (before, after) = self.production;
        Arc::ptr_eq(&before.replicas[index], &after.replicas[index])
            && model_before.partitions[index] == model_after.partitions[index]
    }

    fn kept_offsets(self) -> bool {
        let (model_before, model_after) = self.model;
        let (before, after) = self.production;
        let (Some(before), Some(after)) = (&before.offsets, &after.offsets) else {
            return false;
        };
        // The group's normal form depends on the transaction version.
        Arc::ptr_eq(before, after)
            && model_before.offsets_partition() == model_after.offsets_partition()
            && model_before.group == model_after.group
            && model_before.version == model_after.version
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
    for (at, broker) in production.brokers.iter().enumerate() {
        if !since.is_some_and(|step| step.kept_coordinator(at)) {
            let found = broker.abstract_state(frame.scenario.ids, frame.blocking)?;
            differs |= replace(&mut state.coordinators[at], found);
        }
    }
    for (at, replica) in production.replicas.iter().enumerate() {
        if !since.is_some_and(|step| step.kept_partition(at)) {
            differs |= replace(&mut state.partitions[at], replica.abstract_state()?);
        }
    }
    for (client, producer) in production.clients.iter().zip(&mut state.producers) {
        let found = client.abstracted(frame, state.version, producer)?;
        differs |= replace(producer, found);
    }
    if let Some(offsets) = &production.offsets
        && !since.is_some_and(Since::kept_offsets)
    {
        let at = usize::from(frame.scenario.partitions);
        differs |= replace(&mut state.partitions[at], offsets.abstract_partition()?);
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

/// Compares the model's state after a step with production's. Returns production's state, abstracted and in normal form.
pub(crate) fn compare(
    frame: &StepFrame<'_>,
    after: &Actors,
    production: &Production,
    since: Option<Since<'_>>,
    counters: &mut Counters,
) -> Result<Actors, Mismatch> {
    count(after, counters);
    compare_actors(frame, after, production, since)
}

/// Compares the actors' states, last stable offsets and followers' logs, and counts no exclusion. Returns production's state in normal form.
pub(crate) fn compare_actors(
    frame: &StepFrame<'_>,
    after: &Actors,
    production: &Production,
    since: Option<Since<'_>>,
) -> Result<Actors, Mismatch> {
    let mut found = normal(frame, after);
    if abstract_into(&mut found, frame, production, since)? {
        return Err(Mismatch::States(Box::new((normal(frame, after), found))));
    }
    for partition in &after.partitions {
        if let Some(stable) = production.last_stable_offset(partition.index)? {
            let what = format_args!("last stable offset of p{}", partition.index.0);
            same(what, partition.last_stable_offset(), stable)?;
        }
    }
    for (partition, replica) in after.partitions.iter().zip(&production.replicas) {
        compare_follower(partition, replica.follower_log()?)?;
    }
    if let Some((partition, offsets)) = after.offsets_partition().zip(production.offsets.as_ref()) {
        compare_follower(partition, offsets.follower_log()?)?;
    }
    Ok(found)
}

fn compare_follower(model: &Partition, found: Option<List<Record, 6>>) -> Result<(), Mismatch> {
    let ghost = Ghost::NONE;
    let expected: Option<List<Record, 6>> = model.follower.as_ref().map(|log| {
        log.iter()
            .map(|record| Record { ghost, ..*record })
            .collect()
    });
    let what = format_args!("log of p{}'s follower", model.index.0);
    same(what, expected, found)
}

/// Counts the exclusions that apply to this comparison.
pub(crate) fn count(after: &Actors, counters: &mut Counters) {
    counters.record(Exclusion::Ghost);
    let decided = after
        .coordinators
        .iter()
        .flat_map(|coordinator| &coordinator.slots)
        .any(|slot| {
            slot.metadata.is_some_and(|metadata| {
                metadata.state.prepared().is_some() && !metadata.partitions.is_empty()
            })
        });
    if decided {
        counters.record(Exclusion::DecidedPartitions);
    }
    if let Some(offsets) = after.offsets_partition()
        && offsets
            .producers
            .iter()
            .any(|entry| !entry.batches.is_empty())
    {
        counters.record(Exclusion::OffsetsSequences);
    }
}
