//! The steps of a run that make a condition true.

use super::model::{QueryModel, about_one, values};
use super::observable::Observable;
use fencepost_spec::condition::{Condition, Reason};
use fencepost_spec::types::ShortList;
use stateright::Model;

/// A part of a condition that holds from a step on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyStep {
    /// The index of the step, from 0.
    pub step: usize,
    /// The part.
    pub part: Condition,
}

impl KeyStep {
    /// The values that decide its part, given the states of the run.
    pub fn values<M: Observable>(&self, world: &M, states: &[M::State]) -> Vec<Reason> {
        values(
            world,
            &self.part,
            [&states[self.step], &states[self.step + 1]],
        )
    }
}

/// The last step that makes each part of a condition true, in order. Parts that held throughout are omitted.
pub fn key_steps<M: Observable<Action: Copy>>(
    world: &M,
    query: &Condition,
    actions: &[M::Action],
) -> Vec<KeyStep> {
    let mut turns = Vec::new();
    for part in parts(world, &about_one(query, world), actions) {
        let along = along(world, &part, actions);
        let turned = along.windows(2).rposition(|pair| pair == [false, true]);
        if let Some(step) = turned.filter(|_| along.last() == Some(&true)) {
            turns.push(KeyStep { step, part });
        }
    }
    turns.sort_short_by_key(|turn| turn.step);
    turns
}

/// The parts that make the condition hold at the end. Of a disjunction, the first alternative that holds.
fn parts<M: Observable<Action: Copy>>(
    world: &M,
    condition: &Condition,
    actions: &[M::Action],
) -> Vec<Condition> {
    match condition {
        Condition::All(all) => all
            .iter()
            .flat_map(|part| parts(world, part, actions))
            .collect(),
        Condition::Any(any) => {
            let holds = |part: &&Condition| along(world, part, actions).last() == Some(&true);
            let one = any.iter().find(holds);
            one.map_or_else(Vec::new, |part| parts(world, part, actions))
        }
        Condition::End(part) => parts(world, part, actions),
        _ => vec![condition.clone()],
    }
}

/// Whether a condition holds in the first state of a run and after each of its steps.
fn along<M: Observable<Action: Copy>>(
    world: &M,
    condition: &Condition,
    actions: &[M::Action],
) -> Vec<bool> {
    let Some(model) = QueryModel::new(world.clone(), condition) else {
        return Vec::new();
    };
    let Some(mut moment) = model.init_states().pop() else {
        return Vec::new();
    };
    let mut along = vec![model.holds_at_end(&moment)];
    for action in actions {
        let Some(next) = model.next_state(&moment, *action) else {
            break;
        };
        along.push(model.holds_at_end(&next));
        moment = next;
    }
    along
}
