//! The client libraries that the broker recognizes, and the errors that it has for each.

use bytes::Bytes;
use fencepost_broker::protocol::client::Encoder;
use fencepost_spec_models::connections::Api;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::ApiVersionsRequest;

use super::broker::text;
use super::request::ClientRequest;

/// The first version of Produce whose response can name a leader (KIP-951).
const LEADER_HINT_VERSION: i16 = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Software {
    Java,
    FranzGo,
    Librdkafka1,
    Librdkafka2,
    Sarama,
    KafkaJs,
}

impl Software {
    pub(super) const ALL: [Self; 6] = [
        Self::Java,
        Self::FranzGo,
        Self::Librdkafka1,
        Self::Librdkafka2,
        Self::Sarama,
        Self::KafkaJs,
    ];

    /// The ApiVersions request with which it opens a connection.
    pub(super) fn introduction(self) -> Result<Bytes, String> {
        let (name, version) = match self {
            Self::Java => ("apache-kafka-java", "3.7.2"),
            Self::FranzGo => ("kgo", "1.22.6"),
            Self::Librdkafka1 => ("librdkafka", "1.9.2"),
            Self::Librdkafka2 => ("librdkafka", "2.3.0"),
            Self::Sarama => ("sarama", "1.63.0"),
            Self::KafkaJs => {
                let unnamed = ApiVersionsRequest::default();
                return Encoder("").encode(2, &unnamed).map_err(text);
            }
        };
        let request = ApiVersionsRequest::default()
            .with_client_software_name(name.into())
            .with_client_software_version(version.into());
        Encoder("").encode(3, &request).map_err(text)
    }

    /// The error with which the fence rejects its request, on a node with or without the transaction coordinator.
    pub(super) fn fence_error(
        self,
        request: &ClientRequest,
        has_coordinator: bool,
    ) -> ResponseError {
        match request.api {
            Api::Produce if self == Self::FranzGo && request.version >= LEADER_HINT_VERSION => {
                ResponseError::NotLeaderOrFollower
            }
            Api::Produce => ResponseError::NotEnoughReplicas,
            Api::TxnOffsetCommit if self == Self::KafkaJs && !has_coordinator => {
                ResponseError::UnknownTopicOrPartition
            }
            Api::InitProducerId
            | Api::AddPartitionsToTxn
            | Api::AddOffsetsToTxn
            | Api::TxnOffsetCommit
            | Api::EndTxn(_) => ResponseError::CoordinatorLoadInProgress,
        }
    }

    /// The error code of its successful abort. librdkafka 2 is asked to bump its epoch.
    pub(super) fn abort_code(self) -> i16 {
        if self == Self::Librdkafka2 {
            return ResponseError::UnknownProducerId.code();
        }
        0
    }
}
