//! The defects that are reproduced on Kafka 4.4.0, as docs/results/kafka-violations.md numbers them.

use crate::model::Target;
use crate::traces::Trace;
use fencepost_spec::extended::Id;
use std::fmt;
use std::sync::LazyLock;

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
    let rows = include_str!("defects.txt").split("\n\n").skip(1);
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
                let condition = defect.condition.and_then(|text| text.parse().ok());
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
        write!(f, "Reproduced on Kafka 4.4.0 as defect {}.", self.number)?;
        self.assumption
            .iter()
            .try_for_each(|name| write!(f, " The proof excludes it by the assumption `{name}`."))
    }
}
