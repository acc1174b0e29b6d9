//! Turns a private key and its certificate chain into what rustls signs with.

use std::sync::Arc;

use p521::ecdsa::signature::Signer as _;
use pkcs8::{DecodePrivateKey, EncodePrivateKey, EncodePublicKey};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, SubjectPublicKeyInfoDer};
use rustls::sign::{CertifiedKey, Signer, SigningKey};
use rustls::{SignatureAlgorithm, SignatureScheme};

use crate::provider::provider;

/// `chain` is not empty. rustls's own comparison of key and certificate would reject X.509 version 1.
pub(crate) fn certified_key(
    key: &PrivateKeyDer<'static>,
    chain: Vec<CertificateDer<'static>>,
) -> Result<CertifiedKey, &'static str> {
    let key = signing_key(key).ok_or(
        "the key is not RSA (2,048 to 4,096 bits), ECDSA (P-256, P-384 or P-521) or Ed25519",
    )?;
    let (_, certificate) = x509_parser::parse_x509_certificate(&chain[0])
        .map_err(|_| "the first certificate is malformed")?;
    if key.public_key().as_deref() != Some(certificate.public_key().raw) {
        return Err("the key does not match the first certificate");
    }
    Ok(CertifiedKey::new(chain, key))
}

fn signing_key(key: &PrivateKeyDer<'static>) -> Option<Arc<dyn SigningKey>> {
    macro_rules! on_curve {
        ($curve:ident) => {
            $curve::SecretKey::from_pkcs8_der(key.secret_der())
                .ok()
                .or_else(|| $curve::SecretKey::from_sec1_der(key.secret_der()).ok())
        };
    }
    let with_ring = |key| provider().key_provider.load_private_key(key).ok();
    // Java omits the optional public half of an EC key, which ring requires. Encoding the key again adds it.
    let completed = || {
        let p256 = on_curve!(p256).map(|it| it.to_pkcs8_der());
        let der = p256
            .or_else(|| on_curve!(p384).map(|it| it.to_pkcs8_der()))?
            .ok()?;
        with_ring(PrivateKeyDer::Pkcs8(der.as_bytes().to_vec().into()))
    };
    with_ring(key.clone_key())
        .or_else(completed)
        .or_else(|| Some(Arc::new(P521Key(on_curve!(p521)?))))
}

#[derive(Clone, Debug)]
struct P521Key(p521::SecretKey);

impl SigningKey for P521Key {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        offered
            .contains(&self.scheme())
            .then(|| Box::new(self.clone()) as _)
    }

    fn public_key(&self) -> Option<SubjectPublicKeyInfoDer<'_>> {
        let der = self.0.public_key().to_public_key_der().ok()?;
        Some(der.into_vec().into())
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::ECDSA
    }
}

impl Signer for P521Key {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rustls::Error> {
        let signature: p521::ecdsa::Signature = p521::ecdsa::SigningKey::from(&self.0)
            .try_sign(message)
            .map_err(|error| rustls::Error::General(error.to_string()))?;
        Ok(signature.to_der().as_bytes().to_vec())
    }

    fn scheme(&self) -> SignatureScheme {
        SignatureScheme::ECDSA_NISTP521_SHA512
    }
}
