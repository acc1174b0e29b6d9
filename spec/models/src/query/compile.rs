//! Compiles a condition to a predicate on a state and a few bits of history.
//!
//! `in the end X` is about the last state of a run, wherever it stands in the condition. Before that state its value is unknown,
//! so a condition holds earlier only if it does for either value.

use super::condition::{Condition, Fact};
use super::observable::Observable;

/// The number of history bits in a state.
const MAX_WATCHES: usize = 64;

/// Each `in the end` under `ever` or `always` doubles the size of its operand.
const MAX_CASES: usize = 1_024;

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Node {
    All(Vec<Self>),
    Any(Vec<Self>),
    Not(Box<Self>),
    /// The watch at this index has fired.
    Seen(usize),
    Is(Fact),
}

/// An event to record during a run.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Watch {
    /// A state in which this holds.
    State(Node),
    /// A step of this kind.
    Step(Fact),
}

#[derive(Clone, Debug)]
pub(super) struct Compiled {
    /// The condition in a state that is not terminal.
    pub before_end: Node,
    /// The condition in a terminal state.
    pub at_end: Node,
    /// Each reads only the bits of those before it.
    pub watches: Vec<Watch>,
}

impl Compiled {
    /// `None` if the condition needs too much history.
    pub(super) fn new(model: &impl Observable, condition: &Condition) -> Option<Self> {
        let mut compiler = Compiler {
            is_event: &|fact| model.is_event(fact),
            watches: Vec::new(),
            cases: 0,
        };
        Some(Self {
            before_end: compiler.node(&without_ends(condition, false))?,
            at_end: compiler.node(condition)?,
            watches: compiler.watches,
        })
    }
}

struct Compiler<'a> {
    is_event: &'a dyn Fn(Fact) -> bool,
    watches: Vec<Watch>,
    cases: usize,
}

impl Compiler<'_> {
    /// Compiles a condition on the assumption that the current state is terminal.
    fn node(&mut self, condition: &Condition) -> Option<Node> {
        let not = |node| Node::Not(Box::new(node));
        Some(match condition {
            Condition::Is(fact) if (self.is_event)(*fact) => {
                Node::Any(vec![self.seen(Watch::Step(*fact))?, Node::Is(*fact)])
            }
            Condition::Is(atom) => Node::Is(*atom),
            Condition::All(parts) => Node::All(self.nodes(parts)?),
            Condition::Any(parts) => Node::Any(self.nodes(parts)?),
            Condition::Not(part) => not(self.node(part)?),
            Condition::End(part) => self.node(part)?,
            Condition::Ever(part) => self.ever(part)?,
            Condition::Always(part) => not(self.ever(&Condition::Not(part.clone()))?),
        })
    }

    fn nodes(&mut self, parts: &[Condition]) -> Option<Vec<Node>> {
        parts.iter().map(|it| self.node(it)).collect()
    }

    /// A watch cannot see the end of the run, so there is one for each value that an `in the end` in its operand may have.
    fn ever(&mut self, operand: &Condition) -> Option<Node> {
        self.cases += 1;
        if self.cases > MAX_CASES {
            return None;
        }
        let (mut if_true, mut if_false) = (operand.clone(), operand.clone());
        let Some(end) = replace_first_end(&mut if_true, true) else {
            let node = self.node(operand)?;
            return self.seen(Watch::State(node));
        };
        replace_first_end(&mut if_false, false);
        let end = self.node(&end)?;
        Some(Node::Any(vec![
            Node::All(vec![end.clone(), self.ever(&if_true)?]),
            Node::All(vec![Node::Not(Box::new(end)), self.ever(&if_false)?]),
        ]))
    }

    fn seen(&mut self, watch: Watch) -> Option<Node> {
        let bit = self.watches.iter().position(|it| *it == watch);
        let bit = bit.unwrap_or_else(|| {
            self.watches.push(watch);
            self.watches.len() - 1
        });
        (bit < MAX_WATCHES).then_some(Node::Seen(bit))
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
        Condition::Is(atom) => Condition::Is(*atom),
    }
}

/// Replaces the first `in the end` by `value`, and returns it.
fn replace_first_end(condition: &mut Condition, value: bool) -> Option<Condition> {
    match condition {
        Condition::All(parts) | Condition::Any(parts) => {
            parts.iter_mut().find_map(|it| replace_first_end(it, value))
        }
        Condition::Not(part) | Condition::Ever(part) | Condition::Always(part) => {
            replace_first_end(part, value)
        }
        Condition::End(_) => Some(std::mem::replace(condition, constant(value))),
        Condition::Is(_) => None,
    }
}

impl Node {
    /// Its value, given that of each atom and the history bits.
    pub(super) fn holds(&self, is: &impl Fn(Fact) -> bool, seen: u64) -> bool {
        match self {
            Self::All(parts) => parts.iter().all(|it| it.holds(is, seen)),
            Self::Any(parts) => parts.iter().any(|it| it.holds(is, seen)),
            Self::Not(part) => !part.holds(is, seen),
            Self::Seen(bit) => seen >> bit & 1 == 1,
            Self::Is(atom) => is(*atom),
        }
    }
}
