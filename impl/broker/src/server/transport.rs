//! The byte stream of a connection, with or without TLS.

use std::io;
use std::sync::Arc;

use rustls::InvalidMessage;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;

use super::ending::CloseReason;
use crate::security::listener::ListenerSecurity;
use crate::security::session::ANONYMOUS;

pub(super) type ReadHalf = Box<dyn AsyncRead + Send + Sync + Unpin>;
pub(super) type WriteHalf = Box<dyn Output>;

/// The destination of responses.
pub(super) trait Output: AsyncWrite + Send + Sync + Unpin {
    /// The socket, if bytes reach it unencrypted and unbuffered.
    fn plaintext(&self) -> Option<&TcpStream> {
        None
    }
}

impl Output for tokio::net::tcp::OwnedWriteHalf {
    fn plaintext(&self) -> Option<&TcpStream> {
        Some(self.as_ref())
    }
}

impl Output for tokio::io::WriteHalf<tokio_rustls::server::TlsStream<TcpStream>> {}

impl Output for tokio::io::Sink {}

/// Completes the TLS handshake if the listener has one, and returns the principal that it established.
pub(super) async fn open(
    stream: TcpStream,
    security: &ListenerSecurity,
) -> Result<(ReadHalf, WriteHalf, String), CloseReason> {
    // A failure only costs latency.
    let _ = stream.set_nodelay(true);
    let Some(tls) = &security.tls else {
        let (read, write) = stream.into_split();
        return Ok((Box::new(read), Box::new(write), ANONYMOUS.to_owned()));
    };
    // Boxed, or the handshake future would enlarge the task of every plaintext connection.
    let handshake = Box::pin(TlsAcceptor::from(Arc::clone(&*tls.get())).accept(stream));
    let stream = timeout(security.timeout, handshake)
        .await
        .map_err(|_| CloseReason::authentication_timeout())?
        .map_err(handshake_failure)?;
    let chain = stream.get_ref().1.peer_certificates().unwrap_or_default();
    let principal = security
        .principal(chain.first().map(AsRef::as_ref))
        .map_err(CloseReason::Unauthenticated)?;
    let (read, write) = tokio::io::split(stream);
    Ok((Box::new(read), Box::new(write), principal))
}

fn handshake_failure(error: io::Error) -> CloseReason {
    match error.downcast::<rustls::Error>() {
        Ok(rustls::Error::InvalidMessage(InvalidMessage::InvalidContentType)) => {
            CloseReason::Unauthenticated(
                "expected a TLS handshake; check the client's security.protocol".to_owned(),
            )
        }
        Ok(error) => CloseReason::Unauthenticated(format!(
            "TLS handshake: {}",
            fencepost_tls::describe(&error)
        )),
        // Health checks connect and disconnect.
        Err(_) => CloseReason::ByClient,
    }
}
