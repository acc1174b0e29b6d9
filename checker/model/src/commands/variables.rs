//! `fencepost scenarios --variables`: the variables that a condition or an invariant can name.

use crate::args::user_inputs;
use crate::exit::{Exit, Failure};
use crate::model::{self, scenario_files::is_scenario_file};
use crate::output::{bold, print_list};
use crate::wrap;
use fencepost_spec::scenario::{RuleSet, Scenario};
use fencepost_spec::view::{Field, Kind, Object, Type};
use serde::Serialize;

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
    let scenario = match names {
        [] => None,
        [name] => Some(scenario(name)?),
        _ => {
            let message =
                "--variables takes one scenario; expected one, or none for every variable";
            return Err(Failure::Usage(message.to_owned()));
        }
    };
    let objects = Kind::ALL.into_iter();
    let objects = objects.filter_map(|kind| Objects::of(kind, scenario.as_ref()));
    print_list(json, true, "objects", &Vec::from_iter(objects), |all| {
        Vec::from_iter(all.iter().map(Objects::text)).join("\n")
    })
}

fn scenario(name: &str) -> Result<Scenario, Failure> {
    if is_scenario_file(name) {
        return Ok(user_inputs::entry(name.as_ref())?.scenario(RuleSet::Tv2));
    }
    let found = model::scenario(name)?;
    let entry = found.entry().ok_or_else(|| {
        Failure::Usage(format!(
            "--variables applies to the protocol model, but scenario `{name}` belongs to the {} model",
            found.kind.name()
        ))
    })?;
    Ok(entry.scenario(RuleSet::Tv2))
}

impl Objects {
    /// `None` if the scenario has no such object.
    fn of(kind: Kind, scenario: Option<&Scenario>) -> Option<Self> {
        let owner = match kind {
            Kind::PendingOffset => Kind::Group,
            Kind::Cached | Kind::Entry => Kind::Id,
            _ => kind,
        };
        if let Some([]) = scenario.and_then(|it| it.named(owner)).as_deref() {
            return None;
        }
        let mut names = scenario.and_then(|it| it.named(kind)).unwrap_or_default();
        // Its variables have no prefix.
        names.retain(|object| *object != Object::State);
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
        bold(&heading) + "\n" + &String::from_iter(self.variables.iter().map(line))
    }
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
