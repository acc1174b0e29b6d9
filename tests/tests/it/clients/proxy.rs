//! A proxy in front of one broker, through which a test holds a client's transactional requests.

use std::io;
use std::net::{SocketAddr, TcpStream};

use fencepost_harness::relay::{advertise, listen, read_frame, write_frame};
use kafka_protocol::messages::{ApiKey, RequestHeader};
use kafka_protocol::protocol::Decodable;

/// A request with a transactional ID, and the connection on which it continues to the broker.
pub(super) struct Request {
    pub api: ApiKey,
    pub transactional_id: String,
    pub frame: Vec<u8>,
    upstream: TcpStream,
}

impl Request {
    /// Returns the broker's response.
    pub(super) fn forward(&self) -> io::Result<Vec<u8>> {
        exchange(&self.upstream, &self.frame)
    }
}

/// `intercept` returns the response to each transactional request. An error disconnects the client, while the broker's side of the
/// connection lives as long as the request.
pub(super) fn start(
    broker: SocketAddr,
    intercept: impl Fn(Request) -> io::Result<Vec<u8>> + Send + Sync + 'static,
) -> SocketAddr {
    let serve = move |client: TcpStream| -> io::Result<()> {
        let upstream = TcpStream::connect(broker)?;
        loop {
            let frame = read_frame(&client)?;
            let api = ApiKey::try_from(i16_at(&frame, 0)).expect("a Kafka API");
            let mut response = match transactional_id(api, &frame) {
                Some(transactional_id) => intercept(Request {
                    api,
                    transactional_id,
                    frame,
                    upstream: upstream.try_clone()?,
                })?,
                None => exchange(&upstream, &frame)?,
            };
            if matches!(api, ApiKey::Metadata | ApiKey::FindCoordinator) {
                advertise(&mut response, broker, client.local_addr()?);
            }
            write_frame(&client, &response)?;
        }
    };
    listen(move |client| drop(serve(client))).expect("a free port")
}

pub(super) fn i16_at(frame: &[u8], at: usize) -> i16 {
    i16::from_be_bytes([frame[at], frame[at + 1]])
}

fn exchange(upstream: &TcpStream, frame: &[u8]) -> io::Result<Vec<u8>> {
    write_frame(upstream, frame)?;
    read_frame(upstream)
}

/// It is the first field in every version that a client sends, including those that the codec lacks.
fn transactional_id(api: ApiKey, mut frame: &[u8]) -> Option<String> {
    use ApiKey::{
        AddOffsetsToTxn, AddPartitionsToTxn, EndTxn, InitProducerId, Produce, TxnOffsetCommit,
    };
    if !matches!(
        api,
        InitProducerId | AddPartitionsToTxn | Produce | AddOffsetsToTxn | TxnOffsetCommit | EndTxn
    ) {
        return None;
    }
    let header_version = api.request_header_version(i16_at(frame, 2));
    RequestHeader::decode(&mut frame, header_version).expect("a request header");
    // The tests' IDs are short, so a compact length is one byte.
    let (start, length) = match header_version {
        2 => (1, i16::from(frame[0]) - 1),
        _ => (2, i16_at(frame, 0)),
    };
    let id = &frame[start..][..usize::try_from(length).ok()?];
    Some(String::from_utf8_lossy(id).into_owned())
}
