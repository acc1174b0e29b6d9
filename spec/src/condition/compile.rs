//! Compiles a condition to a predicate on a state and a few bits of history.
//!
//! `in the end X` is about the last state of a run, wherever it stands in the condition. Before that state its value is unknown,
//! so a condition holds earlier only if it does for either value.

use super::evaluate::{Context, Truth};
use super::tree::{Condition, Fact};

/// The number of history bits in a state.
const MAX_WATCHES: usize = 64;

/// Each `in the end` under `ever` or `always` doubles the size of its operand.
const MAX_CASES: usize = 1_024;

/// What one bit of the history records.
#[derive(Clone, Debug, PartialEq)]
enum Watch {
    /// A state in which this held.
    State(Condition),
    /// A step of this kind.
    Step(Fact),
    /// Whether this test, which reads values before the step, held after the last one.
    LastStep(Condition),
}

/// A condition without temporal operators, and the history that it reads in their place.
#[derive(Clone, Debug)]
pub struct Compiled {
    /// The condition in a state that is not terminal.
    pub before_end: Condition,
    /// The condition in a terminal state.
    pub at_end: Condition,
    /// Each reads only the bits of those before it.
    watches: Vec<Watch>,
}

impl Compiled {
    /// For a caller that evaluates it on a state alone. `None` if the condition needs too much history.
    pub fn for_states(condition: &Condition, is_event: &dyn Fn(Fact) -> bool) -> Option<Self> {
        Self::new(condition, is_event, false)
    }

    /// For a caller that has the state before the step too, and so needs less history.
    pub(crate) fn for_steps(
        condition: &Condition,
        is_event: &dyn Fn(Fact) -> bool,
    ) -> Option<Self> {
        Self::new(condition, is_event, true)
    }

    fn new(
        condition: &Condition,
        is_event: &dyn Fn(Fact) -> bool,
        has_previous_state: bool,
    ) -> Option<Self> {
        let mut compiler = Compiler {
            is_event,
            has_previous_state,
            watches: Vec::new(),
            cases: 0,
        };
        Some(Self {
            before_end: compiler.node(&without_ends(condition, false))?,
            at_end: compiler.node(condition)?,
            watches: compiler.watches,
        })
    }

    /// How many bits of history it has.
    pub(crate) fn bits(&self) -> usize {
        self.watches.len()
    }

    /// The conditions that its history is computed from.
    pub(crate) fn watched(&self) -> impl Iterator<Item = &Condition> {
        self.watches.iter().filter_map(|watch| match watch {
            Watch::State(condition) | Watch::LastStep(condition) => Some(condition),
            Watch::Step(_) => None,
        })
    }

    /// The history in the context's state, given that before the step. `happens` evaluates a fact about the step; without it, the run
    /// stays in the state.
    pub fn history(&self, mut context: Context<'_>, happens: Option<&dyn Fn(Fact) -> bool>) -> u64 {
        for (bit, watch) in self.watches.iter().enumerate() {
            let was_set = context.history >> bit & 1 == 1;
            let is_set = match (watch, happens) {
                (Watch::State(condition), _) => was_set || context.truth(condition) == Truth::True,
                (Watch::Step(fact), Some(happens)) => was_set || happens(*fact),
                (Watch::LastStep(test), Some(_)) => context.truth(test) == Truth::True,
                (Watch::Step(_) | Watch::LastStep(_), None) => was_set,
            };
            context.history ^= u64::from(is_set != was_set) << bit;
        }
        context.history
    }
}

struct Compiler<'a> {
    is_event: &'a dyn Fn(Fact) -> bool,
    /// Whether the values before the step can be read where the present part is evaluated.
    has_previous_state: bool,
    watches: Vec<Watch>,
    cases: usize,
}

impl Compiler<'_> {
    /// Compiles a condition on the assumption that the current state is terminal.
    fn node(&mut self, condition: &Condition) -> Option<Condition> {
        Some(match condition {
            Condition::Is(fact) if (self.is_event)(*fact) => {
                let earlier = self.remembered(Watch::Step(*fact), condition)?;
                Condition::Any(vec![earlier, condition.clone()])
            }
            Condition::End(part) => self.node(part)?,
            Condition::Ever(part) => self.ever(part)?,
            Condition::Always(part) => self.ever(&part.clone().negated())?.negated(),
            Condition::Test(_) if !self.has_previous_state && condition.reads_previous_state() => {
                self.has_previous_state = true;
                let test = self.node(condition)?;
                self.has_previous_state = false;
                self.remembered(Watch::LastStep(test), condition)?
            }
            _ => {
                let mut compiled = condition.clone();
                for part in compiled.parts_mut() {
                    *part = self.node(part)?;
                }
                compiled
            }
        })
    }

    /// A watch cannot see the end of the run, so there is one for each value that an `in the end` in its operand may have.
    fn ever(&mut self, operand: &Condition) -> Option<Condition> {
        self.cases += 1;
        if self.cases > MAX_CASES {
            return None;
        }
        let (mut if_true, mut if_false) = (operand.clone(), operand.clone());
        let Some(end) = replace_first_end(&mut if_true, true) else {
            let node = self.node(operand)?;
            return self.remembered(Watch::State(node), &Condition::Ever(if_true.into()));
        };
        replace_first_end(&mut if_false, false);
        let end = self.node(&end)?;
        Some(Condition::Any(vec![
            Condition::All(vec![end.clone(), self.ever(&if_true)?]),
            Condition::All(vec![end.negated(), self.ever(&if_false)?]),
        ]))
    }

    fn remembered(&mut self, watch: Watch, meaning: &Condition) -> Option<Condition> {
        let bit = self.watches.iter().position(|it| *it == watch);
        let bit = bit.unwrap_or_else(|| {
            self.watches.push(watch);
            self.watches.len() - 1
        });
        (bit < MAX_WATCHES).then(|| Condition::Remembered(bit, meaning.clone().into()))
    }
}

fn constant(value: bool) -> Condition {
    match value {
        true => Condition::All(Vec::new()),
        false => Condition::Any(Vec::new()),
    }
}

/// Replaces each `in the end` by `value`, or under a negation by its opposite.
fn without_ends(condition: &Condition, value: bool) -> Condition {
    let list = |parts: &[_]| parts.iter().map(|it| without_ends(it, value)).collect();
    match condition {
        Condition::All(parts) => Condition::All(list(parts)),
        Condition::Any(parts) => Condition::Any(list(parts)),
        Condition::Not(part) => Condition::Not(without_ends(part, !value).into()),
        Condition::Ever(part) => Condition::Ever(without_ends(part, value).into()),
        Condition::Always(part) => Condition::Always(without_ends(part, value).into()),
        Condition::End(_) => constant(value),
        Condition::Implies(premise, conclusion) => Condition::Implies(
            without_ends(premise, !value).into(),
            without_ends(conclusion, value).into(),
        ),
        // The parser allows no `in the end` within a test.
        Condition::Is(_) | Condition::Test(_) | Condition::Remembered(..) => condition.clone(),
    }
}

/// Replaces the first `in the end` by `value`, and returns it.
fn replace_first_end(condition: &mut Condition, value: bool) -> Option<Condition> {
    if let Condition::End(_) = condition {
        return Some(std::mem::replace(condition, constant(value)));
    }
    let mut parts = condition.parts_mut().into_iter();
    parts.find_map(|part| replace_first_end(part, value))
}
