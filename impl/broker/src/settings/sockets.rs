//! Options of the listening socket, and connection quotas.

use std::collections::BTreeMap;
use std::net::{IpAddr, ToSocketAddrs};

use super::value::items;

#[derive(Clone, Debug)]
pub(crate) struct SocketSettings {
    pub(crate) backlog: i32,
    /// Negative for the operating system's default.
    pub(crate) receive_buffer_bytes: i32,
    /// Negative for the operating system's default.
    pub(crate) send_buffer_bytes: i32,
    /// Connections accepted per second.
    pub(crate) creation_rate: u32,
    pub(super) max_per_ip: u32,
    overrides: BTreeMap<IpAddr, u32>,
}

impl Default for SocketSettings {
    fn default() -> Self {
        Self {
            backlog: 4096,
            receive_buffer_bytes: -1,
            send_buffer_bytes: -1,
            creation_rate: i32::MAX as u32,
            max_per_ip: i32::MAX as u32,
            overrides: BTreeMap::new(),
        }
    }
}

impl SocketSettings {
    /// The maximum number of open connections from this address.
    pub(crate) fn max_connections_from(&self, ip: IpAddr) -> u32 {
        *self
            .overrides
            .get(&ip.to_canonical())
            .unwrap_or(&self.max_per_ip)
    }

    /// Parses `HOST:COUNT,...`. Host names are resolved once, here.
    pub(super) fn set_overrides(&mut self, text: &str) -> Option<()> {
        let mut overrides = BTreeMap::new();
        for item in items(text).filter(|it| !it.is_empty()) {
            let (host, count) = item.rsplit_once(':')?;
            let count: u32 = count.trim().parse().ok()?;
            let addresses = (host.trim_matches(['[', ']', ' ']), 0)
                .to_socket_addrs()
                .ok()?;
            overrides.extend(addresses.map(|it| (it.ip().to_canonical(), count)));
        }
        self.overrides = overrides;
        Some(())
    }

    pub(super) fn overrides(&self) -> String {
        let items = self
            .overrides
            .iter()
            .map(|(ip, count)| format!("{ip}:{count}"));
        items.collect::<Vec<_>>().join(",")
    }
}
