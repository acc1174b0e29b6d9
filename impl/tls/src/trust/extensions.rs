//! The extensions that Java's validation reads (RFC 5280, section 4.2).

use x509_parser::extensions::X509Extension;

use super::constraints::NameConstraints;
use super::der::{self, BOOLEAN, INTEGER, OCTET_STRING, OID, SEQUENCE};
use super::name::Name;
use super::policies::Policies;
use crate::rejection::Rejection;

const SUBJECT_ALT_NAME: &str = "2.5.29.17";

/// Java rejects any other extension that is marked as critical, even one that it can read.
const MAY_BE_CRITICAL: [&str; 9] = [
    "2.5.29.15",
    SUBJECT_ALT_NAME,
    "2.5.29.19",
    "2.5.29.30",
    "2.5.29.32",
    "2.5.29.33",
    "2.5.29.36",
    "2.5.29.37",
    "2.5.29.54",
];

#[derive(Debug)]
pub(super) struct Extensions {
    /// `None` unless the certificate is a CA's.
    pub(super) max_intermediates: Option<usize>,
    pub(super) key_usage: Option<u8>,
    pub(super) purposes: Option<Vec<Vec<u8>>>,
    pub(super) netscape_types: Option<u8>,
    /// An error matters only where the names are needed.
    pub(super) names: Result<Option<Vec<Name>>, Rejection>,
    pub(super) has_critical_names: bool,
    pub(super) constraints: Option<NameConstraints>,
    pub(super) policies: Policies,
    pub(super) key_id: Option<Vec<u8>>,
    pub(super) issuer_key_id: Option<Vec<u8>>,
    pub(super) issuer_serial: Option<Vec<u8>>,
    pub(super) unsupported_critical: Option<String>,
}

impl Extensions {
    pub(super) fn read(all: &[X509Extension<'_>]) -> Result<Self, Rejection> {
        let mut read = Self {
            max_intermediates: None,
            key_usage: None,
            purposes: None,
            netscape_types: None,
            names: Ok(None),
            has_critical_names: false,
            constraints: None,
            policies: Policies::default(),
            key_id: None,
            issuer_key_id: None,
            issuer_serial: None,
            unsupported_critical: None,
        };
        for extension in all {
            let oid = extension.oid.to_id_string();
            // Java skips a malformed extension unless it is critical, but that could lift a restriction.
            if read.add(&oid, extension).is_none() {
                let rejection = Rejection::MalformedExtension(oid.clone());
                if oid != SUBJECT_ALT_NAME || extension.critical {
                    return Err(rejection);
                }
                read.names = Err(rejection);
            }
            if extension.critical && !MAY_BE_CRITICAL.contains(&&*oid) {
                read.unsupported_critical = Some(oid);
            }
        }
        Ok(read)
    }

    fn add(&mut self, oid: &str, extension: &X509Extension<'_>) -> Option<()> {
        let value = extension.value;
        let sequence = || der::only(SEQUENCE, value);
        match oid {
            "2.5.29.14" => self.key_id = Some(der::only(OCTET_STRING, value)?.to_vec()),
            "2.5.29.15" => self.key_usage = Some(der::flags(value)?),
            SUBJECT_ALT_NAME => {
                let names = der::elements(sequence()?)?.into_iter().map(Name::read);
                let names: Vec<_> = names.collect::<Option<_>>()?;
                self.has_critical_names = extension.critical && !names.is_empty();
                self.names = Ok(Some(names));
            }
            "2.5.29.19" => {
                self.max_intermediates = match der::elements(sequence()?)?[..] {
                    [(BOOLEAN, [1..=0xff])] => Some(usize::MAX),
                    [(BOOLEAN, [1..=0xff]), (INTEGER, limit)] => Some(der::count(limit)?),
                    [] | [(INTEGER, _)] | [(BOOLEAN, [0])] | [(BOOLEAN, [0]), (INTEGER, [_])] => {
                        None
                    }
                    _ => return None,
                }
            }
            "2.5.29.30" => self.constraints = Some(NameConstraints::read(value)?),
            "2.5.29.32" => self
                .policies
                .read_asserted(sequence()?, extension.critical)?,
            "2.5.29.33" => self.policies.read_mappings(sequence()?)?,
            "2.5.29.35" => {
                for field in der::elements(sequence()?)? {
                    match field {
                        (0x80, id) => self.issuer_key_id = Some(id.to_vec()),
                        (0x82, serial) => self.issuer_serial = Some(serial.to_vec()),
                        (0xa1, _) => {}
                        _ => return None,
                    }
                }
            }
            "2.5.29.36" => self.policies.read_constraints(sequence()?)?,
            "2.5.29.37" => {
                self.purposes = Some(der::each(OID, sequence()?, |oid| Some(oid.to_vec()))?);
            }
            "2.5.29.54" => {
                self.policies.inhibit_any = Some(der::count(der::only(INTEGER, value)?)?)
            }
            "2.16.840.1.113730.1.1" => self.netscape_types = Some(der::flags(value)?),
            _ => {}
        }
        Some(())
    }
}
