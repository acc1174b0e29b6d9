//! The SASL messages of a client that has not authenticated, one per line; and an identity provider's key set.

#![no_main]
// The modules are private to the broker, and this target needs only part of them.
#![allow(dead_code)]

#[path = "../../../../impl/broker/src/security"]
mod security {
    pub mod credentials;
    pub mod refreshed;

    pub mod sasl {
        mod gs2;
        mod jwks;
        mod jwt;
        mod mechanism;
        mod oauthbearer;
        mod plain;
        mod scram;

        use std::sync::LazyLock;
        use std::time::Duration;

        use super::credentials::{CredentialStore, ScramCredential, ScramMechanism};
        use super::refreshed::{Refreshed, Schedule};
        use mechanism::{Mechanism, Progress};

        const KEYS: &[u8] = br#"{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": "AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAE"}]}"#;

        static MECHANISMS: LazyLock<[Box<dyn Mechanism>; 3]> = LazyLock::new(|| {
            let (credentials, mechanism) = (CredentialStore::default(), ScramMechanism::Sha256);
            let credential =
                ScramCredential::from_salted_password(mechanism, Vec::new(), b"unknown", 4096);
            credentials.set("u", mechanism, Some(credential));
            let never = Schedule {
                interval: Duration::from_secs(86_400),
                backoff: Duration::from_secs(86_400),
            };
            let keys = jwks::KeySet::parse(KEYS).expect("a key set");
            let validator = jwt::Validator {
                issuer: None,
                audiences: None,
                subject_claim: "sub".to_owned(),
                clock_skew: Duration::ZERO,
            };
            [
                Box::new(plain::Plain::new(&[(
                    "u",
                    "a password that no input contains",
                )])),
                Box::new(scram::Scram {
                    mechanism,
                    credentials,
                }),
                Box::new(oauthbearer::OAuthBearer {
                    validator,
                    keys: Refreshed::start(keys, never, || Ok(None)).expect("a thread"),
                }),
            ]
        });

        pub fn authenticate(input: &str) {
            let _ = jwks::KeySet::parse(input.as_bytes());
            for mechanism in &*MECHANISMS {
                let mut exchange = mechanism.begin("s".to_owned());
                for message in input.split('\n') {
                    match exchange.step(message, 0) {
                        Ok(Progress::Challenge(_)) => {}
                        Ok(Progress::Complete { user, .. }) => {
                            panic!("{user} has authenticated without a secret")
                        }
                        Ok(Progress::Error(..)) | Err(_) => break,
                    }
                }
            }
        }
    }
}

libfuzzer_sys::fuzz_target!(|input: &str| security::sasl::authenticate(input));
