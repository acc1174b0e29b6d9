//! The consumer protocol's subscription format. The coordinator reads it because offsets of subscribed topics are neither
//! deleted nor expired.
//!
//! `i16` version, then an array of topics. Later versions add fields behind them. Source:
//! `ConsumerProtocolSubscription`.

use std::collections::BTreeSet;

use super::RecordError;
use super::assignment::{ByTopic, read_partitions};
use super::codec::{Form, Reader};
use crate::types::TopicName;

/// A subscription with the fields that a mixed classic and KIP-848 group needs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Subscription {
    /// Its version, which the member's assignment has too.
    pub version: i16,
    /// The subscribed topics.
    pub topics: BTreeSet<TopicName>,
    /// The owned partitions, from version 1. An older client revokes everything before it joins (KIP-429).
    pub owned: ByTopic,
    /// Its rack. From version 3 on. KIP-881.
    pub rack_id: Option<String>,
}

impl Subscription {
    /// Reads a subscription of any version.
    ///
    /// # Errors
    /// If the bytes are malformed.
    pub fn decode(bytes: &[u8]) -> Result<Self, RecordError> {
        let mut rest = Reader::new(bytes);
        let (version, topics) = read_topics(&mut rest)?;
        let _ = rest.nullable_bytes(Form::Classic)?;
        let mut owned = ByTopic::new();
        if version >= 1 {
            owned = read_partitions(&mut rest)?;
        }
        if version >= 2 {
            // The generation of the owned partitions, which only client-side assignors need.
            let _ = rest.i32()?;
        }
        let rack_id = if version >= 3 {
            rest.nullable_text(Form::Classic)?
        } else {
            None
        };
        Ok(Self {
            version,
            topics,
            owned,
            rack_id: rack_id.filter(|it| !it.is_empty()).map(str::to_owned),
        })
    }
}

/// The topics of a subscription of any version.
///
/// # Errors
/// If the bytes are malformed.
pub fn subscribed_topics(bytes: &[u8]) -> Result<BTreeSet<TopicName>, RecordError> {
    Ok(read_topics(&mut Reader::new(bytes))?.1)
}

fn read_topics(subscription: &mut Reader<'_>) -> Result<(i16, BTreeSet<TopicName>), RecordError> {
    let version = subscription.i16()?;
    if version < 0 {
        return Err(RecordError::UnknownVersion(version));
    }
    let count = subscription
        .count(Form::Classic)?
        .ok_or(RecordError::InvalidLength)?;
    let topics: Result<_, RecordError> = (0..count)
        .map(|_| subscription.text(Form::Classic).map(TopicName::new))
        .collect();
    Ok((version, topics?))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{ByTopic, RecordError, Subscription, subscribed_topics};
    use crate::types::TopicName;

    #[test]
    fn the_topics_are_read_whatever_follows() {
        // Version 3: two topics, no user data, no owned partitions, generation -1, no rack.
        let mut bytes = vec![0, 3, 0, 0, 0, 2, 0, 1, b'b', 0, 2, b'a', b'c'];
        let expected = ["ac", "b"].map(TopicName::new);
        assert_eq!(subscribed_topics(&bytes), Ok(expected.clone().into()));
        bytes.extend([0xff; 4]);
        assert_eq!(subscribed_topics(&bytes), Ok(expected.into()));
        assert_eq!(
            subscribed_topics(&bytes[..10]),
            Err(RecordError::UnexpectedEnd)
        );
        assert_eq!(
            subscribed_topics(&[0xff, 0xff, 0, 0, 0, 0]),
            Err(RecordError::UnknownVersion(-1))
        );
    }

    #[test]
    fn each_version_adds_its_fields() {
        let topics = [0, 0, 0, 1, 0, 1, b'a', 0xff, 0xff, 0xff, 0xff];
        let owned = [0, 0, 0, 1, 0, 1, b'a', 0, 0, 0, 1, 0, 0, 0, 5];
        let rack = [0, 0, 0, 7, 0, 1, b'r'];
        let mut expected = Subscription {
            topics: [TopicName::new("a")].into(),
            ..Subscription::default()
        };
        let version_0 = [&[0, 0][..], &topics].concat();
        assert_eq!(Subscription::decode(&version_0), Ok(expected.clone()));
        expected.version = 3;
        expected.owned = ByTopic::from([(TopicName::new("a"), [5].into())]);
        expected.rack_id = Some("r".to_owned());
        let version_3 = [&[0, 3][..], &topics, &owned, &rack].concat();
        assert_eq!(Subscription::decode(&version_3), Ok(expected.clone()));
        // A version that is not known yet begins like the last one.
        expected.version = 4;
        let version_4 = [&[0, 4][..], &topics, &owned, &rack, &[1, 2]].concat();
        assert_eq!(Subscription::decode(&version_4), Ok(expected));
    }

    proptest! {
        #[test]
        fn hostile_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..60)) {
            let _ = Subscription::decode(&bytes);
            let read = subscribed_topics(&bytes);
            prop_assert!(read.map_or(0, |topics| topics.len()) <= bytes.len());
        }
    }
}
