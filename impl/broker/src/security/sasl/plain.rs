//! PLAIN (RFC 4616).

use std::collections::HashMap;

use itertools::Itertools;
use ring::digest::{Digest, SHA256, digest};
use subtle::ConstantTimeEq;

use super::mechanism::{
    Exchange, MALFORMED, Mechanism, Progress, Rejection, check_authorization_id,
};

/// CVE-2021-38153: passwords are compared as hashes and in constant time, which reveals neither a prefix nor the length.
pub(super) struct Plain(HashMap<String, Digest>);

impl Plain {
    pub(super) fn new(users: &[(&str, &str)]) -> Self {
        Self(
            users
                .iter()
                .map(|&(user, password)| (user.to_owned(), hash(password)))
                .collect(),
        )
    }
}

fn hash(password: &str) -> Digest {
    digest(&SHA256, password.as_bytes())
}

impl Mechanism for Plain {
    fn begin(&self, _nonce: String) -> Box<dyn Exchange + '_> {
        Box::new(self)
    }
}

impl Exchange for &Plain {
    fn step(&mut self, message: &str, _now_ms: i64) -> Result<Progress, Rejection> {
        let (authorization_id, user, password) =
            message.split('\0').collect_tuple().ok_or(MALFORMED)?;
        if user.is_empty() || password.is_empty() {
            return Err("empty user name or password");
        }
        let given = hash(password);
        let expected = self.0.get(user).ok_or("unknown user")?;
        if given.as_ref().ct_ne(expected.as_ref()).into() {
            return Err("wrong password");
        }
        check_authorization_id(authorization_id, user)?;
        Ok(Progress::Complete {
            message: String::new(),
            user: user.to_owned(),
            lifetime: None,
        })
    }
}
