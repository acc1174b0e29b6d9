//! Whether the evaluations of an invariant's condition have exercised it.

use super::compile::Compiled;
use super::evaluate::Note;
use super::tree::{Condition, Path};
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

/// Collects the coverage of one condition, together with its clones.
#[derive(Clone, Debug)]
pub(crate) struct Recorder(Arc<[Requirement]>);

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
    /// The condition must stay where it is for as long as it is evaluated.
    pub(crate) fn new(compiled: &Compiled) -> Self {
        Self(requirements(compiled).into())
    }

    /// Records a note. Returns the bit of its requirement if that is unmet.
    pub(crate) fn note(&self, note: Note<'_>) -> u64 {
        let (node, kinds, is_met): (_, &[_], _) = match note {
            Note::Variable(path, is_set) => {
                (address(path), &[Kind::Number, Kind::OtherVariable], is_set)
            }
            Note::Elements(path, has_any) => (address(path), &[Kind::Elements], has_any),
            Note::Premise(premise, holds) => (address(premise), &[Kind::Premise], holds),
        };
        let mut all = self.0.iter().zip(0..);
        let Some((own, at)) = all.find(|(it, _)| it.node == node && kinds.contains(&it.kind))
        else {
            return 0;
        };
        own.set(if is_met { MET } else { UNMET });
        // The last bit stands for all further requirements.
        u64::from(!is_met) << at.min(63)
    }

    /// Records that an evaluation with these unmet requirements has decided nothing.
    pub(crate) fn skipped(&self, unmet: u64) {
        for (requirement, at) in self.0.iter().zip(0..) {
            if unmet >> at.min(63) & 1 == 1 {
                requirement.set(SKIPPED);
            }
        }
    }

    pub(crate) fn coverage(&self) -> Coverage {
        let requirements = &self.0;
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

fn requirements(compiled: &Compiled) -> Vec<Requirement> {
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
