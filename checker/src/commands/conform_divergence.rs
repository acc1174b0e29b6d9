//! A divergence in lockstep as a trace, whose last step has the differences. The terminal and the saved page both show that trace.

use fencepost_lockstep::{Divergence, Run};
use fencepost_model::exit::Failure;
use fencepost_model::model::{self, AnyModel, Model, Target};
use fencepost_model::output::bold;
use fencepost_model::traces::{self, Difference, Trace, replay, text};
use fencepost_model::wrap;
use fencepost_spec::message::Message;
use fencepost_spec::scenario::Variant;
use fencepost_spec::system::{Action, System};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// A run's [`steps`], with a title and where to find more.
pub(super) fn text(run: &Run, divergence: &Divergence, saved: Option<&Path>) -> String {
    let title = format!("{} under {}: DIVERGED", run.scenario, run.rules);
    let mut text = format!(
        "{} in step {}\n{}",
        bold(&title),
        divergence.steps,
        steps(Some(run), divergence)
    );
    text += &match saved {
        Some(path) => format!(
            "  Saved with both sides' states, and as an HTML page: {}\n\n",
            path.display()
        ),
        None => {
            "  --verbose adds both sides' states, and --traces DIR saves the trace.\n\n".to_owned()
        }
    };
    text
}

/// Why the case of a divergence fails.
pub(super) fn reason(divergence: &Divergence) -> String {
    let step = divergence.steps;
    format!("the model and the implementation diverge in step {step}")
}

/// The model's steps up to the divergence, and what differs in the last one.
pub(super) fn steps(run: Option<&Run>, divergence: &Divergence) -> String {
    let Some(trace) = trace(run, divergence) else {
        let table = Difference::table(&differences(None, divergence));
        return format!("{}\n{table}\n", divergence.trace);
    };
    let replayed = replay(&trace).expect("the trace has only the model's steps");
    let mut text = text::all_steps(&replayed.execution, None) + &text::differences(&trace);
    if !divergence.broken.is_empty() {
        let properties = trace.target.labels(&divergence.broken);
        text += &wrap::after("  ", &format!("The implementation violates {properties}."));
    }
    text
}

/// Saves the trace of a run's divergence and its page, if a directory is given.
pub(super) fn save(directory: Option<&Path>, run: &Run) -> Result<Option<PathBuf>, Failure> {
    let (Some(directory), Some(divergence)) = (directory, &run.divergence) else {
        return Ok(None);
    };
    let name = format!("{}_{}.trace", run.scenario.replace('-', "_"), run.rules);
    let path = directory.join(name);
    match trace(Some(run), divergence) {
        Some(trace) => {
            let states = divergence.states_as_comments();
            traces::write(&path, &format!("{trace}{states}"))?;
            trace.save_page(&path)?;
        }
        None => traces::write(&path, &divergence.to_string())?,
    }
    Ok(Some(path))
}

/// `None` if the run compares something other than a scenario.
fn trace(run: Option<&Run>, divergence: &Divergence) -> Option<Trace> {
    let candidates = match Trace::parse(&divergence.trace) {
        Ok(trace) => vec![trace],
        Err(_) => of_other_model(run?, divergence),
    };
    let mut trace = candidates.into_iter().find(|trace| {
        let mut prefix = trace.clone();
        prefix.lines.pop();
        replay(&prefix).is_ok()
    })?;
    let last = match replay(&trace) {
        Ok(_) => None,
        Err(_) => trace.lines.pop(),
    };
    let model = trace.target.model();
    let system = match &model {
        AnyModel::Protocol(system) => Some(&**system),
        _ => None,
    };
    trace.differences = differences(system, divergence);
    if let Some((_, line)) = last {
        let step = difference("the next step", ["not enabled", &line]);
        trace.differences.insert(0, step);
    }
    trace.description = format!(
        "The model and the implementation diverge in step {}.",
        divergence.steps
    );
    Some(trace)
}

/// The other models list only their steps. They run under our broker's rules where those differ from Kafka's.
fn of_other_model(run: &Run, divergence: &Divergence) -> Vec<Trace> {
    let Some(scenario) = model::built_in(&run.scenario) else {
        return Vec::new();
    };
    let mut sets = scenario.rule_sets();
    let Some(rules) =
        sets.find(|it| [it.name(), Variant::Fencepost.name(*it)].contains(&&*run.rules))
    else {
        return Vec::new();
    };
    let ours = Target::all(&scenario, fencepost_model::args::RulesArg::Fencepost);
    let targets = ours.filter(|it| it.rules == rules);
    let trace = |target| Trace {
        lines: (1..)
            .zip(divergence.trace.lines().map(str::to_owned))
            .collect(),
        ..Trace::empty(target)
    };
    let targets = targets.chain([Target::new(scenario.clone(), rules)]);
    targets.map(trace).collect()
}

fn difference(subject: &str, [model, implementation]: [&str; 2]) -> Difference {
    Difference {
        subject: subject.to_owned(),
        model: model.to_owned(),
        implementation: implementation.to_owned(),
    }
}

/// The messages that differ in the chart's notation, or else one row for each field that differs.
fn differences(system: Option<&System>, divergence: &Divergence) -> Vec<Difference> {
    let mut rows = system.map_or_else(Vec::new, |it| messages(it, &divergence.messages));
    // The notation omits some fields of a message, and the difference may be in one of them.
    if rows.iter().all(|row| row.model == row.implementation) {
        let fields = divergence.fields.iter();
        rows.extend(fields.map(|side| difference(&side.what, side.values())));
    }
    if let Some((system, request)) = system.zip(divergence.deferred) {
        let request = system.headline(&request).to_string();
        let deferred = format!("{request} (deferred)");
        rows.insert(0, difference("the next request", [&deferred, &request]));
    }
    rows
}

/// One row for each sender and recipient.
fn messages(system: &System, sides: &[Vec<Message>; 2]) -> Vec<Difference> {
    let mut texts: BTreeMap<String, [Vec<String>; 2]> = BTreeMap::new();
    for (side, messages) in sides.iter().enumerate() {
        for &message in messages {
            let broker = None;
            let row = system.headline(&Action::Deliver { message, broker });
            let subject = match &row.sender {
                Some(sender) => format!("{sender} -> {}", row.actor),
                None => row.actor.to_string(),
            };
            texts.entry(subject).or_default()[side].push(row.text);
        }
    }
    let cell = |texts: &Vec<String>| match texts.is_empty() {
        true => "nothing".to_owned(),
        false => texts.join("; "),
    };
    let row = |(subject, [model, implementation]): (&String, &[Vec<String>; 2])| {
        difference(subject, [&cell(model), &cell(implementation)])
    };
    texts.iter().map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_lockstep::{Options, Tamper, run_case};
    use fencepost_spec::error_code::ErrorCode;
    use fencepost_spec::scenario::{RuleSet, find};

    /// The report, the saved trace and the page of a run in which the implementation has a bug.
    fn shown(scenario: &str, tamper: Tamper) -> (String, Trace, String) {
        let options = Options {
            tamper: Some(tamper),
            ..Options::default()
        };
        let run = run_case(find(scenario).expect("a scenario"), RuleSet::Tv1, options);
        let directory = tempfile::tempdir().expect("a temporary folder");
        let path = save(Some(directory.path()), &run).expect("it is saved");
        let path = path.expect("a divergence");
        let page = std::fs::read_to_string(path.with_extension("html")).expect("a page");
        let report = text(&run, run.divergence.as_ref().expect("a divergence"), None);
        assert_eq!(report.matches(" ^ ").count(), 1, "{report}");
        assert_eq!(page.matches("class=\"tag defect\"").count(), 1);
        assert!(page.contains(&format!("<h1>{scenario} tv1</h1>")));
        (report, Trace::read(&path).expect("a trace"), page)
    }

    #[test]
    fn a_wrong_response_stands_beside_the_models() {
        let sends = |mut message| {
            if let Message::CoordinatorResponse(response) = &mut message
                && response.error == ErrorCode::ProducerFenced
            {
                response.error = ErrorCode::None;
            }
            Some(message)
        };
        let (report, trace, page) = shown(
            "zombie",
            Tamper {
                sends,
                ..Tamper::NONE
            },
        );
        let [row] = &trace.differences[..] else {
            panic!("{report}");
        };
        assert!(row.subject.starts_with("coordinator -> "), "{report}");
        assert_eq!(row.cells()[1..], ["PRODUCER_FENCED", "OK"]);
        assert!(report.contains("PRODUCER_FENCED  OK"), "{report}");
        assert!(page.contains("<td>PRODUCER_FENCED</td><td>OK</td>"));
    }

    #[test]
    fn a_wrong_state_has_one_row_for_each_field() {
        let takes = |mut action| {
            if let Action::Deliver {
                message: Message::TxnOffsetCommit(commit),
                ..
            } = &mut action
            {
                commit.offset.0 += 1;
            }
            Some(action)
        };
        let (report, trace, page) = shown(
            "offsets-only",
            Tamper {
                takes,
                ..Tamper::NONE
            },
        );
        assert!(!trace.differences.is_empty());
        for row in &trace.differences {
            assert_ne!(row.model, row.implementation, "{report}");
            assert!(row.model.len() < 40, "{report}");
            assert!(page.contains(&format!(">{}</th>", row.subject)), "{report}");
        }
    }
}
