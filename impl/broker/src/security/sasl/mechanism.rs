//! The interface between the Kafka framing of SASL and its mechanisms.

use std::time::Duration;

use crate::security::credentials::UsedCredential;

/// The reason for the broker's log. It is a constant so that it cannot contain a credential. Clients do not receive it.
pub(super) type Rejection = &'static str;

pub(super) const MALFORMED: Rejection = "malformed SASL message";

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Progress {
    Challenge(String),
    /// The client is rejected after it acknowledges this challenge.
    Error(&'static str, Rejection),
    Complete {
        message: String,
        user: String,
        /// How long the credential stays valid, if it expires.
        lifetime: Option<Duration>,
    },
}

pub(super) trait Mechanism: Send + Sync {
    /// `nonce` is unique to the exchange.
    fn begin(&self, nonce: String) -> Box<dyn Exchange + '_>;

    /// Whether another node might accept credentials that this one rejects.
    fn may_be_stale(&self) -> bool {
        false
    }

    /// Whether that will probably end soon.
    fn expects_update(&self) -> bool {
        false
    }
}

/// One authentication attempt. Only [`Progress::Challenge`] continues it.
pub(super) trait Exchange: Send + Sync {
    /// `now_ms` is the Unix time.
    fn step(&mut self, message: &str, now_ms: i64) -> Result<Progress, Rejection>;

    /// After [`Progress::Complete`], the credential that was proved, if an administrator can revoke it.
    fn take_credential(&mut self) -> Option<UsedCredential> {
        None
    }
}

/// CVE-2017-12610: a client cannot act as another user.
pub(super) fn check_authorization_id(id: &str, user: &str) -> Result<(), Rejection> {
    match id.is_empty() || id == user {
        true => Ok(()),
        false => Err("the authorization ID differs from the user name"),
    }
}
