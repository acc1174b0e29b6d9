//! Config entries as DescribeConfigs reports them, with their sources and synonyms (KIP-226).

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use fencepost_storage::Config;
use kafka_protocol::protocol::StrBytes;

use super::dynamic::{DynamicSettings, GROUP_CONFIGS};
use super::topic::{self, TOPIC_CONFIGS};
use super::value::Type;
use super::{Settings, keys, topic_defaults, unsupported};

/// Since KIP-966 Kafka records this as a cluster-wide default when a cluster is created.
pub(crate) const MIN_ISR: &str = "min.insync.replicas";

/// Where a value comes from, numbered as on the wire.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Topic = 1,
    Broker = 2,
    Cluster = 3,
    StaticBroker = 4,
    Default = 5,
    Group = 8,
}

#[derive(Clone, Debug)]
pub(crate) struct Synonym {
    pub(crate) name: StrBytes,
    pub(crate) value: StrBytes,
    pub(crate) source: Source,
}

#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub(crate) name: StrBytes,
    pub(crate) value: Option<StrBytes>,
    pub(crate) kind: Type,
    /// Every value that is defined for this config, highest precedence first.
    pub(crate) synonyms: Vec<Synonym>,
    pub(crate) documentation: Option<&'static str>,
}

impl Entry {
    pub(crate) fn source(&self) -> Source {
        self.synonyms
            .first()
            .map_or(Source::Default, |it| it.source)
    }
}

/// One broker setting.
struct Setting {
    kind: Type,
    configured: Option<String>,
    default: Option<String>,
    documentation: Option<&'static str>,
}

/// Describes the resources of one broker. Build it once per request.
pub(crate) struct Describer<'a> {
    settings: BTreeMap<&'a str, Setting>,
    dynamic: &'a DynamicSettings,
    /// The entries of a topic without overrides.
    topic_defaults: Vec<Entry>,
}

impl<'a> Describer<'a> {
    /// `values` are the broker's settings. Those in `explicit` count as configured even if they equal their default.
    pub(crate) fn new(
        values: &'a [(String, String)],
        explicit: &BTreeSet<&'static str>,
        topic_defaults: &Config,
        dynamic: &'a DynamicSettings,
    ) -> Self {
        let fixed = |kind, default| Setting {
            kind,
            configured: None,
            default,
            documentation: None,
        };
        let mut settings = BTreeMap::new();
        for config in TOPIC_CONFIGS {
            for name in config.synonyms {
                settings.insert(
                    *name,
                    fixed(config.domain.kind, topic_defaults::default_of(name)),
                );
            }
        }
        for (name, kind, value) in unsupported::REPORTED {
            settings.insert(*name, fixed(*kind, Some((*value).to_owned())));
        }
        let defaults = Settings::default();
        for (name, value) in values {
            let definition = keys::find(name);
            let default = definition.map(|it| (it.key.get)(&defaults));
            let is_configured = explicit.contains(name.as_str()) || default.as_ref() != Some(value);
            let kind = definition.map_or(Type::String, |it| it.kind);
            // Any other empty default stands for null.
            let empty_kind = keys::find_authentication(name).map_or(Type::String, |_| Type::List);
            let setting = Setting {
                kind,
                configured: is_configured.then(|| value.clone()),
                default: default.filter(|it| !it.is_empty() || kind == empty_kind),
                documentation: definition.map(|it| it.key.description),
            };
            settings.insert(name, setting);
        }
        let mut describer = Self {
            settings,
            dynamic,
            topic_defaults: Vec::new(),
        };
        for config in TOPIC_CONFIGS {
            describer.topic_defaults.push(Entry {
                name: StrBytes::from_static_str(config.name),
                value: Some(text(topic::effective(
                    config.name,
                    &Config::new(),
                    topic_defaults,
                ))),
                kind: config.domain.kind,
                synonyms: config
                    .synonyms
                    .first()
                    .map_or_else(Vec::new, |it| describer.synonyms(it)),
                documentation: None,
            });
        }
        describer
    }

    pub(crate) fn broker(&self) -> Vec<Entry> {
        self.settings
            .keys()
            .filter_map(|it| self.entry(it))
            .collect()
    }

    /// The cluster-wide defaults: the broker resource with an empty name.
    pub(crate) fn cluster(&self) -> Vec<Entry> {
        let entries = self.broker().into_iter().filter_map(|mut entry| {
            entry.synonyms.retain(|it| it.source == Source::Cluster);
            entry.value = Some(entry.synonyms.first()?.value.clone());
            Some(entry)
        });
        entries.collect()
    }

    pub(crate) fn group(&self, overrides: &Config) -> Vec<Entry> {
        let entries = GROUP_CONFIGS.into_iter().filter_map(|name| {
            let mut entry = self.entry(&format!("group.{name}"))?;
            entry.name = text(name);
            if let Some(value) = overrides.get(name) {
                entry.value = Some(text(value));
                entry
                    .synonyms
                    .insert(0, synonym(name, value, Source::Group));
            }
            Some(entry)
        });
        entries.collect()
    }

    pub(crate) fn set_constants(
        &mut self,
        constants: impl Iterator<Item = (&'static str, String)>,
    ) {
        for (name, value) in constants {
            if let Some(setting) = self.settings.get_mut(name) {
                setting.default = Some(value);
            }
        }
    }

    pub(crate) fn topic(&self, overrides: &Config) -> Vec<Cow<'_, Entry>> {
        let entries = self.topic_defaults.iter().filter_map(|default| {
            let Some(value) = overrides.get(default.name.as_str()) else {
                return (!default.name.starts_with("internal.")).then_some(Cow::Borrowed(default));
            };
            // A data directory may hold values that are not normalized, or out of range.
            let value = default
                .kind
                .normalize(value)
                .unwrap_or_else(|| value.clone());
            let mut entry = default.clone();
            entry
                .synonyms
                .insert(0, synonym(&default.name, &value, Source::Topic));
            entry.value = Some(value.into());
            Some(Cow::Owned(entry))
        });
        entries.collect()
    }

    fn entry(&self, name: &str) -> Option<Entry> {
        let setting = self.settings.get(name)?;
        let value = self
            .dynamic
            .get(name)
            .or(setting.configured.as_ref())
            .or(setting.default.as_ref());
        Some(Entry {
            name: text(name),
            value: value.map(|it| text(it)),
            kind: setting.kind,
            synonyms: self.synonyms(name),
            documentation: setting.documentation,
        })
    }

    fn synonyms(&self, name: &str) -> Vec<Synonym> {
        let alone = [name];
        let names = topic_defaults::topic_config_of(name).map_or(&alone[..], |it| it.synonyms);
        let settings = || {
            names
                .iter()
                .filter_map(|it| self.settings.get_key_value(*it))
        };
        let [broker, cluster] = [
            (&self.dynamic.broker, Source::Broker),
            (&self.dynamic.cluster, Source::Cluster),
        ]
        .map(|(layer, source)| Some(synonym(name, layer.get(name)?, source)));
        let cluster =
            cluster.or_else(|| (name == MIN_ISR).then(|| synonym(name, "1", Source::Cluster)));
        let configured = settings().filter_map(|(name, it)| {
            Some(synonym(name, it.configured.as_ref()?, Source::StaticBroker))
        });
        let defaults = settings()
            .filter_map(|(name, it)| Some(synonym(name, it.default.as_ref()?, Source::Default)));
        let all = broker
            .into_iter()
            .chain(cluster)
            .chain(configured)
            .chain(defaults);
        // As in Kafka's `ConfigHelper`, the list starts at the setting itself: it is empty for an unset `log.retention.ms`.
        all.skip_while(|it| it.name.as_str() != name).collect()
    }
}

fn synonym(name: &str, value: &str, source: Source) -> Synonym {
    Synonym {
        name: text(name),
        value: text(value),
        source,
    }
}

fn text(text: &str) -> StrBytes {
    text.to_owned().into()
}
