//! DescribeConfigs (KIP-133), for topics and this broker.

use fencepost_storage::Config;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult,
};
use kafka_protocol::messages::{DescribeConfigsRequest, DescribeConfigsResponse};

use super::context::{Handled, RequestContext, limit_repeats};
use super::convert::text;
use crate::state::config::NodeConfig;
use crate::state::controller::BROKER_ID;
use crate::state::topic_settings::{Kind, TOPIC_SETTINGS, TopicSetting};
use crate::state::topics::Topics;

pub(super) const TOPIC: i8 = 2;
pub(super) const BROKER: i8 = 4;

/// Where a value comes from: the topic, the broker's start, or nobody.
const OF_TOPIC: i8 = 1;
const OF_START: i8 = 4;
const DEFAULT: i8 = 5;

pub(super) fn handle(cx: RequestContext<'_>, broker: &NodeConfig, topics: &Topics) -> Handled {
    let (request, version): (DescribeConfigsRequest, _) = (cx.decode()?, cx.version());
    limit_repeats(
        request
            .resources
            .iter()
            .map(|it| (it.resource_type, &it.resource_name)),
    )?;

    let results = request.resources.into_iter().map(|asked| {
        let result = DescribeConfigsResult::default()
            .with_resource_type(asked.resource_type)
            .with_resource_name(asked.resource_name.clone());
        match described(broker, topics, &asked, version) {
            Ok(configs) => result.with_configs(configs),
            Err((code, why)) => result
                .with_error_code(code.code())
                .with_error_message(Some(text(why))),
        }
    });
    let answer = DescribeConfigsResponse::default().with_results(results.collect());
    cx.respond(&answer)
}

/// What a topic with these settings of its own goes by, and where that comes from.
pub(super) fn in_force<'a>(
    of_broker: &'a Config,
    setting: &TopicSetting,
    config: &'a Config,
) -> (&'a str, i8) {
    let of_broker = of_broker.get(setting.name);
    let of_broker = of_broker.filter(|value| *value != setting.default);
    match (config.get(setting.name), of_broker) {
        (Some(value), _) => (value, OF_TOPIC),
        (None, Some(value)) => (value, OF_START),
        (None, None) => (setting.default, DEFAULT),
    }
}

type Refused = (ResponseError, &'static str);

fn described(
    broker: &NodeConfig,
    topics: &Topics,
    asked: &DescribeConfigsResource,
    version: i16,
) -> Result<Vec<DescribeConfigsResourceResult>, Refused> {
    let wanted = |name: &str| {
        let keys = asked.configuration_keys.iter().flatten();
        // Nothing named is everything, as in Kafka.
        keys.clone().next().is_none() || keys.into_iter().any(|key| key.as_str() == name)
    };
    let line = |name: &str, value: &str, source: i8, kind: Kind| {
        let line = DescribeConfigsResourceResult::default()
            .with_name(text(name))
            .with_value(Some(text(value)))
            .with_config_source(source);
        if version >= 3 {
            line.with_config_type(kind as i8)
        } else {
            line
        }
    };
    match asked.resource_type {
        TOPIC => {
            let config = topics
                .topic(&asked.resource_name)
                .map(|it| &it.config)
                .ok_or((ResponseError::UnknownTopicOrPartition, "no such topic"))?;
            let all = TOPIC_SETTINGS.iter().filter(|it| wanted(it.name));
            Ok(all
                .map(|it| {
                    let (value, source) = in_force(&broker.topic_defaults, it, config);
                    line(it.name, value, source, it.kind)
                })
                .collect())
        }
        BROKER => {
            let name = asked.resource_name.as_str();
            if !name.is_empty() && name != BROKER_ID.to_string() {
                return Err((ResponseError::InvalidRequest, "there is one broker, 1"));
            }
            let told = broker.described.iter();
            let told = told.filter(|(name, _)| wanted(name));
            Ok(told
                .map(|(name, value)| line(name, value, OF_START, Kind::String).with_read_only(true))
                .collect())
        }
        _ => Err((
            ResponseError::InvalidRequest,
            "only topics and brokers have settings here",
        )),
    }
}
