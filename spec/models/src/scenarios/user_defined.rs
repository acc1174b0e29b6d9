//! Scenarios that a user writes, or derives from another with `like:`, `--rule` or `--rules`.

use super::fixes::{self, waiver};
use super::known_violations::{is_repaired_despite_waiver, on_fencepost, on_trunk};
use super::lookup::built_in;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::{Entry, Purpose, RuleSet, SEPARATOR, TRUNK, TV2_FIXED, Variant};
use fencepost_spec::system::{Budgets, Fault};
use fencepost_spec::trace::Unreadable;
use fencepost_spec::types::ShortList;

/// The built-in scenario with this name, or the one that the text defines: a file, or its lines joined by `;`.
/// Only the one-line form lets a rule override an earlier one, as `--rule` overrides a file.
///
/// # Errors
/// [`Unreadable`], with the line number, if the text is invalid.
pub fn named(text: &str) -> Result<Entry, Unreadable> {
    read(text, Purpose::Search)
}

/// The scenario of a trace under these rules, which need not be one that a search accepts.
pub fn of_trace(text: &str, rules: RuleSet) -> Result<Entry, Unreadable> {
    let entry = read(text, Purpose::Replay)?;
    let is_only_tv2 = !entry.has_line("rules") && entry.scenario(RuleSet::Tv2).has_takeover();
    match is_only_tv2 && rules != RuleSet::Tv2 {
        true => read(
            &format!("{text}{SEPARATOR}rules: {}", rules.name()),
            Purpose::Replay,
        ),
        false => Ok(entry),
    }
}

fn read(text: &str, purpose: Purpose) -> Result<Entry, Unreadable> {
    Entry::parse(text, purpose, built_in, select)
}

/// Selects the rules that a `rules:` line names. Returns false if they are Kafka's.
fn select(draft: &mut Entry, rules: &str) -> bool {
    if rules.eq_ignore_ascii_case(TV2_FIXED) {
        fix(draft);
    } else if rules.eq_ignore_ascii_case(TRUNK) {
        select_trunk(draft);
    } else if let Some(sets) = fencepost_sets(rules) {
        select_fencepost(draft, sets);
    } else {
        return false;
    }
    true
}

/// Selects `tv2-fixed`, keeping only those known violations of TV2 that are waived.
fn fix(draft: &mut Entry) {
    let tv2 = draft.runs.iter().filter(|(set, _)| *set == RuleSet::Tv2);
    let known = tv2.flat_map(|(_, ids)| ids).copied();
    let scenario = draft.scenario(RuleSet::Tv2);
    let name = draft.origin().unwrap_or(&draft.name);
    let waived = known
        .filter(|id| waiver(&scenario, *id).is_some() && !is_repaired_despite_waiver(name, *id));
    let runs = vec![(RuleSet::Tv2, waived.collect())];
    draft.select(Variant::Fixed, fixes::settings(Variant::Fixed), runs);
}

/// Selects `trunk`, with the known violations of TV2 unless the catalogue has others.
fn select_trunk(draft: &mut Entry) {
    let tv2 = draft.runs.iter().filter(|(set, _)| *set == RuleSet::Tv2);
    let inherited = tv2.flat_map(|(_, ids)| ids).copied().collect();
    let known = on_trunk(draft.origin().unwrap_or(&draft.name)).map_or(inherited, <[Id]>::to_vec);
    let runs = vec![(RuleSet::Tv2, known)];
    draft.select(Variant::Trunk, fixes::settings(Variant::Trunk), runs);
}

/// Selects the rules of our broker under these rule sets, with the known violations whose cause they do not remove.
fn select_fencepost(draft: &mut Entry, sets: Vec<RuleSet>) {
    let known = |set| Some(on_fencepost(&built_in(draft.origin()?)?, set));
    let runs = sets
        .into_iter()
        .map(|set| (set, known(set).unwrap_or_default()))
        .collect();
    draft.select(
        Variant::Fencepost,
        fixes::settings(Variant::Fencepost),
        runs,
    );
}

/// `None` unless every word names the rules of our broker.
fn fencepost_sets(value: &str) -> Option<Vec<RuleSet>> {
    let words = value
        .split([' ', '\t', ','])
        .filter(|word| !word.is_empty());
    let named = |word: &str| {
        RuleSet::ALL
            .into_iter()
            .find(|set| Variant::Fencepost.name(*set).eq_ignore_ascii_case(word))
    };
    let mut sets: Vec<_> = words.map(named).collect::<Option<_>>()?;
    sets.sort_short();
    sets.dedup();
    (!sets.is_empty()).then_some(sets)
}

/// Derives a scenario from another, as an option on the command line does.
pub trait Edit {
    /// This scenario with other fault budgets.
    fn with_budgets(&self, budgets: Budgets) -> Self;

    /// This scenario without its rule changes.
    fn without_settings(&self) -> Self;

    /// The same under the repaired protocol, `tv2-fixed`. Its only run is [`RuleSet::Tv2`], which may violate only
    /// [waived](waiver) properties.
    fn fixed(&self) -> Self;

    /// The same with the changes merged into Kafka since 4.4.0. Its only run is [`RuleSet::Tv2`].
    fn on_trunk(&self) -> Self;

    /// The same with the rules of our broker, under each of its rule sets.
    fn on_fencepost(&self) -> Self;

    /// This scenario with one more line, which overrides its own.
    fn with_line(&self, line: &str) -> Self;
}

impl Edit for Entry {
    fn with_budgets(&self, budgets: Budgets) -> Self {
        // An upgrade comes with the rules of a run.
        let budgets = budgets.with(Fault::Upgrade, 0);
        if self.scenario(RuleSet::Tv2).budgets == budgets {
            return self.clone();
        }
        let base = self.text_without(&[]);
        let none = format!("{base}{SEPARATOR}faults: none");
        let text = match budgets.faults().next() {
            Some(_) => format!("{none}{SEPARATOR}faults: {budgets}"),
            None => none,
        };
        named(&text).unwrap_or_else(|_| self.clone())
    }

    fn without_settings(&self) -> Self {
        if self.settings().is_empty() {
            return self.clone();
        }
        named(&self.text_without(&["rule"])).unwrap_or_else(|_| self.clone())
    }

    fn fixed(&self) -> Self {
        if self.is_fixed() {
            return self.clone();
        }
        let mut draft = self.clone();
        fix(&mut draft);
        let base = self.text_without(&["rules", "breaks"]);
        let mut key = format!("{base}{SEPARATOR}rules: {TV2_FIXED}");
        // Both lines stay, so that `contradictions` reports the one that has no effect.
        if self.has_line("routing") && self.scenario(RuleSet::Tv2).stale_routing {
            key += &format!("{SEPARATOR}routing: shared");
        }
        let waived: Vec<_> = draft.runs[0].1.iter().map(|id| id.name()).collect();
        if !self.is_built_in() && !waived.is_empty() {
            key += &format!("{SEPARATOR}breaks: tv2 {}", waived.join(" "));
        }
        draft.defined_by(key)
    }

    fn on_trunk(&self) -> Self {
        if self.is_on_trunk() {
            return self.clone();
        }
        let mut draft = self.clone();
        select_trunk(&mut draft);
        let base = self.text_without(&["rules", "breaks"]);
        let mut key = format!("{base}{SEPARATOR}rules: {TRUNK}");
        let known = Vec::from_iter(draft.runs[0].1.iter().map(|id| id.name()));
        if self.has_line("breaks") && !known.is_empty() {
            key += &format!("{SEPARATOR}breaks: tv2 {}", known.join(" "));
        }
        draft.defined_by(key)
    }

    fn on_fencepost(&self) -> Self {
        let sets = Vec::from_iter(
            self.runs
                .iter()
                .map(|(set, _)| Variant::Fencepost.name(*set)),
        );
        // `breaks: trunk` needs `rules: trunk`.
        let dropped: &[_] = if self.is_on_trunk() {
            &["rules", "breaks"]
        } else {
            &["rules"]
        };
        let text = format!(
            "{}{SEPARATOR}rules: {}",
            self.text_without(dropped),
            sets.join(", ")
        );
        let mut draft = self.clone();
        let declared = draft.runs.clone();
        select_fencepost(&mut draft, self.runs.iter().map(|(set, _)| *set).collect());
        if self.has_line("breaks") && !self.is_on_trunk() {
            draft.runs = declared;
        }
        draft.defined_by(text)
    }

    fn with_line(&self, line: &str) -> Self {
        named(&format!("{}{SEPARATOR}{line}", self.text_without(&[])))
            .unwrap_or_else(|_| self.clone())
    }
}
