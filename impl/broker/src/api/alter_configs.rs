//! AlterConfigs (KIP-133), which replaces all configs of a resource.

use std::collections::HashSet;

use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::alter_configs_request::AlterConfigsResource;
use kafka_protocol::messages::alter_configs_response::AlterConfigsResourceResponse;
use kafka_protocol::messages::{AlterConfigsRequest, AlterConfigsResponse};
use kafka_protocol::protocol::StrBytes;

use super::context::{Handled, RequestContext};
use super::convert::error_fields;
use super::describe_configs::authorize;
use crate::protocol::rejection::ApiError;
use crate::security::authorization::access::Access;
use crate::state::config_admin::{ConfigAdmin, ConfigResource};

pub(super) fn handle(cx: RequestContext<'_>, mut admin: ConfigAdmin<'_>) -> Handled {
    let request: AlterConfigsRequest = cx.decode()?;
    let resources = Resources::new(
        &cx.access,
        request
            .resources
            .iter()
            .map(|it| (it.resource_type, &it.resource_name)),
    );
    let mut alter = |resource: &AlterConfigsResource| {
        let (name, configs) = (&resource.resource_name, &resource.configs);
        let resource = resources.check(
            (resource.resource_type, name),
            configs.iter().map(|it| (&it.name, it.value.is_none())),
        )?;
        let config = configs
            .iter()
            .filter_map(|it| Some((it.name.to_string(), it.value.as_ref()?.to_string())));
        admin.alter(
            &cx.session.principal,
            resource,
            config.collect(),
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
    cx.respond(&AlterConfigsResponse::default().with_responses(responses))
}

/// The checks that AlterConfigs and IncrementalAlterConfigs share.
pub(super) struct Resources<'a> {
    access: &'a Access,
    duplicates: HashSet<(i8, &'a StrBytes)>,
}

impl<'a> Resources<'a> {
    pub(super) fn new(
        access: &'a Access,
        resources: impl Iterator<Item = (i8, &'a StrBytes)>,
    ) -> Self {
        Self {
            access,
            duplicates: resources.duplicates().collect(),
        }
    }

    /// `configs` yields the name of each config and whether it lacks a required value.
    pub(super) fn check<'c>(
        &self,
        resource: (i8, &'c StrBytes),
        configs: impl Iterator<Item = (&'c StrBytes, bool)>,
    ) -> Result<ConfigResource<'c>, ApiError> {
        let invalid = |message: &str| Err(ApiError::new(ResponseError::InvalidRequest, message));
        if self.duplicates.contains(&resource) {
            return invalid("The request names this resource more than once.");
        }
        let mut seen = HashSet::new();
        for (name, lacks_value) in configs {
            if !seen.insert(name) {
                return invalid(&format!("The request names {name} more than once."));
            }
            if lacks_value {
                return invalid(&format!("The value of {name} is null."));
            }
        }
        match authorize(self.access, resource.0, resource.1)? {
            ConfigResource::Topic("") => invalid("The topic name is empty."),
            resource => Ok(resource),
        }
    }
}
