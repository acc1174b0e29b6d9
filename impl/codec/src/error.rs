//! Two kinds of failure: error codes in responses, and transport or encoding errors.

use std::{fmt, io};

use kafka_protocol::error::ResponseError;

/// A Kafka error code in a response; 0 is `NONE`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ErrorCode(
    /// The number on the wire.
    pub i16,
);

impl ErrorCode {
    /// Success.
    pub const NONE: Self = Self(0);
    /// The broker does not know the topic or partition.
    pub const UNKNOWN_TOPIC_OR_PARTITION: Self = Self(3);
    /// The connection ended before a response.
    pub const NETWORK_EXCEPTION: Self = Self(13);
    /// The coordinator is still loading its log.
    pub const COORDINATOR_LOAD_IN_PROGRESS: Self = Self(14);
    /// The group has no such member.
    pub const UNKNOWN_MEMBER_ID: Self = Self(25);
    /// The broker does not support this version of the request.
    pub const UNSUPPORTED_VERSION: Self = Self(35);
    /// The batch does not follow its producer's last one.
    pub const OUT_OF_ORDER_SEQUENCE_NUMBER: Self = Self(45);
    /// The partition already has the batch.
    pub const DUPLICATE_SEQUENCE_NUMBER: Self = Self(46);
    /// The transaction's state does not allow the request.
    pub const INVALID_TXN_STATE: Self = Self(48);
    /// An earlier operation on the transactional ID has not finished.
    pub const CONCURRENT_TRANSACTIONS: Self = Self(51);
    /// The partition has seen a newer coordinator epoch.
    pub const TRANSACTION_COORDINATOR_FENCED: Self = Self(52);
    /// The principal may not use the transactional ID.
    pub const TRANSACTIONAL_ID_AUTHORIZATION_FAILED: Self = Self(53);
    /// The batch reuses a sequence number of an ended transaction, or the partition has no state for its producer.
    pub const UNKNOWN_PRODUCER_ID: Self = Self(59);
    /// The group does not exist.
    pub const GROUP_ID_NOT_FOUND: Self = Self(69);
    /// The member must join again with the ID in the response.
    pub const MEMBER_ID_REQUIRED: Self = Self(79);
    /// An open transaction has a pending offset for the partition.
    pub const UNSTABLE_OFFSET_COMMIT: Self = Self(88);

    /// Kafka's name of the code, for example `PRODUCER_FENCED`; a code that the protocol crate
    /// does not know is given as `CODE_n`.
    #[must_use]
    pub fn name(self) -> String {
        match ResponseError::try_from_code(self.0) {
            None => "NONE".to_owned(),
            Some(ResponseError::Unknown(code)) => format!("CODE_{code}"),
            Some(known) => screaming_snake(&format!("{known:?}")),
        }
    }
}

impl fmt::Display for ErrorCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name())
    }
}

/// Prints Kafka's name, so that a failed assertion on a code is readable.
impl fmt::Debug for ErrorCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name())
    }
}

fn screaming_snake(camel: &str) -> String {
    let mut name = String::with_capacity(camel.len() + 8);
    for (index, letter) in camel.chars().enumerate() {
        if letter.is_ascii_uppercase() && index > 0 {
            name.push('_');
        }
        name.push(letter.to_ascii_uppercase());
    }
    name
}

/// A failure to get a response from a broker.
#[derive(Debug)]
pub enum WireError {
    /// The socket failed, timed out, or was closed by the broker (`UnexpectedEof`: Kafka closes
    /// the connection on a request that it cannot parse).
    Io(io::Error),
    /// The bytes are not a valid response to the request: a length exceeds the frame, the correlation ID is wrong, or the body
    /// does not decode.
    Malformed(String),
    /// The request cannot be encoded in this version, which is a bug in the caller.
    Unencodable(String),
}

impl fmt::Display for WireError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Io(error) => write!(f, "connection: {error}"),
            Self::Malformed(what) => write!(f, "malformed response: {what}"),
            Self::Unencodable(what) => write!(f, "request cannot be encoded: {what}"),
        }
    }
}

impl std::error::Error for WireError {}

impl From<io::Error> for WireError {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

/// Why a request must not be decoded.
#[derive(Debug)]
pub enum InvalidRequest {
    /// It exceeds this limit, which is in this unit.
    Limit(usize, &'static str),
    /// It does not match its schema.
    Malformed(WireError),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_code_displays_its_kafka_name() {
        assert_eq!(ErrorCode(90).to_string(), "PRODUCER_FENCED");
        assert_eq!(ErrorCode(48).to_string(), "INVALID_TXN_STATE");
        assert_eq!(ErrorCode(0).to_string(), "NONE");
        assert_eq!(ErrorCode(12345).to_string(), "CODE_12345");
    }
}
