//! PEM without line structure: a properties file joins the lines of an inline key (KIP-651), which PEM libraries reject.

use base64::prelude::{BASE64_STANDARD, Engine};
use p12_keystore::Pkcs12Archive;
use pkcs8::EncryptedPrivateKeyInfoRef;
use pkcs8::der::{self, Encode, Length, asn1::ObjectIdentifier};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

pub(crate) const BEGIN: &str = "-----BEGIN ";

pub(crate) fn certificates(text: &str) -> Result<Vec<CertificateDer<'static>>, &'static str> {
    sections(text)
        .filter(|(label, _)| *label == "CERTIFICATE")
        .map(|(_, body)| decode(body).map(CertificateDer::from))
        .collect()
}

pub(crate) fn private_key(
    text: &str,
    password: Option<&str>,
) -> Result<PrivateKeyDer<'static>, &'static str> {
    let (label, body) = sections(text)
        .find(|(label, _)| label.ends_with("PRIVATE KEY"))
        .ok_or("contains no private key")?;
    if body.trim_start().starts_with("Proc-Type:") {
        return Err(
            "the key has OpenSSL's traditional encryption; convert it with `openssl pkcs8 -topk8`",
        );
    }
    let mut key = decode(body)?;
    if label == "ENCRYPTED PRIVATE KEY" {
        let password = password.ok_or("the key is encrypted and ssl.key.password is not set")?;
        key = decrypt(&key, password).ok_or(
            "ssl.key.password is wrong, or the key is encrypted with neither AES nor 3DES",
        )?;
    }
    PrivateKeyDer::try_from(key).map_err(|_| "the private key is not PKCS#8, PKCS#1 or SEC1")
}

/// The label of each section, and the text after its first line.
fn sections(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.split(BEGIN)
        .skip(1)
        .filter_map(|it| it.split_once("-----"))
}

fn decode(body: &str) -> Result<Vec<u8>, &'static str> {
    let (body, _) = body
        .split_once("-----END ")
        .ok_or("a PEM section has no END line")?;
    // Environment variables and librdkafka's files carry line breaks as `\n`.
    let body: String = body.replace("\\n", "").split_whitespace().collect();
    BASE64_STANDARD
        .decode(body)
        .map_err(|_| "a PEM section is not valid base64")
}

fn decrypt(key: &[u8], password: &str) -> Option<Vec<u8>> {
    if let Ok(key) = EncryptedPrivateKeyInfoRef::try_from(key) {
        return Some(key.decrypt(password).ok()?.as_bytes().to_vec());
    }
    // Keys for Java clients commonly use PBE-SHA1-3DES. Only the PKCS#12 library has it, and only for whole archives.
    let archive = Pkcs12Archive::from_pkcs12(&pkcs12_archive(key).ok()?, password).ok()?;
    Some(archive.keys.first()?.key.as_der().to_vec())
}

/// An archive that contains one encrypted key (RFC 7292, section 4).
fn pkcs12_archive(key: &[u8]) -> der::Result<Vec<u8>> {
    const DATA: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.7.1");
    const SHROUDED_KEY: ObjectIdentifier =
        ObjectIdentifier::new_unwrap("1.2.840.113549.1.12.10.1.2");
    const OCTET_STRING: u8 = 0x04;
    const SEQUENCE: u8 = 0x30;
    const EXPLICIT: u8 = 0xa0;
    const VERSION: u8 = 3;
    let tagged = |tag: u8, value: Vec<u8>| -> der::Result<Vec<u8>> {
        Ok([vec![tag], Length::try_from(value.len())?.to_der()?, value].concat())
    };
    let typed = |oid: ObjectIdentifier, value| {
        tagged(SEQUENCE, [oid.to_der()?, tagged(EXPLICIT, value)?].concat())
    };
    let content = |item| typed(DATA, tagged(OCTET_STRING, tagged(SEQUENCE, item)?)?);
    let safe = content(content(typed(SHROUDED_KEY, key.to_vec())?)?)?;
    tagged(SEQUENCE, [VERSION.to_der()?, safe].concat())
}
