//! Creates, deletes and describes ACLs and SCRAM credentials. The clients are super users, so no ACL affects them.

use bytes::Bytes;
use kafka_protocol::messages::alter_user_scram_credentials_request::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::delete_acls_request::DeleteAclsFilter;
use kafka_protocol::messages::describe_user_scram_credentials_request::UserName;
use kafka_protocol::messages::*;
use kafka_protocol::protocol::StrBytes;

use super::caller::{Caller, text};

const ANY: i8 = 1;
const MATCH: i8 = 2;
/// Few values of each field, so that filters match and bindings repeat. Some names are prefixes of others.
const RESOURCE_TYPES: [i8; 5] = [2, 2, 3, 4, 5];
const NAMES: [&str; 6] = ["a", "ab", "abc", "b", "*", "kafka-cluster"];
const PATTERN_TYPES: [i8; 2] = [3, 4];
const PRINCIPALS: [&str; 3] = ["User:alice", "User:bob", "User:*"];
const HOSTS: [&str; 2] = ["*", "192.0.2.1"];
const OPERATIONS: [i8; 4] = [2, 3, 4, 8];
const PERMISSIONS: [i8; 2] = [2, 3];
const USERS: [&str; 4] = ["alice", "bob", "carol", "dave"];

pub(super) async fn run(mut caller: Caller) {
    while caller.rest(150).await {
        match caller.context.below(100) {
            0..25 => create_acls(&mut caller).await,
            25..40 => delete_acls(&mut caller).await,
            40..60 => {
                let filter = filter(&caller, 70);
                describe_acls(&mut caller, filter).await;
            }
            60..85 => alter_credentials(&mut caller).await,
            _ => {
                let users = several(&caller, 0, || caller.pick(&USERS));
                describe_credentials(&mut caller, &users).await;
            }
        }
    }
}

pub(super) async fn describe_everything(caller: &mut Caller) {
    describe_acls(caller, filter(caller, 100)).await;
    describe_credentials(caller, &[]).await;
}

/// `least` items, and up to three more.
fn several<T>(caller: &Caller, least: u64, item: impl Fn() -> T) -> Vec<T> {
    Vec::from_iter((0..least + caller.context.below(4)).map(|_| item()))
}

/// One of the valid values, or rarely the invalid one.
fn mostly<T: Clone>(caller: &Caller, valid: &[T], invalid: T) -> T {
    match caller.chance(5) {
        true => invalid,
        false => caller.pick(valid),
    }
}

/// Each field selects everything with this probability.
fn filter(caller: &Caller, percent: u64) -> DeleteAclsFilter {
    let code = |codes: &[i8]| match caller.chance(percent) {
        true => ANY,
        false => caller.pick(codes),
    };
    let string = |values: &[&str]| (!caller.chance(percent)).then(|| text(caller.pick(values)));
    let (pattern_type, name) = match percent < 100 && caller.chance(30) {
        true => (MATCH, Some(text(caller.pick(&NAMES)))),
        false => (code(&[MATCH, 3, 4]), string(&NAMES)),
    };
    DeleteAclsFilter::default()
        .with_resource_type_filter(code(&RESOURCE_TYPES))
        .with_resource_name_filter(name)
        .with_pattern_type_filter(pattern_type)
        .with_principal_filter(string(&PRINCIPALS))
        .with_host_filter(string(&HOSTS))
        .with_operation(code(&OPERATIONS))
        .with_permission_type(code(&PERMISSIONS))
}

async fn create_acls(caller: &mut Caller) {
    let creations = several(caller, 2, || {
        AclCreation::default()
            .with_resource_type(caller.pick(&RESOURCE_TYPES))
            .with_resource_name(text(mostly(caller, &NAMES, "")))
            .with_resource_pattern_type(caller.pick(&PATTERN_TYPES))
            .with_principal(text(mostly(caller, &PRINCIPALS, "alice")))
            .with_host(text(caller.pick(&HOSTS)))
            .with_operation(caller.pick(&OPERATIONS))
            .with_permission_type(caller.pick(&PERMISSIONS))
    });
    let request = CreateAclsRequest::default().with_creations(creations);
    let version = caller.version::<CreateAclsRequest>(..);
    caller.call(version, &request, |_| 0).await;
}

async fn delete_acls(caller: &mut Caller) {
    let filters = several(caller, 1, || filter(caller, 55));
    let request = DeleteAclsRequest::default().with_filters(filters);
    let version = caller.version::<DeleteAclsRequest>(..);
    caller.call(version, &request, |_| 0).await;
}

async fn describe_acls(caller: &mut Caller, filter: DeleteAclsFilter) {
    let request = DescribeAclsRequest::default()
        .with_resource_type_filter(filter.resource_type_filter)
        .with_resource_name_filter(filter.resource_name_filter)
        .with_pattern_type_filter(filter.pattern_type_filter)
        .with_principal_filter(filter.principal_filter)
        .with_host_filter(filter.host_filter)
        .with_operation(filter.operation)
        .with_permission_type(filter.permission_type);
    let version = caller.version::<DescribeAclsRequest>(..);
    caller.call(version, &request, |_| 0).await;
}

async fn alter_credentials(caller: &mut Caller) {
    let user = || -> StrBytes { text(mostly(caller, &USERS, "")) };
    let mechanism = || mostly(caller, &[1, 2], 3);
    let deletions = (0..caller.context.below(2)).map(|_| {
        ScramCredentialDeletion::default()
            .with_name(user())
            .with_mechanism(mechanism())
    });
    let upsertions = several(caller, 0, || {
        let salt = Bytes::from(caller.context.below(1 << 32).to_string());
        let invalid = caller.pick(&[4095, 16_385]);
        ScramCredentialUpsertion::default()
            .with_name(user())
            .with_mechanism(mechanism())
            .with_iterations(mostly(caller, &[4096, 5000, 8192, 16_384], invalid))
            .with_salted_password(salt.repeat(3).into())
            .with_salt(salt)
    });
    let request = AlterUserScramCredentialsRequest::default()
        .with_deletions(deletions.collect())
        .with_upsertions(upsertions);
    caller.call(0, &request, |_| 0).await;
}

/// Describes all users if there are none.
async fn describe_credentials(caller: &mut Caller, users: &[&str]) {
    let users = users.iter();
    let users = Vec::from_iter(users.map(|it| UserName::default().with_name(text(it))));
    let is_null = users.is_empty() && caller.chance(50);
    let request =
        DescribeUserScramCredentialsRequest::default().with_users((!is_null).then_some(users));
    caller.call(0, &request, |_| 0).await;
}
