//! What the arguments of `fencepost check` select.

use super::subject::{self, Subject};
use crate::args::{Check, CheckProfile, Engine, RulesArg};
use crate::exit::Failure;
use crate::model::{self, SCENARIOS, Scenario, Target};
use crate::names::{self, Example};
use crate::plan::properties::Checked;
use crate::select;
use crate::traces::known_defect;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::{Profile, overflow};
use fencepost_spec_models::scenarios::pairs;
use fencepost_spec_models::trace_file::Expect;

/// No default scenario shows what these faults violate, so our broker's runs include them alone.
const FAULTS_OF_LIMITS: [&str; 2] = ["alone.stranger", "group.offset-expiry"];

/// The positional arguments, resolved.
pub(super) struct Selection {
    scenarios: Vec<String>,
    examples: Vec<Example>,
}

impl Selection {
    /// `resolve` gives the examples that a name stands for. A name that is also a scenario's selects both.
    pub(super) fn of(
        args: &Check,
        resolve: fn(&str) -> Result<Vec<Example>, Failure>,
    ) -> Result<Self, Failure> {
        let (mut scenarios, mut examples) = (Vec::new(), Vec::new());
        for name in &args.scenarios {
            let found = resolve(name)?;
            if found.is_empty() || names::is_scenario(name) {
                scenarios.push(name.clone());
            }
            examples.extend(found);
        }
        Ok(Self {
            scenarios,
            examples,
        })
    }

    /// The named targets, or those of the profile to which the mutant and the rule changes apply; each as written and as changed.
    pub(super) fn targets(&self, args: &Check) -> Result<Vec<(Target, Target)>, Failure> {
        let mut targets = self.targets_under(args, args.rules)?;
        if subject::is_about_both(args) {
            // The other runs are about our broker, whose own rules replace Kafka's there.
            targets.retain(|(_, target)| Subject::of(args, target) == Subject::Kafka);
            targets.extend(self.targets_under(args, RulesArg::Fencepost)?);
        }
        Ok(targets)
    }

    fn targets_under(
        &self,
        args: &Check,
        rules: RulesArg,
    ) -> Result<Vec<(Target, Target)>, Failure> {
        let mut named = model::named_targets(&self.scenarios, &args.inputs.entries()?, rules)?;
        self.add_examples(rules, &mut named)?;
        let settings = args.inputs.settings()?;
        let mutant = args.mutant.as_deref().map(model::mutant).transpose()?;
        let modify = |target: &Target| -> Result<_, Failure> {
            let modified = target.with_settings(&settings)?;
            let modified = modified.with_mutant(mutant.or(target.mutant))?;
            Ok((target.with_mutant(None)?, modified))
        };
        if !named.is_empty() {
            return named.iter().map(modify).collect();
        }
        let targets = profile(args.profile, rules)
            .into_iter()
            .filter(|it| args.engine == Engine::Fencepost || it.entry().is_some())
            .flat_map(|it| Target::all(&it, rules));
        let mut targets: Vec<_> = targets.filter_map(|target| modify(&target).ok()).collect();
        // Under `tv2-fixed`, a scenario and its `-fixed` successor in the catalogue are the same run.
        targets.dedup_by_key(|(_, target)| target.title());
        if targets.is_empty() {
            return Err(Failure::Usage(
                "no scenario of this profile runs under these rules".to_owned(),
            ));
        }
        Ok(targets)
    }

    /// An example has its own rules, unless `--rules` names others.
    fn add_examples(&self, rules: RulesArg, targets: &mut Vec<Target>) -> Result<(), Failure> {
        for example in &self.examples {
            let own = Target {
                fair: false,
                ..example.target()
            };
            let selected = match rules {
                RulesArg::All => vec![own.clone()],
                _ => Target::all(&own.scenario, rules).collect(),
            };
            for target in selected {
                let target = target.with_mutant(own.mutant)?;
                if !targets.iter().any(|it| is_same(it, &target)) {
                    targets.push(target);
                }
            }
        }
        if targets.is_empty()
            && let Some(example) = self.examples.first()
        {
            let scenario = example.target().scenario;
            let sets = scenario.rule_sets();
            return Err(select::not_under_these(&scenario.name, sets));
        }
        Ok(())
    }

    /// Whether a defect's name has selected this scenario. It then need not declare the violations that known defects explain.
    pub(super) fn has_defect_in(&self, target: &Target) -> bool {
        let is_it = |example: &Example| {
            matches!(example, Example::Defect(_)) && is_same(&example.target(), target)
        };
        self.examples.iter().any(is_it)
    }

    /// The position of the example that asks for this violation.
    pub(super) fn position(&self, target: &Target, property: Id) -> Option<usize> {
        let is_it = |it: &Example| it.property() == Some(property) && is_same(&it.target(), target);
        self.examples.iter().position(is_it)
    }

    /// In a named defect's scenario, another known defect may have a shorter counterexample. This replaces it.
    pub(super) fn show_defects(&self, checked: &mut Checked) -> Result<(), Failure> {
        let counterexamples = checked.searched.counterexamples.iter_mut();
        for found in counterexamples.filter(|found| !found.trace.target.fair) {
            let position = self.position(&found.trace.target, found.property);
            let Some(example @ Example::Defect(wanted)) = position.map(|at| &self.examples[at])
            else {
                continue;
            };
            let shown = known_defect(&found.trace, found.property);
            if wanted.condition.is_some() && shown.is_some() {
                found.trace = example.trace()?;
                found.trace.expect = Expect::Violates(vec![found.property]);
                found.last_action = None;
                found.variants.clear();
            }
        }
        Ok(())
    }
}

fn is_same(a: &Target, b: &Target) -> bool {
    a.scenario.key() == b.scenario.key() && a.title() == b.title()
}

fn profile(profile: CheckProfile, rules: RulesArg) -> Vec<Scenario> {
    let mut single_faults = Vec::new();
    if rules.is_fencepost() {
        let entries = FAULTS_OF_LIMITS.into_iter().flat_map(pairs::named);
        single_faults.extend(entries.map(Scenario::from));
    }
    let up_to = |largest| {
        SCENARIOS
            .iter()
            .filter(|it| it.profile <= largest)
            .cloned()
            .chain(overflow::variants().iter().cloned().map(Scenario::from))
            .chain(single_faults.iter().cloned())
            .collect()
    };
    match profile {
        CheckProfile::Default => up_to(Profile::Default),
        CheckProfile::Nightly => up_to(Profile::Nightly),
        CheckProfile::Pairs => pairs::scenarios().map(Scenario::from).collect(),
        CheckProfile::Triples => pairs::scenarios_of(3).map(Scenario::from).collect(),
    }
}
