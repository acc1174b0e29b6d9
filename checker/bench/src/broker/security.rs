//! The brokers that show the cost of TLS and of ACLs.

use fencepost_client::{Connection, ErrorCode, Frame};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::{CreateAclsRequest, CreateAclsResponse};
use kafka_protocol::protocol::{Decodable, Encodable};

use super::admin::{Attempt, TIMEOUT, check, text};
use super::measured::{Binary, Broker};
use super::workload::PREFIX;
use crate::args::FsyncArg;
use fencepost_model::exit::Failure;

const ACLS: usize = 10_000;
/// How many of them match the benchmark's topics and transactional IDs. Only the last two name its principal.
const MATCHING_ACLS: usize = 100;
const CREATE_ACLS: Frame = Frame {
    api_key: 30,
    api_version: 3,
    request_header: 2,
    response_header: 1,
};

/// A node whose listener has TLS, with further settings.
pub(super) fn with_tls(
    binary: &Binary,
    fsync: FsyncArg,
    settings: &[String],
) -> Result<Broker, Failure> {
    let tls = tls()?;
    Broker::fencepost(binary, fsync, &[&tls.broker, settings].concat())?.with_client(&tls.client)
}

/// The properties of both ends of a connection. The default is plaintext.
#[derive(Default)]
pub(super) struct Settings {
    pub broker: Vec<String>,
    pub client: Vec<String>,
}

/// TLS with a new certificate, for Fencepost or Kafka.
pub(super) fn tls() -> Result<Settings, Failure> {
    let generated = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).map_err(failed)?;
    let [certificate, key] = [generated.cert.pem(), generated.signing_key.serialize_pem()]
        .map(|pem| pem.replace('\n', " "));
    // The key protects nothing, so it may appear on a command line.
    let broker = vec![
        "listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT".to_owned(),
        "ssl.truststore.type=PEM".to_owned(),
        format!("ssl.truststore.certificates={certificate}"),
        "ssl.keystore.type=PEM".to_owned(),
        format!("ssl.keystore.certificate.chain={certificate}"),
        format!("ssl.keystore.key={key}"),
    ];
    let client = vec![
        "security.protocol=SSL".to_owned(),
        "ssl.truststore.type=PEM".to_owned(),
        format!("ssl.truststore.certificates={certificate}"),
    ];
    Ok(Settings { broker, client })
}

/// Fencepost without security, with TLS, with ACLs, and with both.
pub(super) fn brokers(fsync: FsyncArg) -> Result<Vec<Broker>, Failure> {
    let own = Binary::own()?;
    // A super user would bypass the ACLs. Instead the cluster resource has none, which lets the client create the others.
    let acls = [
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer".to_owned(),
        "allow.everyone.if.no.acl.found=true".to_owned(),
    ];
    let with_acls = |broker| create_acls(&broker).map(|()| broker).map_err(failed);
    Ok(vec![
        Broker::fencepost(&own, fsync, &[])?,
        with_tls(&own.named("fencepost-tls"), fsync, &[])?,
        with_acls(Broker::fencepost(
            &own.named("fencepost-acls"),
            fsync,
            &acls,
        )?)?,
        with_acls(with_tls(&own.named("fencepost-tls-acls"), fsync, &acls)?)?,
    ])
}

fn create_acls(broker: &Broker) -> Attempt<()> {
    let mut body = Vec::new();
    CreateAclsRequest::default()
        .with_creations((0..ACLS).map(acl).collect())
        .encode(&mut body, CREATE_ACLS.api_version)?;
    let mut connection = Connection::connect(&broker.endpoint(0), TIMEOUT)?;
    let mut response = connection.call_raw(CREATE_ACLS, &body)?;
    for result in CreateAclsResponse::decode(&mut response, CREATE_ACLS.api_version)?.results {
        check(ErrorCode(result.error_code))?;
    }
    let (error, _) = connection.leaders(&acl(0).resource_name)?;
    match error.0 == ResponseError::TopicAuthorizationFailed.code() {
        true => Ok(()),
        false => Err(format!(
            "ACLs are not enforced: Metadata for a forbidden topic returned {error}"
        )
        .into()),
    }
}

/// Alternates between topics and transactional IDs, and between literal and prefixed patterns.
fn acl(number: usize) -> AclCreation {
    const TOPIC: i8 = 2;
    const TRANSACTIONAL_ID: i8 = 5;
    const LITERAL: i8 = 3;
    const PREFIXED: i8 = 4;
    const ALL: i8 = 2;
    const ALLOW: i8 = 3;
    let (name, pattern) = match number < ACLS - MATCHING_ACLS {
        true => (
            format!("{PREFIX}tenant-{number}"),
            [LITERAL, PREFIXED][number / 2 % 2],
        ),
        false => (PREFIX.to_owned(), PREFIXED),
    };
    let name = if number == 0 { "forbidden" } else { &name };
    let principal = match number < ACLS - 2 {
        true => format!("User:tenant-{number}"),
        false => "User:ANONYMOUS".to_owned(),
    };
    AclCreation::default()
        .with_resource_type([TOPIC, TRANSACTIONAL_ID][number % 2])
        .with_resource_name(text(name))
        .with_resource_pattern_type(pattern)
        .with_principal(text(&principal))
        .with_host(text("*"))
        .with_operation(ALL)
        .with_permission_type(ALLOW)
}

fn failed(error: impl std::fmt::Display) -> Failure {
    Failure::Internal(format!("setting up security: {error}"))
}
