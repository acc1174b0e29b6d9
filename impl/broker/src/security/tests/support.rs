//! Frames, tokens and settings for tests.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use bytes::{Bytes, BytesMut};
use fencepost_storage::Random;
use kafka_protocol::messages::{
    RequestHeader, ResponseHeader, SaslAuthenticateRequest, SaslHandshakeRequest,
};
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, Request};
use ring::signature::{Ed25519KeyPair, KeyPair};
use serde_json::{Value, json};

use crate::Settings;

pub(crate) const STORES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../tls/tests/stores");

/// A SASL_PLAINTEXT listener named A, with two users.
pub(crate) const PLAIN: &str = r#"
    listeners=A://127.0.0.1:0
    listener.security.protocol.map=A:SASL_PLAINTEXT
    sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
    listener.name.a.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
        username="broker" password="own" user_alice="hunter2" user_bob="sésame" user_blank="";
"#;
pub(crate) const ALICE: &str = "\0alice\0hunter2";
pub(crate) const BOB: &str = "\0bob\0sésame";

pub(crate) fn settings(file: &str) -> Settings {
    let mut settings = Settings::default();
    assert_eq!(settings.take_properties(file.as_bytes(), "test"), []);
    settings
}

/// A request without its length prefix.
pub(crate) fn frame<R: Request>(version: i16, request: &R) -> Bytes {
    let mut out = BytesMut::new();
    let header = RequestHeader::default()
        .with_request_api_key(R::KEY)
        .with_request_api_version(version)
        .with_correlation_id(R::KEY.into());
    header.encode(&mut out, R::header_version(version)).unwrap();
    request.encode(&mut out, version).unwrap();
    out.freeze()
}

/// Decodes a response without its length prefix.
pub(crate) fn response<R: Request>(version: i16, mut frame: Bytes) -> R::Response {
    let header = ResponseHeader::decode(&mut frame, R::Response::header_version(version)).unwrap();
    assert_eq!(
        header.correlation_id,
        i32::from(R::KEY),
        "the response to another request"
    );
    R::Response::decode(&mut frame, version).unwrap()
}

pub(crate) fn handshake(mechanism: &'static str) -> SaslHandshakeRequest {
    SaslHandshakeRequest::default().with_mechanism(mechanism.into())
}

pub(crate) fn authenticate(message: &str) -> SaslAuthenticateRequest {
    SaslAuthenticateRequest::default().with_auth_bytes(message.to_owned().into())
}

/// Seeded variants of an input, each with one byte changed, added or removed, or with the end cut off.
pub(crate) fn mutations(input: &[u8], count: u64) -> impl Iterator<Item = Vec<u8>> {
    (0..count).map(move |seed| {
        let (mut random, mut bytes) = (Random::new(seed), input.to_vec());
        let mut index = || random.below(input.len() as u64) as usize;
        match (seed % 4, index()) {
            (0, at) => bytes[at] ^= 1 << (index() % 8),
            (1, at) => bytes.insert(at, input[index()]),
            (2, at) => _ = bytes.remove(at),
            (_, at) => bytes.truncate(at),
        }
        bytes
    })
}

pub(crate) fn base64url(bytes: impl AsRef<[u8]>) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(bytes)
}

/// Claims for alice that expire at this Unix time, in seconds.
pub(crate) fn claims(expires: u64) -> Value {
    json!({"iss": "idp", "aud": "kafka", "sub": "alice", "exp": expires})
}

/// A signing key of an identity provider. The number is its seed and its ID.
pub(crate) struct SigningKey(pub(crate) u8);

impl SigningKey {
    fn pair(&self) -> Ed25519KeyPair {
        Ed25519KeyPair::from_seed_unchecked(&[self.0; 32]).unwrap()
    }

    pub(crate) fn jwks(&self) -> Value {
        json!({"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": self.0.to_string(), "x": base64url(self.pair().public_key())}]})
    }

    pub(crate) fn sign(&self, claims: &Value) -> String {
        self.sign_with(&json!({"alg": "EdDSA", "kid": self.0.to_string()}), claims)
    }

    pub(crate) fn sign_with(&self, header: &Value, claims: &Value) -> String {
        let signed = [header, claims]
            .map(|it| base64url(it.to_string()))
            .join(".");
        format!(
            "{signed}.{}",
            base64url(self.pair().sign(signed.as_bytes()))
        )
    }
}
