//! The labels that distinguish time series.

use std::fmt;

use fencepost::types::{GroupId, TopicName, TopicPartition};
use kafka_protocol::messages::ApiKey;
use prometheus_client::encoding::{EncodeLabel, EncodeLabelSet, LabelSetEncoder};

use crate::state::budget::Pool;
use fencepost_codec::ErrorCode;

/// A request type, by API key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Request(pub(super) i16);

/// An API key and an error code in its responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Failed(pub(super) i16, pub(super) i16);

/// A partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Partition(pub(super) TopicPartition);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Topic(pub(super) TopicName);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct GroupTopic(pub(super) GroupId, pub(super) TopicName);

/// A group state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct State(pub(super) &'static str);

/// A kind of client state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Kind(pub(super) Pool);

impl EncodeLabelSet for Kind {
    fn encode(&self, to: &mut LabelSetEncoder<'_>) -> fmt::Result {
        let kind = match self.0 {
            Pool::Groups => "groups",
            Pool::Transactions => "transactional_ids",
            Pool::Producers => "producers",
        };
        ("kind", kind).encode(to.encode_label())
    }
}

fn request(key: i16, to: &mut LabelSetEncoder<'_>) -> fmt::Result {
    let name = match ApiKey::try_from(key) {
        Ok(key) => format!("{key:?}"),
        Err(()) => key.to_string(),
    };
    ("request", name).encode(to.encode_label())
}

impl EncodeLabelSet for Request {
    fn encode(&self, to: &mut LabelSetEncoder<'_>) -> fmt::Result {
        request(self.0, to)
    }
}

impl EncodeLabelSet for Failed {
    fn encode(&self, to: &mut LabelSetEncoder<'_>) -> fmt::Result {
        request(self.0, to)?;
        ("error", ErrorCode(self.1).name()).encode(to.encode_label())
    }
}

impl EncodeLabelSet for Partition {
    fn encode(&self, to: &mut LabelSetEncoder<'_>) -> fmt::Result {
        ("topic", self.0.topic.as_str()).encode(to.encode_label())?;
        ("partition", self.0.partition).encode(to.encode_label())
    }
}

impl EncodeLabelSet for Topic {
    fn encode(&self, to: &mut LabelSetEncoder<'_>) -> fmt::Result {
        ("topic", self.0.as_str()).encode(to.encode_label())
    }
}

impl EncodeLabelSet for GroupTopic {
    fn encode(&self, to: &mut LabelSetEncoder<'_>) -> fmt::Result {
        ("group", self.0.as_str()).encode(to.encode_label())?;
        ("topic", self.1.as_str()).encode(to.encode_label())
    }
}

impl EncodeLabelSet for State {
    fn encode(&self, to: &mut LabelSetEncoder<'_>) -> fmt::Result {
        ("state", self.0).encode(to.encode_label())
    }
}

/// The result of an authentication, or the end of its session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Authentication {
    Successful,
    Failed,
    Reauthenticated,
    FailedReauthentication,
    Expired,
}

/// A result on a listener.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct OnListener(pub(super) String, pub(super) Authentication);

impl EncodeLabelSet for OnListener {
    fn encode(&self, to: &mut LabelSetEncoder<'_>) -> fmt::Result {
        let result = match self.1 {
            Authentication::Successful => "successful",
            Authentication::Failed => "failed",
            Authentication::Reauthenticated => "successful_reauthentication",
            Authentication::FailedReauthentication => "failed_reauthentication",
            Authentication::Expired => "expired",
        };
        ("listener", self.0.as_str()).encode(to.encode_label())?;
        ("result", result).encode(to.encode_label())
    }
}
