//! The consumer protocol's assignment format. The coordinator needs it for groups that mix classic and KIP-848 members.
//!
//! `i16` version, an array of topics with their partitions, and data of the assignor. Source: `ConsumerProtocolAssignment`.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::RecordError;
use super::codec::{Form, Reader, Writer};
use crate::types::TopicName;

/// The latest version. All have the same fields.
const LATEST: i16 = 3;

/// Partitions by the names of their topics.
pub type ByTopic = BTreeMap<TopicName, BTreeSet<i32>>;

/// A member's assignment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Assignment {
    /// The partitions.
    pub partitions: ByTopic,
    /// Whether it has opaque assignor user data.
    pub has_user_data: bool,
}

impl Assignment {
    /// Decodes an assignment of any version. Empty input is an empty assignment.
    ///
    /// # Errors
    /// If the bytes are malformed.
    pub fn decode(bytes: &[u8]) -> Result<Self, RecordError> {
        if bytes.is_empty() {
            return Ok(Self::default());
        }
        let mut assignment = Reader::new(bytes);
        let version = assignment.i16()?;
        if version < 0 {
            return Err(RecordError::UnknownVersion(version));
        }
        let partitions = read_partitions(&mut assignment)?;
        let user_data = assignment.nullable_bytes(Form::Classic)?;
        Ok(Self {
            partitions,
            has_user_data: user_data.is_some_and(|it| !it.is_empty()),
        })
    }
}

/// The bytes of an assignment for a member whose subscription has this version.
///
/// # Errors
/// [`RecordError::TooLong`] when a name is too long.
pub fn encode(version: i16, partitions: &ByTopic) -> Result<Bytes, RecordError> {
    let mut assignment = Writer::versioned(version.clamp(0, LATEST));
    assignment.count(Form::Classic, partitions.len())?;
    for (topic, partitions) in partitions {
        assignment.text(Form::Classic, topic.as_str())?;
        assignment.count(Form::Classic, partitions.len())?;
        for partition in partitions {
            assignment.i32(*partition);
        }
    }
    assignment.null_array(Form::Classic);
    Ok(assignment.finish())
}

/// Topics with their partitions, as assignments and subscriptions have them.
pub(super) fn read_partitions(from: &mut Reader<'_>) -> Result<ByTopic, RecordError> {
    let count = |from: &mut Reader<'_>| {
        let count = from.count(Form::Classic)?;
        count.ok_or(RecordError::InvalidLength)
    };
    let mut all = ByTopic::new();
    for _ in 0..count(from)? {
        let topic = TopicName::new(from.text(Form::Classic)?);
        let partitions: &mut BTreeSet<i32> = all.entry(topic).or_default();
        for _ in 0..count(from)? {
            partitions.insert(from.i32()?);
        }
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{Assignment, ByTopic, encode};
    use crate::records::RecordError;
    use crate::types::TopicName;

    #[test]
    fn the_encoding_matches_kafka() {
        let partitions = ByTopic::from([(TopicName::new("a"), [0, 2].into())]);
        let front = [0, 1, 0, 0, 0, 1, 0, 1, b'a'];
        let numbers = [0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 2];
        let bytes = [&front[..], &numbers, &[0xff; 4]].concat();
        assert_eq!(&encode(1, &partitions).expect("fits")[..], bytes);
        let read = Assignment::decode(&bytes).expect("good");
        assert_eq!((read.partitions, read.has_user_data), (partitions, false));
        let with_data = [&front[..], &numbers, &[0, 0, 0, 1, 7]].concat();
        assert!(Assignment::decode(&with_data).is_ok_and(|it| it.has_user_data));
        assert_eq!(Assignment::decode(&[]), Ok(Assignment::default()));
        assert_eq!(
            Assignment::decode(&bytes[..11]),
            Err(RecordError::UnexpectedEnd)
        );
        let newer = encode(9, &ByTopic::new()).expect("fits");
        assert_eq!(
            &newer[..2],
            [0, 3],
            "the version is capped at the newest known"
        );
    }

    proptest! {
        #[test]
        fn hostile_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..60)) {
            let read = Assignment::decode(&bytes);
            prop_assert!(read.map_or(0, |it| it.partitions.len()) <= bytes.len());
        }
    }
}
