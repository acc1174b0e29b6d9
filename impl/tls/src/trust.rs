//! Decides whether a certificate chain is trusted, as Java's `PKIXValidator` and `EndEntityChecker` do for Kafka.
//!
//! webpki builds and verifies the path. It treats every trust store entry as a CA and ignores key usage, which Java does not, and it
//! rejects some certificates that OpenSSL's defaults produce.

use rustls::DistinguishedName;
use rustls::pki_types::{CertificateDer, SubjectPublicKeyInfoDer, TrustAnchor, UnixTime};
use webpki::{
    EndEntityCert, ExtendedKeyUsageValidator, KeyPurposeId, KeyPurposeIdIter, RawPublicKeyEntity,
};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::ParsedExtension;
use x509_parser::time::ASN1Time;
use x509_parser::x509::X509Version;

use crate::algorithms::ALGORITHMS;
use crate::rejection::{Rejection, Role};

/// The certificates of a trust store.
#[derive(Debug)]
pub(crate) struct Trusted {
    /// Each is accepted if a peer presents exactly it.
    entries: Vec<CertificateDer<'static>>,
    /// The entries that may sign other certificates.
    issuers: Vec<(CertificateDer<'static>, TrustAnchor<'static>)>,
    anchors: Vec<TrustAnchor<'static>>,
}

impl Trusted {
    /// Skips malformed certificates. Returns `None` if none is left.
    pub(crate) fn new(mut entries: Vec<CertificateDer<'static>>) -> Option<Self> {
        entries.retain(|it| parse(it).is_ok());
        let issuers: Vec<_> = entries
            .iter()
            .filter(|it| parse(it).is_ok_and(|it| it.version() == X509Version::V1 || is_ca(&it)))
            .filter_map(|it| {
                Some((
                    it.clone(),
                    webpki::anchor_from_trusted_cert(it).ok()?.to_owned(),
                ))
            })
            .collect();
        let anchors = issuers.iter().map(|it| it.1.clone()).collect();
        (!entries.is_empty()).then_some(Self {
            entries,
            issuers,
            anchors,
        })
    }

    /// The names by which a client chooses its certificate. Java's key manager looks for the certificate's issuer among them, so
    /// an entry that cannot sign is listed by its issuer.
    pub(crate) fn names(&self) -> Vec<DistinguishedName> {
        let mut names = Vec::new();
        for certificate in self.entries.iter().filter_map(|it| parse(it).ok()) {
            names.push(certificate.subject().as_raw().to_vec());
            if !is_ca(&certificate) {
                names.push(certificate.issuer().as_raw().to_vec());
            }
        }
        names.sort();
        names.dedup();
        names.into_iter().map(DistinguishedName::from).collect()
    }

    pub(crate) fn verify(
        &self,
        der: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        role: Role,
        now: UnixTime,
    ) -> Result<(), Rejection> {
        let certificate = parse(der)?;
        check_validity(&certificate, now)?;
        if self.entries.contains(der) {
            return Ok(());
        }
        check_usage(&certificate, role)?;
        let mut intermediates = intermediates.to_vec();
        intermediates.retain(|it| parse(it).is_ok_and(|it| is_ca(&it)));
        let verified = EndEntityCert::try_from(der).and_then(|it| {
            it.verify_for_usage(
                ALGORITHMS.all,
                &self.anchors,
                &intermediates,
                now,
                role,
                None,
                None,
            )
            .map(drop)
        });
        use webpki::Error::*;
        Err(match verified {
            Ok(()) => return Ok(()),
            Err(UnsupportedCertVersion | CaUsedAsEndEntity | UnsupportedCriticalExtension) => {
                return self.verify_without_intermediates(&certificate, intermediates.is_empty());
            }
            Err(UnknownIssuer) => Rejection::UnknownIssuer,
            Err(InvalidSignatureForPublicKey) => Rejection::Signature,
            Err(CertExpired { .. } | CertNotValidYet { .. }) => Rejection::IntermediateExpired,
            Err(RequiredEkuNotFoundContext(_) | EmptyEkuExtension) => {
                Rejection::ExtendedKeyUsage(role)
            }
            Err(
                UnsupportedSignatureAlgorithmContext(_)
                | UnsupportedSignatureAlgorithmForPublicKeyContext(_),
            ) => Rejection::Algorithm,
            Err(other) => Rejection::Chain(other.to_string()),
        })
    }

    /// For a certificate that webpki cannot put at the start of a path. A path of one step has no constraints to combine.
    fn verify_without_intermediates(
        &self,
        certificate: &X509Certificate<'_>,
        is_whole_chain: bool,
    ) -> Result<(), Rejection> {
        check_critical_extensions(certificate)?;
        let mut rejection = match is_whole_chain {
            true => Rejection::UnknownIssuer,
            false => Rejection::NeedsTrustedIssuer,
        };
        for (issuer, anchor) in &self.issuers {
            let issuer = parse(issuer)?;
            if issuer.subject().as_raw() != certificate.issuer().as_raw() {
                continue;
            }
            if anchor.name_constraints.is_some() {
                rejection = Rejection::Chain(
                    "its CA has name constraints, which need a version 3 certificate with CA:FALSE"
                        .to_owned(),
                );
                continue;
            }
            match verify_signature(certificate, &issuer) {
                Ok(()) => return Ok(()),
                Err(cause) => rejection = cause,
            }
        }
        Err(rejection)
    }
}

pub(crate) fn parse<'a>(der: &'a CertificateDer<'_>) -> Result<X509Certificate<'a>, Rejection> {
    match x509_parser::parse_x509_certificate(der) {
        Ok(([], certificate)) if certificate.extensions_map().is_ok() => Ok(certificate),
        _ => Err(Rejection::Malformed),
    }
}

/// RFC 5280, sections 4.2.1.3 and 4.2.1.9.
fn is_ca(certificate: &X509Certificate<'_>) -> bool {
    certificate.is_ca()
        && certificate
            .key_usage()
            .is_ok_and(|it| it.is_none_or(|it| it.value.key_cert_sign()))
}

fn check_validity(certificate: &X509Certificate<'_>, now: UnixTime) -> Result<(), Rejection> {
    let validity = certificate.validity();
    match ASN1Time::from_timestamp(now.as_secs().cast_signed()) {
        Ok(now) if validity.is_valid_at(now) => Ok(()),
        _ => Err(Rejection::Expired(
            validity.not_before.to_string(),
            validity.not_after.to_string(),
        )),
    }
}

fn check_usage(certificate: &X509Certificate<'_>, role: Role) -> Result<(), Rejection> {
    let for_role = |client, server| match role {
        Role::Client => client,
        Role::Server => server,
    };
    for extension in certificate.extensions() {
        match extension.parsed_extension() {
            ParsedExtension::KeyUsage(it) if !it.digital_signature() => {
                return Err(Rejection::KeyUsage);
            }
            ParsedExtension::ExtendedKeyUsage(it)
                if !it.any && !for_role(it.client_auth, it.server_auth) =>
            {
                return Err(Rejection::ExtendedKeyUsage(role));
            }
            ParsedExtension::NSCertType(it) if !for_role(it.ssl_client(), it.ssl_server()) => {
                return Err(Rejection::NetscapeType);
            }
            // A restriction that cannot be read must not be skipped.
            ParsedExtension::ParseError { .. } if is_usage(&extension.oid.to_id_string()) => {
                return Err(Rejection::Malformed);
            }
            _ => {}
        }
    }
    Ok(())
}

/// Key usage, extended key usage or Netscape certificate type.
fn is_usage(oid: &str) -> bool {
    ["2.5.29.15", "2.5.29.37", "2.16.840.1.113730.1.1"].contains(&oid)
}

fn check_critical_extensions(certificate: &X509Certificate<'_>) -> Result<(), Rejection> {
    for extension in certificate.extensions().iter().filter(|it| it.critical) {
        match extension.parsed_extension() {
            ParsedExtension::BasicConstraints(_)
            | ParsedExtension::KeyUsage(_)
            | ParsedExtension::ExtendedKeyUsage(_)
            | ParsedExtension::SubjectAlternativeName(_) => {}
            // Java requires no particular policy, but rejects qualifiers in a critical extension.
            ParsedExtension::CertificatePolicies(it)
                if it.iter().all(|it| it.policy_qualifiers.is_none()) => {}
            _ => return Err(Rejection::CriticalExtension(extension.oid.to_id_string())),
        }
    }
    Ok(())
}

fn verify_signature(
    certificate: &X509Certificate<'_>,
    issuer: &X509Certificate<'_>,
) -> Result<(), Rejection> {
    let key = SubjectPublicKeyInfoDer::from(issuer.public_key().raw);
    let key = RawPublicKeyEntity::try_from(&key).map_err(|_| Rejection::Malformed)?;
    // An algorithm's identifier starts with the tag and the length of its OID.
    let oid = certificate.tbs_certificate.signature.algorithm.as_bytes();
    let mut rejection = Rejection::Algorithm;
    for algorithm in ALGORITHMS.all {
        if algorithm.signature_alg_id().get(2..2 + oid.len()) != Some(oid) {
            continue;
        }
        match key.verify_signature(
            *algorithm,
            certificate.tbs_certificate.as_ref(),
            &certificate.signature_value.data,
        ) {
            Ok(()) => return Ok(()),
            Err(webpki::Error::InvalidSignatureForPublicKey) => rejection = Rejection::Signature,
            Err(_) => {}
        }
    }
    Err(rejection)
}

impl ExtendedKeyUsageValidator for Role {
    /// Unlike webpki's validator, this accepts `anyExtendedKeyUsage`.
    fn validate(&self, purposes: KeyPurposeIdIter<'_, '_>) -> Result<(), webpki::Error> {
        const ANY: KeyPurposeId<'_> = KeyPurposeId::new(&[0x55, 0x1d, 0x25, 0]);
        let required = KeyPurposeId::new(match self {
            Self::Client => &[0x2b, 6, 1, 5, 5, 7, 3, 2],
            Self::Server => &[0x2b, 6, 1, 5, 5, 7, 3, 1],
        });
        let purposes: Vec<_> = purposes.collect::<Result<_, _>>()?;
        match purposes.is_empty() || purposes.contains(&required) || purposes.contains(&ANY) {
            true => Ok(()),
            false => Err(webpki::Error::EmptyEkuExtension),
        }
    }
}
