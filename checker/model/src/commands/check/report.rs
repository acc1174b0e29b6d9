//! The result of `fencepost check`. The serialized fields are its JSON interface.

use super::actor_search::CrossCheck;
use super::faults::{self, CombinationCoverage, Interaction};
use super::invariant_verdict::InvariantReport;
use super::selection::Selection;
use super::subject::Subject;
use crate::args::{Check, CheckProfile, Engine, Mode};
use crate::bounds::Bounds;
use crate::defects::{Defect, Summary};
use crate::exit::Failure;
use crate::model::{Model, Target, scenario_files};
use crate::modes::{How, Method, Observations, Observed, Symmetry, Uncovered};
use crate::plan::properties::Checked;
use crate::regression::Comparison;
use crate::search::{Counterexample, Stats};
use crate::traces::{known_defect, replay};
use crate::{actor_model, address, program, warnings};
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::TRUNK;
use fencepost_spec::system::{Fault, Idle};
use fencepost_spec_models::scenarios::pairs::FaultCombination;
use fencepost_spec_models::scenarios::{TRUNK_NOTE, limits, waiver};
use itertools::Itertools;
use serde::{Serialize, Serializer};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

#[derive(Serialize)]
pub(super) struct Report {
    /// What the rules stand for, unless that is a release.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<&'static str>,
    pub distinct: u64,
    /// Wall-clock time; runs overlap.
    pub seconds: f64,
    /// The actions and cells that no run covered; `None` if a run was resumed or used stateright.
    pub never: Option<Uncovered>,
    /// Contradictions in a scenario's text, and known violations that may hide new ones.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// The flags that had no effect on some runs.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ignored_flags: Vec<String>,
    pub runs: Vec<RunReport>,
}

#[derive(Serialize)]
pub(super) struct RunReport {
    /// `safety` for a search of states, `liveness` for one of fair cycles.
    kind: &'static str,
    pub scenario: String,
    pub rules: &'static str,
    pub mutant: Option<&'static str>,
    changed_rules: Vec<String>,
    pub ok: bool,
    /// `stateright`, if that searched.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub engine: Option<&'static str>,
    /// The scenario's reductions that stateright's search did not apply.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub disabled_reductions: Vec<&'static str>,
    pub mode: &'static str,
    /// What the engine or mode cannot check.
    pub skipped: Vec<&'static str>,
    pub seed: Option<u64>,
    pub symmetry: Option<Symmetry>,
    pub bounds: Bounds,
    #[serde(flatten)]
    pub stats: Stats,
    expected: &'static str,
    expected_violations: Vec<&'static str>,
    /// Known violations that were not found.
    pub missing: Vec<&'static str>,
    /// Known violations that the changed rules remove.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub repaired: Vec<&'static str>,
    pub unexpected: Vec<&'static str>,
    pub violations: Vec<Violation>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub invariants: Vec<InvariantReport>,
    /// Actions that the scenario allows but that were never taken.
    pub never: Option<Vec<String>>,
    /// The scenario's faults and actors that never acted; `None` if the search does not tell.
    pub idle: Option<Vec<Idle>>,
    /// How many decision-table cells were covered.
    cells: Option<usize>,
    /// For a fault combination: whether the faults interacted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub met: Option<Interaction>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub together: Vec<CombinationCoverage>,
    /// For a small run of the default profile: what stateright's checker found in its actor model.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stateright: Option<CrossCheck>,
    #[serde(skip)]
    pub target: Target,
    #[serde(skip)]
    pub subject: Subject,
    #[serde(skip)]
    pub observed: Observed,
    #[serde(skip)]
    pub comparison: Comparison,
}

#[derive(Serialize)]
pub(super) struct Violation {
    pub property: &'static str,
    /// The known defect that explains it.
    #[serde(serialize_with = "name_and_ticket")]
    pub defect: Option<&'static Summary>,
    /// The client's defect or the setting that accounts for it, if it is one of our broker.
    #[serde(serialize_with = "limit_name")]
    pub limit: Option<&'static limits::Row>,
    /// The faults that it needs, if each walk sampled a few.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<&'static str>,
    #[serde(flatten)]
    pub path: Path,
    loop_start: Option<usize>,
    pub saved: Option<String>,
    /// The command that opens it in the Explorer.
    pub explore: String,
    /// Its URL while `fencepost explore` runs.
    pub url: String,
    /// The shortest counterexample for each last action.
    pub ways: Vec<Path>,
    #[serde(skip)]
    pub known: bool,
    /// The position of the trace, defect or ticket that asks for it.
    #[serde(skip)]
    pub requested: Option<usize>,
    /// The command that finds it again.
    #[serde(skip)]
    pub check: String,
    #[serde(skip)]
    pub found: Counterexample,
}

#[derive(Serialize)]
pub(super) struct Path {
    pub steps: usize,
    terminal: bool,
    pub last_action: Option<String>,
    trace: Vec<String>,
}

fn name_and_ticket<S: Serializer>(defect: &Option<&Summary>, out: S) -> Result<S::Ok, S::Error> {
    let fields = |it: &Summary| serde_json::json!({ "name": it.name, "ticket": it.ticket });
    defect.map(fields).serialize(out)
}

fn limit_name<S: Serializer>(limit: &Option<&limits::Row>, out: S) -> Result<S::Ok, S::Error> {
    limit.map(|row| row.name).serialize(out)
}

impl Report {
    pub(super) fn of(args: &Check, runs: Vec<RunReport>, elapsed: Duration) -> Self {
        let mut seen = Observations::default();
        let mut warnings = warnings::of_scenarios(runs.iter().map(|run| run.target.clone()));
        let mut ignored = BTreeSet::new();
        for run in &runs {
            run.observed.seen.iter().for_each(|it| seen.join(it));
            let warning = run.comparison.warning();
            warnings.extend(warning.map(|it| format!("in {} ({}), {it}", run.scenario, run.rules)));
            warnings.extend(warnings::of_overridden_rules(args.rules, &run.target));
            let model = run.target.scenario.kind.name();
            let flags = run.observed.ignored_flags.iter();
            ignored.extend(flags.map(|flag| format!("{flag} has no effect on the {model} model")));
        }
        if args.profile != CheckProfile::Default && !args.is_of_all() {
            ignored.insert("--profile has no effect on named scenarios".to_owned());
        }
        let lacks_coverage = |run: &RunReport| run.observed.resumed || run.engine.is_some();
        let has_trunk = runs.iter().any(|run| run.rules == TRUNK);
        Self {
            warnings: warnings.into_iter().unique().collect(),
            note: has_trunk.then_some(TRUNK_NOTE),
            ignored_flags: Vec::from_iter(ignored),
            distinct: runs.iter().map(|run| run.stats.distinct).sum(),
            seconds: elapsed.as_secs_f64(),
            never: (!runs.iter().any(lacks_coverage)).then(|| Uncovered::of(&seen)),
            runs,
        }
    }

    /// The runs, grouped by the name of their rules.
    pub(super) fn by_rules(&self) -> Vec<Vec<&RunReport>> {
        let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for run in &self.runs {
            let key = (run.target.rules as u8, run.rules);
            groups.entry(key).or_default().push(run);
        }
        groups.into_values().collect()
    }

    /// What any run skipped, each once.
    pub(super) fn skipped(&self) -> BTreeSet<&'static str> {
        BTreeSet::from_iter(self.runs.iter().flat_map(|run| run.skipped.clone()))
    }

    pub(super) fn runs_of(&self, subject: Subject) -> Vec<&RunReport> {
        Vec::from_iter(self.runs.iter().filter(|run| run.subject == subject))
    }

    pub(super) fn violations(&self) -> impl Iterator<Item = &Violation> {
        self.runs.iter().flat_map(|run| &run.violations)
    }
}

/// Whether it combines more than two faults. No search of those is recorded, so their known violations are those of their pairs.
fn has_estimated_result(target: &Target) -> bool {
    let combination = target.scenario.entry().and_then(FaultCombination::of);
    combination.is_some_and(|it| it.faults.members().count() > 2)
}

impl RunReport {
    pub(super) fn of(
        args: &Check,
        method: &Method,
        selection: &Selection,
        checked: Checked,
    ) -> Result<Self, Failure> {
        let Checked {
            target,
            searched,
            comparison,
            skipped,
            missing,
        } = checked;
        let mut known = target.known_violations();
        let invariants =
            InvariantReport::all(&target, &searched, matches!(method.how, How::Simulate(_)));
        let (stats, mut observed) = (searched.stats, searched.observed);
        let arguments = scenario_files::arguments(&args.inputs, &target);
        let mut check = format!("{} check {arguments}", program::name());
        let mut bounds = target.model().bounds();
        let (mut engine, mut disabled_reductions) = (None, Vec::new());
        if args.engine == Engine::Stateright {
            known.retain(|id| actor_model::is_checked(*id));
            check += " --engine stateright";
            engine = Some("stateright");
            let system = actor_model::system(&target)?;
            bounds = system.system().bounds();
            disabled_reductions = system.disabled_reductions().to_vec();
        }
        let mut seed = None;
        match method.how {
            How::Bfs(_) => {}
            How::Dfs => check += " --mode dfs",
            How::Simulate(it) => {
                check += &format!(" --mode simulate --seed {} --walks {}", it.seed, it.walks);
                seed = Some(it.seed);
            }
        }
        check.extend(method.symmetry.then_some(" --symmetry on"));
        if let Some(states) = args.limits.max_states {
            check += &format!(" --max-states {states}");
        }
        let violations = searched.counterexamples.into_iter();
        let violations = violations.map(|it| Violation::of(args, &target, &check, it));
        let mut violations = violations.collect::<Result<Vec<_>, _>>()?;
        for violation in &mut violations {
            if comparison.regressions.contains(&violation.found.property) {
                (violation.known, violation.limit) = (false, None);
            }
            violation.requested = selection.position(&target, violation.found.property);
            // A third fault can let a known defect violate a property that it violates with no pair.
            let is_estimated = has_estimated_result(&target) && target.modification().is_none();
            if let Some(defect) = violation.defect
                && (selection.has_defect_in(&target) || is_estimated)
            {
                violation.accept_as(defect);
            }
        }
        let unexpected = violations.iter().filter(|it| !it.known);
        let unexpected: Vec<_> = unexpected.map(|it| it.property).collect();
        // Random walks are never complete.
        let sampled = seed.is_some();
        let mut missing = Vec::from_iter(missing.into_iter().map(Id::name));
        // A pair's scenario can have clients or transactions that the larger combination lacks.
        if has_estimated_result(&target) {
            missing.clear();
        }
        let met = target.run().zip(observed.met.as_ref());
        let met =
            met.and_then(|(run, met)| Interaction::of(&run, target.modification().is_some(), met));
        let sampled_faults = observed.together.as_ref().map(CombinationCoverage::of);
        Ok(Self {
            kind: if target.fair { "liveness" } else { "safety" },
            scenario: target.scenario.name.clone(),
            rules: target.rules_name(),
            mutant: target.mutant_id(),
            changed_rules: target.changed_rules(),
            ok: missing.is_empty()
                && unexpected.is_empty()
                && (sampled || stats.incomplete.is_none())
                && met.as_ref().is_none_or(Interaction::is_ok),
            engine,
            disabled_reductions,
            mode: if target.fair { Mode::Bfs } else { args.mode() }.name(),
            skipped,
            seed,
            symmetry: observed.symmetry.take(),
            bounds,
            stats,
            expected: match (known.is_empty(), sampled) {
                (true, false) => "holds",
                (true, true) => "incomplete",
                (false, _) => "violated",
            },
            expected_violations: known.into_iter().map(Id::name).collect(),
            missing,
            repaired: Vec::new(),
            unexpected,
            violations,
            invariants,
            never: observed.never.take(),
            idle: observed.idle.take(),
            cells: observed.seen.as_ref().map(|seen| seen.cells.len()),
            met,
            together: sampled_faults.unwrap_or_default(),
            stateright: None,
            subject: Subject::of(args, &target),
            target,
            observed,
            comparison,
        })
    }

    /// The run's problems, other than unexpected violations.
    pub(super) fn problems(&self) -> Vec<String> {
        let mut problems = Vec::new();
        if let Some(why) = &self.stats.incomplete {
            problems.push(format!("the search is incomplete: {why}"));
        }
        for id in &self.missing {
            let property = self.target.labels([id]);
            problems.push(format!("the known violation of {property} was not found"));
        }
        if let Some(met) = self.met.as_ref().filter(|met| !met.is_ok()) {
            problems.push(match met.expected {
                true => "the faults were expected to interact and did not".to_owned(),
                false => "the faults interacted unexpectedly".to_owned(),
            });
        }
        problems.extend(self.stateright.iter().flat_map(CrossCheck::problems));
        problems
    }
}

impl Violation {
    fn of(
        args: &Check,
        target: &Target,
        check: &str,
        found: Counterexample,
    ) -> Result<Self, Failure> {
        let (trace, id) = (&found.trace, found.property);
        let program = program::name();
        let arguments = scenario_files::arguments(&args.inputs, target);
        let mut explore = format!("{program} explore {arguments} --at {}", id.name());
        let mut known = target.known_violations().contains(&id);
        if let Some((run, faults)) = target.run().zip(found.sampled_faults) {
            known = faults::is_known(&run, faults, id);
            // The Explorer's breadth-first search would take too long to find it again.
            explore = format!("{check} --traces DIR, then {program} explore the trace in it");
        } else if args.engine == Engine::Stateright {
            explore += " --ui stateright";
        }
        let page = match found.sampled_faults.is_some() || args.engine == Engine::Stateright {
            true => address::end_of(trace, &replay(trace)?.choices),
            false => address::counterexample(target, id),
        };
        let limit = if known && trace.target.is_on_fencepost() {
            trace.target.limit(id)
        } else {
            None
        };
        let saved = trace.save(args.traces.as_deref())?;
        let faults = found.sampled_faults.iter().flat_map(|it| it.members());
        let variants = found.variants.iter().filter(|it| it.last_action.is_some());
        Ok(Self {
            property: id.name(),
            defect: known_defect(trace, id).map(Defect::summary),
            limit,
            requested: None,
            faults: faults.map(Fault::name).collect(),
            path: Path::of(&found),
            loop_start: trace.loop_start(),
            explore: match saved.as_deref().map(shlex::try_quote) {
                Some(Ok(path)) => format!("{program} explore {path}"),
                Some(Err(_)) | None => explore,
            },
            saved,
            url: address::url(&page),
            ways: variants.map(Path::of).collect(),
            known,
            check: check.to_owned(),
            found,
        })
    }

    /// Makes it an expected result of a defect's scenario. The hints name the defect if the scenario would lead to another one.
    fn accept_as(&mut self, defect: &Summary) {
        self.known = true;
        if self.requested.is_none() || defect.first_result().condition.is_none() {
            return;
        }
        let (program, name) = (program::name(), defect.argument());
        self.check = format!("{program} check {name}");
        if self.saved.is_none() {
            self.explore = format!("{program} explore {name}");
        }
        if let Ok(replay) = replay(&self.found.trace) {
            self.url = address::url(&address::end_of(&self.found.trace, &replay.choices));
        }
    }

    /// Whether it is the violation that the mutant's plan expects.
    pub(super) fn kills_mutant(&self) -> bool {
        let target = self.target();
        target.mutant.is_some() && target.expected_violations().contains(&self.found.property)
    }

    /// Whether the rules are unchanged, and the scenario has a fault or a script under which Kafka does not promise the property.
    pub(super) fn is_waived(&self) -> bool {
        let target = self.target();
        let run = target.entry().filter(|_| target.modification().is_none());
        run.is_some_and(|(entry, rules)| {
            waiver(&entry.scenario(rules), self.found.property).is_some()
        })
    }

    /// Whether neither the scenario, nor a known defect, nor a waiver accounts for it.
    pub(super) fn is_new(&self) -> bool {
        !self.known && self.defect.is_none() && !self.is_waived()
    }

    pub(super) fn target(&self) -> &Target {
        &self.found.trace.target
    }
}

impl Path {
    fn of(found: &Counterexample) -> Self {
        Self {
            steps: found.trace.lines.len(),
            terminal: found.terminal,
            last_action: found.last_action.clone(),
            trace: found.trace.actions(),
        }
    }
}
