//! `fencepost simulate`: the broker's own code on a simulated disk, clock and network.

mod by_model;
mod judge;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::fmt::Write;
use std::fs;
use std::path::Path;
use std::rc::Rc;
use std::thread::available_parallelism;

use fencepost_simulation::history::{Property, lines};
use fencepost_simulation::{Counts, Outcome, Plan, shrink, simulate, simulate_watched};
use serde::Serialize;

use crate::args::{ProfileArg, Simulate};
use crate::exit::{Exit, Failure};
use crate::numbers::count;
use crate::output::{bold, say, say_json};
use crate::parallel::in_order;
use crate::progress::Pace;
use by_model::{ByModel, Judged};

/// Seeds of the profiles. The second takes about an hour on two cores.
const DEFAULT: u64 = 1000;
const NIGHTLY: u64 = 600_000;

/// Of so many seeds one is put to the model, too: that takes longer than the simulation itself.
const JUDGED: u64 = 10;

#[derive(Serialize)]
struct Report {
    seeds: u64,
    #[serde(flatten)]
    counts: Counts,
    /// What the model was asked about.
    model: Judged,
    violations: Vec<Violation>,
}

#[derive(Serialize)]
struct Violation {
    seed: u64,
    property: &'static str,
    /// The shortened story where it is the first of its property, and else what was seen.
    steps: Vec<String>,
}

/// What a seed has shown.
struct Seed {
    seed: u64,
    counts: Counts,
    judged: Judged,
    /// What is broken, with a sentence each.
    broken: Vec<(Property, String)>,
}

/// Runs it.
pub fn run(args: &Simulate, json: bool, progress: bool) -> Result<Exit, Failure> {
    if let Some(path) = &args.judge {
        return judge::run(path, json);
    }
    let first = args.seed.unwrap_or(0);
    let seeds = args.seeds.unwrap_or(match (args.seed, args.profile) {
        (Some(_), _) => 1,
        (None, ProfileArg::Default) => DEFAULT,
        (None, ProfileArg::Nightly) => NIGHTLY,
    });
    if first.checked_add(seeds).is_none() {
        return Err(Failure::Usage(format!(
            "{seeds} seeds starting at {first} exceed the largest seed"
        )));
    }
    if let Some(path) = &args.history {
        write(path, &lines(&simulate(&Plan::new(first)).history))?;
    }
    if let Some(path) = &args.events {
        let plan = Plan::new(first);
        let model = Rc::new(RefCell::new(ByModel::keeping(plan.transaction_version)));
        let _ = simulate_watched(&plan, model.clone());
        write(path, &model.borrow().recording())?;
    }
    let report = report(first, seeds, Pace::of(progress))?;
    let ok = report.violations.is_empty();
    if json {
        say_json(ok, &report)?;
    } else {
        say(&text(&report))?;
    }
    Ok(Exit::of_report(ok))
}

fn write(path: &Path, text: &str) -> Result<(), Failure> {
    fs::write(path, text).map_err(|source| Failure::File {
        verb: "write",
        path: path.display().to_string(),
        source,
    })
}

fn report(first: u64, seeds: u64, pace: Pace) -> Result<Report, Failure> {
    let threads = available_parallelism().map_or(1, usize::from);
    let number = usize::try_from(seeds).map_err(|error| Failure::Usage(error.to_string()))?;
    let work = |at| {
        let seed = first + at as u64;
        let ran = one(seed);
        pace.tell(|| format!("seed {seed}"));
        Ok(ran)
    };
    let ran = in_order(threads, number, work, |_| Ok(()));
    let Ok::<Vec<Seed>, Infallible>(ran) = ran;
    let (mut counts, mut model) = (Counts::default(), Judged::default());
    let mut violations = Vec::new();
    let mut told = BTreeSet::new();
    for it in ran {
        counts += it.counts;
        model += it.judged;
        let properties: BTreeSet<Property> =
            it.broken.iter().map(|(property, _)| *property).collect();
        for property in properties {
            let steps = if told.insert(property) {
                let plan = Plan::new(it.seed);
                shrink(&plan, run_plan(&plan).0, property, |it| run_plan(it).0).lines()
            } else {
                let seen = it.broken.iter().filter(|(broken, _)| *broken == property);
                seen.take(1).map(|(_, says)| says.clone()).collect()
            };
            violations.push(Violation {
                seed: it.seed,
                property: property.name(),
                steps,
            });
        }
    }
    Ok(Report {
        seeds,
        counts,
        model,
        violations,
    })
}

/// Runs a plan, for some seeds before the eyes of the model.
fn run_plan(plan: &Plan) -> (Outcome, Judged) {
    if !plan.seed.is_multiple_of(JUDGED) {
        return (simulate(plan), Judged::default());
    }
    let model = Rc::new(RefCell::new(ByModel::new(plan.transaction_version)));
    let outcome = simulate_watched(plan, model.clone());
    let judged = model.borrow().judged();
    (outcome, judged)
}

fn one(seed: u64) -> Seed {
    let (outcome, judged) = run_plan(&Plan::new(seed));
    let broken = outcome.violations.into_iter();
    Seed {
        seed,
        counts: outcome.counts,
        judged,
        broken: broken.map(|it| (it.property, it.says)).collect(),
    }
}

fn text(report: &Report) -> String {
    let mut text = String::new();
    for violation in &report.violations {
        let Violation {
            seed,
            property,
            steps,
        } = violation;
        // Writing to a string does not fail.
        let _ = writeln!(text, "{}", bold(&format!("seed {seed}: {property}")));
        for step in steps {
            let _ = writeln!(text, "  {step}");
        }
        let _ = writeln!(text, "Reproduce: fencepost simulate --seed {seed}\n");
    }
    let it = &report.counts;
    let seeds = |number| match number {
        1 => "1 seed".to_owned(),
        _ => format!("{} seeds", count(number)),
    };
    let _ = writeln!(
        text,
        "{}: {} commits acknowledged, {} of their records lost, {} violations\n\
         {} crashes, {} power losses, {} torn writes ({} truncated from the journal), {} I/O errors, {} full disks, \
         {} clock steps, {} dropped connections\n\
         {} validated against the model: {} responses, markers and records checked, {} transactional IDs inconclusive",
        seeds(report.seeds),
        count(it.commits_acknowledged),
        count(it.lost),
        count(report.violations.len() as u64),
        count(it.crashes),
        count(it.power_losses),
        count(it.torn_writes),
        count(it.cut_off),
        count(it.io_errors),
        count(it.full_disks),
        count(it.clock_steps),
        count(it.cuts),
        seeds(report.model.seeds),
        count(report.model.judged),
        count(report.model.given_up),
    );
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_says_what_really_happened() {
        let report = report(0, 12, Pace::of(false)).expect("seeds can be run");
        let json = serde_json::to_value(&report).expect("it can be written");
        for field in ["seeds", "crashes", "power_losses", "commits_acknowledged"] {
            assert!(json[field].as_u64() > Some(0), "{field}: {json}");
        }
        assert!(json["torn_writes"].is_u64());
        assert_eq!(json["lost"], 0);
        assert_eq!(json["violations"], serde_json::json!([]));
        assert!(text(&report).contains("12 seeds: "));
    }
}
