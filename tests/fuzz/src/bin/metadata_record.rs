//! A record of the metadata log: a key length, the key and the value. A record that decodes survives a round trip.

#![no_main]
// The modules are private to the broker, and this target needs only part of them.
#![allow(dead_code)]

#[path = "../../../../impl/broker/src/metadata_log/record.rs"]
mod record;
#[path = "../../../../impl/broker/src/metadata_log/shard_record.rs"]
mod shard_record;

#[path = "../../../../impl/broker/src/security"]
mod security {
    pub mod credentials;

    pub mod authorization {
        pub mod acl;
        mod host;
    }
}

/// The real module depends on every setting, and the decoder needs only this type.
mod settings {
    pub mod dynamic {
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Scope {
            Cluster,
            Broker(i32),
            Group(String),
        }
    }
}

use record::Record;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let Some((key, value)) = data
        .split_first()
        .and_then(|(length, rest)| rest.split_at_checked(usize::from(*length)))
    else {
        return;
    };
    for record in [Some(value), None].map(|it| Record::decode(key, it)) {
        let Some(record) = record else { continue };
        let (key, value) = record.encode();
        assert_eq!(Record::decode(&key, value.as_deref()), Some(record));
    }
});
