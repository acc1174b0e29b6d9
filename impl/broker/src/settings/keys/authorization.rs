//! The authorizer.

use itertools::Itertools;

use crate::settings::key::{Definition, Key, field, setting};
use crate::settings::value::{BOOLEAN, Type};

const STANDARD: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

pub(super) const ALL: &[Definition] = &[
    field!(
        "allow.everyone.if.no.acl.found",
        BOOLEAN,
        authorizer.allows_without_acl,
        "whether every principal may use a resource that no ACL matches"
    ),
    Key {
        name: "authorizer.class.name",
        expected: "org.apache.kafka.metadata.authorizer.StandardAuthorizer, or nothing",
        description: "enables ACLs; without it every client may do everything",
        set: |settings, text| {
            matches!(text, "" | STANDARD).then(|| settings.authorizer.is_enabled = text == STANDARD)
        },
        get: |settings| {
            if settings.authorizer.is_enabled {
                STANDARD
            } else {
                ""
            }
            .to_owned()
        },
    }
    .of_type(Type::String),
    Key {
        name: "super.users",
        expected: "principals such as User:admin, separated by semicolons",
        description: "the principals that ACLs do not restrict",
        set: |settings, text| {
            let users = text.split(';').map(str::trim).filter(|it| !it.is_empty());
            settings.authorizer.super_users = users
                .map(|it| it.contains(':').then(|| it.to_owned()))
                .collect::<Option<_>>()?;
            Some(())
        },
        get: |settings| settings.authorizer.super_users.iter().join(";"),
    }
    .of_type(Type::String),
];
