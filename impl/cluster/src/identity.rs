//! A member's identity: the contents of the file `member`.
//!
//! It has one `KEY=VALUE` line for each of `cluster.id`, `node.id`, `directory.id`, `address` and `founders`, in that order. With
//! shard settings, `shard`, `shards` and `controllers` follow. The last line, `checksum`, is the CRC-32C of the others in hexadecimal.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use uuid::Uuid;

use crate::sharding::Sharding;

/// A Raft node ID. As in KIP-853 it includes a random directory ID, so a node that lost its disk returns as a new member and
/// cannot vote with an empty log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReplicaId {
    /// The broker ID that clients see.
    pub node: i32,
    /// Chosen when the data directory is initialised.
    pub directory: Uuid,
}

impl fmt::Display for ReplicaId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}/{}", self.node, self.directory)
    }
}

/// The identity assigned by `cluster init`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Identity {
    /// The cluster ID.
    pub cluster: String,
    /// This member.
    pub id: ReplicaId,
    /// Its peer address.
    pub address: String,
    /// The peer addresses of the founding voters. Empty for a node that joins an existing cluster.
    pub founders: BTreeMap<i32, String>,
    /// Its shard.
    pub sharding: Sharding,
}

impl Identity {
    /// A member without a data directory, for a test that plays the engine's part.
    #[doc(hidden)]
    pub fn of_sole_voter(node: i32, address: String, sharding: Sharding) -> Self {
        Self {
            cluster: "test".to_owned(),
            id: ReplicaId {
                node,
                directory: Uuid::from_u64_pair(1, node as u64),
            },
            founders: BTreeMap::from([(node, address.clone())]),
            address,
            sharding,
        }
    }

    /// What all founders must agree on.
    pub(crate) fn founders_text(&self) -> String {
        match self.sharding.shards {
            1 => members_text(&self.founders),
            shards => format!("{} --shards {shards}", members_text(&self.founders)),
        }
    }

    pub(crate) fn text(&self) -> String {
        let Self {
            cluster,
            id,
            address,
            ..
        } = self;
        let mut body = format!(
            "cluster.id={cluster}\nnode.id={}\ndirectory.id={}\naddress={address}\nfounders={}\n",
            id.node,
            id.directory,
            members_text(&self.founders)
        );
        if self.sharding != Sharding::default() {
            let Sharding {
                shard,
                shards,
                controllers,
            } = &self.sharding;
            body += &format!(
                "shard={shard}\nshards={shards}\ncontrollers={}\n",
                members_text(controllers)
            );
        }
        format!("{body}checksum={:08x}\n", crc32c::crc32c(body.as_bytes()))
    }

    /// Accepts only what [`Self::text`] wrote.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut values = text
            .lines()
            .filter_map(|line| Some(line.split_once('=')?.1));
        let identity = Self {
            cluster: values.next()?.to_owned(),
            id: ReplicaId {
                node: values.next()?.parse().ok()?,
                directory: values.next()?.parse().ok()?,
            },
            address: values.next()?.to_owned(),
            founders: parse_members(values.next()?).unwrap_or_default(),
            sharding: match values.collect::<Vec<_>>()[..] {
                [shard, shards, controllers, _checksum] => Sharding {
                    shard: shard.parse().ok()?,
                    shards: shards.parse().ok()?,
                    controllers: parse_members(controllers).unwrap_or_default(),
                },
                _ => Sharding::default(),
            },
        };
        (identity.text() == text).then_some(identity)
    }
}

fn members_text(members: &BTreeMap<i32, String>) -> String {
    let members = members
        .iter()
        .map(|(id, address)| format!("{id}@{address}"));
    members.collect::<Vec<_>>().join(",")
}

/// Parses `ID@HOST:PORT`.
pub fn parse_member(text: &str) -> Result<(i32, String), String> {
    let parse = || {
        let (id, address) = text.trim().split_once('@')?;
        let (host, port) = address.rsplit_once(':')?;
        let is_name = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_');
        let is_host = match address.parse::<std::net::SocketAddr>() {
            Ok(literal) => !literal.ip().is_unspecified(),
            Err(_) => (1..=253).contains(&host.len()) && host.chars().all(is_name),
        };
        let (id, port) = (id.parse::<i32>().ok()?, port.parse::<u16>().ok()?);
        (is_host && id >= 0 && port > 0).then(|| (id, format!("{host}:{port}")))
    };
    parse().ok_or_else(|| {
        format!("{text:?} is not ID@HOST:PORT with a host and port that other nodes can connect to")
    })
}

/// Parses a comma-separated list of `ID@HOST:PORT`.
pub fn parse_members(text: &str) -> Result<BTreeMap<i32, String>, String> {
    let (mut members, mut addresses) = (BTreeMap::new(), BTreeSet::new());
    for member in text.split(',') {
        let (id, address) = parse_member(member)?;
        if !addresses.insert(address.clone()) {
            return Err(format!("the address {address} is listed twice"));
        }
        if members.insert(id, address).is_some() {
            return Err(format!("node {id} is listed twice"));
        }
    }
    Ok(members)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_member_lists_are_rejected() {
        for text in [
            "",
            "a:1",
            "1@a",
            "1@:1",
            "1@a:0",
            "-1@a:1",
            "1@0.0.0.0:1",
            "1@::1:1",
            "1@a\nb:1",
            "1@a:1,1@b:1",
            "1@a:1,2@a:01",
        ] {
            assert!(parse_members(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn any_change_to_the_member_file_is_detected() {
        assert_changes_are_detected(Sharding::default());
        assert_changes_are_detected(Sharding {
            shard: 2,
            shards: 1,
            controllers: parse_members("7@a:1").unwrap(),
        });
    }

    fn assert_changes_are_detected(sharding: Sharding) {
        let identity = Identity {
            cluster: "a=b".to_owned(),
            id: ReplicaId {
                node: 2,
                directory: Uuid::from_u128(7),
            },
            address: "[::1]:2".to_owned(),
            founders: parse_members("0@one.example:1, 2@[::1]:2").unwrap(),
            sharding,
        };
        let text = identity.text();
        assert_eq!(Identity::parse(&text), Some(identity));
        for at in 0..text.len() {
            let mut bytes = text.clone().into_bytes();
            bytes[at] ^= 1;
            assert_eq!(Identity::parse(&String::from_utf8(bytes).unwrap()), None);
        }
    }
}
