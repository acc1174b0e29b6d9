//! `fencepost scenarios --variables`: the variables that a condition or an invariant can name.

use crate::args::UserInputs;
use crate::exit::{Exit, Failure};
use crate::model::{self, scenario_files::is_scenario_file};
use crate::output::{bold, print_report};
use crate::wrap;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::system::System;
use fencepost_spec::view::{Field, Kind, Object, Type, View};
use serde::Serialize;

#[derive(Serialize)]
struct Report {
    objects: Vec<Objects>,
}

/// The objects of one kind.
#[derive(Serialize)]
struct Objects {
    kind: &'static str,
    /// How a condition reaches one.
    example: &'static str,
    /// Those that the scenario has by name.
    names: Vec<String>,
    variables: Vec<Variable>,
}

#[derive(Serialize)]
struct Variable {
    name: &'static str,
    #[serde(rename = "type")]
    of_type: String,
    /// Its possible values, if they are names.
    values: Vec<&'static str>,
    description: &'static str,
}

/// Lists the variables of a scenario, or without one all of them.
pub(super) fn run(names: &[String], json: bool) -> Result<Exit, Failure> {
    let system = match names {
        [] => None,
        [name] => Some(system(name)?),
        _ => {
            let message =
                "--variables takes one scenario; expected one, or none for every variable";
            return Err(Failure::Usage(message.to_owned()));
        }
    };
    let objects = Kind::ALL.into_iter();
    let objects = objects.filter_map(|kind| Objects::of(kind, system.as_ref()));
    let report = Report {
        objects: objects.collect(),
    };
    print_report(json, true, &report, |report| {
        Vec::from_iter(report.objects.iter().map(Objects::text)).join("\n")
    })
}

fn system(name: &str) -> Result<System, Failure> {
    if is_scenario_file(name) {
        let file = UserInputs {
            files: vec![name.into()],
            changes: Vec::new(),
        };
        return Ok(System::of(&file.entries()?[0], RuleSet::Tv2));
    }
    let scenario = model::scenario(name)?;
    let entry = scenario.entry().ok_or_else(|| {
        Failure::Usage(format!(
            "--variables applies to the protocol model, but scenario `{name}` belongs to the {} model",
            scenario.kind.name()
        ))
    })?;
    Ok(System::of(entry, RuleSet::Tv2))
}

impl Objects {
    /// `None` if the scenario has no such object.
    fn of(kind: Kind, system: Option<&System>) -> Option<Self> {
        let owner = match kind {
            Kind::PendingOffset => Kind::Group,
            Kind::Cached | Kind::Entry => Kind::Id,
            _ => kind,
        };
        if system
            .and_then(|it| named(owner, it))
            .is_some_and(|all| all.is_empty())
        {
            return None;
        }
        let names = system.and_then(|it| named(kind, it)).unwrap_or_default();
        let (name, example) = kind.name_and_example();
        Some(Self {
            kind: name,
            example,
            names: names.iter().map(Object::to_string).collect(),
            variables: kind.fields().map(Variable::of).collect(),
        })
    }

    fn text(&self) -> String {
        let heading = match self.names.is_empty() {
            true => format!("Of {}, as in `{}`", self.kind, self.example),
            false => format!("Of {}: {}", self.kind, self.names.join(", ")),
        };
        let line = |it: &Variable| {
            let of_type = match it.values.is_empty() {
                true => it.of_type.clone(),
                false => it.values.join(", "),
            };
            let text = format!("{} ({of_type})", it.description);
            wrap::after(&format!("  {:<24} ", it.name), &text)
        };
        format!(
            "{}\n{}",
            bold(&heading),
            String::from_iter(self.variables.iter().map(line))
        )
    }
}

/// The scenario's objects of a kind; `None` if such objects have no names, because they come and go.
fn named(kind: Kind, system: &System) -> Option<Vec<Object>> {
    match kind {
        Kind::Group => {
            return Some(Vec::from_iter(
                Some(Object::Group).filter(|it| system.has(*it)),
            ));
        }
        Kind::Message => return None,
        _ => {}
    }
    let list = Kind::State
        .fields()
        .find(|it| it.of_type == Type::List(kind))?;
    let initial = system.initial();
    Some(
        View::new(system, &initial)
            .read(Object::State, list)
            .into_elements(),
    )
}

impl Variable {
    fn of(field: &Field) -> Self {
        Self {
            name: field.name(),
            of_type: field.of_type.to_string(),
            values: match field.of_type {
                Type::Enum(names) => (names.values)(),
                Type::Number | Type::Flag | Type::Object(_) | Type::List(_) => Vec::new(),
            },
            description: field.description(),
        }
    }
}
