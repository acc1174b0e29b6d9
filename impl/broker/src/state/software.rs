//! Recognizes the client libraries whose needs conflict with those of the others.

use bytes::Bytes;
use kafka_protocol::messages::{ApiKey, ApiVersionsRequest};
use kafka_protocol::protocol::Decodable;

use crate::protocol::split;

/// The newest version of ApiVersions in KafkaJS. Other clients use an older one, or one that names their software (KIP-511).
const KAFKAJS_VERSION: i16 = 2;

/// franz-go's default software name, and its default client ID. An application can replace either.
const FRANZ_GO: &str = "kgo";

/// What a connection's ApiVersions request reveals about its client.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Software {
    /// KafkaJS sends ApiVersions on only one of its connections, so any connection without that request may be its.
    #[default]
    PossiblyKafkaJs,
    FranzGo,
    Java,
    /// librdkafka under one of its own names, before version 2.
    Librdkafka1,
    /// Version 2 or later.
    Librdkafka2,
    Other,
}

impl Software {
    /// `None` unless this is an ApiVersions request.
    pub(crate) fn of(frame: &Bytes) -> Option<Self> {
        if !frame.starts_with(&(ApiKey::ApiVersions as i16).to_be_bytes()) {
            return None;
        }
        let (head, mut body) = split(frame.clone()).ok()?;
        if head.client_id == FRANZ_GO {
            return Some(Self::FranzGo);
        }
        if head.version == KAFKAJS_VERSION {
            return Some(Self::PossiblyKafkaJs);
        }
        let Ok(request) = ApiVersionsRequest::decode(&mut body, head.version) else {
            return Some(Self::Other);
        };
        Some(Self::named(
            &request.client_software_name,
            &request.client_software_version,
        ))
    }

    fn named(name: &str, version: &str) -> Self {
        match name {
            FRANZ_GO => Self::FranzGo,
            "apache-kafka-java" => Self::Java,
            _ if name == "librdkafka" || name.starts_with("confluent-kafka-") => {
                // A binding may put its own version first, as in `1.3.0-librdkafka-2.10.0`.
                let own = version
                    .rsplit_once("rdkafka-")
                    .map_or(version, |(_, own)| own);
                match own.split_once('.').map(|(major, _)| major.parse::<u32>()) {
                    Some(Ok(2..)) => Self::Librdkafka2,
                    Some(_) | None => Self::Librdkafka1,
                }
            }
            _ => Self::Other,
        }
    }

    /// Whether the client takes UNKNOWN_PRODUCER_ID for a successful abort, after which it bumps its epoch. For most others, that
    /// error is fatal.
    pub(crate) fn bumps_epoch_on_request(self) -> bool {
        match self {
            Self::Librdkafka2 => true,
            Self::PossiblyKafkaJs
            | Self::FranzGo
            | Self::Java
            | Self::Librdkafka1
            | Self::Other => false,
        }
    }

    /// Whether the client may reuse a written batch's sequence numbers after an abort, and takes an acknowledgement as proof of the
    /// earlier batches. librdkafka 2 would too, but it [bumps its epoch](Self::bumps_epoch_on_request) at each abort.
    pub(crate) fn may_skip_batch_after_abort(self) -> bool {
        match self {
            Self::Librdkafka1 => true,
            Self::PossiblyKafkaJs
            | Self::FranzGo
            | Self::Java
            | Self::Librdkafka2
            | Self::Other => false,
        }
    }

    /// Whether the client repeats an EndTxn after a retriable error. KafkaJS fails the transaction.
    pub(crate) fn retries_end_txn(self) -> bool {
        match self {
            Self::PossiblyKafkaJs => false,
            Self::FranzGo | Self::Java | Self::Librdkafka1 | Self::Librdkafka2 | Self::Other => {
                true
            }
        }
    }

    /// Whether the client retries a batch only after its next metadata refresh, up to 5 s later, unless the response names the
    /// partition's leader (KIP-951).
    pub(crate) fn needs_leader_hint(self) -> bool {
        match self {
            Self::FranzGo => true,
            Self::PossiblyKafkaJs
            | Self::Java
            | Self::Librdkafka1
            | Self::Librdkafka2
            | Self::Other => false,
        }
    }

    /// Whether Metadata may list a leader that has stopped, which librdkafka needs. Under TV1, franz-go looks for another
    /// transaction coordinator only once its own has left Metadata.
    pub(crate) fn tolerates_former_leaders(self) -> bool {
        match self {
            Self::PossiblyKafkaJs
            | Self::Java
            | Self::Librdkafka1
            | Self::Librdkafka2
            | Self::Other => true,
            Self::FranzGo => false,
        }
    }

    /// Whether a committed leader epoch of 0 is a real one. In Go, it is also the value of a field that was never set: sarama's
    /// `AddBlock` commits it for every offset.
    pub(crate) fn means_leader_epoch_zero(self) -> bool {
        match self {
            Self::Java | Self::Librdkafka1 | Self::Librdkafka2 => true,
            Self::PossiblyKafkaJs | Self::FranzGo | Self::Other => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_support::frame;
    use crate::test_support::requests::{all_metadata, api_versions};

    #[test]
    fn clients_are_recognized_by_their_api_versions_request() {
        let unnamed = ApiVersionsRequest::default();
        for (request, software) in [
            (frame(0, &unnamed), Some(Software::Other)),
            (frame(2, &unnamed), Some(Software::PossiblyKafkaJs)),
            (
                frame(3, &api_versions("librdkafka")),
                Some(Software::Librdkafka1),
            ),
            (frame(3, &api_versions("sarama")), Some(Software::Other)),
            (frame(3, &api_versions("kgo")), Some(Software::FranzGo)),
            (frame(4, &api_versions("kgo")), Some(Software::FranzGo)),
            (frame(4, &all_metadata()), None),
        ] {
            assert_eq!(Software::of(&request), software, "{request:?}");
        }
    }

    #[test]
    fn the_version_of_librdkafka_is_read_behind_that_of_its_binding() {
        for (name, version, software) in [
            ("librdkafka", "1.9.2", Software::Librdkafka1),
            ("librdkafka", "2.3.0", Software::Librdkafka2),
            (
                "confluent-kafka-python",
                "1.9.2-rdkafka-1.9.2",
                Software::Librdkafka1,
            ),
            (
                "confluent-kafka-python",
                "2.16.1-rdkafka-2.16.1",
                Software::Librdkafka2,
            ),
            (
                "confluent-kafka-javascript",
                "1.3.0-librdkafka-2.10.0",
                Software::Librdkafka2,
            ),
            ("confluent-kafka-go", "unknown", Software::Librdkafka1),
            ("sarama", "2.0.0", Software::Other),
        ] {
            assert_eq!(Software::named(name, version), software, "{name} {version}");
        }
    }

    #[test]
    fn franz_go_is_recognized_by_its_client_id_under_another_software_name() {
        // ApiVersions 3, with the software name `app` and the version `1`.
        let request = |id: &str| format!("\0\x12\0\x03\0\0\0\0\0\x03{id}\0\x04app\x021\0");
        let software = |id| Software::of(&request(id).into());
        assert_eq!(software("kgo"), Some(Software::FranzGo));
        assert_eq!(software("app"), Some(Software::Other));
    }
}
