//! Broker settings that provide the defaults of topic configs, such as `log.retention.hours` for `retention.ms`.

use std::collections::BTreeMap;

use fencepost_storage::Config;

use super::topic::{TOPIC_CONFIGS, TopicConfig};

/// The topic config for which a broker setting provides the default.
pub(super) fn topic_config_of(key: &str) -> Option<&'static TopicConfig> {
    TOPIC_CONFIGS.iter().find(|it| it.synonyms.contains(&key))
}

/// Among synonyms, only the one with the lowest precedence has a default.
pub(super) fn default_of(key: &str) -> Option<String> {
    let config = topic_config_of(key).filter(|it| it.synonyms.last() == Some(&key))?;
    Some(match (unit_ms(key), config.default.parse::<i64>()) {
        (Some(unit), Ok(ms)) => (ms / unit).to_string(),
        _ => config.default.to_owned(),
    })
}

/// The unit of a time setting, in milliseconds.
fn unit_ms(key: &str) -> Option<i64> {
    match key.rsplit('.').next()? {
        "ms" => Some(1),
        "minutes" => Some(60_000),
        "hours" => Some(3_600_000),
        _ => None,
    }
}

/// The configured values, each with the number of its source.
#[derive(Clone, Debug, Default)]
pub(super) struct TopicDefaults {
    configured: BTreeMap<&'static str, (u32, String)>,
    source: u32,
}

impl TopicDefaults {
    /// Starts a source with higher precedence: `log.retention.hours` on the command line overrides `log.retention.ms` in a file.
    pub(super) fn next_source(&mut self) {
        self.source += 1;
    }

    pub(super) fn set(&mut self, key: &'static str, value: String) {
        let synonyms = topic_config_of(key).map_or(&[][..], |it| it.synonyms);
        self.configured
            .retain(|other, (source, _)| *source == self.source || !synonyms.contains(other));
        self.configured.insert(key, (self.source, value));
    }

    /// The value, or the empty string if there is none.
    pub(super) fn get(&self, key: &str) -> String {
        let configured = self.configured.get(key).map(|(_, value)| value.clone());
        configured.or_else(|| default_of(key)).unwrap_or_default()
    }

    /// Whether `key` has no value of its own, or lost it to a synonym from a later source.
    pub(super) fn is_unset(&self, key: &str) -> bool {
        topic_config_of(key).is_some() && !self.configured.contains_key(key)
    }

    /// The configured values under the names and in the units of topic configs.
    pub(super) fn to_topic_configs(&self) -> Config {
        let configs = TOPIC_CONFIGS.iter().filter_map(|config| {
            let (key, (_, value)) = config
                .synonyms
                .iter()
                .find_map(|it| self.configured.get_key_value(it))?;
            let value = match (unit_ms(key), value.parse::<i64>()) {
                // Any negative time means no limit.
                (Some(unit), Ok(time)) => time.saturating_mul(unit).max(-1).to_string(),
                _ => value.clone(),
            };
            Some((config.name.to_owned(), value))
        });
        configs.collect()
    }
}

#[cfg(test)]
mod tests {
    use crate::settings::Settings;

    fn retention(sources: &[&[&str]]) -> Option<String> {
        let mut settings = Settings::default();
        for pairs in sources {
            let file = pairs.join("\n");
            assert_eq!(settings.read_properties(file.as_bytes(), "a file"), Ok(()));
        }
        settings.of_topics().remove("retention.ms")
    }

    #[test]
    fn the_finest_unit_takes_precedence() {
        const MS: &str = "log.retention.ms=1000";
        const MINUTES: &str = "log.retention.minutes=3";
        const HOURS: &str = "log.retention.hours=2";
        for (pairs, expected) in [
            (&[][..], None),
            (&[HOURS], Some("7200000")),
            (&[MINUTES, HOURS], Some("180000")),
            (&[HOURS, MS, MINUTES], Some("1000")),
            (&["log.retention.hours=-1"], Some("-1")),
        ] {
            assert_eq!(retention(&[pairs]).as_deref(), expected, "{pairs:?}");
        }
        for zero in ["log.retention.ms=0", "log.retention.hours=0"] {
            let rejected = Settings::default().set_pair(zero, "--set");
            assert!(rejected.is_err(), "as in Kafka: {zero}");
        }
        // A later source wins in any unit.
        assert_eq!(retention(&[&[MS], &[HOURS]]).as_deref(), Some("7200000"));
    }
}
