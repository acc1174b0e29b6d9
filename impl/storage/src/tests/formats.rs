//! Metadata records round-trip, and invalid bytes are rejected.

use bytes::Bytes;
use fencepost::types::Offset;
use uuid::Uuid;

use super::support::at;
use crate::{FormatError, Metadata};

fn every_kind() -> Vec<Metadata> {
    let id = Uuid::from_u128(9);
    let config = crate::Config::from([("retention.ms".into(), "5".into())]);
    vec![
        Metadata::Cluster { id },
        Metadata::TopicCreated {
            id,
            name: "orders".into(),
            partitions: 3,
            config: config.clone(),
        },
        Metadata::PartitionsAdded { id, partitions: 7 },
        Metadata::TopicDeleted { id },
        Metadata::TopicConfigured { id, config },
        Metadata::TransactionVersion(2),
        Metadata::NextProducerId(1000),
        Metadata::LogStart {
            at: at(1),
            offset: Offset::new(4),
        },
        Metadata::Truncated {
            at: at(1),
            to: Offset::new(4),
        },
    ]
}

fn bytes(record: &Metadata) -> Vec<u8> {
    let mut bytes = Vec::new();
    record.put(&mut bytes);
    bytes
}

#[test]
fn metadata_records_round_trip_and_need_every_byte() {
    for record in every_kind() {
        let bytes = Bytes::from(bytes(&record));
        assert_eq!(Metadata::take(bytes.clone()), Ok(record));
        for length in 0..bytes.len() {
            assert!(Metadata::take(bytes.slice(..length)).is_err());
        }
        let longer = [&bytes[..], &[0]].concat();
        assert_eq!(Metadata::take(longer.into()), Err(FormatError::Trailing(1)));
    }
}

#[test]
fn a_corrupt_length_never_allocates_beyond_the_input() {
    for record in every_kind() {
        let good = bytes(&record);
        for at in 2..good.len() {
            let mut bad = good.clone();
            bad[at] = 0xff;
            // Decoding must neither panic nor allocate for data that is absent.
            let _ = Metadata::take(bad.into());
        }
    }
}

#[test]
fn an_unknown_kind_or_version_is_reported() {
    let later = FormatError::Unknown {
        kind: 77,
        version: 0,
    };
    assert_eq!(Metadata::take(Bytes::from_static(&[77, 0])), Err(later));
    let newer = FormatError::Unknown {
        kind: 1,
        version: 1,
    };
    assert_eq!(Metadata::take(Bytes::from_static(&[1, 1])), Err(newer));
}
