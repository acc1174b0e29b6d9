//! Whether each rule's default is Kafka's behaviour, from `evidence.txt`.

use itertools::Itertools;
use serde::Serialize;

const TABLE: &str = include_str!("evidence.txt");

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Status {
    /// Kafka's code has the default behaviour.
    Confirmed,
    /// The default restricts the environment, and Kafka does not enforce it.
    Assumed,
    /// Kafka's code does not have the default behaviour.
    Differs,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Evidence {
    pub(super) status: Status,
    /// The class and member in Kafka 4.4.0.
    pub(super) kafka: Option<&'static str>,
    /// What that member does, or what is assumed.
    pub(super) note: &'static str,
}

impl Evidence {
    /// The evidence for this value of a rule. Evidence for another value does not count.
    pub(super) fn of(key: &str, value: &str) -> Self {
        let setting = format!("{key}={value}");
        let found = entries().find(|(it, _)| *it == setting);
        let unaudited = Self {
            status: Status::Assumed,
            kafka: None,
            note: "It has not been compared with Kafka.",
        };
        found.map_or(unaudited, |(_, evidence)| evidence)
    }
}

/// Each `KEY=DEFAULT` with its evidence, up to the first malformed entry.
fn entries() -> impl Iterator<Item = (&'static str, Evidence)> {
    let lines = TABLE.lines();
    let lines = lines.filter(|it| !it.is_empty() && !it.starts_with('#'));
    lines.tuples().map_while(|(heading, note)| {
        let mut words = heading.split(' ');
        let setting = words.next()?;
        let evidence = Evidence {
            status: match words.next()? {
                "confirmed" => Status::Confirmed,
                "assumed" => Status::Assumed,
                "differs" => Status::Differs,
                _ => return None,
            },
            kafka: words.next(),
            note: note.strip_prefix("    ")?,
        };
        Some((setting, evidence))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_spec::rules::ProtocolRules;
    use fencepost_spec::rules::Rule;
    use fencepost_spec::types::TransactionVersion;
    use std::collections::BTreeSet;

    #[test]
    fn every_rule_has_one_entry_for_its_current_default() {
        let kafka = ProtocolRules::kafka(TransactionVersion::Tv2);
        let rules = Rule::all();
        let defaults =
            BTreeSet::from_iter(rules.map(|it| format!("{}={}", it.key, kafka.value(it))));
        let audited = BTreeSet::from_iter(entries().map(|(setting, _)| setting.to_owned()));
        let unmatched = Vec::from_iter(defaults.symmetric_difference(&audited));
        assert!(unmatched.is_empty(), "update evidence.txt: {unmatched:?}");
        assert_eq!(entries().count(), defaults.len());
    }

    #[test]
    fn only_an_assumption_may_cite_nothing() {
        for (setting, evidence) in entries() {
            let cites = evidence.kafka.is_some_and(|it| it.contains('.'));
            assert!(cites || evidence.status == Status::Assumed, "{setting}");
        }
    }

    #[test]
    fn no_default_differs_from_kafka() {
        for (setting, evidence) in entries() {
            assert_ne!(evidence.status, Status::Differs, "{setting}");
        }
    }

    #[test]
    fn evidence_does_not_carry_over_to_another_value() {
        assert_eq!(
            Evidence::of("produce.window", "5").status,
            Status::Confirmed
        );
        assert_eq!(Evidence::of("produce.window", "4").status, Status::Assumed);
    }
}
