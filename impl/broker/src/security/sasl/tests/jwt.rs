use std::time::Duration;

use ring::hmac;
use serde_json::{Value, json};

use crate::security::sasl::jwks::{KeySet, decode};
use crate::security::sasl::jwt::Validator;
use crate::security::sasl::mechanism::Rejection;
use crate::security::tests::support::{SigningKey, base64url, claims, mutations};

const KEY: SigningKey = SigningKey(1);

/// The remaining seconds of one of alice's tokens, at Unix time 100.
fn validate(jwks: &Value, token: &str) -> Result<u64, Rejection> {
    let validator = Validator {
        issuer: Some("idp".to_owned()),
        audiences: Some(vec!["brokers".to_owned(), "kafka".to_owned()]),
        subject_claim: "sub".to_owned(),
        clock_skew: Duration::from_secs(30),
    };
    let (user, lifetime) =
        validator.validate(token, &KeySet::parse(jwks.to_string().as_bytes())?, 100_000)?;
    assert_eq!(user, "alice");
    Ok(lifetime.as_secs())
}

/// Validates a token in which one claim is replaced, or removed if the value is null.
fn with_claim(name: &str, value: Value) -> Option<u64> {
    let mut claims = claims(1000);
    claims[name] = value;
    claims.as_object_mut()?.retain(|_, it| !it.is_null());
    validate(&KEY.jwks(), &KEY.sign(&claims)).ok()
}

/// The keys and tokens were generated with jose4j 0.9.6, the library that Kafka uses.
#[test]
fn every_algorithm_accepts_a_signed_token_and_no_corruption_of_it() {
    let jwks: Value = serde_json::from_str(include_str!("jose4j.json")).unwrap();
    let tokens = jwks["tokens"].as_object().unwrap();
    assert_eq!(tokens.len(), 9);
    for (algorithm, token) in tokens {
        let token = token.as_str().unwrap();
        assert_eq!(validate(&jwks, token), Ok(900), "{algorithm}");
        for corrupt in mutations(token.as_bytes(), 60) {
            let corrupt = String::from_utf8_lossy(&corrupt);
            assert!(validate(&jwks, &corrupt).is_err(), "{corrupt}");
        }
    }
}

#[test]
fn cve_2026_33557_only_a_configured_key_can_sign() {
    let (jwks, claims, other) = (KEY.jwks(), claims(1000), SigningKey(2));
    let unsigned = |algorithm| {
        [&json!({"alg": algorithm, "kid": "1"}), &claims]
            .map(|it| base64url(it.to_string()))
            .join(".")
    };
    let public_key = decode(jwks["keys"][0]["x"].as_str().unwrap()).unwrap();
    let mac = hmac::sign(
        &hmac::Key::new(hmac::HMAC_SHA256, &public_key),
        unsigned("HS256").as_bytes(),
    );
    for token in [
        format!("{}.", unsigned("none")),
        format!("{}.", unsigned("EdDSA")),
        format!("{}.{}", unsigned("HS256"), base64url(mac)),
        other.sign_with(&json!({"alg": "EdDSA", "kid": "1"}), &claims),
        other.sign_with(
            &json!({"alg": "EdDSA", "jwk": other.jwks()["keys"][0]}),
            &claims,
        ),
        KEY.sign_with(&json!({"alg": "EdDSA", "crit": ["b64"]}), &claims),
    ] {
        assert!(validate(&jwks, &token).is_err(), "{token}");
    }
    assert_eq!(
        validate(&jwks, &KEY.sign_with(&json!({"alg": "EdDSA"}), &claims)),
        Ok(900)
    );
}

#[test]
fn a_key_is_used_only_for_its_declared_purpose() {
    for (name, value) in [
        ("use", json!("enc")),
        ("key_ops", json!(["encrypt"])),
        ("alg", json!("ES256")),
    ] {
        let mut jwks = KEY.jwks();
        jwks["keys"][0][name] = value;
        assert!(validate(&jwks, &KEY.sign(&claims(1000))).is_err(), "{name}");
    }
}

#[test]
fn cve_2026_110952_issuer_and_audience_must_match() {
    assert_eq!(with_claim("aud", json!(["other", "kafka"])), Some(900));
    for name in ["iss", "aud"] {
        for value in [
            json!(null),
            json!(""),
            json!("idp kafka"),
            json!([]),
            json!(["idp"]),
        ] {
            assert_eq!(with_claim(name, value.clone()), None, "{name}: {value}");
        }
    }
}

#[test]
fn a_token_needs_a_subject_and_a_current_validity_period() {
    for (name, value, seconds) in [
        ("exp", json!(101.5), Some(1)),
        ("exp", json!(71), Some(1)),
        ("exp", json!(70), None),
        ("exp", json!(-1e300), None),
        ("exp", json!("1000"), None),
        ("exp", json!(null), None),
        ("nbf", json!(130), Some(900)),
        ("nbf", json!(131), None),
        ("sub", json!(" "), None),
        ("sub", json!(null), None),
    ] {
        assert_eq!(with_claim(name, value.clone()), seconds, "{name}: {value}");
    }
}
