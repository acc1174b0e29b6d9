//! TxnOffsetCommit version 6, which the codec crate lacks. It is version 5 with a topic ID in place of each topic name
//! (KIP-1319), so these functions convert between the two encodings and leave the rest to the codec.

use bytes::{BufMut, Bytes, BytesMut};
use kafka_protocol::messages::txn_offset_commit_request::TxnOffsetCommitRequestPartition;
use kafka_protocol::messages::txn_offset_commit_response::TxnOffsetCommitResponsePartition;
use kafka_protocol::messages::{TxnOffsetCommitRequest, TxnOffsetCommitResponse};
use kafka_protocol::protocol::{Decodable, Encodable};
use uuid::Uuid;

use super::lengths::skip_tagged_fields;
use super::{Reader, WireError, malformed};

/// The first version that identifies topics by ID.
pub const TOPIC_ID_VERSION: i16 = 6;
const CODEC_VERSION: i16 = 5;

/// A TxnOffsetCommit request or response.
pub trait ByTopicId: Encodable + Decodable {
    /// An entry of a topic's partitions.
    type Partition: Decodable;

    /// Skips the fields before the topics.
    fn skip_to_topics(reader: &mut Reader) -> Result<(), WireError>;
}

impl ByTopicId for TxnOffsetCommitRequest {
    type Partition = TxnOffsetCommitRequestPartition;

    fn skip_to_topics(reader: &mut Reader) -> Result<(), WireError> {
        skip_string(reader)?; // TransactionalId
        skip_string(reader)?; // GroupId
        reader.take(8 + 2 + 4)?; // ProducerId, ProducerEpoch, GenerationIdOrMemberEpoch
        skip_string(reader)?; // MemberId
        skip_string(reader) // GroupInstanceId
    }
}

impl ByTopicId for TxnOffsetCommitResponse {
    type Partition = TxnOffsetCommitResponsePartition;

    fn skip_to_topics(reader: &mut Reader) -> Result<(), WireError> {
        reader.i32().map(drop) // ThrottleTimeMs
    }
}

/// Decodes a version 6 body into a message with empty topic names, and the ID of each topic.
pub fn decode<M: ByTopicId>(body: Bytes) -> Result<(M, Vec<Uuid>), WireError> {
    const EMPTY_STRING: u8 = 1;
    let mut ids = Vec::new();
    let mut body = replace_topics::<M>(body, |reader, out| {
        ids.push(Uuid::from_u64_pair(
            reader.i64()?.cast_unsigned(),
            reader.i64()?.cast_unsigned(),
        ));
        out.put_u8(EMPTY_STRING);
        Ok(())
    })?;
    let message = M::decode(&mut body, CODEC_VERSION);
    Ok((message.map_err(|it| malformed(&it.to_string()))?, ids))
}

/// Encodes a version 6 body, given the ID of each topic.
pub fn encode<M: ByTopicId>(message: &M, ids: &[Uuid]) -> Result<Bytes, WireError> {
    let mut body = BytesMut::new();
    let encoded = message.encode(&mut body, CODEC_VERSION);
    encoded.map_err(|it| WireError::Unencodable(it.to_string()))?;
    let mut ids = ids.iter();
    replace_topics::<M>(body.freeze(), |reader, out| {
        let id = ids.next();
        let id = id.ok_or_else(|| WireError::Unencodable("a topic has no ID".to_owned()))?;
        out.put_slice(id.as_bytes());
        skip_string(reader)
    })
}

/// Copies a body, except that `replace` reads and writes the first field of each topic. Every count is checked against
/// the input on the way, so the codec cannot be made to allocate more than that.
fn replace_topics<M: ByTopicId>(
    body: Bytes,
    mut replace: impl FnMut(&mut Reader, &mut BytesMut) -> Result<(), WireError>,
) -> Result<Bytes, WireError> {
    let (mut reader, mut out) = (Reader::new(body.clone()), BytesMut::new());
    let mut uncopied = body;
    M::skip_to_topics(&mut reader)?;
    for _ in 0..length(&mut reader)? {
        out.put_slice(&uncopied[..uncopied.len() - reader.rest().len()]);
        replace(&mut reader, &mut out)?;
        uncopied = reader.rest();
        for _ in 0..length(&mut reader)? {
            let mut rest = reader.rest();
            M::Partition::decode(&mut rest, CODEC_VERSION)
                .map_err(|it| malformed(&it.to_string()))?;
            reader = Reader::new(rest);
        }
        reader.take(skip_tagged_fields(&reader.rest())?)?;
    }
    out.put_slice(&uncopied);
    Ok(out.freeze())
}

/// The length of a compact string or array; 0 for null.
fn length(reader: &mut Reader) -> Result<usize, WireError> {
    Ok(reader.unsigned_varint()?.saturating_sub(1) as usize)
}

fn skip_string(reader: &mut Reader) -> Result<(), WireError> {
    let length = length(reader)?;
    reader.take(length).map(drop)
}

#[cfg(test)]
mod tests {
    use kafka_protocol::messages::txn_offset_commit_request::TxnOffsetCommitRequestTopic;
    use kafka_protocol::protocol::StrBytes;

    use super::*;
    use crate::protocol::lengths::check;
    use crate::protocol::schemas::TXN_OFFSET_COMMIT;

    /// A request with this many topics, whose partitions, metadata and tagged fields vary in length.
    fn request(topics: usize) -> (TxnOffsetCommitRequest, Vec<Uuid>) {
        let text = |length: usize| StrBytes::from_string("x".repeat(length));
        let partition = |n: usize| {
            TxnOffsetCommitRequestPartition::default()
                .with_committed_offset(n as i64)
                .with_committed_metadata(n.checked_sub(1).map(|it| text(it * 130)))
        };
        let topic = |n: usize| {
            TxnOffsetCommitRequestTopic::default()
                .with_partitions((0..n).map(partition).collect())
                .with_unknown_tagged_field(9, text(n).into_bytes())
        };
        let request = TxnOffsetCommitRequest::default()
            .with_member_id(text(topics * 50))
            .with_group_instance_id(topics.checked_sub(2).map(text))
            .with_topics((0..topics).map(topic).collect());
        let ids = (0..topics as u64).map(|n| Uuid::from_u64_pair(n, !n));
        (request, ids.collect())
    }

    #[test]
    fn requests_round_trip_and_match_the_schema() {
        for (request, ids) in (0..5).map(request) {
            let body = encode(&request, &ids).unwrap();
            check(&TXN_OFFSET_COMMIT, TOPIC_ID_VERSION, &body).unwrap();
            assert_eq!(decode(body).unwrap(), (request, ids));
        }
    }

    #[test]
    fn every_truncation_is_an_error_and_no_corruption_panics() {
        let (request, ids) = request(3);
        let body = encode(&request, &ids).unwrap();
        for at in 0..body.len() {
            assert!(decode::<TxnOffsetCommitRequest>(body.slice(..at)).is_err());
            let mut corrupt = body.to_vec();
            corrupt[at] ^= 0xff;
            let _ = decode::<TxnOffsetCommitRequest>(corrupt.into());
        }
    }
}
