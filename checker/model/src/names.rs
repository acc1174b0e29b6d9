//! Resolves the name that `check`, `explore`, `replay` or `export` is given: a scenario, a trace, a defect or a ticket.

use crate::args::{Limits, RulesArg};
use crate::defects::{CATALOGUE, Defect, KNOWN, Summary};
use crate::exit::{Failure, closest};
use crate::model::scenario_files::is_scenario_file;
use crate::model::{self, Expected, MUTANTS, SCENARIOS, Target};
use crate::plan::condition::{Plan, Scope};
use crate::plan::properties::violations;
use crate::reachability::find;
use crate::traces::Trace;
use crate::{builtin_traces, program, progress, run, select};
use fencepost_spec::properties::Id;
use std::path::{Path, PathBuf};

/// What a name other than a scenario's stands for.
pub enum Example {
    Trace(Trace),
    Defect(&'static Defect),
    /// A run's shortest counterexample of a property, such as that of the mutant for a bug that Kafka has fixed.
    Violation(Target, Id),
}

impl Example {
    pub fn target(&self) -> Target {
        match self {
            Self::Trace(trace) => trace.target.clone(),
            Self::Defect(defect) => defect.target(),
            Self::Violation(target, _) => target.clone(),
        }
    }

    pub fn property(&self) -> Option<Id> {
        match self {
            Self::Trace(trace) => trace.violates(),
            Self::Defect(defect) => Some(defect.property),
            Self::Violation(_, property) => Some(*property),
        }
    }

    /// The trace that shows it. That of a defect is the one that its command in the manual prints.
    pub fn trace(&self) -> Result<Trace, Failure> {
        let target = self.target();
        let found = match self {
            Self::Trace(trace) => Some(trace.clone()),
            Self::Defect(defect) => match defect.query() {
                Some(condition) => {
                    let plan = Plan::new(&condition, std::slice::from_ref(&target), Scope::Named)?;
                    let found = find(&plan, &Limits::default(), false)?.found;
                    found.map(|it| it.trace)
                }
                None => counterexample(&target, Some(defect.property))?,
            },
            Self::Violation(_, property) => counterexample(&target, Some(*property))?,
        };
        let missing = || format!("{} lacks its known violation", target.title());
        found.ok_or_else(|| Failure::Internal(missing()))
    }
}

/// The examples that a name stands for, the most harmful first. Empty if it is to be read only as a scenario or a scenario file,
/// which includes a name that resembles nothing else.
pub fn examples(name: &str) -> Result<Vec<Example>, Failure> {
    if !is_scenario(name) {
        if is_scenario_file(name) {
            return Ok(Vec::new());
        }
        if let Some(path) = trace_path(name) {
            return Ok(vec![Example::Trace(Trace::read(&path)?)]);
        }
    }
    defects(name)
}

/// Whether it names a built-in scenario, or several. A defect may have the same name.
pub fn is_scenario(name: &str) -> bool {
    model::built_in(name).is_some() || select::is_known(name)
}

/// The examples of a defect or a ticket, the most harmful first. It reads no file.
pub fn defects(name: &str) -> Result<Vec<Example>, Failure> {
    let mut defects = Vec::from_iter(KNOWN.iter().filter(|defect| is_named(defect, name)));
    defects.sort_by_key(|defect| defect.rank());
    let results = defects.iter().flat_map(|defect| {
        let is_of_it = |result: &&Defect| result.number == defect.number;
        CATALOGUE.iter().filter(is_of_it)
    });
    let mut examples = Vec::from_iter(results.map(Example::Defect));
    if examples.is_empty() {
        examples.extend(mutant_of_ticket(name));
    }
    if examples.is_empty()
        && !is_scenario(name)
        && let Some(failure) = misspelt(name)
    {
        return Err(failure);
    }
    Ok(examples)
}

/// The first of [`examples`], for a command that shows one. It names the other defects of a ticket on stderr.
pub fn example(name: &str) -> Result<Option<Example>, Failure> {
    let first = examples(name)?.into_iter().next();
    if let Some(Example::Defect(shown)) = first {
        let is_other = |it: &&Summary| is_named(it, name) && it.number != shown.number;
        for other in KNOWN.iter().filter(is_other) {
            progress::note(&format!("{name} also covers {}", other.argument()));
        }
    }
    Ok(first)
}

/// The trace that a name stands for. That of a scenario is its most harmful counterexample.
pub fn trace(path: &Path) -> Result<Trace, Failure> {
    // A trace file may have the name of a scenario.
    let is_file = path.exists() && !path.is_dir();
    let Some(name) = path.to_str().filter(|_| !is_file) else {
        return Trace::read(path);
    };
    if let Some(example) = example(name)? {
        return example.trace();
    }
    let scenarios = Vec::from_iter(SCENARIOS.iter().map(|it| it.name.as_str()));
    let is_written = name.contains(':') || select::is_known(name);
    if !is_written && (name.contains(['/', '.']) || closest(name, &scenarios).is_none()) {
        return Trace::read(path);
    }
    of_scenario(name)
}

/// The trace to send to a broker. A defect's shortest counterexample may need an order inside the broker that no client can force.
pub fn trace_for_broker(path: &Path) -> Result<Trace, Failure> {
    let name = path.to_str().filter(|_| !path.exists());
    if let Some(name) = name
        && let Ok(examples) = examples(name)
        && let Some(Example::Defect(defect)) = examples.first()
        && let Some(saved) = defect.for_broker
    {
        return Trace::read(Path::new(saved));
    }
    trace(path)
}

fn of_scenario(name: &str) -> Result<Trace, Failure> {
    let mut targets = model::named_targets(&[name.to_owned()], &[], RulesArg::All)?;
    // As in `explore`, the newest rules come first.
    targets.reverse();
    targets.sort_by_key(|target| target.known_violations().is_empty());
    for target in targets {
        let known = target.known_violations().into_iter();
        let property = known.min_by_key(|id| Defect::rank(&target, *id));
        if let Some(trace) = counterexample(&target, property)? {
            return Ok(trace);
        }
    }
    Err(Failure::Usage(format!(
        "scenario `{name}` violates no property, so it has no counterexample; `{} find` saves the trace to any state",
        program::name()
    )))
}

/// The shortest counterexample of this property, or else of the first that is violated.
fn counterexample(target: &Target, property: Option<Id>) -> Result<Option<Trace>, Failure> {
    let limits = Limits::default();
    let options = run::options(&target.title(), &limits, limits.thread_count(), false);
    let searched = violations(target, property, options)?;
    let property = property.or_else(|| searched.violated().into_iter().min());
    let trace = property.and_then(|id| searched.trace(id));
    match &searched.stats.incomplete {
        Some(reason) if trace.is_none() => Err(Failure::Usage(format!(
            "the search for a counterexample in {} is inconclusive: {reason}",
            target.title()
        ))),
        _ => Ok(trace.cloned()),
    }
}

/// A file, or a built-in trace with or without its extension.
fn trace_path(name: &str) -> Option<PathBuf> {
    if Path::new(name).is_file() {
        return Some(name.into());
    }
    let paths = [name.to_owned(), format!("{name}.trace")].map(PathBuf::from);
    paths
        .into_iter()
        .find(|it| builtin_traces::find(it).is_some())
}

fn is_named(defect: &Summary, name: &str) -> bool {
    let name = name.replace(['-', '_'], " ");
    let is_it = |word: &str| word.replace('-', " ").eq_ignore_ascii_case(&name);
    is_it(defect.name) || defect.ticket.is_some_and(is_it)
}

/// The first mutant that puts back the bug of a ticket.
fn mutant_of_ticket(name: &str) -> Option<Example> {
    let is_it = |ticket: &&str| is_ticket(ticket) && ticket.eq_ignore_ascii_case(name);
    let mut mutants = MUTANTS.iter().filter(|it| it.references.iter().any(is_it));
    mutants.find_map(|mutant| {
        mutant.plans.iter().find_map(|plan| match plan.expected {
            Expected::Killed(id) => Some(Example::Violation(plan.target(mutant).ok()?, id)),
            Expected::Equivalent(..) | Expected::KnownLimit(..) | Expected::Pending(_) => None,
        })
    })
}

fn is_ticket(name: &str) -> bool {
    let (project, number) = name.split_once('-').unwrap_or_default();
    project.eq_ignore_ascii_case("KAFKA") && number.parse::<u32>().is_ok()
}

/// The error for an unknown name that is meant as a ticket or a defect.
fn misspelt(name: &str) -> Option<Failure> {
    if is_ticket(name) {
        return Some(Failure::Usage(format!(
            "no known defect or mutant has the ticket {name}; the start page of `{} explore` lists them",
            program::name()
        )));
    }
    let defects = KNOWN.iter().map(|defect| defect.name);
    let scenarios = SCENARIOS.iter().map(|it| it.name.as_str());
    let all = Vec::from_iter(scenarios.chain(defects.clone()));
    let nearest = closest(name, &all)?;
    let is_defect = defects.clone().any(|defect| defect == nearest);
    is_defect.then(|| Failure::unlisted("defect", name, defects, "explore"))
}
