//! A JSON Web Key Set (RFC 7517), and signature verification with its public keys (RFC 7518, RFC 8037).

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use ring::signature::{self, RsaPublicKeyComponents, UnparsedPublicKey, VerificationAlgorithm};
use serde_json::Value;

use super::mechanism::Rejection;

pub(super) const UNKNOWN_KEY: Rejection =
    "the JWKS has no key for the token's key ID and algorithm";

pub(super) struct KeySet(Vec<Key>);

struct Key {
    id: Option<String>,
    /// Restricts the key to one algorithm.
    algorithm: Option<String>,
    material: Material,
}

enum Material {
    Rsa(RsaPublicKeyComponents<Vec<u8>>),
    /// With the names of the only algorithm for its curve.
    Curve(&'static [&'static str], UnparsedPublicKey<Vec<u8>>),
}

pub(super) fn decode(text: &str) -> Option<Vec<u8>> {
    BASE64_URL_SAFE_NO_PAD
        .decode(text.trim_end_matches('='))
        .ok()
}

impl KeySet {
    /// Skips encryption keys and unsupported key types. CVE-2025-27817: the error quotes nothing, whatever file was read.
    pub(super) fn parse(bytes: &[u8]) -> Result<Self, &'static str> {
        let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
        let json: Value =
            serde_json::from_slice(bytes).map_err(|_| "the content is not JSON in UTF-8")?;
        let keys = json["keys"]
            .as_array()
            .ok_or("the content has no `keys` array")?;
        Ok(Self(keys.iter().filter_map(Key::parse).collect()))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn verify(
        &self,
        id: Option<&str>,
        algorithm: &str,
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), Rejection> {
        let mut rejection = UNKNOWN_KEY;
        for key in self
            .0
            .iter()
            .filter(|it| id.is_none() || it.id.as_deref() == id)
        {
            match key.verify(algorithm, message, signature) {
                Some(true) => return Ok(()),
                Some(false) => rejection = "the token's signature is invalid",
                None => {}
            }
        }
        Err(rejection)
    }
}

impl Key {
    fn parse(json: &Value) -> Option<Self> {
        let text = |name: &str| json[name].as_str();
        let operations = json["key_ops"].as_array();
        if text("use").is_some_and(|it| it != "sig")
            || operations.is_some_and(|all| all.iter().all(|it| it != "verify"))
        {
            return None;
        }
        // Providers differ in leading zeros: Java's BigInteger adds a sign byte, and drops padding.
        let integer = |name| {
            Some(
                decode(text(name)?)?
                    .into_iter()
                    .skip_while(|it| *it == 0)
                    .collect::<Vec<_>>(),
            )
        };
        let point = |size: usize| {
            let mut uncompressed = vec![4];
            for coordinate in [integer("x")?, integer("y")?] {
                uncompressed.extend(vec![0; size.checked_sub(coordinate.len())?]);
                uncompressed.extend(coordinate);
            }
            Some(uncompressed)
        };
        let curve = |names, algorithm: &'static dyn VerificationAlgorithm, key| {
            Material::Curve(names, UnparsedPublicKey::new(algorithm, key))
        };
        let material = match (text("kty")?, text("crv")) {
            ("RSA", _) => Material::Rsa(RsaPublicKeyComponents {
                n: integer("n").filter(|it| it.len() >= 2048 / 8)?,
                e: integer("e")?,
            }),
            ("EC", Some("P-256")) => {
                curve(&["ES256"], &signature::ECDSA_P256_SHA256_FIXED, point(32)?)
            }
            ("EC", Some("P-384")) => {
                curve(&["ES384"], &signature::ECDSA_P384_SHA384_FIXED, point(48)?)
            }
            ("OKP", Some("Ed25519")) => curve(
                &["EdDSA", "Ed25519"],
                &signature::ED25519,
                decode(text("x")?)?,
            ),
            _ => return None,
        };
        Some(Self {
            id: text("kid").map(str::to_owned),
            algorithm: text("alg").map(str::to_owned),
            material,
        })
    }

    /// `None` if the algorithm is not one for this key. No key accepts `none` or an HMAC.
    fn verify(&self, algorithm: &str, message: &[u8], signature: &[u8]) -> Option<bool> {
        if self.algorithm.as_ref().is_some_and(|it| it != algorithm) {
            return None;
        }
        match &self.material {
            Material::Curve(names, key) => names
                .contains(&algorithm)
                .then(|| key.verify(message, signature).is_ok()),
            Material::Rsa(key) => {
                let parameters = match algorithm {
                    "RS256" => &signature::RSA_PKCS1_2048_8192_SHA256,
                    "RS384" => &signature::RSA_PKCS1_2048_8192_SHA384,
                    "RS512" => &signature::RSA_PKCS1_2048_8192_SHA512,
                    "PS256" => &signature::RSA_PSS_2048_8192_SHA256,
                    "PS384" => &signature::RSA_PSS_2048_8192_SHA384,
                    "PS512" => &signature::RSA_PSS_2048_8192_SHA512,
                    _ => return None,
                };
                Some(key.verify(parameters, message, signature).is_ok())
            }
        }
    }
}
