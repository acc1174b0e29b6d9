//! IncrementalAlterConfigs (KIP-339).

use fencepost_storage::Config;
use indexmap::IndexSet;
use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use kafka_protocol::messages::incremental_alter_configs_response::AlterConfigsResourceResponse;
use kafka_protocol::messages::{IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse};

use super::alter_configs::Resources;
use super::context::{Handled, RequestContext};
use super::convert::error_fields;
use crate::protocol::rejection::ApiError;
use crate::settings::value::{Type, items};
use crate::settings::{dynamic, topic};
use crate::state::config_admin::{ConfigAdmin, ConfigResource};

const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

pub(super) fn handle(cx: RequestContext<'_>, mut admin: ConfigAdmin<'_>) -> Handled {
    let request: IncrementalAlterConfigsRequest = cx.decode()?;
    let resources = Resources::new(
        &cx.access,
        request
            .resources
            .iter()
            .map(|it| (it.resource_type, &it.resource_name)),
    );
    let mut alter = |resource: &AlterConfigsResource| {
        let (name, changes) = (&resource.resource_name, &resource.configs);
        let configs = changes.iter().map(|it| {
            (
                &it.name,
                it.value.is_none() && it.config_operation != DELETE,
            )
        });
        let resource = resources.check((resource.resource_type, name), configs)?;
        let mut config = admin.current(&resource);
        changes
            .iter()
            .try_for_each(|it| apply(&resource, &mut config, it))?;
        admin.alter(
            &cx.session.principal,
            resource,
            config,
            request.validate_only,
        )
    };
    let responses = request.resources.iter().map(|resource| {
        let (code, message) = error_fields(&alter(resource));
        AlterConfigsResourceResponse::default()
            .with_resource_type(resource.resource_type)
            .with_resource_name(resource.resource_name.clone())
            .with_error_code(code)
            .with_error_message(message)
    });
    let responses = responses.collect();
    cx.respond(&IncrementalAlterConfigsResponse::default().with_responses(responses))
}

fn apply(
    resource: &ConfigResource<'_>,
    config: &mut Config,
    change: &AlterableConfig,
) -> Result<(), ApiError> {
    let invalid = |message: String| ApiError::new(ResponseError::InvalidConfig, message);
    let (name, value) = (
        change.name.as_str(),
        change.value.as_deref().unwrap_or_default(),
    );
    let changed = match change.config_operation {
        SET => value.to_owned(),
        DELETE => {
            config.remove(name);
            return Ok(());
        }
        operation @ (APPEND | SUBTRACT) => {
            let definition = match resource {
                ConfigResource::Topic(_) => topic::find(name),
                ConfigResource::Dynamic(_) => dynamic::topic_config_of(name),
            };
            let list = definition.filter(|it| it.domain.kind == Type::List);
            let list = list.ok_or_else(|| invalid(format!("{name} is not a list.")))?;
            topic::check_length(name, value).map_err(invalid)?;
            // As in Kafka, an unset list starts from its built-in default, not from the broker's.
            let current: IndexSet<_> =
                items(config.get(name).map_or(list.default, String::as_str)).collect();
            let operand: IndexSet<_> = items(value).collect();
            match operation {
                APPEND => current.union(&operand).join(","),
                _ => current.difference(&operand).join(","),
            }
        }
        other => {
            return Err(ApiError::new(
                ResponseError::InvalidRequest,
                format!("Unknown config operation {other}."),
            ));
        }
    };
    config.insert(name.to_owned(), changed);
    Ok(())
}
