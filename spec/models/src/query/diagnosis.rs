//! Explains a query's result: the values that it compared, or why it cannot be searched for.

use super::actors::is_internal;
use super::condition::{Condition, Fact, Fate, Order, Stage, Txn};
use super::model::QueryModel;
use super::observable::Observable;
use super::term::Term;
use fencepost_spec::properties::{Id, Kind};
use fencepost_spec::system::Fault;
use fencepost_spec::system::System;
use fencepost_spec::trace::vocabulary::VERBS;
use fencepost_spec::types::{PartitionIndex, ProducerIndex};

/// The verbs of the steps that `answers: at once` merges with the one before.
pub(super) const MERGED: [&str; 6] = [
    "coordinator_answer",
    "produce_answer",
    "txn_offset_commit_answer",
    "offset_fetch_answer",
    "send_marker",
    "write_txn_markers_answer",
];

impl Condition {
    /// Whether it asks for a retriable error, which no client receives in a scenario that delays such requests instead.
    pub fn names_retriable_error(&self) -> bool {
        let mut atoms = self.facts().into_iter();
        atoms.any(|it| matches!(it, Fact::Response(.., error) if error.is_retriable()))
    }

    /// Whether it names a step that `answers: at once` merges with the one before.
    pub fn names_immediate_step(&self) -> bool {
        let mut atoms = self.facts().into_iter();
        atoms.any(|it| matches!(it, Fact::Happened(verb) if MERGED.contains(&verb)))
    }

    /// Whether part of it is about the end of a run.
    pub fn names_end_of_run(&self) -> bool {
        fn is_of_end(condition: &Condition) -> bool {
            match condition {
                Condition::All(parts) | Condition::Any(parts) => parts.iter().any(is_of_end),
                Condition::Not(part) | Condition::Ever(part) | Condition::Always(part) => {
                    is_of_end(part)
                }
                Condition::End(_) => true,
                Condition::Is(Fact::Violated(id)) => id.row().kind == Kind::Liveness,
                Condition::Is(_) => false,
            }
        }
        is_of_end(self)
    }

    /// The value in `state` of each term that it compares, unless the comparison itself states that value.
    #[doc(hidden)]
    pub fn values<M: Observable>(&self, model: &M, state: &M::State) -> Vec<(Term, i32)> {
        let mut values = Vec::new();
        for (left, order, right) in self.comparisons() {
            if order == Order::Equal && literal(left).or(literal(right)).is_some() {
                continue;
            }
            for term in [left, right] {
                if literal(term).is_none()
                    && let Some(value) = model.value_in(term, state)
                    && !values.contains(&(term, value))
                {
                    values.push((term, value));
                }
            }
        }
        values
    }

    /// A term that it compares with a negative number, as if an absent value were Kafka's -1.
    #[doc(hidden)]
    pub fn term_compared_with_negative(&self) -> Option<Term> {
        self.comparisons().find_map(|(left, order, right)| {
            match (literal(left), order, literal(right)) {
                (None, _, Some(..0)) | (None, Order::Less, Some(0)) => Some(left),
                (Some(..0), _, None) | (Some(0), Order::Greater, None) => Some(right),
                _ => None,
            }
        })
    }

    /// Whether it asks for the violation of a liveness property, or of S1, which has a liveness clause.
    #[doc(hidden)]
    pub fn names_liveness_property(&self) -> bool {
        let is_liveness = |it| matches!(it, Fact::Violated(id) if id.row().kind == Kind::Liveness || id == Id::S1);
        self.facts().into_iter().any(is_liveness)
    }

    /// Whether it names the producer state that an application usually leaves in the step that enters it.
    #[doc(hidden)]
    pub fn names_abortable_error(&self) -> bool {
        let mut atoms = self.facts().into_iter();
        atoms.any(|it| matches!(it, Fact::Producer(_, Stage::AbortableError)))
    }

    /// Whether it names a step of the protocol model other than by the name of a fault.
    #[doc(hidden)]
    pub fn names_protocol_step(&self) -> bool {
        let is_step = |word| {
            VERBS.iter().any(|verb| verb.word == word)
                && Fault::ALL.iter().all(|fault| fault.name() != word)
        };
        let mut atoms = self.facts().into_iter();
        atoms.any(|it| matches!(it, Fact::Happened(word) if is_step(word)))
    }

    /// Whether it names an exception, a fault inside a broker, or a step of such a fault.
    #[doc(hidden)]
    pub fn names_internal_event(&self) -> bool {
        self.facts().into_iter().any(|fact| {
            is_internal(fact)
                || matches!(fact, Fact::Happened(word) if System::WORDS.contains(&word))
        })
    }

    /// Whether it names one of the properties in this mask.
    #[doc(hidden)]
    pub fn names_property(&self, mask: u32) -> bool {
        let is_named = |atom| matches!(atom, Fact::Violated(id) if id.bit() & mask != 0);
        self.facts().into_iter().any(is_named)
    }

    /// Whether it names PrepareCommit or PrepareAbort, which last only while markers are written.
    #[doc(hidden)]
    pub fn names_prepare_state(&self) -> bool {
        self.facts().into_iter().any(|atom| {
            matches!(atom, Fact::Id(_, state) | Fact::Cached(_, _, state) if state.prepared().is_some())
        })
    }

    /// Whether it may hold only while a response is on its way to a producer, a state that `answers: at once` omits.
    #[doc(hidden)]
    pub fn may_need_response_in_flight(&self) -> bool {
        is_falsified_by_response(self, true, false)
    }

    /// The operands of its outermost `or`, or else itself.
    #[doc(hidden)]
    pub fn alternatives(&self) -> Vec<Self> {
        match self {
            Condition::Any(parts) => parts.iter().flat_map(Self::alternatives).collect(),
            _ => vec![self.clone()],
        }
    }

    /// The condition that either holds.
    #[doc(hidden)]
    #[must_use]
    pub fn or(&self, other: &Self) -> Self {
        let parts = [self, other].into_iter().flat_map(Self::alternatives);
        Self::Any(parts.collect())
    }

    /// Why [`QueryModel::new`] rejects it, as the predicate of a sentence about the scenario; `None` if it does not. With the
    /// scenario's `actors`, the missing one is named.
    #[doc(hidden)]
    pub fn obstacle<M: Observable>(&self, model: &M, actors: Option<&System>) -> Option<String> {
        let applies = |query: &Self| QueryModel::new(model.clone(), query).is_some();
        if applies(self) {
            return None;
        }
        let mut atoms = self.facts().into_iter();
        let Some(atom) = atoms.find(|it| !applies(&Self::Is(*it))) else {
            return Some(
                "cannot be searched for a condition that needs more than 64 facts about the past"
                    .to_owned(),
            );
        };
        Some(match actors.and_then(|world| missing(world, atom)) {
            Some(name) => format!("has no {name}, which `{atom}` refers to"),
            None => format!("belongs to a model that lacks what `{atom}` refers to"),
        })
    }

    fn comparisons(&self) -> impl Iterator<Item = (Term, Order, Term)> {
        self.facts().into_iter().filter_map(comparison)
    }
}

/// Whether a producer's receipt of a response can make a condition false or, unless `is_positive`, true. No response is in flight
/// `at_end` of a run.
fn is_falsified_by_response(condition: &Condition, is_positive: bool, at_end: bool) -> bool {
    let is_of_producer = |term| matches!(subject_of(term), Some(Subject::Producer(_)));
    match condition {
        Condition::All(parts) | Condition::Any(parts) => parts
            .iter()
            .any(|part| is_falsified_by_response(part, is_positive, at_end)),
        Condition::Not(part) => is_falsified_by_response(part, !is_positive, at_end),
        Condition::End(part) => is_falsified_by_response(part, is_positive, true),
        Condition::Ever(part) | Condition::Always(part) => {
            is_falsified_by_response(part, is_positive, false)
        }
        Condition::Is(_) if at_end => false,
        // These are final, so an earlier response only makes them true sooner.
        Condition::Is(
            Fact::Producer(_, Stage::Done | Stage::Fatal)
            | Fact::Outcome(_, Fate::Committed | Fate::Aborted),
        ) => !is_positive,
        Condition::Is(Fact::Producer(..) | Fact::Outcome(..)) => true,
        Condition::Is(atom) => comparison(*atom)
            .is_some_and(|(left, _, right)| is_of_producer(left) || is_of_producer(right)),
    }
}

fn comparison(fact: Fact) -> Option<(Term, Order, Term)> {
    match fact {
        Fact::Compare(left, order, right) => Some((left, order, right)),
        _ => None,
    }
}

fn literal(term: Term) -> Option<i32> {
    match term {
        Term::Literal(value) => Some(value),
        _ => None,
    }
}

/// Something that an atom names and a scenario may lack.
#[derive(Clone, Copy)]
enum Subject {
    Producer(ProducerIndex),
    Transaction(Txn),
    Id(u8),
    Partition(PartitionIndex),
    Consumer(u8),
    Coordinator(u8),
    Group,
}

fn missing(world: &System, atom: Fact) -> Option<String> {
    let scenario = &world.scenario;
    subjects(atom).into_iter().flatten().find_map(|subject| {
        let (exists, name) = match subject {
            Subject::Producer(it) => (
                usize::from(it.0) < scenario.workloads.len(),
                format!("producer {it}"),
            ),
            Subject::Transaction(Txn::It) => {
                (!world.transactions().is_empty(), "transaction".to_owned())
            }
            Subject::Transaction(it) => (
                world.transactions().contains(&it),
                format!("transaction {it}"),
            ),
            Subject::Id(it) => (
                usize::from(it) < scenario.ids,
                format!("transactional ID {it}"),
            ),
            Subject::Partition(it) => (
                world.observes(Fact::Open(Some(it))),
                format!("partition p{}", it.0),
            ),
            Subject::Consumer(it) => (
                usize::from(it) < scenario.consumers.len(),
                format!("consumer reader/{it}"),
            ),
            Subject::Coordinator(it) => (it < scenario.brokers, format!("coordinator/{it}")),
            Subject::Group => (scenario.offsets, "group".to_owned()),
        };
        (!exists).then_some(name)
    })
}

fn subjects(atom: Fact) -> [Option<Subject>; 2] {
    use Subject::{Consumer, Coordinator, Id, Partition, Producer, Transaction};
    match atom {
        Fact::Compare(left, _, right) => [left, right].map(subject_of),
        Fact::Id(id, _) => [Some(Id(id)), None],
        Fact::Cached(broker, id, _) => [Some(Coordinator(broker)), Some(Id(id))],
        Fact::Producer(who, _) | Fact::Response(who, ..) => [who.map(Producer), None],
        Fact::Outcome(txn, _) => [Some(Transaction(txn)), None],
        Fact::Holds(p, _, txn) => [p.map(Partition), txn.map(Transaction)],
        Fact::Open(p) => [p.map(Partition), None],
        Fact::Skipped(who, txn) | Fact::Received(who, txn) => {
            [who.map(Consumer), Some(Transaction(txn))]
        }
        Fact::Violated(_) | Fact::Happened(_) => [None, None],
    }
}

fn subject_of(term: Term) -> Option<Subject> {
    use Term::*;
    Some(match term {
        ProducerId(it) | ProducerEpoch(it) => Subject::Producer(it),
        Logged(it, _) | IdEpoch(it) => Subject::Id(it),
        LastStableOffset(it) | HighWatermark(it) | LogEnd(it) => Subject::Partition(it),
        Position(it) => Subject::Consumer(it),
        CommittedOffset | Generation => Subject::Group,
        Literal(_) => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenarios::named;
    use fencepost_spec::scenario::RuleSet;

    #[test]
    fn the_obstacle_names_what_the_scenario_lacks() {
        let entry = named("P: no id, send p0").expect("a scenario");
        let world = System::of(&entry, RuleSet::Tv2);
        let obstacle = |text: &str| {
            let query: Condition = text.parse().expect(text);
            query.obstacle(&world, Some(&world))
        };
        assert_eq!(obstacle("P Done"), None);
        for (text, expected) in [
            ("P Done and Q Done", "no producer Q, which `Q Done`"),
            ("P1's commit is requested", "no transaction P1,"),
            ("its commit is requested", "no transaction,"),
            ("id 0 NextProducerId > 0", "no transactional ID 0,"),
            ("p0 log end < p1 log end", "no partition p1,"),
            ("reader/0 position > 0", "no consumer reader/0,"),
            ("coordinator/1 id 0 Ongoing", "no coordinator/1,"),
            ("group generation > 0", "no group,"),
            ("power-cut happened", "lacks what `power-cut happened`"),
        ] {
            let found = obstacle(text).unwrap_or_default();
            assert!(found.contains(expected), "{text}: {found}");
        }
    }
}
