//! The quorum APIs of KIP-595 and KIP-853. Both quorums have one voter, and no request can change that.

use fencepost_harness::relay;
use serde_json::{Value, json};

use super::acls::{self, ALL, ALLOW, CLUSTER, acl};
use crate::differential::boundary::UNKNOWN_TOPIC_ID;
use crate::differential::session::{Session, Step};
use crate::differential::value::find;

/// The operations on the cluster, from Create (5) to IdempotentWrite (12).
const OPERATIONS: [i64; 9] = [ALL, 5, 6, 7, 8, 9, 10, 11, 12];

pub(super) fn run(s: &mut Session, _: u64) -> Step {
    let quorum = Quorum::describe(s)?;
    s.boundary_percent = 50;
    for _ in 0..25 {
        for (api, body) in quorum.requests(s) {
            s.fuzz(api, body)?;
        }
    }
    Ok(())
}

/// Every request without a permission, and with each permission on the cluster as the only one.
pub(super) fn permissions(s: &mut Session, _: u64) -> Step {
    let quorum = Quorum::describe(s)?;
    let requests = quorum.requests(s);
    for operation in [None].into_iter().chain(OPERATIONS.map(Some)) {
        acls::clear(s);
        let granted = Vec::from_iter(operation.map(|it| acl(ALLOW, it, CLUSTER, "")));
        s.send("CreateAcls", json!({"Creations": granted}))?;
        for (api, body) in &requests {
            for version in s.advertised[*api].clone() {
                s.send_as_user(api, version, body.clone())?;
            }
        }
        s.send("DeleteAcls", json!({"Filters": [acls::filter(None)]}))?;
    }
    Ok(())
}

struct Quorum {
    cluster_id: Value,
    /// The directory ID of the only voter, node 1.
    directory: Value,
    /// The port of a new voter, which closes every connection.
    port: u16,
}

impl Quorum {
    fn describe(s: &mut Session) -> Step<Self> {
        let metadata = s.send_version("Metadata", 12, json!({"Topics": []}))?;
        let quorum = s.send_version("DescribeQuorum", 2, partition(json!({})))?;
        let port = relay::listen(drop).expect("a free port").port();
        Ok(Self {
            cluster_id: metadata["ClusterId"].clone(),
            directory: find(&quorum, "ReplicaDirectoryId")[0].clone(),
            port,
        })
    }

    fn requests(&self, s: &mut Session) -> [(&'static str, Value); 4] {
        let add = json!({
            "ClusterId": self.cluster_id, "TimeoutMs": 100, "VoterId": s.mostly(2, &[1]), "VoterDirectoryId": UNKNOWN_TOPIC_ID,
            "Listeners": [{"Name": "CONTROLLER", "Host": "127.0.0.1", "Port": self.port}],
        });
        let remove = json!({
            "ClusterId": self.cluster_id, "VoterId": s.mostly(2, &[1]),
            "VoterDirectoryId": s.mostly(json!(UNKNOWN_TOPIC_ID), std::slice::from_ref(&self.directory)),
        });
        let resign = partition(json!({"LeaderId": 1, "PreferredSuccessors": [2]}));
        [
            ("DescribeQuorum", partition(json!({}))),
            ("AddRaftVoter", add),
            ("RemoveRaftVoter", remove),
            ("EndQuorumEpoch", resign),
        ]
    }
}

/// A request for the partition of the quorum's log.
fn partition(mut fields: Value) -> Value {
    fields["PartitionIndex"] = json!(0);
    json!({"Topics": [{"TopicName": "__cluster_metadata", "Partitions": [fields]}]})
}
