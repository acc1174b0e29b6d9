//! One TCP connection: frames out, frames in, each checked before it is decoded.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use kafka_protocol::messages::{ApiKey, FetchRequest, RequestHeader, SaslHandshakeRequest};
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, Request, StrBytes};

use super::WireError;
use super::endpoint::Endpoint;
use super::preflight;
use super::sasl::Session;
use super::schemas::response_shape;
use super::stream::{Stream, invalid_length};

/// The maximum response size in bytes, far above what any test needs.
const MAX_FRAME: usize = 64 * 1024 * 1024;

/// What is known of a request before its body: enough to frame it and to read its response's header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Frame {
    /// Kafka's API key, for example 22 for InitProducerId.
    pub api_key: i16,
    /// Version of the request.
    pub api_version: i16,
    /// 1 for a plain request header, 2 for a flexible one (tagged fields).
    pub request_header: i16,
    /// 0 for a plain response header, 1 for a flexible one.
    pub response_header: i16,
}

/// A connection to one broker. Requests may be sent ahead of their responses ([`Self::send`], [`Self::receive`]); responses come
/// in the order of the requests.
#[derive(Debug)]
pub struct Connection {
    stream: Stream,
    session: Session,
    client_id: StrBytes,
    next_correlation_id: i32,
    next_expected_id: i32,
    last_request: Option<Frame>,
    /// The broker's versions by API key, after [`Self::negotiate`].
    pub(super) supported: Option<BTreeMap<i16, RangeInclusive<i16>>>,
}

impl Connection {
    /// Opens a connection; `timeout` holds for the connect and for every later read and write.
    ///
    /// # Errors
    /// [`WireError::Io`] where the broker cannot be reached or the timeout is zero.
    pub fn open(address: SocketAddr, timeout: Duration) -> Result<Self, WireError> {
        Self::connect(&address.into(), timeout)
    }

    /// Opens a connection under a client ID of the caller's choice. Kafka lets `__admin_client` write to internal topics.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn open_as(
        client_id: &str,
        address: SocketAddr,
        timeout: Duration,
    ) -> Result<Self, WireError> {
        Ok(Self {
            client_id: StrBytes::from_string(client_id.to_owned()),
            ..Self::open(address, timeout)?
        })
    }

    /// Opens a connection with the endpoint's TLS and SASL settings. An expiring session is renewed between requests.
    ///
    /// # Errors
    /// As [`Self::open`]. A rejected certificate or credential has the kind [`std::io::ErrorKind::PermissionDenied`].
    pub fn connect(endpoint: &Endpoint, timeout: Duration) -> Result<Self, WireError> {
        let (stream, session) = endpoint.open(timeout)?;
        Ok(Self {
            stream,
            session,
            client_id: "fencepost".into(),
            next_correlation_id: 1,
            next_expected_id: 1,
            last_request: None,
            supported: None,
        })
    }

    /// Sends one of the protocol crate's requests and waits for its response.
    ///
    /// # Errors
    /// [`WireError::Unencodable`] for a field or version that the crate rejects, else as [`Self::receive`].
    pub fn call<R: Request>(
        &mut self,
        version: i16,
        request: &R,
    ) -> Result<R::Response, WireError> {
        self.put(version, request)?;
        self.take::<R>(version)
    }

    /// Sends a request in the version that [`Self::version`] selects, and waits for its response.
    ///
    /// # Errors
    /// The broker supports none of these versions, the connection fails, or the response is malformed.
    pub fn call_within<R: Request>(
        &mut self,
        versions: RangeInclusive<i16>,
        request: &R,
    ) -> Result<R::Response, WireError> {
        self.call(self.version::<R>(versions)?, request)
    }

    /// Sends a request of any API and version of the protocol crate, and waits for its response. Only for a trusted broker: the
    /// lengths in the response are not validated before they are allocated.
    ///
    /// # Errors
    /// As [`Self::call`].
    pub fn call_unvalidated<R: Request>(
        &mut self,
        version: i16,
        request: &R,
    ) -> Result<R::Response, WireError> {
        R::Response::decode(&mut self.round_trip(version, request)?, version)
            .map_err(|error| WireError::Malformed(error.to_string()))
    }

    /// Whether the broker supports any version of an API; true before [`Self::negotiate`].
    #[must_use]
    pub fn supports<R: Request>(&self) -> bool {
        self.version::<R>(0..=i16::MAX).is_ok()
    }

    /// The highest of `versions` that the broker supports; the highest of all before [`Self::negotiate`].
    ///
    /// # Errors
    /// [`WireError::Unencodable`] if the broker supports none of them.
    pub fn version<R: Request>(&self, versions: RangeInclusive<i16>) -> Result<i16, WireError> {
        let (min, max) = versions.into_inner();
        let Some(supported) = &self.supported else {
            return Ok(max);
        };
        let unsupported = match supported.get(&R::KEY) {
            Some(it) if min <= *it.end() && *it.start() <= max => return Ok(max.min(*it.end())),
            Some(_) => format!("{} v{min} to v{max}", api_name(R::KEY)),
            None => api_name(R::KEY),
        };
        Err(WireError::Unencodable(format!(
            "the broker does not support {unsupported}"
        )))
    }

    /// Sends one of the protocol crate's requests and waits for the body of its response.
    pub(super) fn round_trip<R: Request>(
        &mut self,
        version: i16,
        request: &R,
    ) -> Result<Bytes, WireError> {
        self.put(version, request)?;
        self.receive(frame_of::<R>(version))
    }

    /// Sends one of the protocol crate's requests, whose response [`Self::take`] reads.
    ///
    /// # Errors
    /// [`WireError::Unencodable`] for a field or version that the crate rejects, else as [`Self::send`].
    pub fn put<R: Request>(&mut self, version: i16, request: &R) -> Result<(), WireError> {
        let mut body = BytesMut::new();
        request
            .encode(&mut body, version)
            .map_err(|error| WireError::Unencodable(error.to_string()))?;
        self.send(frame_of::<R>(version), &body)
    }

    /// Waits for the response to the oldest request, which [`Self::put`] has sent.
    ///
    /// # Errors
    /// The connection fails or times out, or the response is malformed.
    pub fn take<R: Request>(&mut self, version: i16) -> Result<R::Response, WireError> {
        let response = self.receive(frame_of::<R>(version))?;
        read::<R>(version, response)
    }

    /// Sends a hand-coded body and waits for the body of its response.
    ///
    /// # Errors
    /// As [`Self::send`] and [`Self::receive`].
    pub fn call_raw(&mut self, frame: Frame, body: &[u8]) -> Result<Bytes, WireError> {
        self.send(frame, body)?;
        self.receive(frame)
    }

    /// Puts a request on the wire without waiting for its response.
    ///
    /// # Errors
    /// [`WireError::Io`] where the socket rejects it.
    pub fn send(&mut self, frame: Frame, body: &[u8]) -> Result<(), WireError> {
        self.last_request = Some(frame);
        if !self.has_pending_response() {
            self.session.authenticate_on(&self.stream)?;
        }
        let header = RequestHeader::default()
            .with_request_api_key(frame.api_key)
            .with_request_api_version(frame.api_version)
            .with_correlation_id(self.next_correlation_id)
            .with_client_id(Some(self.client_id.clone()));
        let mut message = BytesMut::new();
        message.extend_from_slice(&[0; 4]);
        header
            .encode(&mut message, frame.request_header)
            .map_err(|error| WireError::Unencodable(error.to_string()))?;
        message.extend_from_slice(body);
        let length = i32::try_from(message.len() - 4)
            .map_err(|_| WireError::Unencodable("request over 2 GiB".to_owned()))?;
        message[..4].copy_from_slice(&length.to_be_bytes());
        (&self.stream).write_all(&message)?;
        self.next_correlation_id = self.next_correlation_id.wrapping_add(1);
        Ok(())
    }

    /// Reads the response to the oldest request that has none yet, without its header.
    ///
    /// # Errors
    /// [`WireError::Io`] on a timeout or a closed connection, [`WireError::Malformed`] on a frame length below its header's or
    /// above 64 MiB, or another request's correlation ID.
    pub fn receive(&mut self, frame: Frame) -> Result<Bytes, WireError> {
        self.receive_up_to(frame, MAX_FRAME)
    }

    /// Reads the response to the oldest request that has none yet, if its frame has at most `max_bytes`.
    ///
    /// # Errors
    /// The connection fails or times out, or the response is malformed.
    #[doc(hidden)]
    pub fn receive_up_to(&mut self, frame: Frame, max_bytes: usize) -> Result<Bytes, WireError> {
        let mut length = [0; 4];
        (&self.stream).read_exact(&mut length)?;
        let length = usize::try_from(i32::from_be_bytes(length))
            .ok()
            .filter(|length| (4..=max_bytes).contains(length))
            .ok_or_else(|| WireError::Malformed(invalid_length(length)))?;
        let mut bytes = vec![0; length];
        (&self.stream).read_exact(&mut bytes)?;
        let mut response = Bytes::from(bytes);
        let correlation_id = response.get_i32();
        if correlation_id != self.next_expected_id {
            return Err(WireError::Malformed(format!(
                "correlation id {correlation_id}, expected {}",
                self.next_expected_id
            )));
        }
        self.next_expected_id = self.next_expected_id.wrapping_add(1);
        if frame.response_header >= 1 {
            let tags = preflight::skip_tagged_fields(&response)?;
            response.advance(tags);
        }
        Ok(response)
    }
}

/// The body of a response, checked and decoded. Bytes after its end are dropped, as clients do.
pub(super) fn read<R: Request>(version: i16, response: Bytes) -> Result<R::Response, WireError> {
    let shape = response_shape(R::KEY, version).ok_or_else(|| {
        WireError::Unencodable(format!("no response schema for API {} v{version}", R::KEY))
    })?;
    let parts = preflight::parts(shape, version, &response)?;
    let mut whole = if R::KEY == FetchRequest::KEY && parts.fields < parts.end {
        // The crate rejects tagged fields of later versions, which clients must ignore.
        let mut plain = BytesMut::from(&response[..parts.fields]);
        plain.put_u8(0);
        plain.freeze()
    } else {
        response.slice(..parts.end)
    };
    let decoded = R::Response::decode(&mut whole, version)
        .map_err(|error| WireError::Malformed(error.to_string()))?;
    if whole.has_remaining() {
        return Err(WireError::Malformed(format!(
            "{} trailing bytes after the response",
            whole.remaining()
        )));
    }
    Ok(decoded)
}

impl Connection {
    /// Whether the listener offers SASL mechanisms. Call it on a new connection, which it uses up.
    #[must_use]
    pub fn requires_sasl(mut self) -> bool {
        self.call(
            1,
            &SaslHandshakeRequest::default().with_mechanism("PLAIN".into()),
        )
        .is_ok_and(|it| !it.mechanisms.is_empty())
    }

    /// The last request, as in `EndTxn v4`.
    #[must_use]
    pub fn last_request(&self) -> Option<String> {
        let frame = self.last_request?;
        Some(format!(
            "{} v{}",
            api_name(frame.api_key),
            frame.api_version
        ))
    }

    /// Whether a response is still to come.
    #[must_use]
    pub const fn has_pending_response(&self) -> bool {
        self.next_expected_id != self.next_correlation_id
    }

    /// Sets the timeout of later reads and writes.
    ///
    /// # Errors
    /// [`WireError::Io`] if the timeout is zero.
    #[doc(hidden)]
    pub fn set_timeout(&self, timeout: Duration) -> Result<(), WireError> {
        let socket = self.stream.socket();
        socket.set_read_timeout(Some(timeout))?;
        Ok(socket.set_write_timeout(Some(timeout))?)
    }

    /// Discards the oldest outstanding response, waiting up to `timeout`.
    ///
    /// # Errors
    /// The connection fails or times out, or the response is malformed.
    pub fn discard_response(&mut self, timeout: Duration) -> Result<(), WireError> {
        self.stream.socket().set_read_timeout(Some(timeout))?;
        let plain = Frame {
            api_key: 0,
            api_version: 0,
            request_header: 1,
            response_header: 0,
        };
        self.receive(plain).map(|_| ())
    }
}

fn api_name(key: i16) -> String {
    ApiKey::try_from(key).map_or_else(|()| format!("API {key}"), |key| format!("{key:?}"))
}

/// The frame of a request that the protocol crate knows.
fn frame_of<R: Request>(version: i16) -> Frame {
    Frame {
        api_key: R::KEY,
        api_version: version,
        request_header: R::header_version(version),
        response_header: R::Response::header_version(version),
    }
}
