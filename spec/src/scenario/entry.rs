//! A named scenario with its rule sets and known violations.

use super::Scenario;
use super::invariant::Invariant;
pub use super::rule_set::RuleSet;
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

/// A scenario with its rule sets: one of the catalogue, a generated one, or a user's.
#[derive(Clone, Debug)]
pub struct Entry {
    /// Its name.
    pub name: String,
    /// Its description.
    pub description: String,
    /// The profile that searches it.
    pub profile: Profile,
    /// Its rule sets, each with exactly the properties that it violates.
    pub runs: Vec<(RuleSet, Vec<Id>)>,
    pub(super) scenario: Scenario,
    pub(super) producers: Producers,
    pub(super) settings: Vec<Setting>,
    pub(super) variant: Variant,
    /// How the variant differs from Kafka 4.4.0.
    variant_settings: Vec<Setting>,
    /// The text that defines it, in one line; `None` if it is built in.
    text: Option<String>,
    /// The built-in scenario that it is or extends, whatever its own name.
    origin: Option<String>,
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

impl Entry {
    /// A scenario under Kafka's rules, without runs.
    pub fn new(name: String, description: String, scenario: Scenario) -> Self {
        Self {
            name,
            description,
            profile: Profile::Named,
            runs: Vec::new(),
            scenario,
            producers: Producers::DEFAULT,
            settings: Vec::new(),
            variant: Variant::Release,
            variant_settings: Vec::new(),
            text: None,
            origin: None,
        }
    }

    /// This scenario as a built-in one, which its name identifies.
    #[must_use]
    pub fn into_built_in(self, profile: Profile) -> Self {
        Self {
            profile,
            text: None,
            origin: Some(self.name.clone()),
            ..self
        }
    }

    /// This scenario as a user's, which `text` defines in one line.
    #[must_use]
    pub fn defined_by(self, text: String) -> Self {
        Self {
            profile: Profile::Named,
            text: Some(text),
            ..self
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
        // A coordinator does not serve a sender that has seen its successor, directly or through a peer. Kafka does not guarantee
        // this, though most scenarios assume it. A coordinator that confirms its leadership before responding does.
        if variant == Variant::Fixed {
            self.scenario.stale_routing = false;
        }
    }

    /// The scenario under a rule set.
    pub fn scenario(&self, rules: RuleSet) -> Scenario {
        let scenario = Scenario {
            name: self.name.clone(),
            description: self.description.clone(),
            ..self.scenario.clone()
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
        let producers = self.producers;
        value.clients = producers.clients;
        value.assume.no_late_write = producers.has_no_late_writes;
        // Under TV1, AddPartitionsToTxn precedes EndTxn in the sender's queue.
        let sender_pauses = producers.sender_pauses || producers.clients.include(Client::Java);
        value.client.end_waits_for_registration = !(sender_pauses && rules == RuleSet::Tv2);
        for setting in self.variant_settings.iter().chain(self.settings()) {
            value.set(setting);
        }
        value
    }

    /// Whether it has a fault that is a [variation](Fault::is_variation), or a rule that changes the environment.
    pub fn has_internal_faults(&self) -> bool {
        self.scenario.budgets.has_variations() || self.changes_environment()
    }

    /// Whether it has an `assume` or `allow` rule.
    #[doc(hidden)]
    pub fn changes_environment(&self) -> bool {
        let has_rules = !self.settings().is_empty() || self.producers.has_no_late_writes;
        has_rules && self.protocol_rules(RuleSet::Tv2).changes_environment()
    }

    /// The properties that it is known to violate under a rule set.
    pub fn known_violations(&self, rules: RuleSet) -> Vec<Id> {
        let run = self.runs.iter().filter(|(set, _)| *set == rules);
        run.flat_map(|(_, ids)| ids).copied().collect()
    }

    /// Its own invariants.
    pub fn invariants(&self) -> &[Invariant] {
        &self.scenario.invariants
    }

    /// The client library of each producer.
    pub fn clients(&self) -> Clients {
        self.producers.clients
    }

    /// Whether it runs under `tv2-fixed`.
    pub fn is_fixed(&self) -> bool {
        self.variant == Variant::Fixed
    }

    /// Whether it runs under `trunk`.
    pub fn is_on_trunk(&self) -> bool {
        self.variant == Variant::Trunk
    }

    /// Whether it runs under `fencepost`.
    #[doc(hidden)]
    pub fn is_on_fencepost(&self) -> bool {
        self.variant == Variant::Fencepost
    }

    /// The value of `--rules` that selects this run.
    pub fn rules_name(&self, rules: RuleSet) -> &'static str {
        self.variant.name(rules)
    }

    /// Its rule changes.
    pub fn settings(&self) -> &[Setting] {
        &self.settings
    }

    /// Its key in traces and URLs: the name of a built-in scenario, or the whole text of a user-defined one.
    pub fn word(&self) -> &str {
        self.text.as_deref().unwrap_or(&self.name)
    }

    /// The name of the built-in scenario that it is or extends, whose known violations it has.
    pub fn origin(&self) -> Option<&str> {
        self.origin.as_deref()
    }

    /// Whether it is an unmodified catalogue entry or fault combination.
    pub fn is_built_in(&self) -> bool {
        self.text.is_none()
    }
}
