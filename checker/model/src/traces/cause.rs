//! Why a property is violated, according to the catalogues.

use super::execution::Execution;
use crate::defects::Defect;
use crate::model::{Mutant, Target};
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::overflow;
use fencepost_spec_models::scenarios::known_violations;
use fencepost_spec_models::scenarios::pairs::FaultCombination;
use fencepost_spec_models::scenarios::pairs::reasons;
use fencepost_spec_models::scenarios::waiver;
use std::fmt;

pub struct Cause {
    /// One sentence, without its full stop.
    pub text: String,
    /// Upstream issues or KIPs.
    pub references: Vec<&'static str>,
    /// How it leads to harm, in whole sentences.
    pub mechanism: Option<&'static str>,
    /// The known defect that it is.
    pub defect: Option<&'static Defect>,
}

impl Cause {
    /// The known defect that explains the run, or the mutant or rule change if it affected the run, or the scenario's known cause.
    pub fn of(target: &Target, property: Id, run: &Execution) -> Option<Self> {
        if let Some(defect) = run.defect(property) {
            return Some(Self::of_defect(defect, target, property));
        }
        let diverges = run.diverges();
        let known = Self::known(target, property).filter(|_| !diverges);
        if known.is_some() || !diverges && target.mutant.is_none() {
            return known;
        }
        let mut cause = Self::of_modification(target)?;
        // One mutant can lead to different harms.
        if cause.mechanism.is_some()
            && let Some(mutant) = target.mutant
        {
            let key = format!("{} {}", mutant.id, property.name());
            cause.mechanism = mechanism(&key).or(cause.mechanism);
        }
        Some(cause)
    }

    /// A defect in the words of the target's scenario if that is about it, and otherwise in those of the catalogue.
    pub fn of_defect(defect: &'static Defect, target: &Target, property: Id) -> Self {
        let remedy = target
            .entry()
            .map(|(entry, rules)| known_violations::remedy(entry, rules));
        let is_about_it = remedy.is_none_or(|remedy| {
            let main = remedy.as_deref().and_then(|it| it.split(';').next());
            main.is_some_and(|line| defect.signs.repairs.contains(&line))
        });
        // A scenario with several defects has one sentence for them all.
        let is_vaguer = defect.explanation.is_some() && defect.scenario == target.scenario.key();
        let of_scenario = Self::known(target, property).filter(|_| is_about_it && !is_vaguer);
        let of_catalogue = || {
            let mut cause = match defect.explanation {
                Some(text) => Self::new(text, &[]),
                None => Self::known(&defect.target(), defect.property)
                    .expect("a result has an explanation or a known cause"),
            };
            // The text of a result may describe that result's own steps.
            cause.mechanism = mechanism(defect.summary().name).or(cause.mechanism);
            cause
        };
        let mut cause = of_scenario.unwrap_or_else(of_catalogue);
        cause.mechanism = cause.mechanism.or_else(|| of_catalogue().mechanism);
        cause.defect = Some(defect);
        cause
    }

    /// The target's mutant or rule change. With both, either may be the cause.
    pub fn of_modification(target: &Target) -> Option<Self> {
        let change = target.modification()?;
        Some(match target.mutant {
            Some(mutant) if change == mutant.id => mutant.into(),
            Some(_) => Self::new(
                &format!("{change}; check each alone to tell them apart"),
                &[],
            ),
            None => Self::new(&format!("The rule change {change}"), &[]),
        })
    }

    /// Why the unmodified rules violate the property, if they are known to.
    pub fn known(target: &Target, property: Id) -> Option<Self> {
        if property.is_invariant() || !target.known_violations().contains(&property) {
            return None;
        }
        let of_scenario = |name: &str| {
            let run = format!("{name} {}", target.rules.name());
            [format!("{run} {}", property.name()).as_str(), &run, name]
                .into_iter()
                .find_map(mechanism)
        };
        let name = target.scenario.key();
        let mechanism = of_scenario(name).or_else(|| of_scenario(overflow::original(name)));
        let Some((entry, rules)) = target.entry() else {
            let description = match target.limit(property) {
                Some(limit) if target.has_our_rules => limit.cause,
                Some(_) | None => &target.scenario.description,
            };
            return Some(Self {
                mechanism,
                ..Self::new(description, &[])
            });
        };
        let (text, reference) = match FaultCombination::of(entry) {
            Some(faults) => reasons::cause(faults, rules, property)?,
            None if entry.is_fixed() => (waiver(&entry.scenario(rules), property)?, None),
            None => match known_violations::cause(entry, rules) {
                Some(cause) => (cause.description, cause.reported),
                // A fault combination under our rules has no cause of its own.
                None if entry.is_on_fencepost() => (target.limit(property)?.cause, None),
                None => return None,
            },
        };
        Some(Self {
            mechanism,
            ..Self::new(text, reference.as_slice())
        })
    }

    pub(crate) fn new(text: &str, references: &[&'static str]) -> Self {
        let mut text = text.trim_end_matches('.').to_owned();
        if let Some(initial) = text.get_mut(..1) {
            initial.make_ascii_uppercase();
        }
        Self {
            text,
            references: references.to_vec(),
            mechanism: None,
            defect: None,
        }
    }
}

/// The entry of `mechanisms.txt` for a mutant or a scenario.
fn mechanism(key: &str) -> Option<&'static str> {
    let mut entries = include_str!("mechanisms.txt")
        .lines()
        .filter_map(|line| line.split_once(": "));
    let (_, text) = entries.find(|(keys, _)| keys.split(", ").any(|known| known == key))?;
    Some(text)
}

impl From<&Mutant> for Cause {
    fn from(mutant: &Mutant) -> Self {
        Self {
            mechanism: mechanism(mutant.id),
            ..Self::new(mutant.description, mutant.references)
        }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.references.as_slice() {
            [] => f.write_str(&self.text),
            references => write!(f, "{} ({})", self.text, references.join(", ")),
        }
    }
}
