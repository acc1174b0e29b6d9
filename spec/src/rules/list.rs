//! The rules as a list, and changes of them by hand: `end_txn.bump_epoch_at_prepare=off`.

use super::Rules;
use super::compat::{self, Cells};
use crate::types::TransactionVersion;
use crate::words::nearest;
use std::fmt;
use thiserror::Error;

/// One rule: a field of [`Rules`].
#[derive(Clone, Copy, Debug)]
pub struct Rule {
    /// Its key: `end_txn.bump_epoch_at_prepare`.
    pub key: &'static str,
    pub(super) says: &'static str,
    /// Where it comes from: proposals and issues of Apache Kafka.
    pub source: &'static str,
    pub(super) get: fn(&Rules) -> String,
    pub(super) set: fn(&mut Rules, &str) -> bool,
    pub(super) choices: fn() -> Vec<String>,
    pub(super) others: fn(&Rules) -> Vec<String>,
}

impl Rule {
    /// What it says when it is on, in a sentence.
    pub fn says(&self) -> &'static str {
        self.says.trim_start()
    }

    /// Its value in these rules.
    pub fn value(&self, rules: &Rules) -> String {
        (self.get)(rules)
    }

    /// What it may be: every value, or where there are many what they look like.
    pub fn choices(&self) -> Vec<String> {
        (self.choices)()
    }

    /// The rule with every other value that it may have, one change each: a number with those beside it, an order with
    /// any two in each other's place.
    pub fn others(&'static self, rules: &Rules) -> impl Iterator<Item = Setting> {
        let setting = move |value| Setting { rule: self, value };
        (self.others)(rules).into_iter().map(setting)
    }
}

/// A rule and the value that it is to have.
#[derive(Clone, Debug)]
pub struct Setting {
    /// The rule.
    pub rule: &'static Rule,
    value: String,
}

/// A text that changes no rule.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{what}; expected {expected}")]
pub struct NoSetting {
    /// What is wrong.
    pub what: String,
    /// What was expected.
    pub expected: String,
}

impl Setting {
    /// Reads `KEY=VALUE`, in letters of either case.
    ///
    /// # Errors
    /// [`NoSetting`] with the nearest keys, or with the values that the rule may have.
    pub fn read(text: &str) -> Result<Self, NoSetting> {
        let Some((key, value)) = text.split_once('=') else {
            return Err(NoSetting {
                what: format!("`{text}` is not KEY=VALUE"),
                expected: "a rule and its value, as in end_txn.bump_epoch_at_prepare=off"
                    .to_owned(),
            });
        };
        let (key, value) = (key.trim(), value.trim());
        let known = || Rules::all().chain(Rules::later());
        let rule = known().find(|rule| rule.key.eq_ignore_ascii_case(key));
        let rule = rule.ok_or_else(|| NoSetting {
            what: format!("no rule `{key}`"),
            expected: nearest(key, known().map(|rule| rule.key)).join(" or "),
        })?;
        let mut scratch = Rules::kafka(TransactionVersion::Tv2);
        if !(rule.set)(&mut scratch, value) {
            return Err(NoSetting {
                what: format!("`{value}` is not a value of {}", rule.key),
                expected: rule.choices().join(" or "),
            });
        }
        // As the rule writes it, whatever the letter case.
        let value = rule.value(&scratch);
        Ok(Self { rule, value })
    }

    /// Changes the rules.
    pub fn apply(&self, rules: &mut Rules) {
        let known = (self.rule.set)(rules, &self.value);
        debug_assert!(known, "it was read when it was made");
    }

    /// What the rule is to be.
    pub fn value(&self) -> &str {
        &self.value
    }

    /// What has to be changed in one value of the rules to have the other: a mutant, say, as it is written by hand.
    pub fn between(from: &Rules, to: &Rules) -> Vec<Self> {
        let changed = Rules::all().filter(|rule| rule.value(from) != rule.value(to));
        let setting = |rule: &'static Rule| Self {
            rule,
            value: rule.value(to),
        };
        changed.map(setting).collect()
    }

    /// Whether nothing is left of this one where `later` follows it.
    pub(crate) fn is_replaced_by(&self, later: &Self) -> bool {
        let [both, alone] = [&[self, later][..], &[later]].map(applied);
        self.rule.key == later.rule.key && both == alone
    }

    /// Whether these can be set together, in any order.
    ///
    /// # Errors
    /// [`NoSetting`] names the first that takes back an earlier one.
    pub fn agree(settings: &[Self]) -> Result<(), NoSetting> {
        let mut settings_in_order = settings.iter().enumerate();
        settings_in_order.try_for_each(|(at, later)| later.agrees_with(&settings[..at]))
    }

    /// Rejects a setting that contradicts an earlier one.
    pub(crate) fn agrees_with(&self, earlier: &[Self]) -> Result<(), NoSetting> {
        let conflicts = |other: &&Self| applied(&[other, self]) != applied(&[self, other]);
        match earlier.iter().find(conflicts) {
            Some(other) => Err(NoSetting {
                what: format!("`{self}` contradicts `{other}`"),
                expected: "one of them".to_owned(),
            }),
            None => Ok(()),
        }
    }
}

/// Kafka's rules with these settings applied.
fn applied(settings: &[&Setting]) -> (Rules, Cells) {
    edited(
        Rules::kafka(TransactionVersion::Tv2),
        settings.iter().copied(),
    )
}

/// Applies settings, keeping the EndTxn overrides in a table of their own.
fn edited<'a>(mut rules: Rules, settings: impl Iterator<Item = &'a Setting>) -> (Rules, Cells) {
    let mut cells = compat::of(rules.end_txn.cell.take());
    for setting in settings {
        setting.apply(&mut rules);
        match rules.end_txn.cell.take() {
            added @ Some(_) => cells.extend(compat::of(added)),
            // A setting that adds no override may remove some.
            None => cells.retain(|cell, row| {
                rules.end_txn.cell = Some((*cell, *row));
                setting.apply(&mut rules);
                rules.end_txn.cell.take().is_some()
            }),
        }
    }
    (rules, cells)
}

impl Rules {
    /// These rules with the settings applied in order.
    pub(crate) fn with(self, settings: &[Setting]) -> Self {
        let (mut rules, cells) = edited(self, settings.iter());
        rules.end_txn.cell = compat::rule(cells);
        rules
    }
}

impl PartialEq for Setting {
    fn eq(&self, other: &Self) -> bool {
        (self.rule.key, &self.value) == (other.rule.key, &other.value)
    }
}

impl Eq for Setting {}

/// As it is read.
impl fmt::Display for Setting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.rule.key, self.value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mutants::MUTANTS;
    use crate::types::TransactionVersion::{Tv1, Tv2};
    use std::collections::BTreeSet;

    /// The paths of all fields, by the text that is derived from the struct itself.
    fn fields(rules: &Rules) -> BTreeSet<String> {
        let (mut found, mut group) = (BTreeSet::new(), String::new());
        for line in format!("{rules:#?}").lines() {
            let indent = line.len() - line.trim_start().len();
            let Some((name, rest)) = line.trim_start().split_once(": ") else {
                continue;
            };
            match (indent, rest.ends_with("Rules {")) {
                (4, true) => group = format!("{name}."),
                (4, false) => drop(found.insert(name.to_owned())),
                (8, _) => drop(found.insert(format!("{group}{name}"))),
                _ => {}
            }
        }
        found
    }

    #[test]
    fn every_field_is_listed_once_and_says_where_it_comes_from() {
        let listed: Vec<_> = Rules::all().map(|rule| rule.key.to_owned()).collect();
        let unique: BTreeSet<_> = listed.iter().cloned().collect();
        assert_eq!(listed.len(), unique.len());
        assert_eq!(unique, fields(&Rules::kafka(Tv1)));
        for rule in Rules::all() {
            assert!(rule.says().ends_with('.'), "{}", rule.key);
            let kafkas = rule.source.starts_with("KIP-") || rule.source.starts_with("KAFKA-");
            assert!(kafkas && !rule.choices().is_empty(), "{}", rule.key);
        }
    }

    #[test]
    fn every_rule_has_other_values_and_each_is_a_change() {
        for version in [Tv1, Tv2] {
            let right = Rules::kafka(version);
            for rule in Rules::all() {
                let others: Vec<_> = rule.others(&right).collect();
                assert!(!others.is_empty(), "{}", rule.key);
                for setting in others {
                    let mut changed = right.clone();
                    setting.apply(&mut changed);
                    assert_eq!(Setting::between(&right, &changed), [setting]);
                }
            }
        }
    }

    #[test]
    fn every_mutant_is_a_list_of_settings() {
        for version in [Tv1, Tv2] {
            let right = Rules::kafka(version);
            for mutant in MUTANTS {
                let mut edited = right.clone();
                (mutant.edit)(&mut edited);
                let mut by_hand = right.clone();
                for setting in Setting::between(&right, &edited) {
                    let read = Setting::read(&setting.to_string());
                    assert_eq!(read.as_ref(), Ok(&setting));
                    setting.apply(&mut by_hand);
                }
                assert_eq!(by_hand, edited, "{}", mutant.id);
            }
        }
    }

    #[test]
    fn a_wrong_word_gets_the_nearest_right_ones() {
        let wrong = |text: &str| Setting::read(text).map_err(|error| error.to_string());
        for (text, expected) in [
            ("end_txn.bump_epoch=off", "end_txn.bump_epoch_at_prepare"),
            ("bump_epoch_at_prepare=off", "end_txn.bump_epoch_at_prepare"),
            ("log.timer_bumps=off", "log.timer_bumps_epoch"),
            ("log.timer_bumps_epoch=maybe", "expected on or off"),
            ("produce.open_rule=no", "same_epoch or any_epoch"),
            ("produce.window=0", "a number from 1 to 255"),
            (
                "log.timer_bumps_epoch",
                "as in end_txn.bump_epoch_at_prepare=off",
            ),
        ] {
            assert!(
                wrong(text).is_err_and(|it| it.contains(expected)),
                "{text}: {:?}",
                wrong(text)
            );
        }
        let read = Setting::read(" Produce.Open_Rule = AnyEpoch ");
        assert_eq!(
            read.map(|it| it.to_string()).as_deref(),
            Ok("produce.open_rule=any_epoch")
        );
    }
}
