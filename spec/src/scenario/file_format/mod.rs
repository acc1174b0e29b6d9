//! User-defined scenarios, in a file or in one line:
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
//! `like: NAME` starts from a built-in scenario, and the other lines modify it. A rule change is therefore
//! a scenario too: `like: late;rule: log.timer_bumps_epoch=off`.

mod bounds;
mod clauses;
mod contradictions;
mod fields;
mod parse;
mod print;

pub use fields::KEYS;

use bounds::Purpose;

use super::entry::{Definition, Entry, RuleSet};
use super::fixes::{TRUNK, TV2_FIXED, Variant};
use super::lookup::find;
use crate::protocol::fault::{Budgets, Fault};
use crate::rules::Setting;
use crate::syntax::{Unreadable, header_line, lines};

/// Separates lines in the one-line form.
const SEPARATOR: char = ';';

/// The built-in scenario with this name, or the one that the text defines: a file, or its lines joined by `;`.
/// Only the one-line form lets a rule override an earlier one, as `--rule` overrides a file.
///
/// # Errors
/// [`Unreadable`], with the line number, if the text is invalid.
pub fn named(text: &str) -> Result<&'static Entry, Unreadable> {
    read(text, Purpose::Search)
}

/// The scenario of a trace under these rules, which need not be one that a search accepts.
pub(crate) fn of_trace(text: &str, rules: RuleSet) -> Result<&'static Entry, Unreadable> {
    let entry = read(text, Purpose::Replay)?;
    let is_only_tv2 =
        !entry.has_line("rules") && parse::has_takeover(&entry.scenario(RuleSet::Tv2));
    match is_only_tv2 && rules != RuleSet::Tv2 {
        true => read(
            &format!("{text}{SEPARATOR}rules: {}", rules.name()),
            Purpose::Replay,
        ),
        false => Ok(entry),
    }
}

fn read(text: &str, purpose: Purpose) -> Result<&'static Entry, Unreadable> {
    // A shell's `$(cat FILE)` keeps the byte order mark.
    let text = text.trim_start_matches('\u{feff}');
    if let Some(entry) = find(text.trim()) {
        return Ok(entry);
    }
    let is_file = text.contains('\n');
    let text = match is_file {
        true => text.to_owned(),
        false => text.replace(SEPARATOR, "\n"),
    };
    // A description may contain the separator of the one-line form.
    let fields: Vec<_> = lines(&text)
        .map(|(_, line)| line.replace(SEPARATOR, ","))
        .collect();
    let key = fields
        .join(";")
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    let draft = match is_file {
        true => Definition::read_file(&text, purpose)?,
        false => Definition::read(&text, purpose)?,
    };
    Ok(Definition { key, ..draft }.intern())
}

impl Entry {
    /// This scenario with the settings applied.
    pub fn with_settings(&'static self, settings: &[Setting]) -> &'static Self {
        if settings.is_empty() {
            return self;
        }
        let base = self.text_without(&[]);
        let changes: String = settings
            .iter()
            .map(|it| format!("{SEPARATOR}rule: {it}"))
            .collect();
        let key = base + &changes;
        let mut draft = Definition::of(self);
        settings.iter().for_each(|it| draft.set(it.clone()));
        Definition { key, ..draft }.intern()
    }

    /// This scenario with other fault budgets.
    pub fn with_budgets(&'static self, budgets: Budgets) -> &'static Self {
        // An upgrade comes with the rules of a run.
        let budgets = budgets.with(Fault::Upgrade, 0);
        if self.scenario(RuleSet::Tv2).budgets == budgets {
            return self;
        }
        let base = self.text_without(&[]);
        let none = format!("{base}{SEPARATOR}faults: none");
        let text = match budgets.faults().next() {
            Some(_) => format!("{none}{SEPARATOR}faults: {budgets}"),
            None => none,
        };
        named(&text).unwrap_or(self)
    }

    /// This scenario without its rule changes.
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
        let mut draft = Definition::of(self);
        draft.fix();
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
        Definition { key, ..draft }.intern()
    }

    /// The same with the changes merged into Kafka since 4.4.0. Its only run is [`RuleSet::Tv2`].
    pub fn on_trunk(&'static self) -> &'static Self {
        if self.is_on_trunk() {
            return self;
        }
        let mut draft = Definition::of(self);
        draft.select_trunk();
        let base = self.text_without(&["rules", "breaks"]);
        let mut key = format!("{base}{SEPARATOR}rules: {TRUNK}");
        let known = Vec::from_iter(draft.runs[0].1.iter().map(|id| id.name()));
        if self.has_line("breaks") && !known.is_empty() {
            key += &format!("{SEPARATOR}breaks: tv2 {}", known.join(" "));
        }
        Definition { key, ..draft }.intern()
    }

    /// The same with the rules of our broker, under each of its rule sets.
    #[doc(hidden)]
    pub fn on_fencepost(&'static self) -> &'static Self {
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
        let mut draft = Definition::of(self);
        let declared = draft.runs.clone();
        draft.select_fencepost(self.runs.iter().map(|(set, _)| *set).collect());
        if self.has_line("breaks") && !self.is_on_trunk() {
            draft.runs = declared;
        }
        Definition { key: text, ..draft }.intern()
    }

    /// Whether a user's text defines it and has a line with this key.
    #[doc(hidden)]
    pub fn has_line(&self, key: &str) -> bool {
        let mut lines = self.word().split(SEPARATOR).filter_map(header_line);
        lines.any(|(own, _)| own.eq_ignore_ascii_case(key))
    }

    /// This scenario with one more line, which overrides its own.
    #[doc(hidden)]
    pub fn with_line(&'static self, line: &str) -> &'static Self {
        named(&format!("{}{SEPARATOR}{line}", self.text_without(&[]))).unwrap_or(self)
    }

    /// The scenario in one line, without the lines that have these keys.
    fn text_without(&self, keys: &[&str]) -> String {
        if self.is_built_in() {
            return format!("like: {}", self.name);
        }
        let is_dropped = |(key, _): (&str, _)| keys.iter().any(|it| it.eq_ignore_ascii_case(key));
        let lines = self.word().split(SEPARATOR);
        Vec::from_iter(lines.filter(|line| !header_line(line).is_some_and(is_dropped))).join(";")
    }
}
