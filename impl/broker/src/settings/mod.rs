//! Broker settings and topic configs, under Kafka's names. Settings come from a properties file, the environment and the
//! command line.

pub(crate) mod authorizer;
pub(crate) mod cluster;
pub(crate) mod describe;
pub(crate) mod dynamic;
mod environment;
mod image;
mod key;
mod keys;
pub(crate) mod listeners;
pub(crate) mod quorum;
pub(crate) mod security;
pub(crate) mod sockets;
pub(crate) mod topic;
mod topic_defaults;
mod unsupported;
pub(crate) mod value;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use fencepost::coordinator;
use fencepost::group::GroupConfig;
use fencepost::group::consumer::ConsumerGroupConfig;
use fencepost::partition::PartitionConfig;
use fencepost::types::TransactionVersion;
use fencepost_storage::{Config, Fsync};
use fencepost_tls::properties;
use thiserror::Error;

use authorizer::AuthorizerConfig;
pub use key::Key;
pub use keys::KEYS;
use listeners::{Listener, ListenerSettings, Protocol};
use security::SecuritySettings;
use sockets::SocketSettings;
use topic_defaults::TopicDefaults;

/// The prefix of environment variables: `FENCEPOST_BROKER_NUM_PARTITIONS` sets `num.partitions`.
pub const ENVIRONMENT: &str = "FENCEPOST_BROKER_";

/// The default segment size of `__consumer_offsets` and `__transaction_state`. A start or a new leader replays both topics, and
/// compaction skips their active segments, so it is a hundredth of Kafka's.
const INTERNAL_SEGMENT_BYTES: u32 = 1 << 20;

/// Applied first within a source, because other settings depend on them or override them.
const FIRST: [&str; 4] = [
    "accept.any.replication.factor",
    "controller.listener.names",
    "listener.security.protocol.map",
    "log.dir",
];

/// A rejected setting.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum SettingError {
    /// Neither this broker nor Kafka has the key.
    #[error("{origin}: no setting `{key}`{}", nearest("", .key))]
    Unknown {
        /// The file and line, variable or flag.
        origin: String,
        /// The key.
        key: String,
    },
    /// The value is invalid for the key.
    #[error("{origin}: `{key}` cannot be `{value}`: expected {expected}")]
    Value {
        /// The file and line, variable or flag.
        origin: String,
        /// The key.
        key: String,
        /// The value.
        value: String,
        /// The valid values.
        expected: &'static str,
    },
    /// The input is malformed, or requires a feature that this broker lacks.
    #[error("{origin}: {why}")]
    Line {
        /// The file and line, variable or flag.
        origin: String,
        /// The reason.
        why: String,
    },
}

fn nearest(prefix: &str, key: &str) -> String {
    // A setting may exist, but not with this listener prefix.
    let others = by_distance(key)
        .into_iter()
        .filter(|(_, name)| *name != key);
    let names = Vec::from_iter(others.take(3).map(|(_, name)| format!("{prefix}{name}")));
    format!("; did you mean `{}`?", names.join("` or `"))
}

/// The setting of which `key` is probably a misspelling.
fn suggestion(key: &str) -> Option<&'static str> {
    let (distance, name) = by_distance(key).pop_first()?;
    (distance <= 4).then_some(name)
}

fn by_distance(key: &str) -> BTreeSet<(usize, &'static str)> {
    let key = key.to_lowercase();
    let names = KEYS.iter().map(|known| known.name);
    let names = names.chain(unsupported::names());
    BTreeSet::from_iter(names.map(|name| (strsim::levenshtein(&key, name), name)))
}

/// Whether a key is neither a setting nor a misspelling of one.
fn is_foreign(key: &str) -> bool {
    !security::covers(key)
        && unsupported::check(key, "").is_none()
        && keys::find(key).is_none()
        && (!key.contains('.') || suggestion(key).is_none())
}

/// The text up to what may be a mistyped separator, so that a secret after it is not printed.
fn key_part(text: &str) -> &str {
    text.trim()
        .split([' ', '\t', ':'])
        .next()
        .unwrap_or_default()
}

fn malformed_escape(key: &str) -> String {
    format!("`{key}` has a malformed \\uXXXX escape; write a backslash as \\\\")
}

/// The static configuration of a broker.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Settings {
    /// The data directory. Without one, all data is held in memory.
    pub data_dir: Option<PathBuf>,
    /// Whether the data directory is discarded at shutdown, so that fsync can be skipped.
    pub is_scratch: bool,
    /// The first client address in `listeners`. Port 0 picks a free port.
    pub listen: SocketAddr,
    /// The first client address in `advertised.listeners`. Defaults to the listener's address.
    pub advertised: Option<(String, u16)>,
    /// Whether responses wait for fsync.
    pub fsync: Fsync,
    /// The `transaction.version` of a new data directory.
    pub transaction_version: TransactionVersion,
    /// `auto.create.topics.enable`.
    pub auto_create_topics: bool,
    /// `num.partitions`.
    pub default_partitions: i32,
    /// Settings of the transaction coordinator.
    pub coordinator: coordinator::Config,
    /// Settings of classic groups and committed offsets.
    pub group: GroupConfig,
    /// `group.max.size`.
    pub group_max_size: usize,
    /// Settings of KIP-848 groups.
    pub consumer_groups: ConsumerGroupConfig,
    /// Settings of partitions.
    pub partition: PartitionConfig,
    /// `max.connections`.
    pub max_connections: usize,
    /// `socket.request.max.bytes`.
    pub max_request_bytes: usize,
    /// `queued.max.request.bytes`.
    pub max_queued_bytes: usize,
    /// `fetch.max.bytes`.
    pub fetch_max_bytes: usize,
    /// `max.incremental.fetch.session.cache.slots`.
    pub fetch_session_slots: usize,
    /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`.
    pub timeouts_every_ms: u64,
    /// Milliseconds added to the system clock.
    pub clock_offset_ms: i64,
    /// `connections.max.idle.ms`.
    pub max_idle: Duration,
    /// `num.network.threads`.
    pub threads: usize,
    /// `log.retention.check.interval.ms`.
    pub retention_check: Duration,
    /// The address of the Prometheus endpoint, if it is enabled.
    pub metrics: Option<SocketAddr>,
    pub(crate) sockets: SocketSettings,
    pub(crate) delete_topics: bool,
    pub(crate) group_limits: dynamic::GroupLimits,
    pub(crate) authorizer: AuthorizerConfig,
    /// `transaction.connection.fence.enable`.
    pub(crate) connection_fence: bool,
    pub(crate) any_replication_factor: bool,
    pub(crate) cluster: cluster::ClusterSettings,
    pub(crate) quorum: quorum::QuorumSettings,
    pub(crate) max_partitions: usize,
    pub(crate) max_client_state_bytes: usize,
    pub(crate) max_queued_requests: usize,
    pub(crate) cleaner_enabled: bool,
    pub(crate) cleaner_backoff: Duration,
    pub(crate) dedupe_buffer_bytes: usize,
    pub(crate) cleaner_io_limit: f64,
    pub(crate) producer_expiration_check: Duration,
    pub(crate) transactional_id_expiration_check: Duration,
    pub(crate) offsets_retention_check: Duration,
    pub(crate) offsets_segment_bytes: u32,
    pub(crate) transaction_log_segment_bytes: u32,
    topics: TopicDefaults,
    pub(crate) listeners: ListenerSettings,
    pub(crate) security: SecuritySettings,
    /// The settings that were set explicitly.
    explicit: BTreeSet<&'static str>,
    /// The Kafka settings that were set and have no effect here.
    ignored: BTreeSet<String>,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            data_dir: None,
            is_scratch: false,
            listen: SocketAddr::from(([127, 0, 0, 1], 9092)),
            advertised: None,
            fsync: Fsync::Group,
            transaction_version: TransactionVersion::V2,
            auto_create_topics: true,
            default_partitions: 1,
            coordinator: coordinator::Config::default(),
            group: GroupConfig::default(),
            group_max_size: i32::MAX as usize,
            consumer_groups: ConsumerGroupConfig::default(),
            partition: PartitionConfig::default(),
            max_connections: 20_000,
            max_request_bytes: 100 * 1024 * 1024,
            max_queued_bytes: 256 * 1024 * 1024,
            fetch_max_bytes: 55 << 20,
            fetch_session_slots: 1000,
            timeouts_every_ms: 10_000,
            clock_offset_ms: 0,
            max_idle: Duration::from_secs(600),
            threads: 1,
            retention_check: Duration::from_secs(60),
            metrics: None,
            sockets: SocketSettings::default(),
            delete_topics: true,
            group_limits: dynamic::GroupLimits::default(),
            authorizer: AuthorizerConfig::default(),
            connection_fence: true,
            any_replication_factor: false,
            cluster: cluster::ClusterSettings::default(),
            quorum: quorum::QuorumSettings::default(),
            max_partitions: 100_000,
            max_client_state_bytes: 512 << 20,
            max_queued_requests: 500,
            cleaner_enabled: true,
            cleaner_backoff: Duration::from_secs(15),
            dedupe_buffer_bytes: 128 << 20,
            cleaner_io_limit: f64::MAX,
            producer_expiration_check: Duration::from_secs(600),
            transactional_id_expiration_check: Duration::from_secs(3600),
            offsets_retention_check: Duration::from_secs(600),
            offsets_segment_bytes: INTERNAL_SEGMENT_BYTES,
            transaction_log_segment_bytes: INTERNAL_SEGMENT_BYTES,
            topics: TopicDefaults::default(),
            listeners: ListenerSettings::default(),
            security: SecuritySettings::default(),
            explicit: BTreeSet::new(),
            ignored: BTreeSet::new(),
        }
    }
}

impl Settings {
    /// The defaults for a cluster member. Unlike [`Self::default`], they accept Kafka's replication settings.
    #[must_use]
    pub fn for_cluster() -> Self {
        let mut settings = Self::default();
        settings.cluster.is_member = true;
        settings
    }

    /// The defaults for reading the same sources again for a single broker. A later source may permit an earlier one's replication factor.
    #[doc(hidden)]
    #[must_use]
    pub fn defaults_for_single_broker(&self) -> Self {
        Self {
            any_replication_factor: self.any_replication_factor,
            ..Self::default()
        }
    }

    /// Applies one setting. `origin` locates it in error messages. A Kafka setting that this broker lacks is ignored, unless
    /// that would drop a guarantee.
    ///
    /// # Errors
    /// The key is unknown, or the value is invalid or unsupported. TLS and SASL settings are left to [`Self::check`].
    pub fn set(&mut self, key: &str, value: &str, origin: &str) -> Result<(), SettingError> {
        let origin = origin.to_owned();
        let text = value.trim();
        if security::covers(key) {
            self.security.set(key, Some(text), &origin);
            self.explicit.extend(keys::find(key).map(|it| it.key.name));
            return Ok(());
        }
        self.quorum.note(key, text);
        if self.cluster.expect(key, text) {
            return Ok(());
        }
        let unsupported = |origin, why| SettingError::Line {
            origin,
            why: format!("`{key}` cannot be `{value}`: {why}"),
        };
        let Some(definition) = keys::find(key) else {
            let key = key.to_owned();
            let is_waived = self.any_replication_factor && unsupported::counts_replicas(&key, text);
            return match unsupported::check(&key, text) {
                None => Err(SettingError::Unknown { origin, key }),
                Some(Err(why)) if !is_waived => Err(unsupported(origin, why)),
                Some(_) => {
                    self.ignored.insert(key);
                    Ok(())
                }
            };
        };
        if (definition.key.set)(self, text).is_some() {
            self.explicit.insert(definition.key.name);
            self.explicit.retain(|it| !self.topics.is_unset(it));
            return Ok(());
        }
        Err(match self.listeners.diagnose(key, text) {
            Some(why) => unsupported(origin, &why),
            None => SettingError::Value {
                origin,
                key: key.to_owned(),
                value: value.to_owned(),
                expected: definition.key.expected,
            },
        })
    }

    /// Applies `KEY=VALUE`.
    ///
    /// # Errors
    /// As [`Self::set`], or the `=` is missing.
    pub fn set_pair(&mut self, pair: &str, origin: &str) -> Result<(), SettingError> {
        let parts = pair
            .split_once('=')
            .filter(|(key, _)| key_part(key) == key.trim());
        let (key, value) = parts.ok_or_else(|| SettingError::Line {
            origin: origin.to_owned(),
            why: format!(
                "expected KEY=VALUE, but no `=` follows `{}`",
                key_part(pair)
            ),
        })?;
        self.set(key.trim(), value, origin)
    }

    /// Applies a properties file such as Kafka's `server.properties`.
    ///
    /// # Errors
    /// The first error of [`Self::take_properties`].
    pub fn read_properties(&mut self, bytes: &[u8], file: &str) -> Result<(), SettingError> {
        first(self.take_properties(bytes, file))
    }

    /// Applies the valid settings of a properties file and returns all errors. Only the last value of a repeated key counts.
    #[must_use]
    pub fn take_properties(&mut self, bytes: &[u8], file: &str) -> Vec<SettingError> {
        let properties = match properties::read(bytes) {
            Ok(properties) => properties,
            Err(why) => {
                let (origin, why) = (file.to_owned(), why.to_owned());
                return vec![SettingError::Line { origin, why }];
            }
        };
        // A private key or password that was wrapped without backslashes reads as unknown keys, which must not be printed.
        let (mut source, mut strays, mut may_be_secret) = (Vec::new(), Vec::new(), false);
        for it in properties {
            let origin = format!("{file}, line {}", it.line);
            if may_be_secret && is_foreign(&it.key) {
                let why = "not a setting; if it continues a value, end the previous line with a backslash".to_owned();
                strays.push(SettingError::Line { origin, why });
            } else {
                may_be_secret |= it.key.contains("ssl.") || it.key.contains("sasl.");
                source.push((it.key, it.value, origin));
            }
        }
        [self.apply_source(source.into_iter()), strays].concat()
    }

    /// Applies the variables that start with [`ENVIRONMENT`].
    ///
    /// # Errors
    /// The first error of [`Self::take_environment`].
    pub fn read_environment(
        &mut self,
        variables: impl Iterator<Item = (String, String)>,
    ) -> Result<(), SettingError> {
        first(self.take_environment(variables))
    }

    /// Applies the valid variables that start with [`ENVIRONMENT`] and returns all errors.
    #[must_use]
    pub fn take_environment(
        &mut self,
        variables: impl Iterator<Item = (String, String)>,
    ) -> Vec<SettingError> {
        self.apply_source(variables.filter_map(|(name, value)| {
            let key = environment::key(
                name.strip_prefix(ENVIRONMENT)
                    .filter(|name| !environment::is_service_link(name))?,
            );
            Some((key, Some(value), format!("environment variable {name}")))
        }))
    }

    /// Applies `KAFKA_*` variables as Kafka's container images do, and returns all errors. A variable that resembles no
    /// setting is ignored, unless security is enabled.
    #[must_use]
    pub fn take_kafka_environment(
        &mut self,
        variables: impl Iterator<Item = (String, String)>,
    ) -> Vec<SettingError> {
        let (mut source, mut errors) = (Vec::new(), Vec::new());
        // The images write the values into a properties file.
        let join = fencepost_tls::properties::join_continued_lines;
        let variables = Vec::from_iter(variables.map(|(name, value)| (name, join(&value))));
        let by_name: BTreeMap<_, _> = variables.iter().cloned().collect();
        for (name, value) in variables {
            if environment::is_cluster_id(&name) && !value.trim().is_empty() {
                self.quorum.cluster_id = Some(value.trim().to_owned());
            }
            let origin = format!("environment variable {name}");
            match (
                image::secret(&name, &value, Path::new(image::SECRETS)),
                environment::kafka_key(&name),
            ) {
                (Some(Ok((key, value))), _) => source.push((key.to_owned(), Some(value), origin)),
                // Without a secured listener, the file is not needed.
                (Some(Err(why)), _) => errors.push(SettingError::Line { origin, why }),
                (None, Some(key)) if is_foreign(&key) => self.security.set(&key, Some(""), &origin),
                (None, Some(key)) => source.push((key, Some(value), origin)),
                (None, None) => {}
            }
        }
        if !self.explicit.contains("listeners") && !by_name.contains_key("KAFKA_LISTENERS") {
            let listeners = by_name
                .get("KAFKA_ADVERTISED_LISTENERS")
                .and_then(|it| image::listeners(it));
            let origin = "environment variable KAFKA_ADVERTISED_LISTENERS".to_owned();
            source.extend(listeners.map(|it| ("listeners".to_owned(), Some(it), origin)));
        }
        let mut all = self.apply_source(source.into_iter());
        if self.listeners.secures_clients() {
            all.extend(errors);
            all.extend(self.take_jaas_file(&by_name).err());
        }
        all
    }

    /// As in Kafka, the file applies only to a listener without a `sasl.jaas.config`.
    fn take_jaas_file(&mut self, variables: &BTreeMap<String, String>) -> Result<(), SettingError> {
        let origin = "environment variable KAFKA_OPTS";
        for name in self.listeners.names() {
            let listener = self.security.of_listener(name);
            let mechanisms = listener.explicit(&["sasl.enabled.mechanisms"]).pop();
            let has_plain =
                mechanisms.is_some_and(|(_, list)| value::items(list).any(|it| it == "PLAIN"));
            let key = listener
                .of_mechanism("PLAIN")
                .own_key(security::JAAS_CONFIG);
            let uses_sasl = matches!(
                self.listeners.protocol(name),
                Some(Protocol::SaslPlaintext | Protocol::SaslSsl)
            );
            if uses_sasl && has_plain && self.security.get(&key).is_none() {
                let users =
                    image::plain_users(variables, name).map_err(|why| SettingError::Line {
                        origin: origin.to_owned(),
                        why,
                    })?;
                users.inspect(|it| self.security.set(&key, Some(it), origin));
            }
        }
        Ok(())
    }

    /// The errors that show only after all sources are applied: inconsistent listeners and, if security is enabled,
    /// misspelt or invalid TLS and SASL settings. [`Broker::start`](crate::Broker::start) fails on any of them.
    #[must_use]
    pub fn check(&self) -> Vec<SettingError> {
        match self.client_listeners() {
            Err(why) => vec![SettingError::Line {
                origin: "listeners".to_owned(),
                why,
            }],
            Ok(_) if self.listeners.secures_clients() || self.authorizer.is_enabled => {
                self.security_errors()
            }
            Ok(_) => Vec::new(),
        }
    }

    /// Adds `by` to the port of every listener and of the metrics, for several nodes on one host. Port 0 stays.
    ///
    /// # Errors
    /// A port that would exceed 65535.
    #[doc(hidden)]
    pub fn shift_ports(&mut self, by: u16) -> Result<(), u16> {
        let shifted = |port: u16| match port {
            0 => Ok(0),
            _ => port.checked_add(by).ok_or(port),
        };
        let (bound, advertised) = self.listeners.others_mut();
        for address in bound.chain([&mut self.listen]).chain(&mut self.metrics) {
            address.set_port(shifted(address.port())?);
        }
        for port in advertised.chain(self.advertised.as_mut().map(|it| &mut it.1)) {
            *port = shifted(*port)?;
        }
        Ok(())
    }

    pub(crate) fn security_errors(&self) -> Vec<SettingError> {
        self.security.errors(&self.listeners.names())
    }

    pub(crate) fn client_listeners(&self) -> Result<Vec<Listener>, String> {
        self.listeners
            .clients(self.listen, self.advertised.as_ref())
    }

    /// The keys and values of the `listener.name.*` settings. Secrets are replaced with `[hidden]`.
    pub fn listener_overrides(&self) -> impl Iterator<Item = (&str, &str)> {
        self.security.overrides(&self.listeners.names()).into_iter()
    }

    /// Applies the keys, values and origins of one source, and returns the errors in source order. A value is `None` if it
    /// has a malformed escape.
    fn apply_source(
        &mut self,
        source: impl Iterator<Item = (String, Option<String>, String)>,
    ) -> Vec<SettingError> {
        let mut latest = BTreeMap::new();
        for (index, (key, value, origin)) in source.enumerate() {
            latest.insert(
                (!FIRST.contains(&key.as_str()), key),
                (index, value, origin),
            );
        }
        let mut errors = BTreeMap::new();
        self.topics.next_source();
        for ((_, key), (index, value, origin)) in latest {
            let applied = match value {
                Some(value) => self.set(&key, &value, &origin),
                None if security::covers(&key) => {
                    self.security.set(&key, None, &origin);
                    Ok(())
                }
                // The value of an ignored setting does not matter.
                None if keys::find(&key).is_none() => self.set(&key, "\\u", &origin),
                None => Err(SettingError::Line {
                    origin,
                    why: malformed_escape(&key),
                }),
            };
            errors.extend(applied.err().map(|error| (index, error)));
        }
        self.topics.next_source();
        errors.into_values().collect()
    }

    /// The explicitly set defaults of topic configs, under the topic configs' names.
    #[must_use]
    pub fn of_topics(&self) -> Config {
        self.topics.to_topic_configs()
    }

    /// [`Self::of_topics`], and Kafka's defaults where the storage library has others.
    pub(crate) fn storage_defaults(&self) -> Config {
        const DELAY: &str = "file.delete.delay.ms";
        let mut defaults = self.of_topics();
        let delay = topic::effective(DELAY, &Config::new(), &defaults).to_owned();
        defaults.insert(DELAY.to_owned(), delay);
        defaults
    }

    /// The Kafka settings that were set and have no effect on this broker.
    pub fn passed_over(&self) -> impl Iterator<Item = &str> {
        let names = self.listeners.names();
        let is_used = names.iter().any(|it| self.listeners.is_secured(it));
        let security = self.security.ignored(&names, is_used);
        let ignored = self.ignored.iter().map(String::as_str);
        itertools::merge(ignored.filter(|it| !self.quorum.uses(it)), security)
    }

    /// The settings that were set explicitly.
    pub(crate) fn explicit(&self) -> &BTreeSet<&'static str> {
        &self.explicit
    }
}

fn first(errors: Vec<SettingError>) -> Result<(), SettingError> {
    errors.into_iter().next().map_or(Ok(()), Err)
}

#[cfg(test)]
mod tests;
