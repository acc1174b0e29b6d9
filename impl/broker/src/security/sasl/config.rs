//! Builds the mechanisms of a listener from its settings.

use std::collections::BTreeMap;
use std::time::Duration;

use fencepost_tls::{JaasConfig, Secret, SslConfig};
use tracing::warn;

use super::jwks_source;
use super::jwt::Validator;
use super::mechanism::Mechanism;
use super::oauthbearer::OAuthBearer;
use super::plain::Plain;
use super::scram::Scram;
use crate::security::credentials::{CredentialStore, ScramMechanism};
use crate::security::refreshed::Schedule;
use crate::settings::security::{JAAS_CONFIG, Scope};
use crate::settings::value::items;

const CHOOSE: &str =
    "set sasl.enabled.mechanisms to a list of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER";

pub(crate) struct SaslConfig {
    pub(super) mechanisms: Vec<Enabled>,
    /// `sasl.server.max.receive.size`.
    pub(crate) max_request_bytes: usize,
    /// `connection.failed.authentication.delay.ms`.
    pub(crate) failure_delay: Duration,
}

pub(super) struct Enabled {
    pub(super) name: String,
    pub(super) mechanism: Box<dyn Mechanism>,
    /// `connections.max.reauth.ms`.
    pub(super) max_session: Option<Duration>,
}

impl SaslConfig {
    pub(crate) fn load(
        listener: &Scope<'_>,
        credentials: &CredentialStore,
    ) -> Result<Self, String> {
        let mut mechanisms = Vec::new();
        for name in items(&listener.text("sasl.enabled.mechanisms")) {
            let scope = listener.of_mechanism(name);
            let mechanism: Box<dyn Mechanism> = match (name, ScramMechanism::from_name(name)) {
                (_, Some(mechanism)) => {
                    jaas_options(&scope, "scram.ScramLoginModule")?;
                    Box::new(Scram {
                        mechanism,
                        credentials: credentials.clone(),
                    })
                }
                ("PLAIN", _) => Box::new(plain(&scope)?),
                ("OAUTHBEARER", _) => Box::new(oauthbearer(&scope)?),
                ("GSSAPI", _) => {
                    return Err(format!(
                        "GSSAPI (Kerberos), Kafka's default mechanism, is not supported; {CHOOSE}"
                    ));
                }
                _ => return Err(format!("unknown SASL mechanism; {CHOOSE}")),
            };
            let max_session =
                Some(scope.millis("connections.max.reauth.ms")).filter(|it| !it.is_zero());
            mechanisms.push(Enabled {
                name: name.to_owned(),
                mechanism,
                max_session,
            });
        }
        if mechanisms.is_empty() {
            return Err(CHOOSE.to_owned());
        }
        Ok(Self {
            mechanisms,
            max_request_bytes: listener.number("sasl.server.max.receive.size") as usize,
            failure_delay: listener.millis("connection.failed.authentication.delay.ms"),
        })
    }
}

fn jaas_options(scope: &Scope<'_>, module: &str) -> Result<BTreeMap<String, Secret>, String> {
    let Some(text) = scope.own(JAAS_CONFIG).filter(|it| !it.is_empty()) else {
        return Ok(BTreeMap::new());
    };
    let (key, module) = (
        scope.own_key(JAAS_CONFIG),
        format!("org.apache.kafka.common.security.{module}"),
    );
    let jaas = JaasConfig::parse(text).map_err(|error| format!("{key}: {error}"))?;
    match jaas.login_module == module {
        true => Ok(jaas.options),
        false => Err(format!("{key}: the login module must be {module}")),
    }
}

fn plain(scope: &Scope<'_>) -> Result<Plain, String> {
    let key = scope.own_key(JAAS_CONFIG);
    let options = jaas_options(scope, "plain.PlainLoginModule")?;
    let users = options
        .iter()
        .filter_map(|(name, password)| Some((name.strip_prefix("user_")?, password.expose())));
    let users: Vec<_> = users.collect();
    if users.is_empty() {
        return Err(format!(
            "PLAIN has no users; set {key}=org.apache.kafka.common.security.plain.PlainLoginModule required user_NAME=\"PASSWORD\";"
        ));
    }
    Ok(Plain::new(&users))
}

fn oauthbearer(scope: &Scope<'_>) -> Result<OAuthBearer, String> {
    // CVE-2026-110985, CVE-2026-110952: leaving a setting out never turns its check off.
    let required = |key| match scope.text(key) {
        value if value.trim_matches(',').is_empty() => Err(format!("OAUTHBEARER requires {key}")),
        value => Ok(value),
    };
    let url = required(jwks_source::URL)?;
    let expected = |key, waiver| match required(key) {
        Err(_) if scope.text(waiver) == "true" => Ok(None),
        result => result.map(Some),
    };
    let audiences = expected(
        "sasl.oauthbearer.expected.audience",
        "sasl.oauthbearer.allow.unverified.audience",
    )?;
    let validator = Validator {
        issuer: expected(
            "sasl.oauthbearer.expected.issuer",
            "sasl.oauthbearer.allow.unverified.issuer",
        )?,
        audiences: audiences.map(|list| {
            items(&list)
                .filter(|it| !it.is_empty())
                .map(str::to_owned)
                .collect()
        }),
        subject_claim: required("sasl.oauthbearer.sub.claim.name")?,
        clock_skew: Duration::from_secs(scope.number("sasl.oauthbearer.clock.skew.seconds")),
    };
    // KIP-768: the login module's options configure TLS towards the identity provider.
    let mut ssl = SslConfig::default();
    let jaas_key = scope.own_key(JAAS_CONFIG);
    for (key, value) in jaas_options(scope, "oauthbearer.OAuthBearerLoginModule")? {
        let is_known = ssl
            .set(&key, value.expose())
            .map_err(|error| format!("{jaas_key}: {error}"))?;
        if !is_known && key.starts_with("ssl.") {
            return Err(format!("{jaas_key}: no option `{key}`"));
        }
        if is_known && !key.starts_with("ssl.truststore.") {
            return Err(format!(
                "{jaas_key}: `{key}` is not supported; only ssl.truststore.* applies to the identity provider"
            ));
        }
    }
    if url.starts_with("http:") {
        warn!(
            "{} does not use TLS, so an attacker on the network path can substitute signing keys",
            jwks_source::URL
        );
    }
    let schedule = Schedule {
        interval: scope.millis("sasl.oauthbearer.jwks.endpoint.refresh.ms"),
        backoff: scope.millis("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms"),
    };
    Ok(OAuthBearer {
        validator,
        keys: jwks_source::watch(url, ssl, schedule)?,
    })
}
