//! Scenarios that somebody wrote down, in a file or in one line:
//!
//! ```text
//! scenario: two-instances
//! says: The second instance starts while the first one still commits.
//! rules: tv2
//! P: id 0, 2 transactions, send p0, send p1
//! Q: id 0, send p0, commit offset
//! start: id 0 at 42/32764, next producer id 73
//! faults: timer 1, election 1
//! rule: log.timer_bumps_epoch=off
//! ```
//!
//! `like: NAME` begins with a scenario of the catalogue, and what follows changes it. So a rule that was changed by hand
//! is a scenario too: `like: late;rule: log.timer_bumps_epoch=off`.

mod bounds;
mod clauses;
mod print;
mod read;

pub use read::KEYS;

use super::entry::{Build, Entry, Profile, RuleSet, Written};
use super::fixes::TV2_FIXED;
use super::lookup::find;
use crate::fault::{Budgets, Fault};
use crate::property_id::Id;
use crate::rules::Setting;
use crate::syntax::{Unreadable, header_line, lines};
use read::Draft;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

/// Between the lines of a scenario that stands in one line.
const BREAK: char = ';';

/// Every scenario that was written down, by its word. They are found again and never dropped: whoever holds a scenario,
/// a trace say, holds it for ever, as those of the catalogue.
static WRITTEN: Mutex<BTreeMap<String, &'static Entry>> = Mutex::new(BTreeMap::new());

/// The scenario of the catalogue with this name, or the one that the text describes: a file, or the same in one line
/// with `;` between the lines. In one line a later rule may take back an earlier one, as where a command line changes what a
/// file says; in a file it may not.
///
/// # Errors
/// [`Unreadable`] with the line for a text that names or describes none.
pub fn named(text: &str) -> Result<&'static Entry, Unreadable> {
    if let Some(entry) = find(text.trim()) {
        return Ok(entry);
    }
    // As one line it has no line of its own to name, so that both forms are read alike.
    let is_file = text.contains('\n');
    let text = match is_file {
        true => text.to_owned(),
        false => text.replace(BREAK, "\n"),
    };
    // A description may contain the separator of the one-line form.
    let said: Vec<_> = lines(&text)
        .map(|(_, line)| line.replace(BREAK, ","))
        .collect();
    let word = said
        .join(";")
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    if let Some(known) = known().get(&word) {
        return Ok(known);
    }
    let draft = match is_file {
        true => Draft::read_file(&text)?,
        false => Draft::read(&text)?,
    };
    Ok(keep(word, draft))
}

impl Entry {
    /// The same with rules changed by hand.
    pub fn with_settings(&'static self, settings: &[Setting]) -> &'static Self {
        if settings.is_empty() {
            return self;
        }
        let base = self.text_without(&[]);
        let changes: String = settings
            .iter()
            .map(|it| format!("{BREAK}rule: {it}"))
            .collect();
        let word = base + &changes;
        let mut draft = Draft::of(self);
        settings.iter().for_each(|it| draft.set(it.clone()));
        keep(word, draft)
    }

    /// The same with budgets for these faults alone.
    pub fn with_faults(&'static self, budgets: Budgets) -> &'static Self {
        // An upgrade comes with the rules of a run.
        let budgets = budgets.with(Fault::Upgrade, 0);
        if self.scenario(RuleSet::Tv2).budgets == budgets {
            return self;
        }
        let base = self.text_without(&[]);
        let none = format!("{base}{BREAK}faults: none");
        named(&format!("{none}{BREAK}faults: {budgets}")).unwrap_or(self)
    }

    /// The same without the rules that were changed by hand.
    pub fn without_settings(&'static self) -> &'static Self {
        if self.settings().is_empty() {
            return self;
        }
        named(&self.text_without(&["rule"])).unwrap_or(self)
    }

    /// The same under the repaired protocol, `tv2-fixed`. Its only run is [`RuleSet::Tv2`], which may violate only
    /// [waived](super::Scenario::waiver) properties.
    pub fn fixed(&'static self) -> &'static Self {
        if self.is_fixed() {
            return self;
        }
        let mut draft = Draft::of(self);
        draft.fix();
        let base = self.text_without(&["rules", "breaks", "routing"]);
        let mut word = format!("{base}{BREAK}rules: {TV2_FIXED}");
        let waived: Vec<_> = draft.runs[0].1.iter().map(|id| id.name()).collect();
        if !self.is_built_in() && !waived.is_empty() {
            word += &format!("{BREAK}breaks: tv2 {}", waived.join(" "));
        }
        keep(word, draft)
    }

    /// The scenario in one line, without the lines that have these keys.
    fn text_without(&self, keys: &[&str]) -> String {
        if self.is_built_in() {
            return format!("like: {}", self.name);
        }
        let is_dropped = |(key, _): (&str, _)| keys.iter().any(|it| it.eq_ignore_ascii_case(key));
        let lines = self.word().split(BREAK);
        Vec::from_iter(lines.filter(|line| !header_line(line).is_some_and(is_dropped))).join(";")
    }
}

fn known() -> std::sync::MutexGuard<'static, BTreeMap<String, &'static Entry>> {
    WRITTEN.lock().unwrap_or_else(PoisonError::into_inner)
}

fn keep(word: String, draft: Draft) -> &'static Entry {
    if let Some(known) = known().get(&word) {
        return known;
    }
    let runs = draft.runs.into_iter();
    let runs: Vec<(RuleSet, &'static [Id])> = runs.map(|(set, ids)| (set, &*ids.leak())).collect();
    let written: &'static Written = Box::leak(Box::new(Written {
        scenario: draft.scenario,
        fixed: draft.fixed,
        settings: draft.settings,
        word: word.clone(),
    }));
    let entry: &'static Entry = Box::leak(Box::new(Entry {
        name: draft.name.leak(),
        says: draft.says.leak(),
        profile: Profile::Named,
        runs: runs.leak(),
        build: Build::Written(written),
    }));
    known().entry(word).or_insert(entry)
}
