//! What a condition refers to, which decides the reductions that are sound for it.

use super::events;
use super::tree::{Condition, Fact, Fate, Order, Path, Term, Test};
use crate::protocol::fault::Fault;
use crate::protocol::property_id::{self, Id};
use crate::view::{Kind, Type, Value};
use crate::vocabulary::VERBS;

/// The verbs of the steps that `answers: at once` merges with the one before.
pub const MERGED: [&str; 6] = [
    "coordinator_answer",
    "produce_answer",
    "txn_offset_commit_answer",
    "offset_fetch_answer",
    "send_marker",
    "write_txn_markers_answer",
];

impl Condition {
    /// Whether it may need a retriable error, which no client receives in a scenario that delays such requests instead.
    pub fn names_retriable_error(&self) -> bool {
        let is_it = |fact| matches!(fact, Fact::Response(.., error) if error.is_retriable());
        self.reads_messages() || self.facts().into_iter().any(is_it)
    }

    /// Whether it can tell apart the steps that `answers: at once` merges, other than by a producer's state.
    pub fn names_immediate_step(&self) -> bool {
        let is_it = |fact| matches!(fact, Fact::Happened(verb) if MERGED.contains(&verb));
        self.facts().into_iter().any(is_it) || self.tests().any(Test::sees_single_deliveries)
    }

    /// Whether it reads the messages in flight.
    pub fn reads_messages(&self) -> bool {
        self.tests().any(|test| test.reads(&[Kind::Message]))
    }

    /// Whether it reads a value before the step.
    pub fn reads_previous_state(&self) -> bool {
        self.tests()
            .flat_map(Test::paths)
            .any(|path| path.is_before)
    }

    /// Whether part of it is about the end of a run.
    pub fn names_end_of_run(&self) -> bool {
        self.descendants().into_iter().any(|part| match part {
            Self::Is(Fact::Violated(id)) => id.row().kind == property_id::Kind::Liveness,
            _ => matches!(part, Self::End(_)),
        })
    }

    /// A term that it compares with a negative number, as if an unset value were Kafka's -1.
    pub fn term_compared_with_negative(&self) -> Option<&Term> {
        self.tests().find_map(|test| {
            let Test::Compare(left, order, right) = test else {
                return None;
            };
            match (left.literal(), order, right.literal()) {
                (None, _, Some(..0)) | (None, Order::Less, Some(0)) => Some(left),
                (Some(..0), _, None) | (Some(0), Order::Greater, None) => Some(right),
                _ => None,
            }
        })
    }

    /// Whether it asks for the violation of a liveness property, or of S1, which has a liveness clause.
    pub fn names_liveness_property(&self) -> bool {
        let is_liveness = |id: Id| id.row().kind == property_id::Kind::Liveness || id == Id::S1;
        let mut facts = self.facts().into_iter();
        facts.any(|fact| matches!(fact, Fact::Violated(id) if is_liveness(id)))
    }

    /// Whether it names the producer state that an application usually leaves in the step that enters it.
    pub fn names_abortable_error(&self) -> bool {
        self.tests()
            .any(|test| test.name() == Some("AbortableError"))
    }

    /// Whether it names a step of the protocol model other than by the name of a fault.
    pub fn names_protocol_step(&self) -> bool {
        let is_step = |word| {
            VERBS.iter().any(|verb| verb.word == word)
                && Fault::ALL.iter().all(|fault| fault.name() != word)
        };
        let mut atoms = self.facts().into_iter();
        atoms.any(|it| matches!(it, Fact::Happened(word) if is_step(word)))
    }

    /// Whether it names an exception, a fault inside a broker, or a step of such a fault.
    pub fn names_internal_event(&self) -> bool {
        self.facts().into_iter().any(|fact| {
            fact.is_internal()
                || matches!(fact, Fact::Happened(word) if events::PROTOCOL.contains(&word))
        })
    }

    /// Whether it names one of the properties in this mask.
    pub fn names_property(&self, mask: u32) -> bool {
        let is_named = |atom| matches!(atom, Fact::Violated(id) if id.bit() & mask != 0);
        self.facts().into_iter().any(is_named)
    }

    /// Whether it may hold only in PrepareCommit or PrepareAbort, which last only while markers are written.
    pub fn names_prepare_state(&self) -> bool {
        self.tests().any(|test| match test {
            _ if !test.reads(&[Kind::Id, Kind::Cached]) => false,
            Test::Compare(_, Order::Equal, Term::Constant(Value::Name(name))) => {
                matches!(*name, "PrepareCommit" | "PrepareAbort")
            }
            Test::Compare(left, _, right) => [left, right].iter().any(|term| match term {
                Term::Constant(_) => false,
                Term::Variable(path) => path.of_type() != Type::Number,
                Term::Sum(_) | Term::Length(_) | Term::Count(..) | Term::Folded(..) => true,
            }),
            Test::Flag(_) | Test::IsSet(_) | Test::Member(..) | Test::Quantified(..) => true,
        })
    }

    /// Whether it may hold only while a response is on its way to a producer, a state that `answers: at once` omits.
    pub fn may_need_response_in_flight(&self) -> bool {
        is_falsified_by_response(self, true, false)
    }

    /// The operands of its outermost `or`, or else itself.
    pub fn alternatives(&self) -> Vec<Self> {
        match self {
            Condition::Any(parts) => parts.iter().flat_map(Self::alternatives).collect(),
            _ => vec![self.clone()],
        }
    }

    /// The condition that either holds.
    #[must_use]
    pub fn or(&self, other: &Self) -> Self {
        let parts = [self, other].into_iter().flat_map(Self::alternatives);
        Self::Any(parts.collect())
    }
}

impl Test {
    /// Whether it reads something that lasts only from one delivery to the next, or compares the states around a step.
    pub fn sees_single_deliveries(&self) -> bool {
        let is_of_markers = |path: &&Path| {
            let mut pairs = path.types().zip(path.types().skip(1));
            pairs.any(|pair| pair == (Type::Object(Kind::Cached), Type::List(Kind::Partition)))
        };
        let paths = self.paths();
        self.reads(&[Kind::Message, Kind::Entry])
            || paths.iter().any(|path| path.is_before)
            || paths.iter().any(is_of_markers)
    }

    /// Whether one of its own variables belongs to, or leads to, an object of one of these kinds.
    fn reads(&self, kinds: &[Kind]) -> bool {
        let mut types = self.paths().into_iter().flat_map(Path::types);
        types.any(|it| matches!(it, Type::Object(kind) | Type::List(kind) if kinds.contains(&kind)))
    }

    /// The name that it compares a variable with.
    fn name(&self) -> Option<&'static str> {
        match self {
            Self::Compare(_, _, Term::Constant(Value::Name(name))) => Some(name),
            _ => None,
        }
    }
}

impl Term {
    pub(super) fn is_number(&self) -> bool {
        !matches!(self, Self::Variable(path) if path.of_type() != Type::Number)
    }

    /// Its value, if it is a number as written.
    pub fn literal(&self) -> Option<i64> {
        match self {
            Self::Constant(Value::Number(number)) => Some(*number),
            _ => None,
        }
    }
}

/// Whether a producer's receipt of a response can make a condition false or, unless `is_positive`, true. No response is in flight
/// `at_end` of a run.
fn is_falsified_by_response(condition: &Condition, is_positive: bool, at_end: bool) -> bool {
    let of = |part, is_positive| is_falsified_by_response(part, is_positive, at_end);
    match condition {
        Condition::All(parts) | Condition::Any(parts) => parts.iter().any(|it| of(it, is_positive)),
        Condition::Not(part) => of(part, !is_positive),
        Condition::Implies(premise, conclusion) => {
            of(premise, !is_positive) || of(conclusion, is_positive)
        }
        Condition::End(part) => is_falsified_by_response(part, is_positive, true),
        Condition::Ever(part) | Condition::Always(part) | Condition::Remembered(_, part) => {
            is_falsified_by_response(part, is_positive, false)
        }
        Condition::Is(_) if at_end => false,
        // These are final, so an earlier response only makes them true sooner.
        Condition::Is(Fact::Outcome(_, Fate::Committed | Fate::Aborted)) => !is_positive,
        Condition::Is(fact) => matches!(fact, Fact::Outcome(..)),
        Condition::Test(test) => match test.about_anyone().unwrap_or(test) {
            test @ Test::Compare(_, Order::Equal, _)
                if matches!(test.name(), Some("Done" | "Fatal")) =>
            {
                !is_positive && !at_end
            }
            test => {
                let mut within = test.conditions().into_iter();
                !at_end && test.reads(&[Kind::Producer, Kind::Transaction, Kind::Batch])
                    || within.any(|part| of(part, true) || of(part, false))
            }
        },
    }
}
