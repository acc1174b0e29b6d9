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
use super::lookup::find;
use crate::fault::{Budgets, Fault};
use crate::property_id::Id;
use crate::rules::Setting;
use crate::syntax::{Unreadable, lines};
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
        let base = match self.is_built_in() {
            true => format!("like: {}", self.name),
            false => self.word().to_owned(),
        };
        let changes: String = settings
            .iter()
            .map(|it| format!("{BREAK}rule: {it}"))
            .collect();
        let word = base + &changes;
        if let Some(known) = known().get(&word) {
            return known;
        }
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
        let base = match self.is_built_in() {
            true => format!("like: {}", self.name),
            false => self.word().to_owned(),
        };
        let none = format!("{base}{BREAK}faults: none");
        named(&format!("{none}{BREAK}faults: {budgets}")).unwrap_or(self)
    }

    /// The same without the rules that were changed by hand.
    pub fn without_settings(&'static self) -> &'static Self {
        if self.settings().is_empty() {
            return self;
        }
        let rest = self
            .word()
            .split(BREAK)
            .filter(|line| !line.trim_start().starts_with("rule"));
        named(&rest.collect::<Vec<_>>().join(";")).unwrap_or(self)
    }
}

fn known() -> std::sync::MutexGuard<'static, BTreeMap<String, &'static Entry>> {
    WRITTEN.lock().unwrap_or_else(PoisonError::into_inner)
}

fn keep(word: String, draft: Draft) -> &'static Entry {
    let runs = draft.runs.into_iter();
    let runs: Vec<(RuleSet, &'static [Id])> = runs.map(|(set, ids)| (set, &*ids.leak())).collect();
    let written: &'static Written = Box::leak(Box::new(Written {
        scenario: draft.scenario,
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
