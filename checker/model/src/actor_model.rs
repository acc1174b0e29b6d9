//! Searches a target's actor model with stateright's checker, which shares no search code or reduction with ours.

use crate::exit::Failure;
use crate::model::{Catalogued, Model, Target};
use crate::modes::Observed;
use crate::search::{self, Counterexample, Searched, Stats};
use crate::traces::{Replay, Trace, replay_states};
use fencepost_runs::any_model::Variant;
use fencepost_search::Options;
use fencepost_spec::actor_model::{self, ActorSystem, SystemAction};
use fencepost_spec::properties::{Id, Kind};
use fencepost_spec::system::System;
use fencepost_spec_models::trace_file::Expect;
use stateright::Model as _;
use std::time::Instant;

/// The default limit of generated states. Without reductions, some default scenarios do not fit in memory.
pub const MAX_GENERATED: usize = 20_000_000;

/// Whether stateright's checker can check the property.
pub fn is_checked(property: Id) -> bool {
    property.row().kind != Kind::Liveness
}

/// The actors of a target.
///
/// # Errors
/// [`Failure::Usage`] unless the scenario belongs to the protocol model.
pub fn system(target: &Target) -> Result<ActorSystem, Failure> {
    let entry = target.scenario.entry().ok_or_else(|| {
        Failure::Usage(format!(
            "only the protocol model has stateright actors, but scenario `{}` belongs to the {} model",
            target.scenario.name,
            target.scenario.kind.name()
        ))
    })?;
    Ok(ActorSystem::from_system(&System::build(entry, target)))
}

/// The target whose model has every step of the actors, and their states.
pub fn without_reductions(target: &Target) -> Target {
    target.with_every_delivery_a_step().with_every_response()
}

/// A path of the actors as a run of the target [without reductions](without_reductions).
pub fn replay_path(
    actors: &ActorSystem,
    unreduced: &Target,
    path: &[SystemAction],
) -> Option<(Trace, Replay)> {
    let (system, actions) = (actors.system(), actors.model_actions(path));
    let mut states = vec![system.initial()];
    for action in &actions {
        states.push(system.take(states.last()?, action)?);
    }
    let actions = actions.into_iter().map(System::any_action).collect();
    let states = states.into_iter().map(System::any_state).collect();
    Some(replay_states(unreduced, actions, states))
}

/// Checks the safety properties. stateright computes no digest and counts no terminal states, so those statistics are empty.
pub(crate) fn search(target: &Target, options: &Options) -> Result<Searched, Failure> {
    let limit = options
        .max_states
        .map_or(MAX_GENERATED, |it| it.try_into().unwrap_or(usize::MAX));
    let started = Instant::now();
    let actors = system(target)?;
    let report = actors.search(options.threads, Some(limit));
    let found = report.counterexamples.iter();
    let found = found.map(|found| counterexample(target, found, options));
    let counterexamples: Vec<_> = found.collect::<Result<_, _>>()?;
    let seconds = started.elapsed().as_secs_f64();
    let distinct = report.distinct as f64;
    let is_complete = report.generated < limit as u64;
    let stats = Stats {
        distinct: report.distinct,
        generated: report.generated,
        depth: report.depth.try_into().unwrap_or(u32::MAX),
        seconds,
        per_second: distinct / seconds.max(1e-9),
        // The birthday bound for stateright's 64-bit fingerprints.
        collision_probability: distinct * distinct / 2f64.powi(65),
        verdict: match (counterexamples.is_empty(), is_complete) {
            (false, _) => "violated",
            (true, true) => "holds",
            (true, false) => "incomplete",
        },
        incomplete: (!is_complete)
            .then(|| format!("the limit of {limit} generated states was reached")),
        ..Stats::default()
    };
    Ok(Searched {
        stats,
        counterexamples,
        observed: Observed {
            invariants: actors.system().coverage(),
            ..Observed::default()
        },
    })
}

/// A trace of stateright's path or, if no trace file can express that, our engine's shortest trace of the same property.
///
/// # Errors
/// [`Failure::Internal`] with stateright's path if our engine finds no violation: a reduction then hides one.
pub fn counterexample(
    target: &Target,
    found: &actor_model::Counterexample,
    options: &Options,
) -> Result<Counterexample, Failure> {
    if let Some(converted) = convert(target, found) {
        return Ok(converted);
    }
    let options = Options {
        stop_when: found.property.bit().into(),
        max_states: None,
        ..options.clone()
    };
    let native = search::search(target, None, &options)?;
    native.into_counterexample(found.property).ok_or_else(|| {
        Failure::Internal(format!(
            "the engines disagree: only stateright finds a violation of {} in {}:\n{}",
            found.property.name(),
            target.title(),
            found.steps.join("\n")
        ))
    })
}

/// The trace makes every delivery a step, but keeps the scenario's pruning, so steps on pruned messages are dropped. `None` if
/// the violation needs one of them, such as a stale verification response that a retried batch accepts.
fn convert(target: &Target, found: &actor_model::Counterexample) -> Option<Counterexample> {
    let property = found.property;
    let target = target.with_every_delivery_a_step();
    let world = System::build(target.scenario.entry()?, &target);
    let (mut state, mut actions) = (world.initial(), Vec::new());
    for action in &found.actions {
        let mut enabled = Vec::new();
        world.actions(&state, &mut enabled);
        if enabled.contains(action)
            && let Some(next) = world.next_state(&state, *action)
        {
            state = next;
            actions.push(*action);
        }
    }
    if world.final_violations(&state) & property.bit() == 0 {
        return None;
    }
    Some(Counterexample {
        property,
        trace: Trace::new::<System>(&target, Expect::Violates(vec![property]), &actions),
        terminal: world.violations(&state) & property.bit() == 0,
        last_action: actions.last().and_then(System::action_name),
        sampled_faults: None,
        variants: Vec::new(),
    })
}
