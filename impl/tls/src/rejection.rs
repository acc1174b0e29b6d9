//! Why a certificate is rejected, in words that tell an operator what to change.

use std::sync::Arc;

use rustls::{CertificateError, OtherError};

/// The side of a connection that a certificate authenticates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Client,
    Server,
}

impl Role {
    /// OpenSSL's name of the extended key usage.
    fn usage(self) -> &'static str {
        match self {
            Self::Client => "clientAuth",
            Self::Server => "serverAuth",
        }
    }
}

const UNKNOWN_ISSUER: &str = "neither it nor its CA is in the trust store. Add the CA's certificate, and put any intermediate \
    certificates after the first one in the key store. A CA needs basicConstraints=CA:TRUE (keytool: -ext bc:c), and keyCertSign if it \
    has a keyUsage";

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Rejection {
    #[error("it is malformed")]
    Malformed,
    #[error(
        "the extension {0} of a certificate in its chain is malformed, or uses an unsupported form"
    )]
    MalformedExtension(String),
    #[error("it is valid only from {0} to {1}. Renew it, or correct the clock")]
    Expired(String, String),
    #[error("an intermediate certificate has expired or is not valid yet")]
    IntermediateExpired,
    #[error("{UNKNOWN_ISSUER}")]
    UnknownIssuer,
    #[error(
        "its signature or authority key identifier does not match the CA of that name, which may have been created again"
    )]
    Signature,
    #[error(
        "its signature algorithm or its CA's key is not supported. Sign it with SHA-256, SHA-384 or SHA-512 (openssl: -sha256), by a CA \
         whose key is RSA of at least 2,048 bits (not RSA-PSS), ECDSA (P-256, P-384 or P-521) or Ed25519"
    )]
    Algorithm,
    #[error(
        "its extended key usage lacks {usage}. Issue it with `extendedKeyUsage=serverAuth,clientAuth` (keytool: \
         -ext eku=serverAuth,clientAuth)",
        usage = .0.usage()
    )]
    ExtendedKeyUsage(Role),
    #[error(
        "its key usage lacks digitalSignature. Issue it with `keyUsage=digitalSignature`, or without a keyUsage"
    )]
    KeyUsage,
    #[error("its Netscape certificate type excludes this use. Issue it without nsCertType")]
    NetscapeType,
    #[error(
        "its chain has the unsupported critical extension {0}. Issue it without that extension, or do not mark it as critical"
    )]
    CriticalExtension(String),
    #[error("its chain is too long, or exceeds a CA's pathlen")]
    PathLength,
    #[error(
        "a name in its chain is outside a CA's name constraints. A common name counts as a host name or an address unless the \
         subjectAltName has one"
    )]
    NameConstraints,
    #[error("a CA requires an explicit policy, but no policy is valid for the whole chain")]
    NoPolicy,
    #[error(
        "its chain has a critical policy extension with qualifiers. Do not mark it as critical"
    )]
    PolicyQualifiers,
    #[error(
        "it does not name the host {0}. Issue it with that subjectAltName (`openssl x509 -req` needs -copy_extensions copy)"
    )]
    HostName(String),
}

impl Rejection {
    /// Whether another trust store could accept the same chain.
    pub(crate) fn depends_on_trust_store(&self) -> bool {
        matches!(self, Self::UnknownIssuer | Self::Signature)
    }
}

impl From<Rejection> for rustls::Error {
    /// The common causes keep rustls's variants, which choose the alert that the other side receives.
    fn from(rejection: Rejection) -> Self {
        Self::InvalidCertificate(match rejection {
            Rejection::UnknownIssuer => CertificateError::UnknownIssuer,
            Rejection::Expired(..) => CertificateError::Expired,
            other => CertificateError::Other(OtherError(Arc::new(other))),
        })
    }
}

/// The cause of a failed handshake, for a log or an error message.
#[must_use]
pub fn describe(error: &rustls::Error) -> String {
    let cause = match error {
        rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer) => {
            UNKNOWN_ISSUER.to_owned()
        }
        rustls::Error::InvalidCertificate(CertificateError::Expired) => {
            "it has expired or is not valid yet".to_owned()
        }
        rustls::Error::InvalidCertificate(CertificateError::Other(cause)) => cause.to_string(),
        rustls::Error::NoCertificatesPresented => {
            return "the client sent no certificate: it has none, or none from a CA in the trust store".to_owned();
        }
        other => return other.to_string(),
    };
    format!("the certificate is rejected: {cause}")
}
