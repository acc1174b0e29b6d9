//! Notes the other shards' brokers in the journal, so that a member that restarts during a cut still sends clients to them.
//!
//! A note is a stored format: this shard's lineage, then a node ID, a listener name, a host and a port for each listener. Another
//! shard's leader comes first.

use std::collections::BTreeMap;

use itertools::Itertools;
use uuid::Uuid;

use crate::metadata_log::Note;
use crate::security::session::Endpoint;
use crate::state::State;

type Listeners = Vec<(i32, Vec<Endpoint>)>;

/// Notes the members of each shard that serves, and the members of this shard, which may use the notes.
pub(super) fn note(state: &mut State) {
    let topology = &state.config.topology;
    let (Some(cluster), Some(lineage)) = (&topology.cluster, topology.lineage()) else {
        return;
    };
    let serving = topology.others.iter().filter_map(|(shard, other)| {
        let members = other.members.iter().map(|member| member.node);
        let nodes = [other.leader?].into_iter().chain(members).unique();
        Some((*shard, nodes.collect_vec()))
    });
    let mut nodes = BTreeMap::from_iter(serving);
    // No heartbeats reach a copy, so it never notes its own addresses.
    if nodes.is_empty() {
        return;
    }
    // A replaced node is a member twice for a while. Its listeners would double each time that they are read back.
    let members = cluster.status.replicas.iter().map(|member| member.id.node);
    nodes.insert(topology.shard(), members.unique().collect());
    let notes = nodes.into_iter().map(|(shard, nodes)| {
        // A member that has been away since this process started would otherwise take itself for a copy when it returns.
        let noted = |node| {
            let note = state.controller.notes.get(&Note::Listeners(shard))?;
            BTreeMap::from_iter(from_text(lineage, note)?).remove(&node)
        };
        let listeners = |node| {
            let seen = cluster.last_seen.get(&node).cloned();
            Some((node, seen.or_else(|| noted(node))?))
        };
        (
            shard,
            to_text(lineage, &nodes.into_iter().filter_map(listeners).collect()),
        )
    });
    for (shard, text) in Vec::from_iter(notes) {
        state.note(Note::Listeners(shard), Some(text));
    }
}

/// Adds the noted brokers of each shard from which this process has had no heartbeat.
pub(super) fn recall(state: &mut State) {
    let topology = &mut state.config.topology;
    let (own, lineage) = (topology.shard(), topology.lineage());
    let noted = |shard| {
        from_text(
            lineage?,
            state.controller.notes.get(&Note::Listeners(shard))?,
        )
    };
    let Some(cluster) = &mut topology.cluster else {
        return;
    };
    let own_listeners = cluster.brokers.live.get(&topology.node);
    for (shard, other) in &mut topology.others {
        if other.last_leader.is_none()
            && let Some(members) = noted(own)
            // A copy has other addresses or another lineage, and must not send its clients to the original cluster.
            && BTreeMap::from_iter(members).get(&topology.node) == own_listeners
            && let Some(brokers) = noted(*shard)
        {
            other.last_leader = brokers.first().map(|(node, _)| *node);
            cluster.brokers.unreachable.extend(brokers);
        }
    }
}

fn to_text(lineage: Uuid, listeners: &Listeners) -> String {
    let words = listeners.iter().flat_map(|(node, endpoints)| {
        let words = move |Endpoint { name, host, port }: &_| format!("{node} {name} {host} {port}");
        endpoints.iter().map(words)
    });
    [lineage.to_string()].into_iter().chain(words).join(" ")
}

/// `None` for a note of another lineage.
fn from_text(lineage: Uuid, text: &str) -> Option<Listeners> {
    let (mut words, mut listeners) = (text.split(' '), Listeners::new());
    words.next().filter(|word| word.parse() == Ok(lineage))?;
    for (node, name, host, port) in words.tuples() {
        let endpoint = Endpoint {
            name: name.to_owned(),
            host: host.to_owned(),
            port: port.parse().ok()?,
        };
        let node = node.parse().ok()?;
        match listeners.last_mut() {
            Some((last, endpoints)) if *last == node => endpoints.push(endpoint),
            Some(_) | None => listeners.push((node, vec![endpoint])),
        }
    }
    Some(listeners)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_format_is_stable() {
        let stored =
            "00000000-0000-0000-0000-000000000007 4 SSL a 9093 4 INTERNAL ::1 9092 1 SSL b 9093";
        let lineage = Uuid::from_u128(7);
        let listeners = from_text(lineage, stored).unwrap();
        assert_eq!((listeners[0].0, &*listeners[0].1[1].host), (4, "::1"));
        assert_eq!(to_text(lineage, &listeners), stored);
        assert_eq!(from_text(Uuid::from_u128(8), stored), None);
    }
}
