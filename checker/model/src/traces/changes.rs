//! Finds the mutant and the rule changes that a counterexample needs, among all that its target has.

use super::run::Run;
use crate::defects::CATALOGUE;
use crate::model::{AnyModel, Mutant, Target};
use fencepost_runs::protocol;
use fencepost_search::Options;
use fencepost_spec::properties::Id;
use fencepost_spec::rules::Setting;
use itertools::Itertools;

/// Keeps a replay quick.
const MAX_STATES: u64 = 100_000;

pub(super) struct NeededChanges {
    pub mutant: Option<&'static Mutant>,
    /// The mutant's ID and the rules.
    pub text: String,
    /// The target without them.
    pub without: Target,
    /// The changes that play no part in the violation.
    pub others: Option<String>,
    /// The rule changes that would do the same harm in their place.
    pub also_harmful: Vec<String>,
    /// Rules that the steps need too, but that only remove a known cause. A search adds them to look behind that cause.
    pub repairs: Option<String>,
}

impl NeededChanges {
    /// The run must not violate the property under the unchanged rules.
    pub(super) fn of(run: &Run, property: Id) -> Self {
        let target = &run.trace.target;
        let suffices = |mutant, settings: &[Setting]| {
            let reduced = target.with_changes(mutant, settings);
            reduced.modification().is_some() && run.counterpart(&reduced, property).is_some()
        };
        let (mut mutant, mut needed) = (target.mutant, target.settings().to_vec());
        // Without its repair, a known cause could stand in for a change that does the same harm, so the repairs go last.
        let mut candidates = Vec::from_iter(needed.iter().rev().cloned());
        candidates.sort_by_key(|setting| is_repair(target, setting));
        for candidate in candidates {
            let mut others = needed.clone();
            others.retain(|setting| *setting != candidate);
            if suffices(mutant, &others) {
                needed = others;
            }
        }
        if mutant.is_some() && suffices(None, &needed) {
            mutant = None;
        }
        let (mut repairs, mut blamed): (Vec<_>, Vec<_>) =
            needed.into_iter().partition(|it| is_repair(target, it));
        if mutant.is_none() && blamed.is_empty() {
            blamed = std::mem::take(&mut repairs);
        }
        let mut others = target.settings().to_vec();
        others.retain(|setting| !blamed.contains(setting));
        let other_mutant = if mutant.is_some() {
            None
        } else {
            target.mutant
        };
        let mut harmless = others.clone();
        harmless.retain(|setting| !is_repair(target, setting));
        let is_harmful =
            |it: &mut Setting| suffices(None, &[&repairs[..], std::slice::from_ref(it)].concat());
        let also_harmful =
            Vec::from_iter(harmless.extract_if(.., is_harmful).map(|it| it.to_string()));
        let text = target.with_changes(mutant, &blamed).modification();
        Self {
            mutant,
            text: text.unwrap_or_default(),
            also_harmful,
            without: target.with_changes(other_mutant, &others),
            others: target.with_changes(other_mutant, &harmless).modification(),
            repairs: (!repairs.is_empty()).then(|| repairs.iter().join(" ")),
        }
    }
}

/// Whether the unchanged rules violate the property when they get only the faults that this run has. If they do not, a known cause
/// that the run seems to need cannot explain it. `None` if a small search does not decide that.
pub(super) fn is_violated_without_changes(run: &Run, property: Id) -> Option<bool> {
    let unchanged = run.trace.target.with_changes(None, &[]);
    let target = unchanged.with_faults(run.faults()?);
    let AnyModel::Protocol(system) = target.model() else {
        return None;
    };
    let options = Options {
        threads: 1,
        max_states: Some(MAX_STATES),
        ..Options::default()
    };
    let (is_violated, incomplete) = if target.fair {
        let outcome = protocol::cycles(&system, &options);
        let mut lassos = outcome.violations.iter();
        (
            lassos.any(|it| it.property == property.name()),
            outcome.incomplete,
        )
    } else {
        let outcome = protocol::search(&system, &options);
        let mut hits = outcome.violations.iter();
        (
            hits.any(|it| it.name == property.name()),
            outcome.incomplete,
        )
    };
    if !is_violated && incomplete.is_some() {
        return None;
    }
    Some(is_violated)
}

/// Whether the setting repairs a known defect, or removes the scenario's known cause.
fn is_repair(target: &Target, setting: &Setting) -> bool {
    let line = format!("rule: {setting}");
    let remedy = target.remedy();
    let of_defects = CATALOGUE.iter().filter_map(|it| it.signs.repairs.first());
    let mut repairs = remedy.iter().map(String::as_str).chain(of_defects.copied());
    repairs.any(|lines| lines.split(';').any(|it| it == line))
}
