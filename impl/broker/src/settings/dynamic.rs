//! Broker settings and group configs that can be altered at run time (KIP-226, KIP-848).

use fencepost::group::consumer::{ConsumerGroupConfig, GroupOverrides};
use fencepost_storage::Config;

use super::topic::{self, TOPIC_CONFIGS, TopicConfig};
use super::value::{BOOLEAN, Domain, INT_FROM_0, SHARD_LIST};
use super::{Settings, keys};

pub(crate) const VERIFICATION: &str = "transaction.partition.verification.enable";
pub(crate) const ASSIGNMENT_INTERVAL: &str = "group.consumer.assignment.interval.ms";

pub(crate) const CLOSED_SHARDS: &str = "cluster.closed.shards";

const GROUP_SESSION: &str = "consumer.session.timeout.ms";
const GROUP_HEARTBEAT: &str = "consumer.heartbeat.interval.ms";
const GROUP_ASSIGNMENT: &str = "consumer.assignment.interval.ms";
/// Each defaults to the broker setting of the same name with `group.` in front.
pub(super) const GROUP_CONFIGS: [&str; 3] = [GROUP_ASSIGNMENT, GROUP_HEARTBEAT, GROUP_SESSION];

/// The scope of a set of dynamic configs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Scope {
    Cluster,
    Broker(i32),
    Group(String),
}

/// The dynamic settings of one broker.
#[derive(Clone, Debug, Default)]
pub(crate) struct DynamicSettings {
    /// These take precedence.
    pub(crate) broker: Config,
    pub(crate) cluster: Config,
}

impl DynamicSettings {
    pub(crate) fn get(&self, name: &str) -> Option<&String> {
        self.broker.get(name).or_else(|| self.cluster.get(name))
    }

    /// The defaults that they set, by topic config name.
    pub(crate) fn topic_defaults(&self) -> Config {
        let set = TOPIC_CONFIGS
            .iter()
            .filter_map(|it| Some((it.name.to_owned(), self.get(it.synonyms.first()?)?.clone())));
        set.collect()
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Bounds {
    pub(super) min: i32,
    pub(super) max: i32,
}

/// `group.consumer.min.*` and `group.consumer.max.*`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct GroupLimits {
    pub(super) session: Bounds,
    pub(super) heartbeat: Bounds,
    pub(super) assignment: Bounds,
}

impl Default for GroupLimits {
    fn default() -> Self {
        let [session, heartbeat, assignment] =
            [(45_000, 60_000), (5000, 15_000), (0, 15_000)].map(|(min, max)| Bounds { min, max });
        Self {
            session,
            heartbeat,
            assignment,
        }
    }
}

impl GroupLimits {
    /// As in Kafka, a stored value is clamped if the limits have changed since.
    pub(crate) fn overrides(&self, config: &Config) -> GroupOverrides {
        let value = |name: &str| {
            let Bounds { min, max } = self.bounds(name)?;
            Some(config.get(name)?.parse::<i32>().ok()?.min(max).max(min))
        };
        let mut overrides = GroupOverrides::default();
        overrides.session_timeout_ms = value(GROUP_SESSION);
        overrides.heartbeat_interval_ms = value(GROUP_HEARTBEAT);
        overrides.assignment_interval_ms = value(GROUP_ASSIGNMENT).map(i64::from);
        overrides
    }

    pub(crate) fn clamp_assignment_interval(&self, ms: i32) -> i64 {
        ms.min(self.assignment.max).max(self.assignment.min).into()
    }

    fn bounds(&self, name: &str) -> Option<Bounds> {
        match name {
            GROUP_SESSION => Some(self.session),
            GROUP_HEARTBEAT => Some(self.heartbeat),
            GROUP_ASSIGNMENT => Some(self.assignment),
            _ => None,
        }
    }

    fn parse(&self, name: &str, value: &str) -> Result<String, String> {
        let Bounds { min, max } = self
            .bounds(name)
            .ok_or_else(|| format!("Unknown group config name: {name:.100}"))?;
        let parsed = INT_FROM_0
            .parse(value)
            .filter(|it| it.parse().is_ok_and(|it| (min..=max).contains(&it)));
        parsed.ok_or_else(|| format!("Invalid value {value:.100} for configuration {name}: expected a number from {min} to {max}"))
    }
}

/// The topic config whose default a dynamic setting is. As in Kafka, a synonym in a coarser unit is not dynamic.
pub(crate) fn topic_config_of(name: &str) -> Option<&'static TopicConfig> {
    TOPIC_CONFIGS
        .iter()
        .find(|it| it.synonyms.first() == Some(&name))
}

/// `None` for a broker setting that requires a restart.
pub(crate) fn domain(name: &str) -> Option<Domain> {
    match name {
        VERIFICATION => Some(BOOLEAN),
        CLOSED_SHARDS => Some(SHARD_LIST),
        ASSIGNMENT_INTERVAL => Some(INT_FROM_0),
        _ => topic_config_of(name).map(|it| it.domain),
    }
}

/// Validates and normalizes broker settings.
pub(crate) fn validate_broker(mut config: Config, limits: &GroupLimits) -> Result<Config, String> {
    for (name, value) in &mut config {
        let domain =
            domain(name).ok_or_else(|| format!("{name:.100} cannot be altered at run time."))?;
        let invalid = |expected| {
            format!("Invalid value {value:.100} for configuration {name}: expected {expected}")
        };
        let parsed = domain
            .parse(value)
            .ok_or_else(|| invalid(domain.expected))?;
        if name == ASSIGNMENT_INTERVAL {
            limits.parse(GROUP_ASSIGNMENT, &parsed)?;
        }
        // The setting can be stricter than its topic config.
        if let Some(key) = keys::find(name).map(|it| it.key) {
            (key.set)(&mut Settings::default(), &parsed).ok_or_else(|| invalid(key.expected))?;
        }
        *value = parsed;
    }
    Ok(config)
}

/// Checks the dynamic settings together with the static defaults of topic configs.
pub(crate) fn check_combination(
    dynamic: &DynamicSettings,
    defaults: &Config,
) -> Result<(), String> {
    topic::check_compaction_lags(&dynamic.topic_defaults(), defaults)
}

/// Validates and normalizes the configs of a group.
pub(crate) fn validate_group(
    mut config: Config,
    limits: &GroupLimits,
    defaults: &ConsumerGroupConfig,
) -> Result<Config, String> {
    for (name, value) in &mut config {
        *value = limits.parse(name, value)?;
    }
    let own = limits.overrides(&config);
    let session = own
        .session_timeout_ms
        .unwrap_or(defaults.session_timeout_ms);
    if !config.is_empty()
        && session
            <= own
                .heartbeat_interval_ms
                .unwrap_or(defaults.heartbeat_interval_ms)
    {
        return Err(format!(
            "{GROUP_SESSION} must be greater than {GROUP_HEARTBEAT}"
        ));
    }
    Ok(config)
}
