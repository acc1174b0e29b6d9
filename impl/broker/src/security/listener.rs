//! How one listener authenticates its clients.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use fencepost_tls::{ClientAuth, subject_name};
use itertools::Itertools;
use rustls::ServerConfig;
use tracing::warn;

use super::credentials::CredentialStore;
use super::principal_mapping::PrincipalMapping;
use super::refreshed::Refreshed;
use super::sasl::SaslConfig;
use super::session::ANONYMOUS;
use super::tls;
use crate::settings::Settings;
use crate::settings::listeners::{Listener, Protocol};
use crate::settings::security::SecuritySettings;

/// Checks the settings, and loads the keys of each client listener.
pub(crate) fn load_all(
    settings: &Settings,
    credentials: &CredentialStore,
) -> io::Result<Vec<(Listener, ListenerSecurity)>> {
    let invalid = |why| io::Error::new(io::ErrorKind::InvalidInput, why);
    let errors = settings.check();
    if !errors.is_empty() {
        return Err(invalid(errors.iter().join("\n")));
    }
    let load = |listener: Listener| {
        listener.check_advertised()?;
        let security = ListenerSecurity::load(&listener, &settings.security, credentials)
            .map_err(|why| format!("listener {}: {why}", listener.name))?;
        Ok((listener, security))
    };
    let listeners = settings.client_listeners().map_err(invalid)?;
    listeners
        .into_iter()
        .map(load)
        .try_collect()
        .map_err(invalid)
}

/// The default is PLAINTEXT.
#[derive(Default)]
pub(crate) struct ListenerSecurity {
    pub(crate) tls: Option<Refreshed<Arc<ServerConfig>>>,
    pub(crate) sasl: Option<SaslConfig>,
    /// `connection.authentication.timeout.ms`.
    pub(crate) timeout: Duration,
    client_auth: ClientAuth,
    /// Only for SSL: with SASL_SSL, the principal comes from SASL.
    mapping: Option<PrincipalMapping>,
}

impl ListenerSecurity {
    /// Loads the listener's keys. The settings have been checked.
    fn load(
        listener: &Listener,
        settings: &SecuritySettings,
        credentials: &CredentialStore,
    ) -> Result<Self, String> {
        const CLIENT_AUTH: &str = "ssl.client.auth";
        let scope = settings.of_listener(&listener.name);
        let (uses_tls, uses_sasl) = match listener.protocol {
            Protocol::Plaintext => return Ok(Self::default()),
            Protocol::Ssl => (true, false),
            Protocol::SaslPlaintext => (false, true),
            Protocol::SaslSsl => (true, true),
        };
        let mut client_auth = scope
            .text(CLIENT_AUTH)
            .parse::<ClientAuth>()
            .map_err(|it| it.to_string())?;
        // KIP-684.
        if uses_tls
            && uses_sasl
            && client_auth != ClientAuth::None
            && scope.own(CLIENT_AUTH).is_none()
        {
            let key = scope.own_key(CLIENT_AUTH);
            warn!(
                "as in Kafka, {CLIENT_AUTH} does not apply to a SASL_SSL listener; set {key} to verify client certificates"
            );
            client_auth = ClientAuth::None;
        }
        let rules = scope.text("ssl.principal.mapping.rules");
        Ok(Self {
            mapping: (!uses_sasl)
                .then(|| PrincipalMapping::parse(&rules))
                .transpose()?,
            sasl: uses_sasl
                .then(|| SaslConfig::load(&scope, credentials))
                .transpose()?,
            tls: uses_tls
                .then(|| tls::for_listener(&listener.name, &scope, client_auth))
                .transpose()?,
            timeout: scope.millis("connection.authentication.timeout.ms"),
            client_auth,
        })
    }

    pub(crate) fn admits_anonymous(&self) -> bool {
        self.sasl.is_none() && self.client_auth != ClientAuth::Required
    }

    /// The principal after a TLS handshake in which this client certificate was verified.
    pub(crate) fn principal(&self, certificate: Option<&[u8]>) -> Result<String, String> {
        let Some((certificate, mapping)) = certificate.zip(self.mapping.as_ref()) else {
            return Ok(ANONYMOUS.to_owned());
        };
        let subject = subject_name(certificate).map_err(|error| error.to_string())?;
        match mapping.name(&subject) {
            Some(name) => Ok(format!("User:{name}")),
            None => Err(format!(
                "ssl.principal.mapping.rules gives no name to `{subject}`"
            )),
        }
    }
}
