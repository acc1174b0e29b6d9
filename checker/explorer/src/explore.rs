//! `fencepost explore`: the start page, or a scenario or the end of a trace in the Explorer.

use crate::args::{DEFAULT_IDLE, DEFAULT_MODELS, Explore, Ui};
use crate::counterexample::{self, counterexample};
use crate::front::{Settings, listen, serve};
use crate::stateright_ui::Server;
use fencepost_model::args::RulesArg;
use fencepost_model::defects::Defect;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::model::scenario_files::is_scenario_file;
use fencepost_model::model::{self, Target};
use fencepost_model::names::Example;
use fencepost_model::output::{print_json, print_text};
use fencepost_model::traces::{NotEnabled, Trace, replay};
use fencepost_model::{actor_model, address, names, warnings};
use fencepost_spec::properties::Id;
use serde::Serialize;
use std::path::PathBuf;

#[derive(Serialize)]
struct Opened {
    url: String,
    #[serde(flatten)]
    model: Option<OpenedModel>,
}

#[derive(Serialize)]
struct OpenedModel {
    scenario: String,
    rules: &'static str,
    mutant: Option<&'static str>,
    steps: usize,
}

impl OpenedModel {
    fn new(target: &Target, steps: usize) -> Self {
        Self {
            scenario: target.scenario.name.clone(),
            rules: target.rules_name(),
            mutant: target.mutant_id(),
            steps,
        }
    }
}

/// Runs the command until the process is terminated.
pub(crate) fn run(args: &Explore, json: bool) -> Result<Exit, Failure> {
    let listener = listen(&args.address)?;
    let address = listener.local_addr().map_err(Failure::internal)?;
    let subject = subject(args)?;
    if args.ui == Ui::Stateright {
        if args.traces.is_some() {
            eprintln!("warning: stateright's page lists no traces, so --traces has no effect");
        }
        if (args.models, args.idle) != (DEFAULT_MODELS, DEFAULT_IDLE) {
            eprintln!(
                "warning: stateright's page has one model, so --models and --idle have no effect"
            );
        }
        let (target, server) = match subject {
            Subject::StartPage | Subject::Defect(_) => {
                return Err(Failure::Usage(
                    "--ui stateright needs a scenario, a mutant or a trace".to_owned(),
                ));
            }
            Subject::Scenario(target, property) => {
                let server = Server::of_scenario(listener, &target, property)?;
                (target, server)
            }
            Subject::Trace(trace) => match replay(&trace) {
                Ok(_) => (trace.target.clone(), Server::of_trace(listener, trace)?),
                Err(error) => return Ok(not_enabled(&error)),
            },
        };
        let model = OpenedModel::new(&target, server.steps);
        announce(
            format!("http://{address}/{}", server.fragment),
            Some(model),
            json,
        )?;
        return Err(server.wait());
    }
    let named_trace = match &subject {
        Subject::Trace(trace) => Some(trace.clone()),
        Subject::StartPage | Subject::Scenario(..) | Subject::Defect(_) => None,
    };
    let trace = subject.trace()?;
    let query = match (&subject, &trace) {
        (Subject::Scenario(target, Some(_)), Some(trace)) => {
            format!("?{}", counterexample::query(target, trace))
        }
        (Subject::Defect(defect), _) => {
            format!("?at={}&defect={}", defect.property.name(), defect.number)
        }
        _ => String::new(),
    };
    let path = match trace.as_ref().map(|it| (&it.target, replay(it))) {
        None => "/".to_owned(),
        Some((target, Ok(run))) => {
            address::page(target) + &query + &address::fragment(&run.choices, None)
        }
        Some((_, Err(error))) => return Ok(not_enabled(&error)),
    };
    let model = trace.map(|it| OpenedModel::new(&it.target, it.lines.len()));
    announce(format!("http://{address}{path}"), model, json)?;
    let traces = args.traces.clone();
    serve(
        &listener,
        Settings {
            traces: traces.unwrap_or_else(|| PathBuf::from(".")),
            trace: named_trace,
            models: usize::from(args.models),
            idle: args.idle,
        },
    )?;
    Ok(Exit::AsExpected)
}

fn not_enabled(error: &NotEnabled) -> Exit {
    Failure::print_message(&error.to_string());
    Exit::Finding
}

fn announce(url: String, model: Option<OpenedModel>, json: bool) -> Result<(), Failure> {
    match json {
        true => print_json(true, &Opened { url, model }),
        false => print_text(&format!("Open {url}\nPress Ctrl-C to stop.\n")),
    }
}

/// What the arguments select.
enum Subject {
    StartPage,
    Trace(Trace),
    /// On its page in our own interface.
    Defect(&'static Defect),
    /// At its initial state, or at a counterexample of the property.
    Scenario(Target, Option<Id>),
}

impl Subject {
    /// The trace to open, which is empty for a scenario alone; `None` for the start page.
    fn trace(&self) -> Result<Option<Trace>, Failure> {
        Ok(match self {
            Self::StartPage => None,
            Self::Trace(trace) => Some(trace.clone()),
            Self::Defect(defect) => Some(Example::Defect(defect).trace()?),
            Self::Scenario(target, Some(property)) => Some(counterexample(target, *property)?),
            Self::Scenario(target, None) => Some(Trace::empty(target.clone())),
        })
    }
}

fn subject(args: &Explore) -> Result<Subject, Failure> {
    let usage = |message: &str| Err(Failure::Usage(message.to_owned()));
    let has_options = args.rules.is_some() || args.at.is_some() || !args.inputs.changes.is_empty();
    let (mut name, mut inputs) = (args.target.as_deref(), args.inputs.clone());
    if let Some(file) = name.take_if(|name| is_scenario_file(name)) {
        inputs.files.push(file.into());
    }
    let files = inputs.entries()?;
    let has_own_model = has_options || args.mutant.is_some();
    // A name that a defect and a scenario share opens the defect, unless an option needs the scenario.
    if let Some(name) = name
        && files.is_empty()
        && !(has_own_model && names::is_scenario(name))
        && let Some(example) = names::example(name)?
    {
        if has_own_model {
            return usage(
                "a trace has its own rules, and so has a defect or ticket; expected no --rules, --rule, --mutant or --at",
            );
        }
        return match example {
            Example::Defect(defect)
                if args.ui == Ui::Fencepost && defect.summary().is_reproduced() =>
            {
                Ok(Subject::Defect(defect))
            }
            _ => example.trace().map(Subject::Trace),
        };
    }
    let scenario = match (name, files.as_slice()) {
        (None, []) if args.mutant.is_some() => None,
        (None, []) if has_options => {
            return usage("--rules, --rule and --at need a scenario or a mutant");
        }
        (None, []) => return Ok(Subject::StartPage),
        (Some(name), []) => Some(name),
        (None, [entry]) => Some(entry.word()),
        (_, _) => return usage("more than one scenario; expected one"),
    };
    let target = target(args, scenario)?.with_settings(&args.inputs.settings()?)?;
    warnings::print([target.clone()]);
    let property = args
        .at
        .as_deref()
        .map(|name| target.property(name))
        .transpose()?;
    let property = property.or_else(|| violated_by_mutant(&target, args.ui));
    Ok(Subject::Scenario(target, property))
}

/// The first property that the mutant violates here. stateright's UI prefers one that the actors have.
fn violated_by_mutant(target: &Target, ui: Ui) -> Option<Id> {
    let expected = target.mutant.map(|_| target.expected_violations())?;
    let is_searchable = |id: &Id| ui == Ui::Fencepost || actor_model::is_checked(*id);
    let found = expected.iter().copied().find(is_searchable);
    found.or(expected.first().copied())
}

/// The first matching plan of the mutant, or else the scenario under its last rule set.
fn target(args: &Explore, scenario: Option<&str>) -> Result<Target, Failure> {
    let mutant = args.mutant.as_deref().map(model::mutant).transpose()?;
    let rules = args.rules.unwrap_or(RulesArg::All);
    let plan = mutant.iter().flat_map(|it| &it.plans).find(|plan| {
        let is_selected = scenario.is_none_or(|name| name == plan.scenario && !plan.fair);
        is_selected && rules.variant().is_none() && rules.sets().contains(&plan.rules)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mutant_opens_at_a_property_that_the_ui_checks() {
        let target = address::target("late", "tv2", "M02").expect("a target");
        assert_eq!(violated_by_mutant(&target, Ui::Fencepost), Some(Id::L1));
        assert_eq!(violated_by_mutant(&target, Ui::Stateright), Some(Id::S7));
    }
}
