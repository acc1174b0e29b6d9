//! The ACLs and SCRAM credentials in the metadata log.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Buf;

use super::Record;

const ACL: u8 = 1;
const SCRAM: u8 = 2;

/// An ACL binding, with the wire's codes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Acl {
    pub resource_type: i8,
    pub pattern_type: i8,
    pub operation: i8,
    pub permission: i8,
    pub name: String,
    pub principal: String,
    pub host: String,
}

/// A user and a SCRAM mechanism.
pub(crate) type CredentialKey = (String, i8);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Credential {
    pub iterations: i32,
    pub salt: Vec<u8>,
}

/// What a record of the metadata log does.
#[derive(Debug)]
pub(crate) enum SecurityChange {
    AclCreated(Acl),
    AclDeleted(Acl),
    Credential(CredentialKey, Option<Credential>),
}

impl SecurityChange {
    /// `None` for the other kinds of records.
    pub(crate) fn decode(record: &Record) -> Option<Self> {
        let key = &mut record.key.as_deref()?;
        match key.get_u8() {
            ACL => {
                let acl = Acl {
                    resource_type: key.get_i8(),
                    pattern_type: key.get_i8(),
                    operation: key.get_i8(),
                    permission: key.get_i8(),
                    name: take_string(key),
                    principal: take_string(key),
                    host: take_string(key),
                };
                Some(match record.value {
                    Some(_) => Self::AclCreated(acl),
                    None => Self::AclDeleted(acl),
                })
            }
            SCRAM => {
                let mechanism = key.get_i8();
                let credential = record.value.as_deref().map(|mut value| {
                    let _version = value.get_u8();
                    Credential {
                        iterations: value.get_i32(),
                        salt: take_bytes(&mut value),
                    }
                });
                Some(Self::Credential((take_string(key), mechanism), credential))
            }
            _ => None,
        }
    }
}

fn take_bytes(from: &mut &[u8]) -> Vec<u8> {
    let length = from.get_u32() as usize;
    from.copy_to_bytes(length).into()
}

fn take_string(from: &mut &[u8]) -> String {
    String::from_utf8_lossy(&take_bytes(from)).into_owned()
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Security {
    pub acls: BTreeSet<Acl>,
    pub credentials: BTreeMap<CredentialKey, Credential>,
}

impl Security {
    /// The state after a batch of the metadata log.
    pub(super) fn after(&self, records: &[Record]) -> Self {
        let mut next = self.clone();
        for change in records.iter().filter_map(SecurityChange::decode) {
            match change {
                SecurityChange::AclCreated(acl) => _ = next.acls.insert(acl),
                SecurityChange::AclDeleted(acl) => _ = next.acls.remove(&acl),
                SecurityChange::Credential(key, Some(it)) => _ = next.credentials.insert(key, it),
                SecurityChange::Credential(key, None) => _ = next.credentials.remove(&key),
            }
        }
        next
    }
}
