//! Certificates as OpenSSL and keytool make them, judged by Kafka's TLS engine and by ours, as a client's, a broker's and a peer's.
//!
//! We must accept nothing that Kafka rejects. Where only Kafka accepts, the error must name the cause, and [`KAFKA_ONLY`] lists it.

use std::collections::BTreeSet;
use std::fs;
use std::io::{Seek, Write};
use std::path::{Path, PathBuf};
use std::process::Command;

use fencepost_tests::cpu;
use fencepost_tests::setup::{self, Missing};
use fencepost_tls::rustls::{ClientConnection, Connection, ServerConnection};
use fencepost_tls::{ClientAuth, SslConfig, describe};
use tempfile::TempDir;

/// Part of our error, for each kind of certificate that only Kafka accepts.
const KAFKA_ONLY: [&str; 3] = [
    // SHA-1, and CAs with RSA-PSS or short keys.
    "Sign it with SHA-256",
    // Java does not check the dates of a certificate that is itself in the trust store.
    "has expired",
    "the key is not RSA",
];

const P256: &str = "ec -pkeyopt ec_paramgen_curve:P-256";
const KEYS: [(&str, &str); 6] = [
    ("rsa", "rsa:2048"),
    ("pss", "rsa-pss -pkeyopt rsa_keygen_bits:2048"),
    ("p256", P256),
    ("p384", "ec -pkeyopt ec_paramgen_curve:P-384"),
    ("p521", "ec -pkeyopt ec_paramgen_curve:P-521"),
    ("ed25519", "ed25519"),
];
const CA: &str = "basicConstraints=critical,CA:TRUE";
const LEAF: &str = "basicConstraints=CA:FALSE";
/// Lines of an OpenSSL extension file, separated by `;`. Without any, the certificate has version 1.
const LEAF_EXTENSIONS: [&str; 17] = [
    "",
    LEAF,
    CA,
    "subjectAltName=DNS:localhost",
    "subjectAltName=DNS:other",
    "extendedKeyUsage=clientAuth",
    "extendedKeyUsage=serverAuth",
    "extendedKeyUsage=anyExtendedKeyUsage",
    "extendedKeyUsage=codeSigning;basicConstraints=CA:TRUE",
    "keyUsage=critical,digitalSignature",
    "keyUsage=critical,keyAgreement",
    "keyUsage=keyCertSign;basicConstraints=CA:TRUE",
    "nsCertType=client",
    "nsCertType=server",
    "certificatePolicies=critical,1.2.3.4;subjectAltName=DNS:localhost",
    "certificatePolicies=critical,1.2.3.4;subjectAltName=DNS:other",
    "1.2.3.4=critical,ASN1:NULL",
];
const ISSUER_EXTENSIONS: [&str; 7] = [
    "",
    CA,
    LEAF,
    "subjectKeyIdentifier=hash",
    "basicConstraints=CA:TRUE;keyUsage=keyCertSign",
    "basicConstraints=CA:TRUE;keyUsage=digitalSignature",
    "basicConstraints=CA:FALSE;keyUsage=keyCertSign",
];

/// A key store, and the trust store of the other side.
struct Case {
    description: String,
    key_store: String,
    trust_store: String,
}

/// A certificate in `NUMBER.crt`, with the name of its key's file.
#[derive(Clone)]
struct Certificate {
    number: usize,
    key: String,
    subject: String,
}

struct Generator {
    directory: TempDir,
    count: usize,
    cases: Vec<Case>,
}

impl Generator {
    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn run(&self, command: &str) {
        let words: Vec<_> = command.split_whitespace().collect();
        let mut run = Command::new(words[0]);
        let output = run.args(&words[1..]).current_dir(&self.directory).output();
        let output = output.expect(command);
        assert!(output.status.success(), "{command}: {output:?}");
    }

    fn key(&self, name: &str, kind: &str) -> String {
        self.run(&format!(
            "openssl req -new -newkey {kind} -nodes -subj /CN=x -keyout {name}.key -out unused.csr"
        ));
        format!("{name}.key")
    }

    /// Self-signed without an issuer.
    fn issue(
        &mut self,
        subject: &str,
        key: &str,
        issuer: Option<&Certificate>,
        extensions: &str,
        options: &str,
    ) -> Certificate {
        self.count += 1;
        let number = self.count;
        let signer = match issuer {
            Some(it) => format!("-CA {}.crt -CAkey {}", it.number, it.key),
            None => format!("-signkey {key}"),
        };
        fs::write(self.path("extensions"), extensions.replace(';', "\n")).unwrap();
        let extensions = if extensions.is_empty() {
            ""
        } else {
            "-extfile extensions"
        };
        self.run(&format!(
            "openssl req -new -key {key} -subj /CN={subject} -out request.csr"
        ));
        self.run(&format!(
            "openssl x509 -req -in request.csr {signer} -set_serial {number} -days 2 {extensions} {options} -out {number}.crt"
        ));
        Certificate {
            number,
            key: key.to_owned(),
            subject: subject.to_owned(),
        }
    }

    fn concatenate(&mut self, key: Option<&str>, certificates: &[&Certificate]) -> String {
        self.count += 1;
        let name = format!("{}.pem", self.count);
        let parts = key
            .map(str::to_owned)
            .into_iter()
            .chain(certificates.iter().map(|it| format!("{}.crt", it.number)));
        let parts: Vec<_> = parts.map(|it| fs::read(self.path(&it)).unwrap()).collect();
        fs::write(self.path(&name), parts.concat()).unwrap();
        name
    }

    fn case(&mut self, description: String, chain: &[&Certificate], trusted: &[&Certificate]) {
        let case = Case {
            description,
            key_store: self.concatenate(Some(&chain[0].key), chain),
            trust_store: self.concatenate(None, trusted),
        };
        self.cases.push(case);
    }

    fn keys_and_signatures(&mut self, root: &Certificate, leaf_key: &str) {
        for (name, kind) in KEYS {
            let key = self.key(name, kind);
            let leaf = self.issue("localhost", &key, Some(root), LEAF, "");
            // Kafka reads an Ed25519 key only from PKCS#12.
            let case = Case {
                description: format!("{name} key"),
                key_store: format!("{name}.p12"),
                trust_store: self.concatenate(None, &[root]),
            };
            let certificate = leaf.number;
            self.run(&format!("openssl pkcs12 -export -inkey {key} -in {certificate}.crt -passout pass:changeit -out {name}.p12"));
            self.cases.push(case);
            let ca = self.issue(name, &key, None, CA, "");
            let digests: &[_] = if name == "ed25519" {
                &[""]
            } else {
                &["-sha1", "-sha256", "-sha384", "-sha512"]
            };
            for digest in digests {
                for extensions in ["", LEAF] {
                    let leaf = self.issue("localhost", leaf_key, Some(&ca), extensions, digest);
                    self.case(
                        format!("{name} CA {digest} [{extensions}]"),
                        &[&leaf],
                        &[&ca],
                    );
                }
            }
        }
    }

    fn pss_salts(&mut self, leaf_key: &str) {
        let [ca, impostor] = ["signer", "impostor"]
            .map(|name| self.issue("signer", &self.key(name, "rsa:2048"), None, CA, ""));
        for (hash, salt) in [(256, "max"), (384, "20"), (512, "0"), (256, "digest")] {
            let options =
                format!("-sha{hash} -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:{salt}");
            let leaf = self.issue("localhost", leaf_key, Some(&ca), "", &options);
            self.case(format!("{options} with the trusted key"), &[&leaf], &[&ca]);
            self.case(
                format!("{options} with another key"),
                &[&leaf],
                &[&impostor],
            );
        }
    }

    fn extensions_and_pinning(&mut self, root: &Certificate, key: &str) {
        let other_key = self.key("other", P256);
        let intermediate = self.issue("intermediate", &other_key, Some(root), CA, "");
        let impostor = self.issue(&root.subject, &other_key, None, CA, "");
        for (extensions, options) in LEAF_EXTENSIONS
            .map(|it| (it, ""))
            .into_iter()
            .chain([("", "-days -1"), (LEAF, "-days -1")])
        {
            let name = format!("[{extensions}] {options}");
            let leaf = self.issue("localhost", key, Some(root), extensions, options);
            self.case(format!("{name} from the CA"), &[&leaf], &[root]);
            self.case(format!("{name} sent with the CA"), &[&leaf, root], &[root]);
            self.case(
                format!("{name} from a CA with the trusted name"),
                &[&leaf, root],
                &[&impostor],
            );
            let leaf = self.issue("localhost", key, Some(&intermediate), extensions, options);
            self.case(
                format!("{name} with an intermediate"),
                &[&leaf, &intermediate],
                &[root],
            );
            self.case(
                format!("{name} without its intermediate"),
                &[&leaf],
                &[root],
            );
            let leaf = self.issue("localhost", key, None, extensions, options);
            self.case(format!("{name} self-signed and pinned"), &[&leaf], &[&leaf]);
        }
    }

    fn issuers(&mut self, root: &Certificate, key: &str) {
        let issuer_key = self.key("issuer", P256);
        for issuer_extensions in ISSUER_EXTENSIONS {
            for parent in [None, Some(root)] {
                let issuer = self.issue("issuer", &issuer_key, parent, issuer_extensions, "");
                for extensions in ["", LEAF, CA] {
                    let leaf = self.issue("localhost", key, Some(&issuer), extensions, "");
                    let name = format!(
                        "[{extensions}] from [{issuer_extensions}] below {:?}",
                        parent.map(|it| &it.subject)
                    );
                    self.case(format!("{name}, which is trusted"), &[&leaf], &[&issuer]);
                    self.case(format!("{name}, which is sent"), &[&leaf, &issuer], &[root]);
                }
            }
        }
    }

    fn keytool(&mut self) {
        let keytool = "keytool -J-XX:TieredStopAtLevel=1 -storepass changeit -alias a";
        for (algorithm, format) in [
            ("EC", "PKCS12"),
            ("EC -groupname secp384r1", "JKS"),
            ("EC -groupname secp521r1", "PKCS12"),
            ("RSA", "JKS"),
        ] {
            self.count += 1;
            let (key_store, trust_store) =
                (format!("{}.jks", self.count), format!("{}.pem", self.count));
            self.run(&format!(
                "{keytool} -genkeypair -keyalg {algorithm} -dname CN=localhost -keypass changeit -storetype {format} -keystore {key_store}"
            ));
            self.run(&format!(
                "{keytool} -exportcert -rfc -keystore {key_store} -file {trust_store}"
            ));
            let description = format!("keytool {algorithm} {format}");
            self.cases.push(Case {
                description,
                key_store,
                trust_store,
            });
        }
    }
}

/// The protocol, and the key store and trust store of the server and of the client.
type Handshake = (&'static str, [PathBuf; 4]);

fn ssl_config(protocol: &str, keys: &Path, trust: &Path) -> SslConfig {
    let mut config = SslConfig::default();
    for (key, value) in [
        ("ssl.enabled.protocols", protocol),
        ("ssl.keystore.location", keys.to_str().unwrap()),
        ("ssl.keystore.password", "changeit"),
        ("ssl.truststore.location", trust.to_str().unwrap()),
    ] {
        config.set(key, value).unwrap();
    }
    config
}

/// Whether a cluster member with these stores starts without an error or a warning.
fn starts_as_peer((protocol, [keys, trust, ..]): &Handshake) -> bool {
    let checked = ssl_config(protocol, keys, trust).check_as_peer("localhost");
    matches!(checked, Ok(None))
}

fn ours(
    (protocol, [server_keys, server_trust, client_keys, client_trust]): &Handshake,
) -> Result<(), String> {
    let config = |keys, trust| ssl_config(protocol, keys, trust);
    let server = config(server_keys, server_trust).server_config(ClientAuth::Required);
    let client = config(client_keys, client_trust).client_config();
    let client = ClientConnection::new(
        client.map_err(|it| it.to_string())?,
        "localhost".try_into().unwrap(),
    );
    let server = ServerConnection::new(server.map_err(|it| it.to_string())?);
    let (mut from, mut to) = (
        Connection::from(client.unwrap()),
        Connection::from(server.unwrap()),
    );
    while from.is_handshaking() || to.is_handshaking() {
        let mut bytes = Vec::new();
        from.write_tls(&mut bytes).unwrap();
        assert!(!bytes.is_empty(), "the handshake is stuck");
        let mut rest = &bytes[..];
        while !rest.is_empty() {
            to.read_tls(&mut rest).unwrap();
            to.process_new_packets().map_err(|it| describe(&it))?;
        }
        std::mem::swap(&mut from, &mut to);
    }
    Ok(())
}

fn kafkas(handshakes: &[(String, Handshake)]) -> Vec<String> {
    let mut input = tempfile::tempfile().unwrap();
    for (_, (protocol, stores)) in handshakes {
        let stores = stores.each_ref().map(|it| it.display().to_string());
        writeln!(input, "{protocol}\t{}", stores.join("\t")).unwrap();
    }
    input.rewind().unwrap();
    let output = setup::java("java-4.4.0", "Handshakes")
        .stdin(input)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    let lines = String::from_utf8(output.stdout).unwrap();
    lines.lines().map(str::to_owned).collect()
}

#[test]
#[ignore = "long"]
fn we_accept_the_certificates_that_kafka_accepts_and_no_others() {
    let _cores = cpu::reserve(1);
    let has_openssl = Command::new("openssl")
        .arg("version")
        .output()
        .map_err(|_| Missing("install openssl".to_owned()));
    if let Err(Missing(reason)) = has_openssl.and_then(|_| setup::install("java")) {
        return setup::skip("the comparison of certificates with Kafka", &reason);
    }
    let mut generator = Generator {
        directory: TempDir::new().unwrap(),
        count: 0,
        cases: Vec::new(),
    };
    let (root_key, key) = (generator.key("root", P256), generator.key("leaf", P256));
    let root = generator.issue("root", &root_key, None, CA, "");
    let control = generator.issue("localhost", &key, Some(&root), LEAF, "");
    generator.case("control".to_owned(), &[&control], &[&root]);
    generator.keys_and_signatures(&root, &key);
    generator.extensions_and_pinning(&root, &key);
    generator.issuers(&root, &key);
    generator.pss_salts(&key);
    generator.keytool();

    let control = &generator.cases[0];
    let mut handshakes = Vec::new();
    for case in &generator.cases {
        for (role, server, client) in [
            ("broker", case, control),
            ("client", control, case),
            ("peer", case, case),
        ] {
            let stores = [
                &server.key_store,
                &client.trust_store,
                &client.key_store,
                &server.trust_store,
            ];
            // The versions differ in the handshake's signature, not in the validation of a chain.
            let signs_differently =
                case.description.ends_with(" key") || case.description.starts_with("[]");
            for protocol in ["TLSv1.3"]
                .into_iter()
                .chain(signs_differently.then_some("TLSv1.2"))
            {
                let description = format!("{role}, {protocol}: {}", case.description);
                handshakes.push((description, (protocol, stores.map(|it| generator.path(it)))));
            }
        }
    }
    let verdicts = kafkas(&handshakes);
    assert_eq!(verdicts.len(), handshakes.len());
    let (mut wrong, mut causes, mut accepted) = (Vec::new(), BTreeSet::new(), 0);
    for ((description, handshake), kafka) in handshakes.iter().zip(verdicts) {
        let result = ours(handshake);
        if description.starts_with("peer") && starts_as_peer(handshake) != result.is_ok() {
            wrong.push(format!(
                "{description}: the check at startup contradicts {result:?}"
            ));
        }
        match (result, kafka == "accepted") {
            (Ok(()), true) => accepted += 1,
            (Err(_), false) => {}
            (Ok(()), false) => wrong.push(format!("{description}: we accepted, Kafka {kafka}")),
            (Err(error), true) => match KAFKA_ONLY.iter().find(|it| error.contains(*it)) {
                Some(cause)
                    if !description.ends_with(" key") || description.ends_with("pss key") =>
                {
                    _ = causes.insert(cause)
                }
                _ => wrong.push(format!("{description}: Kafka accepted, but {error}")),
            },
        }
    }
    println!(
        "{} handshakes, of which both accept {accepted}",
        handshakes.len()
    );
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert_eq!(causes, KAFKA_ONLY.iter().collect());
    assert!(accepted > handshakes.len() / 3);
}
