//! Loads a JWKS from `sasl.oauthbearer.jwks.endpoint.url`.

use std::error::Error;
use std::fs::File;
use std::io::Read;
use std::time::Duration;

use fencepost_tls::{SslConfig, http_agent};
use percent_encoding::percent_decode_str;
use ureq::Agent;

use super::jwks::KeySet;
use crate::security::refreshed::{Refreshed, Schedule};

pub(super) const URL: &str = "sasl.oauthbearer.jwks.endpoint.url";
const MAX_BYTES: u64 = 1 << 20;
const TIMEOUT: Duration = Duration::from_secs(10);

/// Fails unless the first load yields a key. Later, an empty set revokes all keys.
pub(super) fn watch(
    url: String,
    ssl: SslConfig,
    schedule: Schedule,
) -> Result<Refreshed<KeySet>, String> {
    let load = move || load(&url, &ssl).map_err(|error| format!("cannot load {URL}: {error}"));
    let keys = load()?;
    if keys.is_empty() {
        return Err(format!(
            "{URL} has no supported signing key: RSA of at least 2048 bits, P-256, P-384 or Ed25519"
        ));
    }
    Refreshed::start(keys, schedule, move || load().map(Some))
}

fn load(url: &str, ssl: &SslConfig) -> Result<KeySet, Box<dyn Error>> {
    let source: Box<dyn Read> = match url.strip_prefix("file:") {
        Some(path) => {
            let path = percent_decode_str(path.strip_prefix("//").unwrap_or(path));
            Box::new(File::open(&*path.decode_utf8()?)?)
        }
        None => Box::new(get(url, ssl)?),
    };
    let mut bytes = Vec::new();
    if source.take(MAX_BYTES + 1).read_to_end(&mut bytes)? as u64 > MAX_BYTES {
        return Err("the content exceeds 1 MiB".into());
    }
    Ok(KeySet::parse(&bytes)?)
}

/// Connects only to the configured host: redirects and proxy variables are not followed.
fn get(url: &str, ssl: &SslConfig) -> Result<impl Read + use<>, Box<dyn Error>> {
    let config = Agent::config_builder()
        .timeout_global(Some(TIMEOUT))
        .max_redirects(0)
        .proxy(None)
        .http_status_as_error(false);
    let tls = url.starts_with("https:").then(|| ssl.client_config());
    let response = http_agent(config.build(), tls.transpose()?)
        .get(url)
        .call()?;
    if !response.status().is_success() {
        return Err(format!("HTTP status {}", response.status()).into());
    }
    Ok(response.into_body().into_reader())
}
