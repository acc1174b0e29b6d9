//! Shows by induction that the model's coordinator and production's are bisimilar, for one transactional ID.
//!
//! 1. Both load a record that satisfies the invariant in `records`, or none. That is a *start state*.
//! 2. Both get every input in `inputs`, and must produce the same response, appended record and markers. Each appended record
//!    must satisfy the invariant.
//! 3. Step 2 is repeated in every pair of states that follows: during an append, after its failure, and between the markers.
//! 4. A path ends only in a pair that was compared before, or that equals a start state in every field.
//!
//! No execution can therefore leave the compared pairs, however long it is. The states themselves are never translated.
//!
//! `domain` explains why a few producer IDs and epochs represent all others. A special case for one epoch would defeat that
//! argument, so a sweep also takes the first steps from a few records at each of the 32,768 epochs.

mod inputs;
mod model;
mod pair;
mod production;
mod records;
mod search;
mod setting;
mod text;

pub use text::Difference;

use fencepost_spec::rules::Setting as RuleSetting;
use search::Search;
use serde::Serialize;
use setting::Setting;

/// A share of the check that does not depend on the others.
#[derive(Clone, Debug)]
pub struct Part {
    setting: Setting,
    method: Method,
}

#[derive(Clone, Copy, Debug)]
enum Method {
    Induction,
    Sweep,
}

/// What some parts have compared, up to the first difference.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Summary {
    /// The start states of the induction.
    pub start_states: u64,
    /// The pairs of states in which the induction compared every input.
    pub states: u64,
    /// The inputs that both sides got, in the induction and in the sweep.
    pub steps: u64,
    /// The first difference.
    pub difference: Option<Difference>,
}

/// The whole check.
pub fn parts() -> Vec<Part> {
    let part = |method| move |setting| Part { setting, method };
    let inductions = Setting::all().map(part(Method::Induction));
    inductions
        .chain(Setting::all().map(part(Method::Sweep)))
        .collect()
}

impl Part {
    /// Changes a rule of the model alone, to show that the check notices.
    #[must_use]
    pub fn with_model_rule(mut self, rule: &RuleSetting) -> Self {
        self.setting.change_model(rule);
        self
    }

    /// Compares the two sides, up to the first difference.
    pub fn check(&self) -> Summary {
        let mut search = Search::new(&self.setting);
        let level = self.setting.level;
        let result = match self.method {
            Method::Induction => {
                let records = records::representatives(level).into_iter().map(Some);
                let mut starts = [None].into_iter().chain(records);
                starts.try_for_each(|record| search.induct(record))
            }
            Method::Sweep => records::at_every_epoch(level).try_for_each(|it| search.sweep(it)),
        };
        Summary {
            start_states: search.start_states,
            states: search.states,
            steps: search.steps,
            difference: result.err().map(|difference| *difference),
        }
    }
}

impl FromIterator<Self> for Summary {
    fn from_iter<I: IntoIterator<Item = Self>>(parts: I) -> Self {
        parts.into_iter().fold(Self::default(), |sum, part| Self {
            start_states: sum.start_states + part.start_states,
            states: sum.states + part.states,
            steps: sum.steps + part.steps,
            difference: sum.difference.or(part.difference),
        })
    }
}
