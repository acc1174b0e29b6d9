//! The catalogue of Kafka's known defects. Most are reproduced on Kafka 4.4.0, and numbered as in docs/results/kafka-violations.md.

use crate::model::{self, Target};
use fencepost_spec::condition::Condition;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet;
use std::fmt;
use std::sync::LazyLock;

const TABLE: &str = include_str!("defects.txt");

/// From this number on, a defect is not among those that the manual counts as reproduced, and its number is never shown.
const FIRST_UNCOUNTED: u8 = 101;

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

/// Every known defect, by number.
pub static KNOWN: LazyLock<Vec<Summary>> = LazyLock::new(|| {
    let rows = blocks().filter(|block| is_summaries(block));
    let rows = rows.flat_map(str::lines);
    let mut known = Vec::from_iter(rows.map(|row| Summary::parse(row).expect(row)));
    known.sort_by_key(|summary| summary.number);
    known
});

/// The defects that are reproduced on Kafka.
pub static SUMMARIES: LazyLock<&[Summary]> =
    LazyLock::new(|| &KNOWN[..KNOWN.partition_point(Summary::is_reproduced)]);

fn blocks() -> impl Iterator<Item = &'static str> {
    TABLE.split("\n\n").filter(|block| !block.starts_with('#'))
}

fn is_summaries(block: &str) -> bool {
    block.split(' ').nth(1) == Some("|")
}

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

    pub fn is_reproduced(&self) -> bool {
        self.number < FIRST_UNCOUNTED
    }

    /// Sorts the most harmful first.
    pub fn rank(&self) -> (usize, u8) {
        let harm = HARMS.iter().position(|harm| *harm == self.harm);
        (harm.unwrap_or(HARMS.len()), self.number)
    }

    /// Its name as an argument of a command, as in `dropped-marker`.
    pub fn argument(&self) -> String {
        self.name.to_lowercase().replace(' ', "-")
    }

    /// The result that stands for it.
    pub fn first_result(&self) -> &'static Defect {
        let first = CATALOGUE.iter().find(|it| it.number == self.number);
        first.expect("every defect has a result")
    }
}

/// Its name and ticket.
impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.ticket {
            Some(ticket) => write!(f, "{} ({ticket})", self.name),
            None => f.write_str(self.name),
        }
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
    /// Whether it also occurs on our broker with its default settings.
    pub occurs_on_fencepost: bool,
    /// The condition that shows it there, if not the result's own.
    pub condition_on_fencepost: Option<&'static str>,
    /// A built-in trace of it that `replay --bootstrap` can force.
    pub for_broker: Option<&'static str>,
    /// Further properties that the defect violates, each with its rules and scenario.
    pub also: Vec<(Id, &'static str, &'static str)>,
    pub(crate) signs: Signs,
}

/// How to recognize a defect in a trace. `defects.txt` describes the fields.
#[derive(Debug)]
pub(crate) struct Signs {
    pub repairs: Vec<&'static str>,
    pub only_under: Option<RuleSet>,
    /// Empty if it can violate any property.
    pub only_violates: Vec<Id>,
    pub needs: Vec<&'static str>,
    pub at: Option<&'static str>,
    /// The phrases of the step to mark, and the remark.
    pub mark: Option<(&'static str, &'static str)>,
}

/// The results of every known defect, by number.
pub static CATALOGUE: LazyLock<Vec<Defect>> = LazyLock::new(|| {
    let rows = blocks().filter(|block| !is_summaries(block));
    let mut results = Vec::from_iter(rows.map(|row| Defect::parse(row).expect(row)));
    results.sort_by_key(|defect| defect.number);
    results
});

/// The results that are reproduced on Kafka.
pub static DEFECTS: LazyLock<&[Defect]> =
    LazyLock::new(|| &CATALOGUE[..CATALOGUE.partition_point(|it| it.number < FIRST_UNCOUNTED)]);

impl Defect {
    fn parse(row: &'static str) -> Option<Self> {
        let fields = |key: &'static str| {
            row.lines()
                .filter_map(move |line| line.strip_prefix(key)?.strip_prefix(": "))
        };
        let field = |key| fields(key).next();
        let also = |line: &'static str| {
            let mut words = line.splitn(3, ' ');
            Some((Id::parse(words.next()?)?, words.next()?, words.next()?))
        };
        let mut heading = row.lines().next()?.splitn(4, ' ');
        Some(Self {
            number: heading.next()?.parse().ok()?,
            property: Id::parse(heading.next()?)?,
            rules: heading.next()?,
            scenario: heading.next()?,
            condition: field("condition"),
            explanation: field("explanation"),
            result: field("result").unwrap_or_default(),
            cause: field("cause").unwrap_or_default(),
            differs: field("differs"),
            assumption: field("assumption"),
            for_broker: field("for a broker"),
            occurs_on_fencepost: field("fencepost").is_some(),
            condition_on_fencepost: field("fencepost").and_then(|it| it.strip_prefix("has it: ")),
            also: fields("also").map(also).collect::<Option<_>>()?,
            signs: Signs {
                repairs: fields("repair").collect(),
                only_under: field("only under").and_then(RuleSet::parse),
                only_violates: (fields("only violates").flat_map(|ids| ids.split(' ')))
                    .map(Id::parse)
                    .collect::<Option<_>>()?,
                needs: fields("needs").collect(),
                at: field("at"),
                mark: field("mark").zip(field("remark")),
            },
        })
    }

    /// Whether the catalogue has a run in which it violates a property under these rules. An upgrade can take any such run's steps.
    pub fn violates(&self, property: Id, rules: RuleSet) -> bool {
        let also = self.also.iter().map(|(id, rules, _)| (*id, *rules));
        let mut all = also.chain([(self.property, self.rules)]);
        all.any(|(id, name)| id == property && (rules == RuleSet::Upgrade || name == rules.name()))
    }

    /// The run that shows it.
    pub fn target(&self) -> Target {
        let scenario = model::scenario(self.scenario).expect("a result has a valid scenario");
        Target::under(&scenario, self.rules).expect("a result has valid rules")
    }

    /// The first result of the defect with this number.
    pub fn numbered(number: u8) -> Option<&'static Self> {
        DEFECTS.iter().find(|defect| defect.number == number)
    }

    /// The parsed condition.
    pub fn query(&self) -> Option<Condition> {
        self.condition?.parse().ok()
    }

    pub fn summary(&self) -> &'static Summary {
        let summary = KNOWN.iter().find(|it| it.number == self.number);
        summary.expect("every result has a summary")
    }

    /// The defect that the shortest counterexample of this property shows.
    pub fn shown_by(target: &Target, property: Id) -> Option<&'static Self> {
        DEFECTS
            .get(Self::rank(target, property))
            .filter(|defect| defect.condition.is_none())
    }

    pub(crate) fn is_in(&self, target: &Target) -> bool {
        target.mutant.is_none()
            && (self.scenario, self.rules) == (target.scenario.key(), target.rules_name())
    }

    /// Sorts the properties that a defect violates before the others.
    pub fn rank(target: &Target, property: Id) -> usize {
        let is_shown = |defect: &Self| defect.is_in(target) && defect.property == property;
        DEFECTS.iter().position(is_shown).unwrap_or(usize::MAX)
    }
}
