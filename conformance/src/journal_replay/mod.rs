//! Replays paths of the journal model against the broker's node, commit gate and storage, on a simulated disk.
//!
//! A node cannot be copied, so this is a sample of complete paths rather than a search. The paths prefer transitions that
//! no earlier path took, and are the same in every run.

mod broker;
mod client;
mod path;

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::time::Instant;

use fencepost_spec::journal::catalogue::Entry;
use fencepost_spec::journal::{Action, Node};
use fencepost_spec::scenario::RuleSet;
use fencepost_storage::Random;
use serde::Serialize;

use path::Path;

/// Ends a path on which a client retries for ever.
const MAX_STEPS: usize = 300;

/// The result for one scenario under one rule set.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Replay {
    /// The scenario's name.
    pub scenario: &'static str,
    /// `tv1` or `tv2`.
    pub rules: &'static str,
    /// The paths replayed.
    pub paths: u64,
    /// The distinct model transitions on them.
    pub transitions: usize,
    /// The kills and power losses on them.
    pub crashes: u64,
    /// Wall time.
    pub seconds: f64,
    /// The steps up to the first difference, and the difference.
    pub divergence: Option<String>,
}

/// Replays up to `paths` paths, stopping at the first difference.
pub fn replay(entry: &Entry, rules: RuleSet, paths: u64) -> Replay {
    let began = Instant::now();
    let mut model = entry.node(rules, None);
    // The node handles each request in one step, and responds even if the error is retriable or the client no longer waits.
    model.scenario.stepwise = false;
    model.scenario.actors.prune = false;
    model.scenario.actors.blocking = false;
    let model = Node::new(model.scenario, model.rules);
    let mut replay = Replay {
        scenario: entry.name,
        rules: rules.name(),
        ..Replay::default()
    };
    let mut visits = HashMap::new();
    while replay.paths < paths && replay.divergence.is_none() {
        let mut actions = Vec::new();
        replay.divergence = walk(&model, replay.paths, &mut visits, &mut actions)
            .err()
            .map(|difference| {
                let lines = actions.iter().map(|action| format!("  {action}\n"));
                lines.chain([difference]).collect()
            });
        replay.paths += 1;
        replay.crashes += actions.iter().filter(|it| is_crash(it)).count() as u64;
    }
    replay.transitions = visits.len();
    replay.seconds = began.elapsed().as_secs_f64();
    replay
}

fn is_crash(action: &Action) -> bool {
    matches!(action, Action::CutPower | Action::Kill(_))
}

fn walk(
    model: &Node,
    seed: u64,
    visits: &mut HashMap<u64, u64>,
    actions: &mut Vec<Action>,
) -> Result<(), String> {
    let mut random = Random::new(seed);
    let mut path = Path::new(model, seed)?;
    // A crash is always enabled, so a uniform choice would spend the budget in the first few steps.
    let mut calm = random.below(30);
    for _ in 0..MAX_STEPS {
        let choices = path.enabled().into_iter().map(|action| {
            let transition =
                BuildHasherDefault::<DefaultHasher>::new().hash_one((path.state(), action));
            let is_untimely = is_crash(&action) != (calm == 0);
            let visited = visits.get(&transition).copied();
            (is_untimely, visited, random.number(), transition, action)
        });
        let Some((.., transition, action)) = choices.min() else {
            break;
        };
        calm = calm.checked_sub(1).unwrap_or_else(|| random.below(10));
        *visits.entry(transition).or_default() += 1;
        actions.push(action);
        path.take(action)?;
    }
    Ok(())
}
