//! The offsets model in lockstep with the group coordinator.
//!
//! After every step, the responses, the log end, the committed and pending offsets and a stable OffsetFetch are compared,
//! on the running coordinator and on one loaded from its log. The member and the transaction coordinator are the model's.

mod coordinator;

use crate::report::Properties;
use crate::{Divergence, ExclusionRow, Mismatch, PropertyVerdicts, Run};
use coordinator::Coordinator;
use fencepost_search::Fingerprint;
use fencepost_spec::offsets::catalogue::Entry;
use fencepost_spec::offsets::{Action, Group, State, violated};
use fencepost_spec::scenario::RuleSet;
use stateright::Model;
use std::collections::{HashMap, HashSet, VecDeque};
use std::time::Instant;

/// Runs a scenario of the offsets model under one rule set. The trace of a divergence lists the model's actions.
pub fn run_offsets_case(entry: &Entry, rules: RuleSet) -> Run {
    let began = Instant::now();
    let mut search = Search::default();
    let divergence = search.explore(&entry.group(rules, None));
    let complete = divergence.is_none();
    let by_id = (search.stale_topic_ids > 0).then(|| ExclusionRow {
        what: "offset for the ID of a deleted topic".to_owned(),
        count: search.stale_topic_ids,
        reason: "the coordinator takes topic names, as TxnOffsetCommit 5 does, so the harness rejects it".to_owned(),
    });
    let coordinators: HashSet<_> = search.seen.values().flatten().collect();
    Run {
        scenario: entry.name.to_owned(),
        rules: rules.name().to_owned(),
        model_states: search.seen.len() as u64,
        edges: search.judged.steps,
        refused_actions: 0,
        impl_states: coordinators.len() as u64,
        hidden_states: search.seen.values().filter(|it| it.len() > 1).count() as u64,
        hidden_reasons: Vec::new(),
        complete,
        properties: Properties::new(&search.judged, entry.known_broken(rules), complete),
        crash_points: Vec::new(),
        exclusions: by_id.into_iter().collect(),
        seconds: began.elapsed().as_secs_f64(),
        divergence,
    }
}

#[derive(Default)]
struct Search {
    /// The coordinator states reached with each model state, by fingerprint.
    seen: HashMap<u128, HashSet<u128>>,
    judged: PropertyVerdicts,
    stale_topic_ids: u64,
}

impl Search {
    /// Breadth first, so that a divergence has a shortest trace.
    fn explore(&mut self, model: &Group) -> Option<Divergence> {
        let initial = State::initial(&model.scenario);
        let mut queue = VecDeque::from([(Coordinator::new(&initial), initial, Vec::new())]);
        while let Some((coordinator, state, path)) = queue.pop_front() {
            let seen = self.seen.entry(Fingerprint::of(&state).bits()).or_default();
            if !seen.insert(Fingerprint::of(&coordinator).bits()) {
                continue;
            }
            if let Err(mismatch) = coordinator.compare(&state) {
                return Some(divergence(&path, &mismatch));
            }
            let steps = model.next_steps(&state);
            self.judged.states += 1;
            self.judged.terminal_states += u64::from(steps.is_empty());
            // The offsets that the properties read were just found equal on both sides.
            self.judged.model |= violated(model, &state);
            self.judged.production = self.judged.model;
            for (action, next) in steps {
                self.judged.steps += 1;
                let (mut coordinator, path) =
                    (coordinator.clone(), [&path[..], &[action]].concat());
                if let Err(mismatch) =
                    coordinator.take(model, (&state, action, &next), &mut self.stale_topic_ids)
                {
                    return Some(divergence(&path, &mismatch));
                }
                queue.push_back((coordinator, next, path));
            }
        }
        None
    }
}

fn divergence(path: &[Action], mismatch: &Mismatch) -> Divergence {
    Divergence {
        trace: path.iter().map(|action| format!("{action}\n")).collect(),
        steps: path.len(),
        waiting: None,
        states: Vec::new(),
        differences: mismatch.lines(),
        broken: Vec::new(),
    }
}
