//! TLS and SASL. Each setting can be overridden for one listener with the prefix `listener.name.NAME.`.

use fencepost_tls::ClientAuth;

use crate::settings::key::{Definition, setting};
use crate::settings::value::{
    BOOLEAN, Domain, INT_FROM_0, INT_FROM_1, LONG_FROM_0, LONG_FROM_1, Type,
};

/// Validated when a listener uses it.
const fn any(kind: Type, expected: &'static str) -> Domain {
    Domain {
        kind,
        expected,
        contains: |_| true,
    }
}

const LIST: Domain = any(Type::List, "a comma-separated list");
const PASSWORD: Domain = any(Type::Password, "a password");
const PATH: Domain = any(Type::String, "a path");
const PEM: Domain = any(Type::Password, "PEM text");
const STORE_TYPE: Domain = any(Type::String, "JKS, PKCS12 or PEM");
const TEXT: Domain = any(Type::String, "text");
const CLIENT_AUTH: Domain = Domain {
    kind: Type::String,
    expected: "none, requested or required",
    contains: |it| it.parse::<ClientAuth>().is_ok(),
};
const URL: Domain = Domain {
    kind: Type::String,
    expected: "an https:, http: or file: URL without a user name or password",
    contains: |it| match it.split_once("://") {
        Some(("https" | "http", rest)) => !rest.contains('@'),
        _ => it.is_empty() || it.starts_with("file:"),
    },
};

macro_rules! key {
    ($name:literal, $domain:expr, $default:literal, $description:literal) => {
        setting!(
            $name,
            $domain,
            $description,
            |it, value| it.security.set($name, Some(&value), "settings"),
            |it| it
                .security
                .printed($name, $domain.kind)
                .unwrap_or($default)
                .to_owned()
        )
    };
}

pub(super) const ALL: &[Definition] = &[
    key!(
        "connection.authentication.timeout.ms",
        INT_FROM_1,
        "30000",
        "a connection is closed unless it completes the TLS handshake and SASL authentication within this time"
    ),
    key!(
        "connection.failed.authentication.delay.ms",
        INT_FROM_0,
        "100",
        "delay before a failed SASL authentication is reported"
    ),
    key!(
        "connections.max.reauth.ms",
        LONG_FROM_0,
        "0",
        "SASL clients must re-authenticate within this time (KIP-368); with 0, only before their token expires"
    ),
    key!(
        "sasl.enabled.mechanisms",
        any(
            Type::List,
            "a list of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER"
        ),
        "GSSAPI",
        "the mechanisms of SASL listeners; required, because Kafka's default, Kerberos, is not supported"
    ),
    key!(
        "sasl.jaas.config",
        any(Type::Password, "a JAAS login module with options"),
        "",
        "with the prefix listener.name.NAME.MECHANISM.: the users of PLAIN, or the JWKS trust store of OAUTHBEARER"
    ),
    key!(
        "sasl.oauthbearer.allow.unverified.audience",
        BOOLEAN,
        "false",
        "makes sasl.oauthbearer.expected.audience optional; without it, tokens for other services are accepted"
    ),
    key!(
        "sasl.oauthbearer.allow.unverified.issuer",
        BOOLEAN,
        "false",
        "makes sasl.oauthbearer.expected.issuer optional; without it, every issuer that uses the signing keys is accepted"
    ),
    key!(
        "sasl.oauthbearer.clock.skew.seconds",
        INT_FROM_0,
        "30",
        "tolerance for the exp and nbf claims"
    ),
    key!(
        "sasl.oauthbearer.expected.audience",
        LIST,
        "",
        "a token's aud claim must contain one of these; required for OAUTHBEARER"
    ),
    key!(
        "sasl.oauthbearer.expected.issuer",
        TEXT,
        "",
        "a token's iss claim must equal this; required for OAUTHBEARER"
    ),
    key!(
        "sasl.oauthbearer.jwks.endpoint.refresh.ms",
        LONG_FROM_1,
        "3600000",
        "interval at which the signing keys are reloaded"
    ),
    key!(
        "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
        LONG_FROM_1,
        "10000",
        "interval between reloads that a failure or an unknown key ID causes"
    ),
    key!(
        "sasl.oauthbearer.jwks.endpoint.url",
        URL,
        "",
        "the identity provider's signing keys; required for OAUTHBEARER"
    ),
    key!(
        "sasl.oauthbearer.sub.claim.name",
        TEXT,
        "sub",
        "the claim that names the principal"
    ),
    key!(
        "sasl.scram.initial.credentials",
        any(
            Type::Password,
            "a comma-separated list of MECHANISM=[name=NAME,password=PASSWORD]"
        ),
        "",
        "SCRAM credentials that are created at startup if the broker has none"
    ),
    key!(
        "sasl.server.max.receive.size",
        INT_FROM_1,
        "524288",
        "maximum size of a request before SASL authentication completes"
    ),
    key!(
        "ssl.cipher.suites",
        LIST,
        "",
        "the allowed cipher suites; all supported ones if empty"
    ),
    key!(
        "ssl.client.auth",
        CLIENT_AUTH,
        "none",
        "whether clients must present a certificate; a SASL_SSL listener needs the prefixed form (KIP-684)"
    ),
    key!(
        "ssl.enabled.protocols",
        LIST,
        "TLSv1.2,TLSv1.3",
        "the allowed TLS versions"
    ),
    key!(
        "ssl.endpoint.identification.algorithm",
        any(Type::String, "https or empty"),
        "https",
        "whether the host names of cluster peers are verified"
    ),
    key!("ssl.key.password", PASSWORD, "", "decrypts the private key"),
    key!(
        "ssl.keystore.certificate.chain",
        PEM,
        "",
        "the certificates of ssl.keystore.key"
    ),
    key!(
        "ssl.keystore.key",
        PEM,
        "",
        "the private key, instead of ssl.keystore.location"
    ),
    key!(
        "ssl.keystore.location",
        PATH,
        "",
        "the private key and its certificates; reloaded when the file changes"
    ),
    key!(
        "ssl.keystore.password",
        PASSWORD,
        "",
        "opens a JKS or PKCS#12 key store"
    ),
    key!(
        "ssl.keystore.type",
        STORE_TYPE,
        "JKS",
        "optional, because the format is detected from the content"
    ),
    key!(
        "ssl.principal.mapping.rules",
        any(
            Type::String,
            "a comma-separated list of RULE:PATTERN/REPLACEMENT/[LU] and DEFAULT"
        ),
        "DEFAULT",
        "maps the subject of a client certificate to a principal (KIP-371)"
    ),
    key!(
        "ssl.truststore.certificates",
        PEM,
        "",
        "the trusted certificates, instead of ssl.truststore.location"
    ),
    key!(
        "ssl.truststore.location",
        PATH,
        "",
        "the authorities that issue client certificates; reloaded when the file changes"
    ),
    key!(
        "ssl.truststore.password",
        PASSWORD,
        "",
        "opens a JKS or PKCS#12 trust store"
    ),
    key!(
        "ssl.truststore.type",
        STORE_TYPE,
        "JKS",
        "optional, because the format is detected from the content"
    ),
];
