use fencepost_storage::Random;

use super::*;
use crate::settings::Settings;

/// Applies space-separated pairs one by one, as `--set` does.
fn described(pairs: &str) -> Result<String, String> {
    let mut settings = Settings::default();
    for pair in pairs.split(' ') {
        settings
            .set_pair(pair, "--set")
            .map_err(|it| it.to_string())?;
    }
    let describe = |Listener {
                        name,
                        protocol,
                        address,
                        advertised: (host, port),
                    }| {
        format!(
            "{name} {} {} {host}:{port}",
            protocol.name(),
            address.port()
        )
    };
    Ok(settings
        .client_listeners()?
        .into_iter()
        .map(describe)
        .join(", "))
}

#[test]
fn the_lists_are_joined_by_name() {
    for (pairs, expected) in [
        ("listeners=[::1]:1", "PLAINTEXT PLAINTEXT 1 ::1:0"),
        (
            "listeners=PLAINTEXT://localhost:1",
            "PLAINTEXT PLAINTEXT 1 localhost:0",
        ),
        (
            "listeners=CONTROLLER://:2,ssl://localhost:1",
            "SSL SSL 1 localhost:0",
        ),
        (
            "advertised.listeners=OUT://b:4,SSL://a:3 listeners=SSL://:1,out://:2 listener.security.protocol.map=out:sasl_ssl",
            "SSL SSL 1 a:3, OUT SASL_SSL 2 b:4",
        ),
        (
            "listeners=RAFT://:2,SSL://:1 controller.listener.names=RAFT",
            "SSL SSL 1 0.0.0.0:0",
        ),
        (
            "listener.security.protocol.map=OUT:PLAINTEXT advertised.listeners=OUT://a:3",
            "PLAINTEXT PLAINTEXT 9092 a:3",
        ),
    ] {
        assert_eq!(described(pairs).as_deref(), Ok(expected));
    }
}

#[test]
fn a_bare_address_does_not_turn_security_off() {
    let moved = described("listeners=SASL_SSL://:1,SSL://:2 listeners=127.0.0.1:3");
    assert_eq!(
        moved.unwrap(),
        "SASL_SSL SASL_SSL 3 127.0.0.1:0, SSL SSL 2 0.0.0.0:0"
    );
}

#[test]
fn invalid_lists_are_rejected_with_the_cause() {
    for (pairs, cause) in [
        ("listeners=", "no client listener"),
        ("listeners=CONTROLLER://a:1", "no client listener"),
        ("listeners=a/b:1", "`a/b` is not a valid host"),
        ("listeners=PLAINTEXT://a", "a has no port"),
        ("listeners=a:", "a port from 0 to 65535"),
        ("listeners=a:65536", "a port from 0 to 65535"),
        ("listeners=OUT://:1", "has no entry for OUT"),
        ("listeners=SSL://:1,ssl://:2", "its own name"),
        ("listeners=SSL://:1,:2", "its own name"),
        (
            "advertised.listeners=SSL://a:1",
            "SSL, which is not in listeners",
        ),
        (
            "listener.security.protocol.map=A:SSL,A:PLAINTEXT",
            "NAME:PROTOCOL",
        ),
    ] {
        let error = described(pairs).expect_err(pairs);
        assert!(error.contains(cause), "{error}");
    }
}

/// For random input, an accepted listener occurs in the input and survives formatting and parsing.
#[test]
fn accepted_listeners_round_trip() {
    const PARTS: [&str; 16] = [
        "PLAINTEXT",
        "CONTROLLER",
        "SSL",
        "://",
        "//",
        ":",
        ",",
        "[",
        "]",
        "::1",
        "host",
        "10.0.0.1",
        "9092",
        "65536",
        " ",
        "\u{e9}",
    ];
    let first = |text: &str| ListenerSettings::default().set_advertised(text);
    let mut taken = 0;
    for seed in 0..20_000 {
        let mut random = Random::new(seed);
        let some = 1 + random.below(8);
        let parts = (0..some).map(|_| PARTS[random.below(16) as usize]);
        let text: String = parts.collect();
        if let Ok((host, port)) = first(&text) {
            taken += 1;
            assert!(text.contains(&host), "{text:?}: {host}");
            assert!(text.contains(&port.to_string()), "{text:?}: {port}");
            let again = first(&format(PLAINTEXT, &host, port));
            assert_eq!(again, Ok((host, port)), "{text:?}");
        }
    }
    assert!(taken > 50, "{taken}");
}

#[test]
fn the_ports_of_all_listeners_shift_together() {
    let file = "listeners=PLAINTEXT://127.0.0.1:9092,B://127.0.0.1:9192,C://127.0.0.1:0
        advertised.listeners=PLAINTEXT://a:19092,B://b:19192
        listener.security.protocol.map=B:PLAINTEXT,C:PLAINTEXT";
    let mut settings = Settings::default();
    assert_eq!(settings.take_properties(file.as_bytes(), "test"), []);
    assert_eq!(settings.shift_ports(2), Ok(()));
    let listeners = settings.client_listeners().unwrap();
    let ports = listeners
        .iter()
        .map(|it| (it.address.port(), it.advertised.1));
    assert_eq!(ports.collect_vec(), [(9094, 19094), (9194, 19194), (0, 0)]);
    assert_eq!(settings.shift_ports(50_000), Err(19194));
}
