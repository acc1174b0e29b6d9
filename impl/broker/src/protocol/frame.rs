//! Request and response headers.

use bytes::{BufMut, Bytes, BytesMut};
use kafka_protocol::messages::ApiKey;

use super::lengths::skip_tagged_fields;
use super::{Reader, WireError, malformed};

/// A request's header.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Head {
    /// The API key.
    pub api_key: i16,
    /// The API version.
    pub version: i16,
    /// Matches the response to the request.
    pub correlation_id: i32,
    /// The `client.id` of the sender.
    pub client_id: String,
    flexible_response: bool,
}

/// Splits a frame into header and body.
///
/// # Errors
/// A truncated header, a client ID that is not UTF-8, or an unknown API key.
pub fn split(frame: Bytes) -> Result<(Head, Bytes), WireError> {
    let mut reader = Reader::new(frame);
    let (api_key, version) = (reader.i16()?, reader.i16()?);
    let correlation_id = reader.i32()?;
    let api = ApiKey::try_from(api_key).map_err(|()| malformed("unknown API key"))?;
    let client_id = match usize::try_from(reader.i16()?) {
        Ok(length) => String::from_utf8(reader.take(length)?.to_vec())
            .map_err(|_| malformed("the client ID is not valid UTF-8"))?,
        Err(_) => String::new(),
    };
    let mut body = reader.rest();
    if api.request_header_version(version) >= 2 {
        let tags = skip_tagged_fields(&body)?;
        body = body.slice(tags..);
    }
    let head = Head {
        api_key,
        version,
        correlation_id,
        client_id,
        flexible_response: api.response_header_version(version) >= 1,
    };
    Ok((head, body))
}

impl Head {
    /// Frames a response body.
    ///
    /// # Errors
    /// The body has 2 GiB or more.
    pub fn frame(&self, body: &[u8]) -> Result<Bytes, WireError> {
        self.frame_parts(&[body])
    }

    /// Frames a response body that consists of these parts.
    pub(crate) fn frame_parts(&self, parts: &[&[u8]]) -> Result<Bytes, WireError> {
        let body_bytes: usize = parts.iter().map(|part| part.len()).sum();
        let length = 4 + usize::from(self.flexible_response) + body_bytes;
        let length = i32::try_from(length)
            .map_err(|_| WireError::Unencodable("a response of 2 GiB".to_owned()))?;
        let mut out = BytesMut::with_capacity(body_bytes + 9);
        out.put_i32(length);
        out.put_i32(self.correlation_id);
        if self.flexible_response {
            out.put_u8(0);
        }
        parts.iter().for_each(|part| out.put_slice(part));
        Ok(out.freeze())
    }
}
