//! Breadth-first search of the product of model and production.

use super::fingerprint_map::{FingerprintMap, FingerprintSet};
use super::reachable::reachable_states;
use super::step_cache::{MachineIds, Origin, StepCache};
use super::walk::Walk;
use crate::actors::differing_parts;
use crate::deviations::{implemented, implemented_model, may_repair};
use crate::map::{applied_group, with_ghosts};
use crate::report::run::{HiddenRow, Properties, crash_rows, rows};
use crate::step::Comparison;
use crate::step::compare::abstracted;
use crate::{Case, Counters, Mismatch, PropertyVerdicts, Report, Run, Tamper};
use fencepost_search::Fingerprint;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::{Entry, RuleSet};
use fencepost_spec::system::{Action, Actors, State};
use fencepost_spec_models::scenarios::built_in;
use rayon::prelude::*;
use stateright::Model;
use std::collections::{BTreeMap, VecDeque, hash_map};
use std::time::Instant;

/// Bounds and faults of a run.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// The maximum number of pairs to explore, or `None` for no limit.
    pub max_pairs: Option<usize>,
    /// A fault that a test injects.
    pub tamper: Option<Tamper>,
    /// Whether to skip comparison and check production only against the properties.
    pub only_properties: bool,
}

/// Runs these cases in parallel and reports them in their original order. Skips cases whose scenario does not exist.
pub fn run(cases: &[Case], options: Options) -> Report {
    let found: Vec<_> = cases
        .iter()
        .filter_map(|case| Some((built_in(case.scenario)?, case.rules)))
        .collect();
    run_all(&found, options)
}

/// Runs these catalogue entries in parallel.
pub fn run_all(found: &[(Entry, RuleSet)], options: Options) -> Report {
    // Runs differ widely in size, so each is a job of its own.
    let jobs = found.par_iter().with_max_len(1);
    let runs = jobs.map(|(entry, rules)| run_case(entry, *rules, options));
    Report::of(runs.collect())
}

/// Runs one scenario under one rule set, with Fencepost's [deviations](crate::deviations()) from it.
pub fn run_case(entry: &Entry, rules: RuleSet, options: Options) -> Run {
    Product::default().run(entry, rules, options)
}

/// Runs one scenario under one rule set, and also returns the number of [reachable states](crate::reachable_states).
pub fn run_case_counted(entry: &Entry, rules: RuleSet, options: Options) -> (Run, u64) {
    let mut product = Product::default();
    let run = product.run(entry, rules, options);
    let reachable = match run.complete && !product.counters.have_cut() {
        true => run.model_states,
        false => reachable_states(entry, rules),
    };
    (run, reachable)
}

/// The oracle for [`run_case`]: production takes every step, and the properties are evaluated on each side.
pub fn run_case_uncached(entry: &Entry, rules: RuleSet, options: Options) -> Run {
    let mut product = Product {
        is_uncached: true,
        ..Product::default()
    };
    product.run(entry, rules, options)
}

/// How a pair was reached: its parent pair and the action.
#[derive(Clone, Copy, Default)]
struct Link {
    parent: u32,
    candidate: u32,
}

/// The first production state seen with a model state.
struct Met {
    machines: MachineIds,
    has_others: bool,
}

struct Pair {
    index: u32,
    state: State,
    machines: MachineIds,
}

/// A divergence at a pair, or in a step from it.
struct Found {
    at: u32,
    action: Option<Action>,
    /// The waiting request, if the sides differ on one.
    waiting: Option<Action>,
    sides: Option<(Actors, Actors)>,
    mismatch: Mismatch,
}

impl Found {
    fn at(at: u32, mismatch: Mismatch) -> Self {
        Self {
            at,
            action: None,
            waiting: None,
            sides: None,
            mismatch,
        }
    }
}

#[derive(Default)]
struct Product {
    is_uncached: bool,
    seen: FingerprintMap<Met>,
    /// The pairs other than the first of each model state.
    further_pairs: FingerprintSet,
    /// The first two production states of each model state that has several.
    hidden: Vec<[MachineIds; 2]>,
    hidden_reasons: Vec<HiddenRow>,
    impl_states: FingerprintSet,
    links: Vec<Link>,
    queue: VecDeque<Box<Pair>>,

    refused: u64,
    counters: Counters,
    verdicts: PropertyVerdicts,
}

impl Product {
    fn run(&mut self, entry: &Entry, rules: RuleSet, options: Options) -> Run {
        let began = Instant::now();
        let mut lockstep = Comparison::new(implemented_model(entry, rules));
        lockstep.tamper = options.tamper;
        if options.only_properties {
            lockstep.compares = false;
            self.is_uncached = true;
        }
        let outcome = self.explore(&lockstep, options.max_pairs);
        let expected = entry.runs.iter().find(|(it, _)| *it == rules);
        let mut expected = expected.map_or(Vec::new(), |(_, expected)| expected.to_vec());
        // Fencepost rejects a takeover under TV1, which is fatal to a producer that has not been fenced.
        let mut scripts = lockstep.model.scenario.workloads.iter();
        if rules != RuleSet::Tv2 && scripts.any(|script| script.takes_over.is_some()) {
            expected.push(Id::S7);
        }
        let complete = outcome.as_ref().is_ok_and(|complete| *complete);
        // Kafka's violations may lie beyond a step that production lacks, or depend on a rule that it does not follow.
        let reaches_all = complete && !self.counters.have_cut() && !may_repair(entry, rules);
        let divergence = outcome.err().and_then(|found| {
            let walk = self.walk_to(&lockstep, *found);
            lockstep.divergence(&walk, &implemented(entry, rules), rules)
        });
        Run {
            scenario: entry.name.to_owned(),
            rules: entry.rules_name(rules).to_owned(),
            model_states: self.seen.len() as u64,
            edges: self.verdicts.steps,
            refused_actions: self.refused,
            impl_states: self.impl_states.len() as u64,
            hidden_states: self.hidden.len() as u64,
            hidden_reasons: std::mem::take(&mut self.hidden_reasons),
            complete,
            properties: Properties::new(&self.verdicts, &expected, reaches_all),
            invariants: entry.invariants().to_vec(),
            crash_points: crash_rows(&self.counters),
            exclusions: rows(&self.counters),
            seconds: began.elapsed().as_secs_f64(),
            divergence,
        }
    }

    /// Returns `true` if every pair was explored, and `false` if the bound was reached.
    fn explore(
        &mut self,
        lockstep: &Comparison,
        max_pairs: Option<usize>,
    ) -> Result<bool, Box<Found>> {
        let at_start = |mismatch| Box::new(Found::at(0, mismatch));
        let (_, started) = lockstep.start(&mut self.counters).map_err(at_start)?;
        let (mut cache, machines) = StepCache::new(lockstep, started.production, !self.is_uncached);
        let mut scratch = lockstep.model.initial();
        self.visit(&cache, &scratch, machines, Link::default())
            .map_err(at_start)?;
        let mut outcome = Ok(true);
        while let Ok(true) = outcome
            && let Some(pair) = self.queue.pop_front()
        {
            let expanded = self.expand(&mut cache, &pair, &mut scratch);
            outcome = expanded.map(|()| max_pairs.is_none_or(|most| self.links.len() <= most));
        }
        cache.add_counters_to(&mut self.counters);
        self.hidden_reasons = hidden_reasons(&cache, &self.hidden);
        outcome
    }

    /// `after` is scratch space for the successors.
    fn expand(
        &mut self,
        cache: &mut StepCache<'_>,
        pair: &Pair,
        after: &mut State,
    ) -> Result<(), Box<Found>> {
        let lockstep = cache.lockstep;
        let state = &pair.state;
        let origin = Origin::new(state, &pair.machines);
        self.refused += cache.rejections(&origin).map_err(|(waiting, mismatch)| {
            Box::new(Found {
                waiting: Some(waiting),
                ..Found::at(pair.index, mismatch)
            })
        })?;
        let mut is_terminal = true;
        let mut candidates = Vec::with_capacity(16);
        lockstep.model.actions(state, &mut candidates);
        for (candidate, action) in (0..).zip(&candidates) {
            if !lockstep.model.take_into(state, action, after) {
                continue;
            }
            is_terminal = false;
            let link = Link {
                parent: pair.index,
                candidate,
            };
            self.take(cache, (&origin, action, after), link)
                .map_err(|mismatch| {
                    Box::new(Found {
                        action: Some(*action),
                        sides: lockstep.sides(state, action, &cache.production(&pair.machines)),
                        ..Found::at(pair.index, mismatch)
                    })
                })?;
        }
        if is_terminal {
            self.verdicts.terminal_states += 1;
            let violated = |state: &State| lockstep.model.violated_terminally(state);
            let checked = self.check(cache, state, &pair.machines, violated);
            checked.map_err(|mismatch| Box::new(Found::at(pair.index, mismatch)))?;
        }
        Ok(())
    }

    /// Follows one edge.
    fn take(
        &mut self,
        cache: &mut StepCache<'_>,
        (origin, action, after): (&Origin<'_>, &Action, &State),
        link: Link,
    ) -> Result<(), Mismatch> {
        let Some(machines) = cache.step(origin, action, after)? else {
            return Ok(());
        };
        let lockstep = cache.lockstep;
        lockstep.count_excluded_fields(&after.world, &mut self.counters);

        self.verdicts.steps += 1;
        // The model has recorded its own step's violations in `after`.
        if self.is_uncached && !matches!(action, Action::Resume(..)) {
            let from = both_sides(cache, origin.state, origin.machines)?;
            let to = both_sides(cache, after, &machines)?;
            let violated = |side: usize| {
                lockstep
                    .model
                    .violated_by_step(&from[side].world, action, &to[side].world)
            };
            self.verdicts.agree(violated(0), violated(1))?;
        }
        self.visit(cache, after, machines, link)
    }

    /// Checks and queues a pair, if it is new.
    fn visit(
        &mut self,
        cache: &StepCache<'_>,
        state: &State,
        machines: MachineIds,
        link: Link,
    ) -> Result<(), Mismatch> {
        let of_model = Fingerprint::of(state);
        match self.seen.entry(of_model) {
            hash_map::Entry::Vacant(entry) => {
                entry.insert(Met {
                    machines: machines.clone(),
                    has_others: false,
                });
            }
            hash_map::Entry::Occupied(entry) => {
                let first = entry.into_mut();
                if first.machines == machines
                    || !self
                        .further_pairs
                        .insert(Fingerprint::of(&(of_model, &machines)))
                {
                    return Ok(());
                }
                if !std::mem::replace(&mut first.has_others, true) {
                    self.hidden.push([first.machines.clone(), machines.clone()]);
                }
            }
        }
        let index = self.links.len() as u32;
        self.links.push(link);
        self.impl_states.insert(Fingerprint::of(&machines));
        self.verdicts.states += 1;
        self.check(cache, state, &machines, |state| {
            cache.lockstep.model.violated(state)
        })?;
        self.queue.push_back(Box::new(Pair {
            index,
            state: state.clone(),
            machines,
        }));
        Ok(())
    }

    /// Requires both sides to violate the same properties.
    fn check(
        &mut self,
        cache: &StepCache<'_>,
        state: &State,
        machines: &MachineIds,
        violated: impl Fn(&State) -> u32,
    ) -> Result<(), Mismatch> {
        let [model, production] = if self.is_uncached {
            both_sides(cache, state, machines)?.each_ref().map(violated)
        } else if state
            .world
            .group
            .iter()
            .all(|group| group.unapplied.is_empty())
        {
            [violated(state); 2]
        } else {
            [violated(&with_markers_applied(cache.lockstep, state)); 2]
        };
        self.verdicts.agree(model, production)
    }

    /// The walk that ends in a divergence.
    fn walk_to(&self, lockstep: &Comparison, found: Found) -> Walk {
        let mut path = Vec::new();
        let mut index = found.at as usize;
        while index != 0 {
            let link = self.links[index];
            path.push(link.candidate);
            index = link.parent as usize;
        }
        let mut walk = Walk {
            mismatch: Some(found.mismatch),
            waiting: found.waiting,
            sides: found.sides.map(Box::new),
            ..Walk::new(lockstep.model.initial())
        };
        let take = |walk: &mut Walk, action| {
            let next = lockstep.model.take(&walk.last, &action);
            walk.last = next.expect("the search took it");
            walk.actions.push(action);
        };
        for candidate in path.into_iter().rev() {
            let mut candidates = Vec::new();
            lockstep.model.actions(&walk.last, &mut candidates);
            take(&mut walk, candidates[candidate as usize]);
        }
        if let Some(action) = found.action {
            take(&mut walk, action);
        }
        walk
    }
}

/// The model's state once every marker in its log is applied, as in production.
fn with_markers_applied(lockstep: &Comparison, state: &State) -> State {
    let group = applied_group(state, &lockstep.frame(state).context(state));
    let mut state = state.clone();
    state.world.group = group.map(Into::into);
    state
}

/// The model's state and production's, in the form that the properties are checked on.
fn both_sides(
    cache: &StepCache<'_>,
    state: &State,
    machines: &MachineIds,
) -> Result<[State; 2], Mismatch> {
    let frame = cache.lockstep.frame(&state.world);
    let found = abstracted(&frame, &state.world, &cache.production(machines))?;
    let model = with_markers_applied(cache.lockstep, state);
    let mut production = state.clone();
    production.world = with_ghosts(&model.world, found);
    Ok([model, production])
}

/// How the production states of one model state differ, each reason with the number of sampled model states that have it.
fn hidden_reasons(cache: &StepCache<'_>, pairs: &[[MachineIds; 2]]) -> Vec<HiddenRow> {
    const SAMPLED: usize = 100;
    let mut found: BTreeMap<String, u64> = BTreeMap::new();
    // Sample evenly across the run, to include what only happens late.
    let every = pairs.len().div_ceil(SAMPLED).max(1);
    for [first, second] in pairs.iter().step_by(every) {
        for part in differing_parts(&cache.production(first), &cache.production(second)) {
            *found.entry(part.to_owned()).or_default() += 1;
        }
    }
    let row = |(what, count)| HiddenRow { what, count };
    found.into_iter().map(row).collect()
}
