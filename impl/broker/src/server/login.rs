//! Gives a connection's SASL state machine its clock, its deadline and its metrics.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use tokio::time::sleep;
use tracing::debug;

use super::ending::CloseReason;
use crate::clock::Clock;
use crate::metrics::{Authentication, Metrics};
use crate::security::credentials::{UsedCredential, random_text};
use crate::security::listener::ListenerSecurity;
use crate::security::sasl::{Authenticator, Step};
use crate::security::session::{ANONYMOUS, Endpoint, Session};

const MAX_CREDENTIAL_WAIT: Duration = Duration::from_secs(2);
const CREDENTIAL_POLL: Duration = Duration::from_millis(20);

/// State shared by the connections of one listener.
pub(super) struct ListenerContext {
    pub(super) address: SocketAddr,
    pub(super) endpoint: Option<Endpoint>,
    pub(super) security: ListenerSecurity,
}

/// The connection's action for a frame.
pub(super) enum Verdict {
    Forward,
    Respond(Bytes),
    Close {
        delay: Duration,
        response: Option<Bytes>,
        ending: CloseReason,
    },
}

/// The authentication state of one connection, on any kind of listener.
pub(super) struct Login<'a> {
    listener: &'a ListenerContext,
    metrics: Option<&'a Metrics>,
    peer: SocketAddr,
    sasl: Option<Authenticator<'a>>,
    session: Arc<Session>,
    opened: Instant,
    /// When the current authentication or re-authentication began.
    began: Option<Instant>,
    /// Retained in case the client disconnects before it receives the error.
    failure: Option<String>,
}

impl<'a> Login<'a> {
    pub(super) fn new(
        listener: &'a ListenerContext,
        peer: SocketAddr,
        metrics: Option<&'a Metrics>,
    ) -> Self {
        let now = Instant::now();
        Self {
            listener,
            metrics,
            peer,
            sasl: listener
                .security
                .sasl
                .as_ref()
                .map(|it| Authenticator::new(it, random_text)),
            session: Arc::new(Session {
                principal: ANONYMOUS.to_owned(),
                awaits_sasl: listener.security.sasl.is_some(),
                address: Some(peer.ip().to_canonical()),
                listener: listener.endpoint.clone(),
                can_send_files: listener.security.tls.is_none(),
            }),
            opened: now,
            began: Some(now),
            failure: None,
        }
    }

    pub(super) fn session(&self) -> &Arc<Session> {
        &self.session
    }

    /// The transport is open, with this principal.
    pub(super) fn connected(&mut self, principal: String) {
        if self.sasl.is_none() && self.listener.security.tls.is_some() {
            self.authenticated(principal, Authentication::Successful);
        }
    }

    /// The maximum request size and the deadline, while SASL authentication is incomplete. The time for a re-authentication
    /// starts at the first call, because its handshake may have waited behind a slow request.
    pub(super) fn restrictions(&mut self) -> Option<(usize, Instant)> {
        let sasl = self.sasl.as_ref().filter(|it| !it.is_authenticated())?;
        let began = *self.began.get_or_insert_with(Instant::now);
        Some((
            sasl.config().max_request_bytes,
            began + self.listener.security.timeout,
        ))
    }

    /// See [`Authenticator::take_credential`].
    pub(super) fn take_credential(&mut self) -> Option<UsedCredential> {
        self.sasl.as_mut()?.take_credential()
    }

    pub(super) fn expects_raw(&self) -> bool {
        self.sasl.as_ref().is_some_and(Authenticator::expects_raw)
    }

    /// Holds an exchange for as long as an election or a restart usually takes, so that the client need not reconnect.
    pub(super) async fn await_credentials(&mut self) {
        let mut waited = Duration::ZERO;
        while waited < MAX_CREDENTIAL_WAIT
            && self
                .sasl
                .as_ref()
                .is_some_and(Authenticator::awaits_credentials)
        {
            sleep(CREDENTIAL_POLL).await;
            waited += CREDENTIAL_POLL;
        }
    }

    pub(super) fn receive(&mut self, frame: &Bytes) -> Verdict {
        let Some(sasl) = &mut self.sasl else {
            return Verdict::Forward;
        };
        let success = match sasl.has_ever_authenticated() {
            true => Authentication::Reauthenticated,
            false => Authentication::Successful,
        };
        match sasl.receive(frame, Clock::system(self.opened)) {
            Step::Forward => Verdict::Forward,
            Step::Respond(response) => {
                self.failure = sasl.pending_failure();
                Verdict::Respond(response)
            }
            Step::Authenticated {
                response,
                principal,
            } => {
                self.authenticated(principal, success);
                Verdict::Respond(response)
            }
            Step::Failed { response, reason } => {
                self.failure = Some(reason.clone());
                Verdict::Close {
                    delay: sasl.config().failure_delay,
                    response,
                    ending: CloseReason::Unauthenticated(reason),
                }
            }
            Step::Expired => Verdict::Close {
                delay: Duration::ZERO,
                response: None,
                ending: CloseReason::SessionExpired,
            },
        }
    }

    /// Counts a failure, and returns the reason to log.
    pub(super) fn closed(mut self, reason: CloseReason) -> CloseReason {
        let reason = self
            .failure
            .take()
            .map_or(reason, CloseReason::Unauthenticated);
        let is_repeat = self
            .sasl
            .as_ref()
            .is_some_and(Authenticator::has_ever_authenticated);
        match reason {
            CloseReason::Unauthenticated(_) if is_repeat => {
                self.count(Authentication::FailedReauthentication)
            }
            CloseReason::Unauthenticated(_) => self.count(Authentication::Failed),
            CloseReason::SessionExpired => self.count(Authentication::Expired),
            _ => {}
        }
        reason
    }

    fn authenticated(&mut self, principal: String, result: Authentication) {
        debug!(peer = %self.peer, principal, "authenticated");
        let session = Arc::make_mut(&mut self.session);
        (session.principal, session.awaits_sasl) = (principal, false);
        self.began = None;
        self.count(result);
    }

    fn count(&self, result: Authentication) {
        if let Some((metrics, endpoint)) = self.metrics.zip(self.listener.endpoint.as_ref()) {
            metrics.authentication(&endpoint.name, result);
        }
    }
}
