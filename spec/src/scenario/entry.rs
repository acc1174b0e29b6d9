//! A named scenario with its rule sets and known violations.

use super::Scenario;
pub use super::rule_set::RuleSet;
use super::seed::Seed;
use super::variant::Variant;
use crate::protocol::fault::Fault;
use crate::protocol::property_id::Id;
use crate::protocol::types::*;
use crate::rules::{Client, Clients, ProtocolRules, Setting};

/// The profile that searches a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Profile {
    /// `fencepost check`.
    Default,
    /// `fencepost check --profile nightly`, beside the default ones.
    Nightly,
    /// Only where a mutant or a trace names it.
    Named,
}

/// A scenario of the catalogue.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    /// Its name.
    pub name: &'static str,
    /// Its description.
    pub description: &'static str,
    /// The profile that searches it.
    pub profile: Profile,
    /// Its rule sets, each with exactly the properties that it violates.
    pub runs: &'static [(RuleSet, &'static [Id])],
    pub(super) build: Build,
}

/// Where a scenario comes from.
#[derive(Clone, Copy, Debug)]
pub(super) enum Build {
    /// A file of the catalogue.
    BuiltIn(&'static Definition),
    /// A scenario of the catalogue from another initial state.
    Seeded(&'static Entry, Seed),
    /// A user's text or a fault combination.
    Defined(&'static Definition),
}

/// What a scenario says about its producers besides their scripts. It holds under every broker's rules.
#[derive(Clone, Copy, Debug)]
pub(super) struct Producers {
    pub clients: Clients,
    /// The sender thread may pause while the application sends and ends a whole transaction.
    pub sender_pauses: bool,
    /// `assume.no_late_write`, which separates the violations of a lost response from those of a delayed request.
    pub has_no_late_writes: bool,
}

impl Producers {
    pub(super) const DEFAULT: Self = Self {
        clients: Clients::DEFAULT,
        sender_pauses: false,
        has_no_late_writes: false,
    };
}

/// The contents of a scenario file.
#[derive(Debug)]
pub struct Definition {
    /// Identifies it in traces and URLs: the name of a fault combination, or the whole text in one line.
    pub key: String,
    /// Its name.
    pub name: String,
    pub(super) description: String,
    /// Its rule sets, each with the known violations.
    pub runs: Vec<(RuleSet, Vec<Id>)>,
    /// Its actors and fault budgets.
    pub scenario: Scenario,
    pub(super) variant: Variant,
    /// How the variant differs from Kafka 4.4.0.
    pub(super) variant_settings: Vec<Setting>,
    pub(super) producers: Producers,
    pub(super) settings: Vec<Setting>,
    /// The built-in scenario that it extends, whatever its own name.
    pub like: Option<&'static str>,
    /// Whether a fault combination generated it.
    pub is_generated: bool,
}

impl Definition {
    /// A scenario under Kafka's rules, without runs.
    pub fn new(name: String, description: String, scenario: Scenario) -> Self {
        Self {
            key: name.clone(),
            name,
            description,
            runs: Vec::new(),
            scenario,
            variant: Variant::Release,
            variant_settings: Vec::new(),
            producers: Producers::DEFAULT,
            settings: Vec::new(),
            like: None,
            is_generated: false,
        }
    }

    /// Replaces its runs by those of a variant, which differs from Kafka 4.4.0 by `settings`.
    pub fn select(
        &mut self,
        variant: Variant,
        settings: Vec<Setting>,
        runs: Vec<(RuleSet, Vec<Id>)>,
    ) {
        self.variant = variant;
        self.variant_settings = settings;
        self.runs = runs;
    }
}

impl Entry {
    /// The scenario under a rule set.
    pub fn scenario(&self, rules: RuleSet) -> Scenario {
        let scenario = Scenario {
            name: self.name,
            description: self.description,
            ..match self.build {
                Build::Seeded(original, seed) => original.scenario(RuleSet::Tv2).from(seed),
                Build::BuiltIn(it) | Build::Defined(it) => it.scenario.clone(),
            }
        };
        match rules {
            RuleSet::Upgrade => scenario.fault(Fault::Upgrade, 1),
            RuleSet::Tv1 | RuleSet::Tv2 => scenario,
        }
    }

    /// This scenario's rules, without a mutant.
    pub fn protocol_rules(&self, rules: RuleSet) -> ProtocolRules {
        let version = match rules {
            RuleSet::Tv1 | RuleSet::Upgrade => TransactionVersion::Tv1,
            RuleSet::Tv2 => TransactionVersion::Tv2,
        };
        let scenario = self.scenario(rules);
        let mut value = ProtocolRules::kafka(version);
        value.upgrade = rules == RuleSet::Upgrade;
        value.verification = scenario.verification;
        value.two_phase = scenario.uses_two_phase_commit();
        let producers = self.producers();
        value.clients = producers.clients;
        value.assume.no_late_write = producers.has_no_late_writes;
        // Under TV1, AddPartitionsToTxn precedes EndTxn in the sender's queue.
        let sender_pauses = producers.sender_pauses || producers.clients.include(Client::Java);
        value.client.end_waits_for_registration = !(sender_pauses && rules == RuleSet::Tv2);
        for setting in self.variant_settings().iter().chain(self.settings()) {
            value.set(setting);
        }
        value
    }

    /// Whether it has a fault that is a [variation](Fault::is_variation), or a rule that changes the environment.
    pub fn has_internal_faults(&self) -> bool {
        self.scenario(RuleSet::Tv2).budgets.has_variations() || self.changes_environment()
    }

    /// Whether it has an `assume` or `allow` rule.
    #[doc(hidden)]
    pub fn changes_environment(&self) -> bool {
        let has_rules = !self.settings().is_empty() || self.producers().has_no_late_writes;
        has_rules && self.protocol_rules(RuleSet::Tv2).changes_environment()
    }

    /// The properties that it is known to violate under a rule set.
    pub fn known_violations(&self, rules: RuleSet) -> Vec<Id> {
        let run = self.runs.iter().filter(|(set, _)| *set == rules);
        run.flat_map(|(_, ids)| *ids).copied().collect()
    }

    pub(super) fn variant(&self) -> Variant {
        match self.build {
            Build::BuiltIn(_) | Build::Seeded(..) => Variant::Release,
            Build::Defined(definition) => definition.variant,
        }
    }

    pub(super) fn variant_settings(&self) -> &'static [Setting] {
        match self.build {
            Build::BuiltIn(_) | Build::Seeded(..) => &[],
            Build::Defined(definition) => &definition.variant_settings,
        }
    }

    pub(super) fn producers(&self) -> Producers {
        match self.build {
            Build::Seeded(original, _) => original.producers(),
            Build::BuiltIn(it) | Build::Defined(it) => it.producers,
        }
    }

    /// The client library of each producer.
    pub fn clients(&self) -> Clients {
        self.producers().clients
    }

    /// Whether it runs under `tv2-fixed`.
    pub fn is_fixed(&self) -> bool {
        self.variant() == Variant::Fixed
    }

    /// Whether it runs under `trunk`.
    pub fn is_on_trunk(&self) -> bool {
        self.variant() == Variant::Trunk
    }

    /// Whether it runs under `fencepost`.
    #[doc(hidden)]
    pub fn is_on_fencepost(&self) -> bool {
        self.variant() == Variant::Fencepost
    }

    /// The value of `--rules` that selects this run.
    pub fn rules_name(&self, rules: RuleSet) -> &'static str {
        self.variant().name(rules)
    }

    /// Its rule changes.
    pub fn settings(&self) -> &'static [Setting] {
        match self.build {
            Build::BuiltIn(_) | Build::Seeded(..) => &[],
            Build::Defined(it) => &it.settings,
        }
    }

    /// Its key in traces and URLs: the name of a built-in scenario, or the whole text of a user-defined one.
    pub fn word(&self) -> &'static str {
        match self.build {
            Build::BuiltIn(_) | Build::Seeded(..) => self.name,
            Build::Defined(it) => &it.key,
        }
    }

    /// The name of the built-in scenario that it is or extends, whose known violations it has.
    pub fn origin(&self) -> Option<&'static str> {
        match self.build {
            Build::Defined(definition) if !definition.is_generated => definition.like,
            Build::BuiltIn(_) | Build::Seeded(..) | Build::Defined(_) => Some(self.name),
        }
    }

    /// Whether it is an unmodified catalogue entry or fault combination.
    pub fn is_built_in(&self) -> bool {
        !matches!(self.build, Build::Defined(it) if !it.is_generated)
    }
}
