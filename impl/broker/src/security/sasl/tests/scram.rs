use std::sync::LazyLock;

use base64::prelude::{BASE64_STANDARD, Engine};

use crate::security::credentials::ScramMechanism::Sha256;
use crate::security::credentials::{CredentialStore, ScramCredential};
use crate::security::sasl::mechanism::{Mechanism, Progress, Rejection};
use crate::security::sasl::scram::Scram;
use crate::security::tests::support::mutations;

// The test vector of RFC 7677, section 3.
const SALT: &str = "W22ZaJ0SNY7soEsUEjb6gQ==";
const SERVER_NONCE: &str = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
const FIRST: &str = "n,,n=user,r=rOprNGfwEbeRWgbNEkqO";
const FINAL: &str = "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
const VERIFIER: &str = "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=";

static SALTED: LazyLock<Vec<u8>> = LazyLock::new(|| {
    Sha256.salted_password(
        "pencil",
        &BASE64_STANDARD.decode(SALT).unwrap(),
        4096.try_into().unwrap(),
    )
});

fn server() -> Scram {
    let credential = ScramCredential::from_salted_password(
        Sha256,
        BASE64_STANDARD.decode(SALT).unwrap(),
        &SALTED,
        4096,
    );
    let credentials = CredentialStore::default();
    credentials.replace(
        ["user", "a,b=2C"]
            .map(|it| ((it.to_owned(), Sha256), credential.clone()))
            .into(),
    );
    Scram {
        mechanism: Sha256,
        credentials,
    }
}

/// Returns the user and the server's last message. `last` builds the client's from the challenge.
fn run(
    server: &Scram,
    nonce: &str,
    first: &str,
    last: impl FnOnce(String) -> String,
) -> Result<(String, String), Rejection> {
    let mut exchange = server.begin(nonce.to_owned());
    let Progress::Challenge(challenge) = exchange.step(first, 0)? else {
        panic!("expected a challenge")
    };
    let Progress::Complete { user, message, .. } = exchange.step(&last(challenge), 0)? else {
        panic!("expected completion")
    };
    Ok((user, message))
}

/// A client that knows the password, and signs whatever it sends. The server's nonce is `S`.
fn login(header: &str, bare: &str, without_proof: &str) -> Result<String, Rejection> {
    let last = |challenge| {
        let key = Sha256.hmac(&SALTED, b"Client Key");
        let signature = Sha256.hmac(
            &Sha256.hash(&key),
            format!("{bare},{challenge},{without_proof}").as_bytes(),
        );
        let proof: Vec<u8> = key.iter().zip(signature).map(|(a, b)| a ^ b).collect();
        format!("{without_proof},p={}", BASE64_STANDARD.encode(proof))
    };
    Ok(run(&server(), "S", &format!("{header}{bare}"), last)?.0)
}

#[test]
fn the_exchange_of_rfc_7677_succeeds_and_cannot_be_replayed_or_changed() {
    let server = server();
    let replay = |nonce, first: &str, last: &str| run(&server, nonce, first, |_| last.to_owned());
    assert_eq!(
        replay(SERVER_NONCE, FIRST, FINAL),
        Ok(("user".into(), VERIFIER.into()))
    );
    assert!(replay("another", FIRST, FINAL).is_err());
    for (first, last) in mutations(FIRST.as_bytes(), 2000).zip(mutations(FINAL.as_bytes(), 2000)) {
        let [first, last] = [&first, &last].map(|it| String::from_utf8_lossy(it));
        assert!(replay(SERVER_NONCE, &first, FINAL).is_err(), "{first}");
        assert!(replay(SERVER_NONCE, FIRST, &last).is_err(), "{last}");
    }
}

#[test]
fn cve_2024_56128_the_final_nonce_is_checked() {
    // "CCS" is what librdkafka sends before 2.6.1.
    for (nonce, is_valid) in [
        ("CS", true),
        ("CCS", true),
        ("C", false),
        ("S", false),
        ("CX", false),
        ("XCS", false),
        ("CSX", false),
    ] {
        assert_eq!(
            login("n,,", "n=user,r=C", &format!("c=biws,r={nonce}")).is_ok(),
            is_valid,
            "{nonce}"
        );
    }
}

#[test]
fn cve_2017_12610_scram_cannot_act_as_another_user() {
    for (header, is_valid) in [
        ("n,a=user,", true),
        ("y,,", true),
        ("n,a=admin,", false),
        ("p=tls-unique,,", false),
    ] {
        let last = format!("c={},r=CS", BASE64_STANDARD.encode(header));
        assert_eq!(
            login(header, "n=user,r=C", &last).is_ok(),
            is_valid,
            "{header}"
        );
    }
    assert!(login("y,,", "n=user,r=C", "c=biws,r=CS").is_err());
}

#[test]
fn names_are_unescaped_and_only_optional_extensions_are_ignored() {
    for (bare, user) in [
        ("n=a=2Cb=3D2C,r=C", Some("a,b=2C")),
        ("n=user,r=C,x=1", Some("user")),
        ("n=user,r=C,tokenauth=true", None),
        ("m=1,n=user,r=C", None),
        (&format!("n=user,r=C,x={:4096}", 1), None),
    ] {
        assert_eq!(
            login("n,,", bare, "c=biws,r=CS").ok().as_deref(),
            user,
            "{bare}"
        );
    }
}

#[test]
fn a_user_that_is_deleted_during_the_exchange_is_rejected() {
    let server = server();
    let last = |_| {
        server.credentials.replace([].into());
        FINAL.to_owned()
    };
    assert!(run(&server, SERVER_NONCE, FIRST, last).is_err());
}
