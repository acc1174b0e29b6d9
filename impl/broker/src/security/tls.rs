//! TLS configurations that follow their key store and trust store files. A reload affects new connections only.

use std::fs::File;
use std::io::Read;
use std::sync::Arc;
use std::time::Duration;

use fencepost_tls::{ClientAuth, Error, SslConfig};
use ring::digest;
use rustls::{ClientConfig, ServerConfig};
use tracing::{info, warn};

use super::refreshed::{Refreshed, Schedule};
use crate::settings::Settings;
use crate::settings::listeners::Protocol;
use crate::settings::security::Scope;

const POLL: Duration = Duration::from_secs(1);
/// Larger stores are rejected when they are loaded.
const MAX_STORE_BYTES: u64 = 16 << 20;

pub(super) fn for_listener(
    name: &str,
    scope: &Scope<'_>,
    client_auth: ClientAuth,
) -> Result<Refreshed<Arc<ServerConfig>>, String> {
    watch(name, scope, move |ssl| ssl.server_config(client_auth))
}

/// Both ends of mutual TLS between the nodes of a cluster.
pub(crate) struct PeerTls {
    pub(crate) server: Arc<ServerConfig>,
    pub(crate) client: Arc<ClientConfig>,
}

/// `None` if the controller listener is PLAINTEXT. Peers connect to this node at `address`.
pub(crate) fn for_peers(
    settings: &Settings,
    address: &str,
) -> Result<Option<Refreshed<PeerTls>>, String> {
    let name = settings.listeners.controller();
    match settings.listeners.protocol(name) {
        None | Some(Protocol::Plaintext) => return Ok(None),
        Some(Protocol::Ssl) => {}
        Some(Protocol::SaslPlaintext | Protocol::SaslSsl) => {
            return Err(format!(
                "listener {name}: cluster nodes authenticate with certificates, not SASL; map it to SSL"
            ));
        }
    }
    if let Some(error) = settings.security_errors().first() {
        return Err(error.to_string());
    }
    let scope = settings.security.of_listener(name);
    // An empty value leaves the inherited store of the other kind in place.
    if ["ssl.truststore.location", "ssl.truststore.certificates"]
        .iter()
        .all(|it| scope.own(it).is_none_or(|value| value.trim().is_empty()))
    {
        let key = scope.own_key("ssl.truststore.location");
        return Err(format!(
            "set {key}: a peer has full access, so its trust store must not accept client certificates"
        ));
    }
    if let Some(listener) = listeners_that_trust_peers(settings).first() {
        return Err(format!(
            "the clients of listener {listener} could act as cluster members, with full access, because its trust store shares a \
             certificate with that of listener {name}; give the nodes a certificate authority of their own"
        ));
    }
    let host = host_of(address).to_owned();
    let configs = watch(name, &scope, move |ssl| {
        if let Some(warning) = ssl.check_as_peer(&host)? {
            warn!("{warning}");
        }
        Ok(PeerTls {
            server: ssl.server_config(ClientAuth::Required)?,
            client: ssl.client_config()?,
        })
    });
    configs
        .map(Some)
        .map_err(|why| format!("listener {name}: {why}"))
}

/// The listeners that accept client certificates from an issuer that peers trust too.
fn listeners_that_trust_peers(settings: &Settings) -> Vec<String> {
    // Starting the listener reports an invalid store.
    let trusted = |name: &str| {
        let ssl = ssl_config(&settings.security.of_listener(name)).ok();
        ssl.and_then(|it| it.trusted_certificates().ok())
            .unwrap_or_default()
    };
    let of_peers = trusted(settings.listeners.controller());
    let listeners = settings.client_listeners().unwrap_or_default().into_iter();
    listeners
        .filter(|it| matches!(it.protocol, Protocol::Ssl | Protocol::SaslSsl))
        .map(|it| it.name)
        .filter(|name| {
            let client_auth = settings.security.of_listener(name).text("ssl.client.auth");
            client_auth
                .parse::<ClientAuth>()
                .is_ok_and(|it| it != ClientAuth::None)
                && trusted(name).iter().any(|it| of_peers.contains(it))
        })
        .collect()
}

fn ssl_config(scope: &Scope<'_>) -> Result<SslConfig, String> {
    let mut ssl = SslConfig::default();
    for (key, value) in scope.explicit(SslConfig::KEYS) {
        ssl.set(key, value).map_err(|error| error.to_string())?;
    }
    Ok(ssl)
}

/// The host of `HOST:PORT`, as a certificate names it.
pub(crate) fn host_of(address: &str) -> &str {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    host.trim_matches(['[', ']'])
}

pub(super) fn watch<T: Send + Sync + 'static>(
    listener: &str,
    scope: &Scope<'_>,
    build: impl Fn(&SslConfig) -> Result<T, Error> + Send + 'static,
) -> Result<Refreshed<T>, String> {
    let ssl = ssl_config(scope)?;
    // Taken before loading, so that a change during the load is seen at the next poll.
    let mut loaded = fingerprint(&ssl);
    let initial = build(&ssl).map_err(|error| error.to_string())?;
    let listener = listener.to_owned();
    Refreshed::start(
        initial,
        Schedule {
            interval: POLL,
            backoff: POLL,
        },
        move || {
            let found = fingerprint(&ssl);
            if found == loaded {
                return Ok(None);
            }
            let config = build(&ssl).map_err(|error| format!("listener {listener}: {error}"))?;
            loaded = found;
            info!(%listener, "reloaded the TLS key store and trust store");
            Ok(Some(config))
        },
    )
}

/// A hash of the contents, because deployment tools often preserve modification times or swap symbolic links.
fn fingerprint(ssl: &SslConfig) -> Vec<u8> {
    let mut bytes = Vec::new();
    // A pipe can be read only once.
    for path in ssl.files().into_iter().filter(|it| it.is_file()) {
        // An unreadable file changes the hash, and loading it reports the cause.
        let _ = File::open(path).and_then(|it| it.take(MAX_STORE_BYTES).read_to_end(&mut bytes));
    }
    digest::digest(&digest::SHA256, &bytes).as_ref().to_vec()
}
