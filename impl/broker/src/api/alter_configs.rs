//! AlterConfigs (KIP-133), which replaces all configs of a topic.

use fencepost_storage::Config;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::alter_configs_response::AlterConfigsResourceResponse;
use kafka_protocol::messages::{AlterConfigsRequest, AlterConfigsResponse};

use super::context::{Handled, RequestContext};
use super::convert::error_fields;
use super::describe_configs::TOPIC;
use crate::protocol::rejection::ApiError;
use crate::state::topic_admin::TopicAdmin;
use crate::state::topic_settings::check;

pub(super) fn handle(cx: RequestContext<'_>, mut admin: TopicAdmin<'_>) -> Handled {
    let request: AlterConfigsRequest = cx.decode()?;
    let responses = request.resources.into_iter().map(|resource| {
        let change = |config: &mut Config| {
            config.clear();
            for it in &resource.configs {
                config.insert(
                    it.name.to_string(),
                    it.value
                        .as_ref()
                        .ok_or_else(|| no_value(&it.name))?
                        .to_string(),
                );
            }
            Ok(())
        };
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
    cx.respond(&AlterConfigsResponse::default().with_responses(responses.collect()))
}

pub(super) fn no_value(name: &str) -> ApiError {
    ApiError::new(
        ResponseError::InvalidRequest,
        format!("{name} has no value"),
    )
}

pub(super) fn alter(
    admin: &mut TopicAdmin<'_>,
    (resource_type, name): (i8, &str),
    change: impl FnOnce(&mut Config) -> Result<(), ApiError>,
    validate_only: bool,
) -> Result<(), ApiError> {
    if resource_type != TOPIC {
        return Err(ApiError::new(
            ResponseError::InvalidRequest,
            "Only topic configs can be changed at run time.",
        ));
    }
    let mut config = admin.user_topic(name)?.config.clone();
    change(&mut config)?;
    check(&config).map_err(|message| ApiError::new(ResponseError::InvalidConfig, message))?;
    if !validate_only {
        admin.configure(name, config);
    }
    Ok(())
}
