//! Separates the violations that a mutant or rule change causes from the known violations of the same property.
//!
//! A violation is a regression if it needs only faults under which the property held before the change. One that needs all the
//! faults of a known violation is told apart by the known cause: it is new if it survives the removal of that cause.

use crate::exit::Failure;
use crate::model::{Catalogued, Target};
use crate::search::{Counterexample, Searched, search, search_without_known_causes};
use crate::traces::{Cause, Execution, Trace, replay};
use fencepost_search::Options;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::Invariant;
use fencepost_spec::system::{Budgets, System};
use fencepost_spec_models::scenarios::Edit;
use fencepost_spec_models::scenarios::known_violations;

/// The properties that a search found violated, and that are known to be violated without the change too.
#[derive(Default)]
pub struct Comparison {
    /// Those that the change violates under faults that were harmless.
    pub regressions: Vec<Id>,
    /// The others, whose known violation may hide a new one.
    pub masked: Vec<Id>,
    /// The regressions that remain without the known cause.
    of_another_cause: Vec<Id>,
    /// The mutant or rule change.
    modification: Option<String>,
    /// The unexpected violations whose counterexample does not need the change.
    pub unchanged: Vec<Id>,
    /// The violations that a `breaks` line declares, and so have no cause to compare with.
    declared: Vec<Id>,
    /// The scenario's invariants, for their names.
    invariants: Vec<Invariant>,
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
        let mut comparison = Self::by_faults(target, baseline, searched, options)?;
        comparison.modification = target.modification();
        comparison.invariants = target.invariants().to_vec();
        if target.title() != baseline.title() {
            let found = searched.counterexamples.iter();
            let found = found.filter(|found| !target.known_violations().contains(&found.property));
            let unchanged = found.filter(|found| replayed_on(baseline, found).is_some());
            comparison.unchanged = unchanged.map(|found| found.property).collect();
        }
        match options {
            Some(options) => comparison.by_cause(target, baseline, searched, options)?,
            None => comparison.by_replay(target, searched),
        }
        Ok(comparison)
    }

    /// Searches again without the cause of the known violations. Whatever is still violated has another one.
    fn by_cause(
        &mut self,
        target: &Target,
        baseline: &Target,
        searched: &mut Searched,
        options: &Options,
    ) -> Result<(), Failure> {
        let mut known = target.known_violations();
        known.retain(|id| searched.trace(*id).is_some() && !self.regressions.contains(id));
        if known.is_empty() {
            return Ok(());
        }
        let Some(mut remedied) = search_remedied(target, options)? else {
            let is_declared = target
                .entry()
                .is_some_and(|(entry, _)| entry.has_line("breaks"));
            known.retain(|id| is_declared && !self.masked.contains(id));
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
        let is_edited = target
            .entry()
            .is_some_and(|(entry, _)| entry.has_line("like"));
        let is_changed = target.title() != baseline.title();
        let without_change = match (
            is_edited && !remedied.counterexamples.is_empty(),
            is_changed,
        ) {
            (false, _) => Vec::new(),
            (true, false) => known,
            (true, true) => {
                search_remedied(baseline, options)?.map_or(Vec::new(), |it| it.violated())
            }
        };
        for mut found in remedied.counterexamples {
            let id = found.property;
            match replayed_on(target, &found) {
                Some(trace) => found.trace = trace,
                // The remedy has a defect of its own under these faults, so the search decides nothing.
                None if without_change.contains(&id) => {
                    self.masked.retain(|masked| *masked != id);
                    self.masked.push(id);
                    continue;
                }
                None => {}
            }
            if is_changed && replayed_on(baseline, &found).is_some() {
                self.unchanged.push(id);
            }
            let mut shown = searched.counterexamples.iter_mut();
            *shown
                .find(|shown| shown.property == id)
                .expect("it is known") = found;
            self.add_of_another_cause(id);
        }
        Ok(())
    }

    /// For a search that is not exhaustive: a counterexample has another cause if it is still one without the known cause.
    fn by_replay(&mut self, target: &Target, searched: &mut Searched) {
        let known = target.known_violations();
        for found in &mut searched.counterexamples {
            if known.contains(&found.property)
                && let Some(trace) =
                    remedied(&found.trace.target).and_then(|target| replayed_on(&target, found))
            {
                found.trace = trace;
                self.add_of_another_cause(found.property);
            }
        }
    }

    fn add_of_another_cause(&mut self, id: Id) {
        self.masked.retain(|masked| *masked != id);
        self.regressions.push(id);
        self.of_another_cause.push(id);
    }

    fn by_faults(
        target: &Target,
        baseline: &Target,
        searched: &mut Searched,
        options: Option<&Options>,
    ) -> Result<Self, Failure> {
        if target.title() == baseline.title() {
            return Ok(Self::default());
        }
        let mut masked = searched.violated();
        masked.retain(|id| target.known_violations().contains(id));
        let mut regressions = Vec::new();
        if let Some((entry, options)) = target.scenario.entry().zip(options)
            && !target.fair
            && !masked.is_empty()
        {
            let wanted = masked.iter().copied().map(Id::bit).sum();
            let world = System::build(entry, target);
            let (minimal, stopped) = fencepost_runs::minimal_faults(&world, wanted, options)?;
            let mut stopped = stopped.map(|reason| reason.to_string());
            for (id, faults) in minimal {
                if !regressions.contains(&id)
                    && let Some(found) =
                        regression(target, baseline, (id, faults), options, &mut stopped)?
                {
                    let mut known = searched.counterexamples.iter_mut();
                    *known.find(|it| it.property == id).expect("it is masked") = found;
                    regressions.push(id);
                }
            }
            if let Some(reason) = stopped {
                searched.stats.incomplete =
                    Some(format!("in the search with fewer faults, {reason}"));
            }
        }
        masked.retain(|id| !regressions.contains(id));
        Ok(Self {
            regressions,
            masked,
            ..Self::default()
        })
    }

    /// The cause of a counterexample, as far as the comparison establishes it.
    pub fn cause(&self, found: &Counterexample, run: &Execution) -> Option<Cause> {
        let (target, id) = (&found.trace.target, found.property);
        if run.defect(id).is_some() {
            return Cause::of(target, id, run);
        }
        if self.of_another_cause.contains(&id) {
            let text = "not the scenario's known one, which this trace does not need";
            let change = self
                .modification
                .iter()
                .filter(|_| !self.unchanged.contains(&id))
                .map(|change| format!(". The change is {change}"));
            return Some(Cause::new(
                &format!("{text}{}", String::from_iter(change)),
                &[],
            ));
        }
        if self.unchanged.contains(&id) {
            let text = format!(
                "not {}; the same steps violate it without that",
                self.modification.as_ref()?
            );
            return Some(Cause::new(&text, &[]));
        }
        if self.regressions.contains(&id) {
            return Cause::of_modification(target);
        }
        if !self.masked.contains(&id) || !run.diverges() {
            return Cause::of(target, id, run);
        }
        let change = target.modification()?;
        let mut cause = Cause::known(target, id)
            .unwrap_or_else(|| Cause::new("The scenario's known violation", &[]));
        cause.text = format!("Either {change}, or this known one: {}", cause.text);
        Some(cause)
    }

    /// What the result does not cover, as a sentence without its full stop.
    pub fn warning(&self) -> Option<String> {
        let names = |ids: &[Id]| {
            crate::output::names_among(&self.invariants, ids.iter().map(|id| id.name()))
        };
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

/// The counterexample as a trace of another target, if it is one there too.
fn replayed_on(target: &Target, found: &Counterexample) -> Option<Trace> {
    let fair = found.trace.target.fair;
    let trace = Trace {
        target: Target {
            fair,
            ..target.clone()
        },
        ..found.trace.clone()
    };
    replay(&trace).ok()?.as_expected.then_some(trace)
}

/// `None` if the scenario states no cause.
fn search_remedied(target: &Target, options: &Options) -> Result<Option<Searched>, Failure> {
    match target.entry() {
        None => search_without_known_causes(target, options).map(Some),
        Some(_) => (remedied(target).map(|remedied| search(&remedied, None, options))).transpose(),
    }
}

/// A target of the protocol model without the causes of its known violations. A user who declares violations states no cause.
fn remedied(target: &Target) -> Option<Target> {
    let (entry, rules) = target
        .entry()
        .filter(|(entry, _)| !entry.has_line("breaks"))?;
    Some(target.with_lines(&known_violations::remedy(entry, rules)?))
}

/// A counterexample within these fault budgets, if the baseline has none. Sets `stopped` if a limit prevents a decision.
fn regression(
    target: &Target,
    baseline: &Target,
    (id, faults): (Id, Budgets),
    options: &Options,
    stopped: &mut Option<String>,
) -> Result<Option<Counterexample>, Failure> {
    let options = Options {
        stop_when: id.bit().into(),
        ..options.clone()
    };
    let before = search(&baseline.with_faults(faults), None, &options)?;
    if before.trace(id).is_some() {
        return Ok(None);
    }
    if before.stats.incomplete.is_some() {
        *stopped = before.stats.incomplete;
        return Ok(None);
    }
    let after = search(&target.with_faults(faults), None, &options)?;
    if after.trace(id).is_none() {
        *stopped = after.stats.incomplete.or(stopped.take());
    }
    let mut found = after.counterexamples.into_iter();
    Ok(found.find(|it| it.property == id))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::address;

    fn compare(scenario: &str, rules: &str) -> (Comparison, Searched) {
        compare_mutant(scenario, rules, "none")
    }

    fn compare_mutant(scenario: &str, rules: &str, mutant: &str) -> (Comparison, Searched) {
        let target = address::target(scenario, rules, mutant).expect("a target");
        let options = Options::default();
        let mut searched = search(&target, None, &options).expect("a search");
        let comparison = Comparison::of(&target, &baseline(&target), &mut searched, Some(&options));
        (comparison.expect("a comparison"), searched)
    }

    const NO_COMMIT: &str = "rule: end_txn.cell=tv2:ongoing:commit:current:INVALID_TXN_STATE";

    #[test]
    fn a_known_violation_does_not_hide_one_that_needs_fewer_faults() {
        for faults in ["", "faults: election 0, given-up-produce 0"] {
            let scenario = format!("like: stale-coordinator;{NO_COMMIT};{faults}");
            let (comparison, searched) = compare(&scenario, "tv2");
            assert_eq!(comparison.regressions, [Id::S7], "{scenario}");
            assert_eq!(comparison.warning(), None);
            let actions = searched.trace(Id::S7).expect("a trace").actions();
            assert!(!actions.concat().contains("elect"), "{actions:?}");
        }
    }

    /// Stale routing needs the same faults as the known violation, so only the cause tells them apart.
    #[test]
    fn a_known_violation_does_not_hide_one_with_another_cause() {
        let (comparison, searched) = compare("like: bump-retry;routing: stale", "tv2");
        assert_eq!(comparison.regressions, [Id::S7]);
        let mut found = searched.counterexamples.iter();
        let found = found.find(|it| it.property == Id::S7).expect("a trace");
        assert!(found.trace.target.changed_rules().is_empty());
        assert!(remedied(&found.trace.target).is_some_and(|it| replayed_on(&it, found).is_some()));
        assert_eq!(compare("bump-retry", "tv2").0.regressions, []);
    }

    #[test]
    fn every_model_and_fault_pair_recognizes_its_known_violations_by_cause() {
        for (scenario, rules, mutant, id) in [
            ("power-cut-retry", "tv1", "J06", Id::S7),
            ("cluster-expired-batch", "tv1", "R13", Id::S7),
            ("replicas-unclean", "tv2", "I04", Id::S2),
            ("replicas-compaction", "tv2", "I06", Id::S2),
            ("consumer-two-revocations", "tv2", "G02", Id::S6),
            ("group-deleted-topic-by-name", "tv2", "O01", Id::S6),
        ] {
            assert_eq!(
                compare_mutant(scenario, rules, "none").0.regressions,
                [],
                "{scenario}"
            );
            assert!(
                compare_mutant(scenario, rules, mutant)
                    .0
                    .of_another_cause
                    .contains(&id),
                "{scenario}"
            );
        }
        let pair = "like: alone.given-up-produce.election";
        assert_eq!(compare(pair, "tv2").0.regressions, []);
        assert_eq!(
            compare(&format!("{pair};routing: stale"), "tv2")
                .0
                .of_another_cause,
            [Id::S7]
        );
    }

    #[test]
    fn without_a_further_search_a_counterexample_is_replayed_without_the_known_cause() {
        let regressions = |scenario: &str| {
            let target = address::target(scenario, "tv2", "none").expect("a target");
            let mut searched = search(&target, None, &Options::default()).expect("a search");
            let comparison = Comparison::of(&target, &baseline(&target), &mut searched, None);
            comparison.expect("a comparison").regressions
        };
        assert_eq!(regressions("bump-retry"), []);
        assert_eq!(regressions("like: bump-retry;routing: stale"), [Id::S7]);
    }

    #[test]
    fn a_defect_of_the_remedy_is_not_reported_under_other_rules() {
        let edited =
            "like: uncommitted-load;P: send p0;partitions: 1;faults: timer 0, late-callback 1";
        for rule in ["", ";rule: produce.window=4"] {
            let (comparison, _) = compare(&format!("{edited}{rule}"), "tv2");
            assert!(comparison.regressions.is_empty() && comparison.masked.contains(&Id::L1));
        }
    }

    #[test]
    fn a_change_is_not_blamed_for_another_cause_that_the_user_has_added() {
        let (comparison, _) = compare(
            "like: leaderless;faults: operator-marker 1;rule: produce.window=4",
            "tv2",
        );
        assert_eq!(
            (
                comparison.of_another_cause,
                comparison.unchanged.contains(&Id::S1)
            ),
            (vec![Id::S1], true)
        );
    }

    #[test]
    fn a_change_is_blamed_for_a_trace_that_needs_it_beside_another_cause() {
        let edited =
            "like: late-callback;faults: unexpected-error 1;rule: log.failure_clears_pending=off";
        let (comparison, _) = compare(edited, "tv2");
        assert!(
            comparison.regressions.contains(&Id::L2) && !comparison.unchanged.contains(&Id::L2)
        );
    }

    #[test]
    fn a_renamed_scenario_keeps_its_known_cause() {
        let (comparison, _) = compare(
            "like: leaderless;scenario: mine;faults: operator-marker 1",
            "tv2",
        );
        assert_eq!(comparison.of_another_cause, [Id::S1]);
    }

    #[test]
    fn an_inherited_violation_that_only_the_change_brings_about_is_new() {
        let edited = "like: late-callback;faults: election 2, id-expiry 0;answers: at once";
        let (comparison, _) = compare(
            &format!("{edited};rule: later.load_waits_for_high_watermark=on"),
            "tv2",
        );
        assert_eq!(
            (comparison.regressions.len(), comparison.masked),
            (2, vec![Id::L2])
        );
    }

    #[test]
    fn a_change_is_not_blamed_for_a_violation_that_does_not_need_it() {
        let unchanged = |rule| {
            compare(
                &format!("P: send p0;faults: leaderless-partition;{rule}"),
                "tv2",
            )
            .0
            .unchanged
        };
        assert_eq!(unchanged("rule: produce.window=4"), [Id::S1, Id::L1]);
        assert!(!unchanged(NO_COMMIT).contains(&Id::S7));
    }

    #[test]
    fn a_harmless_change_gets_only_a_warning() {
        let (comparison, _) = compare("like: stale-coordinator;rule: log.log_last_epoch=on", "tv2");
        assert_eq!(comparison.regressions, []);
        assert_eq!(comparison.masked, [Id::S7]);
    }

    #[test]
    fn a_violation_that_a_scenario_declares_for_its_own_rules_is_known() {
        let (comparison, searched) =
            compare(&format!("P: send p0;{NO_COMMIT};breaks: tv2 S7"), "tv2");
        assert!(searched.trace(Id::S7).is_some());
        assert!(comparison.regressions.is_empty() && comparison.masked.is_empty());
        assert!(
            comparison
                .warning()
                .is_some_and(|warning| warning.contains("any violation of accurate responses (S7)"))
        );
    }
}
