//! Checks a mutant of any model against one of its plans.

use crate::args::Limits;
use crate::exit::Failure;
use crate::model::{Expected, Mutant, MutantPlan, Target};
use crate::output::property_names;
use crate::plan::properties::violations;
use crate::run;
use crate::search::Searched;
use fencepost_spec::properties::{Id, Kind};
use serde::Serialize;
use std::path::Path;

/// The outcome of checking a mutant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Status {
    /// It violates the property that the plan names.
    Killed,
    /// It violates no more than the unmodified rules do, unless the guard that masks it is also disabled.
    Equivalent,
    /// A known limitation of the unmutated rules occurred, as expected.
    Expected,
    /// Only fair-cycle liveness can see it.
    Pending,
    /// None of these: a property, a fault or a step is missing.
    Survived,
}

impl Status {
    /// Every status.
    pub(crate) const ALL: [Self; 5] = [
        Self::Killed,
        Self::Equivalent,
        Self::Expected,
        Self::Pending,
        Self::Survived,
    ];

    /// Its name in reports.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Killed => "killed",
            Self::Equivalent => "equivalent",
            Self::Expected => "expected",
            Self::Pending => "pending",
            Self::Survived => "survived",
        }
    }
}

/// A row of the report.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Row {
    #[serde(flatten)]
    pub subject: Subject,
    /// `safety` or `liveness`.
    pub kind: &'static str,
    /// The outcome.
    pub status: Status,
    /// Whether it has survived only an incomplete search.
    pub is_inconclusive: bool,
    /// The property that it violates.
    pub property: Option<&'static str>,
    /// The steps of the shortest counterexample.
    pub steps: Option<usize>,
    /// For a lasso: after which step its cycle begins.
    pub loop_start: Option<usize>,
    /// Distinct states searched.
    pub distinct: u64,
    /// Seconds taken.
    pub seconds: f64,
    /// Why it was not simply killed.
    pub reason: Option<String>,
    /// For an equivalent one: the mutant with the guard that masks it off.
    pub pair: Option<Pair>,
    /// Where the counterexample was saved.
    pub saved: Option<String>,
}

/// A mutant with the guard that masks it off.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Pair {
    /// The guard.
    pub guard_off: &'static str,
    /// Whether the pair violates the property that the plan names.
    pub killed: bool,
    /// That property.
    pub property: &'static str,
    /// The steps of the shortest counterexample.
    pub steps: Option<usize>,
    /// Distinct states searched.
    pub distinct: u64,
    /// Seconds taken.
    pub seconds: f64,
}

impl From<Expected> for Status {
    fn from(expected: Expected) -> Self {
        match expected {
            Expected::Killed(_) => Self::Killed,
            Expected::Equivalent(..) => Self::Equivalent,
            Expected::KnownLimit(..) => Self::Expected,
            Expected::Pending(_) => Self::Pending,
        }
    }
}

/// A mutant, and where it is checked.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Subject {
    id: &'static str,
    bug: &'static str,
    #[serde(rename = "says")]
    description: &'static str,
    scenario: &'static str,
    rules: &'static str,
    judged: &'static str,
}

impl Subject {
    pub(crate) fn of(mutant: &Mutant, plan: &MutantPlan) -> Self {
        Self {
            id: mutant.id,
            bug: mutant.bug,
            description: mutant.description,
            scenario: plan.scenario,
            rules: plan.rules.name(),
            judged: if plan.fair { "fair cycles" } else { "states" },
        }
    }

    /// The first columns of a line of text.
    pub(crate) fn columns(&self) -> String {
        format!(
            "{:<7} {:<4} {:<8} {:<18} {:<11}",
            self.id, self.bug, self.rules, self.scenario, self.judged
        )
    }
}

/// Runs the searches of a plan and compares their results with the expected one.
pub(crate) fn check(
    (mutant, plan): (&'static Mutant, &MutantPlan),
    limits: &Limits,
    save: Option<&Path>,
    progress: bool,
) -> Result<Row, Failure> {
    let target = plan.target(mutant)?;
    let search_until = |target: &Target, wanted: Option<Id>| {
        let options = run::options(&target.title(), limits, 1, progress);
        violations(target, wanted, options)
    };
    let mut row = Row {
        subject: Subject::of(mutant, plan),
        kind: match plan.expected.property().map(|id| id.row().kind) {
            Some(Kind::Safety) => "safety",
            Some(Kind::Liveness) | None => "liveness",
        },
        status: plan.expected.into(),
        is_inconclusive: false,
        property: None,
        steps: None,
        loop_start: None,
        distinct: 0,
        seconds: 0.0,
        reason: match plan.expected {
            Expected::Killed(_) => None,
            Expected::Equivalent(_, guard) => Some(format!("masked by {guard}")),
            Expected::KnownLimit(_, why) | Expected::Pending(why) => Some(why.to_owned()),
        },
        pair: None,
        saved: None,
    };
    let (survived, found) = match plan.expected {
        Expected::Pending(_) => return Ok(row),
        Expected::Killed(id) | Expected::KnownLimit(id, _) => {
            let found = search_until(&target, Some(id))?;
            if let Some(trace) = found.trace(id) {
                row.property = Some(id.name());
                (row.steps, row.loop_start) = (Some(trace.lines.len()), trace.loop_start());
                row.saved = trace.save(save)?;
            }
            if row.status == Status::Killed && target.known_violations().contains(&id) {
                let name = property_names([id.name()]);
                let vacuous = format!("{name} is violated without the mutant too");
                (Some(vacuous), found)
            } else {
                (not_violated(&target, &found, id), found)
            }
        }
        Expected::Equivalent(id, guard) => {
            let found = search_until(&target, None)?;
            let mut unguarded = target.clone();
            unguarded.disabled_guard = Some(guard);
            let paired = search_until(&unguarded, Some(id))?;
            let steps = paired.trace(id).map(|trace| trace.lines.len());
            row.pair = Some(Pair {
                guard_off: guard,
                killed: steps.is_some(),
                property: id.name(),
                steps,
                distinct: paired.stats.distinct,
                seconds: paired.stats.seconds,
            });
            let unmasked =
                not_violated(&target, &paired, id).map(|it| format!("with {guard} off too, {it}"));
            (not_equivalent(&target, &found).or(unmasked), found)
        }
    };
    (row.distinct, row.seconds) = (found.stats.distinct, found.stats.seconds);
    if survived.is_some() {
        row.is_inconclusive = found.stats.incomplete.is_some();
        (row.status, row.reason) = (Status::Survived, survived);
    }
    Ok(row)
}

/// What a search found instead of a violation of `id`.
fn not_violated(target: &Target, found: &Searched, id: Id) -> Option<String> {
    if found.trace(id).is_some() {
        return None;
    }
    let name = property_names([id.name()]);
    let instead = not_equivalent(target, found).unwrap_or("no other new violation".to_owned());
    Some(format!("no violation of {name}; {instead}"))
}

/// Why a search does not show that the mutant is harmless.
fn not_equivalent(target: &Target, found: &Searched) -> Option<String> {
    let (known, mut new) = (target.known_violations(), found.violated());
    new.retain(|id| !known.contains(id));
    if new.is_empty() {
        let limit = found.stats.incomplete.as_ref()?;
        return Some(format!("inconclusive ({limit})"));
    }
    let names = property_names(new.into_iter().map(Id::name));
    Some(format!("it violates {names}"))
}
