//! Warns of faults and actors that never acted, so that a verdict is not taken to cover them.

use crate::grouping::grouped;
use crate::model::{Catalogued, Target};
use fencepost_runs::protocol::Instrumented;
use fencepost_search::Options;
use fencepost_spec::system::{Idle, System};
use itertools::Itertools;

pub(crate) const FIRST_PASS: u64 = 20_000;

/// Whether the scenario is a user's. In a built-in one, everything acts.
pub fn is_possible(target: &Target) -> bool {
    target.scenario.entry().is_some_and(|it| !it.is_built_in())
}

/// Finds them by a search of its own, for commands whose search records no coverage. `None` outside the protocol model.
pub fn search(target: &Target, options: &Options) -> Option<Vec<Idle>> {
    let model = Instrumented::new(System::build(target.scenario.entry()?, target));
    let run = |options| {
        model.check(options);
        model.activity().idle(&model.world)
    };
    // Usually everything acts within the first few states.
    let first = Options {
        max_states: Some(options.max_states.unwrap_or(u64::MAX).min(FIRST_PASS)),
        ..options.clone()
    };
    let idle = run(&first);
    Some(if idle.is_empty() { idle } else { run(options) })
}

/// One line for each, with the rule sets under which it was idle.
pub(crate) fn warnings<'a>(idle: impl Iterator<Item = (&'a Target, &'a Idle)>) -> String {
    let idle = idle.map(|(target, it)| ((&target.scenario.name, &it.description), target));
    let mut text = String::new();
    for ((scenario, what), targets) in grouped(idle) {
        let rules = targets.iter().map(|it| it.rules_name()).join(", ");
        text += &format!("Warning: in {scenario} ({rules}), {what}.\n");
    }
    text
}
