//! `fencepost export`: converts a trace to a human-readable format or another tool's, or writes test vectors.

use crate::args::{Export, Format, RulesArg, UserInputs};
use crate::exit::{Exit, Failure};
use crate::export::{Chart, dot, html, itf, json, mermaid, svg};
use crate::model::scenario_files::take_files;
use crate::numbers::count;
use crate::output::print_verbatim;
use crate::traces::{Replay, Trace, replay};
use crate::{names, progress, select, vectors, warnings};
use fencepost_spec::system::System;
use std::path::Path;

/// Runs the command. A step that is not enabled is a finding, reported on stderr.
pub(super) fn run(args: &Export) -> Result<Exit, Failure> {
    let convert: fn(&Trace, &Replay) -> String = match args.format {
        Format::Html => html::page,
        Format::Mermaid => |trace, replay| mermaid(&chart(trace, replay), &trace.description),
        Format::Svg => |trace, replay| svg(&chart(trace, replay), &trace.description, "chart"),
        Format::Dot => {
            |trace, replay| dot(&replay.execution, &trace.description, trace.loop_start())
        }
        Format::Itf => |trace, replay| format!("{:#}\n", itf(trace, &replay.execution)),
        Format::Json => |trace, replay| format!("{:#}\n", json(trace, &replay.execution)),
        Format::Vectors => return write_vectors(args.trace.as_deref()),
    };
    let Some(name) = &args.trace else {
        return Err(Failure::Usage(
            "this format needs a trace file, or the name of a trace, a scenario, a defect or a ticket".to_owned(),
        ));
    };
    let trace = names::trace(name)?;
    match replay(&trace) {
        Ok(replay) => print_verbatim(&convert(&trace, &replay))?,
        Err(error) => {
            Failure::print_message(&error.to_string());
            return Ok(Exit::Finding);
        }
    }
    Ok(Exit::AsExpected)
}

fn chart(trace: &Trace, replay: &Replay) -> Chart {
    Chart::of(&replay.execution).with_cycle(trace.loop_start())
}

fn write_vectors(scenario: Option<&Path>) -> Result<Exit, Failure> {
    let Some(scenario) = scenario else {
        print_verbatim(&vectors::lines(&vectors::default_set()))?;
        return Ok(Exit::AsExpected);
    };
    let (mut executions, mut gaps) = (Vec::new(), Vec::new());
    for (entry, rules) in runs(scenario)? {
        let extracted = vectors::of_scenario(&System::of(&entry, rules));
        executions.extend(extracted.executions);
        let run = format!("{} under {}", entry.name, rules.name());
        if !extracted.is_complete {
            let states = count(vectors::MAX_STATES as u64);
            gaps.push(format!(
                "{run}: only the first {states} states were searched"
            ));
        }
        for cell in extracted.missed {
            gaps.push(format!(
                "{run}: no execution has `{cell}`, whose path needs a fault or a rule that the vectors lack"
            ));
        }
    }
    warnings::text(&gaps).lines().for_each(progress::note);
    print_verbatim(&vectors::lines(&executions))?;
    Ok(Exit::AsExpected)
}

/// The runs of a scenario that is given by its name, its file or its text.
fn runs(scenario: &Path) -> Result<Vec<select::Run>, Failure> {
    if scenario.extension().is_some_and(|it| it == "trace") {
        let message = "test vectors are made from a scenario, not from a trace";
        return Err(Failure::Usage(message.to_owned()));
    }
    let mut names = vec![scenario.to_string_lossy().into_owned()];
    let mut files = UserInputs::default();
    take_files(&mut names, &mut files);
    super::find::runs(&names, RulesArg::All, &files)
}
