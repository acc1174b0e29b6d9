use itertools::Itertools;

use super::*;
use crate::settings::KEYS;

const SECURED: &str = "listeners=SASL_SSL://localhost:0\n";

/// The settings of a file, and its errors.
fn read(file: &str) -> (Settings, String) {
    let mut settings = Settings::default();
    let errors = [
        settings.take_properties(file.as_bytes(), "f"),
        settings.check(),
    ]
    .concat();
    (settings, errors.iter().join("\n"))
}

#[test]
fn a_mistake_is_an_error_exactly_if_security_is_enabled() {
    let authorizer =
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n";
    for (line, cause) in [
        (
            "ssl.client.auht=required",
            "did you mean `ssl.client.auth` or",
        ),
        (
            "ssl.client.auth=true",
            "expected none, requested or required",
        ),
        ("sasl.login.calss=x", "no setting `sasl.login.calss`"),
        (
            "listener.name.sasl_ssl.ssl.clientauth=required",
            "`listener.name.sasl_ssl.ssl.client.auth` or",
        ),
        (
            "listener.name.SASL_SSL.ssl.client.auth=required",
            "names no listener",
        ),
        (
            "listener.name.other.ssl.client.auth=required",
            "names no listener",
        ),
        (
            "listener.name.sasl_ssl.plian.sasl.jaas.config=x",
            "no setting",
        ),
        (
            "listener.name.sasl_ssl.plain.ssl.client.auth=required",
            "cannot have the prefix",
        ),
        ("connections.max.reauth.ms=1h", "expected a number"),
        (
            "principal.builder.class=com.example.Builder",
            "plug-ins are not supported",
        ),
        (r"ssl.truststore.location=C:\users", "malformed"),
        ("allow.everyone.if.no.acl.found=no", "true or false"),
    ] {
        let errors = read(&format!("{SECURED}{line}")).1;
        assert!(
            errors.starts_with("f, line 2: ") && errors.contains(cause),
            "{line}: {errors}"
        );
        assert_ne!(read(&format!("{authorizer}{line}")).1, "", "{line}");
        let (plaintext, errors) = read(line);
        // Without security, an invalid value is still an error, and the rest has no effect.
        assert_eq!(
            plaintext.passed_over().count() + errors.lines().count(),
            1,
            "{line}"
        );
    }
}

#[test]
fn the_most_specific_value_applies() {
    let key = "connections.max.reauth.ms";
    let (settings, errors) = read(&format!(
        "{SECURED}{key}=1\nlistener.name.sasl_ssl.{key}=2\nlistener.name.sasl_ssl.plain.{key}=3\nssl.provider=x"
    ));
    assert_eq!(errors, "");
    let [other, own] = ["SSL", "SASL_SSL"].map(|it| settings.security.of_listener(it));
    let scopes = [
        other,
        own.of_mechanism("OAUTHBEARER"),
        own.of_mechanism("PLAIN"),
    ];
    assert_eq!(scopes.map(|it| it.number(key)), [1, 2, 3]);
    assert!(settings.passed_over().eq(["ssl.provider"]));
}

#[test]
fn secrets_are_never_printed() {
    let secret_keys = fencepost_tls::SslConfig::KEYS
        .iter()
        .filter(|it| fencepost_tls::SslConfig::is_secret(it));
    let keys = secret_keys.chain(&[
        JAAS_CONFIG,
        INITIAL_CREDENTIALS,
        "ssl.key.pasword",
        "sasl.oauthbearer.client.credentials.client.secret",
    ]);
    let prefixes = [
        "",
        "listener.name.sasl_ssl.",
        "listener.name.sasl_ssl.plain.",
        "listener.name.x.",
        "x",
    ];
    let values = [
        "hunter2",
        r"hunter2\u",
        "-----BEGIN\nhunter2+a/b=\n-----END",
    ];
    for (start, key, prefix, value) in itertools::iproduct!(["", SECURED], keys, prefixes, values) {
        let (mut settings, errors) = read(&format!("{start}{prefix}{key}={value}"));
        let pairs = [":hunter2", " hunter2=="]
            .map(|it| settings.set_pair(&format!("{prefix}{key}{it}"), "--set"));
        let listed = KEYS.iter().map(|it| (it.get)(&settings)).collect_vec();
        let (overrides, ignored) = (
            settings.listener_overrides().collect_vec(),
            settings.passed_over().collect_vec(),
        );
        let printed =
            format!("{errors} {pairs:?} {listed:?} {overrides:?} {ignored:?} {settings:?}");
        assert!(!printed.contains("hunter2"), "{printed}");
    }
}

#[test]
fn kafka_variables_are_translated_as_in_container_images() {
    let take = |settings: &mut Settings, variables: &[(&str, &str)]| {
        let variables = variables
            .iter()
            .map(|&(name, value)| (name.to_owned(), value.to_owned()));
        [settings.take_kafka_environment(variables), settings.check()]
            .concat()
            .iter()
            .join("\n")
    };
    let mut secured = Settings::default();
    let variables = [
        ("KAFKA_LISTENERS", "SASL_SSL://localhost:0"),
        (
            "KAFKA_LISTENER_NAME_SASL__SSL_SCRAM___SHA___256_CONNECTIONS_MAX_REAUTH_MS",
            "7",
        ),
        ("KAFKA_HEAP_OPTS", "-Xmx1G"),
        ("KAFKA_UI_PORT_80_TCP", "a Kubernetes service link"),
        ("PATH", "/bin"),
    ];
    assert_eq!(take(&mut secured, &variables), "");
    assert!(secured.listener_overrides().eq([(
        "listener.name.sasl_ssl.scram-sha-256.connections.max.reauth.ms",
        "7"
    )]));
    let foreign = [("KAFKA_SOMETHING_ELSE", "1")];
    assert_eq!(take(&mut Settings::default(), &foreign), "");
    assert!(take(&mut secured, &foreign).contains("KAFKA_SOMETHING_ELSE: no setting"));
    let misspelt = [("KAFKA_AUTHORISER_CLASS_NAME", "x")];
    assert!(take(&mut Settings::default(), &misspelt).contains("did you mean"));
}
