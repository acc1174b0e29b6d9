//! Why a trace violates a property. The trace alone decides that, so every command and page names the same cause.

use super::changes::{NeededChanges, is_violated_without_changes};
use super::file::Trace;
use super::known_defects::{defect_in, has_known_cause, under_kafkas_rules, waiver_of};
use super::run::Run;
use crate::defects::{Defect, Summary};
use crate::model::{Mutant, Target};
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::overflow;
use fencepost_spec_models::scenarios::pairs::{FaultCombination, reasons};
use fencepost_spec_models::scenarios::{known_violations, waiver};
use std::fmt;

#[derive(Default)]
pub struct Cause {
    /// One sentence, without its full stop.
    pub text: String,
    /// Upstream issues or KIPs.
    pub references: Vec<&'static str>,
    /// How it leads to harm, in whole sentences.
    pub mechanism: Option<&'static str>,
    /// The known defect that it is.
    pub defect: Option<&'static Defect>,
    pub blame: Blame,
    /// The mutant and the rule changes without which the property is violated in the same way.
    pub harmless: Option<String>,
    /// The other rule changes, each of which violates the property in the same steps by itself.
    pub also_harmful: Vec<String>,
}

/// Whether a violation is due to a mutant or a rule change.
#[derive(Clone, Debug, Default)]
pub enum Blame {
    /// It needs neither.
    #[default]
    Unchanged,
    /// It needs these changes, and no known cause.
    Change(String),
    /// Its steps need both these changes and a known cause, which may be this defect.
    Either(String, Option<&'static Defect>),
}

/// What the steps of a counterexample are compared with, to find those at which its cause takes effect.
pub(super) enum Contrast {
    /// These steps without the known defect, or else without the scenario's known cause.
    Repair(Box<Run>),
    /// These steps in the target, which lacks the changes that the text names.
    Unchanged(Box<Run>, Target, String),
    Nothing,
}

impl Cause {
    /// `None` if nothing known explains the violation.
    pub fn of(trace: &Trace, property: Id) -> Option<Self> {
        Self::with_contrast(&Run::of(trace), property).0
    }

    pub(super) fn with_contrast(run: &Run, property: Id) -> (Option<Self>, Contrast) {
        let Some((cause, contrast)) = Self::without_changes(run, property) else {
            return Self::with_changes(run, property);
        };
        // A change can do the same harm in the same steps as the known cause. Repairing that cause then does not help.
        if let (Some(cause), Contrast::Repair(unchanged)) = (&cause, &contrast)
            && cause.harmless.is_some()
            && let Some(repaired) = with_repair(run, cause.defect, property)
            && with_repair(unchanged, cause.defect, property).is_none()
        {
            return Self::with_changes(&repaired, property);
        }
        (cause, contrast)
    }

    /// `None` if the same steps do not violate the property without the mutant and the rule changes.
    fn without_changes(run: &Run, property: Id) -> Option<(Option<Self>, Contrast)> {
        let target = &run.trace.target;
        if let Some(kafka) = under_kafkas_rules(run, property)
            && let Some(defect) = defect_in(&kafka, property)
        {
            let mut cause = Self::of_defect(defect, &kafka.trace.target, property);
            cause.harmless = target.changes_beyond(&kafka.trace.target);
            return Some((Some(cause), Contrast::Repair(Box::new(kafka))));
        }
        let Some(changes) = target.modification() else {
            return Some(Self::of_unchanged(run, property));
        };
        let same = run.counterpart(&target.with_changes(None, &[]), property)?;
        let (cause, contrast) = Self::of_unchanged(&same, property);
        let mut cause = cause.unwrap_or_else(|| Self::new("No known defect explains it", &[]));
        cause.harmless = Some(changes);
        Some((Some(cause), contrast))
    }

    /// For a run that needs some of its changes.
    fn with_changes(run: &Run, property: Id) -> (Option<Self>, Contrast) {
        let (target, needed) = (&run.trace.target, NeededChanges::of(run, property));
        let mut cause = Self::of_changes(&needed, property);
        let suspect = defect_in(run, property);
        let known = match suspect {
            Some(defect) => Some(Self::of_defect(defect, target, property)),
            None if needs_known_cause(run, property) => Self::known(target, property),
            None => None,
        };
        if let Some(known) = known
            && is_violated_without_changes(run, property) != Some(false)
        {
            let text = format!("Either {}, or this known one: {}", needed.text, known.text);
            cause = Self {
                blame: Blame::Either(needed.text.clone(), suspect),
                ..Self::new(&text, &known.references)
            };
        }
        // A scenario's own invariant has no known cause to compare with, and a change may only shorten its counterexample.
        if property.is_invariant() && is_violated_without_changes(run, property) == Some(true) {
            let text = format!(
                "Not the change {}: other steps violate the invariant without it",
                needed.text
            );
            cause = Self::new(&text, &[]);
        }
        cause.harmless = needed.others;
        cause.also_harmful = needed.also_harmful;
        let contrast = Contrast::Unchanged(Box::new(run.clone()), needed.without, needed.text);
        (Some(cause), contrast)
    }

    /// For a run under unchanged rules that shows no defect of the catalogue.
    fn of_unchanged(run: &Run, property: Id) -> (Option<Self>, Contrast) {
        let known = Self::known(&run.trace.target, property);
        if known.is_some() && needs_known_cause(run, property) {
            return (known, Contrast::Repair(Box::new(run.clone())));
        }
        let text = match (waiver_of(run, property), known) {
            (Some(why), _) => format!("Expected in this scenario: {why}"),
            (None, Some(_)) => {
                "Not the scenario's known one, which this trace does not need".into()
            }
            (None, None) => return (None, Contrast::Nothing),
        };
        (Some(Self::new(&text, &[])), Contrast::Nothing)
    }

    fn of_changes(needed: &NeededChanges, property: Id) -> Self {
        let mut cause = match needed.mutant {
            Some(mutant) if needed.text == mutant.id => {
                // One mutant can lead to different harms.
                let for_property = mechanism(&format!("{} {}", mutant.id, property.name()));
                let mut cause = Self::from(mutant);
                cause.mechanism = for_property.or(cause.mechanism);
                cause
            }
            Some(_) => Self::new(&format!("The mutant {}", needed.text), &[]),
            None => Self::new(&format!("The rule change {}", needed.text), &[]),
        };
        if let Some(repairs) = &needed.repairs {
            cause.text += &format!(", once a known cause is removed with {repairs}");
        }
        cause.blame = Blame::Change(needed.text.clone());
        cause
    }

    /// The sentences that follow the cause: the defect's name, and the part that the other changes play.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = Vec::from_iter(self.defect.map(|it| self.naming(it.summary())));
        for change in &self.also_harmful {
            notes.push(format!("The rule change {change} alone violates it too."));
        }
        if let Some(changes) = &self.harmless {
            notes.push(format!("It is violated in the same way without {changes}."));
        }
        notes
    }

    /// The sentence that names a defect. It has the ticket only if the cause does not cite that already.
    fn naming(&self, defect: &Summary) -> String {
        let (name, number) = (defect.name, defect.number);
        let ticket = defect.ticket.filter(|it| !self.to_string().contains(it));
        match (defect.is_reproduced(), ticket) {
            (true, Some(ticket)) => {
                format!("Reproduced on Kafka 4.4.0: {name} (defect {number}, {ticket}).")
            }
            (true, None) => format!("Reproduced on Kafka 4.4.0: {name} (defect {number})."),
            (false, Some(ticket)) => format!("Known defect: {name} ({ticket})."),
            (false, None) => format!("Known defect: {name}."),
        }
    }

    /// A defect in the words of the target's scenario if that is about it, and otherwise in those of the catalogue.
    fn of_defect(defect: &'static Defect, target: &Target, property: Id) -> Self {
        let remedy = target.remedy();
        let main = remedy.as_deref().and_then(|it| it.split(';').next());
        let is_about_it =
            target.entry().is_none() || main.is_some_and(|it| defect.signs.repairs.contains(&it));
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
        let (text, reference) = known_text(target, property)?;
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
            ..Self::default()
        }
    }
}

/// The sentence that explains a known violation, and its upstream issue.
fn known_text(target: &Target, property: Id) -> Option<(&str, Option<&'static str>)> {
    let Some((entry, rules)) = target.entry() else {
        return Some(match target.limit(property) {
            Some(limit) if target.has_our_rules => (limit.cause, None),
            Some(_) | None => (&target.scenario.description, None),
        });
    };
    match FaultCombination::of(entry) {
        Some(faults) => reasons::cause(faults, rules, property),
        None if entry.is_fixed() => Some((waiver(&entry.scenario(rules), property)?, None)),
        None => match known_violations::cause(entry, rules) {
            Some(cause) => Some((cause.description, cause.reported)),
            // A fault combination under our rules has no cause of its own.
            None if entry.is_on_fencepost() => Some((target.limit(property)?.cause, None)),
            None => None,
        },
    }
}

/// The steps of `run` with the defect repaired, or else the scenario's known cause removed, if they still violate the property.
fn with_repair(run: &Run, defect: Option<&Defect>, property: Id) -> Option<Run> {
    let target = &run.trace.target;
    target.entry()?;
    let repaired = match defect {
        Some(defect) => target.with_lines(defect.signs.repairs.first()?),
        None => target.remedied()?,
    };
    run.counterpart(&repaired, property)
}

/// Whether the run stops violating the property once its scenario's known cause is removed. True if nothing can remove that.
fn needs_known_cause(run: &Run, property: Id) -> bool {
    match run.trace.target.entry() {
        Some(_) => with_repair(run, None, property).is_none(),
        None => has_known_cause(run),
    }
}

/// The known defect that explains why a trace violates a property. It has none if the violation needs a mutant or a changed rule.
pub fn known_defect(trace: &Trace, property: Id) -> Option<&'static Defect> {
    // A report asks this of hundreds of traces under unchanged rules, and needs no more than the defect.
    if trace.target.modification().is_none() {
        return defect_in(&Run::of(trace), property);
    }
    Cause::of(trace, property)?.defect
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
