//! SCRAM credentials (KIP-554): every change was requested, and each response is complete for one state of the metadata log.

use itertools::Itertools;
use kafka_protocol::ResponseError::{
    DuplicateResource, ResourceNotFound, UnacceptableCredential, UnsupportedSaslMechanism,
};
use kafka_protocol::messages::*;

use super::request::{Body, Request};
use super::view::{UNREQUESTED, UNWRITTEN, Verdict, View, WRONG_RESPONSE, ensure};
use crate::reference::{Credential, CredentialKey, Security};

/// A credential's new value, or `None` for its deletion.
type Change = (CredentialKey, Option<Credential>);

/// The deletions come first, as in Kafka.
fn changes(request: &AlterUserScramCredentialsRequest) -> Vec<Change> {
    let deletions = request.deletions.iter();
    let upsertions = request.upsertions.iter().map(|it| {
        let credential = Credential {
            iterations: it.iterations,
            salt: it.salt.to_vec(),
        };
        ((it.name.to_string(), it.mechanism), Some(credential))
    });
    deletions
        .map(|it| ((it.name.to_string(), it.mechanism), None))
        .chain(upsertions)
        .collect()
}

/// The error code for a user: that of the first change, or else one for having several.
fn error_code(state: &Security, changes: &[Change], user: &str) -> i16 {
    let mut own = changes.iter().filter(|it| it.0.0 == user);
    let error = match own.next() {
        _ if user.is_empty() => UnacceptableCredential,
        Some(((_, mechanism), _)) if !(1..=2).contains(mechanism) => UnsupportedSaslMechanism,
        Some((_, Some(it))) if !(4096..=16_384).contains(&it.iterations) => UnacceptableCredential,
        Some((key, None)) if !state.credentials.contains_key(key) => ResourceNotFound,
        _ if own.next().is_some() => DuplicateResource,
        _ => return 0,
    };
    error.code()
}

/// The metadata log sets or deletes a credential.
pub(super) fn logged(view: &View<'_>, change: &Change) -> Verdict {
    let is_requested = view.is_requested(|body| {
        let Body::AlterCredentials(request) = body else {
            return false;
        };
        let (changes, state) = (changes(request), view.reference.security.latest());
        changes.contains(change) && error_code(state, &changes, &change.0.0) == 0
    });
    ensure!(
        is_requested,
        UNREQUESTED,
        "no valid pending request asks for {change:?}"
    );
    Ok(())
}

pub(super) fn altered(
    view: &View<'_>,
    request: &Request,
    alter: &AlterUserScramCredentialsRequest,
    response: &AlterUserScramCredentialsResponse,
) -> Verdict {
    let changes = changes(alter);
    let results = response.results.iter();
    let results = Vec::from_iter(results.map(|it| (it.user.as_str(), it.error_code)).sorted());
    let expected = |state| {
        let users = changes.iter().map(|it| it.0.0.as_str()).sorted().dedup();
        Vec::from_iter(users.map(|it| (it, error_code(state, &changes, it))))
    };
    let states = view.reference.security.since(request.since);
    let mut states = states.skip_while(|it| expected(it) != results).peekable();
    ensure!(
        states.peek().is_some(),
        WRONG_RESPONSE,
        "{changes:?} return {results:?} instead of {:?}",
        expected(view.reference.security.at(request.since))
    );
    let made = changes
        .iter()
        .filter(|it| results.contains(&(&it.0.0, 0)))
        .collect_vec();
    ensure!(
        states.any(|state| {
            made.iter()
                .all(|(key, value)| state.credentials.get(key) == value.as_ref())
        }),
        UNWRITTEN,
        "{made:?} are not all stored"
    );
    Ok(())
}

pub(super) fn described(
    view: &View<'_>,
    request: &Request,
    describe: &DescribeUserScramCredentialsRequest,
    response: &DescribeUserScramCredentialsResponse,
) -> Verdict {
    let results = response.results.iter().map(|result| {
        let infos = result.credential_infos.iter();
        let infos = infos.map(|it| (it.mechanism, it.iterations)).sorted();
        (
            result.user.to_string(),
            result.error_code,
            infos.collect_vec(),
        )
    });
    let results = results.sorted().collect_vec();
    let requested = describe.users.iter().flatten();
    let requested = Vec::from_iter(requested.map(|it| it.name.to_string()).sorted());
    let expected = |state: &Security| {
        let users = match requested.is_empty() {
            true => Vec::from_iter(state.credentials.keys().map(|it| &it.0).dedup()),
            false => requested.iter().collect(),
        };
        let results = users.into_iter().dedup_with_count().map(|(count, user)| {
            let own = state.credentials.iter().filter(|it| it.0.0 == *user);
            let infos = Vec::from_iter(own.map(|(key, it)| (key.1, it.iterations)));
            match (count, infos.is_empty()) {
                (2.., _) => (user.clone(), DuplicateResource.code(), Vec::new()),
                (_, true) => (user.clone(), ResourceNotFound.code(), infos),
                (_, false) => (user.clone(), 0, infos),
            }
        });
        results.collect_vec()
    };
    let security = &view.reference.security;
    let mut states = security.since(request.since);
    ensure!(
        response.error_code == 0 && states.any(|it| expected(it) == results),
        WRONG_RESPONSE,
        "{requested:?} return error code {} and {results:?} instead of {:?}",
        response.error_code,
        expected(security.latest())
    );
    if results.iter().any(|it| it.1 == 0) && !security.has_changed_since(view.conditions.term_start)
    {
        view.reach("credentials of an earlier term described");
    }
    Ok(())
}
