//! OAUTHBEARER (RFC 7628, KIP-255) with signed JWTs (KIP-768). There is no unsecured mode.

use super::gs2;
use super::jwks::{KeySet, UNKNOWN_KEY};
use super::jwt::Validator;
use super::mechanism::{
    Exchange, MALFORMED, Mechanism, Progress, Rejection, check_authorization_id,
};
use crate::security::refreshed::Refreshed;

const SEPARATOR: char = '\x01';

pub(super) struct OAuthBearer {
    pub(super) validator: Validator,
    pub(super) keys: Refreshed<KeySet>,
}

impl Mechanism for OAuthBearer {
    fn begin(&self, _nonce: String) -> Box<dyn Exchange + '_> {
        Box::new(self)
    }
}

impl Exchange for &OAuthBearer {
    fn step(&mut self, message: &str, now_ms: i64) -> Result<Progress, Rejection> {
        let (authorization_id, token) = parse(message).ok_or(MALFORMED)?;
        match self.validator.validate(token, &self.keys.get(), now_ms) {
            Ok((user, lifetime)) => {
                check_authorization_id(&authorization_id, &user)?;
                Ok(Progress::Complete {
                    message: String::new(),
                    user,
                    lifetime: Some(lifetime),
                })
            }
            Err(rejection) => {
                if rejection == UNKNOWN_KEY {
                    // The provider may have rotated its keys.
                    self.keys.expedite();
                }
                Ok(Progress::Error(r#"{"status":"invalid_token"}"#, rejection))
            }
        }
    }
}

/// The authorization ID and the token. Extensions (KIP-342) are ignored.
fn parse(message: &str) -> Option<(String, &str)> {
    let (authorization_id, rest) = gs2::split(message)?;
    let pairs = rest.strip_prefix(SEPARATOR)?.strip_suffix(SEPARATOR)?;
    let auth = pairs
        .split(SEPARATOR)
        .find_map(|it| it.strip_prefix("auth="))?;
    let (scheme, token) = auth.split_once(' ')?;
    scheme
        .eq_ignore_ascii_case("bearer")
        .then(|| (authorization_id, token.trim()))
}
