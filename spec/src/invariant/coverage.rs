//! Whether the states that a system has evaluated exercise its invariants.
//!
//! Every engine and search mode evaluates an invariant through the same system, so that is where this is recorded. It never affects a step.

use super::Invariant;
use crate::condition::{Condition, Note, Path};
use crate::properties::Id;
use crate::system::System;
use crate::view::Type;
use itertools::Itertools;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering::Relaxed};

/// How far an invariant has been checked.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// Why it may hold vacuously, as clauses: "`id 0 NextProducerId` is never set".
    pub gaps: Vec<String>,
    /// The numbers that were unset where it was neither true nor false.
    pub unset: Vec<String>,
}

/// Shared by a system and its clones.
#[derive(Clone, Debug, Default)]
pub(crate) struct Recorder(Option<Arc<[Vec<Requirement>]>>);

/// Something that must be met at some time for an invariant to be exercised.
#[derive(Debug)]
struct Requirement {
    /// The address of its node in the compiled condition, which never moves.
    node: usize,
    kind: Kind,
    text: String,
    flags: AtomicU8,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Number,
    OtherVariable,
    Elements,
    Premise,
}

const MET: u8 = 1;
const UNMET: u8 = 2;
/// It was unmet in an evaluation that decided nothing.
const SKIPPED: u8 = 4;

impl Recorder {
    pub(crate) fn new(invariants: &[Invariant]) -> Self {
        Self((!invariants.is_empty()).then(|| invariants.iter().map(requirements).collect()))
    }

    fn of(&self, id: Id) -> &[Requirement] {
        let position = Id::INVARIANTS.iter().position(|it| *it == id);
        let own = self
            .0
            .as_ref()
            .zip(position)
            .and_then(|(all, at)| all.get(at));
        own.map_or(&[], Vec::as_slice)
    }

    /// Records a note. Returns the bit of its requirement if that is unmet.
    pub(super) fn note(&self, invariant: &Invariant, note: Note<'_>) -> u64 {
        let (node, kinds, is_met): (_, &[_], _) = match note {
            Note::Variable(path, is_set) => {
                (address(path), &[Kind::Number, Kind::OtherVariable], is_set)
            }
            Note::Elements(path, has_any) => (address(path), &[Kind::Elements], has_any),
            Note::Premise(premise, holds) => (address(premise), &[Kind::Premise], holds),
        };
        let mut all = self.of(invariant.id()).iter().zip(0..);
        let Some((own, at)) = all.find(|(it, _)| it.node == node && kinds.contains(&it.kind))
        else {
            return 0;
        };
        own.set(if is_met { MET } else { UNMET });
        // The last bit stands for all further requirements.
        u64::from(!is_met) << at.min(63)
    }

    /// Records that an evaluation with these unmet requirements has decided nothing.
    pub(super) fn skipped(&self, invariant: &Invariant, unmet: u64) {
        for (requirement, at) in self.of(invariant.id()).iter().zip(0..) {
            if unmet >> at.min(63) & 1 == 1 {
                requirement.set(SKIPPED);
            }
        }
    }
}

impl Requirement {
    fn set(&self, flag: u8) {
        // A write would take the cache line from the other threads.
        if !self.has(flag) {
            self.flags.fetch_or(flag, Relaxed);
        }
    }

    fn has(&self, flag: u8) -> bool {
        self.flags.load(Relaxed) & flag != 0
    }
}

fn address<T>(node: &T) -> usize {
    std::ptr::from_ref(node).addr()
}

fn requirements(invariant: &Invariant) -> Vec<Requirement> {
    let compiled = &invariant.0.compiled;
    let new = |node, kind, text| Requirement {
        node,
        kind,
        text,
        flags: AtomicU8::new(0),
    };
    let of_path = |path: &Path, kind| new(address(path), kind, path.to_string());
    let mut requirements = Vec::new();
    let conditions = compiled.watched().chain([&compiled.at_end]);
    for part in conditions.flat_map(Condition::descendants) {
        if let Condition::Implies(premise, _) = part {
            requirements.push(new(address(&**premise), Kind::Premise, premise.to_string()));
        }
        let Condition::Test(test) = part else {
            continue;
        };
        for path in test.paths() {
            requirements.push(match path.of_type() {
                Type::Number => of_path(path, Kind::Number),
                _ => of_path(path, Kind::OtherVariable),
            });
            if let Type::List(_) = path.of_type() {
                requirements.push(of_path(path, Kind::Elements));
            }
        }
    }
    requirements
}

impl System {
    /// How far each invariant has been checked in the states and steps that this system and its clones have evaluated.
    pub fn coverage(&self) -> Vec<Coverage> {
        let invariants = self.scenario.invariants.iter();
        invariants.map(|it| self.coverage_of(it)).collect()
    }

    fn coverage_of(&self, invariant: &Invariant) -> Coverage {
        let requirements = self.recorder.of(invariant.id());
        let never_met = requirements
            .iter()
            .filter(|it| it.has(UNMET) && !it.has(MET));
        let gaps = never_met.map(|Requirement { kind, text, .. }| match kind {
            Kind::Number | Kind::OtherVariable => format!("`{text}` is never set"),
            Kind::Elements => format!("`{text}` is always empty"),
            Kind::Premise => format!("`{text}` never holds"),
        });
        let skipped = requirements.iter().filter(|it| it.kind == Kind::Number);
        let skipped = skipped.filter(|it| it.has(SKIPPED) && it.has(UNMET));
        Coverage {
            gaps: gaps.unique().collect(),
            unset: skipped.map(|it| it.text.clone()).unique().collect(),
        }
    }
}
