//! Replays one trace on both sides.

use super::walk::{Stride, Walk};
use crate::actors::Excluded;
use crate::deviations::{APPLIED_MARKER, protocol_fixes};
use crate::step::Comparison;
use crate::{Counters, Deviation, Divergence, Exclusion, deviations};
use fencepost_spec::system::Action;
use fencepost_spec::trace::NotEnabled;
use fencepost_spec_models::trace_file::TraceFile;
use stateright::Model;
use thiserror::Error;

/// Why a trace does not show that the two sides agree.
#[derive(Clone, Debug, Error)]
pub enum ReplayError {
    /// A line of the trace is not enabled in the model.
    #[error(transparent)]
    NotEnabled(#[from] NotEnabled),
    /// The sides differ.
    #[error("model and production differ at step {}", .0.steps)]
    Differs(Box<Divergence>),
    /// A step is excluded from the comparison, and the sides are in different states after it.
    #[error("step {step} is excluded: {what}")]
    Excluded {
        /// The step number, starting at 1.
        step: usize,
        /// The [rule](Deviation::rule) by which Fencepost differs, or a description of what is excluded.
        what: &'static str,
        /// The reason for the exclusion.
        reason: &'static str,
    },
}

/// Replays a trace on the model and on production, comparing every step and every waiting request. Returns the number of steps.
/// If the trace names a mutant, only the model is mutated.
///
/// # Errors
/// [`ReplayError`] at the first step that cannot be taken or on which the sides differ.
pub fn replay(trace: &TraceFile) -> Result<usize, ReplayError> {
    // A trace does not say whether a walk or a search found it, and its divergence may depend on their timestamps.
    let with = |clocks| follow(trace, clocks, &mut Counters::default());
    match with(Clocks::Running) {
        Ok(_) => with(Clocks::Fixed),
        error => error,
    }
}

/// The rule behind a [`ReplayError::Excluded`], unless the step is beyond a limit of the harness.
pub fn deviation_at(trace: &TraceFile, step: usize, what: &str) -> Option<Deviation> {
    match first_deviation(trace, &trace.replay().ok()?.actions) {
        Some((at, deviation)) if at == step => Some(deviation),
        Some(_) | None => Deviation::of_exclusion(what),
    }
}

/// The first step that the model disables or takes differently under one of Fencepost's rules. Production turns off
/// the fixes that have a switch, and so follows the trace there. It also follows a marker that Kafka's group applies later.
fn first_deviation(trace: &TraceFile, actions: &[Action]) -> Option<(usize, Deviation)> {
    changed_steps(trace, actions, deviations(&trace.scenario, trace.rules))
        .filter(|(_, it)| !protocol_fixes::has_switch(it.rule) && *it != APPLIED_MARKER)
        .min_by_key(|(step, _)| *step)
}

/// The fixes that production turns off to follow this trace, each with the first step that it would change.
pub fn disabled_fixes(trace: &TraceFile) -> Vec<(usize, Deviation)> {
    let actions = trace.replay().map(|run| run.actions).unwrap_or_default();
    changed_steps(trace, &actions, deviations(&trace.scenario, trace.rules))
        .filter(|(_, deviation)| protocol_fixes::has_switch(deviation.rule))
        .collect()
}

/// The rules of our broker that a replay does not apply, each with the first step of this trace that it would change.
#[doc(hidden)]
pub fn unapplied_rules(trace: &TraceFile) -> Vec<(usize, Deviation)> {
    let actions = trace.replay().map(|run| run.actions).unwrap_or_default();
    changed_steps(trace, &actions, crate::deviations::outside_lockstep()).collect()
}

fn changed_steps(
    trace: &TraceFile,
    actions: &[Action],
    candidates: Vec<Deviation>,
) -> impl Iterator<Item = (usize, Deviation)> {
    let first_step = move |deviation: Deviation| {
        let changed = TraceFile {
            scenario: trace.scenario.with_settings(&[deviation.setting()]),
            ..trace.clone()
        };
        let mut runs = [trace, &changed]
            .map(TraceFile::system)
            .map(|model| (model.init_states().remove(0), model));
        let at = actions.iter().position(|action| {
            let [original, changed] = runs.each_mut().map(|(state, model)| {
                *state = model.take(state, action)?;
                Some((model.violated(state), state.without_latent_faults()))
            });
            original != changed
        })?;
        Some((at + 1, deviation))
    };
    candidates.into_iter().filter_map(first_step)
}

#[derive(Clone, Copy)]
enum Clocks {
    /// They advance with every step, as in a walk.
    Running,
    /// Each step has the time that a search gives it.
    Fixed,
}

fn follow(
    trace: &TraceFile,
    clocks: Clocks,
    counters: &mut Counters,
) -> Result<usize, ReplayError> {
    let actions = trace.replay().map(|run| run.actions)?;
    // A rule may cancel a mutant's effect, but production differs there because it lacks the mutant.
    let deviation = first_deviation(trace, &actions).filter(|_| trace.mutant.is_none());
    let lockstep = Comparison::new(trace.system());
    let agrees = |walk: &Walk| match walk.divergence(
        &lockstep.model,
        &trace.scenario,
        trace.rules,
        trace.mutant,
    ) {
        Some(divergence) => Err(ReplayError::Differs(Box::new(divergence))),
        None => Ok(()),
    };
    let (mut walk, production) = lockstep.begin(counters);
    agrees(&walk)?;
    let production = production.expect("the initial states agree");
    let mut production = match clocks {
        Clocks::Running => production.with_running_clocks(&walk.last.world),
        Clocks::Fixed => production,
    };
    for (step, action) in (1..).zip(&actions) {
        let stride = lockstep.stride(&mut walk, &mut production, action, counters);
        if let Stride::Excluded(Excluded { what, reason }) = stride {
            return Err(ReplayError::Excluded { step, what, reason });
        }
        if let Some((_, Deviation { rule: what, reason })) = deviation.filter(|(at, _)| *at == step)
        {
            return Err(ReplayError::Excluded { step, what, reason });
        }
        agrees(&walk)?;
    }
    Ok(actions.len())
}

/// Why production cannot be expected to diverge from a mutant's trace: the mutant changes none of its steps, or only parts for
/// which both sides use the model. `None` if production must diverge.
pub fn out_of_sight(trace: &TraceFile) -> Option<&'static str> {
    let right = trace.scenario.protocol_rules(trace.rules);
    let world = trace.system();
    let mut clients = world.rules.clone();
    clients.client = right.client.clone();
    let mut assuming = world.rules.clone();
    assuming.storage.evict_only_when_quiet = right.storage.evict_only_when_quiet;
    if trace.mutant.is_none() {
        None
    } else if world.rules == right {
        Some("the mutant is Kafka's own behaviour and changes no rule")
    } else if clients == right && leaves_a_client_out(trace) {
        Some("the faulty client is excluded before that step")
    } else if assuming == right {
        Some("the mutant lifts an assumption about the environment, which no broker can enforce")
    } else if diverges_in_the_next_fetch(trace) {
        Some(
            "the trace ends before a consumer fetches, and the implementation differs from the mutant in that fetch",
        )
    } else {
        None
    }
}

/// S2 is violated as soon as a consumer could read a wrong record, so a trace may end before the fetch that its mutant changes.
fn diverges_in_the_next_fetch(trace: &TraceFile) -> bool {
    let fetch = "reader/0 take_bound\nreader/0 take_data\nreader/0 take_aborted\n";
    TraceFile::read(&format!("{trace}{fetch}")).is_ok_and(|longer| {
        matches!(replay(&longer), Err(ReplayError::Differs(found)) if found.steps > trace.lines.len())
    })
}

/// Whether a client is excluded from the comparison before the trace ends.
fn leaves_a_client_out(trace: &TraceFile) -> bool {
    let mut counters = Counters::default();
    let followed = follow(trace, Clocks::Running, &mut counters).is_ok();
    let mut met = counters.exclusions.keys();
    followed && met.any(|it| matches!(it, Exclusion::Client(gap) if gap.leaves_out()))
}
