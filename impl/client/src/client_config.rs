//! The security settings of a client properties file, under Java's or librdkafka's names.

use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use fencepost_tls::{JaasConfig, Secret, SslConfig, properties, rustls};

use super::sasl::{Credentials, Login, OAuth, SHA_256, SHA_512, TokenEndpoint, TokenSource};

/// Any of these marks a file as librdkafka's, in which a backslash is an ordinary character.
const LIBRDKAFKA_KEYS: [&str; 4] = [
    "sasl.password",
    "sasl.oauthbearer.client.secret",
    "ssl.ca.location",
    "ssl.key.location",
];

/// How to secure connections. The default is plaintext without authentication.
#[derive(Clone, Debug, Default)]
pub struct ClientConfig(Arc<AssertUnwindSafe<Settings>>);

#[derive(Debug, Default)]
struct Settings {
    tls: Option<Arc<rustls::ClientConfig>>,
    credentials: Option<Arc<Credentials>>,
    unused: Vec<String>,
}

/// An invalid client properties file. The message contains no secret.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{0}")]
pub struct ConfigError(String);

fn invalid(cause: impl ToString) -> ConfigError {
    ConfigError(cause.to_string())
}

impl ClientConfig {
    /// Reads the content of a properties file, and the key stores that it names.
    ///
    /// # Errors
    /// A security setting is invalid or missing, or a store is unusable.
    pub fn parse(file: &[u8]) -> Result<Self, ConfigError> {
        let mut properties = Properties::parse(file)?;
        let (tls, sasl) = match properties.take_name(&["security.protocol"]).as_deref() {
            None | Some("PLAINTEXT") => (false, false),
            Some("SSL") => (true, false),
            Some("SASL_PLAINTEXT") => (false, true),
            Some("SASL_SSL") => (true, true),
            Some(_) => {
                return Err(invalid(
                    "security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
                ));
            }
        };
        let mut settings = Settings::default();
        if sasl {
            settings.credentials = Some(Arc::new(properties.take_credentials()?));
        }
        if tls {
            settings.tls = Some(properties.take_ssl()?.client_config().map_err(invalid)?);
        }
        let prefixes = [
            "security.",
            "ssl.",
            "sasl.",
            "enable.ssl.",
            "config.providers",
        ];
        settings.unused = properties
            .0
            .into_keys()
            .filter(|key| prefixes.iter().any(|it| key.starts_with(it)))
            .collect();
        Ok(Self(Arc::new(AssertUnwindSafe(settings))))
    }

    /// The security properties that have no effect: misspelt, unsupported, or for another protocol.
    #[must_use]
    pub fn unused(&self) -> &[String] {
        &self.0.unused
    }

    /// The value of `security.protocol`.
    #[must_use]
    pub fn protocol(&self) -> &'static str {
        match (&self.0.credentials, &self.0.tls) {
            (None, None) => "PLAINTEXT",
            (None, Some(_)) => "SSL",
            (Some(_), None) => "SASL_PLAINTEXT",
            (Some(_), Some(_)) => "SASL_SSL",
        }
    }

    /// Whether connections use TLS or SASL.
    #[must_use]
    pub fn is_secured(&self) -> bool {
        self.0.tls.is_some() || self.0.credentials.is_some()
    }

    /// Whether connections use TLS.
    #[must_use]
    pub fn uses_tls(&self) -> bool {
        self.0.tls.is_some()
    }

    /// Whether connections authenticate with SASL.
    #[must_use]
    pub fn uses_sasl(&self) -> bool {
        self.0.credentials.is_some()
    }

    /// Whether connections act as a principal, by SASL or by a client certificate.
    #[must_use]
    pub fn has_login(&self) -> bool {
        let tls = self.0.tls.as_ref();
        self.uses_sasl() || tls.is_some_and(|tls| tls.client_auth_cert_resolver.has_certs())
    }

    pub(crate) fn tls(&self) -> Option<Arc<rustls::ClientConfig>> {
        self.0.tls.clone()
    }

    pub(crate) fn credentials(&self) -> Option<Arc<Credentials>> {
        self.0.credentials.clone()
    }
}

/// Properties or JAAS options that have not been used yet.
#[derive(Default)]
struct Properties(BTreeMap<String, Secret>);

impl Properties {
    fn parse(file: &[u8]) -> Result<Self, ConfigError> {
        let mut all = properties::read(file).map_err(invalid)?;
        let has = |key: &str| all.iter().any(|it| it.key == key);
        if LIBRDKAFKA_KEYS.into_iter().any(has) && !has("sasl.jaas.config") {
            let literal = properties::decode(file)
                .map_err(invalid)?
                .replace('\\', "\\\\");
            all = properties::read(literal.as_bytes()).map_err(invalid)?;
        }
        let entries = all.into_iter().map(|it| match it.value {
            Some(value) => Ok((it.key, Secret::new(value.trim()))),
            None => Err(invalid(format!(
                "line {}: malformed \\u escape; write a backslash as \\\\",
                it.line
            ))),
        });
        entries.collect::<Result<_, _>>().map(Self)
    }

    /// The first of these synonyms that has a value.
    fn take(&mut self, keys: &[&str]) -> Option<Secret> {
        keys.iter()
            .filter_map(|key| self.0.remove(*key))
            .find(|it| !it.expose().is_empty())
    }

    fn take_name(&mut self, keys: &[&str]) -> Option<String> {
        self.take(keys).map(|it| it.expose().to_ascii_uppercase())
    }

    fn take_ssl(&mut self) -> Result<SslConfig, ConfigError> {
        let mut ssl = SslConfig::default();
        for (key, value) in std::mem::take(&mut self.0) {
            if !ssl.set_client(&key, value.expose()).map_err(invalid)? {
                self.0.insert(key, value);
            }
        }
        Ok(ssl)
    }

    fn take_credentials(&mut self) -> Result<Credentials, ConfigError> {
        const SUPPORTED: &str =
            "sasl.mechanism must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER";
        let jaas = match self.take(&["sasl.jaas.config"]) {
            Some(text) => Self(JaasConfig::parse(text.expose()).map_err(invalid)?.options),
            None => Self::default(),
        };
        Ok(
            match self
                .take_name(&["sasl.mechanism", "sasl.mechanisms"])
                .as_deref()
            {
                Some("PLAIN") => Credentials::Plain(self.take_login(jaas)?),
                Some("SCRAM-SHA-256") => Credentials::Scram(&SHA_256, self.take_login(jaas)?),
                Some("SCRAM-SHA-512") => Credentials::Scram(&SHA_512, self.take_login(jaas)?),
                Some("OAUTHBEARER") => Credentials::OAuth(self.take_oauth(jaas)?),
                None | Some("GSSAPI") => {
                    return Err(invalid(format!(
                        "{SUPPORTED}; Kafka's default, GSSAPI (Kerberos), is not supported"
                    )));
                }
                Some(_) => return Err(invalid(SUPPORTED)),
            },
        )
    }

    fn take_login(&mut self, mut jaas: Self) -> Result<Login, ConfigError> {
        let mut take = |option: &str| {
            let key = format!("sasl.{option}");
            jaas.take(&[option])
                .or_else(|| self.take(&[&key]))
                .ok_or_else(|| missing(&key, option))
        };
        Ok(Login {
            username: take("username")?,
            password: take("password")?,
        })
    }

    fn take_oauth(&mut self, mut jaas: Self) -> Result<OAuth, ConfigError> {
        const URL: &str = "sasl.oauthbearer.token.endpoint.url";
        // These select the client credentials grant, the only one here.
        self.0.retain(|key, value| match key.as_str() {
            "sasl.oauthbearer.method" => !value.expose().eq_ignore_ascii_case("oidc"),
            "sasl.login.callback.handler.class" => !value.expose().starts_with("org.apache.kafka."),
            _ => true,
        });
        let listed = self
            .take(&["sasl.oauthbearer.extensions"])
            .unwrap_or_default();
        let listed = listed
            .expose()
            .split(',')
            .filter_map(|it| it.trim().split_once('='));
        let options = jaas
            .0
            .iter()
            .filter_map(|(key, value)| Some((key.strip_prefix("extension_")?, value.expose())));
        let extensions = listed
            .chain(options)
            .map(|(key, value)| Secret::new(format!("{key}={value}")))
            .collect();

        let url = self.take(&[URL]).unwrap_or_default();
        match url.expose().split_once(':') {
            Some(("http" | "https", _)) => {}
            Some(("file", path)) => {
                let path = path.strip_prefix("//").unwrap_or(path);
                return Ok(OAuth::new(TokenSource::File(path.into()), extensions));
            }
            _ => {
                return Err(invalid(format!(
                    "OAUTHBEARER needs {URL} with an https:, http: or file: URL"
                )));
            }
        }
        let mut take = |suffix: &str, option: &str| {
            let key = format!("sasl.oauthbearer.{suffix}");
            let value = self.take(&[
                &format!("sasl.oauthbearer.client.credentials.{suffix}"),
                &key,
            ]);
            value
                .or_else(|| jaas.take(&[option]))
                .ok_or_else(|| missing(&key, option))
        };
        let (client_id, client_secret) = (
            take("client.id", "clientId")?,
            take("client.secret", "clientSecret")?,
        );
        let scope = take("scope", "scope").ok();
        for form in ["location", "pem"] {
            jaas.0.extend(
                self.take(&[&format!("https.ca.{form}")])
                    .map(|it| (format!("ssl.ca.{form}"), it)),
            );
        }
        let tls = match url.expose().starts_with("https") {
            true => Some(jaas.take_ssl()?.client_config().map_err(invalid)?),
            false => None,
        };
        let endpoint = TokenEndpoint {
            url,
            client_id,
            client_secret,
            scope,
            tls: AssertUnwindSafe(tls),
        };
        Ok(OAuth::new(TokenSource::Endpoint(endpoint), extensions))
    }
}

fn missing(key: &str, option: &str) -> ConfigError {
    invalid(format!("set {key}, or {option} in sasl.jaas.config"))
}
