//! InitProducerId v0 to v5 by the protocol crate, v6 (KIP-939) by hand.

use bytes::{Buf, BufMut, BytesMut};
use kafka_protocol::messages::{InitProducerIdRequest, ProducerId};

use super::{ErrorCode, Producer, WireError, transactional_id};
use crate::{Connection, Frame};

/// A request for a producer ID and epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InitProducerId<'a> {
    /// Transactional ID, none for an idempotent producer.
    pub transactional_id: Option<&'a str>,
    /// Transaction timeout in milliseconds.
    pub timeout_ms: i32,
    /// The expected producer ID and epoch (v3 and later), or [`Producer::NONE`].
    pub expected: Producer,
    /// KIP-939's enable2Pc (v6 only, not sent in lower versions).
    pub enable_2pc: bool,
    /// KIP-939's keepPreparedTxn (v6 only, not sent in lower versions).
    pub keep_prepared: bool,
}

impl<'a> InitProducerId<'a> {
    /// A plain request for `transactional_id`, with a timeout of one minute.
    #[must_use]
    pub const fn plain(transactional_id: &'a str) -> Self {
        Self {
            transactional_id: Some(transactional_id),
            timeout_ms: 60_000,
            expected: Producer::NONE,
            enable_2pc: false,
            keep_prepared: false,
        }
    }

    /// Adds an expected producer ID and epoch (KIP-360).
    #[must_use]
    pub const fn expecting(mut self, expected: Producer) -> Self {
        self.expected = expected;
        self
    }
}

/// The response to InitProducerId.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InitProducerIdResponse {
    /// Error code.
    pub error: ErrorCode,
    /// The new producer ID and epoch.
    pub producer: Producer,
    /// The transaction that is still open (v6), [`Producer::NONE`] otherwise.
    pub ongoing: Producer,
}

impl Connection {
    /// InitProducerId in any version from 0 to 6.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn init_producer_id(
        &mut self,
        version: i16,
        request: InitProducerId<'_>,
    ) -> Result<InitProducerIdResponse, WireError> {
        if version >= 6 {
            return self.init_producer_id_by_hand(version, request);
        }
        let mut encoded = InitProducerIdRequest::default()
            .with_transactional_id(request.transactional_id.map(transactional_id))
            .with_transaction_timeout_ms(request.timeout_ms);
        if version >= 3 {
            encoded = encoded
                .with_producer_id(ProducerId(request.expected.id))
                .with_producer_epoch(request.expected.epoch);
        }
        let response = self.call(version, &encoded)?;
        Ok(InitProducerIdResponse {
            error: ErrorCode(response.error_code),
            producer: Producer {
                id: response.producer_id.0,
                epoch: response.producer_epoch,
            },
            ongoing: Producer::NONE,
        })
    }

    /// KIP-939 adds two flags to the request, and the ongoing transaction's producer ID and epoch to the response.
    fn init_producer_id_by_hand(
        &mut self,
        version: i16,
        request: InitProducerId<'_>,
    ) -> Result<InitProducerIdResponse, WireError> {
        let mut body = BytesMut::new();
        put_compact_nullable(&mut body, request.transactional_id)?;
        body.put_i32(request.timeout_ms);
        body.put_i64(request.expected.id);
        body.put_i16(request.expected.epoch);
        body.put_u8(u8::from(request.enable_2pc));
        body.put_u8(u8::from(request.keep_prepared));
        body.put_u8(0);
        let frame = Frame {
            api_key: 22,
            api_version: version,
            request_header: 2,
            response_header: 1,
        };
        let mut response = self.call_raw(frame, &body)?;
        if response.len() < 4 + 2 + 10 + 10 + 1 {
            return Err(WireError::Malformed(format!(
                "InitProducerId v{version} response of {} bytes",
                response.len()
            )));
        }
        response.advance(4);
        Ok(InitProducerIdResponse {
            error: ErrorCode(response.get_i16()),
            producer: get_producer(&mut response),
            ongoing: get_producer(&mut response),
        })
    }
}

fn get_producer(response: &mut impl Buf) -> Producer {
    Producer {
        id: response.get_i64(),
        epoch: response.get_i16(),
    }
}

/// A compact nullable string: varint of length + 1, 0 for null. Two bytes of length are enough for every ID that a broker accepts.
fn put_compact_nullable(body: &mut BytesMut, value: Option<&str>) -> Result<(), WireError> {
    let length = value.map_or(0, |value| value.len() + 1);
    match length {
        0..0x80 => body.put_u8(length as u8),
        0x80..0x4000 => {
            body.put_u8((length as u8 & 0x7f) | 0x80);
            body.put_u8((length >> 7) as u8);
        }
        _ => {
            return Err(WireError::Unencodable(
                "transactional ID over 16 KiB".to_owned(),
            ));
        }
    }
    body.extend_from_slice(value.unwrap_or_default().as_bytes());
    Ok(())
}
