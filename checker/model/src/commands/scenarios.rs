//! `fencepost scenarios`: lists the scenarios, with their bounds and the expected violations under each rule set.

use crate::args::Scenarios;
use crate::bounds::Bounds;
use crate::exit::{Exit, Failure};
use crate::model::{self, Model, SCENARIOS, Target};
use crate::output::{bold, print_json, print_list, print_verbatim};
use crate::wrap;
use fencepost_spec::scenario::{Profile, overflow};
use fencepost_spec::system::Fault;
use serde::Serialize;
use std::collections::BTreeMap;

#[derive(Serialize)]
struct Scenario {
    name: String,
    #[serde(rename = "says")]
    description: String,
    profile: &'static str,
    runs: Vec<Run>,
}

#[derive(Serialize)]
struct Run {
    rules: &'static str,
    expected_violations: Vec<&'static str>,
    assumptions: Vec<&'static str>,
    bounds: Bounds,
}

/// Runs the command.
pub(super) fn run(args: &Scenarios, json: bool) -> Result<Exit, Failure> {
    if args.faults {
        return faults(json);
    }
    if args.variables {
        return super::variables::run(&args.names, json);
    }
    let scenarios: Vec<_> = match args.names.as_slice() {
        [] => SCENARIOS.iter().map(listed).collect(),
        [name] if overflow::is_selected_by(name) => overflow::all()
            .map(|entry| listed(&entry.clone().into()))
            .collect(),
        names => return files(names, json),
    };
    print_list(json, true, "scenarios", &scenarios, |all| {
        all.iter().map(text).collect()
    })
}

#[derive(Serialize)]
struct DescribedFault {
    name: &'static str,
    description: &'static str,
}

fn faults(json: bool) -> Result<Exit, Failure> {
    let describe = |fault: &Fault| DescribedFault {
        name: fault.name(),
        description: fault.description(),
    };
    let faults = Vec::from_iter(Fault::ALL.iter().map(describe));
    print_list(json, true, "faults", &faults, |faults| {
        let width = faults.iter().map(|it| it.name.len()).max().unwrap_or(0);
        let line =
            |it: &DescribedFault| wrap::after(&format!("{:width$}  ", it.name), it.description);
        String::from_iter(faults.iter().map(line))
    })
}

/// A scenario selected by name.
#[derive(Serialize)]
#[serde(untagged)]
enum Named {
    /// As a file.
    File { name: String, file: String },
    /// A scenario of a node with a disk or of group offsets, neither of which has a file format.
    Listed(Scenario),
}

fn files(names: &[String], json: bool) -> Result<Exit, Failure> {
    let scenarios: Vec<_> = names
        .iter()
        .map(|name| named(name))
        .collect::<Result<_, _>>()?;
    if json {
        print_json(true, &BTreeMap::from([("scenarios", scenarios)]))?;
    } else {
        let texts = scenarios.into_iter().map(|it| match it {
            Named::File { file, .. } => file,
            Named::Listed(scenario) => text(&scenario),
        });
        print_verbatim(&texts.collect::<Vec<_>>().join("\n"))?;
    }
    Ok(Exit::AsExpected)
}

fn named(name: &str) -> Result<Named, Failure> {
    let scenario = model::scenario(name)?;
    Ok(match scenario.entry() {
        Some(entry) => Named::File {
            name: entry.name.clone(),
            file: entry.file(),
        },
        None => Named::Listed(listed(&scenario)),
    })
}

fn listed(scenario: &model::Scenario) -> Scenario {
    let runs = scenario.runs.iter().map(|(rules, violated)| {
        let model = Target::new(scenario.clone(), *rules).model();
        Run {
            rules: rules.name(),
            expected_violations: violated.iter().map(|id| id.name()).collect(),
            assumptions: model.assumptions(),
            bounds: model.bounds(),
        }
    });
    Scenario {
        name: scenario.name.clone(),
        description: scenario.description.clone(),
        profile: match scenario.profile {
            Profile::Default => "default",
            Profile::Nightly => "nightly",
            Profile::Named => "named",
        },
        runs: runs.collect(),
    }
}

fn text(scenario: &Scenario) -> String {
    let mut text = format!("{} ({})\n", bold(&scenario.name), scenario.profile);
    text += &format!("  {}\n", scenario.description);
    for run in &scenario.runs {
        let broken = match run.expected_violations.as_slice() {
            [] => "holds".to_owned(),
            ids => format!("violates {}", crate::output::property_names(ids)),
        };
        text += &format!("  {}: {broken}. {}.\n", run.rules, run.bounds.text);
    }
    wrap::lines(&text) + "\n"
}
