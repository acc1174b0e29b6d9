//! The client addresses that an ACL applies to.

use std::net::IpAddr;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Host {
    Any,
    Address(IpAddr),
    /// An address and a prefix length.
    Range(IpAddr, u32),
}

impl Host {
    /// `None` for a host name, which Kafka accepts but never resolves.
    pub(super) fn parse(text: &str) -> Option<Self> {
        match text.split_once('/') {
            None if text == "*" => Some(Self::Any),
            None => Some(Self::Address(text.parse::<IpAddr>().ok()?.to_canonical())),
            Some((address, length)) => {
                let address: IpAddr = address.parse().ok()?;
                let bits = if address.is_ipv4() { 32 } else { 128 };
                let length = length
                    .parse()
                    .ok()
                    .filter(|it| *it <= bits && !length.starts_with('+'))?;
                Some(Self::Range(address, length))
            }
        }
    }

    pub(super) fn contains(self, client: Option<IpAddr>) -> bool {
        use IpAddr::{V4, V6};
        match (self, client) {
            (Self::Any, _) => true,
            (Self::Address(address), _) => client == Some(address),
            (Self::Range(V4(base), length), Some(V4(it))) => {
                (base.to_bits() ^ it.to_bits()).leading_zeros() >= length
            }
            (Self::Range(V6(base), length), Some(V6(it))) => {
                (base.to_bits() ^ it.to_bits()).leading_zeros() >= length
            }
            (Self::Range(..), _) => false,
        }
    }
}
