//! A scenario that a user writes, or derives from another with `like:` or `--rule`. Its text, in one line, is its key.

use super::catalogue::CATALOGUE;
use super::entry::Entry;
use super::file_format::{Purpose, SEPARATOR, fields, reject_contradictory_rules};
use crate::rules::Setting;
use crate::spelling;
use crate::syntax::{Unreadable, header_line, lines};

impl Entry {
    /// The built-in scenario with this name, or the one that the text defines: a file, or its lines joined by `;`.
    ///
    /// `find` looks up a built-in scenario. `select` applies a `rules:` line that names a [variant](super::Variant), and returns whether
    /// it did. `fencepost_spec_models::scenarios::named` supplies both.
    ///
    /// # Errors
    /// [`Unreadable`], with the line number, if the text is invalid.
    pub fn parse(
        text: &str,
        purpose: Purpose,
        find: fn(&str) -> Option<Self>,
        select: fn(&mut Self, &str) -> bool,
    ) -> Result<Self, Unreadable> {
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
        let draft = Self::read(&text, purpose, like(&text, find)?, select)?;
        Ok(draft.defined_by(key))
    }

    /// This scenario with the settings applied.
    pub fn with_settings(&self, settings: &[Setting]) -> Self {
        if settings.is_empty() {
            return self.clone();
        }
        let base = self.text_without(&[]);
        let changes: String = settings
            .iter()
            .map(|it| format!("{SEPARATOR}rule: {it}"))
            .collect();
        let key = base + &changes;
        let mut draft = self.clone();
        settings.iter().for_each(|it| draft.set(it.clone()));
        draft.defined_by(key)
    }

    /// Whether a user's text defines it and has a line with this key.
    #[doc(hidden)]
    pub fn has_line(&self, key: &str) -> bool {
        let mut lines = self.word().split(SEPARATOR).filter_map(header_line);
        lines.any(|(own, _)| own.eq_ignore_ascii_case(key))
    }

    /// The scenario in one line, without the lines that have these keys.
    pub fn text_without(&self, keys: &[&str]) -> String {
        if self.is_built_in() {
            return format!("like: {}", self.name);
        }
        let is_dropped = |(key, _): (&str, _)| keys.iter().any(|it| it.eq_ignore_ascii_case(key));
        let lines = self.word().split(SEPARATOR);
        Vec::from_iter(lines.filter(|line| !header_line(line).is_some_and(is_dropped))).join(";")
    }
}

/// The built-in scenario that the text extends.
fn like(text: &str, find: fn(&str) -> Option<Entry>) -> Result<Option<Entry>, Unreadable> {
    let Some(like) = fields(text)?.into_iter().rfind(|it| it.key == "like") else {
        return Ok(None);
    };
    let names = CATALOGUE.iter().map(|entry| entry.name.as_str());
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

/// Parses a scenario that needs only the catalogue and Kafka's rules.
#[cfg(test)]
pub(crate) fn named(text: &str) -> Result<Entry, Unreadable> {
    Entry::parse(
        text,
        Purpose::Search,
        |name| super::lookup::find(name).cloned(),
        |_, _| false,
    )
}
