//! A scenario's own invariants: `invariant: NAME: CONDITION`.
//!
//! One is violated where its condition is false. A comparison with an unset number is neither true nor false, so a variable that has
//! no value yet violates nothing; [`Coverage`](crate::condition::Coverage) reports where that, or a premise that never holds, has kept an invariant from being checked.

use super::{Granularity, Scenario};
use crate::condition::{Compiled, Condition, Fact, Order, ParseError, Term, Test, events};
use crate::protocol::fault::Fault;
use crate::protocol::property_id::Id;
use crate::spelling::is_same_name;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// The longest name, in bytes.
const LONGEST_NAME: usize = 60;

/// The bits of history that a state has for all invariants together.
const HISTORY_BITS: usize = u64::BITS as usize;

/// A named condition that must hold in every state of a scenario.
#[derive(Clone)]
pub struct Invariant(Arc<Definition>);

struct Definition {
    id: Id,
    name: String,
    /// The condition as the user wrote it.
    text: String,
    condition: Condition,
    /// With `it` standing for every transaction.
    compiled: Compiled,
    /// Where its bits begin in the history that all invariants share.
    first_bit: usize,
    /// Whether it reads values before the step, so that a state alone does not decide it.
    is_of_steps: bool,
}

impl Invariant {
    /// Parses `NAME: CONDITION` as the next invariant of a scenario.
    pub(crate) fn parse(line: &str, scenario: &Scenario) -> Result<Self, ParseError> {
        let earlier = &scenario.invariants;
        let Some(id) = Id::INVARIANTS.get(earlier.len()).copied() else {
            let expected = format!("at most {} in one scenario", Id::INVARIANTS.len());
            return Err(error("too many invariants", expected));
        };
        let (name, text) = line.split_once(':').unwrap_or_default();
        let name = checked_name(name.trim(), earlier)?;
        let condition: Condition = text.parse()?;
        check_tense(text)?;
        check_meaning(&condition, scenario)?;
        let instances = condition.instances(&scenario.transactions());
        let whole = instances.map_or_else(|| condition.clone(), Condition::All);
        let first_bit = earlier.iter().map(|it| it.0.compiled.bits()).sum();
        let is_event = |fact| match fact {
            Fact::Skipped(..) | Fact::Received(..) => !scenario.consumers.is_empty(),
            _ => matches!(fact, Fact::Response(..) | Fact::Happened(_)),
        };
        let compiled = Compiled::for_steps(&whole, &is_event)
            .filter(|compiled| first_bit + compiled.bits() <= HISTORY_BITS)
            .ok_or_else(|| {
                let expected = format!("at most {} in one scenario", HISTORY_BITS);
                error("too many facts about the past", expected)
            })?;
        Ok(Self(Arc::new(Definition {
            id,
            name,
            text: text.trim().to_owned(),
            is_of_steps: compiled.at_end.reads_previous_state(),
            condition,
            compiled,
            first_bit,
        })))
    }

    /// `I1` for a scenario's first, and so on.
    pub fn id(&self) -> Id {
        self.0.id
    }

    /// Its name, which has only letters, digits, spaces and `-_.`.
    pub fn name(&self) -> &str {
        &self.0.name
    }

    /// Whether this is its ID or its name, whatever the case and the separators.
    fn is_called(&self, name: &str) -> bool {
        is_same_name(self.name(), name) || self.id().name().eq_ignore_ascii_case(name)
    }

    /// Its condition.
    pub fn condition(&self) -> &Condition {
        &self.0.condition
    }

    pub(crate) fn compiled(&self) -> &Compiled {
        &self.0.compiled
    }

    pub(crate) fn first_bit(&self) -> u32 {
        self.0.first_bit as u32
    }

    pub(crate) fn is_of_steps(&self) -> bool {
        self.0.is_of_steps
    }
}

fn error(what: impl Into<String>, expected: impl Into<String>) -> ParseError {
    ParseError {
        what: what.into(),
        expected: expected.into(),
    }
}

/// The name appears in pages, reports and printed commands, so it has no character that any of them would interpret.
fn checked_name(name: &str, earlier: &[Invariant]) -> Result<String, ParseError> {
    const EXAMPLE: &str = "as in `invariant: no overflow: id 0 epoch >= 0`";
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || " -_.".contains(letter);
    if name.is_empty() {
        let expected = format!("NAME: CONDITION, {EXAMPLE}");
        return Err(error("the invariant has no name", expected));
    }
    let starts_well = name.starts_with(|letter: char| letter.is_ascii_alphanumeric());
    if !name.chars().all(is_plain) || !starts_well || name.len() > LONGEST_NAME {
        return Err(error(
            format!("`{}` is not a valid name", name.escape_debug()),
            format!("up to {LONGEST_NAME} letters, digits, spaces and -, {EXAMPLE}"),
        ));
    }
    let name = Vec::from_iter(name.split_whitespace()).join(" ");
    if Id::parse(&name).is_some() || earlier.iter().any(|it| it.is_called(&name)) {
        let what = format!("`{name}` already names a property");
        return Err(error(what, "another name"));
    }
    Ok(name)
}

/// The parser skips these words, so `id 0 was Ongoing` would be about the present state, and could hold for that reason alone.
fn check_tense(text: &str) -> Result<(), ParseError> {
    let is_past = |word: &&str| {
        ["was", "were", "had"]
            .iter()
            .any(|it| word.eq_ignore_ascii_case(it))
    };
    match text.split_whitespace().find(is_past) {
        Some(word) => Err(error(
            format!("`{word}` does not say when"),
            "`id 0 is Ongoing` for now, `id 0 Ongoing before` for before the step, or `ever id 0 Ongoing`",
        )),
        None => Ok(()),
    }
}

/// Rejects what an invariant cannot refer to, and what would keep it from ever being checked.
fn check_meaning(condition: &Condition, scenario: &Scenario) -> Result<(), ParseError> {
    if let Some((object, part)) = scenario.missing_object(condition) {
        let what = format!("the scenario has no {object}, which `{part}` refers to");
        return Err(error(what, "a name that `scenarios --variables` lists"));
    }
    for part in condition.descendants() {
        match part {
            Condition::End(_) => {
                return Err(error(
                    "`never`, `forever` and `in the end` are about the end of a run, and an invariant is about every state",
                    "`not` in place of `never`, or a search with `find`",
                ));
            }
            Condition::Is(Fact::Violated(_)) => {
                let what = format!("`{part}` refers to a property, which is checked anyway");
                return Err(error(what, "a condition on variables"));
            }
            Condition::Is(Fact::Happened(word)) if !events::of_protocol().any(|it| it == *word) => {
                let what = format!("`{word}` happens only in another model");
                return Err(error(what, "a fault or step of the protocol model"));
            }
            Condition::Test(Test::Compare(
                left @ Term::Variable(_),
                Order::Equal | Order::Unequal,
                right,
            )) if right.literal() == Some(-1) => {
                let expected = format!("`{left} is unset`, or `{left} is set`");
                return Err(error(
                    "a value that Kafka stores as -1 is unset in the model",
                    expected,
                ));
            }
            _ => {}
        }
    }
    Ok(())
}

impl Id {
    /// The built-in property, or the one of these invariants, with this ID or name.
    pub fn among(invariants: &[Invariant], name: &str) -> Option<Self> {
        let own = invariants.iter().find(|it| it.is_called(name));
        let built_in = Self::parse(name).filter(|id| !id.is_invariant());
        own.map(Invariant::id).or(built_in)
    }
}

impl Scenario {
    /// Its invariant with this ID.
    pub fn invariant(&self, id: Id) -> Option<&Invariant> {
        self.invariants.iter().find(|it| it.id() == id)
    }

    /// Adds an invariant, and turns off the reductions that could change its verdict.
    pub(crate) fn add_invariant(&mut self, invariant: Invariant) {
        let condition = invariant.condition();
        if condition.names_immediate_step()
            || condition.clone().negated().may_need_response_in_flight()
        {
            self.granularity = Granularity::E0;
        }
        // A held InitProducerId that starts a fence returns to the network, as its sender's retry. Nobody would retry a late copy, or
        // the request of a crashed producer, so it would bump the epoch once too often.
        let may_lose_sender =
            self.budgets.has(Fault::ResendRequest) || self.budgets.has(Fault::ProducerCrash);
        if condition.names_retriable_error() || may_lose_sender {
            self.blocking = false;
        }
        self.prune &= !condition.reads_messages();
        self.invariants.push(invariant);
    }
}

/// `NAME: CONDITION`, as the user wrote it.
impl fmt::Display for Invariant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.0.name, self.0.text)
    }
}

impl fmt::Debug for Invariant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl PartialEq for Invariant {
    fn eq(&self, other: &Self) -> bool {
        (self.name(), self.condition()) == (other.name(), other.condition())
    }
}

impl Eq for Invariant {}

impl Hash for Invariant {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.name().hash(hasher);
    }
}
