//! The guards: which mutants disable each one, and the searches which show that disabling it causes no violation of some kind.

use crate::args::Limits;
use crate::exit::Failure;
use crate::model::{self, Target};
use crate::output::kind_name;
use crate::run;
use crate::search::search;
use fencepost_spec::properties::{Id, Kind};
use fencepost_spec_models::mutants::{Cannot, Guard, Side};
use serde::Serialize;

/// A guard in the report.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct GuardRow {
    /// Its rule.
    pub rule: &'static str,
    /// The mutant that violates a safety property.
    pub safety: Option<&'static str>,
    /// The mutant that violates a liveness property.
    pub liveness: Option<&'static str>,
    /// For each kind without such a mutant: the reason, and the search that confirms it.
    pub cannot: Vec<Shown>,
}

/// A search which shows that disabling a guard causes no safety violation, or no liveness violation.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Shown {
    /// `safety` or `liveness`.
    pub kind: &'static str,
    /// The mutant that disables the guard.
    pub mutant: &'static str,
    /// The scenario searched.
    pub scenario: &'static str,
    /// The rule set.
    pub rules: &'static str,
    /// Why it violates no property of this kind.
    pub why: &'static str,
    /// The properties that it violates nevertheless.
    pub breaks: Vec<&'static str>,
    /// Whether the search was exhaustive.
    pub complete: bool,
    /// Distinct states searched.
    pub distinct: u64,
    /// Seconds taken.
    pub seconds: f64,
}

impl Shown {
    /// Whether the search confirms the row's claim.
    pub(crate) fn holds(&self) -> bool {
        self.complete && self.breaks.is_empty()
    }
}

impl GuardRow {
    /// Runs a search for each kind of property that no mutant of the guard violates.
    pub(crate) fn of(guard: &Guard, limits: &Limits, progress: bool) -> Result<Self, Failure> {
        let mut searches = Vec::new();
        let mut mutant = |kind, side: Side| match side {
            Side::By(id) => Ok::<_, Failure>(Some(id)),
            Side::Cannot(cannot) => {
                searches.push(show(kind, cannot, limits, progress)?);
                Ok(None)
            }
        };
        Ok(Self {
            rule: guard.rule,
            safety: mutant(Kind::Safety, guard.safety)?,
            liveness: mutant(Kind::Liveness, guard.liveness)?,
            cannot: searches,
        })
    }
}

/// Searches for a violation that the row claims is impossible.
fn show(kind: Kind, cannot: Cannot, limits: &Limits, progress: bool) -> Result<Shown, Failure> {
    let target = Target {
        mutant: Some(model::mutant(cannot.mutant)?),
        fair: kind == Kind::Liveness,
        ..Target::new(model::scenario(cannot.scenario)?, cannot.rules)
    };
    let options = run::options(&target.title(), limits, 1, progress);
    let found = search(&target, None, &options)?;
    let known = target.known_violations();
    let mut new = found.violated();
    new.retain(|id| id.row().kind == kind && !known.contains(id));
    Ok(Shown {
        kind: kind_name(kind),
        mutant: cannot.mutant,
        scenario: cannot.scenario,
        rules: cannot.rules.name(),
        why: cannot.why,
        breaks: new.into_iter().map(Id::name).collect(),
        complete: found.stats.incomplete.is_none(),
        distinct: found.stats.distinct,
        seconds: found.stats.seconds,
    })
}
