//! Checks the properties of a target. The result does not depend on the model's types.

use crate::exit::Failure;
use crate::model::{AnyAction, AnyModel, AnyState, Catalogued, Model, Target};
use crate::modes::{self, Checkpoint, How, Method, Observed};
use crate::select;
use crate::traces::{Trace, replay};
use fencepost_runs::any_model::{self, Search};
use fencepost_runs::protocol;
use fencepost_search::{Checks, Hit, HitPlace, Options, Outcome, Reason, Verdict};
use fencepost_spec::properties::Id;
use fencepost_spec::system::System;
use fencepost_spec_models::scenarios::pairs::Faults;
use fencepost_spec_models::trace_file::Expect;
use serde::Serialize;

pub struct Searched {
    pub stats: Stats,
    /// One for each violated property.
    pub counterexamples: Vec<Counterexample>,
    pub observed: Observed,
}

#[derive(Default, Serialize)]
pub struct Stats {
    pub distinct: u64,
    pub generated: u64,
    pub depth: u32,
    pub terminal: u64,
    /// Terminal states with unfinished work.
    pub deadlocks: u64,
    pub digest: String,
    pub seconds: f64,
    pub per_second: f64,
    pub bytes_per_state: f64,
    pub collision_probability: f64,
    pub verdict: &'static str,
    /// Why the search stopped early.
    pub incomplete: Option<String>,
}

pub struct Counterexample {
    pub property: Id,
    pub trace: Trace,
    /// Whether the violation is that the run ends here.
    pub terminal: bool,
    pub last_action: Option<String>,
    /// The faults that it needs, if each walk sampled a few of the scenario's.
    pub sampled_faults: Option<Faults>,
    /// The shortest counterexample for each last action.
    pub variants: Vec<Self>,
}

impl Searched {
    pub fn violated(&self) -> Vec<Id> {
        self.counterexamples.iter().map(|it| it.property).collect()
    }

    pub fn trace(&self, property: Id) -> Option<&Trace> {
        let mut all = self.counterexamples.iter();
        Some(&all.find(|it| it.property == property)?.trace)
    }

    pub(crate) fn into_counterexample(self, property: Id) -> Option<Counterexample> {
        let mut all = self.counterexamples.into_iter();
        all.find(|it| it.property == property)
    }
}

/// Searches the states of a target, or its fair cycles. Without a method: breadth first and in memory.
pub fn search(
    target: &Target,
    method: Option<&Method>,
    options: &Options,
) -> Result<Searched, Failure> {
    let Some(run) = target.run() else {
        let method = method.unwrap_or(&Method::IN_MEMORY);
        let (outcome, observed) = of_other_model(target, method, options)?;
        return searched::<AnyModel>(target, outcome, observed);
    };
    let model = System::build(&run.0, target);
    if target.fair {
        return fair_cycles(&model, target, options);
    }
    let (outcome, observed) = match method {
        Some(method) => modes::search(method, &run, &target.title(), model, options)?,
        None => (protocol::search(&model, options), Observed::default()),
    };
    searched::<System>(target, outcome, observed)
}

/// The other models share one compiled search, which records no coverage and has no symmetry reduction.
fn of_other_model(
    target: &Target,
    method: &Method,
    options: &Options,
) -> Result<(any_model::Found, Observed), Failure> {
    let checks = Checks::new(
        target.property_names().iter().copied(),
        |model: &AnyModel, state| u64::from(model.violations(state)),
        |model: &AnyModel, state| u64::from(model.terminal_violations(state)),
    )?
    .stepping(any_model::step)
    .prefetching(AnyState::content)
    .pacing(AnyAction::fingerprint, AnyModel::budgets_digest);
    let name = target.title();
    let checkpoint = Checkpoint::of(method, &name, name.clone(), None)?;
    let mut observed = Observed::default();
    if method.symmetry {
        observed.ignored_flags.push("--symmetry on");
    }
    if method.spill.is_some() {
        observed.ignored_flags.push("--spill");
    }
    let search = Search {
        model: &target.model(),
        checks: &checks,
        options,
    };
    let outcome = match (&method.how, checkpoint) {
        (How::Dfs, _) => search.depth_first(),
        (How::Simulate(walks), _) => search.walks(*walks),
        (How::Bfs(_), None) => search.breadth_first(),
        (How::Bfs(_), Some(kept)) => search
            .stored(&kept.storage, kept.visited_memory)
            .map_err(|source| kept.failed(source))?,
    };
    Ok((outcome, observed))
}

/// Searches the states that no [known cause](Model::is_known_cause) precedes.
pub(crate) fn search_without_known_causes(
    target: &Target,
    options: &Options,
) -> Result<Searched, Failure> {
    // A run may end before a fault, but not before another step that was left out.
    let terminal = |model: &AnyModel, state: &AnyState| {
        let is_fault = |(_, next): &_| AnyModel::faults_left(next) < AnyModel::faults_left(state);
        match model.successors(state).iter().all(is_fault) {
            true => u64::from(model.terminal_violations(state)),
            false => 0,
        }
    };
    let violated = |model: &AnyModel, state: &AnyState| u64::from(model.violations(state));
    let checks = Checks::new(target.property_names().iter().copied(), violated, terminal)?;
    let checks = checks
        .prefetching(AnyState::content)
        .stepping(|model, from, action, to| {
            any_model::step(model, from, action, to) && !model.is_known_cause(from, &action, to)
        });
    let search = Search {
        model: &target.model(),
        checks: &checks,
        options,
    };
    searched::<AnyModel>(target, search.breadth_first(), Observed::default())
}

fn searched<M: Model>(
    target: &Target,
    outcome: Outcome<M::State, M::Action>,
    observed: Observed,
) -> Result<Searched, Failure> {
    let mut counterexamples = Vec::new();
    for (at, hit) in outcome.violations.iter().enumerate() {
        let property = target.property(&hit.name)?;
        let budgets = observed.sampled_faults.get(at);
        let target = budgets.map_or_else(|| target.clone(), |it| target.with_faults(*it));
        let claim = Expect::Violates(vec![property]);
        let convert = |hit: &Hit<M::State, M::Action>| Counterexample {
            property,
            trace: Trace::new::<M>(&target, claim.clone(), &hit.trace.actions),
            terminal: hit.place == HitPlace::Terminal,
            last_action: hit.trace.actions.last().and_then(M::action_name),
            sampled_faults: budgets
                .map(|it| Faults::from_iter(it.faults().map(|(fault, _)| fault))),
            variants: Vec::new(),
        };
        let variants = outcome.ways.iter().filter(|it| it.bit == hit.bit);
        counterexamples.push(Counterexample {
            variants: variants.map(convert).collect(),
            ..convert(hit)
        });
    }
    let stats = Stats {
        distinct: outcome.distinct,
        generated: outcome.generated,
        depth: outcome.depth,
        terminal: outcome.terminal,
        deadlocks: outcome.deadlocks,
        seconds: outcome.seconds,
        bytes_per_state: outcome.bytes_per_state,
        collision_probability: outcome.collision_probability,
        digest: outcome.digest.to_string(),
        per_second: outcome.per_second(),
        verdict: verdict(outcome.verdict()),
        incomplete: outcome.incomplete.map(|it| it.to_string()),
    };
    Ok(Searched {
        stats,
        counterexamples,
        observed,
    })
}

/// Each lasso is checked again from the text of its steps, by code that shares nothing with the search.
fn fair_cycles(world: &System, target: &Target, options: &Options) -> Result<Searched, Failure> {
    let outcome = protocol::cycles(world, options);
    if outcome.incomplete == Some(Reason::NotReproducible) {
        return Err(Failure::Internal("a lasso does not replay".to_owned()));
    }
    let mut counterexamples = Vec::new();
    for lasso in &outcome.violations {
        let property = select::property(&lasso.property)?;
        let claim = Expect::Lasso(property, lasso.loop_start);
        let trace = Trace::new::<System>(target, claim, &lasso.trace.actions);
        if !replay(&trace)?.as_expected {
            return Err(Failure::Internal(format!("not a lasso: {trace}")));
        }
        counterexamples.push(Counterexample {
            property,
            trace,
            terminal: lasso.stutters(),
            last_action: None,
            sampled_faults: None,
            variants: Vec::new(),
        });
    }
    let stats = Stats {
        distinct: outcome.distinct,
        generated: outcome.edges + 1,
        depth: outcome.depth,
        digest: outcome.digest.to_string(),
        seconds: outcome.seconds,
        per_second: outcome.distinct as f64 / outcome.seconds.max(1e-9),
        collision_probability: outcome.collision_probability,
        verdict: verdict(outcome.verdict()),
        incomplete: outcome.incomplete.map(|it| it.to_string()),
        ..Stats::default()
    };
    Ok(Searched {
        stats,
        counterexamples,
        observed: Observed::default(),
    })
}

fn verdict(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Holds => "holds",
        Verdict::Violated => "violated",
        Verdict::Incomplete(_) => "incomplete",
    }
}
