//! Warns of faults and actors that never acted, so that a verdict is not taken to cover them.

use crate::exit::Failure;
use crate::model::{Model, Source, Target};
use fencepost_runs::instrumented::{self, Instrumented};
use fencepost_search::{Checks, Options, run_bfs};
use fencepost_spec::extended::ExtendedWorld;
use fencepost_spec::world::{Activity, Idle, World};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

pub(crate) const FIRST_PASS: u64 = 20_000;

/// Whether the scenario is a user's. In a built-in one, everything acts.
pub fn is_possible(target: Target) -> bool {
    target.scenario.entry().is_some_and(|it| !it.is_built_in())
}

/// Finds them by a search of its own, for commands whose search records no coverage. `None` outside the protocol model.
pub fn search(target: Target, options: &Options) -> Result<Option<Vec<Idle>>, Failure> {
    let run = |options: &Options| -> Result<_, Failure> {
        Ok(match target.scenario.source {
            Source::Extended(entry) => {
                Some(extended(&ExtendedWorld::build(entry, target), options))
            }
            Source::Protocol(entry) => {
                let model = Instrumented::new(World::build(entry, target));
                model.search(&instrumented::checks()?, options);
                Some(model.activity().idle(&model.world))
            }
            _ => None,
        })
    };
    // Usually everything acts within the first few states.
    let first = Options {
        max_states: Some(options.max_states.unwrap_or(u64::MAX).min(FIRST_PASS)),
        ..options.clone()
    };
    match run(&first)? {
        Some(idle) if !idle.is_empty() => run(options),
        result => Ok(result),
    }
}

fn extended(model: &ExtendedWorld, options: &Options) -> Vec<Idle> {
    // The bits of an `Activity`, and one for each extended fault that was injected.
    let seen = Arc::new([AtomicU64::new(0), AtomicU64::new(0)]);
    let bits = Arc::clone(&seen);
    let checks = Checks::none().stepping(move |model: &ExtendedWorld, from, action, to| {
        let is_enabled = model.take_into(from, &action, to);
        if is_enabled {
            let events = action.base().map(|it| Activity::of(it, &to.world));
            bits[0].fetch_or(events.unwrap_or_default().0, Relaxed);
            for (fault, _) in from
                .budgets
                .iter()
                .filter(|it| !to.budgets.iter().any(|left| left == *it))
            {
                bits[1].fetch_or(1 << fault as u8, Relaxed);
            }
        }
        is_enabled
    });
    run_bfs(model, &checks, options);
    let [events, injected] = [0, 1].map(|it| seen[it].load(Relaxed));
    let mut idle = Activity(events).idle(&model.world);
    for (fault, _) in model.faults().iter() {
        idle.extend((injected >> fault as u8 & 1 == 0).then(|| Idle {
            kind: "fault",
            name: fault.name().to_owned(),
            description: format!("fault {} was never injected", fault.name()),
        }));
    }
    idle
}

/// One line for each, with the rule sets under which it was idle.
pub(crate) fn warnings<'a>(idle: impl Iterator<Item = (Target, &'a Idle)>) -> String {
    let mut rows: Vec<((&str, &str), Vec<&str>)> = Vec::new();
    for (target, it) in idle {
        let key = (target.scenario.name, it.description.as_str());
        match rows.iter_mut().find(|(known, _)| *known == key) {
            Some((_, rules)) => rules.push(target.rules_name()),
            None => rows.push((key, vec![target.rules_name()])),
        }
    }
    let line = |((scenario, what), rules): (_, Vec<_>)| {
        format!("Warning: in {scenario} ({}), {what}.\n", rules.join(", "))
    };
    rows.into_iter().map(line).collect()
}
