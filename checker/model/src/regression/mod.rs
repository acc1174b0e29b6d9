//! Finds the violations that a mutant or rule change causes, behind the known violations of the same property.
//!
//! A violation is a regression if it needs only faults under which the property held before the change. One that needs all the
//! faults of a known violation is distinguished by the known cause: it is new if it survives the removal of that cause.

use crate::defects::Defect;
use crate::exit::Failure;
use crate::model::{Catalogued, Target};
use crate::output::names_among;
use crate::search::{Counterexample, Searched, search, search_without_known_causes};
use crate::traces::{Blame, Cause, known_defect};
use fencepost_search::Options;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::Invariant;
use fencepost_spec::system::{Budgets, System};
use fencepost_spec_models::scenarios::Edit;
use std::collections::BTreeSet;

/// The properties that a search found violated, and that are violated without the change too.
#[derive(Default)]
pub struct Comparison {
    /// Those that are also violated in a new way.
    pub regressions: Vec<Id>,
    /// The others, whose known violation may hide a new one.
    pub masked: Vec<Id>,
    /// The known defects whose counterexample of a property has made way for that of a regression.
    pub displaced: Vec<(&'static Defect, Id)>,
    /// The violations that a `breaks` line declares, and so have no cause to compare with.
    declared: Vec<Id>,
    /// The scenario's invariants, for their names.
    invariants: Vec<Invariant>,
}

/// The two targets that are compared, and the limits of each further search.
#[derive(Clone, Copy)]
struct Change<'a> {
    target: &'a Target,
    baseline: &'a Target,
    options: &'a Options,
}

/// The rules to which a scenario's known violations apply: its own if it declares them, and otherwise Kafka's.
pub fn baseline(written: &Target) -> Target {
    match written.entry() {
        Some((entry, rules)) if !entry.has_line("breaks") => Target {
            fair: written.fair,
            ..(entry.without_settings(), rules).into()
        },
        _ => written.clone(),
    }
}

impl Comparison {
    /// Compares a search of `target` with its [`baseline`], and replaces the counterexample of each regression by one that shows it.
    /// Without `options`, it searches nothing, and only replays the counterexamples without the known cause.
    pub fn of(
        target: &Target,
        baseline: &Target,
        searched: &mut Searched,
        options: Option<&Options>,
    ) -> Result<Self, Failure> {
        let mut comparison = Self {
            invariants: target.invariants().to_vec(),
            ..Self::default()
        };
        let is_changed = target.title() != baseline.title();
        if is_changed {
            let known = target.known_violations();
            let found = searched.counterexamples.iter();
            let may_hide = found.filter(|it| known.contains(&it.property) || !is_due_to_change(it));
            comparison.masked = may_hide.map(|it| it.property).collect();
        }
        let Some(options) = options else {
            comparison.by_replay(target, searched);
            return Ok(comparison);
        };
        let change = Change {
            target,
            baseline,
            options,
        };
        comparison.by_faults(change, searched)?;
        comparison.by_cause(change, searched)?;
        if is_changed {
            comparison.by_defect(change, searched)?;
        }
        Ok(comparison)
    }

    /// Searches with each minimal set of faults that violates a masked property, with and without the change.
    fn by_faults(&mut self, change: Change, searched: &mut Searched) -> Result<(), Failure> {
        let (target, options) = (change.target, change.options);
        let Some(entry) = target.scenario.entry() else {
            return Ok(());
        };
        if target.fair || self.masked.is_empty() {
            return Ok(());
        }
        let wanted = self.masked.iter().copied().map(Id::bit).sum();
        let world = System::build(entry, target);
        let (minimal, stopped) = fencepost_runs::minimal_faults(&world, wanted, options)?;
        let mut stopped = stopped.map(|reason| reason.to_string());
        for (id, faults) in minimal {
            if !self.regressions.contains(&id)
                && let Some(found) = regression(change, id, faults, &mut stopped)?
            {
                self.show(target, found, searched);
            }
        }
        if let Some(reason) = stopped {
            searched.stats.incomplete = Some(format!("in the search with fewer faults, {reason}"));
        }
        Ok(())
    }

    /// Searches again without the cause of the known violations. Whatever is still violated has another one.
    fn by_cause(&mut self, change: Change, searched: &mut Searched) -> Result<(), Failure> {
        let (target, options) = (change.target, change.options);
        let mut known = target.known_violations();
        known.retain(|id| searched.trace(*id).is_some() && !self.regressions.contains(id));
        if known.is_empty() {
            return Ok(());
        }
        let Some(mut remedied) = search_remedied(target, options)? else {
            known.retain(|id| target.has_line("breaks") && !self.masked.contains(id));
            self.declared = known;
            return Ok(());
        };
        if let Some(reason) = remedied.stats.incomplete {
            searched.stats.incomplete =
                Some(format!("in the search without the known cause, {reason}"));
        }
        remedied
            .counterexamples
            .retain(|found| known.contains(&found.property));
        // Only the faults that a user has added can give the unchanged rules another cause.
        let without_change = if !target.has_line("like") || remedied.counterexamples.is_empty() {
            Vec::new()
        } else if target.title() == change.baseline.title() {
            known
        } else {
            search_remedied(change.baseline, options)?.map_or(Vec::new(), |it| it.violated())
        };
        for found in remedied.counterexamples {
            let id = found.property;
            // The remedy has a defect of its own under these faults, so the search decides nothing.
            if without_change.contains(&id) && found.trace.counterpart(target, id).is_none() {
                self.masked.retain(|masked| *masked != id);
                self.masked.push(id);
                continue;
            }
            self.show(target, found, searched);
        }
        Ok(())
    }

    /// Repairs the known defects that the scenario does not declare, until a counterexample is due to the change or none remains.
    fn by_defect(&mut self, change: Change, searched: &mut Searched) -> Result<(), Failure> {
        let known = change.target.known_violations();
        let is_unexpected = |id| !known.contains(&id) || self.regressions.contains(&id);
        let found = searched.counterexamples.iter();
        let hiding = found.filter(|it| is_unexpected(it.property) && !is_due_to_change(it));
        let mut open = BTreeSet::from_iter(hiding.clone().map(|it| it.property));
        let mut defects = Vec::from_iter(hiding.filter_map(suspected_defect));
        let [mut changed, mut unchanged] = [change.target, change.baseline].map(Target::clone);
        let mut repairs = BTreeSet::new();
        while !open.is_empty() {
            let repaired = repairs.len();
            for repair in defects.iter().filter_map(|it| it.signs.repairs.first()) {
                if repairs.insert(repair) {
                    changed = changed.with_lines(repair);
                    unchanged = unchanged.with_lines(repair);
                }
            }
            if repairs.len() == repaired {
                break;
            }
            let behind = search(&changed, None, change.options)?;
            for found in behind.counterexamples {
                let id = found.property;
                if !open.contains(&id) {
                    continue;
                }
                // A repair may have a defect of its own under these faults.
                if is_due_to_change(&found) && found.trace.counterpart(&unchanged, id).is_none() {
                    open.remove(&id);
                    self.show(change.target, found, searched);
                } else {
                    defects.extend(suspected_defect(&found));
                }
            }
        }
        Ok(())
    }

    /// For a search that is not exhaustive: a counterexample has another cause if it is still one without the known cause.
    fn by_replay(&mut self, target: &Target, searched: &Searched) {
        let known = target.known_violations();
        for found in &searched.counterexamples {
            if known.contains(&found.property)
                && let Some(remedied) = found.trace.target.remedied()
                && found.trace.counterpart(&remedied, found.property).is_some()
            {
                self.add_regression(found.property);
            }
        }
    }

    /// Replaces a property's counterexample by one from a variant of the target. Where the target has the same steps, it becomes
    /// the target's own trace, so that it names no rule and lacks no fault of the user's.
    fn show(&mut self, target: &Target, mut found: Counterexample, searched: &mut Searched) {
        let id = found.property;
        if let Some(trace) = found.trace.counterpart(target, id) {
            found.trace = trace;
        }
        let mut shown = searched.counterexamples.iter_mut();
        let shown = shown.find(|it| it.property == id).expect("it is violated");
        let defect = known_defect(&shown.trace, id);
        self.displaced.extend(defect.map(|defect| (defect, id)));
        *shown = found;
        self.add_regression(id);
    }

    fn add_regression(&mut self, id: Id) {
        self.masked.retain(|masked| *masked != id);
        if !self.regressions.contains(&id) {
            self.regressions.push(id);
        }
    }

    /// What the result does not cover, as a sentence without its full stop.
    pub fn warning(&self) -> Option<String> {
        let names = |ids: &[Id]| names_among(&self.invariants, ids.iter().map(|id| id.name()));
        match (&self.masked[..], &self.declared[..]) {
            ([], []) => None,
            ([], declared) => Some(format!(
                "the `breaks` line accepts any violation of {}; a scenario with `like:` accepts only those of the known cause",
                names(declared)
            )),
            (masked, _) => Some(format!(
                "the known violation of {} can hide a new one; also check a scenario without it",
                names(masked)
            )),
        }
    }
}

fn is_due_to_change(found: &Counterexample) -> bool {
    let cause = Cause::of(&found.trace, found.property);
    cause.is_some_and(|cause| matches!(cause.blame, Blame::Change(_)))
}

/// The known defect that a counterexample needs.
fn suspected_defect(found: &Counterexample) -> Option<&'static Defect> {
    let cause = Cause::of(&found.trace, found.property)?;
    match cause.blame {
        Blame::Unchanged => cause.defect,
        Blame::Either(_, defect) => defect,
        Blame::Change(_) => None,
    }
}

/// `None` if the scenario states no cause.
fn search_remedied(target: &Target, options: &Options) -> Result<Option<Searched>, Failure> {
    if target.entry().is_none() {
        return search_without_known_causes(target, options).map(Some);
    }
    let remedied = target.remedied();
    remedied.map(|it| search(&it, None, options)).transpose()
}

/// A counterexample within these fault budgets, if the baseline has none. Sets `stopped` if a limit prevents a decision.
fn regression(
    change: Change,
    id: Id,
    faults: Budgets,
    stopped: &mut Option<String>,
) -> Result<Option<Counterexample>, Failure> {
    let options = Options {
        stop_when: id.bit().into(),
        ..change.options.clone()
    };
    let before = search(&change.baseline.with_faults(faults), None, &options)?;
    if before.trace(id).is_some() {
        return Ok(None);
    }
    if before.stats.incomplete.is_some() {
        *stopped = before.stats.incomplete;
        return Ok(None);
    }
    let after = search(&change.target.with_faults(faults), None, &options)?;
    if after.trace(id).is_none() {
        *stopped = after.stats.incomplete.clone().or(stopped.take());
    }
    Ok(after.into_counterexample(id))
}

#[cfg(test)]
mod tests;
