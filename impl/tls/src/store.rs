//! Reads keys and certificates from PEM, DER, PKCS#12 and JKS.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use jks::common::{PRIVATE_KEY_TAG, TRUSTED_CERT_TAG, VERSION_01, WHITENER_MESSAGE};
use p12_keystore::{KeyStore, Pkcs12Archive, Pkcs12ImportPolicy};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use crate::error::Error;
use crate::pem;
use crate::secret::Secret;

const MAX_FILE_MIB: u64 = 16;
const WRONG_PASSWORD: &str = "the store's password is wrong or missing, or the file is corrupt";
const NO_KEY: &str = "contains no private key";

pub(crate) type Certificates = Vec<CertificateDer<'static>>;

/// A store, with the property that configured it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Store {
    File { property: String, path: PathBuf },
    Inline { property: String, pem: Secret },
}

enum Content {
    Pem(String),
    Certificate(Vec<u8>),
    Pkcs12(Vec<u8>),
    Jks(Vec<u8>),
}

impl Store {
    pub(crate) fn path(&self) -> Option<&Path> {
        match self {
            Self::File { path, .. } => Some(path),
            Self::Inline { .. } => None,
        }
    }

    pub(crate) fn error(&self, cause: impl std::fmt::Display) -> Error {
        match self {
            Self::File { property, path } => Error::new(format!("{property} {path:?}"), cause),
            Self::Inline { property, .. } => Error::new(property, cause),
        }
    }

    /// At least one certificate. As in Java, a key entry contributes its own certificate and not its issuers'.
    pub(crate) fn certificates(&self, password: Option<&str>) -> Result<Certificates, Error> {
        let found = match self.path() {
            Some(path) if path.is_dir() => {
                Ok(rustls_native_certs::load_certs_from_paths(None, Some(path)).certs)
            }
            _ => self.read()?.certificates(password),
        };
        match found {
            Ok(found) if found.is_empty() => Err(self.error("contains no certificate")),
            found => found.map_err(|cause| self.error(cause)),
        }
    }

    /// The first private key, and its certificate chain if the store has it.
    pub(crate) fn key(
        &self,
        password: Option<&str>,
        key_password: Option<&str>,
    ) -> Result<(PrivateKeyDer<'static>, Certificates), Error> {
        self.read()?
            .key(password.unwrap_or(""), key_password.or(password))
            .map_err(|cause| self.error(cause))
    }

    fn read(&self) -> Result<Content, Error> {
        let path = match self {
            Self::File { path, .. } => path,
            Self::Inline { pem, .. } => return Ok(Content::Pem(pem.expose().to_owned())),
        };
        let (mut bytes, limit) = (Vec::new(), MAX_FILE_MIB << 20);
        File::open(path)
            .and_then(|file| file.take(limit + 1).read_to_end(&mut bytes))
            .map_err(|cause| self.error(cause))?;
        if bytes.len() as u64 > limit {
            return Err(self.error(format!("larger than {MAX_FILE_MIB} MiB")));
        }
        Content::detect(bytes).map_err(|cause| self.error(cause))
    }
}

impl Content {
    fn detect(bytes: Vec<u8>) -> Result<Self, &'static str> {
        match bytes[..] {
            [] => Err("the file is empty"),
            [0xfe, 0xed, 0xfe, 0xed, ..] => Ok(Self::Jks(bytes)),
            [0xce, 0xce, 0xce, 0xce, ..] => {
                Err("JCEKS is not supported; convert it with `keytool -importkeystore`")
            }
            [0x30, 0x80..=0x84, ..] if x509_parser::parse_x509_certificate(&bytes).is_ok() => {
                Ok(Self::Certificate(bytes))
            }
            [0x30, 0x80..=0x84, ..] => Ok(Self::Pkcs12(bytes)),
            _ => match crate::properties::decode(&bytes) {
                Ok(text) if text.contains(pem::BEGIN) => Ok(Self::Pem(text)),
                _ => Err("the file is not PEM, PKCS#12 or JKS"),
            },
        }
    }

    fn certificates(self, password: Option<&str>) -> Result<Certificates, String> {
        Ok(match self {
            Self::Pem(text) => pem::certificates(&text)?,
            Self::Certificate(der) => vec![der.into()],
            Self::Pkcs12(bytes) => {
                let archive = Pkcs12Archive::from_pkcs12(&bytes, password.unwrap_or(""))
                    .map_err(pkcs12_error)?;
                // OpenSSL does not set Java's trust attribute.
                let bags = archive.certs.iter().filter(|it| {
                    it.trusted || it.local_key_id.is_some() || archive.keys.is_empty()
                });
                bags.map(|it| it.cert.as_der().to_vec().into()).collect()
            }
            Self::Jks(bytes) => {
                let entries = jks_entries(&bytes, password).map_err(jks_error)?;
                entries
                    .into_iter()
                    .filter_map(|it| it.chain.into_iter().next())
                    .collect()
            }
        })
    }

    fn key(
        self,
        password: &str,
        key_password: Option<&str>,
    ) -> Result<(PrivateKeyDer<'static>, Certificates), String> {
        match self {
            Self::Pem(text) => Ok((
                pem::private_key(&text, key_password)?,
                pem::certificates(&text)?,
            )),
            Self::Certificate(_) => Err(NO_KEY.into()),
            Self::Pkcs12(bytes) => {
                let store = KeyStore::from_pkcs12(&bytes, password, Pkcs12ImportPolicy::Relaxed)
                    .map_err(pkcs12_error)?;
                let (_, entry) = store.private_key_chain().ok_or(NO_KEY)?;
                let chain = entry.certs().iter().map(|it| it.as_der().to_vec().into());
                Ok((
                    PrivateKeyDer::Pkcs8(entry.key().as_der().to_vec().into()),
                    chain.collect(),
                ))
            }
            Self::Jks(bytes) => {
                let entries = jks_entries(&bytes, Some(password)).map_err(jks_error)?;
                let (key, chain) = entries
                    .into_iter()
                    .find_map(|it| Some((it.encrypted_key?, it.chain)))
                    .ok_or(NO_KEY)?;
                let key = jks::keyprotector::decrypt(
                    &key,
                    &utf16(key_password.unwrap_or("")),
                    <[u8]>::to_vec,
                )
                .map_err(|_| "ssl.key.password is wrong or missing")?;
                Ok((PrivateKeyDer::Pkcs8(key.into()), chain))
            }
        }
    }
}

fn pkcs12_error(error: p12_keystore::error::Error) -> String {
    match error {
        p12_keystore::error::Error::MacError(_) => WRONG_PASSWORD.to_owned(),
        other => format!("invalid PKCS#12: {other}"),
    }
}

fn jks_error(error: jks::KeyStoreError) -> String {
    match error {
        jks::KeyStoreError::InvalidDigest => WRONG_PASSWORD.to_owned(),
        other => format!("invalid JKS: {other}"),
    }
}

struct JksEntry {
    encrypted_key: Option<Vec<u8>>,
    chain: Certificates,
}

/// Without a password the integrity check is skipped, as in Java.
///
/// `jks::KeyStore::load` cannot do that, garbles non-ASCII passwords, and aborts on a corrupt chain length.
fn jks_entries(mut bytes: &[u8], password: Option<&str>) -> jks::Result<Vec<JksEntry>> {
    let mut decoder = jks::decoder::Decoder::new(&mut bytes);
    decoder.update_digest(&utf16(password.unwrap_or("")));
    decoder.update_digest(WHITENER_MESSAGE);
    let (_magic, version) = (decoder.read_u32()?, decoder.read_u32()?);
    let mut entries = Vec::new();
    for _ in 0..decoder.read_u32()? {
        let (tag, _alias, _created) = (
            decoder.read_u32()?,
            decoder.read_string()?,
            decoder.read_u64()?,
        );
        let (encrypted_key, length) = match tag {
            // A key is framed like a version 1 certificate.
            PRIVATE_KEY_TAG => (
                Some(decoder.read_certificate(VERSION_01)?.content),
                decoder.read_u32()?,
            ),
            TRUSTED_CERT_TAG => (None, 1),
            _ => return Err(jks::KeyStoreError::UnknownEntryTag(tag)),
        };
        let chain = (0..length)
            .map(|_| Ok(decoder.read_certificate(version)?.content.into()))
            .collect::<jks::Result<_>>()?;
        entries.push(JksEntry {
            encrypted_key,
            chain,
        });
    }
    if password.is_some() {
        decoder.verify_digest()?;
    }
    Ok(entries)
}

fn utf16(password: &str) -> Vec<u8> {
    password.encode_utf16().flat_map(u16::to_be_bytes).collect()
}
