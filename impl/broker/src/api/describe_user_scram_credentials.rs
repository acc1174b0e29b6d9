//! DescribeUserScramCredentials (KIP-554). It returns neither salts nor keys.

use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::describe_user_scram_credentials_response::{
    CredentialInfo, DescribeUserScramCredentialsResult,
};
use kafka_protocol::messages::{
    DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
};

use super::context::{Handled, RequestContext};
use super::convert::{error_fields, text};
use crate::protocol::rejection::ApiError;
use crate::security::authorization::acl::Resource;
use crate::security::credentials::{ScramMechanism, ScramUsers};

pub(super) fn handle(cx: RequestContext<'_>, users: &ScramUsers) -> Handled {
    let request: DescribeUserScramCredentialsRequest = cx.decode()?;
    let mut names = request
        .users
        .iter()
        .flatten()
        .map(|it| it.name.as_str())
        .sorted()
        .collect_vec();
    let response = DescribeUserScramCredentialsResponse::default().with_error_message(None);
    let result = DescribeUserScramCredentialsResult::default;
    if let Err(error) = cx.access.require(Resource::Cluster) {
        let results = vec![result().with_error_code(error.code()); names.len()];
        return cx.respond(&response.with_error_code(error.code()).with_results(results));
    }
    if names.is_empty() {
        names.extend(users.keys().map(|(name, _)| name.as_str()).dedup());
    }
    let results = names.into_iter().dedup_with_count().map(|(count, name)| {
        let credentials = match count {
            1 => describe(users, name),
            _ => Err(ApiError::new(
                ResponseError::DuplicateResource,
                "The request names this user more than once.",
            )),
        };
        let (code, message) = error_fields(&credentials);
        result()
            .with_user(text(name))
            .with_error_code(code)
            .with_error_message(message)
            .with_credential_infos(credentials.unwrap_or_default())
    });
    cx.respond(&response.with_results(results.collect()))
}

fn describe(users: &ScramUsers, name: &str) -> Result<Vec<CredentialInfo>, ApiError> {
    let credentials = ScramMechanism::ALL.into_iter().filter_map(|mechanism| {
        let iterations = users.get(&(name.to_owned(), mechanism))?.iterations;
        Some(
            CredentialInfo::default()
                .with_mechanism(mechanism.code())
                .with_iterations(iterations.cast_signed()),
        )
    });
    Some(credentials.collect_vec())
        .filter(|it| !it.is_empty())
        .ok_or_else(|| {
            ApiError::new(
                ResponseError::ResourceNotFound,
                "The user has no SCRAM credential.",
            )
        })
}
