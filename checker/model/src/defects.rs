//! The defects that are reproduced on Kafka 4.4.0, as docs/results/kafka-violations.md numbers them.

use crate::model::Target;
use crate::traces::Trace;
use fencepost_spec::query::Query;
use fencepost_spec::system::Id;
use std::fmt;
use std::sync::LazyLock;

const TABLE: &str = include_str!("defects.txt");

/// The kinds of harm, the most severe first.
pub const HARMS: [&str; 8] = [
    "Lost commit",
    "Split transaction",
    "Aborted read",
    "Duplicates",
    "Zombie write",
    "Hanging transaction",
    "Blocked producer",
    "Rejected producer",
];

/// How the terminal, the Explorer and the manual present a defect.
#[derive(Debug)]
pub struct Summary {
    pub number: u8,
    pub name: &'static str,
    /// One of [`HARMS`].
    pub harm: &'static str,
    pub ticket: Option<&'static str>,
    /// What an application sees.
    pub symptom: &'static str,
}

pub static SUMMARIES: LazyLock<Vec<Summary>> = LazyLock::new(|| {
    let rows = TABLE.split("\n\n").nth(1).unwrap_or_default().lines();
    rows.map(|row| Summary::parse(row).expect(row)).collect()
});

impl Summary {
    fn parse(row: &'static str) -> Option<Self> {
        let mut cells = row.split(" | ");
        Some(Self {
            number: cells.next()?.parse().ok()?,
            name: cells.next()?,
            harm: cells.next().filter(|harm| HARMS.contains(harm))?,
            ticket: cells.next().filter(|ticket| *ticket != "-"),
            symptom: cells.next()?,
        })
    }
}

/// One result of a defect. `defects.txt` describes the fields.
#[derive(Debug)]
pub struct Defect {
    pub number: u8,
    pub scenario: &'static str,
    pub rules: &'static str,
    pub property: Id,
    pub condition: Option<&'static str>,
    pub explanation: Option<&'static str>,
    pub result: &'static str,
    pub cause: &'static str,
    pub differs: Option<&'static str>,
    pub assumption: Option<&'static str>,
}

pub static DEFECTS: LazyLock<Vec<Defect>> = LazyLock::new(|| {
    let rows = TABLE.split("\n\n").skip(2);
    rows.map(|row| Defect::parse(row).expect(row)).collect()
});

impl Defect {
    fn parse(row: &'static str) -> Option<Self> {
        let field = |key: &str| {
            row.lines()
                .find_map(|line| line.strip_prefix(key)?.strip_prefix(": "))
        };
        let mut heading = row.lines().next()?.splitn(4, ' ');
        Some(Self {
            number: heading.next()?.parse().ok()?,
            property: Id::parse(heading.next()?)?,
            rules: heading.next()?,
            scenario: heading.next()?,
            condition: field("condition"),
            explanation: field("explanation"),
            result: field("result")?,
            cause: field("cause")?,
            differs: field("differs"),
            assumption: field("assumption"),
        })
    }

    /// The first result of the defect with this number.
    pub fn numbered(number: u8) -> Option<&'static Self> {
        DEFECTS.iter().find(|defect| defect.number == number)
    }

    /// The parsed condition.
    pub fn query(&self) -> Option<Query> {
        self.condition?.parse().ok()
    }

    pub fn summary(&self) -> &'static Summary {
        &SUMMARIES[usize::from(self.number) - 1]
    }

    /// The defect that the shortest counterexample of this property shows.
    pub fn shown_by(target: Target, property: Id) -> Option<&'static Self> {
        DEFECTS
            .get(Self::rank(target, property))
            .filter(|defect| defect.condition.is_none())
    }

    /// The defect for whose condition `find` has found this trace.
    pub fn found_in(trace: &Trace) -> Option<&'static Self> {
        DEFECTS
            .iter()
            .filter(|defect| defect.is_in(trace.target))
            .find(|defect| {
                let condition = defect.query();
                condition.is_some_and(|it| Trace::description_for(&it) == trace.description)
            })
    }

    fn is_in(&self, target: Target) -> bool {
        target.mutant.is_none()
            && (self.scenario, self.rules) == (target.scenario.key(), target.rules_name())
    }

    /// Sorts the properties that a defect violates before the others.
    pub fn rank(target: Target, property: Id) -> usize {
        let is_shown = |defect: &Self| defect.is_in(target) && defect.property == property;
        DEFECTS.iter().position(is_shown).unwrap_or(usize::MAX)
    }
}

impl fmt::Display for Defect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Summary { number, name, .. } = self.summary();
        write!(f, "Reproduced on Kafka 4.4.0: {name} (defect {number}).")
    }
}
