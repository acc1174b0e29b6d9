//! The records' bytes, as Apache Kafka 4.4.0 writes them.

use proptest::prelude::*;

use crate::records::RecordError;
use crate::records::consumer_group::*;
use crate::types::{GroupId, MemberId, Timestamp, TopicName};

#[test]
fn the_encoding_matches_kafka() {
    let key = ConsumerGroupKey::Current(GroupId::new("g"), MemberId::new("m"));
    let bytes = key.encode().expect("fits");
    assert_eq!(&bytes[..], [0, 8, 0, 1, b'g', 0, 1, b'm']);
    assert_eq!(ConsumerGroupKey::decode(&bytes), Ok(key.clone()));
    let value = ConsumerGroupValue::Current(CurrentValue {
        epoch: 2,
        previous_epoch: 1,
        state: MemberState::Revoking,
        assigned: [([7; 16], [(3, 1)].into())].into(),
        revoking: HeldPartitions::new(),
    });
    let expected = [
        &[0, 0, 0, 0, 0, 2, 0, 0, 0, 1, 1, 2][..],
        &[7; 16],
        &[2, 0, 0, 0, 3, 1, 0, 5, 2, 0, 0, 0, 1, 1, 0],
    ]
    .concat();
    assert_eq!(&value.encode().expect("fits")[..], expected);
    assert_eq!(key.decode_value(&expected), Ok(value));
    // The tagged field is left out where there is none.
    let group = ConsumerGroupValue::Group(GroupValue {
        epoch: 5,
        topics_hash: 0,
    });
    assert_eq!(&group.encode().expect("fits")[..], [0, 0, 0, 0, 0, 5, 0]);
    assert_eq!(
        ConsumerGroupKey::decode(&[0, 4, 0, 0]),
        Err(RecordError::UnknownVersion(4))
    );
}

#[test]
fn every_value_round_trips() {
    let group = || GroupId::new("g");
    let member = || MemberId::new("m");
    let values = [
        (
            ConsumerGroupKey::Group(group()),
            ConsumerGroupValue::Group(GroupValue {
                epoch: 1,
                topics_hash: -9,
            }),
        ),
        (
            ConsumerGroupKey::Assignment(group()),
            ConsumerGroupValue::Assignment(AssignmentValue {
                epoch: 1,
                made_at: Some(Timestamp::from_millis(5)),
            }),
        ),
        (
            ConsumerGroupKey::Member(group(), member()),
            ConsumerGroupValue::Member(MemberValue {
                rack_id: Some("r".to_owned()),
                client_id: "c".to_owned(),
                topics: [TopicName::new("t")].into(),
                topic_regex: Some("t.*".to_owned()),
                rebalance_timeout_ms: 7,
                ..MemberValue::default()
            }),
        ),
        (
            ConsumerGroupKey::Target(group(), member()),
            ConsumerGroupValue::Target([([1; 16], [0, 2].into())].into()),
        ),
    ];
    for (key, value) in values {
        assert_eq!(
            ConsumerGroupKey::decode(&key.encode().expect("fits")),
            Ok(key.clone())
        );
        assert_eq!(key.decode_value(&value.encode().expect("fits")), Ok(value));
    }
}

proptest! {
    #[test]
    fn hostile_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..80), kind in 3_u8..9) {
        let mut key = vec![0, kind];
        key.extend(&bytes);
        let _ = ConsumerGroupKey::decode(&key);
        let mut value = vec![0, 0];
        value.extend(&bytes);
        let (group, member) = (GroupId::new("g"), MemberId::new("m"));
        for key in [
            ConsumerGroupKey::Group(group.clone()),
            ConsumerGroupKey::Assignment(group.clone()),
            ConsumerGroupKey::Member(group.clone(), member.clone()),
            ConsumerGroupKey::Target(group.clone(), member.clone()),
            ConsumerGroupKey::Current(group, member),
        ] {
            if let Ok(value) = key.decode_value(&value) {
                let again = value.encode().expect("a decoded value can be encoded");
                prop_assert_eq!(key.decode_value(&again), Ok(value));
            }
        }
    }
}
