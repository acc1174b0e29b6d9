//! Kafka's `ssl.*` properties.

use std::path::Path;
use std::str::FromStr;
use std::sync::Arc;

use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{CipherSuite, ClientConfig, ProtocolVersion, ServerConfig};

use crate::error::Error;
use crate::private_key;
use crate::provider::provider;
use crate::rejection::{Rejection, Role};
use crate::secret::Secret;
use crate::store::Store;
use crate::trust::{Certificate, Trusted};
use crate::verifier::{ClientVerifier, ServerVerifier};

/// The value of `ssl.client.auth`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ClientAuth {
    /// The server does not request a certificate.
    #[default]
    None,
    /// A certificate is optional, and verified if present.
    Requested,
    /// A client needs a trusted certificate.
    Required,
}

impl FromStr for ClientAuth {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        match text.trim().to_ascii_lowercase().as_str() {
            "none" => Ok(Self::None),
            "requested" => Ok(Self::Requested),
            "required" => Ok(Self::Required),
            _ => Err(Error::new(
                "ssl.client.auth",
                "expected none, requested or required",
            )),
        }
    }
}

/// The TLS settings of a listener or a client. Files are read each time that a rustls configuration is built.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SslConfig {
    keystore: Option<Store>,
    chain: Option<Store>,
    truststore: Option<Store>,
    keystore_password: Option<Secret>,
    key_password: Option<Secret>,
    truststore_password: Option<Secret>,
    /// Empty means all.
    versions: Vec<ProtocolVersion>,
    /// Empty means all.
    suites: Vec<CipherSuite>,
    skip_host_name_check: bool,
}

impl SslConfig {
    /// The properties that [`Self::set`] accepts.
    pub const KEYS: &[&str] = &[
        "ssl.cipher.suites",
        "ssl.enabled.protocols",
        "ssl.endpoint.identification.algorithm",
        "ssl.key.password",
        "ssl.keystore.certificate.chain",
        "ssl.keystore.key",
        "ssl.keystore.location",
        "ssl.keystore.password",
        "ssl.keystore.type",
        "ssl.protocol",
        "ssl.truststore.certificates",
        "ssl.truststore.location",
        "ssl.truststore.password",
        "ssl.truststore.type",
    ];

    /// Whether Kafka hides the value of one of [`Self::KEYS`].
    #[must_use]
    pub fn is_secret(key: &str) -> bool {
        let suffixes = [".password", ".key", ".chain", ".certificates"];
        Self::KEYS.contains(&key) && suffixes.iter().any(|it| key.ends_with(it))
    }

    /// Sets a property, replacing an earlier value. Returns false if it is not one of [`Self::KEYS`].
    ///
    /// # Errors
    /// The value is invalid.
    pub fn set(&mut self, key: &str, value: &str) -> Result<bool, Error> {
        let value = value.trim();
        let password = || (!value.is_empty()).then(|| Secret::new(value));
        let is_one_of = |names: &[&str]| names.iter().any(|it| it.eq_ignore_ascii_case(value));
        let require = |names: &[&str]| {
            is_one_of(names)
                .then_some(())
                .ok_or_else(|| Error::new(key, format!("expected one of {}", names.join(", "))))
        };
        match key {
            "ssl.keystore.location" | "ssl.keystore.key" => {
                set_store(&mut self.keystore, key, value)?
            }
            "ssl.keystore.certificate.chain" => set_store(&mut self.chain, key, value)?,
            "ssl.truststore.location" | "ssl.truststore.certificates" => {
                set_store(&mut self.truststore, key, value)?
            }
            "ssl.keystore.password" => self.keystore_password = password(),
            "ssl.key.password" => self.key_password = password(),
            "ssl.truststore.password" => self.truststore_password = password(),
            "ssl.keystore.type" | "ssl.truststore.type" => require(&["PEM", "PKCS12", "JKS"])?,
            // It selects Java's SSLContext; ssl.enabled.protocols restricts the versions.
            "ssl.protocol" => require(&["TLS", "TLSv1.2", "TLSv1.3"])?,
            "ssl.enabled.protocols" => {
                let supported = [
                    ("TLSv1.2".to_owned(), ProtocolVersion::TLSv1_2),
                    ("TLSv1.3".to_owned(), ProtocolVersion::TLSv1_3),
                ];
                self.versions = select(key, value, &supported)?;
            }
            "ssl.cipher.suites" => {
                let named = |it: CipherSuite| (format!("{it:?}").replace("TLS13_", "TLS_"), it);
                let supported: Vec<_> = provider()
                    .cipher_suites
                    .iter()
                    .map(|it| named(it.suite()))
                    .collect();
                self.suites = select(key, value, &supported)?;
            }
            "ssl.endpoint.identification.algorithm" => {
                if !value.is_empty() {
                    require(&["https", "none"])?;
                }
                self.skip_host_name_check = !is_one_of(&["https"]);
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// As [`Self::set`], and also accepts librdkafka's names.
    ///
    /// # Errors
    /// The value is invalid.
    pub fn set_client(&mut self, key: &str, value: &str) -> Result<bool, Error> {
        match (key, value.trim()) {
            ("ssl.ca.location", "probe") => self.truststore = None,
            ("ssl.ca.location" | "ssl.ca.pem", value) => {
                set_store(&mut self.truststore, key, value)?
            }
            ("ssl.key.location" | "ssl.key.pem", value) => {
                set_store(&mut self.keystore, key, value)?
            }
            ("ssl.certificate.location" | "ssl.certificate.pem", value) => {
                set_store(&mut self.chain, key, value)?
            }
            _ => return self.set(key, value),
        }
        Ok(true)
    }

    /// The files to watch for changes.
    #[must_use]
    pub fn files(&self) -> Vec<&Path> {
        [&self.keystore, &self.chain, &self.truststore]
            .into_iter()
            .flatten()
            .filter_map(Store::path)
            .collect()
    }

    /// The configuration of a listener.
    ///
    /// # Errors
    /// A store is missing or unusable. Client authentication needs a trust store: with the system's, anyone could buy a
    /// trusted certificate.
    pub fn server_config(&self, client_auth: ClientAuth) -> Result<Arc<ServerConfig>, Error> {
        let key = self.server_key()?;
        let verifier = if client_auth == ClientAuth::None {
            WebPkiClientVerifier::no_client_auth()
        } else {
            self.truststore.as_ref().ok_or_else(|| {
                Error::new(
                    "ssl.truststore.location",
                    "client authentication needs it, or ssl.truststore.certificates",
                )
            })?;
            Arc::new(ClientVerifier::new(
                self.trusted()?,
                client_auth == ClientAuth::Required,
            ))
        };
        let builder = ServerConfig::builder_with_provider(self.restricted_provider())
            .with_safe_default_protocol_versions()
            .map_err(no_suite)?;
        Ok(Arc::new(
            builder
                .with_client_cert_verifier(verifier)
                .with_cert_resolver(Arc::new(SingleCertAndKey::from(key))),
        ))
    }

    /// The configuration of a client, which presents a certificate if it has a key store.
    ///
    /// # Errors
    /// A store is unusable.
    pub fn client_config(&self) -> Result<Arc<ClientConfig>, Error> {
        let verifier = ServerVerifier {
            trusted: self.trusted()?,
            check_host_name: !self.skip_host_name_check,
        };
        let builder = ClientConfig::builder_with_provider(self.restricted_provider())
            .with_safe_default_protocol_versions()
            .map_err(no_suite)?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier));
        Ok(Arc::new(match self.certified_key()? {
            Some(key) => builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(key))),
            None => builder.with_no_client_auth(),
        }))
    }

    /// The certificates of the trust store, or the system's if none is configured.
    ///
    /// # Errors
    /// The store is unusable or empty.
    pub fn trusted_certificates(&self) -> Result<Vec<CertificateDer<'static>>, Error> {
        if let Some(store) = &self.truststore {
            return store.certificates(expose(&self.truststore_password));
        }
        let system = rustls_native_certs::load_native_certs().certs;
        if system.is_empty() {
            return Err(Error::new(
                "ssl.truststore.location",
                "not set, and the system has no CA certificates",
            ));
        }
        Ok(system)
    }

    /// Checks this node's certificate as its peers at `host` will, assuming that they have the same settings. Returns a warning
    /// if only the issuer is unknown, because their trust stores may differ.
    ///
    /// # Errors
    /// No peer would accept the certificate.
    #[doc(hidden)]
    pub fn check_as_peer(&self, host: &str) -> Result<Option<String>, Error> {
        let (key, trusted) = (self.server_key()?, self.trusted()?);
        let (certificate, intermediates) = (&key.cert[0], &key.cert[1..]);
        let message = |cause| Error::new("peers will reject this node's certificate", cause);
        let mut name = None;
        if !self.skip_host_name_check {
            let host = ServerName::try_from(host)
                .map_err(|_| message(Rejection::HostName(host.to_owned())))?;
            Certificate::read(certificate)
                .and_then(|own| own.check_host(&host))
                .map_err(message)?;
            name = Some(host);
        }
        let verify = |role| {
            let host = name.as_ref().filter(|_| role == Role::Server);
            trusted.verify(certificate, intermediates, role, host, UnixTime::now())
        };
        match [Role::Server, Role::Client].map(verify) {
            [Ok(()), Ok(())] => Ok(None),
            [Err(cause), Err(other)] if cause == other && cause.depends_on_trust_store() => {
                Ok(Some(format!(
                    "peers with this node's trust store will reject its certificate: {cause}"
                )))
            }
            [Err(cause), Ok(())] | [Ok(()), Err(cause)] => Err(message(cause)),
            [Err(cause), Err(other)] => Err(message(if cause.depends_on_trust_store() {
                other
            } else {
                cause
            })),
        }
    }

    fn trusted(&self) -> Result<Trusted, Error> {
        Trusted::new(&self.trusted_certificates()?).ok_or_else(|| match &self.truststore {
            Some(store) => store.error("contains no valid certificate"),
            None => Error::new(
                "ssl.truststore.location",
                "not set, and the system has no valid CA certificate",
            ),
        })
    }

    fn server_key(&self) -> Result<CertifiedKey, Error> {
        self.certified_key()?.ok_or_else(|| {
            Error::new(
                "ssl.keystore.location",
                "a TLS listener needs it, or ssl.keystore.key",
            )
        })
    }

    fn certified_key(&self) -> Result<Option<CertifiedKey>, Error> {
        let store = match (&self.keystore, &self.chain) {
            (Some(store), _) => store,
            (None, Some(chain)) => return Err(chain.error("no private key is configured")),
            (None, None) => return Ok(None),
        };
        let (key, mut chain) =
            store.key(expose(&self.keystore_password), expose(&self.key_password))?;
        if chain.is_empty() {
            chain = self
                .chain
                .as_ref()
                .ok_or_else(|| store.error("the key has no certificate"))?
                .certificates(None)?;
        }
        private_key::certified_key(&key, chain)
            .map(Some)
            .map_err(|cause| store.error(cause))
    }

    /// rustls negotiates only versions for which it has a cipher suite.
    fn restricted_provider(&self) -> Arc<CryptoProvider> {
        let mut provider = Arc::unwrap_or_clone(provider());
        provider.cipher_suites.retain(|it| {
            (self.suites.is_empty() || self.suites.contains(&it.suite()))
                && (self.versions.is_empty() || self.versions.contains(&it.version().version))
        });
        Arc::new(provider)
    }
}

fn no_suite(_: rustls::Error) -> Error {
    Error::new(
        "ssl.cipher.suites",
        "none belongs to a version in ssl.enabled.protocols",
    )
}

fn expose(secret: &Option<Secret>) -> Option<&str> {
    secret.as_ref().map(Secret::expose)
}

fn set_store(store: &mut Option<Store>, key: &str, value: &str) -> Result<(), Error> {
    let (property, is_path) = (key.to_owned(), key.ends_with(".location"));
    if value.is_empty() {
        // An empty inline property must not clear a file, or the reverse.
        store.take_if(|it| it.path().is_some() == is_path);
    } else if !is_path {
        *store = Some(Store::Inline {
            property,
            pem: Secret::new(value),
        });
    } else if value.contains(crate::pem::BEGIN) {
        // Later errors would print the key as a path.
        return Err(Error::new(key, "expected a path, not PEM text"));
    } else {
        *store = Some(Store::File {
            property,
            path: value.into(),
        });
    }
    Ok(())
}

/// The supported entries of a list. Skipping the others, such as TLSv1.1, only narrows what is allowed.
fn select<T: Copy>(key: &str, list: &str, supported: &[(String, T)]) -> Result<Vec<T>, Error> {
    let listed = supported
        .iter()
        .filter(|(name, _)| list.split(',').any(|it| it.trim() == name));
    let selected: Vec<T> = listed.map(|it| it.1).collect();
    if selected.is_empty() && !list.is_empty() {
        let names: Vec<_> = supported.iter().map(|it| it.0.as_str()).collect();
        return Err(Error::new(
            key,
            format!("expected at least one of {}", names.join(", ")),
        ));
    }
    Ok(selected)
}
