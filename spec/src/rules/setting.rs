//! Rules by key, and settings that change them: `end_txn.bump_epoch_at_prepare=off`.

use super::Rules;
use super::compat::TooManyTables;
use super::editable::{EditableRules, Field};
use super::extended::ExtendedRules;
use super::later::TRUNK;
use super::repairs::REPAIRS;
use crate::spelling;
use std::fmt;
use thiserror::Error;

/// One rule: a field of [`Rules`].
#[derive(Clone, Copy, Debug)]
pub struct Rule {
    /// Its key: `end_txn.bump_epoch_at_prepare`.
    pub key: &'static str,
    pub(super) description: &'static str,
    /// The KIPs and Kafka issues that define it.
    pub source: &'static str,
    pub(super) field: fn(&mut EditableRules) -> Box<dyn Field + '_>,
}

impl Rule {
    /// A description of the behaviour when the rule is on.
    pub fn says(&self) -> &'static str {
        self.description.trim_start()
    }

    /// Its value in these rules.
    pub fn value(&self, rules: &Rules) -> String {
        (self.field)(&mut rules.into()).value()
    }

    /// Every valid value, or a description of the syntax if there are many.
    pub fn choices(&self) -> Vec<String> {
        (self.field)(&mut EditableRules::kafka()).choices()
    }

    /// The settings that differ from `rules` by one change, such as an adjacent number or two swapped guards.
    pub fn others(&'static self, rules: &Rules) -> impl Iterator<Item = Setting> {
        let values = (self.field)(&mut rules.into()).mutations();
        values
            .into_iter()
            .map(move |value| Setting { rule: self, value })
    }
}

/// An assignment of a value to a rule.
#[derive(Clone, Debug)]
pub struct Setting {
    /// The rule.
    pub rule: &'static Rule,
    value: String,
}

/// An invalid setting.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{what}; expected {expected}")]
pub struct NoSetting {
    /// What is wrong.
    pub what: String,
    /// What was expected.
    pub expected: String,
}

impl Setting {
    /// Parses `KEY=VALUE`, ignoring case.
    ///
    /// # Errors
    /// [`NoSetting`] with the nearest keys, or with the valid values.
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
            expected: spelling::expected("a rule's key", key, known().map(|rule| rule.key)),
        })?;
        let mut scratch = EditableRules::kafka();
        let mut field = (rule.field)(&mut scratch);
        field.set(value).ok_or_else(|| NoSetting {
            what: format!("`{value}` is not a value of {}", rule.key),
            expected: field.choices().join(" or "),
        })?;
        let value = field.value();
        Ok(Self { rule, value })
    }

    /// Changes the rules.
    ///
    /// # Panics
    /// If the process has built several hundred distinct rule sets that each have a repair or override more than one
    /// EndTxn cell.
    pub fn apply(&self, rules: &mut Rules) {
        *rules = rules.with(std::slice::from_ref(self)).expect("a free key");
    }

    fn edit(&self, rules: &mut EditableRules) {
        let result = (self.rule.field)(rules).set(&self.value);
        debug_assert!(result.is_some(), "settings are validated on construction");
    }

    /// The value, in canonical form.
    pub fn value(&self) -> &str {
        &self.value
    }

    /// The settings that turn `from` into `to`.
    pub fn between(from: &Rules, to: &Rules) -> Vec<Self> {
        let rules = Rules::all().chain(REPAIRS).chain(TRUNK);
        let changed = rules.filter(|rule| rule.value(from) != rule.value(to));
        let setting = |rule: &'static Rule| Self {
            rule,
            value: rule.value(to),
        };
        changed.map(setting).collect()
    }

    /// Whether this setting has no effect when `later` follows it.
    pub(crate) fn is_replaced_by(&self, later: &Self) -> bool {
        let [both, alone] = [&[self, later][..], &[later]].map(applied);
        self.rule.key == later.rule.key && both == alone
    }

    /// Checks that the result of these settings does not depend on their order.
    ///
    /// # Errors
    /// [`NoSetting`] names the first that contradicts an earlier one.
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
fn applied(settings: &[&Setting]) -> EditableRules {
    let mut rules = EditableRules::kafka();
    settings.iter().for_each(|it| it.edit(&mut rules));
    rules
}

impl Rules {
    /// These rules with the settings applied in order.
    pub(crate) fn with(&self, settings: &[Setting]) -> Result<Self, TooManyTables> {
        let mut rules = EditableRules::from(self);
        settings.iter().for_each(|it| it.edit(&mut rules));
        rules.into_rules()
    }
}

impl ExtendedRules {
    /// Kafka's, with the settings applied in order.
    pub(crate) fn of(settings: &[Setting]) -> Self {
        applied(&Vec::from_iter(settings)).extended
    }
}

impl PartialEq for Setting {
    fn eq(&self, other: &Self) -> bool {
        (self.rule.key, &self.value) == (other.rule.key, &other.value)
    }
}

impl Eq for Setting {}

/// `KEY=VALUE`.
impl fmt::Display for Setting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.rule.key, self.value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mutants::MUTANTS;
    use crate::protocol::types::TransactionVersion::{Tv1, Tv2};
    use std::collections::BTreeSet;

    #[test]
    fn every_rule_is_listed_once_with_a_description_and_source() {
        let listed: Vec<_> = Rules::all().map(|rule| rule.key.to_owned()).collect();
        let unique: BTreeSet<_> = listed.iter().cloned().collect();
        assert_eq!(listed.len(), unique.len());
        for rule in Rules::all() {
            assert!(rule.says().ends_with('.'), "{}", rule.key);
            let kafkas = rule.source.starts_with("KIP-") || rule.source.starts_with("KAFKA-");
            assert!(kafkas && !rule.choices().is_empty(), "{}", rule.key);
        }
    }

    #[test]
    fn every_rule_has_alternative_values_that_take_effect() {
        for version in [Tv1, Tv2] {
            let right = Rules::kafka(version);
            for rule in Rules::all().chain(REPAIRS).chain(TRUNK) {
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
    fn invalid_settings_get_suggestions() {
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
