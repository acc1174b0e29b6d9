//! Warns of faults and actors that never acted, so that a verdict is not taken to cover them.

use crate::exit::Failure;
use crate::model::{Model, Target};
use fencepost_runs::instrumented::{self, Instrumented};
use fencepost_search::Options;
use fencepost_spec::world::{Idle, World};

const FIRST_PASS: u64 = 20_000;

/// Finds them by a search of its own, for commands whose search records no coverage. `None` outside the protocol model.
pub fn search(target: Target, options: &Options) -> Result<Option<Vec<Idle>>, Failure> {
    let Some(entry) = target.scenario.protocol() else {
        return Ok(None);
    };
    let model = Instrumented::new(World::build(entry, target));
    // Usually everything acts within the first few states.
    let first = options.max_states.unwrap_or(u64::MAX).min(FIRST_PASS);
    for max_states in [Some(first), options.max_states] {
        let options = Options {
            max_states,
            ..options.clone()
        };
        let outcome = model.search(&instrumented::checks()?, &options);
        if outcome.incomplete.is_none() || model.activity().idle(&model.world).is_empty() {
            break;
        }
    }
    Ok(Some(model.activity().idle(&model.world)))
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
