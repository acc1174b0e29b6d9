//! `fencepost explore`: the start page, or a scenario or the end of a trace in the Explorer.

use crate::args::{DEFAULT_IDLE, DEFAULT_MODELS, Explore, Ui};
use crate::counterexample::{self, counterexample};
use crate::front::{listen, serve};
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

#[derive(Serialize)]
struct Opened<'a> {
    url: String,
    #[serde(flatten)]
    model: Option<OpenedModel<'a>>,
}

#[derive(Serialize)]
struct OpenedModel<'a> {
    scenario: &'a str,
    rules: &'a str,
    mutant: Option<&'a str>,
    steps: usize,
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
        let (server, target) = match subject {
            Subject::StartPage | Subject::Defect(_) => {
                return usage("--ui stateright needs a scenario, a mutant or a trace");
            }
            Subject::Scenario(target, id) => (Server::of_scenario(listener, &target, id)?, target),
            Subject::Trace(trace) => match replay(&trace) {
                Ok(_) => (Server::of_trace(listener, trace.clone())?, trace.target),
                Err(error) => return Ok(not_enabled(&error)),
            },
        };
        let url = format!("http://{address}/{}", server.fragment);
        announce(url, Some((&target, server.steps)), json)?;
        return Err(server.wait());
    }
    let is_named = matches!(subject, Subject::Trace(_));
    let (trace, query) = match subject {
        Subject::StartPage => {
            announce(format!("http://{address}/"), None, json)?;
            return serve(&listener, args, None);
        }
        Subject::Trace(trace) => (trace, String::new()),
        Subject::Defect(defect) => {
            let query = format!("?{}", counterexample::defect_query(defect));
            (Example::Defect(defect).trace()?, query)
        }
        Subject::Scenario(target, Some(property)) => {
            let trace = counterexample(&target, property)?;
            let query = format!("?{}", counterexample::query(&target, &trace));
            (trace, query)
        }
        Subject::Scenario(target, None) => (Trace::empty(target), String::new()),
    };
    let fragment = match replay(&trace) {
        Ok(run) => address::fragment(&run.choices, None),
        Err(error) => return Ok(not_enabled(&error)),
    };
    let page = address::page(&trace.target);
    let url = format!("http://{address}{page}{query}{fragment}");
    announce(url, Some((&trace.target, trace.lines.len())), json)?;
    serve(&listener, args, is_named.then_some(trace))
}

fn usage<T>(message: &str) -> Result<T, Failure> {
    Err(Failure::Usage(message.to_owned()))
}

fn not_enabled(error: &NotEnabled) -> Exit {
    Failure::print_message(&error.to_string());
    Exit::Finding
}

/// Prints the URL. `opened` is the target that it shows, with the number of steps.
fn announce(url: String, opened: Option<(&Target, usize)>, json: bool) -> Result<(), Failure> {
    let model = opened.map(|(target, steps)| OpenedModel {
        scenario: &target.scenario.name,
        rules: target.rules_name(),
        mutant: target.mutant_id(),
        steps,
    });
    match json {
        true => print_json(true, &Opened { url, model }),
        false => print_text(&format!("Open {url}\nPress Ctrl-C to stop.\n")),
    }
}

fn subject(args: &Explore) -> Result<Subject, Failure> {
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
    let property = match &args.at {
        Some(name) => Some(target.property(name)?),
        None => violated_by_mutant(&target, args.ui),
    };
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
        None => usage("the mutant has no plan under these rules; expected a scenario"),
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
