//! Scenarios that a user writes, or derives from another with `like:`, `--rule` or `--rules`.

use super::catalogue::CATALOGUE;
use super::entry::{Definition, Entry, RuleSet};
use super::file_format::{Purpose, SEPARATOR, fields, has_takeover, reject_contradictory_rules};
use super::fixes::{TRUNK, TV2_FIXED, Variant, fix_routing};
use super::known_violations::{on_fencepost, on_trunk};
use super::lookup::find;
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::property_id::Id;
use crate::protocol::short_list::ShortList;
use crate::rules::Setting;
use crate::spelling;
use crate::syntax::{Unreadable, header_line, lines};

/// The built-in scenario with this name, or the one that the text defines: a file, or its lines joined by `;`.
/// Only the one-line form lets a rule override an earlier one, as `--rule` overrides a file.
///
/// # Errors
/// [`Unreadable`], with the line number, if the text is invalid.
pub fn named(text: &str) -> Result<&'static Entry, Unreadable> {
    read(text, Purpose::Search)
}

/// The scenario of a trace under these rules, which need not be one that a search accepts.
pub fn of_trace(text: &str, rules: RuleSet) -> Result<&'static Entry, Unreadable> {
    let entry = read(text, Purpose::Replay)?;
    let is_only_tv2 = !entry.has_line("rules") && has_takeover(&entry.scenario(RuleSet::Tv2));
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
    let stated: Vec<_> = lines(&text)
        .map(|(_, line)| line.replace(SEPARATOR, ","))
        .collect();
    let key = stated
        .join(";")
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    if is_file {
        reject_contradictory_rules(&text)?;
    }
    let draft = Definition::read(&text, purpose, like(&text)?, Definition::select)?;
    Ok(Definition { key, ..draft }.intern())
}

/// The built-in scenario that the text extends.
fn like(text: &str) -> Result<Option<&'static Entry>, Unreadable> {
    let Some(like) = fields(text)?.into_iter().rfind(|it| it.key == "like") else {
        return Ok(None);
    };
    let names = CATALOGUE.iter().map(|entry| entry.name);
    let entry = find(like.value).ok_or_else(|| Unreadable {
        line: like.line,
        what: format!(
            "no scenario `{}` in the protocol model, the only one that `like` extends",
            like.value
        ),
        expected: spelling::expected("one of its scenarios", like.value, names),
    })?;
    Ok(Some(entry))
}

impl Definition {
    /// Selects the rules that a `rules:` line names. Returns false if they are Kafka's.
    fn select(&mut self, rules: &str) -> bool {
        if rules.eq_ignore_ascii_case(TV2_FIXED) {
            self.fix();
        } else if rules.eq_ignore_ascii_case(TRUNK) {
            self.select_trunk();
        } else if let Some(sets) = fencepost_sets(rules) {
            self.select_fencepost(sets);
        } else {
            return false;
        }
        true
    }

    /// Selects `tv2-fixed`, keeping only those known violations of TV2 that are waived.
    fn fix(&mut self) {
        let tv2 = self.runs.iter().filter(|(set, _)| *set == RuleSet::Tv2);
        let known = tv2.flat_map(|(_, ids)| ids).copied();
        let waived = known.filter(|id| self.scenario.waiver(*id).is_some());
        self.runs = vec![(RuleSet::Tv2, waived.collect())];
        self.variant = Variant::Fixed;
        fix_routing(&mut self.scenario);
    }

    /// Selects `trunk`, with the known violations of TV2 unless the catalogue has others.
    fn select_trunk(&mut self) {
        let tv2 = self.runs.iter().filter(|(set, _)| *set == RuleSet::Tv2);
        let inherited = tv2.flat_map(|(_, ids)| ids).copied().collect();
        let known = on_trunk(self.like.unwrap_or(&self.name)).map_or(inherited, <[Id]>::to_vec);
        self.runs = vec![(RuleSet::Tv2, known)];
        self.variant = Variant::Trunk;
    }

    /// Selects the rules of our broker under these rule sets, with the known violations whose cause they do not remove.
    fn select_fencepost(&mut self, sets: Vec<RuleSet>) {
        let known = |set| Some(on_fencepost(find(self.like?)?, set));
        self.runs = sets
            .into_iter()
            .map(|set| (set, known(set).unwrap_or_default()))
            .collect();
        self.variant = Variant::Fencepost;
    }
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
