//! A blocking socket, with or without TLS, that one thread may read while another writes.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use fencepost_tls::rustls::pki_types::ServerName;
use fencepost_tls::rustls::{self, ClientConnection};

/// A TCP stream with optional TLS, which one thread may read while another writes.
#[derive(Debug)]
pub struct Stream {
    socket: TcpStream,
    /// Never locked while the socket blocks.
    tls: Option<Mutex<Box<ClientConnection>>>,
}

impl Stream {
    /// A stream without TLS.
    pub fn plaintext(socket: TcpStream) -> Self {
        Self { socket, tls: None }
    }

    pub(crate) fn tls(
        mut socket: TcpStream,
        host: &str,
        config: Arc<rustls::ClientConfig>,
    ) -> io::Result<Self> {
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let mut tls = ClientConnection::new(config, name).map_err(tls_error)?;
        while tls.is_handshaking() {
            tls.complete_io(&mut socket)
                .map_err(|error| match error.downcast() {
                    Ok(error) => tls_error(error),
                    Err(error) => io::Error::new(
                        io::ErrorKind::ConnectionRefused,
                        format!("no TLS handshake ({error}); check security.protocol"),
                    ),
                })?;
        }
        Ok(Self {
            socket,
            tls: Some(Mutex::new(Box::new(tls))),
        })
    }

    /// The socket, for its timeouts and for shutting it down.
    pub fn socket(&self) -> &TcpStream {
        &self.socket
    }

    /// Reads a length-prefixed frame of at most `limit` bytes.
    pub fn read_frame(mut self: &Self, limit: usize) -> io::Result<Bytes> {
        let mut prefix = [0; 4];
        self.read_exact(&mut prefix)?;
        let length = u32::from_be_bytes(prefix) as usize;
        if length > limit {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                invalid_length(prefix),
            ));
        }
        let mut frame = vec![0; length];
        self.read_exact(&mut frame)?;
        Ok(frame.into())
    }

    /// Writes a frame after its length prefix.
    pub fn write_frame(mut self: &Self, frame: &[u8]) -> io::Result<()> {
        let length = i32::try_from(frame.len()).map_err(io::Error::other)?;
        self.write_all(&[&length.to_be_bytes(), frame].concat())
    }
}

/// Describes a frame length that is out of range.
pub(super) fn invalid_length(prefix: [u8; 4]) -> String {
    match prefix {
        // The header of a TLS alert or handshake record.
        [0x15 | 0x16, 3, ..] => {
            "the peer uses TLS and this connection does not; check security.protocol".to_owned()
        }
        _ => format!("frame length {}", i32::from_be_bytes(prefix)),
    }
}

impl Read for &Stream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Some(tls) = &self.tls else {
            return (&self.socket).read(buffer);
        };
        loop {
            match lock(tls).reader().read(buffer) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                // Frames carry their length, so truncation shows without close_notify.
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(0),
                result => return result,
            }
            self.socket.peek(&mut [0])?;
            let mut tls = lock(tls);
            tls.read_tls(&mut &self.socket)?;
            tls.process_new_packets().map_err(tls_error)?;
        }
    }
}

impl Write for &Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let Some(tls) = &self.tls else {
            return (&self.socket).write(bytes);
        };
        let (mut tls, mut records) = (lock(tls), Vec::new());
        let written = tls.writer().write(bytes)?;
        while tls.wants_write() {
            tls.write_tls(&mut records)?;
        }
        drop(tls);
        (&self.socket).write_all(&records).map(|()| written)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn tls_error(error: rustls::Error) -> io::Error {
    let kind = match error {
        rustls::Error::InvalidCertificate(_) | rustls::Error::AlertReceived(_) => {
            io::ErrorKind::PermissionDenied
        }
        _ => io::ErrorKind::InvalidData,
    };
    io::Error::new(kind, format!("TLS: {error}"))
}
