//! One state of a run, with what a drawing needs to know of the steps before it.

use crate::model::AnyState;
use crate::traces::{Replay, Step, Trace};
use fencepost_spec::actors::producer::Workload;
use fencepost_spec::properties::{Id, Kind};
use fencepost_spec::system::{Actors, System};
use fencepost_spec::types::{Ghost, ProducerIndex};
use fencepost_spec_models::replicas;
use maud::{Markup, html};

pub(super) struct Frame<'a> {
    pub world: &'a System,
    pub state: &'a Actors,
    /// The states up to and including this one.
    pub history: &'a [Actors],
    /// The steps that lead to it.
    pub steps: &'a [Step],
    /// The followers, in the model that has them.
    pub replicas: Option<&'a replicas::State>,
    violated: Vec<Id>,
    /// The violation that the page explains, and the transactions that it damages. Other harm is drawn more faintly.
    subject: Option<Id>,
    damaged: &'a [Ghost],
}

impl<'a> Frame<'a> {
    /// The state after step number `at`.
    pub(super) fn new(world: &'a System, trace: &Trace, replay: &'a Replay, at: usize) -> Self {
        let run = &replay.execution;
        let steps = &run.steps[..at];
        let mut violated = steps.last().map_or(Vec::new(), |it| it.violates.clone());
        let subject = replay.violation(trace);
        for id in run.violated.iter().copied().chain(subject) {
            let is_ahead = run.steps[at..].iter().any(|it| it.violates.contains(&id));
            let has_begun = steps.iter().any(|it| it.violates.contains(&id));
            // No step violates the property of a cycle.
            if at == run.steps.len() || has_begun && !is_ahead {
                violated.push(id);
            }
        }
        Self {
            world,
            state: &run.actors[at],
            history: &run.actors[..=at],
            steps,
            replicas: match &replay.states[at] {
                AnyState::Replicas(state) => Some(state),
                _ => None,
            },
            violated,
            subject,
            damaged: subject
                .and_then(|id| run.harm(id))
                .map_or(&[], |harm| &harm.transactions),
        }
    }

    pub(super) fn violates(&self, property: Id) -> bool {
        self.violated.contains(&property)
    }

    /// Whether the page explains another violation than these.
    pub(super) fn is_aside(&self, properties: &[Id]) -> bool {
        self.subject.is_some_and(|id| !properties.contains(&id))
    }

    /// Whether the violation that the page explains is not about this transaction's writes.
    pub(super) fn is_bystander(&self, transaction: Ghost) -> bool {
        if self.damaged.is_empty() {
            return self.is_aside(&[Id::S1, Id::S2, Id::S3, Id::S4, Id::S5, Id::S6]);
        }
        !self.damaged.contains(&transaction)
    }

    /// A remark that appears while a property is violated.
    pub(super) fn flag(&self, property: Id, text: &str) -> Markup {
        html! { @if self.violates(property) { span.flag.wrong.aside[self.is_aside(&[property])] { (text) } } }
    }

    /// Whether an invariant is violated.
    pub(super) fn is_unsafe(&self) -> bool {
        let mut kinds = self.violated.iter().map(|id| id.row().kind);
        kinds.any(|kind| kind != Kind::Liveness)
    }

    /// The number of the step that has violated the property.
    pub(super) fn violating_step(&self, property: Id) -> Option<usize> {
        let mut steps = self.steps.iter();
        let at = steps.rposition(|step| step.violates.contains(&property))?;
        self.violates(property).then_some(at + 1)
    }

    pub(super) fn owner(&self, transaction: Ghost) -> Option<(ProducerIndex, u8)> {
        transaction.ghost_reveal(self.world.scenario.ghost_key)
    }

    pub(super) fn workload(&self, producer: ProducerIndex) -> &'a Workload {
        &self.world.scenario.workloads[usize::from(producer.0)]
    }

    /// Whether a transaction's records stand for input records.
    pub(super) fn processes_input(&self, transaction: Ghost) -> bool {
        self.owner(transaction)
            .is_some_and(|(producer, _)| self.workload(producer).processes_input())
    }
}
