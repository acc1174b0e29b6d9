//! Which properties hold: a table for a whole profile, and a sentence for named scenarios.

use super::exercised;
use super::report::{Report, RunReport};
use crate::args::Check;
use crate::defects::{CATALOGUE, Summary};
use crate::model::{Kind, Model, SCENARIOS, Scenario, Target};
use crate::output::property_names;
use crate::{actor_model, wrap};
use fencepost_spec::properties::{Id, PROPERTIES, WITH_LASSOS};
use fencepost_spec::scenario::{Profile, RuleSet};
use std::collections::BTreeMap;

/// Whose behaviour a run shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Subject {
    /// That of the rules which the arguments select: Kafka's by default.
    Selected,
    /// That of Fencepost's own journal, cluster, shards or connection fence.
    Fencepost,
    /// That of a repair which a scenario has built in.
    Repair,
}

impl Subject {
    pub(super) fn of(args: &Check, target: &Target) -> Self {
        if args.rules.is_fencepost() {
            return Self::Selected;
        }
        match target.scenario.kind {
            Kind::Journal | Kind::Cluster | Kind::Shards | Kind::Connections => Self::Fencepost,
            Kind::Replicas | Kind::ConsumerGroup
                if target.scenario.name.ends_with("-fixed") && args.rules.variant().is_none() =>
            {
                Self::Repair
            }
            Kind::Protocol | Kind::Offsets | Kind::Replicas | Kind::ConsumerGroup => Self::Selected,
        }
    }
}

/// Whether the arguments leave the rules as Kafka's release has them.
pub(super) fn is_about_kafka(args: &Check) -> bool {
    args.rules.variant().is_none() && args.mutant.is_none() && args.inputs.changes.is_empty()
}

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

/// The runs under one rule set.
struct Column<'a> {
    rules: RuleSet,
    runs: Vec<&'a RunReport>,
    /// Whether the catalogues count too. A property that holds in these runs may be known to fail in others.
    has_catalogue: bool,
}

impl<'a> Column<'a> {
    fn all(runs: impl Iterator<Item = &'a RunReport> + Clone, has_catalogue: bool) -> Vec<Self> {
        let column = |rules| Self {
            rules,
            runs: Vec::from_iter(runs.clone().filter(|run| run.target.rules == rules)),
            has_catalogue,
        };
        let columns = RuleSet::ALL.into_iter().map(column);
        columns.filter(|column| !column.runs.is_empty()).collect()
    }

    fn of_profile(args: &Check, report: &'a Report) -> Vec<Self> {
        let runs = report.runs.iter();
        let runs = runs.filter(|run| Subject::of(args, &run.target) == Subject::Selected);
        Self::all(runs, is_about_kafka(args))
    }

    fn name(&self) -> &'static str {
        match self.rules {
            RuleSet::Tv1 => "TV1",
            RuleSet::Tv2 => "TV2",
            RuleSet::Upgrade => "TV1 to TV2",
        }
    }

    /// The known defects that violate a property, by rank.
    fn defects(&self, id: Id) -> BTreeMap<(usize, u8), &'static Summary> {
        let violations = self.runs.iter().flat_map(|run| &run.violations);
        let found = violations.filter(|it| it.found.property == id);
        let listed = CATALOGUE
            .iter()
            .filter(|result| self.has_catalogue && result.violates(id, self.rules));
        let all = (found.filter_map(|it| it.defect)).chain(listed.map(|it| it.summary()));
        all.map(|defect| (defect.rank(), defect)).collect()
    }

    /// Whether a scenario of the default profile, which need not be among the runs, is known to violate a property.
    fn is_violated_by_default(&self, id: Id) -> bool {
        // An upgrade can take the steps of either version.
        let applies = |rules: &RuleSet| [*rules, RuleSet::Upgrade].contains(&self.rules);
        let violates = |scenario: &Scenario| {
            let mut sets = scenario.rule_sets().filter(applies);
            scenario.profile == Profile::Default
                && scenario.kind == Kind::Protocol
                && sets.any(|rules| scenario.known_violations(rules).contains(&id))
        };
        self.has_catalogue && SCENARIOS.iter().any(violates)
    }

    /// The status of each property, in their order.
    fn statuses(&self) -> Vec<Status> {
        let undecided = self.runs.iter().fold(0, |mask, run| mask | undecided(run));
        let status = |id: Id| {
            let violations = self.runs.iter().flat_map(|run| &run.violations);
            let found = Vec::from_iter(violations.filter(|it| it.found.property == id));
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
    let columns = Column::of_profile(args, report);
    let of_column = |column: &Column<'_>| {
        Vec::from_iter(PROPERTIES.iter().flat_map(|row| column.defects(row.id)))
    };
    let ranked = BTreeMap::from_iter(columns.iter().flat_map(of_column));
    ranked.into_values().collect()
}

/// A row for each property, and a column for each transaction version.
pub(super) fn table(args: &Check, report: &Report) -> String {
    let mut columns = Column::of_profile(args, report);
    // A third column would not fit.
    if columns.len() == RuleSet::ALL.len() {
        columns.retain(|column| column.rules != RuleSet::Upgrade);
    }
    if columns.is_empty() {
        return String::new();
    }
    let statuses = Vec::from_iter(columns.iter().map(Column::statuses));
    // A count under changed rules would read as a statement about Kafka.
    let counts = args.mutant.is_none() && args.inputs.changes.is_empty();
    let cell = |status: Status| match status {
        Status::Holds => "holds".to_owned(),
        Status::NotExercised => "not exercised".to_owned(),
        Status::Inconclusive => "inconclusive".to_owned(),
        Status::Violated(defects @ 1..) if counts => format!("violated by {defects}"),
        Status::Violated(_) => "violated".to_owned(),
        Status::New => "NEW VIOLATION".to_owned(),
    };
    let line = |name: &str, cells: Vec<String>| {
        let cells = String::from_iter(cells.iter().map(|cell| format!("  {cell:14}")));
        format!("  {name:46}{}\n", cells.trim_end())
    };
    let headings = columns.iter().map(|column| column.name().to_owned());
    let mut out = line("Property", headings.collect());
    for (at, row) in PROPERTIES.iter().enumerate() {
        let cells = statuses.iter().map(|column| cell(column[at]));
        out += &line(&property_names([row.id.name()]), cells.collect());
    }
    let is_counted = |status: &Status| counts && matches!(status, Status::Violated(1..));
    out += "  A property holds within the bounds of the runs.";
    if statuses.iter().flatten().any(is_counted) {
        out += " Numbers count known defects.";
    }
    out + "\n"
}

/// What held in the named scenarios, under each rule set.
pub(super) fn held(report: &Report) -> String {
    let mut out = String::new();
    let mut has_others = false;
    for column in Column::all(report.runs.iter(), false) {
        let statuses = column.statuses();
        let rows = PROPERTIES.iter().zip(&statuses);
        let held = rows.filter(|(_, status)| **status == Status::Holds);
        let names = property_names(held.map(|(row, _)| row.id.name()));
        if !names.is_empty() {
            out += &wrap::lines(&format!("Held under {}: {names}.\n", column.name()));
        }
        has_others |= statuses.contains(&Status::NotExercised);
    }
    if has_others {
        out += "A property that is not named here may never have been exercised.\n";
    }
    out
}
