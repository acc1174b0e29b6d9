//! Which properties hold: a table for a whole profile, and a sentence for named scenarios.

use super::exercised;
use super::report::{Report, RunReport, Violation};
use super::subject::{self, Subject};
use crate::args::Check;
use crate::defects::{CATALOGUE, Defect, Summary};
use crate::model::{Kind, Model, SCENARIOS, Scenario};
use crate::numbers::several;
use crate::output::property_names;
use crate::{actor_model, wrap};
use fencepost_spec::properties::{Id, PROPERTIES, WITH_LASSOS};
use fencepost_spec::scenario::{Profile, RuleSet};
use itertools::Itertools;
use std::collections::BTreeMap;
use std::iter::once;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Status {
    Holds,
    /// No run violates it, and none is known to reach the situation that it is about.
    NotExercised,
    /// No run violates it, but one has not checked it in every state.
    Inconclusive,
    /// By this many known defects, and perhaps by other known causes.
    Violated(usize),
    New,
}

/// What the runs of a column have in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Heading {
    /// Our broker's rules, under every rule set. A client's own defect and a setting that gives up a guarantee do not count.
    Fencepost,
    /// A rule set of Kafka's release. The catalogues count too: a property that holds in these runs may be known to fail in others.
    Kafka(RuleSet),
    /// A rule set, with whatever rules the arguments select.
    Rules(RuleSet),
}

struct Column<'a> {
    heading: Heading,
    runs: Vec<&'a RunReport>,
}

impl<'a> Column<'a> {
    /// A column for our broker and for each rule set, if it has runs.
    fn of_profile(args: &Check, report: &'a Report) -> Vec<Self> {
        let mut columns = vec![Self {
            heading: Heading::Fencepost,
            runs: report.runs_of(Subject::Fencepost),
        }];
        let heading = match subject::is_about_kafka(args) {
            true => Heading::Kafka,
            false => Heading::Rules,
        };
        for rules in RuleSet::ALL {
            let (heading, mut runs) = (heading(rules), report.runs_of(Subject::Kafka));
            runs.retain(|run| run.target.rules == rules);
            columns.push(Self { heading, runs });
        }
        columns.retain(|column| !column.runs.is_empty());
        columns
    }

    fn name(&self) -> String {
        let rules = self.runs[0].target.rules_label();
        match self.heading {
            Heading::Fencepost => "Fencepost".to_owned(),
            Heading::Kafka(_) => format!("Kafka {rules}"),
            Heading::Rules(_) => rules.to_owned(),
        }
    }

    /// The violations of a property that count in this column.
    fn violations(&self, id: Id) -> impl Iterator<Item = &'a Violation> {
        let all = self.runs.iter().flat_map(|run| &run.violations);
        let is_limit = |it: &Violation| self.heading == Heading::Fencepost && it.limit.is_some();
        all.filter(move |it| it.found.property == id && !is_limit(it))
    }

    /// The known defects that violate a property, by rank.
    fn defects(&self, id: Id) -> BTreeMap<(usize, u8), &'static Summary> {
        let is_listed = |result: &&Defect| match self.heading {
            Heading::Kafka(rules) => result.violates(id, rules),
            Heading::Fencepost | Heading::Rules(_) => false,
        };
        let listed = CATALOGUE.iter().filter(is_listed).map(Defect::summary);
        let all = self.violations(id).filter_map(|it| it.defect).chain(listed);
        all.map(|defect| (defect.rank(), defect)).collect()
    }

    /// Whether a scenario of the default profile, which need not be among the runs, is known to violate a property.
    fn is_violated_by_default(&self, id: Id) -> bool {
        let Heading::Kafka(own) = self.heading else {
            return false;
        };
        // An upgrade can take the steps of either version.
        let applies = |rules: &RuleSet| [*rules, RuleSet::Upgrade].contains(&own);
        let violates = |scenario: &Scenario| {
            let mut sets = scenario.rule_sets().filter(applies);
            scenario.profile == Profile::Default
                && scenario.kind == Kind::Protocol
                && sets.any(|rules| scenario.known_violations(rules).contains(&id))
        };
        SCENARIOS.iter().any(violates)
    }

    /// The status of each property, in their order.
    fn statuses(&self) -> Vec<Status> {
        let mut undecided = self.runs.iter().fold(0, |mask, run| mask | undecided(run));
        if self.heading == Heading::Fencepost {
            // A limit's violation may hide another, unless the search without that limit has ruled it out.
            let masked = self.runs.iter().flat_map(|run| &run.comparison.masked);
            undecided = masked.fold(undecided, |mask, id| mask | id.bit());
        }
        let status = |id: Id| {
            let found = Vec::from_iter(self.violations(id));
            let defects = self.defects(id).len();
            if found.iter().any(|it| it.is_new()) {
                Status::New
            } else if !found.is_empty() || defects > 0 || self.is_violated_by_default(id) {
                Status::Violated(defects)
            } else if undecided & id.bit() != 0 {
                Status::Inconclusive
            } else {
                Status::NotExercised
            }
        };
        let mut statuses = Vec::from_iter(PROPERTIES.iter().map(|row| status(row.id)));
        let rows = PROPERTIES.iter().zip(&statuses);
        let open = rows.filter(|(_, status)| **status == Status::NotExercised);
        let open = open.map(|(row, _)| row.id.bit()).sum();
        let targets = Vec::from_iter(self.runs.iter().map(|run| run.target.clone()));
        for id in Id::in_mask(exercised::by(&targets, open)) {
            statuses[id as usize] = Status::Holds;
        }
        statuses
    }
}

/// The properties that a run has not checked in every state, as a mask.
fn undecided(run: &RunReport) -> u32 {
    if run.stats.incomplete.is_some() || run.seed.is_some() {
        return u32::MAX;
    }
    let omitted = run.target.model().omitted_properties();
    let ids = PROPERTIES.iter().map(|row| row.id);
    let needs_our_engine = |id: &Id| !actor_model::is_checked(*id) || WITH_LASSOS.contains(id);
    let skipped = ids.filter(|id| run.engine.is_some() && needs_our_engine(id));
    skipped.map(Id::bit).sum::<u32>() | omitted.map_or(0, |(mask, _)| mask)
}

/// Every known defect that a profile's table counts, and those of an upgrade; the most harmful first.
pub(super) fn defects(args: &Check, report: &Report) -> Vec<&'static Summary> {
    let mut columns = Column::of_profile(args, report);
    columns.retain(|column| column.heading != Heading::Fencepost);
    let cells = columns.iter().cartesian_product(PROPERTIES);
    let ranked = BTreeMap::from_iter(cells.flat_map(|(column, row)| column.defects(row.id)));
    ranked.into_values().collect()
}

/// A row for each property, and a column for our broker and for each of Kafka's transaction versions.
pub(super) fn table(args: &Check, report: &Report) -> String {
    let mut columns = Column::of_profile(args, report);
    // It would not fit beside the two versions.
    if columns.len() > 2 {
        let upgrades = [Heading::Kafka, Heading::Rules].map(|heading| heading(RuleSet::Upgrade));
        columns.retain(|column| !upgrades.contains(&column.heading));
    }
    if columns.is_empty() {
        return String::new();
    }
    let statuses = Vec::from_iter(columns.iter().map(Column::statuses));
    // A count under changed rules would read as a statement about Kafka.
    let counts = args.mutant.is_none() && args.inputs.changes.is_empty();
    let cell = |status: &Status| match *status {
        Status::Holds => "holds".to_owned(),
        Status::NotExercised => "not tested".to_owned(),
        Status::Inconclusive => "inconclusive".to_owned(),
        Status::Violated(defects @ 1..) if counts => several(defects, "defect"),
        Status::Violated(_) => "violated".to_owned(),
        Status::New => "NEW VIOLATION".to_owned(),
    };
    let names = PROPERTIES.iter().map(|row| property_names([row.id.name()]));
    let mut lines = Vec::from_iter(once("Property".to_owned()).chain(names));
    // With one space after the longest name, three columns fit in 80 characters.
    let mut gap = 1;
    for (column, statuses) in columns.iter().zip(&statuses) {
        let width = lines.iter().map(String::len).max().unwrap_or(0) + gap;
        let cells = once(column.name()).chain(statuses.iter().map(cell));
        for (line, cell) in lines.iter_mut().zip(cells) {
            *line = format!("{line:width$}{cell}");
        }
        gap = 2;
    }
    let mut out = lines.join("\n") + "\n\nA property holds within the bounds of the runs.";
    let is_counted = |status: &Status| counts && matches!(status, Status::Violated(1..));
    if statuses.iter().flatten().any(is_counted) {
        out += " Numbers count known defects.";
    }
    out + "\n"
}

/// What held in the named scenarios, under each rule set.
pub(super) fn held(report: &Report) -> String {
    let mut out = String::new();
    let mut has_others = false;
    for runs in report.by_rules() {
        let (rules, label) = (runs[0].target.rules, runs[0].target.rules_label());
        let heading = Heading::Rules(rules);
        let column = Column { heading, runs };
        let statuses = column.statuses();
        let rows = PROPERTIES.iter().zip(&statuses);
        let held = rows.filter(|(_, status)| **status == Status::Holds);
        let names = property_names(held.map(|(row, _)| row.id.name()));
        if !names.is_empty() {
            out += &wrap::lines(&format!("Held under {label}: {names}.\n"));
        }
        has_others |= statuses.contains(&Status::NotExercised);
    }
    if has_others {
        out += "A property that is not named here may never have been exercised.\n";
    }
    out
}
