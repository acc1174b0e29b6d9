//! Generates conditions, and writes them with no more parentheses than the manual's grammar needs.

use super::facts::{Fact, FactGenerator};
use super::scenario_text::{chance, pick};
use fencepost_search::Random;

pub(super) enum Formula {
    Fact(Fact),
    And(Box<Self>, Box<Self>),
    Or(Box<Self>, Box<Self>),
    Not(Box<Self>),
    Ever(Box<Self>),
    Always(Box<Self>),
    InTheEnd(Box<Self>),
    Never(Box<Self>),
}

/// How tightly a text binds.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Binding {
    Or,
    And,
    Suffix,
    Prefix,
    Fact,
}

impl Formula {
    pub(super) fn generate(facts: &mut FactGenerator<'_>, depth: usize) -> Self {
        let form = facts.random.below(10).filter(|_| depth > 0);
        let mut part = || Box::new(Self::generate(facts, depth - 1));
        match form {
            Some(0 | 1) => Self::And(part(), part()),
            Some(2 | 3) => Self::Or(part(), part()),
            Some(4 | 5) => Self::Not(part()),
            Some(6) => Self::Ever(part()),
            Some(7) => Self::Always(part()),
            Some(8) => Self::InTheEnd(part()),
            Some(_) => Self::Never(part()),
            None => Self::Fact(facts.generate()),
        }
    }

    pub(super) fn text(&self, random: &mut Random) -> String {
        self.operand(random, Binding::Or)
    }

    fn operand(&self, random: &mut Random, needed: Binding) -> String {
        let prefix = |word: &str, part: &Self, random: &mut Random| {
            let text = format!("{word} {}", part.operand(random, Binding::Prefix));
            (text, Binding::Prefix)
        };
        let joined = |[left, right]: [&Self; 2], words: &[&str], binding, random: &mut Random| {
            let [left, right] = [left, right].map(|it| it.operand(random, binding));
            (format!("{left}{} {right}", pick(random, words)), binding)
        };
        let (text, binding) = match self {
            Self::Fact(fact) => (fact.text.clone(), Binding::Fact),
            Self::And(a, b) => joined([a, b], &[" and", ",", ", AND"], Binding::And, random),
            Self::Or(a, b) => joined([a, b], &[" or", ", or"], Binding::Or, random),
            Self::Not(part) => prefix("not", part, random),
            Self::Ever(part) => prefix("ever", part, random),
            Self::Always(part) => prefix("always", part, random),
            Self::Never(part) => prefix("never", part, random),
            Self::InTheEnd(part) if chance(random, 50) => prefix("in the end", part, random),
            Self::InTheEnd(part) => {
                let text = part.operand(random, Binding::Fact);
                let suffix = pick(random, &["forever", "for ever"]);
                (format!("{text} {suffix}"), Binding::Suffix)
            }
        };
        match binding < needed {
            true => format!("({text})"),
            false => text,
        }
    }
}
