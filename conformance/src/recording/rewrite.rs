//! Response rewriting that keeps clients on the proxy: every broker address is replaced, and ApiVersions advertises only
//! versions that the proxy can decode.
//!
//! The KRaft APIs carry controller addresses. No producer or consumer connects to those, so they pass unchanged.

use std::io;

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::{
    ApiKey, DescribeClusterResponse, FetchResponse, FindCoordinatorResponse, MetadataResponse,
    ProduceResponse, ResponseHeader, ShareAcknowledgeResponse, ShareFetchResponse,
};
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, Message, StrBytes};

/// The highest version that a recording proxy advertises. Later ones name topics by ID, or are unknown to the codec.
const MAX_VERSIONS: [(ApiKey, i16); 18] = [
    (ApiKey::Produce, 12),
    (ApiKey::Fetch, 12),
    (ApiKey::Metadata, 12),
    (ApiKey::OffsetCommit, 9),
    (ApiKey::OffsetFetch, 9),
    (ApiKey::FindCoordinator, 6),
    (ApiKey::ApiVersions, 3),
    (ApiKey::DeleteTopics, 5),
    (ApiKey::InitProducerId, 6),
    (ApiKey::AddPartitionsToTxn, 5),
    (ApiKey::AddOffsetsToTxn, 4),
    (ApiKey::EndTxn, 5),
    (ApiKey::WriteTxnMarkers, 2),
    (ApiKey::TxnOffsetCommit, 5),
    (
        ApiKey::DescribeCluster,
        DescribeClusterResponse::VERSIONS.max,
    ),
    (ApiKey::ConsumerGroupHeartbeat, 1),
    (ApiKey::ShareFetch, ShareFetchResponse::VERSIONS.max),
    (
        ApiKey::ShareAcknowledge,
        ShareAcknowledgeResponse::VERSIONS.max,
    ),
];

/// Rewrites a response frame. `redirect` replaces a broker's host and port.
///
/// # Errors
/// If a response that may carry addresses cannot be rewritten: forwarding it would let the client bypass the recording.
pub(super) fn response(
    api_key: i16,
    version: i16,
    frame: Bytes,
    is_capped: bool,
    redirect: impl Fn(&mut StrBytes, &mut i32) -> io::Result<()>,
) -> io::Result<Bytes> {
    // The codec has a separate endpoint type for each response.
    macro_rules! redirect_all {
        ($response:ty, $endpoints:ident) => {
            edit(version, frame, |response: &mut $response| {
                let mut endpoints = response.$endpoints.iter_mut();
                endpoints.try_for_each(|it| redirect(&mut it.host, &mut it.port))
            })
        };
    }
    match (ApiKey::try_from(api_key), version) {
        (Ok(ApiKey::Metadata), _) => redirect_all!(MetadataResponse, brokers),
        (Ok(ApiKey::DescribeCluster), _) => redirect_all!(DescribeClusterResponse, brokers),
        (Ok(ApiKey::FindCoordinator), ..4) => {
            edit(version, frame, |it: &mut FindCoordinatorResponse| {
                redirect(&mut it.host, &mut it.port)
            })
        }
        (Ok(ApiKey::FindCoordinator), 4..) => redirect_all!(FindCoordinatorResponse, coordinators),
        // KIP-951: a former leader returns the new leader's address.
        (Ok(ApiKey::Produce), 10..) => redirect_all!(ProduceResponse, node_endpoints),
        (Ok(ApiKey::Fetch), 16..) => redirect_all!(FetchResponse, node_endpoints),
        (Ok(ApiKey::ShareFetch), _) => redirect_all!(ShareFetchResponse, node_endpoints),
        (Ok(ApiKey::ShareAcknowledge), _) => {
            redirect_all!(ShareAcknowledgeResponse, node_endpoints)
        }
        // An UNSUPPORTED_VERSION response has the v0 layout, and passes unchanged.
        (Ok(ApiKey::ApiVersions), _) if is_capped => {
            Ok(cap_versions(version, &frame).unwrap_or(frame))
        }
        _ => Ok(frame),
    }
}

fn edit<R: Decodable + Encodable + HeaderVersion>(
    version: i16,
    mut frame: Bytes,
    change: impl FnOnce(&mut R) -> io::Result<()>,
) -> io::Result<Bytes> {
    let header_version = R::header_version(version);
    let header = ResponseHeader::decode(&mut frame, header_version).map_err(io::Error::other)?;
    let mut response = R::decode(&mut frame, version).map_err(io::Error::other)?;
    change(&mut response)?;
    let mut bytes = BytesMut::new();
    header
        .encode(&mut bytes, header_version)
        .map_err(io::Error::other)?;
    response
        .encode(&mut bytes, version)
        .map_err(io::Error::other)?;
    Ok(bytes.freeze())
}

/// Patches ApiVersions in place, which also works for response versions that the codec does not know.
fn cap_versions(version: i16, frame: &Bytes) -> Option<Bytes> {
    let mut bytes = BytesMut::from(&frame[..]);
    let flexible = version >= 3;
    // Correlation ID and error code, then the array.
    let (count, mut at) = if flexible {
        // The length of a compact array, plus 1: up to two bytes, for no broker has 16,383 APIs.
        let first = usize::from(*bytes.get(6)?);
        if first < 0x80 {
            (first.checked_sub(1)?, 7)
        } else {
            let second = usize::from(*bytes.get(7)?);
            (((first & 0x7f) | (second << 7)).checked_sub(1)?, 8)
        }
    } else {
        let length = bytes.get(6..10)?.try_into().ok()?;
        (usize::try_from(i32::from_be_bytes(length)).ok()?, 10)
    };
    for _ in 0..count {
        let entry = bytes.get_mut(at..at + 6)?;
        let key = i16::from_be_bytes([entry[0], entry[1]]);
        let offered = i16::from_be_bytes([entry[4], entry[5]]);
        if let Some((_, highest)) = MAX_VERSIONS.iter().find(|(api, _)| *api as i16 == key) {
            entry[4..].copy_from_slice(&offered.min(*highest).to_be_bytes());
        }
        at += 6 + usize::from(flexible);
    }
    Some(bytes.freeze())
}
