//! WriteTxnMarkers by hand in every version: the codec crate has no version 2, which adds the transaction version to each
//! marker (KIP-1228).

use bytes::Bytes;
use kafka_protocol::protocol::StrBytes;

use super::lengths::skip_tagged_fields;
use super::{Reader, WireError, malformed};

/// A marker of a request as it stands on the wire, with its partitions by topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AskedMarker {
    /// Whose transaction ends.
    pub producer_id: i64,
    /// The epoch that the marker carries.
    pub producer_epoch: i16,
    /// Whether it commits.
    pub committed: bool,
    /// The epoch of the coordinator that sent the marker.
    pub coordinator_epoch: i32,
    /// 0 if the request does not carry it.
    pub transaction_version: i8,
    /// Topics with their partitions.
    pub topics: Vec<(StrBytes, Vec<i32>)>,
}

/// The markers of a request's body, whose lengths have been checked.
///
/// # Errors
/// A body that ends too early, or a topic's name that is no text.
pub fn read_markers(version: i16, body: Bytes) -> Result<Vec<AskedMarker>, WireError> {
    let mut reader = Reader::new(body);
    let mut markers = Vec::new();
    for _ in 0..count(&mut reader)? {
        let (producer_id, producer_epoch) = (reader.i64()?, reader.i16()?);
        let committed = reader.i8()? != 0;
        let topics = read_topics(&mut reader)?;
        let coordinator_epoch = reader.i32()?;
        let transaction_version = if version >= 2 { reader.i8()? } else { 0 };
        skip_tags(&mut reader)?;
        markers.push(AskedMarker {
            producer_id,
            producer_epoch,
            committed,
            coordinator_epoch,
            transaction_version,
            topics,
        });
    }
    Ok(markers)
}

fn read_topics(reader: &mut Reader) -> Result<Vec<(StrBytes, Vec<i32>)>, WireError> {
    let mut topics = Vec::new();
    for _ in 0..count(reader)? {
        let length = count(reader)?;
        let name = StrBytes::from_utf8(reader.take(length)?)
            .map_err(|_| malformed("the topic name is not valid UTF-8"))?;
        let mut indexes = Vec::new();
        for _ in 0..count(reader)? {
            indexes.push(reader.i32()?);
        }
        skip_tags(reader)?;
        topics.push((name, indexes));
    }
    Ok(topics)
}

/// A compact length or count.
fn count(reader: &mut Reader) -> Result<usize, WireError> {
    Ok(reader.unsigned_varint()?.saturating_sub(1) as usize)
}

fn skip_tags(reader: &mut Reader) -> Result<(), WireError> {
    let tags = skip_tagged_fields(&reader.rest())?;
    reader.take(tags).map(drop)
}
