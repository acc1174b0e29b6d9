//! Explains a query's result: the values that it compared, or why it cannot be searched for.

use super::condition::extended_events;
use super::condition::{Condition, Fact, Fate, Number, Order, Stage, Txn};
use super::model::QueryModel;
use super::observable::Observable;
use super::term::{Atom, Query, Term};
use crate::protocol::fault::Fault;
use crate::protocol::property_id::{Id, Kind};
use crate::protocol::types::{PartitionIndex, ProducerIndex};
use crate::system::System;
use crate::trace::vocabulary::VERBS;

impl Query {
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
                    && model.observes_term(term)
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
        let is_liveness = |it| matches!(it, Atom::Fact(Fact::Broken(id)) if id.row().kind == Kind::Liveness || id == Id::S1);
        self.0.atoms().into_iter().any(is_liveness)
    }

    /// Whether it names the producer state that an application usually leaves in the step that enters it.
    #[doc(hidden)]
    pub fn names_abortable_error(&self) -> bool {
        let mut atoms = self.0.atoms().into_iter();
        atoms.any(|it| matches!(it, Atom::Fact(Fact::Stands(_, Stage::AbortableError))))
    }

    /// Whether it names a step of the protocol model other than by the name of a fault.
    #[doc(hidden)]
    pub fn names_protocol_step(&self) -> bool {
        let is_step = |word| {
            VERBS.iter().any(|verb| verb.word == word)
                && Fault::ALL.iter().all(|fault| fault.name() != word)
        };
        let mut atoms = self.0.atoms().into_iter();
        atoms.any(|it| matches!(it, Atom::Fact(Fact::Happened(word)) if is_step(word)))
    }

    /// Whether it names an exception, a fault inside a broker, or a step of such a fault.
    #[doc(hidden)]
    pub fn names_internal_event(&self) -> bool {
        let mut words = extended_events().chain(System::WORDS.iter().copied());
        let atoms = self.0.atoms();
        words.any(|word| {
            atoms
                .iter()
                .any(|atom| matches!(atom, Atom::Fact(Fact::Happened(named)) if *named == word))
        })
    }

    /// Whether it names one of the properties in this mask.
    #[doc(hidden)]
    pub fn names_property(&self, mask: u32) -> bool {
        let is_named = |atom| matches!(atom, Atom::Fact(Fact::Broken(id)) if id.bit() & mask != 0);
        self.0.atoms().into_iter().any(is_named)
    }

    /// Whether it names PrepareCommit or PrepareAbort, which last only while markers are written.
    #[doc(hidden)]
    pub fn names_prepare_state(&self) -> bool {
        self.0.atoms().into_iter().any(|atom| {
            matches!(atom, Atom::Fact(Fact::Id(_, state) | Fact::Believes(_, _, state)) if state.prepared().is_some())
        })
    }

    /// Whether it may hold only while a response is on its way to a producer, a state that `answers: at once` omits.
    #[doc(hidden)]
    pub fn may_need_response_in_flight(&self) -> bool {
        is_falsified_by_response(&self.0, true, false)
    }

    /// The operands of its outermost `or`, or else itself.
    #[doc(hidden)]
    pub fn alternatives(&self) -> Vec<Self> {
        match &self.0 {
            Condition::Any(parts) => {
                let parts = parts.iter().cloned().map(Self);
                parts.flat_map(|part| part.alternatives()).collect()
            }
            _ => vec![self.clone()],
        }
    }

    /// The condition that either holds.
    #[doc(hidden)]
    #[must_use]
    pub fn or(&self, other: &Self) -> Self {
        let parts = [self, other].into_iter().flat_map(Self::alternatives);
        Self(Condition::Any(parts.map(|part| part.0).collect()))
    }

    /// Why [`QueryModel::new`] rejects it, as the predicate of a sentence about the scenario; `None` if it does not. With the
    /// scenario's `actors`, the missing one is named.
    #[doc(hidden)]
    pub fn obstacle<M: Observable>(&self, model: &M, actors: Option<&System>) -> Option<String> {
        let applies = |query: &Self| QueryModel::new(model.clone(), query).is_some();
        if applies(self) {
            return None;
        }
        let mut atoms = self.0.atoms().into_iter();
        let Some(atom) = atoms.find(|it| !applies(&Self(Condition::Is(*it)))) else {
            return Some(
                "cannot be searched for a condition that needs more than 64 facts about the past"
                    .to_owned(),
            );
        };
        Some(match actors.and_then(|world| missing(world, atom)) {
            Some(name) => format!("has no {name}, which `{atom:#}` refers to"),
            None => format!("belongs to a model that lacks what `{atom:#}` refers to"),
        })
    }

    fn comparisons(&self) -> impl Iterator<Item = (Term, Order, Term)> {
        self.0.atoms().into_iter().filter_map(comparison)
    }
}

/// Whether a producer's receipt of a response can make a condition false or, unless `is_positive`, true. No response is in flight
/// `at_end` of a run.
fn is_falsified_by_response(condition: &Condition<Atom>, is_positive: bool, at_end: bool) -> bool {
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
        Condition::Is(Atom::Fact(
            Fact::Stands(_, Stage::Done | Stage::Fatal)
            | Fact::Told(_, Fate::Committed | Fate::Aborted),
        )) => !is_positive,
        Condition::Is(Atom::Fact(Fact::Stands(..) | Fact::Told(..))) => true,
        Condition::Is(atom) => comparison(*atom)
            .is_some_and(|(left, _, right)| is_of_producer(left) || is_of_producer(right)),
    }
}

fn comparison(atom: Atom) -> Option<(Term, Order, Term)> {
    match atom {
        Atom::Compare(left, order, right) => Some((left, order, right)),
        Atom::Fact(Fact::Compare(left, order, right)) => {
            Some((Term::Number(left), order, Term::Number(right)))
        }
        Atom::Fact(_) => None,
    }
}

fn literal(term: Term) -> Option<i32> {
    match term {
        Term::Number(Number::Literal(value)) => Some(value),
        Term::Number(_) | Term::ProducerId(_) | Term::Logged(..) => None,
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

fn missing(world: &System, atom: Atom) -> Option<String> {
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
                usize::from(it) < scenario.readers.len(),
                format!("consumer reader/{it}"),
            ),
            Subject::Coordinator(it) => (it < scenario.brokers, format!("coordinator/{it}")),
            Subject::Group => (scenario.offsets, "group".to_owned()),
        };
        (!exists).then_some(name)
    })
}

fn subjects(atom: Atom) -> [Option<Subject>; 2] {
    use Subject::{Consumer, Coordinator, Id, Partition, Producer, Transaction};
    match atom {
        Atom::Compare(left, _, right) => [left, right].map(subject_of),
        Atom::Fact(Fact::Compare(left, _, right)) => {
            [left, right].map(Term::Number).map(subject_of)
        }
        Atom::Fact(Fact::Id(id, _)) => [Some(Id(id)), None],
        Atom::Fact(Fact::Believes(broker, id, _)) => [Some(Coordinator(broker)), Some(Id(id))],
        Atom::Fact(Fact::Stands(who, _) | Fact::Answered(who, ..)) => [who.map(Producer), None],
        Atom::Fact(Fact::Told(txn, _)) => [Some(Transaction(txn)), None],
        Atom::Fact(Fact::Holds(p, _, txn)) => [p.map(Partition), txn.map(Transaction)],
        Atom::Fact(Fact::Open(p)) => [p.map(Partition), None],
        Atom::Fact(Fact::PassedBy(who, txn) | Fact::Returned(who, txn)) => {
            [who.map(Consumer), Some(Transaction(txn))]
        }
        Atom::Fact(Fact::Broken(_) | Fact::Happened(_)) => [None, None],
    }
}

fn subject_of(term: Term) -> Option<Subject> {
    use Number::*;
    Some(match term {
        Term::ProducerId(it) | Term::Number(ProducerEpoch(it)) => Subject::Producer(it),
        Term::Logged(it, _) | Term::Number(IdEpoch(it)) => Subject::Id(it),
        Term::Number(LastStableOffset(it) | HighWatermark(it) | LogEnd(it)) => {
            Subject::Partition(it)
        }
        Term::Number(Position(it)) => Subject::Consumer(it),
        Term::Number(CommittedOffset | Generation) => Subject::Group,
        Term::Number(Literal(_)) => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::{RuleSet, named};

    #[test]
    fn the_obstacle_names_what_the_scenario_lacks() {
        let entry = named("P: no id, send p0").expect("a scenario");
        let world = System::of(entry, RuleSet::Tv2);
        let obstacle = |text: &str| {
            let query: Query = text.parse().expect(text);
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
