use std::sync::LazyLock;
use std::time::Duration;

use bytes::Bytes;
use fencepost::types::Timestamp;
use kafka_protocol::messages::{ApiKey, ApiVersionsRequest, MetadataRequest, SaslHandshakeRequest};

use crate::clock::Clock;
use crate::protocol::apis::APIS;
use crate::security::credentials::CredentialStore;
use crate::security::sasl::{Authenticator, SaslConfig, Step};
use crate::security::tests::support::{
    ALICE, BOB, PLAIN, authenticate, frame, handshake, mutations, response, settings,
};

/// Sessions last five seconds.
static CONFIG: LazyLock<SaslConfig> = LazyLock::new(|| {
    let settings = settings(&format!("{PLAIN}connections.max.reauth.ms=5000"));
    SaslConfig::load(
        &settings.security.of_listener("A"),
        &CredentialStore::default(),
    )
    .unwrap()
});

/// Feeds frames to a new connection, each at a time in milliseconds, and returns the last step.
fn run(script: &[&[(u64, Bytes)]]) -> Step {
    let mut authenticator = Authenticator::new(&CONFIG, || "nonce".to_owned());
    let mut last = None;
    for (ms, frame) in script.concat() {
        let clock = Clock {
            now: Timestamp::from_millis(0),
            elapsed: Duration::from_millis(ms),
        };
        last = Some(authenticator.receive(&frame, clock));
    }
    last.unwrap()
}

fn login(ms: u64, message: &str) -> [(u64, Bytes); 2] {
    [
        (ms, frame(1, &handshake("PLAIN"))),
        (ms, frame(2, &authenticate(message))),
    ]
}

fn metadata(ms: u64) -> [(u64, Bytes); 1] {
    [(ms, frame(12, &MetadataRequest::default()))]
}

#[track_caller]
fn failure(step: Step) -> (Option<Bytes>, String) {
    match step {
        Step::Failed { response, reason } => (response, reason),
        other => panic!("expected a failure: {other:?}"),
    }
}

#[test]
fn only_one_api_versions_reaches_the_node_before_authentication() {
    let versions = [(0, frame(0, &ApiVersionsRequest::default()))];
    assert_eq!(run(&[&versions]), Step::Forward);
    let alice = login(0, ALICE);
    for api in APIS {
        let header =
            [api.key as i16, *api.versions.start(), 0, 0, 0, 0, 0, 0].map(i16::to_be_bytes);
        let request = [(0, Bytes::from(header.concat()))];
        assert_eq!(
            run(&[&request]) == Step::Forward,
            api.key == ApiKey::ApiVersions
        );
        failure(run(&[&versions, &request]));
        failure(run(&[&alice[..1], &request]));
        failure(run(&[&alice, &alice[..1], &request]));
    }
}

#[test]
fn an_unsupported_mechanism_gets_the_enabled_ones() {
    let (bytes, reason) = failure(run(&[&[(0, frame(1, &handshake("GSSAPI")))]]));
    let response = response::<SaslHandshakeRequest>(1, bytes.unwrap().slice(4..));
    assert_eq!(response.error_code, 33);
    assert!(
        response
            .mechanisms
            .iter()
            .map(|it| it.as_str())
            .eq(["PLAIN", "SCRAM-SHA-256"])
    );
    assert!(reason.contains("Kerberos"));
}

#[test]
fn a_scram_login_waits_for_current_credentials_unless_the_node_is_isolated() {
    let settings = settings(PLAIN);
    let store = CredentialStore::default();
    let config = SaslConfig::load(&settings.security.of_listener("A"), &store).unwrap();
    let mut authenticator = Authenticator::new(&config, || "nonce".to_owned());
    let clock = Clock {
        now: Timestamp::from_millis(0),
        elapsed: Duration::ZERO,
    };
    authenticator.receive(&frame(1, &handshake("SCRAM-SHA-256")), clock);
    assert!(!authenticator.awaits_credentials());
    store.set_may_be_stale(true);
    assert!(authenticator.awaits_credentials());
    store.set_isolated(true);
    assert!(!authenticator.awaits_credentials());
    let step = authenticator.receive(&frame(2, &authenticate("n,,n=alice,r=a")), clock);
    assert_eq!(failure(step).0, None, "clients treat an error as fatal");
}

#[test]
fn every_version_of_sasl_authenticate_works() {
    for version in 0..=2 {
        let step = run(&[
            &login(0, "")[..1],
            &[(0, frame(version, &authenticate(BOB)))],
        ]);
        assert!(matches!(step, Step::Authenticated { principal, .. } if principal == "User:bob"));
    }
}

#[test]
fn cve_2017_12610_plain_cannot_act_as_another_user() {
    assert_eq!(
        run(&[&login(0, &format!("bob{BOB}"))]),
        run(&[&login(0, BOB)])
    );
    failure(run(&[&login(0, &format!("alice{BOB}"))]));
}

/// This covers the content of the response. Its timing rests on `subtle`, and is not measured.
#[test]
fn cve_2021_38153_a_rejection_does_not_reveal_how_close_the_guess_was() {
    let rejection = |message| failure(run(&[&login(0, message)])).0.unwrap();
    for message in [
        "\0alice\0hunter",
        "\0alice\0hunter22",
        "\0alice\0hunter2\0",
        "\0eve\0hunter2",
        "\0blank\0",
        "\0broker\0own",
        "",
    ] {
        assert_eq!(rejection(message), rejection("\0alice\0x"));
    }
}

#[test]
fn cve_2022_34917_lengths_inside_a_frame_are_not_trusted() {
    let announces_2_gib = Bytes::from_static(b"\0\x24\0\0\0\0\0\0\xff\xff\x7f\xff\xff\xff");
    failure(run(&[&login(0, "")[..1], &[(0, announces_2_gib)]]));
}

#[test]
fn reauthentication_extends_a_session_at_most_once_a_second() {
    let (first, second) = (login(0, ALICE), login(6000, ALICE));
    assert_eq!(run(&[&first, &metadata(4999)]), Step::Forward);
    assert_eq!(run(&[&first, &metadata(5000)]), Step::Expired);
    assert_eq!(run(&[&first, &second, &metadata(10_999)]), Step::Forward);
    assert_eq!(
        run(&[&first, &second, &login(6999, ALICE), &metadata(11_000)]),
        Step::Expired
    );
    assert_eq!(
        run(&[&first, &second, &login(7000, ALICE), &metadata(11_000)]),
        Step::Forward
    );
}

#[test]
fn kafka_13848_a_failed_reauthentication_ends_the_session() {
    let scram = [
        (1, frame(1, &handshake("SCRAM-SHA-256"))),
        (1, frame(2, &authenticate("n,,n=alice,r=a"))),
    ];
    for (second, cause) in [
        (login(1, "\0alice\0x"), "wrong password"),
        (login(1, BOB), "changed the principal"),
        (scram, "changed the mechanism"),
    ] {
        assert!(
            failure(run(&[&login(0, ALICE), &second]))
                .1
                .ends_with(cause)
        );
        failure(run(&[&login(0, ALICE), &second, &metadata(2)]));
        failure(run(&[&login(0, ALICE), &second, &login(2000, ALICE)]));
    }
}

#[test]
fn no_corruption_of_a_wrong_login_authenticates() {
    let wrong = login(0, "\0alice\0sésame");
    for index in 0..wrong.len() {
        for bytes in mutations(&wrong[index].1, 2000) {
            let mut corrupt = wrong.clone();
            corrupt[index].1 = bytes.into();
            failure(run(&[&corrupt, &metadata(0)]));
        }
    }
}
