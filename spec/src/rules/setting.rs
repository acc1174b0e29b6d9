//! Rules by key, and settings that change them: `end_txn.bump_epoch_at_prepare=off`.

use super::groups::{FIELDS, KAFKA, ProtocolRules, Rule};
use super::late_commit::LATE_COMMIT_IS_FENCED;
use crate::spelling;
use std::fmt;
use thiserror::Error;

impl Rule {
    /// Every rule, grouped by component. Kafka's come first.
    pub fn all() -> impl Iterator<Item = &'static Self> + Clone {
        let (kafkas, others) = FIELDS.split_at(FIELDS.partition_point(Self::is_in_kafka));
        kafkas.iter().chain([&LATE_COMMIT_IS_FENCED]).chain(others)
    }

    /// False for a rule that Kafka 4.4.0 lacks: a repair, an assumption, or the behaviour of another release.
    pub fn is_in_kafka(&self) -> bool {
        let others = ["later.", "repair.", "earlier.", "assume.", "allow."];
        !others.iter().any(|group| self.key.starts_with(group))
    }

    /// A description of the behaviour when the rule is on.
    pub fn description(&self) -> &'static str {
        self.description.trim_start()
    }

    /// Every valid value, or a description of the syntax if there are many.
    pub fn choices(&self) -> Vec<String> {
        let mut rules = KAFKA;
        (self.field)(&mut rules).choices()
    }
}

impl ProtocolRules {
    /// Changes one rule.
    pub fn set(&mut self, setting: &Setting) {
        let result = (setting.rule.field)(self).set(&setting.value);
        debug_assert!(result.is_some(), "settings are validated on construction");
    }

    /// The value of a rule, in canonical form.
    pub fn value(&self, rule: &Rule) -> String {
        (rule.field)(&mut self.clone()).value()
    }

    /// The settings of a rule that differ from its value by one change, such as an adjacent number or two swapped guards.
    pub fn mutations(&self, rule: &'static Rule) -> Vec<Setting> {
        let values = (rule.field)(&mut self.clone()).mutations().into_iter();
        values.map(|value| Setting { rule, value }).collect()
    }

    /// The settings that turn these rules into `target`.
    pub fn settings_to(&self, target: &Self) -> Vec<Setting> {
        let mut settings = Vec::new();
        for rule in FIELDS {
            let value = target.value(rule);
            if value != self.value(rule) {
                settings.push(Setting { rule, value });
            }
        }
        settings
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
        let rule = Rule::all().find(|rule| rule.key.eq_ignore_ascii_case(key));
        let rule = rule.ok_or_else(|| NoSetting {
            what: format!("no rule `{key}`"),
            expected: spelling::expected("a rule's key", key, Rule::all().map(|rule| rule.key)),
        })?;
        let mut scratch = KAFKA;
        let mut field = (rule.field)(&mut scratch);
        field.set(value).ok_or_else(|| NoSetting {
            what: format!("`{value}` is not a value of {}", rule.key),
            expected: field.choices().join(" or "),
        })?;
        let value = field.value();
        Ok(Self { rule, value })
    }

    /// The value, in canonical form.
    pub fn value(&self) -> &str {
        &self.value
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
fn applied(settings: &[&Setting]) -> ProtocolRules {
    let mut rules = KAFKA;
    for setting in settings {
        rules.set(setting);
    }
    rules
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
    use crate::protocol::types::TransactionVersion::{Tv1, Tv2};
    use std::collections::BTreeSet;

    #[test]
    fn every_rule_is_listed_once_with_a_description_and_source() {
        let listed: Vec<_> = Rule::all().map(|rule| rule.key.to_owned()).collect();
        let unique: BTreeSet<_> = listed.iter().cloned().collect();
        assert_eq!(listed.len(), unique.len());
        assert!(Rule::all().is_sorted_by_key(|rule| !rule.is_in_kafka()));
        for rule in Rule::all() {
            assert!(rule.description().ends_with('.'), "{}", rule.key);
            let kafkas = rule.source.starts_with("KIP-") || rule.source.starts_with("KAFKA-");
            assert!(kafkas && !rule.choices().is_empty(), "{}", rule.key);
        }
    }

    #[test]
    fn every_rule_has_alternative_values_that_take_effect() {
        for version in [Tv1, Tv2] {
            let right = ProtocolRules::kafka(version);
            for rule in FIELDS {
                let others = right.mutations(rule);
                assert!(!others.is_empty(), "{}", rule.key);
                for setting in others {
                    let mut changed = right.clone();
                    changed.set(&setting);
                    assert_eq!(right.settings_to(&changed), [setting]);
                }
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
