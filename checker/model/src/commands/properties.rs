//! `fencepost properties`: lists each property with its source, its witness and the mutants that violate it.

use crate::args::Properties;
use crate::exit::{Exit, Failure};
use crate::model::{self, MUTANTS, Target};
use crate::output::{bold, print_json, print_text};
use crate::plan::properties::violations;
use crate::traces::Trace;
use crate::{run, select, wrap};
use fencepost_runs::protocol::{self, Instrumented};
use fencepost_search::{Checks, Options};
use fencepost_spec::properties::witness::{self, WITNESSES, Witness};
use fencepost_spec::properties::{self, Id, Kind, PROPERTIES, Row};
use fencepost_spec::system::{State, System};
use fencepost_spec_models::trace_file::Expect;
use serde::Serialize;
use std::path::Path;

/// Every witness is found within this many states.
const WITHIN: u64 = 500_000;

#[derive(Serialize)]
struct Report {
    properties: Vec<Property>,
}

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
    let ok = properties.iter().all(|property| {
        property
            .witness
            .as_ref()
            .is_some_and(|witness| witness.steps.is_some())
            && !property.mutants.is_empty()
    });
    let report = Report { properties };
    if json {
        print_json(ok, &report)?;
    } else {
        for property in &report.properties {
            print_text(&wrap::lines(&text(property)))?;
        }
    }
    Ok(Exit::of_report(ok))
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
    let witness = match WITNESSES.iter().find(|w| w.id == row.id) {
        Some(witness) => Some(reached(witness, save)?),
        None => violated_by_kafka(row.id, save)?,
    };
    Ok(Property {
        id: row.id.name(),
        name: row.name,
        description: row.description,
        source: row.source,
        kind: match row.kind {
            Kind::Safety => "safety",
            Kind::Liveness => "liveness",
        },
        witness,
        mutants: mutants(row.id),
    })
}

fn reached(witness: &Witness, save: Option<&Path>) -> Result<Reached, Failure> {
    let bit = u64::from(witness.id.bit());
    let checks = Checks::new(
        properties::NAMES.iter().copied(),
        move |model: &Instrumented, state: &State| {
            u64::from(witness::witnessed(&model.world, &state.world)) & bit
        },
        |_, _| 0,
    )
    .map_err(|error| Failure::Internal(error.to_string()))?;
    let options = Options {
        max_states: Some(WITHIN),
        stop_when: bit,
        ..Options::default()
    };
    let run = (select::scenario(witness.scenario)?, witness.rules);
    let found = protocol::search_with(&run::world(&run, None), checks, &options);
    let hit = found.violation(witness.id.name());
    let saved = match hit {
        Some(hit) => {
            let claim = Expect::Witness(witness.id);
            let mut trace = Trace::new::<System>(&run.into(), claim, &hit.trace.actions);
            witness.description.clone_into(&mut trace.description);
            trace.save(save)?
        }
        None => None,
    };
    Ok(Reached {
        scenario: witness.scenario,
        rules: witness.rules.name(),
        description: witness.description,
        steps: hit.map(|hit| hit.trace.len()),
        saved,
    })
}

/// The witness of a property that Kafka's own rules violate.
fn violated_by_kafka(id: Id, save: Option<&Path>) -> Result<Option<Reached>, Failure> {
    let Some(witness) = properties::witness(id) else {
        return Ok(None);
    };
    let target = Target::from((select::scenario(witness.scenario)?, witness.rules));
    let found = violations(&target, Some(id), Options::default())?;
    let trace = found.trace(id);
    Ok(Some(Reached {
        scenario: witness.scenario,
        rules: witness.rules.name(),
        description: witness.description,
        steps: trace.map(|trace| trace.lines.len()),
        saved: trace.map(|trace| trace.save(save)).transpose()?.flatten(),
    }))
}

/// The mutants that a plan expects to violate a property.
fn mutants(id: Id) -> Vec<&'static str> {
    let of_protocol = MUTANTS
        .iter()
        .filter(|mutant| mutant.kind == model::Kind::Protocol);
    let violating = of_protocol.filter(|mutant| {
        mutant
            .plans
            .iter()
            .any(|plan| plan.expected.property() == Some(id))
    });
    violating.map(|mutant| mutant.id).collect()
}

fn text(property: &Property) -> String {
    let witness = match &property.witness {
        None => "none".to_owned(),
        Some(Reached {
            scenario,
            rules,
            description,
            steps,
            ..
        }) => match steps {
            Some(steps) => format!("{description} ({scenario} under {rules}, {steps} steps)"),
            None => format!("NOT REACHED in {scenario} under {rules}: {description}"),
        },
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
