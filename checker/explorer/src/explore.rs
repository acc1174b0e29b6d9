//! `fencepost explore`: the start page, or a scenario or the end of a trace in the Explorer.

use crate::args::Explore;
use crate::counterexample::counterexample;
use crate::front::{Settings, listen, serve};
use fencepost_model::address;
use fencepost_model::args::RulesArg;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::model::{self, Target};
use fencepost_model::output::{print_json, print_text};
use fencepost_model::traces::{Trace, replay};
use fencepost_model::{builtin_traces, select};
use fencepost_spec::trace::Expect;
use serde::Serialize;
use std::path::{Path, PathBuf};

#[derive(Serialize)]
struct Opened {
    url: String,
    #[serde(flatten)]
    model: Option<OpenedModel>,
}

#[derive(Serialize)]
struct OpenedModel {
    scenario: &'static str,
    rules: &'static str,
    mutant: Option<&'static str>,
    steps: usize,
}

/// Runs the command until the process is terminated.
pub(crate) fn run(args: &Explore, json: bool) -> Result<Exit, Failure> {
    let listener = listen(&args.address)?;
    let address = listener
        .local_addr()
        .map_err(|error| Failure::Internal(error.to_string()))?;
    let trace = trace(args)?;
    let path = match trace.as_ref().map(|it| (it.target, replay(it))) {
        None => "/".to_owned(),
        Some((target, Ok(run))) => address::end_of(target, &run.choices),
        Some((_, Err(error))) => {
            Failure::print_message(&error.to_string());
            return Ok(Exit::Finding);
        }
    };
    let opened = Opened {
        url: format!("http://{address}{path}"),
        model: trace.map(|it| OpenedModel {
            scenario: it.target.scenario.name,
            rules: it.target.rules_name(),
            mutant: it.target.mutant_id(),
            steps: it.lines.len(),
        }),
    };
    if json {
        print_json(true, &opened)?;
    } else {
        print_text(&format!("Open {}\nPress Ctrl-C to stop.\n", opened.url))?;
    }
    let traces = args.traces.clone();
    serve(
        listener,
        Settings {
            traces: traces.unwrap_or_else(|| PathBuf::from(".")),
            models: usize::from(args.models),
            idle: args.idle,
        },
    )?;
    Ok(Exit::AsExpected)
}

/// The trace to open, which is empty for a scenario alone; `None` for the start page.
fn trace(args: &Explore) -> Result<Option<Trace>, Failure> {
    let usage = |message: &str| Err(Failure::Usage(message.to_owned()));
    let has_options = args.rules.is_some() || args.at.is_some() || !args.inputs.changes.is_empty();
    let is_trace = |name: &str| {
        let is_scenario = model::built_in(name).is_some() || select::is_known(name);
        !is_scenario
            && (Path::new(name).is_file() || builtin_traces::find(Path::new(name)).is_some())
    };
    let scenario = match (args.target.as_deref(), args.inputs.entries()?.as_slice()) {
        (Some(name), []) if is_trace(name) => {
            if has_options || args.mutant.is_some() {
                return usage(
                    "a trace has its own rules; expected no --rules, --rule, --mutant or --at",
                );
            }
            return Trace::read(Path::new(name)).map(Some);
        }
        (None, []) if args.mutant.is_some() => None,
        (None, []) if has_options => {
            return usage("--rules, --rule and --at need a scenario or a mutant");
        }
        (None, []) => return Ok(None),
        (Some(name), []) => Some(name),
        (None, [entry]) => Some(entry.word()),
        (_, _) => return usage("more than one scenario; expected one"),
    };
    let target = target(args, scenario)?.with_settings(&args.inputs.settings()?)?;
    let of_mutant = target
        .mutant
        .and(target.expected_violations().first().copied());
    let property = args.at.as_deref().map(select::property).transpose()?;
    Ok(Some(match property.or(of_mutant) {
        Some(property) => counterexample(target, property)?,
        None => Trace {
            description: String::new(),
            target,
            expect: Expect::Holds,
            lines: Vec::new(),
        },
    }))
}

/// The first matching plan of the mutant, or else the scenario under its last rule set.
fn target(args: &Explore, scenario: Option<&str>) -> Result<Target, Failure> {
    let mutant = args.mutant.as_deref().map(model::mutant).transpose()?;
    let rules = args.rules.unwrap_or(RulesArg::All);
    let plan = mutant.iter().flat_map(|it| &it.plans).find(|plan| {
        let is_selected = scenario.is_none_or(|name| name == plan.scenario && !plan.fair);
        is_selected && rules != RulesArg::Tv2Fixed && rules.sets().contains(&plan.rules)
    });
    if let Some((plan, mutant)) = plan.zip(mutant) {
        return plan.target(mutant);
    }
    match model::named_targets(scenario.map(str::to_owned).as_slice(), &[], rules)?.pop() {
        Some(target) => target.with_mutant(mutant),
        None => Err(Failure::Usage(
            "the mutant has no plan under these rules; expected a scenario".to_owned(),
        )),
    }
}
