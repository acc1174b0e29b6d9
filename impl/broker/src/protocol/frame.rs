//! Request and response headers.

use bytes::{BufMut, Bytes, BytesMut};
use fencepost_storage::{FileRange, RecentRange};
use kafka_protocol::messages::ApiKey;

use super::backup;
use fencepost_codec::lengths::skip_tagged_fields;
use fencepost_codec::{Reader, WireError, malformed};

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
    let api = ApiKey::try_from(api_key);
    if api.is_err() && api_key != backup::API_KEY {
        return Err(malformed("unknown API key"));
    }
    let client_id = match usize::try_from(reader.i16()?) {
        Ok(length) => String::from_utf8(reader.take(length)?.to_vec())
            .map_err(|_| malformed("the client ID is not valid UTF-8"))?,
        Err(_) => String::new(),
    };
    let mut body = reader.rest();
    if api.is_ok_and(|api| api.request_header_version(version) >= 2) {
        let tags = skip_tagged_fields(&body)?;
        body = body.slice(tags..);
    }
    let head = Head {
        api_key,
        version,
        correlation_id,
        client_id,
        flexible_response: api.is_ok_and(|api| api.response_header_version(version) >= 1),
    };
    Ok((head, body))
}

impl Head {
    /// Frames a response body.
    ///
    /// # Errors
    /// The body has 2 GiB or more.
    pub fn frame(&self, body: &[u8]) -> Result<Bytes, WireError> {
        let mut frame = self.header(body.len(), body.len())?;
        frame.put_slice(body);
        Ok(frame.freeze())
    }

    /// Frames a body that is sent as `parts`, without copying them. `outline` is the same body without its records.
    pub(crate) fn frame_parts(
        &self,
        outline: &[u8],
        mut parts: Vec<Bytes>,
        files: Vec<FileRange>,
        mut recent: Vec<(usize, RecentRange)>,
    ) -> Result<ResponseFrame, WireError> {
        parts.insert(0, self.header(length(&parts, &recent), 0)?.freeze());
        recent.iter_mut().for_each(|(before, _)| *before += 1);
        Ok(ResponseFrame {
            outline: self.frame(outline)?,
            parts: Some(parts),
            files,
            recent,
        })
    }

    /// The length prefix and the response header, with room for `spare` more bytes.
    fn header(&self, body_bytes: usize, spare: usize) -> Result<BytesMut, WireError> {
        let length = 4 + usize::from(self.flexible_response) + body_bytes;
        let length = i32::try_from(length)
            .map_err(|_| WireError::Unencodable("a response of 2 GiB".to_owned()))?;
        let mut out = BytesMut::with_capacity(9 + spare);
        out.put_i32(length);
        out.put_i32(self.correlation_id);
        if self.flexible_response {
            out.put_u8(0);
        }
        Ok(out)
    }
}

/// A framed response. That of a Fetch shares its record batches with the log, and reaches the socket through vectored writes.
#[derive(Clone, Debug)]
pub struct ResponseFrame {
    outline: Bytes,
    /// `None` if the outline is the whole frame.
    parts: Option<Vec<Bytes>>,
    /// Where some of the parts are stored.
    pub(crate) files: Vec<FileRange>,
    /// Batches that are only in a file, each with the index of the part that follows them. Only a session that can send files gets any.
    pub(crate) recent: Vec<(usize, RecentRange)>,
}

fn length(parts: &[Bytes], recent: &[(usize, RecentRange)]) -> usize {
    let in_files = recent.iter().map(|(_, range)| range.bytes());
    parts.iter().map(Bytes::len).chain(in_files).sum()
}

impl ResponseFrame {
    /// The bytes to send from memory, in order.
    pub(crate) fn parts(&self) -> &[Bytes] {
        let whole = std::slice::from_ref(&self.outline);
        self.parts.as_deref().unwrap_or(whole)
    }

    pub(crate) fn len(&self) -> usize {
        length(self.parts(), &self.recent)
    }

    /// A valid frame of the same response, which may lack its records.
    pub(crate) fn outline(&self) -> &Bytes {
        &self.outline
    }

    /// The frame in one buffer. This copies any records.
    #[must_use]
    pub fn contiguous(&self) -> Bytes {
        debug_assert!(self.recent.is_empty());
        match &self.parts {
            Some(parts) => parts.concat().into(),
            None => self.outline.clone(),
        }
    }
}

impl From<Bytes> for ResponseFrame {
    fn from(whole: Bytes) -> Self {
        Self {
            outline: whole,
            parts: None,
            files: Vec::new(),
            recent: Vec::new(),
        }
    }
}
