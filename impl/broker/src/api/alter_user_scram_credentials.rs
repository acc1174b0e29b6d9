//! AlterUserScramCredentials (KIP-554). As in Kafka, a request may change one credential of each user.

use indexmap::IndexMap;
use kafka_protocol::ResponseError::{
    DuplicateResource, ResourceNotFound, UnacceptableCredential, UnsupportedSaslMechanism,
};
use kafka_protocol::messages::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use kafka_protocol::messages::alter_user_scram_credentials_response::AlterUserScramCredentialsResult;
use kafka_protocol::messages::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
};

use super::context::{Handled, RequestContext};
use super::convert::error_fields;
use crate::metadata_log::record::Record;
use crate::protocol::rejection::ApiError;
use crate::security::authorization::acl::Resource;
use crate::security::credentials::{ITERATIONS, ScramCredential, ScramMechanism, ScramUsers};
use crate::state::metadata_writer::MetadataWriter;

/// The longest salt or salted password. Unauthenticated clients receive the salt.
const MAX_BYTES: usize = 1024;

pub(super) fn handle(cx: RequestContext<'_>, mut log: MetadataWriter<'_>) -> Handled {
    let request: AlterUserScramCredentialsRequest = cx.decode()?;
    let verdict = cx.access.require(Resource::Cluster);
    let deletions = request
        .deletions
        .iter()
        .map(|it| (&it.name, it.mechanism, None));
    let upsertions = request
        .upsertions
        .iter()
        .map(|it| (&it.name, it.mechanism, Some(it)));
    let mut changes = IndexMap::new();
    for (user, mechanism, upsertion) in deletions.chain(upsertions) {
        let change = match (verdict, changes.get(user)) {
            (Err(error), _) => Err(error.into()),
            (Ok(()), None) => validate(log.image.users(), user, mechanism, upsertion),
            (Ok(()), Some(Ok(_))) => Err(ApiError::new(
                DuplicateResource,
                "A request may change only one credential of a user.",
            )),
            (Ok(()), Some(Err(_))) => continue,
        };
        changes.insert(user, change);
    }
    if let Err(error) = log.image.check_size(changes.values().flatten()) {
        changes.values_mut().for_each(|it| *it = Err(error.clone()));
    }
    let users = log.image.users();
    let may_revoke = changes.values().any(|change| revokes(users, change));
    log.append(&cx.session.principal, changes.values().flatten().cloned());
    cx.respond_to_access_change(may_revoke, |confirmation| {
        let results = changes.iter().map(|(user, change)| {
            let (code, message) = match change {
                Err(rejection) if rejection.error != ResourceNotFound => error_fields(change),
                Ok(_) | Err(_) => error_fields(&confirmation.clone().and(change.clone())),
            };
            AlterUserScramCredentialsResult::default()
                .with_user((*user).clone())
                .with_error_code(code)
                .with_error_message(message)
        });
        AlterUserScramCredentialsResponse::default().with_results(results.collect())
    })
}

/// Whether the result tells the client that an earlier password no longer works.
fn revokes(users: &ScramUsers, change: &Result<Record, ApiError>) -> bool {
    match change {
        Ok(Record::Scram {
            user, mechanism, ..
        }) => users.contains_key(&(user.clone(), *mechanism)),
        Ok(_) => false,
        // It may repeat a deletion that has timed out.
        Err(rejection) => rejection.error == ResourceNotFound,
    }
}

fn validate(
    users: &ScramUsers,
    user: &str,
    mechanism: i8,
    upsertion: Option<&ScramCredentialUpsertion>,
) -> Result<Record, ApiError> {
    if user.is_empty() {
        return Err(ApiError::new(
            UnacceptableCredential,
            "The user name is empty.",
        ));
    }
    let mechanism = ScramMechanism::from_code(mechanism).ok_or(UnsupportedSaslMechanism)?;
    let credential = upsertion.map(|it| credential(mechanism, it)).transpose()?;
    if credential.is_none() && !users.contains_key(&(user.to_owned(), mechanism)) {
        return Err(ApiError::new(
            ResourceNotFound,
            format!("The user has no {} credential.", mechanism.name()),
        ));
    }
    Ok(Record::Scram {
        user: user.to_owned(),
        mechanism,
        credential,
    })
}

fn credential(
    mechanism: ScramMechanism,
    it: &ScramCredentialUpsertion,
) -> Result<ScramCredential, ApiError> {
    let unacceptable = |message: String| Err(ApiError::new(UnacceptableCredential, message));
    let iterations = it.iterations.cast_unsigned();
    if !ITERATIONS.contains(&iterations) {
        return unacceptable(format!(
            "The iteration count must be from {} to {}.",
            ITERATIONS.start(),
            ITERATIONS.end()
        ));
    }
    if it.salted_password.is_empty() {
        return unacceptable("The salted password is empty.".to_owned());
    }
    if it.salt.len().max(it.salted_password.len()) > MAX_BYTES {
        return unacceptable(format!(
            "The salt or the salted password is longer than {MAX_BYTES} bytes."
        ));
    }
    Ok(ScramCredential::from_salted_password(
        mechanism,
        it.salt.to_vec(),
        &it.salted_password,
        iterations,
    ))
}
