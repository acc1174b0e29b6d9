//! The first membership of a new cluster.
//!
//! The founder with the lowest ID initialises Raft once every founder has confirmed that it belongs to no cluster. A majority
//! would not do: two nodes whose disks were replaced could found an empty cluster beside the one that has the data.

use std::collections::BTreeMap;
use std::rc::Rc;

use futures_util::future::join_all;
use openraft::BasicNode;

use crate::identity::ReplicaId;
use crate::log_store::LogStore;
use crate::rpc::Rpc;
use crate::runtime::sleep;
use crate::state_machine::Raft;

pub(crate) async fn run(rpc: Rc<Rpc>, raft: Raft, store: LogStore) {
    let (host, identity) = (&rpc.host, &rpc.host.identity);
    let lineage = Some(identity.id.directory);
    // A crash can leave this node's own lineage without the first entry.
    let is_new = || {
        let log = store.log();
        log.last().is_none() && [None, lineage].contains(&log.state().lineage)
    };
    while is_new() && !identity.founders.is_empty() {
        let founders = join_all(
            identity
                .founders
                .iter()
                .map(|(node, address)| check(&rpc, *node, address)),
        )
        .await;
        match founders.into_iter().collect::<Result<BTreeMap<_, _>, _>>() {
            _ if !is_new() => return,
            Ok(founders) if founders.keys().next() == Some(&identity.id) => {
                store.log().update(|state| state.lineage = lineage);
                if let Err(error) = raft.initialize(founders).await {
                    host.warn(format!("cannot found the cluster: {error}"));
                }
            }
            Ok(_) => {}
            Err(reason) => host.warn(format!("waiting to form the cluster: {reason}")),
        }
        sleep(host.config.heartbeat()).await;
    }
}

async fn check(rpc: &Rpc, node: i32, address: &str) -> Result<(ReplicaId, BasicNode), String> {
    let identity = &rpc.host.identity;
    if node == identity.id.node {
        return Ok((identity.id, BasicNode::new(address)));
    }
    let Some(response) = rpc.probe(address).await else {
        return Err(format!(
            "node {node} at {address} does not respond. All founding voters must start once"
        ));
    };
    let (peer, founders) = response.map_err(|reason| format!("{address} {reason}"))?;
    if peer.id.node != node || peer.cluster != identity.cluster {
        return Err(format!(
            "{address} is node {} of cluster {:?}",
            peer.id.node, peer.cluster
        ));
    }
    if peer.lineage.is_some() {
        return Err(format!(
            "node {node} has already formed it. If this node is new or has a new disk, run `fencepost cluster add {}@{}`",
            identity.id.node, identity.address
        ));
    }
    if founders != identity.founders_text() {
        return Err(format!(
            "node {node} was initialised with the voters {founders:?}, and this node with {:?}. Delete the directory that is wrong, \
             which has no data yet, and initialise it again",
            identity.founders_text()
        ));
    }
    Ok((peer.id, BasicNode::new(address)))
}
