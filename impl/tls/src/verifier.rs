//! rustls's verifiers of servers and clients.
//!
//! As in Kafka's clients, the host name check can be skipped.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::verify_tls13_signature_with_raw_key;
use rustls::pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, PeerMisbehaved,
    SignatureScheme,
};

use crate::algorithms::ALGORITHMS;
use crate::rejection::{Rejection, Role};
use crate::trust::{Certificate, Trusted};

/// The methods that both of rustls's traits have. They use the bare key, because webpki cannot parse every accepted certificate.
macro_rules! handshake_signatures {
    () => {
        fn verify_tls12_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            verify_tls12_signature(message, &public_key(certificate)?, signature)
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            verify_tls13_signature_with_raw_key(
                message,
                &public_key(certificate)?,
                signature,
                &ALGORITHMS,
            )
        }

        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            ALGORITHMS.supported_schemes()
        }
    };
}

#[derive(Debug)]
pub(crate) struct ServerVerifier {
    pub(crate) trusted: Trusted,
    pub(crate) check_host_name: bool,
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let host = self.check_host_name.then_some(name);
        self.trusted
            .verify(end_entity, intermediates, Role::Server, host, now)?;
        Ok(ServerCertVerified::assertion())
    }

    handshake_signatures!();
}

#[derive(Debug)]
pub(crate) struct ClientVerifier {
    trusted: Trusted,
    names: Vec<DistinguishedName>,
    is_mandatory: bool,
}

impl ClientVerifier {
    pub(crate) fn new(trusted: Trusted, is_mandatory: bool) -> Self {
        Self {
            names: trusted.names(),
            trusted,
            is_mandatory,
        }
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn client_auth_mandatory(&self) -> bool {
        self.is_mandatory
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.names
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.trusted
            .verify(end_entity, intermediates, Role::Client, None, now)?;
        Ok(ClientCertVerified::assertion())
    }

    handshake_signatures!();
}

fn public_key(certificate: &CertificateDer<'_>) -> Result<SubjectPublicKeyInfoDer<'static>, Error> {
    Ok(Certificate::read(certificate)?.key)
}

/// In TLS 1.2 an ECDSA scheme names no curve, so it has several algorithms.
fn verify_tls12_signature(
    message: &[u8],
    key: &SubjectPublicKeyInfoDer<'_>,
    signed: &DigitallySignedStruct,
) -> Result<HandshakeSignatureValid, Error> {
    let key = webpki::RawPublicKeyEntity::try_from(key).map_err(|_| Rejection::Malformed)?;
    let (_, algorithms) = ALGORITHMS
        .mapping
        .iter()
        .find(|(scheme, _)| *scheme == signed.scheme)
        .ok_or(PeerMisbehaved::SignedHandshakeWithUnadvertisedSigScheme)?;
    let signature = algorithms[0].signature_alg_id();
    let mut algorithms = ALGORITHMS
        .all
        .iter()
        .filter(|it| it.signature_alg_id() == signature);
    match algorithms.any(|it| {
        key.verify_signature(*it, message, signed.signature())
            .is_ok()
    }) {
        true => Ok(HandshakeSignatureValid::assertion()),
        false => Err(CertificateError::BadSignature.into()),
    }
}
