//! A state as a picture: what each application was told beside what consumers get, then the logs and the coordinators.
//!
//! Each model's state becomes a [`Scene`], from that state alone. A violation's [`Harm`](crate::harm::Harm) names the parts to mark.
//! The markup has only classes and data attributes, and `page.css` gives them their shapes and colours.

mod actors;
mod connections;
mod groups;
mod legend;
mod marks;
mod markup;
mod scene;
mod storage;
#[cfg(test)]
mod tests;

pub use legend::legend;

use super::spans::spans;
use crate::model::{AnyModel, AnyState, Model};
use crate::traces::{Replay, Trace};
use fencepost_runs::any_model::Variant;
use fencepost_spec::system::System;
use fencepost_spec_models::{cluster::Cluster, journal::Node, replicas::Replicas, shards::Shards};
use fencepost_spec_models::{
    connections::Connections, consumer_group::ConsumerGroup, offsets::Group,
};
use marks::marks;
use markup::Frame;
use maud::{Html, html};
use scene::Scene;
use storage::Storage;

/// Every state of a run. Each section is drawn once for all the consecutive steps in which it stays the same.
pub(super) fn of_run(model: &AnyModel, trace: &Trace, replay: &Replay) -> Html {
    let mut scenes = Vec::from_iter(replay.states.iter().map(|state| scene(model, state)));
    for at in 0..scenes.len() {
        let (earlier, rest) = scenes.split_at_mut(at);
        rest[0].date_cells(at, earlier.last());
    }
    let producer_ids = scene::producer_ids(&scenes);
    let frames = Vec::from_iter(scenes.iter().enumerate().map(|(at, scene)| {
        let marks = marks(model, trace, replay, at);
        Frame {
            scene,
            marks,
            producer_ids: &producer_ids,
        }
        .sections()
        .map(Html::into_string)
    }));
    html! {
        div.drawing {
            @for section in 0..markup::SECTIONS {
                @let versions = Vec::from_iter(frames.iter().map(|frame| &frame[section]));
                @for (from, to, version) in spans(&versions) {
                    div data-from=(from) data-to=(to) hidden[to + 1 < frames.len()] { (Html::from_already_escaped(version.to_string())) }
                }
            }
        }
    }
}

/// The last state of a run.
pub(super) fn of_last_state(model: &AnyModel, trace: &Trace, replay: &Replay) -> Html {
    let at = replay.states.len() - 1;
    let scene = scene(model, &replay.states[at]);
    let frame = Frame {
        scene: &scene,
        marks: marks(model, trace, replay, at),
        producer_ids: &scene::producer_ids(std::slice::from_ref(&scene)),
    };
    html! { div.drawing { @for section in frame.sections() { (section) } } }
}

fn scene(model: &AnyModel, state: &AnyState) -> Scene {
    let storage = match model {
        AnyModel::Protocol(_) => Storage::of(&System::state(state).world),
        AnyModel::Journal(_) => Storage::of_node(Node::state(state)),
        AnyModel::Cluster(_) => Storage::of_cluster(Cluster::state(state)),
        AnyModel::Replicas(_) => Storage::of_replicas(Replicas::state(state)),
        AnyModel::Shards(shards) => Storage::of_shards(shards, Shards::state(state)),
        AnyModel::Offsets(group) => return groups::classic(group, Group::state(state)),
        AnyModel::ConsumerGroup(group) => {
            return groups::consumer(group, ConsumerGroup::state(state));
        }
        AnyModel::Connections(model) => {
            return connections::scene(model, Connections::state(state));
        }
    };
    actors::scene(model.system().expect("a model with actors"), &storage)
}
