//! The searches that check a target's properties: one of its states, terminal ones included, and one of its fair cycles.

use super::{has_cycle_search, may_retry_for_ever};
use crate::args::Engine;
use crate::exit::Failure;
use crate::model::{Model, Target};
use crate::modes::{How, Method};
use crate::regression::{Comparison, baseline};
use crate::search::{Searched, search};
use crate::{actor_model, idle};
use fencepost_search::{Options, StorageError};
use fencepost_spec::properties::fair::ON_CYCLES;
use fencepost_spec::properties::{Id, WITH_LASSOS};

/// One search of a plan.
pub(crate) struct Search {
    pub target: Target,
    baseline: Target,
    skipped: Vec<&'static str>,
    /// The known violations that it must find.
    required: Vec<Id>,
}

/// The result of one search.
pub(crate) struct Checked {
    pub target: Target,
    pub searched: Searched,
    pub comparison: Comparison,
    /// What the method cannot check, even without limits.
    pub skipped: Vec<&'static str>,
    /// The known violations that it should have found, and did not.
    pub missing: Vec<Id>,
}

/// The searches of `target`, which is the scenario as `written` with a mutant or rule changes.
pub(crate) fn searches(written: &Target, target: &Target, method: &Method) -> Vec<Search> {
    let mut cycles = on_cycles(target);
    let (mut skipped, mut required) = (Vec::new(), target.known_violations());
    if method.engine == Engine::Stateright {
        skipped.push("liveness (L1 to L5, and on cycles that a commit becomes visible in S1), which stateright's engine does not check");
        required.retain(|id| actor_model::is_checked(*id));
        cycles = None;
    } else if matches!(method.how, How::Simulate(_)) {
        skipped.push("the states that no random walk visited");
        skipped.extend(cycles.take().map(|_| "liveness on cycles"));
        required.clear();
    } else if may_retry_for_ever(target) {
        // A livelock has no terminal state, and the search of cycles finds the violations that have one too.
        required.retain(|id| !ON_CYCLES.contains(id));
    }
    skipped.extend(omitted(target, None));
    let states = Search {
        target: target.clone(),
        baseline: baseline(written),
        skipped,
        required,
    };
    let cycles = cycles.map(|target| {
        // A known violation of S1 may be of its safety clause.
        let mut required = target.known_violations();
        required.retain(|id| ON_CYCLES.contains(id));
        Search {
            target,
            baseline: states.baseline.clone(),
            skipped: Vec::new(),
            required,
        }
    });
    [states].into_iter().chain(cycles).collect()
}

/// The target for the search of fair cycles, if that is a separate one.
fn on_cycles(target: &Target) -> Option<Target> {
    (!target.fair && has_cycle_search(target)).then_some(Target {
        fair: true,
        ..target.clone()
    })
}

/// The counterexamples that `fencepost check` reports. It stops once the `wanted` property is decided. The statistics are those of
/// the first search.
pub fn violations(
    target: &Target,
    wanted: Option<Id>,
    options: Options,
) -> Result<Searched, Failure> {
    let options = Options {
        stop_when: wanted.map_or(0, |id| id.bit().into()),
        ..options
    };
    let mut all = compared(target, wanted, &options)?;
    let is_open = wanted.is_none_or(|id| WITH_LASSOS.contains(&id) && all.trace(id).is_none());
    if let Some(target) = on_cycles(target).filter(|_| is_open && all.stats.incomplete.is_none()) {
        let mut cycles = compared(&target, wanted, &options)?;
        cycles
            .counterexamples
            .retain(|lasso| all.trace(lasso.property).is_none());
        all.counterexamples.extend(cycles.counterexamples);
        all.stats.incomplete = cycles.stats.incomplete;
    }
    if let Some(skipped) = omitted(target, wanted) {
        let reason = format!("it skips {skipped}");
        all.stats.incomplete.get_or_insert(reason);
    }
    Ok(all)
}

/// One search, in which a known violation hides none that a user's edit causes.
fn compared(target: &Target, wanted: Option<Id>, options: &Options) -> Result<Searched, Failure> {
    let mut searched = search(target, None, options)?;
    if target.mutant.is_some() || idle::is_possible(target) {
        let found = &mut searched.counterexamples;
        found.retain(|it| wanted.is_none_or(|id| it.property == id));
        let baseline = baseline(&target.with_mutant(None)?);
        Comparison::of(target, &baseline, &mut searched, Some(options))?;
    }
    Ok(searched)
}

/// The properties that the model leaves unchecked in some states, if the `wanted` one is among them.
pub fn omitted(target: &Target, wanted: Option<Id>) -> Option<&'static str> {
    let (mask, omitted) = target.model().omitted_properties()?;
    wanted
        .is_none_or(|id| mask & id.bit() != 0)
        .then_some(omitted)
}

impl Search {
    pub(crate) fn run(&self, method: &Method, options: &Options) -> Result<Checked, Failure> {
        let (target, mut searched) = (&self.target, self.execute(method, options)?);
        // Further searches are exhaustive, so they would exceed a limit that this one has reached.
        let is_complete = searched.stats.incomplete.is_none();
        let more = is_complete.then_some(options);
        let comparison = Comparison::of(target, &self.baseline, &mut searched, more)?;
        if method.reports_details && method.engine == Engine::Stateright {
            // With its reductions, our engine covers at least as much in as many states.
            let mut options = options.clone();
            options.max_states = Some(searched.stats.generated + 1);
            searched.observed.idle = idle::search(target, &options);
        } else if searched.observed.idle.is_none() && !target.fair && idle::is_possible(target) {
            // A resumed search does not record who acts.
            let mut options = options.clone();
            if !is_complete {
                options.max_states = Some(idle::FIRST_PASS);
            }
            searched.observed.idle = idle::search(target, &options);
        }
        let mut missing = self.required.clone();
        missing.retain(|id| searched.trace(*id).is_none());
        Ok(Checked {
            target: target.clone(),
            searched,
            comparison,
            skipped: self.skipped.clone(),
            missing,
        })
    }

    fn execute(&self, method: &Method, options: &Options) -> Result<Searched, Failure> {
        if method.engine == Engine::Stateright {
            return actor_model::search(&self.target, options);
        }
        match search(&self.target, Some(method), options) {
            Err(Failure::Checkpoint {
                source: StorageError::OtherModel { .. },
                ..
            }) => {
                eprintln!(
                    "warning: the model has changed since the checkpoint of {}, so the search starts again",
                    self.target.title()
                );
                search(&self.target, Some(&method.restarted()), options)
            }
            searched => searched,
        }
    }
}
