//! Breadth-first search of the product of model and production.

use super::compare::{applied, takes_snapshots};
use super::deviations::{implemented, implemented_world, may_repair};
use super::divergence::Location;
use super::hidden;
use super::keep_prepared::ADAPTED;
use super::properties::{self, Disagree, PropertyVerdicts};
use super::report::{Properties, crash_rows, rows};
use super::snapshots;
use super::{After, Case, Counters, Divergence, Edge, Lockstep, Mismatch, Report, Run, Tamper};
use crate::actors::Production;
use crate::parallel;
use fencepost_search::Fingerprint;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::{self, Entry, RuleSet};
use fencepost_spec::trace::Line;
use fencepost_spec::world::{Action, State};
use stateright::Model;
use std::collections::{HashMap, HashSet};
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
    let found: Vec<(&'static Entry, RuleSet)> = cases
        .iter()
        .filter_map(|case| Some((scenario::find(case.scenario)?, case.rules)))
        .collect();
    run_all(&found, options, &|_| {})
}

/// Runs these catalogue entries in parallel, calling `done` as each run finishes.
pub fn run_all(
    found: &[(&'static Entry, RuleSet)],
    options: Options,
    done: &(dyn Fn(&Run) + Sync),
) -> Report {
    Report::of(parallel::map(found, |(entry, rules)| {
        let run = run_case(entry, *rules, options);
        done(&run);
        run
    }))
}

/// Runs one scenario under one rule set, with Fencepost's [deviations](crate::deviations()) from it.
pub fn run_case(entry: &'static Entry, rules: RuleSet, options: Options) -> Run {
    let began = Instant::now();
    let mut lockstep = Lockstep::new(implemented_world(entry, rules));
    if let Some(tamper) = options.tamper {
        lockstep = lockstep.tampered(tamper);
    }
    if options.only_properties {
        lockstep = lockstep.only_properties();
    }
    let mut product = Product::new(&lockstep);
    let outcome = product.explore(options.max_pairs);
    let expected = entry.runs.iter().find(|(it, _)| *it == rules);
    let mut expected = expected.map_or(Vec::new(), |(_, expected)| expected.to_vec());
    // The rejection is fatal to a producer that has not been fenced.
    expected.extend(product.rejects_keep_prepared().then_some(Id::S7));
    let complete = outcome.as_ref().is_ok_and(|complete| *complete);
    // Kafka's violations may lie beyond a step that production lacks, or depend on a rule that it does not follow.
    let reaches_all = complete && !product.is_cut() && !may_repair(entry, rules);
    let seconds = began.elapsed().as_secs_f64();
    let divergence = outcome.err().map(|found| {
        let found = *found;
        let place = Location {
            entry: implemented(entry, rules),
            rules,
            mutant: None,
            lines: product.lines(found.at, found.action.as_ref()),
            waiting: found.waiting.as_ref().map(Line::from),
            after: &found.after,
            sides: found.sides,
        };
        Divergence::new(&lockstep.world, place, &found.mismatch)
    });
    Run {
        scenario: entry.name.to_owned(),
        rules: entry.rules_name(rules).to_owned(),
        model_states: product.seen.len() as u64,
        edges: product.edges,
        refused_actions: product.refused,
        impl_states: product.impl_states.len() as u64,
        hidden_states: product.hidden().count() as u64,
        hidden_reasons: hidden::reasons(&lockstep, product.hidden().collect(), |at| {
            product.path(at)
        }),
        complete,
        properties: Properties::new(&product.verdicts, &expected, reaches_all),
        crash_points: crash_rows(&product.tally.crash_points),
        exclusions: rows(&product.tally.exclusions),
        seconds,
        divergence,
    }
}

/// How a pair was reached: its parent pair and the action.
#[derive(Clone, Copy)]
struct Link {
    parent: u32,
    candidate: u32,
}

/// A production state seen with a model state, and the index of their first pair.
struct Met {
    production: u128,
    index: u32,
}

struct Pair {
    index: u32,
    state: State,
    production: Production,
    /// The fingerprints of production's state machines.
    fingerprints: Vec<u128>,
    /// Both sides' states in the form that the properties are checked on.
    checked: Box<(State, State)>,
}

struct Found {
    at: u32,
    action: Option<Action>,
    /// The waiting request, if the sides differ on one.
    waiting: Option<Action>,
    after: Box<State>,
    sides: Option<(State, State)>,
    mismatch: Mismatch,
}

struct Product<'a> {
    lockstep: &'a Lockstep,
    /// The production states seen with each model state.
    seen: HashMap<u128, Vec<Met>>,
    impl_states: HashSet<u128>,
    links: Vec<Link>,
    edges: u64,
    refused: u64,
    tally: Counters,
    verdicts: PropertyVerdicts,
}

impl<'a> Product<'a> {
    fn new(lockstep: &'a Lockstep) -> Self {
        Self {
            lockstep,
            seen: HashMap::new(),
            impl_states: HashSet::new(),
            links: Vec::new(),
            edges: 0,
            refused: 0,
            tally: Counters::default(),
            verdicts: PropertyVerdicts::default(),
        }
    }

    /// Returns `true` if every pair was explored, and `false` if the bound was reached.
    fn explore(&mut self, max_pairs: Option<usize>) -> Result<bool, Box<Found>> {
        let world = &self.lockstep.world;
        let nowhere = |mismatch| {
            Box::new(Found {
                at: 0,
                action: None,
                waiting: None,
                after: Box::new(world.initial()),
                sides: None,
                mismatch,
            })
        };
        let started = self.lockstep.start(&mut self.tally);
        let (state, After { production, found }) = started.map_err(nowhere)?;
        let checked = self.states_to_check(&state, found);
        let root = Link {
            parent: 0,
            candidate: 0,
        };
        let fingerprints = production.fingerprints(&production, &[]);
        let first = self.meet(state, (production, fingerprints), checked, root);
        let first = first.map_err(|disagree| nowhere(disagree.into()))?;
        let mut level: Vec<Pair> = first.into_iter().collect();
        while !level.is_empty() {
            let mut next = Vec::new();
            for pair in level {
                self.expand(&pair, &mut next)?;
                if max_pairs.is_some_and(|most| self.links.len() > most) {
                    return Ok(false);
                }
            }
            level = next;
        }
        Ok(true)
    }

    fn expand(&mut self, pair: &Pair, next: &mut Vec<Pair>) -> Result<(), Box<Found>> {
        let world = &self.lockstep.world;
        let state = &pair.state;
        let found = |waiting, mismatch| {
            Box::new(Found {
                at: pair.index,
                action: None,
                waiting,
                after: Box::new(state.clone()),
                sides: None,
                mismatch,
            })
        };
        let rejected = self
            .lockstep
            .refusals(state, &pair.production, &mut self.tally);
        self.refused += rejected.map_err(|(action, mismatch)| found(Some(action), mismatch))?;
        let mut is_terminal = true;
        let mut candidates = Vec::new();
        world.actions(state, &mut candidates);
        for (candidate, action) in (0..).zip(&candidates) {
            let Some(after) = self.lockstep.successor(state, action) else {
                continue;
            };
            is_terminal = false;
            let link = Link {
                parent: pair.index,
                candidate,
            };
            let met = self.take(pair, action, after, link);
            next.extend(met.map_err(|mismatch| {
                let after = self
                    .lockstep
                    .successor(state, action)
                    .expect("the action is enabled");
                Box::new(Found {
                    at: pair.index,
                    action: Some(*action),
                    waiting: None,
                    after: Box::new(after),
                    sides: self.lockstep.sides(state, action, &pair.production),
                    mismatch,
                })
            })?);
        }
        if is_terminal {
            let (model, production) = &*pair.checked;
            let checked = self.verdicts.terminal(world, model, production);
            checked.map_err(|disagree| found(None, disagree.into()))?;
        }
        Ok(())
    }

    /// Follows one edge, and returns the resulting pair if it is new.
    fn take(
        &mut self,
        pair: &Pair,
        action: &Action,
        after: State,
        link: Link,
    ) -> Result<Option<Pair>, Mismatch> {
        let lockstep = self.lockstep;
        let (state, production) = (&pair.state, &pair.production);
        let edge = lockstep.step(state, action, &after, production, &mut self.tally)?;
        let After { production, found } = match edge {
            Edge::Excluded => return Ok(None),
            Edge::Taken(after) => *after,
        };
        self.edges += 1;
        let checked = self.states_to_check(&after, found);
        let (model, abstracted) = &*pair.checked;
        self.verdicts.step(
            &lockstep.world,
            (model, abstracted),
            action,
            (&checked.0, &checked.1),
        )?;
        let fingerprints = production.fingerprints(&pair.production, &pair.fingerprints);
        Ok(self.meet(after, (production, fingerprints), checked, link)?)
    }

    /// The model's state once every marker in its log is applied, and production's.
    fn states_to_check(&self, model: &State, found: State) -> Box<(State, State)> {
        let frame = self.lockstep.frame(model);
        let model = applied(&frame, model);
        let found = properties::with_ghosts(&model, found, takes_snapshots(&frame));
        Box::new((model, found))
    }

    /// Records a pair, and returns it if it is new.
    fn meet(
        &mut self,
        state: State,
        (production, fingerprints): (Production, Vec<u128>),
        checked: Box<(State, State)>,
        link: Link,
    ) -> Result<Option<Pair>, Disagree> {
        let of_model = Fingerprint::of(&state).bits();
        let of_production = Fingerprint::of(&fingerprints).bits();
        let met = self.seen.entry(of_model).or_default();
        if met.iter().any(|it| it.production == of_production) {
            return Ok(None);
        }
        let index = self.links.len() as u32;
        met.push(Met {
            production: of_production,
            index,
        });
        self.impl_states.insert(of_production);
        self.links.push(link);
        self.verdicts
            .state(&self.lockstep.world, &checked.0, &checked.1)?;
        Ok(Some(Pair {
            index,
            state,
            production,
            fingerprints,
            checked,
        }))
    }

    /// Whether an exclusion, or a step that Fencepost takes differently, cut off part of the search.
    fn is_cut(&self) -> bool {
        let mut met = self.tally.exclusions.iter();
        let mut adapted = self.tally.exclusions.adaptations();
        met.any(|(exclusion, _)| exclusion.cuts())
            || adapted.any(|(it, _)| it == ADAPTED || it == snapshots::ADAPTED)
    }

    fn rejects_keep_prepared(&self) -> bool {
        let mut adapted = self.tally.exclusions.adaptations();
        adapted.any(|(it, _)| it == ADAPTED)
    }

    /// The first two pairs of each model state that was seen with more than one production state.
    fn hidden(&self) -> impl Iterator<Item = (u32, u32)> {
        self.seen.values().filter_map(|met| match met.as_slice() {
            [first, second, ..] => Some((first.index, second.index)),
            [_] | [] => None,
        })
    }

    /// The actions that lead to a pair.
    fn path(&self, at: u32) -> Vec<Action> {
        let mut steps = Vec::new();
        let mut index = at as usize;
        while index != 0 {
            let link = self.links[index];
            steps.push(link.candidate);
            index = link.parent as usize;
        }
        let world = &self.lockstep.world;
        let mut state = world.initial();
        let mut actions = Vec::new();
        for candidate in steps.into_iter().rev() {
            let mut candidates = Vec::new();
            world.actions(&state, &mut candidates);
            let action = candidates[candidate as usize];
            if let Some(after) = self.lockstep.successor(&state, &action) {
                state = after;
            }
            actions.push(action);
        }
        actions
    }

    /// The trace to a pair, and one more action.
    fn lines(&self, at: u32, last: Option<&Action>) -> Vec<Line> {
        let path = self.path(at);
        path.iter().chain(last).map(Line::from).collect()
    }
}
