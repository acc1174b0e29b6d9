//! `fencepost properties`: lists each property with its source, its witness and the mutants that violate it.

use crate::args::Properties;
use crate::exit::{Exit, Failure};
use crate::model::{self, MUTANTS, MutantPlan};
use crate::output::{bold, kind_name, print_list};
use crate::plan::properties::violations;
use crate::traces::Trace;
use crate::{select, wrap};
use fencepost_runs::protocol::{self, Instrumented};
use fencepost_search::{Checks, Options};
use fencepost_spec::properties::witness::{self, WITNESSES, Witness};
use fencepost_spec::properties::{self, Id, PROPERTIES, Row};
use fencepost_spec::system::{State, System};
use fencepost_spec_models::trace_file::Expect;
use serde::Serialize;
use std::path::Path;

/// Every witness is found within this many states.
const WITHIN: u64 = 500_000;

#[derive(Serialize)]
struct Property {
    id: &'static str,
    name: &'static str,
    #[serde(rename = "says")]
    description: &'static str,
    source: &'static str,
    kind: &'static str,
    witness: Option<Reached>,
    mutants: Vec<&'static str>,
}

#[derive(Serialize)]
struct Reached {
    scenario: &'static str,
    rules: &'static str,
    #[serde(rename = "says")]
    description: &'static str,
    /// The length of the shortest witness trace; `None` if the search found none.
    steps: Option<usize>,
    /// Where its trace was saved.
    saved: Option<String>,
}

/// Runs the command.
pub(super) fn run(args: &Properties, json: bool) -> Result<Exit, Failure> {
    let requested = args.ids.iter().map(|word| closest(word));
    let requested = requested.collect::<Result<Vec<_>, _>>()?.concat();
    let properties = PROPERTIES
        .iter()
        .filter(|row| requested.is_empty() || requested.contains(&row.id))
        .map(|row| property(row, args.traces.as_deref()))
        .collect::<Result<Vec<_>, _>>()?;
    let is_reached = |it: &Property| it.witness.as_ref().is_some_and(|it| it.steps.is_some());
    let ok = properties
        .iter()
        .all(|it| is_reached(it) && !it.mutants.is_empty());
    print_list(json, ok, "properties", &properties, |all| {
        wrap::lines(&String::from_iter(all.iter().map(text)))
    })
}

/// The property with this ID, or those whose name, text or source contains the word.
fn closest(word: &str) -> Result<Vec<Id>, Failure> {
    let id = select::property(word);
    let has = |row: &&Row| {
        let texts = [row.name, row.description, row.source];
        let word = word.to_lowercase();
        texts.iter().any(|text| text.to_lowercase().contains(&word))
    };
    let speaking: Vec<_> = PROPERTIES.iter().filter(has).map(|row| row.id).collect();
    match id {
        Err(_) if !speaking.is_empty() => Ok(speaking),
        id => Ok(vec![id?]),
    }
}

fn property(row: &Row, save: Option<&Path>) -> Result<Property, Failure> {
    Ok(Property {
        id: row.id.name(),
        name: row.name,
        description: row.description,
        source: row.source,
        kind: kind_name(row.kind),
        witness: reached(row.id, save)?,
        mutants: mutants(row.id),
    })
}

/// The property's witness: a state that exercises it, or else a violation under Kafka's own rules.
fn reached(id: Id, save: Option<&Path>) -> Result<Option<Reached>, Failure> {
    let in_state = WITNESSES.iter().find(|it| it.id == id);
    let (scenario, rules, description) = match (in_state, properties::witness(id)) {
        (Some(it), _) => (it.scenario, it.rules, it.description),
        (None, Some(it)) => (it.scenario, it.rules, it.description),
        (None, None) => return Ok(None),
    };
    let run = (select::scenario(scenario)?, rules);
    let trace = match in_state {
        Some(witness) => shortest_trace(witness, run)?,
        None => violations(&run.into(), Some(id), Options::default())?
            .trace(id)
            .cloned(),
    };
    Ok(Some(Reached {
        scenario,
        rules: rules.name(),
        description,
        steps: trace.as_ref().map(|it| it.lines.len()),
        saved: trace.map_or(Ok(None), |it| it.save(save))?,
    }))
}

fn shortest_trace(witness: &Witness, run: select::Run) -> Result<Option<Trace>, Failure> {
    let bit = u64::from(witness.id.bit());
    let checks = Checks::new(
        properties::NAMES.iter().copied(),
        move |model: &Instrumented, state: &State| {
            u64::from(witness::witnessed(&model.world, &state.world)) & bit
        },
        |_, _| 0,
    )?;
    let options = Options {
        max_states: Some(WITHIN),
        stop_when: bit,
        ..Options::default()
    };
    let found = protocol::search_with(&System::of(&run.0, run.1), checks, &options);
    Ok(found.violation(witness.id.name()).map(|hit| Trace {
        description: witness.description.to_owned(),
        ..Trace::new::<System>(&run.into(), Expect::Witness(witness.id), &hit.trace.actions)
    }))
}

/// The mutants that a plan expects to violate a property.
fn mutants(id: Id) -> Vec<&'static str> {
    let violates = |plan: &MutantPlan| plan.expected.property() == Some(id);
    let of_protocol = MUTANTS.iter().filter(|it| it.kind == model::Kind::Protocol);
    let violating = of_protocol.filter(|mutant| mutant.plans.iter().any(violates));
    violating.map(|mutant| mutant.id).collect()
}

fn text(property: &Property) -> String {
    let witness = match &property.witness {
        None => "none".to_owned(),
        Some(it) => {
            let run = format!("{} under {}", it.scenario, it.rules);
            match it.steps {
                Some(steps) => format!("{} ({run}, {steps} steps)", it.description),
                None => format!("NOT REACHED in {run}: {}", it.description),
            }
        }
    };
    let mutants = match property.mutants.as_slice() {
        [] => "none".to_owned(),
        ids => ids.join(", "),
    };
    format!(
        "{}: {}\n  {}\n  Source: {}\n  Witness: {witness}\n  Mutants: {mutants}\n\n",
        bold(&crate::output::property_names([property.id])),
        property.kind,
        property.description,
        property.source
    )
}
