//! The names by which users select faults.

use std::fmt;
use std::str::FromStr;

use itertools::Itertools;

use crate::fault::{Fault, KINDS, Position, Step, USUAL};
use crate::schedule::{SCHEDULE, Schedule};

/// Selects the faults whose names have all of its parts: a kind (`kill`), a request (`EndTxn`) and a position (`default`,
/// `first`, `to`, `record`, `abort`), as in `kill@EndTxn` or `kill@Produce:first`.
///
/// `schedule` selects the seeded schedules, and `schedule:ACTION+ACTION` is the one with these actions.
#[derive(Clone, Debug)]
pub struct Selector {
    text: String,
    /// A given topic or record, which gets the fault even if the plan has none there.
    position: Option<Position>,
    /// The topic after `:on=`.
    topic: Option<String>,
    producer: Option<usize>,
    pub(crate) schedule: Option<Schedule>,
}

fn parts(name: &str) -> impl Iterator<Item = &str> {
    name.split(['@', ':'])
}

impl Selector {
    /// The kinds of fault, for the help.
    #[doc(hidden)]
    #[must_use]
    pub fn kinds() -> String {
        KINDS.map(|it| format!("  {:21}{}\n", it.1, it.2)).concat()
    }

    pub(crate) fn matches(&self, fault: &Fault) -> bool {
        let name = fault.to_string();
        let is_usual = fault.position == Position::Usual;
        parts(&self.text).all(|wanted| {
            (is_usual && wanted == USUAL)
                || parts(&name).any(|it| it == wanted || it.split('=').next() == Some(wanted))
        })
    }

    pub(crate) fn is_seeded_schedules(&self) -> bool {
        self.text == SCHEDULE
    }

    pub(crate) fn names(&self, part: &str) -> bool {
        parts(&self.text).contains(part)
    }

    /// Those of the faults that it matches, moved to its position and topic.
    pub(crate) fn select(&self, faults: Vec<Fault>) -> Vec<Fault> {
        let place = |fault: Fault| {
            let fault = match &self.position {
                None => fault,
                Some(position) if fault.position == Position::Usual => fault.at(position.clone()),
                Some(_) => return None,
            };
            Some(fault.on(self.topic.clone()).by(self.producer))
                .filter(|it| it.is_valid() && self.matches(it))
        };
        faults.into_iter().filter_map(place).collect()
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text)
    }
}

impl FromStr for Selector {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let value = |prefix| {
            let mut values = parts(text).filter_map(|it| it.strip_prefix(prefix));
            values.find(|it| !it.is_empty()).map(str::to_owned)
        };
        let record = value("record=").and_then(|it| it.parse().ok());
        let record = record.filter(|it| *it > 0).map(Position::Record);
        let actions = text.split_once(':').filter(|it| it.0 == SCHEDULE);
        let selector = Self {
            schedule: actions.map(|it| it.1.parse()).transpose()?,
            text: text.to_owned(),
            position: value("to=").map(Position::Topic).or(record),
            topic: value("on="),
            producer: value("producer=").and_then(|it| it.parse().ok()),
        };
        let all = Fault::catalogue();
        if text == SCHEDULE || actions.is_some() || !selector.select(all.clone()).is_empty() {
            return Ok(selector);
        }
        let kind = parts(text).next();
        let is_near = |it: &&Fault| {
            it.failure.is_none() || it.step.is_some_and(|it| selector.names(&format!("{it:?}")))
        };
        let similar = all.iter().filter(is_near).map(Fault::to_string);
        let similar = similar.filter(|it| parts(it).next() == kind).join(", ");
        if !similar.is_empty() {
            return Err(format!("expected one of {similar}"));
        }
        let (kinds, steps) = (
            KINDS.map(|it| it.1).join(", "),
            Step::ALL.iter().format(", "),
        );
        Err(format!(
            "expected KIND, REQUEST, KIND@REQUEST or {SCHEDULE}; the kinds are {kinds}; the requests are {steps:?}"
        ))
    }
}
