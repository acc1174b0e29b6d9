//! A blocking connection to the broker of a test.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use fencepost::client::CallError;
use fencepost::error_code::ErrorCode;
use kafka_protocol::protocol::Request;
use thiserror::Error;

use crate::protocol::client::{Encoder, decode};

pub(super) const CLIENT: Encoder = Encoder("fencepost");
/// The request timeout.
const TIMEOUT: Duration = Duration::from_secs(30);

/// An error from the test broker or its built-in clients.
#[derive(Debug, Error)]
pub enum Error {
    /// The connection closed, or the broker has stopped.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// The broker rejected the request.
    #[error("{0:?}")]
    Refused(ErrorCode),
    /// The producer's state does not allow the call, or the transaction has failed.
    #[error(transparent)]
    Producer(#[from] CallError),
    /// A record could not be written.
    #[error("{0}")]
    Batch(#[from] fencepost::batch::BatchError),
}

/// An error code as a result.
pub(super) fn check(code: i16) -> Result<(), Error> {
    match ErrorCode::from_code(code) {
        Some(ErrorCode::None) => Ok(()),
        Some(code) => Err(Error::Refused(code)),
        None => {
            let name = fencepost_codec::ErrorCode(code).name();
            Err(Error::Io(io::Error::other(format!("{name} ({code})"))))
        }
    }
}

#[derive(Debug)]
pub(crate) struct Connection {
    stream: TcpStream,
}

impl Connection {
    pub(crate) fn open(address: SocketAddr) -> io::Result<Self> {
        let stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        Ok(Self { stream })
    }

    /// Sends a request and waits for its response.
    pub(crate) fn call<R: Request>(
        &mut self,
        version: i16,
        request: &R,
    ) -> io::Result<R::Response> {
        decode::<R>(version, self.exchange(&CLIENT.encode(version, request)?)?)
    }

    /// Sends a frame and reads the response.
    pub(super) fn exchange(&mut self, body: &[u8]) -> io::Result<Bytes> {
        let length = i32::try_from(body.len()).map_err(io::Error::other)?;
        let mut frame = BytesMut::with_capacity(4 + body.len());
        frame.put_i32(length);
        frame.put_slice(body);
        self.stream.write_all(&frame)?;
        let mut length = [0; 4];
        self.stream.read_exact(&mut length)?;
        let length = u64::from(u32::from_be_bytes(length));
        let mut response = Vec::new();
        (&self.stream).take(length).read_to_end(&mut response)?;
        Ok(response.into())
    }
}
