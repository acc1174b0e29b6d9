//! Stored SCRAM credentials (RFC 5802, KIP-554).

use std::collections::BTreeMap;
use std::fmt;
use std::num::NonZeroU32;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ring::{digest, hmac, pbkdf2};
use tokio::sync::watch;

/// The iteration counts that Kafka accepts.
pub(crate) const ITERATIONS: RangeInclusive<u32> = 4096..=16384;

/// Numbered as on the wire.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum ScramMechanism {
    Sha256 = 1,
    Sha512 = 2,
}

impl ScramMechanism {
    pub(crate) const ALL: [Self; 2] = [Self::Sha256, Self::Sha512];

    pub(crate) fn from_code(code: i8) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.code() == code)
    }

    pub(crate) fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.name() == name)
    }

    pub(crate) fn code(self) -> i8 {
        self as i8
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Sha256 => "SCRAM-SHA-256",
            Self::Sha512 => "SCRAM-SHA-512",
        }
    }

    pub(super) fn hmac(self, key: &[u8], data: &[u8]) -> Vec<u8> {
        hmac::sign(&hmac::Key::new(self.algorithm(), key), data)
            .as_ref()
            .to_vec()
    }

    pub(super) fn hash(self, data: &[u8]) -> Vec<u8> {
        digest::digest(self.algorithm().digest_algorithm(), data)
            .as_ref()
            .to_vec()
    }

    /// As in Kafka, the password is not normalized with SASLprep.
    pub(super) fn salted_password(
        self,
        password: &str,
        salt: &[u8],
        iterations: NonZeroU32,
    ) -> Vec<u8> {
        let algorithm = match self {
            Self::Sha256 => pbkdf2::PBKDF2_HMAC_SHA256,
            Self::Sha512 => pbkdf2::PBKDF2_HMAC_SHA512,
        };
        let mut salted = vec![0; self.algorithm().digest_algorithm().output_len()];
        pbkdf2::derive(
            algorithm,
            iterations,
            salt,
            password.as_bytes(),
            &mut salted,
        );
        salted
    }

    fn algorithm(self) -> hmac::Algorithm {
        match self {
            Self::Sha256 => hmac::HMAC_SHA256,
            Self::Sha512 => hmac::HMAC_SHA512,
        }
    }
}

/// Verifies a password, but does not suffice to log in.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct ScramCredential {
    pub(crate) salt: Vec<u8>,
    pub(crate) stored_key: Vec<u8>,
    pub(crate) server_key: Vec<u8>,
    pub(crate) iterations: u32,
}

impl ScramCredential {
    pub(crate) fn from_salted_password(
        mechanism: ScramMechanism,
        salt: Vec<u8>,
        salted: &[u8],
        iterations: u32,
    ) -> Self {
        Self {
            salt,
            stored_key: mechanism.hash(&mechanism.hmac(salted, b"Client Key")),
            server_key: mechanism.hmac(salted, b"Server Key"),
            iterations,
        }
    }
}

impl fmt::Debug for ScramCredential {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("ScramCredential")
            .field("iterations", &self.iterations)
            .finish_non_exhaustive()
    }
}

/// Credentials by user name and mechanism.
pub(crate) type ScramUsers = BTreeMap<(String, ScramMechanism), ScramCredential>;

/// The credentials that connections authenticate against. Clones share them across threads.
#[derive(Clone, Debug, Default)]
pub(crate) struct CredentialStore {
    users: watch::Sender<ScramUsers>,
    may_be_stale: Arc<AtomicBool>,
    is_isolated: Arc<AtomicBool>,
}

impl CredentialStore {
    pub(crate) fn get(&self, user: &str, mechanism: ScramMechanism) -> Option<ScramCredential> {
        let users = self.users.borrow();
        users.get(&(user.to_owned(), mechanism)).cloned()
    }

    /// `None` deletes the credential.
    pub(crate) fn set(
        &self,
        user: &str,
        mechanism: ScramMechanism,
        credential: Option<ScramCredential>,
    ) {
        let key = (user.to_owned(), mechanism);
        self.users.send_modify(|users| match credential {
            Some(credential) => drop(users.insert(key, credential)),
            None => drop(users.remove(&key)),
        });
    }

    pub(crate) fn replace(&self, users: ScramUsers) {
        self.users.send_replace(users);
    }

    /// Follows the credential with which a client has authenticated.
    pub(crate) fn watch(
        &self,
        user: &str,
        mechanism: ScramMechanism,
        credential: ScramCredential,
    ) -> UsedCredential {
        UsedCredential {
            users: self.users.subscribe(),
            key: (user.to_owned(), mechanism),
            credential,
        }
    }

    /// Whether this is a cluster member that may have missed changes.
    pub(crate) fn may_be_stale(&self) -> bool {
        self.may_be_stale.load(Ordering::SeqCst)
    }

    pub(crate) fn set_may_be_stale(&self, value: bool) {
        self.may_be_stale.store(value, Ordering::SeqCst);
    }

    /// Whether those changes are worth waiting for. Java's clients query no other broker during a login.
    pub(crate) fn expects_update(&self) -> bool {
        self.may_be_stale() && !self.is_isolated.load(Ordering::SeqCst)
    }

    pub(crate) fn set_isolated(&self, value: bool) {
        self.is_isolated.store(value, Ordering::SeqCst);
    }
}

/// The stored credential on which a connection's session rests.
#[derive(Debug)]
pub(crate) struct UsedCredential {
    users: watch::Receiver<ScramUsers>,
    key: (String, ScramMechanism),
    credential: ScramCredential,
}

impl UsedCredential {
    /// Waits until it is deleted or replaced. A node that catches up cannot tell a new password from a deletion and a new user.
    pub(crate) async fn revoked(mut self) {
        let is_revoked = |users: &ScramUsers| users.get(&self.key) != Some(&self.credential);
        // It fails only once the broker has stopped.
        let _ = self.users.wait_for(is_revoked).await;
    }
}

/// 128 unpredictable bits in hexadecimal, for a salt or a nonce.
pub(crate) fn random_text() -> String {
    let random = ring::rand::generate::<[u8; 16]>(&ring::rand::SystemRandom::new());
    let bytes = random
        .expect("the operating system provides random numbers")
        .expose();
    format!("{:032x}", u128::from_be_bytes(bytes))
}
