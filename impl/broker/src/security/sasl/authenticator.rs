//! The SASL state of one connection: the handshake (KIP-43), SaslAuthenticate (KIP-152) and re-authentication (KIP-368).

use std::mem;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::{
    ApiKey, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
    SaslHandshakeResponse,
};
use kafka_protocol::protocol::{Encodable, Request};

use super::config::{Enabled, SaslConfig};
use super::mechanism::{Exchange, MALFORMED, Progress, Rejection};
use crate::clock::Clock;
use crate::protocol::apis::Api;
use crate::protocol::{Head, split};
use crate::security::credentials::UsedCredential;

const MIN_REAUTHENTICATION_INTERVAL: Duration = Duration::from_secs(1);
/// Clients convert the lifetime to nanoseconds, which must not overflow.
const MAX_SESSION: Duration = Duration::from_secs(100 * 365 * 24 * 3600);

/// The connection's action for a frame. Responses include their length prefix.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Pass it to the node.
    Forward,
    Respond(Bytes),
    Authenticated {
        response: Bytes,
        principal: String,
    },
    /// Send the response, if there is one, and close the connection.
    Failed {
        response: Option<Bytes>,
        reason: String,
    },
    /// Close the connection.
    Expired,
}

enum State<'a> {
    Handshake {
        allows_api_versions: bool,
    },
    Exchanging(Attempt<'a>),
    /// `expires` is a monotonic time.
    Authenticated {
        expires: Option<Duration>,
    },
    Closed,
}

struct Attempt<'a> {
    enabled: &'a Enabled,
    /// An error is reported in response to the client's next message.
    exchange: Result<Box<dyn Exchange + 'a>, Rejection>,
    /// After SaslHandshake version 0, messages have no Kafka header.
    is_raw: bool,
}

/// Sees every frame of a connection on a SASL listener.
pub(crate) struct Authenticator<'a> {
    config: &'a SaslConfig,
    new_nonce: fn() -> String,
    state: State<'a>,
    /// The mechanism and user of the first authentication, which later ones must repeat.
    established: Option<(&'a str, String)>,
    next_reauthentication: Duration,
    credential: Option<UsedCredential>,
}

impl<'a> Authenticator<'a> {
    pub(crate) fn new(config: &'a SaslConfig, new_nonce: fn() -> String) -> Self {
        Self {
            config,
            new_nonce,
            state: State::Handshake {
                allows_api_versions: true,
            },
            established: None,
            next_reauthentication: Duration::ZERO,
            credential: None,
        }
    }

    pub(crate) fn config(&self) -> &'a SaslConfig {
        self.config
    }

    /// False again during re-authentication.
    pub(crate) fn is_authenticated(&self) -> bool {
        matches!(self.state, State::Authenticated { .. })
    }

    pub(crate) fn has_ever_authenticated(&self) -> bool {
        self.established.is_some()
    }

    /// The stored credential of the last authentication. The connection must end when that is revoked.
    pub(crate) fn take_credential(&mut self) -> Option<UsedCredential> {
        self.credential.take()
    }

    /// Whether the next frame is a bare SASL message, so that no part of it may be logged as a header.
    pub(crate) fn expects_raw(&self) -> bool {
        matches!(self.state, State::Exchanging(Attempt { is_raw: true, .. }))
    }

    /// Whether the next frame would end the connection only because an update of the credentials is about to arrive.
    pub(crate) fn awaits_credentials(&self) -> bool {
        matches!(&self.state, State::Exchanging(it) if it.enabled.mechanism.expects_update())
    }

    pub(crate) fn receive(&mut self, frame: &Bytes, clock: Clock) -> Step {
        let is = |key: ApiKey| frame.starts_with(&(key as i16).to_be_bytes());
        // Any path that does not set another state ends the session (KAFKA-13848).
        match mem::replace(&mut self.state, State::Closed) {
            State::Handshake {
                allows_api_versions: true,
            } if is(ApiKey::ApiVersions) => {
                // KIP-511: a client retries after UNSUPPORTED_VERSION.
                let allows_api_versions = split(frame.clone())
                    .is_ok_and(|(head, _)| Api::find(head.api_key, head.version).is_none());
                self.state = State::Handshake {
                    allows_api_versions,
                };
                Step::Forward
            }
            State::Handshake { .. } => self.handshake(frame),
            State::Exchanging(attempt) => self.exchange(attempt, frame, clock),
            State::Authenticated { expires: Some(_) }
                if is(ApiKey::SaslHandshake) && clock.elapsed >= self.next_reauthentication =>
            {
                self.next_reauthentication = clock.elapsed + MIN_REAUTHENTICATION_INTERVAL;
                self.handshake(frame)
            }
            State::Authenticated { expires: Some(at) } if clock.elapsed >= at => Step::Expired,
            state @ State::Authenticated { .. } => {
                self.state = state;
                Step::Forward
            }
            State::Closed => failed(None, "the session has ended"),
        }
    }

    fn handshake(&mut self, frame: &Bytes) -> Step {
        let Some((head, request)) = decode::<SaslHandshakeRequest>(frame) else {
            return failed(
                None,
                "expected SaslHandshake; check the client's security.protocol",
            );
        };
        let mechanisms = &self.config.mechanisms;
        let response = SaslHandshakeResponse::default()
            .with_mechanisms(mechanisms.iter().map(|it| it.name.clone().into()).collect());
        let Some(enabled) = mechanisms
            .iter()
            .find(|it| it.name == request.mechanism.as_str())
        else {
            let response = response.with_error_code(ResponseError::UnsupportedSaslMechanism.code());
            let reason = match request.mechanism.as_str() {
                "GSSAPI" => "GSSAPI (Kerberos) is not supported; set the client's sasl.mechanism",
                _ => "the client's mechanism is not in sasl.enabled.mechanisms",
            };
            return failed(Some(encode(&head, &response)), reason);
        };
        let exchange = match self.established {
            Some((before, _)) if before != enabled.name => {
                Err("re-authentication changed the mechanism")
            }
            _ => Ok(enabled.mechanism.begin((self.new_nonce)())),
        };
        self.state = State::Exchanging(Attempt {
            enabled,
            exchange,
            is_raw: head.version == 0,
        });
        Step::Respond(encode(&head, &response))
    }

    fn exchange(&mut self, mut attempt: Attempt<'a>, frame: &Bytes, clock: Clock) -> Step {
        let (head, message) = if attempt.is_raw {
            (None, frame.clone())
        } else if let Some((head, request)) = decode::<SaslAuthenticateRequest>(frame) {
            (Some(head), request.auth_bytes)
        } else {
            return failed(None, "expected SaslAuthenticate");
        };
        // A replaced password must not log in, nor a new one fail. Clients treat SASL_AUTHENTICATION_FAILED as fatal, but try
        // another broker after a disconnect.
        if attempt.enabled.mechanism.may_be_stale() {
            let name = &attempt.enabled.name;
            return failed(
                None,
                &format!(
                    "{name}: this node is not in sync with a leader, so its credentials may be outdated"
                ),
            );
        }
        let progress = match (&mut attempt.exchange, str::from_utf8(&message)) {
            (Ok(exchange), Ok(message)) => exchange.step(message, clock.now.as_millis()),
            (Ok(_), Err(_)) => Err(MALFORMED),
            (Err(rejection), _) => Err(*rejection),
        };
        let Enabled {
            name, max_session, ..
        } = attempt.enabled;
        let challenge = match progress {
            Ok(Progress::Challenge(challenge)) => challenge,
            Ok(Progress::Error(challenge, rejection)) => {
                attempt.exchange = Err(rejection);
                challenge.to_owned()
            }
            Ok(Progress::Complete {
                message,
                user,
                lifetime,
            }) => {
                if self.established.get_or_insert((name, user.clone())).1 != user {
                    return rejected(head, name, "re-authentication changed the principal");
                }
                self.credential = attempt
                    .exchange
                    .ok()
                    .and_then(|mut it| it.take_credential());
                // KAFKA-9241: the session expires even if the client's version cannot receive the session lifetime.
                let lifetime = lifetime
                    .into_iter()
                    .chain(*max_session)
                    .min()
                    .map(|it| it.min(MAX_SESSION));
                self.state = State::Authenticated {
                    expires: lifetime.map(|it| clock.elapsed + it),
                };
                return Step::Authenticated {
                    response: server_message(head, message, lifetime),
                    principal: format!("User:{user}"),
                };
            }
            Err(rejection) => return rejected(head, name, rejection),
        };
        self.state = State::Exchanging(attempt);
        Step::Respond(server_message(head, challenge, None))
    }

    /// The reason of a failure that the client has not acknowledged. Some clients disconnect instead.
    pub(crate) fn pending_failure(&self) -> Option<String> {
        let State::Exchanging(Attempt {
            enabled,
            exchange: Err(rejection),
            ..
        }) = &self.state
        else {
            return None;
        };
        Some(format!("{}: {rejection}", enabled.name))
    }
}

fn failed(response: Option<Bytes>, reason: &str) -> Step {
    Step::Failed {
        response,
        reason: reason.to_owned(),
    }
}

/// The response is the same for every reason.
fn rejected(head: Option<Head>, mechanism: &str, rejection: Rejection) -> Step {
    let response = SaslAuthenticateResponse::default()
        .with_error_code(ResponseError::SaslAuthenticationFailed.code())
        .with_error_message(Some(
            format!("Authentication failed: invalid credentials for {mechanism}").into(),
        ));
    failed(
        head.map(|it| encode(&it, &response)),
        &format!("{mechanism}: {rejection}"),
    )
}

fn server_message(head: Option<Head>, message: String, lifetime: Option<Duration>) -> Bytes {
    let Some(head) = head else {
        return [&(message.len() as u32).to_be_bytes(), message.as_bytes()]
            .concat()
            .into();
    };
    let response = SaslAuthenticateResponse::default()
        .with_auth_bytes(message.into())
        .with_session_lifetime_ms(lifetime.map_or(0, |it| it.as_millis() as i64));
    encode(&head, &response)
}

/// CVE-2022-34917: lengths are checked against the frame before the decoder allocates for them.
fn decode<R: Request>(frame: &Bytes) -> Option<(Head, R)> {
    let (head, mut body) = split(frame.clone())
        .ok()
        .filter(|(head, _)| head.api_key == R::KEY)?;
    Api::find(R::KEY, head.version)?
        .check(head.version, &body)
        .ok()?;
    let request = R::decode(&mut body, head.version).ok()?;
    Some((head, request))
}

fn encode(head: &Head, response: &impl Encodable) -> Bytes {
    let mut body = BytesMut::new();
    response
        .encode(&mut body, head.version)
        .expect("a supported version");
    head.frame(&body).expect("a small response")
}
