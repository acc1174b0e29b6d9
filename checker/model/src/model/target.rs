//! Everything that determines one state space.

use super::catalogue::{Expected, Mutant, Scenario, Source};
use crate::args::{RulesArg, user_inputs};
use crate::exit::Failure;
use crate::select::Run;
use crate::{output, select};
use fencepost_spec::properties::{Id, WITH_LASSOS};
use fencepost_spec::rules::{ProtocolRules, Setting};
use fencepost_spec::scenario::{Entry, Granularity, Invariant, RuleSet, Variant};
use fencepost_spec::system::Budgets;
use fencepost_spec_models::scenarios::{Edit, fencepost, known_violations, limits};
use itertools::{Itertools, chain};

/// A scenario under a rule set, optionally with a mutant.
#[derive(Clone, Debug)]
pub struct Target {
    pub scenario: Scenario,
    pub rules: RuleSet,
    pub mutant: Option<&'static Mutant>,
    /// The guard that masks an equivalent mutant, if it is disabled too.
    pub disabled_guard: Option<&'static str>,
    /// Whether liveness is checked on fair cycles. Retriable errors are then sent instead of delaying the request.
    pub fair: bool,
    /// Whether a model other than the protocol model has our broker's rules. A protocol scenario says that itself.
    pub has_our_rules: bool,
}

impl From<Run> for Target {
    fn from((entry, rules): Run) -> Self {
        Self::new(entry.into(), rules)
    }
}

impl Target {
    pub fn new(scenario: Scenario, rules: RuleSet) -> Self {
        Self {
            scenario,
            rules,
            mutant: None,
            disabled_guard: None,
            fair: false,
            has_our_rules: false,
        }
    }

    /// The inverse of [`Self::rules_word`]; `None` if the scenario does not run under these rules.
    pub fn under(scenario: &Scenario, word: &str) -> Option<Self> {
        if let Some(rules) = RuleSet::parse(word) {
            let rules = scenario.rule_sets().find(|it| *it == rules)?;
            return Some(Self::new(scenario.clone(), rules));
        }
        let mut ours = Self::all(scenario, RulesArg::Fencepost);
        ours.find(|target| target.rules_word() == word)
    }

    /// Its rules in a trace or URL, beside the scenario's key.
    pub fn rules_word(&self) -> &'static str {
        match self.has_our_rules {
            true => Variant::Fencepost.name(self.rules),
            false => self.rules.name(),
        }
    }

    /// A scenario under each of the selected rule sets that it supports.
    pub fn all(scenario: &Scenario, selected: RulesArg) -> impl Iterator<Item = Self> + use<> {
        let is_repaired = selected.variant().is_some() && selected != RulesArg::Trunk;
        let scenario = match scenario.source {
            Source::Replicas(entry) if is_repaired => Source::Replicas(entry.fixed()).into(),
            Source::ConsumerGroup(entry) if is_repaired => {
                Source::ConsumerGroup(entry.fixed()).into()
            }
            _ => scenario.clone(),
        };
        // The other models have no rules of trunk, and must not appear to be checked under them.
        let applies = selected != RulesArg::Trunk || scenario.entry().is_some();
        let sets = scenario
            .rule_sets()
            .filter(move |rules| applies && selected.sets().contains(rules));
        Vec::from_iter(sets).into_iter().map(move |rules| Self {
            has_our_rules: selected.is_fencepost() && scenario.entry().is_none(),
            ..Self::new(scenario.clone(), rules).edited(|it| selected.applied_to(it))
        })
    }

    /// Changes the rules of the actors in a model other than the protocol model, if this target has our broker's.
    pub(super) fn apply_our_rules(&self, rules: &mut ProtocolRules) {
        if self.has_our_rules {
            fencepost::apply_to_actors(rules);
        }
    }

    /// Fails if the mutant belongs to another model.
    pub fn with_mutant(&self, mutant: Option<&'static Mutant>) -> Result<Self, Failure> {
        match mutant {
            Some(mutant) if mutant.kind != self.scenario.kind => Err(Failure::Usage(format!(
                "mutant {} belongs to the {} model, but scenario `{}` to the {} model",
                mutant.id,
                mutant.kind.name(),
                self.scenario.name,
                self.scenario.kind.name()
            ))),
            _ => Ok(Self {
                mutant,
                ..self.clone()
            }),
        }
    }

    /// Fails if the model's rules cannot be changed.
    pub fn with_settings(&self, settings: &[Setting]) -> Result<Self, Failure> {
        if self.entry().is_none() && !settings.is_empty() {
            return Err(Failure::Usage(format!(
                "rule changes apply to the protocol model, but scenario `{}` belongs to the {} model",
                self.scenario.name,
                self.scenario.kind.name()
            )));
        }
        Ok(self.edited(|entry| entry.with_settings(settings)))
    }

    /// This target's scenario and rule set, with exactly this mutant and these rule changes.
    pub fn with_changes(&self, mutant: Option<&'static Mutant>, settings: &[Setting]) -> Self {
        let mut target = self.clone();
        if settings != self.settings() {
            target = self.edited(|entry| entry.without_settings().with_settings(settings));
        }
        target.mutant = mutant;
        target
    }

    /// This target without the rule changes that our broker has, which a comparison with it adds.
    pub fn without_our_rules(&self) -> Self {
        let mut settings = self.settings().to_vec();
        let is_ours = |rule: String| fencepost::DIFFERENCES.iter().any(|it| it.rule == rule);
        settings.retain(|setting| !is_ours(setting.to_string()));
        self.with_changes(self.mutant, &settings)
    }

    /// A target of the protocol model without the causes of its known violations. A user who declares violations states no cause.
    pub fn remedied(&self) -> Option<Self> {
        if self.scenario.entry()?.has_line("breaks") {
            return None;
        }
        Some(self.with_lines(&self.remedy()?))
    }

    /// The scenario lines that remove the causes of its known violations.
    pub(crate) fn remedy(&self) -> Option<String> {
        known_violations::remedy(self.scenario.entry()?, self.rules)
    }

    pub fn with_faults(&self, budgets: Budgets) -> Self {
        self.edited(|entry| entry.with_budgets(budgets))
    }

    /// This target with `retriable: sent`.
    pub fn with_retriable_errors(&self) -> Self {
        self.edited(|entry| match entry.scenario(self.rules).blocking {
            true => entry.with_line("retriable: sent"),
            false => entry.clone(),
        })
    }

    /// This target with `answers: in steps`.
    pub fn with_every_delivery_a_step(&self) -> Self {
        self.edited(|entry| match entry.scenario(self.rules).granularity {
            Granularity::E0 => entry.clone(),
            Granularity::E2 => entry.with_line("answers: in steps"),
        })
    }

    /// This target with `unawaited: kept`, so that the network keeps responses that nobody waits for.
    pub fn with_every_response(&self) -> Self {
        self.edited(|entry| match entry.scenario(self.rules).prune {
            true => entry.with_line("unawaited: kept"),
            false => entry.clone(),
        })
    }

    fn edited(&self, edit: impl FnOnce(&Entry) -> Entry) -> Self {
        let scenario = match self.scenario.entry() {
            Some(entry) => edit(entry).into(),
            None => self.scenario.clone(),
        };
        Self { scenario, ..*self }
    }

    /// Whether it disables the guard that a mutant's plan for this scenario and rule set names.
    pub fn disables(&self, guard: &str, scenario: &str, rules: RuleSet) -> bool {
        self.disabled_guard == Some(guard) && self.scenario.name == scenario && self.rules == rules
    }

    /// This target with further lines of a scenario file.
    pub fn with_lines(&self, lines: &str) -> Self {
        self.edited(|entry| entry.with_line(lines))
    }

    /// A copy of its run if it belongs to the protocol model.
    pub fn run(&self) -> Option<Run> {
        Some((self.scenario.entry()?.clone(), self.rules))
    }

    /// Its scenario and rule set if it belongs to the protocol model.
    pub fn entry(&self) -> Option<(&Entry, RuleSet)> {
        Some((self.scenario.entry()?, self.rules))
    }

    /// Whether its scenario's file has a line with this key.
    pub fn has_line(&self, key: &str) -> bool {
        self.scenario.entry().is_some_and(|it| it.has_line(key))
    }

    /// The value of `--rules` that selects it.
    pub fn rules_name(&self) -> &'static str {
        let entry = self.scenario.entry();
        entry.map_or(self.rules_word(), |it| it.rules_name(self.rules))
    }

    /// Its rules in a sentence or a heading: `TV1` and `TV2` only for those of Kafka's release, and otherwise [their name](Self::rules_name).
    pub fn rules_label(&self) -> &'static str {
        if self.rules_name() != self.rules.name() {
            return self.rules_name();
        }
        match self.rules {
            RuleSet::Tv1 => "TV1",
            RuleSet::Tv2 => "TV2",
            RuleSet::Upgrade => "TV1 to TV2",
        }
    }

    /// Whether it is a scenario that its author has not named.
    pub fn is_unnamed(&self) -> bool {
        self.scenario.name == "written"
    }

    /// The scenario's own invariants.
    pub fn invariants(&self) -> &[Invariant] {
        self.scenario.entry().map_or(&[], Entry::invariants)
    }

    /// Properties by name and ID, the scenario's invariants included.
    pub fn labels(&self, ids: impl IntoIterator<Item = impl AsRef<str>>) -> String {
        output::names_among(self.invariants(), ids)
    }

    /// The built-in property or the invariant with this ID or name.
    pub fn property(&self, name: &str) -> Result<Id, Failure> {
        select::property_among(self.invariants(), name)
    }

    pub fn mutant_id(&self) -> Option<&'static str> {
        self.mutant.map(|mutant| mutant.id)
    }

    /// Its rule changes.
    pub fn settings(&self) -> &[Setting] {
        self.scenario.entry().map_or(&[], Entry::settings)
    }

    /// The changed rules, as `KEY=VALUE`.
    pub fn changed_rules(&self) -> Vec<String> {
        self.settings().iter().map(ToString::to_string).collect()
    }

    /// The part of its [modification](Self::modification) that a target without a mutant lacks.
    pub fn changes_beyond(&self, other: &Self) -> Option<String> {
        let mut settings = self.settings().to_vec();
        settings.retain(|setting| !other.settings().contains(setting));
        self.with_changes(self.mutant, &settings).modification()
    }

    /// The mutant's id and the changed rules; `None` under the unmodified rules.
    pub fn modification(&self) -> Option<String> {
        let changes = self.changed_rules().join(" ");
        match self.mutant_id() {
            Some(mutant) if changes.is_empty() => Some(mutant.to_owned()),
            Some(mutant) => Some(format!("{mutant} with {changes}")),
            None if changes.is_empty() => None,
            None => Some(changes),
        }
    }

    pub fn description(&self) -> &str {
        self.mutant
            .map_or(&self.scenario.description, |it| it.description)
    }

    /// Its name in titles and progress lines.
    pub fn title(&self) -> String {
        let run = format!("{} {}", self.scenario.name, self.rules_name());
        let mutant = self.mutant_id().map(str::to_owned);
        chain!(mutant, [run], self.changed_rules()).join(" ")
    }

    /// The command-line arguments that select it.
    pub fn arguments(&self) -> String {
        let scenario = self.scenario.entry().map(user_inputs::argument);
        let scenario = scenario.as_ref().unwrap_or(&self.scenario.name);
        format!("{scenario} {}", self.options())
    }

    /// The arguments after the scenario.
    pub(crate) fn options(&self) -> String {
        match self.mutant_id() {
            Some(id) => format!("--rules {} --mutant {id}", self.rules_name()),
            None => format!("--rules {}", self.rules_name()),
        }
    }

    /// The properties that the unmodified rules are known to violate.
    pub fn known_violations(&self) -> Vec<Id> {
        let mut ids = self.scenario.known_violations(self.rules);
        ids.retain(|id| !self.has_our_rules || self.limit(*id).is_some());
        ids.retain(|id| !self.fair || WITH_LASSOS.contains(id));
        ids
    }

    /// Whether it has the rules of our broker.
    pub fn is_on_fencepost(&self) -> bool {
        self.has_our_rules || self.scenario.entry().is_some_and(Entry::is_on_fencepost)
    }

    /// The client's defect or the setting for which our broker may violate this property here.
    pub fn limit(&self, property: Id) -> Option<&'static limits::Row> {
        match self.entry() {
            Some((entry, rules)) => known_violations::limit(entry, rules, property),
            None => {
                limits::shown_by(&self.scenario.name).filter(|it| it.violates.contains(&property))
            }
        }
    }

    /// The properties that the mutant is expected to violate here; without one, the known violations.
    pub fn expected_violations(&self) -> Vec<Id> {
        let Some(mutant) = self.mutant else {
            return self.known_violations();
        };
        let here = (self.scenario.name.as_str(), self.rules, self.fair);
        let plans = mutant
            .plans
            .iter()
            .filter(|plan| (plan.scenario, plan.rules, plan.fair) == here);
        let violating = plans.filter(|plan| !matches!(plan.expected, Expected::Equivalent(..)));
        violating
            .filter_map(|plan| plan.expected.property())
            .collect()
    }
}
