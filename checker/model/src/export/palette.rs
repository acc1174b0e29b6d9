//! The label and colour of each transaction, which the chart and the drawing share.

use crate::model::AnyModel;
use crate::notation::Names;
use fencepost_spec::system::System;
use fencepost_spec::types::Ghost;
use maud::{Markup, html};

/// The number of transaction colours in `page.css`.
const COLOURS: usize = 6;

/// The protocol model, if this model is it or wraps it.
pub(super) fn system(model: &AnyModel) -> Option<&System> {
    match model {
        AnyModel::Protocol(system) => Some(system),
        AnyModel::Journal(node) => Some(&node.system),
        AnyModel::Cluster(cluster) => Some(&cluster.leader.system),
        AnyModel::Replicas(replicas) => Some(&replicas.system),
        AnyModel::Shards(shards) => Some(&shards.system),
        AnyModel::Offsets(_) | AnyModel::ConsumerGroup(_) | AnyModel::Connections(_) => None,
    }
}

/// A transaction's position among all those of the scenario.
fn position(world: &System, transaction: Ghost) -> Option<usize> {
    let (producer, number) = transaction.ghost_reveal(world.scenario.ghost_key)?;
    let earlier = world.scenario.workloads.iter().take(producer.0.into());
    let earlier = earlier.filter(|workload| workload.transactional_id.is_some());
    let count: usize = earlier.map(|it| usize::from(it.transactions)).sum();
    Some(count + usize::from(number))
}

/// The value of `data-colour`.
pub(super) fn colour(world: &System, transaction: Ghost) -> Option<usize> {
    Some(position(world, transaction)? % COLOURS)
}

/// The short name of a transaction in a drawing, such as `T1`.
pub(super) fn label(world: &System, transaction: Ghost) -> Option<String> {
    Some(format!("T{}", position(world, transaction)? + 1))
}

/// The label on its colour.
pub(super) fn badge(world: &System, transaction: Ghost) -> Markup {
    html! {
        @if let Some(label) = label(world, transaction) {
            b.badge data-colour=[colour(world, transaction)] title=(world.transaction(transaction)) { (label) }
        }
    }
}
