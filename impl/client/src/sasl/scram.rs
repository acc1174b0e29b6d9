//! SCRAM (RFC 5802, KIP-84). Like Kafka, it applies no SASLprep.

use std::io;
use std::num::NonZeroU32;
use std::ops::RangeInclusive;

use base64::prelude::{BASE64_STANDARD, Engine};
use ring::{digest, hmac, pbkdf2, rand};

use super::{Login, rejected};

/// Fewer would make the proof easy to crack; more would let a server stall the client.
const ITERATIONS: RangeInclusive<u32> = 4096..=1_000_000;

pub(crate) struct Mechanism {
    pub(super) name: &'static str,
    hmac: hmac::Algorithm,
    pbkdf2: pbkdf2::Algorithm,
}

pub(crate) static SHA_256: Mechanism = Mechanism {
    name: "SCRAM-SHA-256",
    hmac: hmac::HMAC_SHA256,
    pbkdf2: pbkdf2::PBKDF2_HMAC_SHA256,
};
pub(crate) static SHA_512: Mechanism = Mechanism {
    name: "SCRAM-SHA-512",
    hmac: hmac::HMAC_SHA512,
    pbkdf2: pbkdf2::PBKDF2_HMAC_SHA512,
};

impl std::fmt::Debug for Mechanism {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

pub(super) fn nonce() -> io::Result<String> {
    let random = rand::generate::<[u8; 24]>(&rand::SystemRandom::new());
    Ok(BASE64_STANDARD.encode(
        random
            .map_err(|_| io::Error::other("the system has no source of randomness"))?
            .expose(),
    ))
}

impl Mechanism {
    pub(super) fn authenticate(
        &self,
        login: &Login,
        nonce: &str,
        mut step: impl FnMut(String) -> io::Result<String>,
    ) -> io::Result<()> {
        let name = login
            .username
            .expose()
            .replace('=', "=3D")
            .replace(',', "=2C");
        let client_first = format!("n={name},r={nonce}");
        let server_first = step(format!("n,,{client_first}"))?;
        let (nonce, salt, iterations) = challenge(&server_first, nonce).ok_or_else(|| {
            rejected("the broker's SCRAM challenge has an invalid nonce, salt or iteration count")
        })?;

        let hash = self.hmac.digest_algorithm();
        let mut salted = vec![0; hash.output_len()];
        pbkdf2::derive(
            self.pbkdf2,
            iterations,
            &salt,
            login.password.expose().as_bytes(),
            &mut salted,
        );
        let key = |bytes: &[u8]| hmac::Key::new(self.hmac, bytes);
        let client_key = hmac::sign(&key(&salted), b"Client Key");
        let server_key = hmac::sign(&key(&salted), b"Server Key");
        let stored_key = digest::digest(hash, client_key.as_ref());

        let client_final = format!("c=biws,r={nonce}");
        let transcript = format!("{client_first},{server_first},{client_final}");
        let signature = hmac::sign(&key(stored_key.as_ref()), transcript.as_bytes());
        let proof: Vec<u8> = std::iter::zip(client_key.as_ref(), signature.as_ref())
            .map(|(a, b)| a ^ b)
            .collect();
        let server_final = step(format!(
            "{client_final},p={}",
            BASE64_STANDARD.encode(proof)
        ))?;

        let verifier = server_final
            .split(',')
            .find_map(|it| BASE64_STANDARD.decode(it.strip_prefix("v=")?).ok());
        hmac::verify(
            &key(server_key.as_ref()),
            transcript.as_bytes(),
            &verifier.unwrap_or_default(),
        )
        .map_err(|_| rejected("the broker's SCRAM signature is invalid"))
    }
}

fn challenge<'a>(message: &'a str, client_nonce: &str) -> Option<(&'a str, Vec<u8>, NonZeroU32)> {
    let mut attributes = message.split(',');
    let mut next = |name: &str| attributes.next()?.strip_prefix(name);
    let nonce = next("r=").filter(|it| it.starts_with(client_nonce))?;
    let salt = BASE64_STANDARD.decode(next("s=")?).ok()?;
    let iterations = next("i=")?
        .parse()
        .ok()
        .filter(|it| ITERATIONS.contains(it))?;
    Some((nonce, salt, NonZeroU32::new(iterations)?))
}

#[cfg(test)]
mod tests {
    use fencepost_tls::Secret;

    use super::*;

    // The test vector of RFC 7677.
    const FIRST: &str =
        "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
    const FINAL: &str = "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=";

    /// Whether the client accepts these messages, and how many it has sent.
    fn run(server: [&str; 2]) -> (bool, usize) {
        let login = Login {
            username: Secret::new("user"),
            password: Secret::new("pencil"),
        };
        let mut sent = 0;
        let result = SHA_256.authenticate(&login, "rOprNGfwEbeRWgbNEkqO", |_| {
            sent += 1;
            Ok(server[sent - 1].to_owned())
        });
        (result.is_ok(), sent)
    }

    #[test]
    fn the_server_must_prove_that_it_knows_the_password() {
        assert_eq!(run([FIRST, FINAL]), (true, 2));
        for wrong in ["", "v=", "e=other-error", &FINAL.replace('6', "7")] {
            assert_eq!(run([FIRST, wrong]), (false, 2), "{wrong}");
        }
    }

    #[test]
    fn an_invalid_challenge_gets_no_proof() {
        let changed =
            [("rOpr", "x"), ("4096", "4000000000")].map(|(from, to)| FIRST.replace(from, to));
        let truncated = (0..FIRST.len()).map(|end| FIRST[..end].to_owned());
        for challenge in truncated.chain(changed) {
            assert_eq!(run([&challenge, FINAL]), (false, 1), "{challenge}");
        }
    }
}
