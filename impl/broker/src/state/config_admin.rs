//! Changes to the configs of topics, brokers and groups.

use fencepost::types::{GroupId, Timestamp};
use fencepost_storage::Config;
use kafka_protocol::ResponseError;

use super::config::NodeConfig;
use super::ids::IdGenerator;
use super::metadata_writer::MetadataWriter;
use super::replicas::Replicas;
use super::store::Store;
use super::topic_admin::TopicAdmin;
use crate::metadata_log::image::Image;
use crate::metadata_log::record::Record;
use crate::metadata_log::{Notes, config_entry};
use crate::protocol::rejection::ApiError;
use crate::settings::describe::MIN_ISR;
use crate::settings::dynamic::{self, Scope};

/// A resource that has configs.
pub(crate) enum ConfigResource<'a> {
    Topic(&'a str),
    Dynamic(Scope),
}

/// The parts of the node that a change to a config touches.
pub(crate) struct ConfigAdmin<'a> {
    pub(crate) config: &'a mut NodeConfig,
    pub(crate) notes: &'a Notes,
    pub(crate) ids: &'a mut IdGenerator,
    pub(crate) image: &'a mut Image,
    pub(crate) replicas: &'a mut Replicas,
    pub(crate) store: &'a mut Store,
    pub(crate) now: Timestamp,
}

impl ConfigAdmin<'_> {
    /// Applies the configs of a loaded image.
    pub(crate) fn activate(&mut self) {
        if !self.image.is_empty() {
            self.apply_to_broker();
        }
        for (scope, config) in self.image.configs() {
            if let Scope::Group(name) = scope {
                self.replicas.groups.set_overrides(
                    GroupId::new(name),
                    self.config.group_limits.overrides(config),
                );
            }
        }
    }

    /// The configs that are set on the resource itself.
    pub(crate) fn current(&self, resource: &ConfigResource<'_>) -> Config {
        match resource {
            ConfigResource::Topic(name) => self
                .replicas
                .topics
                .topic(name)
                .map(|it| it.config.clone())
                .unwrap_or_default(),
            ConfigResource::Dynamic(scope) => self.image.config(scope),
        }
    }

    /// Validates and replaces the configs of a resource, on behalf of the principal `by`.
    pub(crate) fn alter(
        &mut self,
        by: &str,
        resource: ConfigResource<'_>,
        config: Config,
        validate_only: bool,
    ) -> Result<(), ApiError> {
        let scope = match resource {
            ConfigResource::Topic(name) => {
                return TopicAdmin::new(
                    self.config,
                    self.replicas,
                    self.store,
                    self.ids,
                    self.image,
                    self.now,
                )
                .alter(name, config, validate_only);
            }
            ConfigResource::Dynamic(scope) => scope,
        };
        let config = self.validate(&scope, config)?;
        let record = Record::Configs {
            scope: scope.clone(),
            config: config.clone(),
        };
        self.image.check_size([&record])?;
        if validate_only || config == self.image.config(&scope) {
            return Ok(());
        }
        let leader_epoch = self.replicas.topics.leader_epoch;
        let mut log = MetadataWriter {
            image: self.image,
            store: self.store,
            leader_epoch,
            now: self.now,
        };
        log.append(by, [record]);
        self.apply(&scope);
        Ok(())
    }

    /// Applies the configs of a scope after they have changed in the image.
    pub(crate) fn apply(&mut self, scope: &Scope) {
        match scope {
            Scope::Cluster | Scope::Broker(_) => self.apply_to_broker(),
            Scope::Group(name) => self.replicas.groups.set_overrides(
                GroupId::new(name),
                self.config
                    .group_limits
                    .overrides(&self.image.config(scope)),
            ),
        }
    }

    /// As in Kafka, an invalid broker setting is INVALID_REQUEST.
    fn validate(&self, scope: &Scope, config: Config) -> Result<Config, ApiError> {
        let (limits, topology) = (&self.config.group_limits, &self.config.topology);
        let invalid = |message| ApiError::new(ResponseError::InvalidRequest, message);
        let mut proposed = self.config.dynamic.clone();
        let layer = match scope {
            Scope::Cluster => &mut proposed.cluster,
            Scope::Broker(id) if topology.shard_of_node(*id).is_some() => &mut proposed.broker,
            Scope::Broker(id) => return Err(invalid(format!("There is no broker {id}."))),
            Scope::Group(_) => {
                let validated =
                    dynamic::validate_group(config, limits, &self.config.consumer_groups);
                return validated.map_err(|it| ApiError::new(ResponseError::InvalidConfig, it));
            }
        };
        let config = dynamic::validate_broker(config, limits).map_err(invalid)?;
        if let Some(Ok(required)) = config.get(MIN_ISR).map(|it| it.parse())
            && topology.cluster.is_some()
        {
            topology.check_min_isr(required).map_err(invalid)?;
        }
        layer.clone_from(&config);
        dynamic::check_combination(&proposed, &self.config.topic_defaults).map_err(invalid)?;
        Ok(config)
    }

    fn apply_to_broker(&mut self) {
        self.config.adopt_dynamic(self.image);
        self.record_config();
        self.replicas.reconfigure(self.config);
    }

    /// Records the config of the metadata topic.
    pub(crate) fn record_config(&mut self) {
        let defaults = self.config.dynamic.topic_defaults();
        self.store.record(config_entry(&defaults, self.notes));
    }
}
