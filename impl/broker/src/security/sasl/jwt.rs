//! Validation of a signed JSON Web Token (RFC 7519, RFC 8725).

use std::time::Duration;

use itertools::Itertools;
use serde_json::Value;

use super::jwks::{KeySet, decode};
use super::mechanism::Rejection;

const MALFORMED: Rejection = "the token is not a signed JWT";
/// The header is parsed before anything is verified.
const MAX_HEADER_BYTES: usize = 16 << 10;

pub(super) struct Validator {
    /// `None` accepts any.
    pub(super) issuer: Option<String>,
    /// `None` accepts any.
    pub(super) audiences: Option<Vec<String>>,
    pub(super) subject_claim: String,
    pub(super) clock_skew: Duration,
}

impl Validator {
    /// The subject and the remaining lifetime of a valid token.
    pub(super) fn validate(
        &self,
        token: &str,
        keys: &KeySet,
        now_ms: i64,
    ) -> Result<(String, Duration), Rejection> {
        let claims = verified_claims(token, keys)?;
        // CVE-2026-110952: a provider signs tokens for other tenants and services with the same keys.
        if self.issuer.as_ref().is_some_and(|it| claims["iss"] != *it) {
            return Err("the token's issuer is not sasl.oauthbearer.expected.issuer");
        }
        let audiences = match &claims["aud"] {
            Value::Array(several) => several.as_slice(),
            one => std::slice::from_ref(one),
        };
        if let Some(expected) = &self.audiences
            && !itertools::iproduct!(audiences, expected).any(|(it, expected)| it == expected)
        {
            return Err("the token's audience is not in sasl.oauthbearer.expected.audience");
        }
        let lifetime = self.lifetime(&claims, now_ms)?;
        let subject = claims[&self.subject_claim]
            .as_str()
            .map(str::trim)
            .filter(|it| !it.is_empty());
        let subject =
            subject.ok_or("the token lacks the claim of sasl.oauthbearer.sub.claim.name")?;
        Ok((subject.to_owned(), lifetime))
    }

    fn lifetime(&self, claims: &Value, now_ms: i64) -> Result<Duration, Rejection> {
        let skew_ms = self.clock_skew.as_millis() as i64;
        // The cast saturates.
        let ms_until =
            |claim: &Value| Some(((claim.as_f64()? * 1000.0) as i64).saturating_sub(now_ms));
        if let Some(not_before) = claims.get("nbf")
            && ms_until(not_before).ok_or(MALFORMED)? > skew_ms
        {
            return Err("the token is not valid yet");
        }
        let left_ms = match ms_until(&claims["exp"]).ok_or("the token has no expiration time")? {
            left_ms @ 1.. => left_ms,
            overdue_ms => overdue_ms + skew_ms,
        };
        match left_ms {
            1.. => Ok(Duration::from_millis(left_ms.unsigned_abs())),
            _ => Err("the token has expired"),
        }
    }
}

/// CVE-2026-33557: claims are not even parsed unless a configured key has signed them. Keys and URLs in the header are ignored.
fn verified_claims(token: &str, keys: &KeySet) -> Result<Value, Rejection> {
    let (header, claims, signature) = token.split('.').collect_tuple().ok_or(MALFORMED)?;
    if header.len() > MAX_HEADER_BYTES {
        return Err("the token's header exceeds 16 KiB");
    }
    let signed = &token.as_bytes()[..header.len() + 1 + claims.len()];
    let json = |part| serde_json::from_slice::<Value>(&decode(part)?).ok();
    let header = json(header).ok_or(MALFORMED)?;
    if header.get("crit").is_some() {
        return Err("the token requires a JWS extension");
    }
    let algorithm = header["alg"].as_str().ok_or(MALFORMED)?;
    keys.verify(
        header["kid"].as_str(),
        algorithm,
        signed,
        &decode(signature).ok_or(MALFORMED)?,
    )?;
    json(claims).ok_or(MALFORMED)
}
