//! Executions as JSON Lines.

use super::execution::{Execution, Feature, Start};
use super::messages::{GROUP, MAX_TIMEOUT_MS, Names, Rendered, level};
use super::rules::Broker;
use super::step::{Input, Output};
use fencepost_spec::message::Message;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// It grows when a field is removed or changes its meaning. New fields, input types and features leave it as it is.
const FORMAT_VERSION: u32 = 1;

#[derive(Serialize)]
struct Line<'a> {
    format_version: u32,
    id: String,
    actor: &'static str,
    transaction_version: i16,
    brokers: &'a [Broker],
    inputs: BTreeSet<&'static str>,
    features: &'a BTreeSet<Feature>,
    config: Value,
    steps: Vec<Step>,
}

#[derive(Serialize)]
struct Step {
    input: Rendered,
    cell: Option<String>,
    expect: Expected,
}

#[derive(Default, Serialize)]
struct Expected {
    responses: Vec<Rendered>,
    appends: Vec<Rendered>,
    requests: Vec<Rendered>,
}

/// One line for each execution, numbered by actor and transaction version.
pub(crate) fn lines(executions: &[Execution]) -> String {
    let mut counts = BTreeMap::new();
    let mut text = String::new();
    for execution in executions {
        let mut line = line(execution);
        let count = counts.entry(line.id.clone()).or_insert(0);
        *count += 1;
        line.id += &format!("-{count}");
        text += &serde_json::to_string(&line).expect("every key is a string");
        text.push('\n');
    }
    text
}

fn line(execution: &Execution) -> Line<'_> {
    let mut names = Names {
        offsets: execution.offsets,
        membership: None,
    };
    let (actor, config) = match &execution.start {
        Start::Coordinator {
            log,
            next_producer_id,
        } => {
            let config = json!({
                "log": names.log(log),
                "next_producer_id": next_producer_id.0,
                "transaction.max.timeout.ms": MAX_TIMEOUT_MS,
            });
            ("coordinator", config)
        }
        Start::Partition(index) => {
            let (topic, partition) = names.partition(*index);
            ("partition", json!({"topic": topic, "partition": partition}))
        }
        Start::Group(membership) => {
            names.membership = Some(*membership);
            let membership = names.input(&Input::Membership(*membership));
            ("group", json!({"group": GROUP, "membership": membership}))
        }
    };
    let steps = steps(execution, names);
    Line {
        format_version: FORMAT_VERSION,
        id: format!("{actor}-{}", execution.version),
        actor,
        transaction_version: level(execution.version),
        brokers: &execution.brokers,
        inputs: steps.iter().map(|step| step.input.kind).collect(),
        features: &execution.features,
        config,
        steps,
    }
}

fn steps(execution: &Execution, mut names: Names) -> Vec<Step> {
    let mut steps = Vec::new();
    // The cell of the decision whose record or markers are in flight.
    let mut unfinished = None;
    for step in &execution.steps {
        if let Input::Membership(membership) = step.input {
            names.membership = Some(membership);
        }
        let mut expect = Expected::default();
        for output in &step.outputs {
            let list = match output {
                Output::Appended(_) | Output::Message(Message::AppendTxnRecord(_)) => {
                    &mut expect.appends
                }
                Output::Message(Message::WriteTxnMarkers(_) | Message::VerifyPartition(_)) => {
                    &mut expect.requests
                }
                Output::Message(_) | Output::Produced(..) | Output::LastStableOffset(_) => {
                    &mut expect.responses
                }
            };
            list.push(names.output(output));
        }
        let is_result = step.input.result().is_some();
        let cell = if is_result {
            step.cell.or(unfinished)
        } else {
            step.cell
        };
        if !is_result && expect.responses.is_empty() && !step.outputs.is_empty() {
            unfinished = step.cell;
        }
        steps.push(Step {
            input: names.input(&step.input),
            cell: cell.map(|cell| cell.to_string()),
            expect,
        });
    }
    steps
}
