//! Named listeners with their security protocols and advertised addresses (KIP-103).

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};

use itertools::Itertools;

const PLAINTEXT: &str = "PLAINTEXT";
const CONTROLLER: &str = "CONTROLLER";

type HostAndPort = (String, u16);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    Plaintext,
    Ssl,
    SaslPlaintext,
    SaslSsl,
}

impl Protocol {
    fn from_name(name: &str) -> Option<Self> {
        let all = [
            Self::Plaintext,
            Self::Ssl,
            Self::SaslPlaintext,
            Self::SaslSsl,
        ];
        all.into_iter()
            .find(|it| it.name().eq_ignore_ascii_case(name))
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Plaintext => PLAINTEXT,
            Self::Ssl => "SSL",
            Self::SaslPlaintext => "SASL_PLAINTEXT",
            Self::SaslSsl => "SASL_SSL",
        }
    }
}

/// A client listener.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Listener {
    pub(crate) name: String,
    pub(crate) protocol: Protocol,
    pub(crate) address: SocketAddr,
    /// Port 0 stands for the bound port.
    pub(crate) advertised: HostAndPort,
}

impl Listener {
    /// Clients reconnect to the advertised address, so as in Kafka it cannot be a wildcard.
    pub(crate) fn check_advertised(&self) -> Result<(), String> {
        let (name, host, port) = (&self.name, &self.advertised.0, self.address.port());
        if host
            .trim_matches(['[', ']'])
            .parse()
            .is_ok_and(|ip: IpAddr| ip.is_unspecified())
        {
            return Err(format!(
                "clients cannot be told to connect to {host}; set advertised.listeners={name}://HOST:{port} with a name or address of this machine"
            ));
        }
        Ok(())
    }
}

#[derive(Clone, Debug)]
struct Bound {
    name: String,
    /// As it was written, because a certificate may have the name and not the address.
    host: String,
    address: SocketAddr,
}

/// The listener lists. The public fields `Settings::listen` and `Settings::advertised` override their first entries.
#[derive(Clone, Debug, Default)]
pub(crate) struct ListenerSettings {
    /// `controller.listener.names`.
    controllers: Vec<String>,
    /// `listener.security.protocol.map`.
    protocols: BTreeMap<String, Protocol>,
    bound: Vec<Bound>,
    /// `listeners` as it was written, with the controller listener.
    written: String,
    /// An entry without a name belongs to the first listener.
    advertised: Vec<(Option<String>, HostAndPort)>,
}

/// The non-empty items of a comma-separated list.
fn entries(text: &str) -> impl Iterator<Item = &str> {
    text.split(',').map(str::trim).filter(|it| !it.is_empty())
}

impl ListenerSettings {
    pub(super) fn set_controllers(&mut self, text: &str) {
        self.controllers = entries(text).map(str::to_uppercase).collect();
    }

    pub(super) fn controllers(&self) -> String {
        self.controllers.join(",")
    }

    /// The listener whose settings apply between the nodes of a cluster.
    pub(crate) fn controller(&self) -> &str {
        self.controllers.first().map_or(CONTROLLER, String::as_str)
    }

    /// The `HOST:PORT` of that listener in `listeners`.
    pub(crate) fn controller_address(&self) -> Option<String> {
        let (_, address) = entries(&self.written)
            .filter_map(|it| it.split_once("://"))
            .find(|(name, _)| name.eq_ignore_ascii_case(self.controller()))?;
        Some(match address.starts_with(':') {
            true => format!("0.0.0.0{address}"),
            false => address.to_owned(),
        })
    }

    fn is_controller(&self, name: &str) -> bool {
        name == CONTROLLER || self.controllers.iter().any(|it| it == name)
    }

    /// Returns `None` for a malformed map, an unknown protocol, or two protocols for one name.
    pub(super) fn set_protocols(&mut self, text: &str) -> Option<()> {
        let mut protocols = BTreeMap::new();
        for entry in entries(text) {
            let (name, protocol) = entry.split_once(':')?;
            let protocol = Protocol::from_name(protocol.trim())?;
            if *protocols
                .entry(name.trim().to_uppercase())
                .or_insert(protocol)
                != protocol
            {
                return None;
            }
        }
        self.protocols = protocols;
        Some(())
    }

    pub(super) fn protocols(&self) -> String {
        self.protocols
            .iter()
            .map(|(name, it)| format!("{name}:{}", it.name()))
            .join(",")
    }

    pub(crate) fn protocol(&self, name: &str) -> Option<Protocol> {
        self.protocols
            .get(name)
            .copied()
            .or(Protocol::from_name(name))
    }

    /// Sets `listeners`, and returns the first address. A lone `HOST:PORT` only moves the first listener, so that `--listen`
    /// cannot turn its security off.
    pub(super) fn set_bound(&mut self, text: &str) -> Result<SocketAddr, String> {
        let mut bound = Vec::new();
        for (name, (host, port)) in self.parse(text)? {
            let name = name.unwrap_or_else(|| self.first_name().to_owned());
            let address = resolve((host.clone(), port))?;
            bound.push(Bound {
                name,
                host,
                address,
            });
        }
        if !text.contains("://") {
            bound.extend(self.bound.iter().skip(1).cloned());
        } else {
            text.clone_into(&mut self.written);
        }
        self.bound = bound;
        Ok(self.bound[0].address)
    }

    /// Sets `advertised.listeners`, and returns the first address.
    pub(super) fn set_advertised(&mut self, text: &str) -> Result<HostAndPort, String> {
        let advertised = self.parse(text)?;
        if advertised.iter().any(|(_, (host, _))| host.is_empty()) {
            return Err("the host is missing".to_owned());
        }
        self.advertised = advertised;
        Ok(self.advertised[0].1.clone())
    }

    /// Why a value of `listeners` or `advertised.listeners` is invalid. `None` for other keys.
    pub(super) fn diagnose(&self, key: &str, text: &str) -> Option<String> {
        match key {
            "listeners" => self.clone().set_bound(text).err(),
            "advertised.listeners" => self.clone().set_advertised(text).err(),
            _ => None,
        }
    }

    /// The client listeners of a list, of which there is at least one.
    fn parse(&self, text: &str) -> Result<Vec<(Option<String>, HostAndPort)>, String> {
        let mut parsed = Vec::new();
        for entry in entries(text) {
            let (name, address) = match entry.split_once("://") {
                Some((name, address)) => (Some(name.to_uppercase()), address),
                None => (None, entry),
            };
            if !name.as_ref().is_some_and(|it| self.is_controller(it)) {
                parsed.push((name, host_and_port(address)?));
            }
        }
        let names = || parsed.iter().map(|(name, _)| name);
        match parsed.len() {
            0 => Err("the list has no client listener".to_owned()),
            2.. if names().contains(&None) || !names().all_unique() => {
                Err("each listener needs its own name, as in NAME://HOST:PORT".to_owned())
            }
            _ => Ok(parsed),
        }
    }

    fn first_name(&self) -> &str {
        self.bound.first().map_or(PLAINTEXT, |it| &it.name)
    }

    fn bound_names(&self) -> impl Iterator<Item = &str> {
        let rest = self.bound.iter().skip(1).map(|it| it.name.as_str());
        std::iter::once(self.first_name()).chain(rest)
    }

    /// The names that may follow `listener.name.`.
    pub(super) fn names(&self) -> Vec<&str> {
        let controllers = self.controllers.iter().map(String::as_str);
        self.bound_names()
            .chain(controllers)
            .chain([self.controller()])
            .unique()
            .collect()
    }

    /// Whether a listener uses TLS or SASL.
    pub(super) fn is_secured(&self, name: &str) -> bool {
        self.protocol(name)
            .is_some_and(|it| it != Protocol::Plaintext)
    }

    pub(crate) fn secures_clients(&self) -> bool {
        self.bound_names().any(|it| self.is_secured(it))
    }

    pub(super) fn bound(&self, first: SocketAddr) -> impl Iterator<Item = (&str, SocketAddr)> {
        let rest = self.bound.iter().skip(1).map(|it| it.address);
        self.bound_names().zip(std::iter::once(first).chain(rest))
    }

    pub(super) fn advertised<'a>(
        &'a self,
        first: Option<&'a HostAndPort>,
    ) -> impl Iterator<Item = (&'a str, &'a HostAndPort)> {
        let name = self.advertised.first().and_then(|it| it.0.as_deref());
        let rest = self
            .advertised
            .iter()
            .skip(1)
            .filter_map(|(name, it)| Some((name.as_deref()?, it)));
        first
            .map(|it| (name.unwrap_or(self.first_name()), it))
            .into_iter()
            .chain(rest)
    }

    /// The bound addresses and the advertised ports, except the first of each, which are in public fields of the settings.
    pub(super) fn others_mut(
        &mut self,
    ) -> (
        impl Iterator<Item = &mut SocketAddr>,
        impl Iterator<Item = &mut u16>,
    ) {
        (
            self.bound.iter_mut().skip(1).map(|it| &mut it.address),
            self.advertised
                .iter_mut()
                .skip(1)
                .map(|(_, (_, port))| port),
        )
    }

    /// Joins the lists, which may come from different sources in any order.
    pub(super) fn clients(
        &self,
        first: SocketAddr,
        first_advertised: Option<&HostAndPort>,
    ) -> Result<Vec<Listener>, String> {
        let protocol = |name| {
            self.protocol(name)
                .ok_or_else(|| format!("listener.security.protocol.map has no entry for {name}"))
        };
        let mut listeners = Vec::new();
        for (name, address) in self.bound(first).filter(|it| !self.is_controller(it.0)) {
            let written = self
                .bound
                .iter()
                .find(|it| it.name == name && it.address.ip() == address.ip());
            let host = match written {
                Some(it) if !it.host.is_empty() && !address.ip().is_unspecified() => {
                    it.host.clone()
                }
                _ => address.ip().to_string(),
            };
            listeners.push(Listener {
                name: name.to_owned(),
                protocol: protocol(name)?,
                address,
                advertised: (host, 0),
            });
        }
        for (name, address) in self
            .advertised(first_advertised)
            .filter(|it| !self.is_controller(it.0))
        {
            // The names need not match if there is only one plaintext listener.
            let is_only = self.bound.len().max(self.advertised.len()) <= 1
                && !self.secures_clients()
                && protocol(name)? == Protocol::Plaintext;
            let listener = listeners.iter_mut().find(|it| is_only || it.name == name);
            listener
                .ok_or_else(|| {
                    format!("advertised.listeners has {name}, which is not in listeners")
                })?
                .advertised = address.clone();
        }
        match listeners.is_empty() {
            true => Err("the list has no client listener".to_owned()),
            false => Ok(listeners),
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
pub(super) fn format(name: &str, host: &str, port: u16) -> String {
    match host.contains(':') {
        true => format!("{name}://[{host}]:{port}"),
        false => format!("{name}://{host}:{port}"),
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
mod tests;
