//! A trace file: a header, then one action a line.
//!
//! ```text
//! story: A late copy of EndTxn commits the next transaction.
//! scenario: retry
//! rules: tv1
//! mutant: none
//! expect: violates S2
//!
//! P start
//! coordinator/0 init_producer_id from=P number=1
//! ```
//!
//! `#` begins a comment that goes to the end of the line.

mod earlier_releases;
mod expect;
#[cfg(test)]
mod tests;

pub use expect::Expect;

use crate::mutants::{self, MUTANTS, Mutant};
use crate::scenarios;
use fencepost_spec::scenario::{CATALOGUE, Entry, RuleSet};
use fencepost_spec::spelling;
use fencepost_spec::system::System;
use fencepost_spec::trace::{Line, NotEnabled, Replayed, Unreadable, header_line, lines};
use std::{fmt, iter};

/// Whether a header has a whole scenario in place of a name.
fn is_written(word: &str) -> bool {
    word.contains(':')
}

/// The scenario that a header has in one line.
fn written(word: &str, line: usize, rules: RuleSet) -> Result<Entry, Unreadable> {
    scenarios::of_trace(word, rules).map_err(|error| Unreadable { line, ..error })
}

/// A trace.
#[derive(Clone, Debug)]
pub struct TraceFile {
    /// A one-sentence description.
    pub story: String,
    /// The scenario.
    pub scenario: Entry,
    /// The rule set.
    pub rules: RuleSet,
    /// The active mutant.
    pub mutant: Option<&'static Mutant>,
    /// The expected result.
    pub expect: Expect,
    /// The actions, with the number of their line in the file (from 1).
    pub lines: Vec<(usize, Line)>,
}

impl TraceFile {
    /// Reads a trace.
    ///
    /// # Errors
    /// [`Unreadable`], with the line, if the header is incomplete or has an unknown name, or if an action has an
    /// unknown word.
    #[inline]
    pub fn read(text: &str) -> Result<Self, Unreadable> {
        let parts = Parts::of(text)?;
        let sets = RuleSet::ALL.iter().map(|r| r.name());
        let rules = parts.named("rules", RuleSet::parse, sets)?;
        let names = CATALOGUE.iter().map(|e| e.name.as_str());
        let scenario = match parts.get("scenario")? {
            (line, word) if is_written(word) => written(word, line, rules)?,
            _ => parts.named("scenario", scenarios::built_in, names)?,
        };
        if !scenario.runs.iter().any(|(r, _)| *r == rules) {
            let names: Vec<_> = scenario.runs.iter().map(|(r, _)| r.name()).collect();
            return Err(Unreadable {
                line: parts.get("rules")?.0,
                what: format!(
                    "scenario {} does not run under {}",
                    scenario.name,
                    rules.name()
                ),
                expected: format!("one of {}", names.join(", ")),
            });
        }
        let built = scenario.scenario(rules);
        let lines = parts.actions.iter().map(|(number, text)| {
            let line = Line::read(text, *number, &built)?;
            Ok((*number, line))
        });
        let trace = Self {
            lines: lines.collect::<Result<_, _>>()?,
            story: parts.get("story")?.1.to_owned(),
            scenario,
            rules,
            mutant: parts.mutant(mutants::find, MUTANTS.iter().map(|m| m.id))?,
            expect: parts.expect()?,
        };
        Ok(trace.with_rules_of_its_release())
    }

    /// Replays it on the model.
    ///
    /// # Errors
    /// [`NotEnabled`] for the first line that is not the text of an enabled action.
    pub fn replay(&self) -> Result<Replayed, NotEnabled> {
        self.system().replay(&self.lines)
    }

    /// The system in which it runs.
    pub fn system(&self) -> System {
        let mut rules = self.scenario.protocol_rules(self.rules);
        if let Some(mutant) = self.mutant {
            mutant.apply(&mut rules);
        }
        let scenario = self.scenario.scenario(self.rules);
        match self.expect {
            Expect::Lasso(..) => System::new(scenario.sending_retriable_errors(), rules),
            Expect::Holds | Expect::Violates(_) | Expect::Witness(_) => {
                System::new(scenario, rules)
            }
        }
    }
}

/// The headers of a trace.
const KEYS: [&str; 5] = ["story", "scenario", "rules", "mutant", "expect"];

/// The text of a trace, without comments: its header, in any order and letter case, and its actions.
pub struct Parts<'a> {
    header: Vec<(usize, &'static str, &'a str)>,
    /// The actions, with the number of their line (from 1).
    pub actions: Vec<(usize, &'a str)>,
    last: usize,
}

impl<'a> Parts<'a> {
    /// Splits a trace of any model into header and actions; fails on an unknown header.
    pub fn of(text: &'a str) -> Result<Self, Unreadable> {
        let (mut header, mut actions, mut last) = (Vec::new(), Vec::new(), 0);
        for (number, text) in lines(text) {
            last = number;
            let Some((key, value)) = header_line(text).filter(|_| actions.is_empty()) else {
                actions.push((number, text));
                continue;
            };
            let known = KEYS.iter().find(|known| key.eq_ignore_ascii_case(known));
            let known = known.ok_or_else(|| Unreadable {
                line: number,
                what: format!("no header `{key}`"),
                expected: format!("one of {}", KEYS.join(", ")),
            })?;
            header.push((number, *known, value));
        }
        Ok(Self {
            header,
            actions,
            last,
        })
    }

    /// A header's value, with its line number.
    pub fn get(&self, key: &str) -> Result<(usize, &'a str), Unreadable> {
        let found = self.header.iter().rfind(|(_, known, _)| *known == key);
        let found = found.map(|(line, _, value)| (*line, *value));
        found.ok_or_else(|| Unreadable {
            line: self.last,
            what: format!("the header has no `{key}`"),
            expected: "story, scenario, rules, mutant and expect before the first action"
                .to_owned(),
        })
    }

    /// Looks up a header's value among the known names.
    pub fn named<T>(
        &self,
        key: &str,
        find: impl FnOnce(&str) -> Option<T>,
        known: impl Iterator<Item = &'static str>,
    ) -> Result<T, Unreadable> {
        let (line, name) = self.get(key)?;
        find(name).ok_or_else(|| Unreadable {
            line,
            what: format!("no {key} `{name}`"),
            expected: spelling::expected("a known name", name, known),
        })
    }

    /// The active mutant, if any.
    pub fn mutant<T>(
        &self,
        find: impl FnOnce(&str) -> Option<T>,
        known: impl Iterator<Item = &'static str>,
    ) -> Result<Option<T>, Unreadable> {
        let find = |id: &str| match id.eq_ignore_ascii_case("none") {
            true => Some(None),
            false => find(id).map(Some),
        };
        self.named("mutant", find, iter::once("none").chain(known))
    }

    /// The trace's expected result.
    pub fn expect(&self) -> Result<Expect, Unreadable> {
        let (line, value) = self.get("expect")?;
        expect::expect(value, line)
    }
}

/// The file as it is written.
impl fmt::Display for TraceFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "story: {}", self.story)?;
        writeln!(f, "scenario: {}", self.scenario.word())?;
        writeln!(f, "rules: {}", self.rules.name())?;
        writeln!(f, "mutant: {}", self.mutant.map_or("none", |m| m.id))?;
        writeln!(f, "expect: {}", self.expect)?;
        writeln!(f)?;
        self.lines
            .iter()
            .try_for_each(|(_, line)| writeln!(f, "{line}"))
    }
}
