//! The metadata of a classic member in a consumer group, which a downgrade needs.
//!
//! Source: `ClassicMemberMetadata` in the schema `ConsumerGroupMemberMetadataValue` of Kafka 4.4.

use bytes::Bytes;

use super::RecordError;
use super::codec::{Form, Reader, Writer};

const FORM: Form = Form::Flexible;

/// A classic member's JoinGroup metadata.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct ClassicMember {
    /// The session timeout, in milliseconds.
    pub session_timeout_ms: i32,
    /// The supported protocols in order of preference, each with its subscription.
    pub protocols: Vec<(String, Bytes)>,
}

impl ClassicMember {
    /// Creates the metadata.
    #[must_use]
    pub fn new(session_timeout_ms: i32, protocols: Vec<(String, Bytes)>) -> Self {
        Self {
            session_timeout_ms,
            protocols,
        }
    }
}

/// The tagged field of a member record. For a KIP-848 member it is an explicit null, because Kafka reads an absent field as
/// a classic member with empty metadata.
pub(super) fn field(member: Option<&ClassicMember>) -> Result<Bytes, RecordError> {
    let mut field = Writer::default();
    let Some(member) = member else {
        field.unsigned_varint(0);
        return Ok(field.finish());
    };
    field.unsigned_varint(1);
    field.i32(member.session_timeout_ms);
    field.count(FORM, member.protocols.len())?;
    for (name, subscription) in &member.protocols {
        field.text(FORM, name)?;
        field.bytes(FORM, subscription)?;
        field.tagged_fields(FORM, &[]);
    }
    field.tagged_fields(FORM, &[]);
    Ok(field.finish())
}

pub(super) fn read_field(field: &mut Reader<'_>) -> Result<Option<ClassicMember>, RecordError> {
    match field.unsigned_varint()? {
        0 => return Ok(None),
        1 => {}
        _ => return Err(RecordError::InvalidField("classic member")),
    }
    let session_timeout_ms = field.i32()?;
    let count = field.count(FORM)?.ok_or(RecordError::InvalidLength)?;
    let mut protocols = Vec::new();
    for _ in 0..count {
        let name = field.text(FORM)?.to_owned();
        let subscription = Bytes::copy_from_slice(field.bytes(FORM)?);
        field.tagged_fields(FORM, |_, _| Ok(false))?;
        protocols.push((name, subscription));
    }
    field.tagged_fields(FORM, |_, _| Ok(false))?;
    Ok(Some(ClassicMember::new(session_timeout_ms, protocols)))
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use proptest::prelude::*;

    use super::ClassicMember;
    use crate::records::consumer_group::MemberValue;

    /// As Apache Kafka 4.4.0 writes them: the field's tag, its size, whether there is a value, and then that.
    #[test]
    fn the_encoding_matches_kafka() {
        let member = MemberValue::default();
        let front = [0, 0, 0, 0, 1, 1, 1, 0, 0, 0, 0, 0, 0];
        let of_kip_848 = [&front[..], &[1, 0, 1, 0]].concat();
        assert_eq!(&member.encode(None).expect("fits")[..], of_kip_848);
        assert_eq!(MemberValue::decode(&of_kip_848), Ok((member.clone(), None)));
        let subscription = Bytes::from_static(&[0, 0]);
        let classic = ClassicMember::new(9, vec![("r".to_owned(), subscription)]);
        let field = [1, 0, 13, 1, 0, 0, 0, 9, 2, 2, b'r', 3, 0, 0, 0, 0];
        let of_classic = [&front[..], &field].concat();
        assert_eq!(
            &member.encode(Some(&classic)).expect("fits")[..],
            of_classic
        );
        assert_eq!(
            MemberValue::decode(&of_classic),
            Ok((member, Some(classic)))
        );
    }

    /// Records of earlier releases have no such field.
    #[test]
    fn a_record_without_classic_metadata_is_a_kip_848_member() {
        let bytes = [0, 0, 0, 0, 1, 1, 1, 0, 0, 0, 0, 0, 0, 0];
        assert_eq!(
            MemberValue::decode(&bytes),
            Ok((MemberValue::default(), None))
        );
    }

    proptest! {
        #[test]
        fn hostile_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..60)) {
            let mut record = vec![0, 0, 0, 0, 1, 1, 1, 0, 0, 0, 0, 0, 0, 1, 0];
            record.push(u8::try_from(bytes.len() + 1).expect("short"));
            record.push(1);
            record.extend(&bytes);
            if let Ok((member, classic)) = MemberValue::decode(&record) {
                let again = member.encode(classic.as_ref()).expect("a decoded value can be encoded");
                prop_assert_eq!(MemberValue::decode(&again), Ok((member, classic)));
            }
        }
    }
}
