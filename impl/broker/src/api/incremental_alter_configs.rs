//! IncrementalAlterConfigs (KIP-339).

use fencepost_storage::Config;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::incremental_alter_configs_request::AlterableConfig;
use kafka_protocol::messages::incremental_alter_configs_response::AlterConfigsResourceResponse;
use kafka_protocol::messages::{IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse};

use super::alter_configs::{alter, no_value};
use super::context::{Handled, RequestContext};
use super::convert::error_fields;
use crate::protocol::rejection::ApiError;
use crate::state::topic_admin::TopicAdmin;
use crate::state::topic_settings::setting;

const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

pub(super) fn handle(cx: RequestContext<'_>, mut admin: TopicAdmin<'_>) -> Handled {
    let request: IncrementalAlterConfigsRequest = cx.decode()?;
    let responses = request.resources.into_iter().map(|resource| {
        let change =
            |config: &mut Config| resource.configs.iter().try_for_each(|it| apply(config, it));
        let (code, message) = error_fields(&alter(
            &mut admin,
            (resource.resource_type, &resource.resource_name),
            change,
            request.validate_only,
        ));
        AlterConfigsResourceResponse::default()
            .with_resource_type(resource.resource_type)
            .with_resource_name(resource.resource_name)
            .with_error_code(code)
            .with_error_message(message)
    });
    cx.respond(&IncrementalAlterConfigsResponse::default().with_responses(responses.collect()))
}

fn apply(config: &mut Config, change: &AlterableConfig) -> Result<(), ApiError> {
    let name = change.name.to_string();
    let default = setting(&name).map_or("", |it| it.default);
    let value = change.value.as_ref().map(ToString::to_string);
    let current = config.get(&name).map_or(default, String::as_str);
    let mut list: Vec<&str> = current.split(',').filter(|it| !it.is_empty()).collect();
    let changed = match (change.config_operation, &value) {
        (SET, Some(value)) => value.clone(),
        (DELETE, _) => {
            config.remove(&name);
            return Ok(());
        }
        (APPEND, Some(value)) => {
            let more = value.split(',').filter(|it| !list.contains(it));
            let more: Vec<&str> = more.collect();
            list.extend(more);
            list.join(",")
        }
        (SUBTRACT, Some(value)) => {
            list.retain(|it| !value.split(',').any(|gone| gone == *it));
            list.join(",")
        }
        (SET | APPEND | SUBTRACT, None) => return Err(no_value(&name)),
        (other, _) => {
            let why = format!("nothing is known of operation {other}");
            return Err(ApiError::new(ResponseError::InvalidConfig, why));
        }
    };
    config.insert(name, changed);
    Ok(())
}
