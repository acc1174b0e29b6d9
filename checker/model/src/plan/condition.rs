//! The searches that decide whether a condition can hold.
//!
//! Each operand of the outermost `or` is planned alone, so that adding an alternative never hides a match.

use super::{has_cycle_search, is_small, may_retry_for_ever};
use crate::exit::Failure;
use crate::model::{Catalogued, Kind, Model, Target};
use fencepost_spec::condition::Condition;
use fencepost_spec::scenario::Entry;
use fencepost_spec::system::System;
use fencepost_spec_models::query::{QueryModel, obstacle};
use itertools::Itertools;

/// The default state limit of a search without the scenario's reductions, where nobody has asked for that scenario.
const UNNAMED_LIMIT: u64 = 20_000;
/// The same for the search that confirms a "never" in a named scenario.
const CONFIRMATION_LIMIT: u64 = 2_000_000;

/// The searches for a condition, and what they leave out.
pub struct Plan {
    pub(crate) condition: Condition,
    /// The targets as the user wrote them.
    pub(crate) written: Vec<Target>,
    pub(crate) searches: Vec<Search>,
    /// The least reduced target of each alternative and run, on whose assumptions a "never" rests.
    pub(crate) assumed: Vec<Target>,
    /// The targets that lack something that the condition names.
    pub(crate) not_searched: Vec<Target>,
    /// Where a match may exist although no search can find it, each with the reason.
    pub(crate) skipped: Vec<String>,
    pub(crate) scope: Scope,
}

/// Who selected the targets.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    Named,
    /// The default profile. Its models are searched one after the other, until one has a match.
    Default,
}

#[derive(Clone)]
pub(crate) struct Search {
    pub written: Target,
    /// The same, without the reductions that are unsound for the condition.
    pub target: Target,
    /// Some alternatives of the plan's condition.
    pub condition: Condition,
    pub stage: Stage,
    /// The state limit, unless the user sets one.
    pub limit: Option<u64>,
}

/// A stage runs only if the earlier ones have found nothing.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    /// All states, terminal ones included.
    States,
    /// Fair cycles, for a condition about the end of a run.
    Cycles,
    /// The states again, with the responses in flight that `answers: at once` omits.
    Confirmation,
}

impl Plan {
    /// # Errors
    /// [`Failure::Usage`] if no alternative of the condition applies to any target.
    pub fn new(condition: &Condition, targets: &[Target], scope: Scope) -> Result<Self, Failure> {
        let mut plan = Self::empty(condition, targets, scope);
        let alternatives = condition.alternatives();
        let mut nowhere = Vec::from_iter(&alternatives);
        nowhere.retain(|alternative| !targets.iter().any(|it| applies(alternative, it)));
        if nowhere.len() == alternatives.len() {
            return Err(inapplicable(nowhere[0], targets));
        }
        // The others may still match, but their absence must not pass for "never".
        let reasons = nowhere.iter().map(|it| inapplicable(it, targets));
        plan.skipped.extend(reasons.map(|it| it.to_string()));
        for target in targets {
            let (applicable, others): (Vec<_>, Vec<_>) =
                alternatives.iter().partition(|it| applies(it, target));
            applicable.iter().for_each(|it| plan.add(it, target));
            plan.not_searched
                .extend(applicable.is_empty().then(|| target.clone()));
            // The protocol model rejects only the name of an actor that it lacks. The others cannot observe all that they do.
            if scope == Scope::Named && target.entry().is_none() {
                for other in others {
                    plan.skip(target, &format!("its model cannot evaluate `{other}`"));
                }
            }
        }
        Ok(plan)
    }

    /// Only the states of the targets, with their reductions: for a caller that needs a finite trace of exactly these scenarios.
    pub(crate) fn of_states(condition: &Condition, targets: &[Target]) -> Self {
        let mut plan = Self::empty(condition, targets, Scope::Named);
        for target in targets.iter().filter(|it| applies(condition, it)) {
            plan.push(condition, target, target, Stage::States);
            plan.assumed.push(target.clone());
            if condition.names_liveness_property() && may_retry_for_ever(target) {
                plan.skip(target, "endless retries were not searched");
            }
        }
        plan
    }

    fn empty(condition: &Condition, targets: &[Target], scope: Scope) -> Self {
        Self {
            condition: condition.clone(),
            written: targets.to_vec(),
            searches: Vec::new(),
            assumed: Vec::new(),
            not_searched: Vec::new(),
            skipped: Vec::new(),
            scope,
        }
    }

    /// The searches in groups, each of which runs only if the earlier ones have found nothing.
    pub(crate) fn stages(&self) -> Vec<Vec<&Search>> {
        let rank = |search: &Search| match self.scope {
            Scope::Named => (false, Kind::Protocol, search.stage),
            // One rare error reaches almost any failure in a few steps, which would hide the instructive matches. So the
            // faults inside a broker come last, unless the condition is about them.
            Scope::Default => {
                let scenario = &search.target.scenario;
                let is_internal = scenario.entry().is_some_and(Entry::has_internal_faults);
                let is_last = is_internal != self.condition.names_internal_event();
                (is_last, scenario.kind, search.stage)
            }
        };
        let mut searches = Vec::from_iter(&self.searches);
        searches.sort_by_key(|search| rank(search));
        let stages = searches.chunk_by(|one, other| rank(one) == rank(other));
        stages.map(<[_]>::to_vec).collect()
    }

    /// Plans one alternative in one target.
    fn add(&mut self, condition: &Condition, written: &Target) {
        let mut target = written.clone();
        if condition.names_retriable_error() && !may_retry_for_ever(&target) {
            match target.has_line("retriable") {
                true => self.skip(written, "`retriable: held` suppresses retriable errors"),
                false => target = target.with_retriable_errors(),
            }
        }
        if condition.names_immediate_step() {
            target = target.with_every_delivery_a_step();
        }
        if condition.reads_messages() {
            target = target.with_every_response();
        }
        self.push(condition, written, &target, Stage::States);
        if condition.names_liveness_property() && has_cycle_search(&target)
            || condition.names_end_of_run() && may_retry_for_ever(&target)
        {
            let retrying = target.with_retriable_errors();
            self.push(condition, written, &retrying, Stage::Cycles);
        }
        let stepwise = target.with_every_delivery_a_step();
        if condition.may_need_response_in_flight() && !is_same(&stepwise, &target) {
            target = stepwise;
            self.push(condition, written, &target, Stage::Confirmation);
        }
        self.assumed.push(target.clone());
        if let Some(reason) = target.model().blind_spot(condition) {
            self.skip(written, reason);
        }
    }

    fn push(&mut self, condition: &Condition, written: &Target, target: &Target, stage: Stage) {
        // Alternatives share a search of states, but on a cycle one of them must hold throughout.
        let mut shared = self.searches.iter_mut().filter(|_| stage != Stage::Cycles);
        let shared = shared.find(|it| {
            it.stage == stage && is_same(&it.written, written) && is_same(&it.target, target)
        });
        if let Some(search) = shared.filter(|it| applies(&it.condition.or(condition), target)) {
            search.condition = search.condition.or(condition);
            return;
        }
        let limit = match self.scope {
            _ if is_same(written, target) => None,
            Scope::Default if !is_small(written) => Some(UNNAMED_LIMIT),
            _ => (stage == Stage::Confirmation).then_some(CONFIRMATION_LIMIT),
        };
        self.searches.push(Search {
            written: written.clone(),
            target: target.clone(),
            condition: condition.clone(),
            stage,
            limit,
        });
    }

    fn skip(&mut self, target: &Target, reason: &str) {
        let line = format!("{}: {reason}", target.title());
        if !self.skipped.contains(&line) {
            self.skipped.push(line);
        }
    }
}

impl Search {
    /// Identifies the user's run, which may have several searches.
    pub(crate) fn run(&self) -> (&str, String) {
        (self.written.scenario.key(), self.written.title())
    }

    /// Its name in progress lines and reports.
    pub(crate) fn title(&self) -> String {
        let part = match self.stage {
            Stage::States if is_same(&self.written, &self.target) => "",
            Stage::States => ", without a reduction",
            Stage::Cycles => ", on fair cycles",
            Stage::Confirmation => ", with `answers: in steps`",
        };
        self.written.title() + part
    }
}

fn is_same(one: &Target, other: &Target) -> bool {
    (one.scenario.key(), one.rules) == (other.scenario.key(), other.rules)
}

/// Whether a target has everything that the condition refers to.
fn applies(condition: &Condition, target: &Target) -> bool {
    QueryModel::new(target.model(), condition).is_some()
}

/// The error for a condition that applies to none of the targets.
fn inapplicable(condition: &Condition, targets: &[Target]) -> Failure {
    const SHOWN: usize = 3;
    let is_reduced = condition.names_retriable_error() || condition.names_immediate_step();
    if is_reduced && targets.iter().all(|it| it.entry().is_none()) {
        return Failure::Usage(format!(
            "`{condition}` names a retriable error, a message or a single step, \
             which only scenarios of the protocol model can be searched for"
        ));
    }
    let reasons = targets.iter().filter_map(|target| {
        let actors = target.scenario.entry().map(|it| System::build(it, target));
        let reason = obstacle(condition, &target.model(), actors.as_ref())?;
        Some((reason, &target.scenario.name))
    });
    let shown = reasons.unique_by(|(reason, _)| reason.clone()).take(SHOWN);
    let mut shown = shown.map(|(reason, name)| format!("scenario `{name}` {reason}"));
    Failure::Usage(format!(
        "the condition applies to no selected scenario: {}",
        shown.join("; ")
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::RulesArg;
    use crate::model::SCENARIOS;

    fn other_models() -> impl Iterator<Item = Target> {
        let scenarios = SCENARIOS.iter().filter(|it| it.entry().is_none());
        scenarios.flat_map(|it| Target::all(it, RulesArg::Tv2))
    }

    #[test]
    fn a_model_that_cannot_lift_a_reduction_rejects_what_it_hides() {
        for text in [
            "P gets CONCURRENT_TRANSACTIONS",
            "Produce returns NOT_LEADER_OR_FOLLOWER",
            "EndTxn returns COORDINATOR_LOAD_IN_PROGRESS",
            "send_marker happened",
        ] {
            let condition: Condition = text.parse().expect(text);
            for target in other_models() {
                assert!(!applies(&condition, &target), "{text}: {}", target.title());
                let plan = Plan::new(&condition, &[target], Scope::Named);
                assert!(
                    plan.is_err_and(|it| it.to_string().contains("protocol model")),
                    "{text}"
                );
            }
        }
    }

    #[test]
    fn a_group_model_rejects_a_property_that_it_does_not_check() {
        let name = |it: &Target| it.scenario.name.clone();
        let is_group = |it: &Target| {
            ["group-", "consumer-"]
                .iter()
                .any(|p| name(it).starts_with(p))
        };
        let targets = Vec::from_iter(other_models().filter(is_group));
        assert!(!targets.is_empty());
        for (text, is_checked) in [("S6 is violated", true), ("S2 is violated", false)] {
            let condition: Condition = text.parse().expect(text);
            for target in &targets {
                assert_eq!(applies(&condition, target), is_checked, "{}", name(target));
            }
        }
    }

    #[test]
    fn every_model_states_assumptions_and_offers_only_lines_that_it_accepts() {
        for target in other_models() {
            let stated = target.model().assumptions();
            assert!(!stated.is_empty(), "{}", target.title());
            // A line follows a semicolon, whereas another scenario gets a sentence of its own.
            assert!(!stated.concat().contains("; `"), "{stated:?}");
        }
    }
}
