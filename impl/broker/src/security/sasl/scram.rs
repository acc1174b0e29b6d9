//! SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, KIP-84), without channel binding.

use base64::prelude::{BASE64_STANDARD, Engine};
use subtle::ConstantTimeEq;

use super::gs2;
use super::mechanism::{
    Exchange, MALFORMED, Mechanism, Progress, Rejection, check_authorization_id,
};
use crate::security::credentials::{
    CredentialStore, ScramCredential, ScramMechanism, UsedCredential,
};

/// The first message is retained and echoed for a client that has proved nothing yet.
const MAX_FIRST_BYTES: usize = 4096;

pub(super) struct Scram {
    pub(super) mechanism: ScramMechanism,
    pub(super) credentials: CredentialStore,
}

struct ScramExchange<'a> {
    scram: &'a Scram,
    server_nonce: String,
    first: Option<FirstRound>,
    proved: Option<UsedCredential>,
}

/// The state established by the first round trip.
struct FirstRound {
    user: String,
    gs2_header: String,
    client_nonce: String,
    /// The start of the RFC's `AuthMessage`.
    transcript: String,
}

impl Mechanism for Scram {
    fn begin(&self, nonce: String) -> Box<dyn Exchange + '_> {
        Box::new(ScramExchange {
            scram: self,
            server_nonce: nonce,
            first: None,
            proved: None,
        })
    }

    fn may_be_stale(&self) -> bool {
        self.credentials.may_be_stale()
    }

    fn expects_update(&self) -> bool {
        self.credentials.expects_update()
    }
}

impl Exchange for ScramExchange<'_> {
    fn step(&mut self, message: &str, _now_ms: i64) -> Result<Progress, Rejection> {
        match self.first.take() {
            None => self.client_first(message),
            Some(first) => self.client_final(first, message),
        }
    }

    fn take_credential(&mut self) -> Option<UsedCredential> {
        self.proved.take()
    }
}

impl ScramExchange<'_> {
    fn client_first(&mut self, message: &str) -> Result<Progress, Rejection> {
        if message.len() > MAX_FIRST_BYTES {
            return Err("the first SCRAM message exceeds 4096 bytes");
        }
        let (authorization_id, bare) = gs2::split(message).ok_or(MALFORMED)?;
        let mut attributes = bare.split(',');
        let user = gs2::unescape(attribute(attributes.next(), "n=")?).ok_or(MALFORMED)?;
        let client_nonce = attribute(attributes.next(), "r=")?;
        if attributes.any(|it| it.eq_ignore_ascii_case("tokenauth=true")) {
            return Err("delegation tokens are not supported");
        }
        check_authorization_id(&authorization_id, &user)?;
        let ScramCredential {
            salt, iterations, ..
        } = self.credential(&user)?;
        let salt = BASE64_STANDARD.encode(salt);
        let challenge = format!(
            "r={client_nonce}{},s={salt},i={iterations}",
            self.server_nonce
        );
        self.first = Some(FirstRound {
            user,
            gs2_header: message[..message.len() - bare.len()].to_owned(),
            client_nonce: client_nonce.to_owned(),
            transcript: format!("{bare},{challenge}"),
        });
        Ok(Progress::Challenge(challenge))
    }

    fn client_final(&mut self, first: FirstRound, message: &str) -> Result<Progress, Rejection> {
        let (without_proof, proof) = message.rsplit_once(",p=").ok_or(MALFORMED)?;
        let proof = BASE64_STANDARD.decode(proof).map_err(|_| MALFORMED)?;
        let mut attributes = without_proof.split(',');
        if attribute(attributes.next(), "c=")? != BASE64_STANDARD.encode(&first.gs2_header) {
            return Err("the channel binding differs from the first message");
        }
        // CVE-2024-56128. librdkafka before 2.6.1 sends its own part twice (librdkafka#4895), which is just as fresh.
        let client_part = attribute(attributes.next(), "r=")?.strip_suffix(&self.server_nonce);
        if !client_part
            .is_some_and(|it| it == first.client_nonce || it == first.client_nonce.repeat(2))
        {
            return Err("the nonce differs from the challenge");
        }
        // Looked up again, so that an exchange that began before a password change cannot finish with the old password.
        let credential = self.credential(&first.user)?;
        let mechanism = self.scram.mechanism;
        let transcript = format!("{},{without_proof}", first.transcript);
        let signature = mechanism.hmac(&credential.stored_key, transcript.as_bytes());
        let client_key: Vec<u8> = proof.iter().zip(&signature).map(|(a, b)| a ^ b).collect();
        if proof.len() != signature.len()
            || mechanism
                .hash(&client_key)
                .ct_ne(&credential.stored_key)
                .into()
        {
            return Err("wrong password");
        }
        let verifier = mechanism.hmac(&credential.server_key, transcript.as_bytes());
        let store = &self.scram.credentials;
        self.proved = Some(store.watch(&first.user, mechanism, credential));
        Ok(Progress::Complete {
            message: format!("v={}", BASE64_STANDARD.encode(verifier)),
            user: first.user,
            lifetime: None,
        })
    }

    fn credential(&self, user: &str) -> Result<ScramCredential, Rejection> {
        let credential = self.scram.credentials.get(user, self.scram.mechanism);
        credential.ok_or("the user has no credential for this mechanism")
    }
}

fn attribute<'a>(text: Option<&'a str>, prefix: &str) -> Result<&'a str, Rejection> {
    let value = text.and_then(|it| it.strip_prefix(prefix));
    value.filter(|it| !it.is_empty()).ok_or(MALFORMED)
}
