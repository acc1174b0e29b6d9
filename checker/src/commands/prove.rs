//! `fencepost prove`: runs the solver on the abstract protocol, then checks that the model and production code refine it.

use crate::args::Prove;
use fencepost_junit::{Case, Verdict as CaseVerdict};
use fencepost_model::args::OutputOptions;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::numbers::{count, seconds, several};
use fencepost_model::output::{bold, print_report, print_result};
use fencepost_model::progress::Pace;
use fencepost_model::{interrupt, parallel};
use fencepost_proof::induction::{self, Counterexample, Induction, Solver};
use fencepost_proof::refinement::{self, Mismatch, PROPERTIES, Production, Refinement};
use fencepost_proof::{Protocol, Statement, Version, assumptions, necessity};
use fencepost_spec::scenario::{self, Entry};
use fencepost_spec_models::mutants;
use fencepost_spec_models::mutants::{Expect, MUTANTS, Mutant, Plan};
use itertools::Itertools;
use serde::Serialize;
use std::cell::RefCell;
use std::path::PathBuf;
use std::time::Instant;

/// How many steps at the end of a trace the text shows. The JSON has all.
const LAST_STEPS: usize = 8;

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Verdict {
    Proved,
    NotInductive,
    NotRefined,
    Inconclusive,
}

#[derive(Serialize)]
struct Report {
    verdict: Verdict,
    mutant: Option<&'static str>,
    #[serde(flatten)]
    tv2: Proof,
    /// Absent after a failure under TV2.
    tv1: Option<Proof>,
    /// Empty with a mutant, and after another failure.
    production: Vec<Production>,
    seconds: f64,
}

/// The result for one transaction version.
#[derive(Serialize)]
struct Proof {
    #[serde(skip)]
    version: Version,
    theorems: Vec<Statement>,
    assumptions: Vec<&'static str>,
    assumption_names: Vec<&'static str>,
    lemmas: Vec<Statement>,
    actions: Vec<String>,
    definitions: std::collections::BTreeMap<String, Vec<String>>,
    induction: Induction,
    /// Up to the first scenario that fails.
    refinement: Vec<Refinement>,
}

impl Proof {
    fn new(version: Version, mutant: Option<&Mutant>, pace: Pace) -> Result<Self, Failure> {
        let protocol = Protocol::new(&assumptions::rules(version, mutant));
        let program = std::env::var_os("Z3").filter(|it| !it.is_empty());
        let induction = Solver::start(&PathBuf::from(program.unwrap_or("z3".into())))
            .and_then(|solver| induction::check(&protocol, solver))
            .map_err(Failure::usage)?;
        let name = format!("induction under {}", title(version));
        let (verdict, reason) = match induction.holds() {
            true => (CaseVerdict::Held, ""),
            false => (CaseVerdict::Violated, "the invariant is not inductive"),
        };
        interrupt::finished([Case::new(name, verdict, reason)]);
        let entries = scenarios(version, mutant, induction.holds());
        let named = assumptions::NAMES.into_iter().zip(assumptions::ASSUMPTIONS);
        let (assumption_names, assumptions) = named
            .filter(|(name, _)| assumptions::only_version(name).is_none_or(|it| it == version))
            .unzip();
        Ok(Self {
            version,
            theorems: protocol.theorems(),
            assumptions,
            assumption_names,
            lemmas: protocol.lemmas(),
            actions: protocol.actions().map(str::to_owned).collect(),
            definitions: protocol.definitions(),
            induction,
            refinement: refine(&protocol, &entries, mutant, pace),
        })
    }

    fn verdict(&self) -> Verdict {
        if !self.induction.holds() {
            Verdict::NotInductive
        } else if self.refinement.iter().any(|it| it.failure.is_some()) {
            Verdict::NotRefined
        } else if self.refinement.iter().any(|it| it.incomplete) {
            Verdict::Inconclusive
        } else {
            Verdict::Proved
        }
    }
}

pub(super) fn run(args: &Prove, output: OutputOptions) -> Result<Exit, Failure> {
    let OutputOptions { json, progress } = output;
    if let Some(name) = &args.without {
        return print_violation(name, json);
    }
    let started = Instant::now();
    let mutant = args.mutant.as_deref().map(find_mutant).transpose()?;
    let prove = |version| Proof::new(version, mutant, Pace::of(progress));
    let tv2 = prove(Version::Tv2)?;
    let tv1 = (tv2.verdict() == Verdict::Proved).then(|| prove(Version::Tv1));
    let tv1 = tv1.transpose()?;
    let mut verdict = tv1.as_ref().unwrap_or(&tv2).verdict();
    let mut production = Vec::new();
    if mutant.is_none() && verdict == Verdict::Proved {
        production = fencepost_refinement::check();
    }
    if production.iter().any(|it| it.failure.is_some()) {
        verdict = Verdict::NotRefined;
    }
    let report = Report {
        verdict,
        mutant: mutant.map(|it| it.id),
        tv2,
        tv1,
        production,
        seconds: started.elapsed().as_secs_f64(),
    };
    let exit = match verdict {
        Verdict::Proved => Exit::AsExpected,
        Verdict::NotInductive | Verdict::NotRefined => Exit::Finding,
        Verdict::Inconclusive => Exit::Usage,
    };
    print_result(json, exit, &report, |it| {
        lines(it, mutant).join("\n") + "\n"
    })
}

fn print_violation(name: &str, json: bool) -> Result<Exit, Failure> {
    let unknown = || Failure::unknown("assumption", name, assumptions::NAMES);
    let violation = necessity::violation(name).ok_or_else(unknown)?;
    let mut lines = vec![bold(&format!("Without {name}: {}\n", violation.assumption))];
    let mut grounds = assumptions::NAMES.into_iter().zip(assumptions::GROUNDS);
    if let Some((_, ground)) = grounds.find(|(other, _)| *other == name) {
        lines.push(format!("{ground}\n"));
    }
    lines.extend((1..).zip(&violation.steps).map(|(number, it)| {
        let mark = if it.ruled_out { '*' } else { ' ' };
        format!("{mark} {number:>2} {:<40} {}", it.step, it.description)
    }));
    lines.push("\n* The assumption rules this step out. P#0 is a transaction of instance P, P#0.1 one of its records, 1/0 a producer ID and epoch, and p2 the offsets partition.".to_owned());
    let title = bold(&format!("VIOLATES {}", violation.violated.name));
    lines.push(format!("\n{title}: {}\n", violation.violated.description));
    print_report(json, false, &violation, |_| lines.join("\n"))
}

fn find_mutant(id: &str) -> Result<&'static Mutant, Failure> {
    let known = MUTANTS.iter().map(|it| it.id);
    mutants::find(id).ok_or_else(|| {
        Failure::unlisted("mutant of the protocol model", id, known, "mutants --list")
    })
}

/// A mutant's own scenarios come first. If the induction has failed, only those that violate a theorem are searched, for a
/// reachable counterexample.
fn scenarios(version: Version, mutant: Option<&Mutant>, is_inductive: bool) -> Vec<&'static Entry> {
    let is_relevant = |plan: &&Plan| {
        let violates = matches!(plan.expect, Expect::Killed(id) if PROPERTIES.contains(&id));
        plan.rules == version.rule_set() && (violates || is_inductive)
    };
    let plans = mutant.iter().flat_map(|it| it.plans).filter(is_relevant);
    let mut entries = Vec::from_iter(plans.filter_map(|plan| scenario::find(plan.scenario)));
    if is_inductive {
        entries.extend(assumptions::scenarios(version));
    }
    entries.into_iter().unique_by(|it| &it.name).collect()
}

fn refine(
    protocol: &Protocol,
    entries: &[&'static Entry],
    mutant: Option<&Mutant>,
    pace: Pace,
) -> Vec<Refinement> {
    let threads = parallel::cores();
    let results = RefCell::new(Vec::new());
    let check = |at: usize| {
        pace.report(|| format!("refinement of {}", entries[at].name));
        let world = assumptions::world(entries[at], protocol.version, mutant);
        let result = refinement::check(protocol, &world);
        interrupt::finished([refinement_case(&result, protocol.version)]);
        Ok(result)
    };
    let collect = |result: &Refinement| {
        results.borrow_mut().push(result.clone());
        result.failure.as_ref().map_or(Ok(()), |_| Err(()))
    };
    // An error only stops the remaining scenarios: the failure is among the results.
    let _ = parallel::in_order(threads, entries.len(), check, collect);
    results.into_inner()
}

fn refinement_case(result: &Refinement, version: Version) -> Case {
    let name = format!("refinement of {} under {}", result.scenario, title(version));
    if let Some(failure) = &result.failure {
        let reason = mismatch_text(&failure.mismatch, "the model");
        return Case::new(name, CaseVerdict::Differs, &reason);
    }
    if result.incomplete {
        return Case::new(name, CaseVerdict::Inconclusive, "it has too many states");
    }
    Case::held(name)
}

fn lines(report: &Report, mutant: Option<&Mutant>) -> Vec<String> {
    let mut lines = vec![bold(
        "Kafka transactions under transaction versions 1 and 2 (TV1, TV2), for any number of instances, transactions, records, partitions, retries and failovers",
    )];
    lines.extend(mutant.map(|it| format!("Mutant {}: {}", it.id, it.description)));
    if report.verdict == Verdict::Proved {
        lines.push("\nTheorems:".to_owned());
        let theorems = report.tv2.theorems.iter();
        lines.extend(theorems.map(|it| format!("  {:<4}{}", it.name, it.description)));
        lines.push(
            "\nAssumptions (`fencepost prove --without NAME` shows why each is needed):".to_owned(),
        );
        for (name, text) in assumptions::NAMES.into_iter().zip(assumptions::ASSUMPTIONS) {
            let only = assumptions::only_version(name);
            let only = only.map_or_else(String::new, |it| format!("{} only: ", title(it)));
            lines.push(format!("  {name:<21}{only}{text}"));
        }
    }
    for proof in [&report.tv2].into_iter().chain(&report.tv1) {
        lines.push(format!("\n{}:", title(proof.version)));
        lines.extend(induction_lines(proof));
        lines.extend(refinement_lines(proof, report.mutant));
    }
    lines.extend((!report.production.is_empty()).then(String::new));
    lines.extend(report.production.iter().map(production_text));
    if report.verdict == Verdict::Proved {
        lines.push("Only checked within bounds: that the production partition follows under TV1 (`conform`), and that the connection fence gives `request-order` (`check connections-retry`).".to_owned());
    }
    let verdict = match report.verdict {
        Verdict::Proved => {
            "PROVED: no lost commit (S1), no aborted read (S2), atomicity (S3), a marker ends its own transaction (S4), fencing (S5), \
             unique producer epochs (S8), the last epoch is reserved (S14) and exactly-once offsets (EO). \
             That an owed marker is eventually written is only checked within bounds"
        }
        Verdict::NotInductive => "NOT PROVED: the invariant is not inductive",
        Verdict::NotRefined if !report.production.is_empty() => {
            "NOT PROVED: production code does not refine the abstract protocol"
        }
        Verdict::NotRefined => "NOT PROVED: the model does not refine the abstract protocol",
        Verdict::Inconclusive => "INCONCLUSIVE: a scenario has too many states",
    };
    lines.push(format!("\n{}. {}", bold(verdict), seconds(report.seconds)));
    lines
}

fn title(version: Version) -> String {
    version.rule_set().name().to_uppercase()
}

fn induction_lines(report: &Proof) -> Vec<String> {
    let induction = &report.induction;
    if let Some(counterexample) = &induction.counterexample {
        return counterexample_lines(counterexample);
    }
    let disabled = &induction.disabled_actions;
    vec![if disabled.is_empty() {
        format!(
            "Induction: z3 {} proved {} obligations. The theorems and {} lemmas hold initially and after each of {} actions.",
            induction.solver_version,
            induction.obligations,
            report.lemmas.len(),
            report.actions.len(),
        )
    } else {
        format!(
            "Induction is vacuous for {}, which the invariant never allows.",
            disabled.join(", ")
        )
    }]
}

fn counterexample_lines(it: &Counterexample) -> Vec<String> {
    let mut lines = vec![
        format!("Induction fails when {}:", it.description),
        format!("  step        {}({})", it.action, it.arguments.join(", ")),
        format!("  log before  {}", it.before),
        format!("  log after   {}", it.after),
        format!(
            "  violates    {}: {}",
            it.violated.name, it.violated.description
        ),
        format!("              {}", it.violated.formula),
    ];
    if !it.witnesses.is_empty() {
        lines.push(format!("  for         {}", it.witnesses.join(", ")));
    }
    lines
}

fn refinement_lines(report: &Proof, mutant: Option<&str>) -> Vec<String> {
    let runs = &report.refinement;
    let Some(last) = runs.last() else {
        return Vec::new();
    };
    if let Some(failure) = &last.failure {
        let steps = several(failure.trace.len(), "step");
        let mut lines = vec![format!(
            "\nIn scenario {}, after {steps} that end with",
            last.scenario
        )];
        let shown = (1..).zip(&failure.trace);
        let shown = shown.skip(failure.trace.len().saturating_sub(LAST_STEPS));
        lines.extend(shown.map(|(number, line)| format!("  {number:>3} {line}")));
        lines.push(mismatch_text(&failure.mismatch, "the model"));
        lines.extend(mutant.map(|mutant| {
            let scenario = &last.scenario;
            let rules = report.version.rule_set().name();
            format!("See the model's violations:  fencepost check {scenario} --rules {rules} --mutant {mutant}")
        }));
        return lines;
    }
    if !report.induction.holds() {
        return Vec::new();
    }
    let is_taken = |action: &&String| runs.iter().any(|it| it.actions.contains(*action));
    let excluded = match report.version {
        Version::Tv1 => {
            "late requests and markers, requests to deposed coordinators, and operators' markers"
        }
        Version::Tv2 => "operators' markers and arbitrary clients' requests",
    };
    let mut lines = vec![format!(
        "Refinement: {} transitions of {} follow the abstract protocol, and take {} of its {} actions. The assumptions exclude {} more transitions: {excluded}.",
        count(runs.iter().map(|it| it.transitions).sum()),
        several(runs.len(), "scenario"),
        report.actions.iter().filter(is_taken).count(),
        report.actions.len(),
        count(runs.iter().map(|it| it.excluded).sum()),
    )];
    let untaken = report.actions.iter().filter(|it| !is_taken(it)).join(", ");
    if !untaken.is_empty() {
        lines.push(format!("  The model never takes {untaken}."));
    }
    let incomplete = runs.iter().filter(|it| it.incomplete);
    lines.extend(
        incomplete.map(|it| format!("  {} stopped at {} states", it.scenario, count(it.states))),
    );
    lines
}

fn production_text(result: &Production) -> String {
    let component = result.component;
    match &result.failure {
        None => format!(
            "Production {component}: {} steps from {} states follow the abstract protocol, and take {} of its actions.",
            count(result.steps),
            count(result.states),
            result.actions.len(),
        ),
        Some(failure) => format!(
            "\nWhen the production {component} starts from\n  {}\nand receives\n  {}\n{}",
            failure.start,
            failure.input,
            mismatch_text(&failure.mismatch, "production code"),
        ),
    }
}

fn mismatch_text(mismatch: &Mismatch, subject: &str) -> String {
    match mismatch {
        Mismatch::Guard { step, guard } => {
            format!("the abstract protocol cannot take {step}, which requires\n  {guard}")
        }
        Mismatch::State {
            term,
            model,
            expected,
        } => format!("{term} is {model} in {subject}, but {expected} in the abstract protocol."),
        Mismatch::Violation { violated } => {
            format!(
                "the abstract protocol violates {}: {}",
                violated.name, violated.description
            )
        }
        Mismatch::Property { property } => {
            let property = fencepost_model::output::property_names([property]);
            format!("the model violates {property}, although the abstract protocol does not.")
        }
    }
}
