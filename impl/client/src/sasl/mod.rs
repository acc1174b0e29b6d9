//! The client side of SASL authentication (KIP-152) and re-authentication (KIP-368). Needs Kafka 2.2 or later.

mod oauth;
mod scram;

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use fencepost_tls::Secret;
use kafka_protocol::messages::{RequestHeader, SaslAuthenticateRequest, SaslHandshakeRequest};
use kafka_protocol::protocol::{Decodable, Encodable, Request};

use super::preflight::{self, Shape};
use super::stream::Stream;
use super::{ErrorCode, schemas};
pub(super) use oauth::{OAuth, TokenEndpoint, TokenSource};
pub(super) use scram::{SHA_256, SHA_512};

/// Of both requests, and of their headers.
const VERSION: i16 = 1;
/// In the range that Java clients reserve for SASL.
const CORRELATION_ID: i32 = i32::MAX;
/// Kafka's `sasl.server.max.receive.size`.
const MAX_RESPONSE: usize = 512 * 1024;
/// The part of a session's lifetime after which the client re-authenticates.
const RENEW_AFTER: f64 = 0.85;

#[derive(Debug)]
pub(crate) struct Login {
    pub(super) username: Secret,
    pub(super) password: Secret,
}

#[derive(Debug)]
pub(crate) enum Credentials {
    Plain(Login),
    Scram(&'static scram::Mechanism, Login),
    OAuth(OAuth),
}

/// The authentication state of one connection.
#[derive(Debug)]
pub struct Session {
    credentials: Option<Arc<Credentials>>,
    due: Option<Instant>,
}

impl Session {
    pub(super) fn new(credentials: Option<Arc<Credentials>>) -> Self {
        Self {
            credentials,
            due: Some(Instant::now()),
        }
    }

    /// Runs [`Self::authenticate`] on a stream that has no request in flight.
    pub(super) fn authenticate_on(&mut self, stream: &Stream) -> io::Result<()> {
        self.authenticate(|request| {
            stream.write_frame(request)?;
            stream.read_frame(MAX_RESPONSE)
        })
    }

    /// Authenticates if the session is new or about to expire. `exchange` sends a frame and returns the response frame.
    pub fn authenticate(
        &mut self,
        mut exchange: impl FnMut(&[u8]) -> io::Result<Bytes>,
    ) -> io::Result<()> {
        let (Some(credentials), Some(due)) = (self.credentials.as_deref(), self.due) else {
            return Ok(());
        };
        let start = Instant::now();
        if start < due {
            return Ok(());
        }
        let mechanism = match credentials {
            Credentials::Plain(_) => "PLAIN",
            Credentials::Scram(mechanism, _) => mechanism.name,
            Credentials::OAuth(_) => "OAUTHBEARER",
        };
        let request = SaslHandshakeRequest::default().with_mechanism(mechanism.into());
        let response = call(&mut exchange, &request, &schemas::SASL_HANDSHAKE)?;
        if response.error_code != 0 {
            let enabled: Vec<_> = response.mechanisms.iter().map(|it| it.as_str()).collect();
            return Err(rejected(format!(
                "{}; the listener's mechanisms are {enabled:?}",
                ErrorCode(response.error_code)
            )));
        }
        let mut lifetime_ms = 0;
        let mut step = |message: String| {
            let request = SaslAuthenticateRequest::default().with_auth_bytes(message.into());
            let response = call(&mut exchange, &request, &schemas::SASL_AUTHENTICATE)?;
            lifetime_ms = response.session_lifetime_ms;
            match response.error_code {
                0 => Ok(String::from_utf8_lossy(&response.auth_bytes).into_owned()),
                code => Err(rejected(format!(
                    "{} {:?}",
                    ErrorCode(code),
                    response.error_message.as_deref().unwrap_or("")
                ))),
            }
        };
        match credentials {
            Credentials::Plain(login) => {
                step(format!(
                    "\0{}\0{}",
                    login.username.expose(),
                    login.password.expose()
                ))?;
            }
            Credentials::Scram(mechanism, login) => {
                mechanism.authenticate(login, &scram::nonce()?, step)?
            }
            Credentials::OAuth(oauth) => oauth.authenticate(step)?,
        }
        let lifetime = Duration::from_millis(lifetime_ms.unsigned_abs());
        self.due = start
            .checked_add(lifetime.mul_f64(RENEW_AFTER))
            .filter(|_| lifetime_ms > 0);
        Ok(())
    }
}

fn call<R: Request>(
    exchange: &mut impl FnMut(&[u8]) -> io::Result<Bytes>,
    request: &R,
    shape: &'static Shape,
) -> io::Result<R::Response> {
    let header = RequestHeader::default()
        .with_request_api_key(R::KEY)
        .with_request_api_version(VERSION)
        .with_correlation_id(CORRELATION_ID)
        .with_client_id(Some("fencepost".into()));
    let mut frame = BytesMut::new();
    header
        .encode(&mut frame, VERSION)
        .map_err(io::Error::other)?;
    request
        .encode(&mut frame, VERSION)
        .map_err(io::Error::other)?;
    let response = exchange(&frame)?;
    if !response.starts_with(&CORRELATION_ID.to_be_bytes()) {
        return Err(io::Error::other(
            "a SASL response has the wrong correlation ID",
        ));
    }
    let mut body = response.slice(size_of::<i32>()..);
    preflight::parts(shape, VERSION, &body).map_err(io::Error::other)?;
    R::Response::decode(&mut body, VERSION).map_err(io::Error::other)
}

/// A failure that a retry does not fix.
fn rejected(cause: impl std::fmt::Display) -> io::Error {
    io::Error::new(
        io::ErrorKind::PermissionDenied,
        format!("SASL authentication failed: {cause}"),
    )
}
