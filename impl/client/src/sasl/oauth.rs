//! OAUTHBEARER (RFC 7628), with a token from a file or from the client credentials grant (KIP-768).
//!
//! No error quotes the file or the endpoint's response (CVE-2025-27817).

use std::fs::File;
use std::io::{self, Read};
use std::panic::AssertUnwindSafe;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use base64::prelude::{BASE64_STANDARD, Engine};
use fencepost_tls::rustls::ClientConfig;
use fencepost_tls::{Secret, http_agent};

use super::rejected;

const MAX_BYTES: u64 = 256 * 1024;
const TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(crate) struct OAuth {
    source: TokenSource,
    /// Each is `key=value` (KIP-342).
    extensions: Vec<Secret>,
    /// The endpoint's last token, and when to replace it. `conform` opens hundreds of connections.
    cached: Mutex<Option<(Secret, Instant)>>,
}

#[derive(Debug)]
pub(crate) enum TokenSource {
    /// Read for each authentication, so another process can renew it.
    File(PathBuf),
    Endpoint(TokenEndpoint),
}

#[derive(Debug)]
pub(crate) struct TokenEndpoint {
    pub(crate) url: Secret,
    pub(crate) client_id: Secret,
    pub(crate) client_secret: Secret,
    pub(crate) scope: Option<Secret>,
    /// It is immutable, and a released `Connection` is unwind safe.
    pub(crate) tls: AssertUnwindSafe<Option<Arc<ClientConfig>>>,
}

impl OAuth {
    pub(crate) fn new(source: TokenSource, extensions: Vec<Secret>) -> Self {
        Self {
            source,
            extensions,
            cached: Mutex::default(),
        }
    }

    pub(super) fn authenticate(
        &self,
        mut step: impl FnMut(String) -> io::Result<String>,
    ) -> io::Result<()> {
        let failed =
            |cause: String| rejected(format!("sasl.oauthbearer.token.endpoint.url: {cause}"));
        let token = self.token().map_err(|cause| failed(cause.to_string()))?;
        let token = token.expose();
        // RFC 6750, section 2.1.
        if token.is_empty()
            || !token
                .bytes()
                .all(|it| it.is_ascii_alphanumeric() || b"-._~+/=".contains(&it))
        {
            return Err(failed("it yields no bearer token".to_owned()));
        }
        let extensions: String = self
            .extensions
            .iter()
            .flat_map(|it| [it.expose(), "\x01"])
            .collect();
        if step(format!("n,,\x01auth=Bearer {token}\x01{extensions}\x01"))?.is_empty() {
            return Ok(());
        }
        // The broker returns its error once the client has acknowledged the challenge.
        step("\x01".to_owned())?;
        Err(rejected("the broker rejected the token"))
    }

    fn token(&self) -> io::Result<Secret> {
        let endpoint = match &self.source {
            TokenSource::File(path) => return Ok(Secret::new(read(File::open(path)?)?.trim())),
            TokenSource::Endpoint(endpoint) => endpoint,
        };
        let mut cached = self.cached.lock().unwrap_or_else(PoisonError::into_inner);
        match &*cached {
            Some((token, until)) if Instant::now() < *until => Ok(token.clone()),
            _ => Ok(cached.insert(endpoint.request()?).0.clone()),
        }
    }
}

impl TokenEndpoint {
    /// A token, and the middle of its lifetime.
    fn request(&self) -> io::Result<(Secret, Instant)> {
        let config = ureq::Agent::config_builder()
            .timeout_global(Some(TIMEOUT))
            .max_redirects(0);
        let basic = BASE64_STANDARD.encode(format!(
            "{}:{}",
            self.client_id.expose(),
            self.client_secret.expose()
        ));
        let scope = self.scope.iter().map(|it| ("scope", it.expose()));
        let start = Instant::now();
        let response = http_agent(config.build(), self.tls.0.clone())
            .post(self.url.expose())
            .header("Authorization", format!("Basic {basic}"))
            .header("Accept", "application/json")
            .send_form(scope.chain([("grant_type", "client_credentials")]))
            .map_err(io::Error::other)?;
        let body: serde_json::Value =
            serde_json::from_str(&read(response.into_body().into_reader())?).unwrap_or_default();
        let token = Secret::new(body["access_token"].as_str().unwrap_or(""));
        let lifetime = Duration::from_secs(body["expires_in"].as_u64().unwrap_or(0));
        Ok((token, start.checked_add(lifetime / 2).unwrap_or(start)))
    }
}

fn read(source: impl Read) -> io::Result<String> {
    let mut bytes = Vec::new();
    if source.take(MAX_BYTES + 1).read_to_end(&mut bytes)? as u64 > MAX_BYTES {
        return Err(io::Error::other(format!("more than {MAX_BYTES} bytes")));
    }
    fencepost_tls::properties::decode(&bytes).map_err(io::Error::other)
}
