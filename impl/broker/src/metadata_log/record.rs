//! The records of the metadata log. This is a stored format: add kinds and versions, and change none.
//!
//! A key is a kind byte followed by fields, and a value is a version byte followed by fields. Strings and byte strings have a
//! 32-bit length. A tombstone deletes its key.

use bytes::{Buf, BufMut, Bytes};

use crate::security::authorization::acl::{Acl, Operation, PatternType, Permission, ResourceType};
use crate::security::credentials::{ScramCredential, ScramMechanism};

const ACL: u8 = 1;
const SCRAM: u8 = 2;
const VERSION: u8 = 0;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Record {
    Acl {
        acl: Acl,
        exists: bool,
    },
    Scram {
        user: String,
        mechanism: ScramMechanism,
        credential: Option<ScramCredential>,
    },
}

impl Record {
    pub(crate) fn encode(&self) -> (Bytes, Option<Bytes>) {
        match self {
            Self::Acl { acl, exists } => {
                let head = [
                    ACL,
                    acl.resource_type as u8,
                    acl.pattern_type as u8,
                    acl.operation as u8,
                    acl.permission as u8,
                ];
                (
                    fields(&head, [&acl.name, &acl.principal, &acl.host]),
                    exists.then_some(Bytes::from_static(&[VERSION])),
                )
            }
            Self::Scram {
                user,
                mechanism,
                credential,
            } => {
                let value = credential.as_ref().map(|it| {
                    let head = [&[VERSION][..], &it.iterations.to_be_bytes()].concat();
                    fields(&head, [&it.salt, &it.stored_key, &it.server_key])
                });
                (fields(&[SCRAM, *mechanism as u8], [user]), value)
            }
        }
    }

    /// `None` for anything that [`Self::encode`] does not write.
    pub(crate) fn decode(mut key: &[u8], value: Option<&[u8]>) -> Option<Self> {
        let exists = value.is_some();
        let (key, value) = (
            &mut key,
            &mut value.unwrap_or(&[VERSION]).strip_prefix(&[VERSION])?,
        );
        let record = match key.try_get_u8().ok()? {
            ACL => Self::Acl {
                acl: take_acl(key)?,
                exists,
            },
            SCRAM => Self::Scram {
                mechanism: ScramMechanism::from_code(key.try_get_i8().ok()?)?,
                user: take_text(key)?,
                credential: if exists {
                    Some(take_credential(value)?)
                } else {
                    None
                },
            },
            _ => return None,
        };
        (key.is_empty() && value.is_empty()).then_some(record)
    }
}

fn fields(head: &[u8], strings: impl IntoIterator<Item = impl AsRef<[u8]>>) -> Bytes {
    let mut out = head.to_vec();
    for string in strings {
        out.put_u32(u32::try_from(string.as_ref().len()).expect("a request is smaller than 2 GiB"));
        out.put_slice(string.as_ref());
    }
    out.into()
}

fn take_acl(from: &mut &[u8]) -> Option<Acl> {
    Some(Acl {
        resource_type: ResourceType::from_code(from.try_get_i8().ok()?)?,
        pattern_type: PatternType::from_code(from.try_get_i8().ok()?)?,
        operation: Operation::from_code(from.try_get_i8().ok()?)?,
        permission: Permission::from_code(from.try_get_i8().ok()?)?,
        name: take_text(from)?,
        principal: take_text(from)?,
        host: take_text(from)?,
    })
}

fn take_credential(from: &mut &[u8]) -> Option<ScramCredential> {
    Some(ScramCredential {
        iterations: from.try_get_u32().ok()?,
        salt: take_bytes(from)?,
        stored_key: take_bytes(from)?,
        server_key: take_bytes(from)?,
    })
}

fn take_text(from: &mut &[u8]) -> Option<String> {
    String::from_utf8(take_bytes(from)?).ok()
}

fn take_bytes(from: &mut &[u8]) -> Option<Vec<u8>> {
    let length = from.try_get_u32().ok()? as usize;
    Some(from.split_off(..length)?.to_vec())
}
