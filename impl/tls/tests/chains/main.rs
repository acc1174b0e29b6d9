//! Generated certificate chains, validated in our handshake and by the JDK. `FENCEPOST_CHAINS` sets their number.

mod generator;

use std::collections::BTreeMap;
use std::io::{self, Seek, Write};
use std::process::Command;
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine};
use fencepost_tls::rustls::pki_types::PrivatePkcs8KeyDer;
use fencepost_tls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use fencepost_tls::rustls::{ClientConnection, Connection, ServerConnection};
use fencepost_tls::{ClientAuth, SslConfig, describe, provider};
use generator::Case;
use rcgen::KeyPair;

fn pem(certificates: &[Vec<u8>]) -> String {
    let blocks = certificates.iter().map(|der| {
        let text = BASE64_STANDARD.encode(der);
        format!("-----BEGIN CERTIFICATE-----\n{text}\n-----END CERTIFICATE-----\n")
    });
    blocks.collect()
}

/// The other side presents `control`, which is trusted as it is.
fn ours(case: &Case, key: &KeyPair, control: &[u8]) -> Result<(), String> {
    let control = [control.to_vec()];
    let mut config = SslConfig::default();
    for (name, value) in [
        ("ssl.keystore.key", key.serialize_pem()),
        ("ssl.keystore.certificate.chain", pem(&control)),
        (
            "ssl.truststore.certificates",
            pem(&case.trusted) + &pem(&control),
        ),
    ] {
        config.set(name, &value).unwrap();
    }
    let mut server = Arc::unwrap_or_clone(config.server_config(ClientAuth::Required).unwrap());
    let mut client = Arc::unwrap_or_clone(config.client_config().unwrap());
    // A key store would not load some of the chains.
    let key = PrivatePkcs8KeyDer::from(key.serialize_der());
    let key = provider().key_provider.load_private_key(key.into());
    let chain = case.chain.iter().cloned().map(Into::into).collect();
    let presented = Arc::new(SingleCertAndKey::from(CertifiedKey::new(
        chain,
        key.unwrap(),
    )));
    match case.host {
        Some(_) => server.cert_resolver = presented,
        None => client.client_auth_cert_resolver = presented,
    }
    let host = case.host.unwrap_or("control").try_into().unwrap();
    let mut from = Connection::from(ClientConnection::new(client.into(), host).unwrap());
    let mut to = Connection::from(ServerConnection::new(server.into()).unwrap());
    while from.is_handshaking() || to.is_handshaking() {
        let mut bytes = Vec::new();
        from.write_tls(&mut bytes).unwrap();
        assert!(!bytes.is_empty(), "the handshake is stuck");
        let mut rest = &bytes[..];
        while !rest.is_empty() {
            to.read_tls(&mut rest).unwrap();
            to.process_new_packets().map_err(|error| describe(&error))?;
        }
        std::mem::swap(&mut from, &mut to);
    }
    Ok(())
}

fn javas(cases: &[Case]) -> io::Result<Vec<String>> {
    let mut input = tempfile::tempfile().unwrap();
    for case in cases {
        let [trusted, chain] = [&case.trusted, &case.chain].map(|certificates| {
            Vec::from_iter(certificates.iter().map(|der| BASE64_STANDARD.encode(der))).join(",")
        });
        writeln!(input, "{}\t{trusted}\t{chain}", case.host.unwrap_or("")).unwrap();
    }
    input.rewind().unwrap();
    let output = Command::new("java")
        .arg("--add-exports=java.base/sun.security.util=ALL-UNNAMED")
        .args(["-XX:+UseSerialGC", "tests/chains/Chains.java"])
        .stdin(input)
        .output()?;
    assert!(output.status.success(), "{output:?}");
    let lines = String::from_utf8(output.stdout).unwrap();
    Ok(lines.lines().map(str::to_owned).collect())
}

#[test]
fn we_accept_the_chains_that_java_accepts_and_no_others() {
    let count = std::env::var("FENCEPOST_CHAINS").map_or(1000, |text| text.parse().unwrap());
    let keys =
        std::array::from_fn(|_| KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap());
    let control = rcgen::CertificateParams::new(["control".to_owned()]).unwrap();
    let control = control.self_signed(&keys[0]).unwrap();
    let cases = Vec::from_iter((0..count).map(|seed| generator::generate(seed, &keys)));
    let verdicts = match javas(&cases) {
        Ok(verdicts) => verdicts,
        Err(error) => {
            let is_required = std::env::var("FENCEPOST_REQUIRE_ALL").is_ok_and(|all| all == "1");
            assert!(!is_required, "cannot run java: {error}");
            return writeln!(io::stderr(), "SKIPPED: generated chains: install a JDK").unwrap();
        }
    };
    assert_eq!(verdicts.len(), cases.len());
    let (mut wrong, mut outcomes) = (Vec::new(), BTreeMap::<_, u64>::new());
    for (seed, (case, java)) in cases.iter().zip(verdicts).enumerate() {
        // JDK 17.0.15 crashes on some mixtures of IPv4 and IPv6, which 17.0.21 and 25 validate.
        if java.contains("ArrayIndexOutOfBoundsException") {
            continue;
        }
        let result = ours(case, &keys[0], control.der());
        let outcome = (result.is_ok(), java == "accepted");
        *outcomes.entry((case.theme, outcome)).or_default() += 1;
        if outcome == (true, false) || outcome == (false, true) && !case.may_be_stricter {
            let (theme, host) = (case.theme, case.host);
            println!(
                "seed {seed}: chain, then trust store\n{}{}",
                pem(&case.chain),
                pem(&case.trusted)
            );
            wrong.push(format!(
                "seed {seed}, {theme:?}, {host:?}: {result:?}, but Java {java}"
            ));
        }
    }
    println!("by theme and whether we and Java accept: {outcomes:?}");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    for case in &cases {
        for agreement in [(true, true), (false, false)] {
            assert!(
                outcomes[&(case.theme, agreement)] > count / 200,
                "{:?}",
                case.theme
            );
        }
    }
}
