//! The label and colour of each transaction, which the chart and the drawing share.

use crate::model::AnyModel;
use crate::notation::Names;
use fencepost_spec::system::System;
use fencepost_spec::types::Ghost;
use fencepost_spec::view::{Kind, Object};
use maud::{Markup, html};
use std::fmt;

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

/// A transaction's position among all those of the scenario. It is displayed as its short name, such as `T1`.
#[derive(Clone, Copy)]
pub(super) struct Label(pub usize);

impl Label {
    fn of(world: &System, transaction: Ghost) -> Option<Self> {
        let (producer, number) = transaction.ghost_reveal(world.scenario.ghost_key)?;
        let all = world.scenario.named(Kind::Transaction)?;
        all.iter()
            .position(|it| *it == Object::Transaction(producer, number))
            .map(Self)
    }

    /// The value of `data-colour`.
    pub(super) fn colour(self) -> usize {
        self.0 % COLOURS
    }

    /// The short name on its colour.
    pub(super) fn badge(self, title: &str) -> Markup {
        html! { b.badge data-colour=(self.colour()) title=(title) { (self) } }
    }
}

impl fmt::Display for Label {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "T{}", self.0 + 1)
    }
}

/// The value of a transaction's `data-colour`.
pub(super) fn colour(world: &System, transaction: Ghost) -> Option<usize> {
    Label::of(world, transaction).map(Label::colour)
}

/// A transaction's short name on its colour.
pub(super) fn badge(world: &System, transaction: Ghost) -> Markup {
    html! { @if let Some(label) = Label::of(world, transaction) { (label.badge(&world.transaction(transaction))) } }
}
