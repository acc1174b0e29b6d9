//! Selects the plaintext client listener from one of Kafka's listener lists.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};

const PLAINTEXT: &str = "PLAINTEXT";
const PROTOCOLS: [&str; 4] = [PLAINTEXT, "SSL", "SASL_PLAINTEXT", "SASL_SSL"];

/// The roles and protocols of named listeners.
#[derive(Clone, Debug, Default)]
pub(super) struct Names {
    /// `controller.listener.names`.
    controllers: Vec<String>,
    /// `listener.security.protocol.map`.
    protocols: BTreeMap<String, String>,
}

/// The non-empty items of a comma-separated list.
fn entries(text: &str) -> impl Iterator<Item = &str> {
    text.split(',').map(str::trim).filter(|it| !it.is_empty())
}

impl Names {
    pub(super) fn set_controllers(&mut self, text: &str) {
        self.controllers = entries(text).map(str::to_uppercase).collect();
    }

    pub(super) fn controllers(&self) -> String {
        self.controllers.join(",")
    }

    /// Returns `None` for a malformed map or an unknown protocol.
    pub(super) fn set_protocols(&mut self, text: &str) -> Option<()> {
        let protocol = |entry: &str| {
            let (name, protocol) = entry.split_once(':')?;
            let protocol = protocol.trim().to_uppercase();
            let is_known = PROTOCOLS.contains(&protocol.as_str());
            is_known.then(|| (name.trim().to_uppercase(), protocol))
        };
        self.protocols = entries(text).map(protocol).collect::<Option<_>>()?;
        Some(())
    }

    pub(super) fn protocols(&self) -> String {
        let pairs = self.protocols.iter();
        let pairs: Vec<_> = pairs.map(|(name, it)| format!("{name}:{it}")).collect();
        pairs.join(",")
    }

    /// Why a value of `listeners` or `advertised.listeners` is invalid. `None` for other keys.
    pub(super) fn diagnose(&self, key: &str, text: &str) -> Option<String> {
        let is_advertised = match key {
            "listeners" => false,
            "advertised.listeners" => true,
            _ => return None,
        };
        match self.pick(text) {
            Ok((host, _)) if is_advertised => {
                host.is_empty().then(|| "the host is missing".to_owned())
            }
            Ok(picked) => resolve(picked).err(),
            Err(why) => Some(why),
        }
    }

    /// The host and port of the client listener. An address without a listener name is PLAINTEXT.
    ///
    /// # Errors
    /// The list does not have exactly one client listener, or that is not plaintext.
    pub(super) fn pick(&self, text: &str) -> Result<(String, u16), String> {
        let mut ours = Vec::new();
        for entry in entries(text) {
            let (name, address) = entry.split_once("://").unwrap_or((PLAINTEXT, entry));
            let name = name.to_uppercase();
            if name == "CONTROLLER" || self.controllers.contains(&name) {
                continue;
            }
            let protocol = self.protocols.get(&name).unwrap_or(&name);
            if !PROTOCOLS.contains(&protocol.as_str()) {
                return Err(format!(
                    "listener.security.protocol.map has no entry for {name}"
                ));
            }
            if protocol != PLAINTEXT {
                return Err(format!(
                    "{entry} requires {protocol}, which is not supported"
                ));
            }
            ours.push((entry, address));
        }
        match ours[..] {
            [] => Err("the list has no PLAINTEXT://HOST:PORT".to_owned()),
            [(_, address)] => host_and_port(address),
            [(one, _), (other, _), ..] => Err(format!(
                "only one client listener is supported: keep {one} or {other}"
            )),
        }
    }
}

/// Parses `HOST:PORT`, removing the brackets of an IPv6 host.
///
/// # Errors
/// The host or the port is malformed.
pub(super) fn host_and_port(address: &str) -> Result<(String, u16), String> {
    let parts = address.rsplit_once(':');
    let (host, port) = parts.ok_or_else(|| format!("{address} has no port"))?;
    let is_number = port.chars().all(|it| it.is_ascii_digit());
    let port = port.parse().ok().filter(|_| is_number);
    let port = port.ok_or_else(|| format!("{address} does not end in a port from 0 to 65535"))?;
    let bare = host.strip_prefix('[').and_then(|it| it.strip_suffix(']'));
    let bare = bare.unwrap_or(host);
    // The characters that Kafka allows in a host.
    let is_legal = |it: char| it.is_ascii_alphanumeric() || "-%._:".contains(it);
    if bare.chars().all(is_legal) {
        Ok((bare.to_owned(), port))
    } else {
        Err(format!("`{host}` is not a valid host"))
    }
}

/// Formats a listener, with an IPv6 host in brackets.
pub(super) fn format(host: &str, port: u16) -> String {
    match host.contains(':') {
        true => format!("{PLAINTEXT}://[{host}]:{port}"),
        false => format!("{PLAINTEXT}://{host}:{port}"),
    }
}

/// An empty host means all interfaces, as in Kafka.
///
/// # Errors
/// The host cannot be resolved.
pub(super) fn resolve((host, port): (String, u16)) -> Result<SocketAddr, String> {
    if host.is_empty() {
        return Ok(SocketAddr::from(([0, 0, 0, 0], port)));
    }
    if let Ok(ip) = host.parse::<IpAddr>() {
        return Ok(SocketAddr::new(ip, port));
    }
    let found = (host.as_str(), port).to_socket_addrs();
    let first = found.ok().and_then(|mut it| it.next());
    first.ok_or_else(|| format!("cannot resolve host `{host}`"))
}

#[cfg(test)]
mod tests {
    use fencepost_storage::Random;

    use super::*;

    #[test]
    fn the_client_listener_is_selected() {
        let names = Names::default();
        for (text, expected) in [
            ("127.0.0.1:1", Ok(("127.0.0.1", 1))),
            ("plaintext://:9092", Ok(("", 9092))),
            ("PLAINTEXT://[::1]:1", Ok(("::1", 1))),
            ("CONTROLLER://b:2, PLAINTEXT://a:1", Ok(("a", 1))),
            ("PLAINTEXT://a b:1", Err("`a b` is not a valid host")),
            ("PLAINTEXT://a", Err("a has no port")),
            (
                "PLAINTEXT://a:",
                Err("a: does not end in a port from 0 to 65535"),
            ),
            (
                "PLAINTEXT://a:65536",
                Err("a:65536 does not end in a port from 0 to 65535"),
            ),
            (
                "PLAINTEXT://a:1,SASL_SSL://a:2",
                Err("SASL_SSL://a:2 requires SASL_SSL, which is not supported"),
            ),
            (
                "OUT://a:1",
                Err("listener.security.protocol.map has no entry for OUT"),
            ),
            (
                "PLAINTEXT://a:1,PLAINTEXT://b:2",
                Err(
                    "only one client listener is supported: keep PLAINTEXT://a:1 or PLAINTEXT://b:2",
                ),
            ),
            (
                "CONTROLLER://a:1",
                Err("the list has no PLAINTEXT://HOST:PORT"),
            ),
            ("", Err("the list has no PLAINTEXT://HOST:PORT")),
        ] {
            let expected = expected.map(|(host, port)| (host.to_owned(), port));
            let expected = expected.map_err(str::to_owned);
            assert_eq!(names.pick(text), expected, "{text}");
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
        let mut names = Names::default();
        names.set_protocols("host:plaintext").expect("a map");
        let mut taken = 0;
        for seed in 0..20_000 {
            let mut random = Random::new(seed);
            let some = 1 + random.below(8);
            let parts = (0..some).map(|_| PARTS[random.below(16) as usize]);
            let text: String = parts.collect();
            if let Ok((host, port)) = names.pick(&text) {
                taken += 1;
                assert!(text.contains(&host), "{text:?}: {host}");
                assert!(text.contains(&port.to_string()), "{text:?}: {port}");
                let again = names.pick(&format(&host, port));
                assert_eq!(again, Ok((host, port)), "{text:?}");
            }
        }
        assert!(taken > 100, "{taken}");
    }
}
