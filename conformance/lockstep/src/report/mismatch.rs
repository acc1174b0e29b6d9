//! How the two sides differ after a step.

use super::fields;
use super::side::Side;
use crate::actors::Difference;
use fencepost_spec::message::Message;
use fencepost_spec::system::{Action, Actors, System};
use fencepost_spec::trace::Line;
use std::fmt::{Debug, Display};

/// How the two sides differ after a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mismatch {
    /// They send different messages.
    Sent {
        /// The messages that only the model sends.
        model: Vec<Message>,
        /// Those that only production sends.
        production: Vec<Message>,
    },
    /// They are in different states.
    States(Box<(Actors, Actors)>),
    /// They differ in something that is not part of a state.
    Fields(Vec<Side>),
    /// Production cannot take the step.
    Refused(String),
}

/// Requires the two sides to have the same value of `what`.
pub(crate) fn same<T: PartialEq + Debug>(
    what: impl Display,
    model: T,
    production: T,
) -> Result<(), Mismatch> {
    if model == production {
        return Ok(());
    }
    let sides = fields::of_values(&what.to_string(), &model, &production);
    Err(Mismatch::Fields(sides))
}

impl From<Difference> for Mismatch {
    fn from(difference: Difference) -> Self {
        Self::Refused(difference.to_string())
    }
}

impl Mismatch {
    /// One row for each field that differs. With the `system`, those of a state have the names of its typed view.
    pub(crate) fn fields(&self, system: Option<&System>) -> Vec<Side> {
        match self {
            Self::Sent { model, production } => fields::of_values("message", model, production),
            Self::States(states) => {
                let (model, production) = &**states;
                let in_view = system.map(|it| fields::of_view(it, model, production));
                match in_view {
                    Some(sides) if !sides.is_empty() => sides,
                    // The view omits the actors' own bookkeeping.
                    Some(_) | None => fields::of_values("", model, production),
                }
            }
            Self::Fields(sides) => sides.clone(),
            Self::Refused(why) => {
                let (what, model) = ("the step".to_owned(), "takes it".to_owned());
                vec![Side::new(what, model, why.clone())]
            }
        }
    }

    /// The differences, one per line: the name, the model's value and production's value.
    pub fn lines(&self, system: Option<&System>) -> Vec<String> {
        let text = |messages: &[Message]| {
            let broker = None;
            let line = |&message| Line::from(&Action::Deliver { message, broker }).to_string();
            Vec::from_iter(messages.iter().map(line))
        };
        match self {
            // The syntax of traces omits some fields, and the difference may be in one of them.
            Self::Sent { model, production } if text(model) != text(production) => {
                let missing = text(model).into_iter();
                let extra = text(production).into_iter();
                let missing = missing.map(|it| format!("only the model sends: {it}"));
                let extra = extra.map(|it| format!("only production sends: {it}"));
                missing.chain(extra).collect()
            }
            Self::Refused(why) => vec![format!("production: {why}")],
            Self::Sent { .. } | Self::States(_) | Self::Fields(_) => {
                self.fields(system).iter().map(Side::to_string).collect()
            }
        }
    }
}
