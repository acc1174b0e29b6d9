//! What the transaction coordinators hold, and whether a listing of it is complete.
//!
//! ListTransactions succeeds on a broker that coordinates nothing, and silently omits the IDs that the caller may not describe
//! (KIP-664). A producer that is not listed is therefore absent only if every partition of `__transaction_state` was served
//! and the cluster has no authorizer.

use std::collections::BTreeMap;

use fencepost::coordinator::partition_for;
use fencepost_client::cluster::BrokerId;
use fencepost_client::{Cluster, Connection, RequestError, TransactionDescription};
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::DescribeAclsRequest;
use kafka_protocol::protocol::StrBytes;

use super::{Result, TRANSACTION_STATE, partition_name};

const DESCRIBE_BATCH: usize = 500;
const DENIED: ResponseError = ResponseError::TransactionalIdAuthorizationFailed;
const PROBE: &str = "fencepost-probe";

#[derive(Default)]
pub struct Listing {
    /// By transactional ID.
    pub transactions: BTreeMap<String, TransactionDescription>,
    /// A broker or a partition of the transaction log whose IDs are missing, and the cause.
    pub unavailable: Option<(String, RequestError)>,
    /// Why IDs may be missing although every request succeeded.
    pub caveat: Option<&'static str>,
}

impl Listing {
    /// Why a producer that is not listed may exist all the same.
    pub fn why_incomplete(&self) -> Option<String> {
        match &self.unavailable {
            Some((subject, error)) => Some(format!("{subject}: {error}")),
            None => self.caveat.map(str::to_owned),
        }
    }
}

/// Describes one transactional ID.
pub fn describe(cluster: &mut Cluster, id: &str) -> Result<TransactionDescription> {
    cluster.on_coordinator(id, |coordinator| describe_on(coordinator, id))
}

pub(super) fn describe_on(
    coordinator: &mut Connection,
    id: &str,
) -> Result<TransactionDescription> {
    let description = coordinator.describe_transaction(id)?;
    RequestError::check("DescribeTransactions", description.error.0).map(|()| description)
}

/// Lists the transactional IDs of these distinct producer IDs, or all for an empty filter. Retries while some may be missing.
pub fn list(cluster: &mut Cluster, producer_ids: &[i64]) -> Listing {
    let mut backoff = cluster.backoff();
    loop {
        let listing = attempt(cluster, producer_ids);
        let found_all =
            !producer_ids.is_empty() && listing.transactions.len() == producer_ids.len();
        let retriable = matches!(&listing.unavailable, Some((_, error)) if error.is_retriable());
        if found_all || !retriable || !cluster.prepare_retry(&mut backoff) {
            return listing;
        }
    }
}

fn attempt(cluster: &mut Cluster, producer_ids: &[i64]) -> Listing {
    let mut listing = Listing::default();
    let mut leaders = BTreeMap::new();
    let mut count = 0;
    for partition in cluster.partitions() {
        if partition.topic == TRANSACTION_STATE {
            count += 1;
            match cluster.leader(partition) {
                Ok(leader) => leaders.extend([(partition.partition, leader)]),
                Err(error) => listing.unavailable = Some((partition_name(partition), error)),
            }
        }
    }
    if count == 0 {
        listing.caveat = Some("the cluster metadata has no __transaction_state topic");
    }
    let coordinates = |broker: BrokerId, id: &str| {
        count == 0 || leaders.get(&partition_for(id, count)) == Some(&broker)
    };
    let probes = probe_ids(count);
    let is_secured = cluster.is_secured();
    for broker in cluster.brokers() {
        let probes = probes.iter().map(String::as_str);
        let probes: Vec<&str> = probes.filter(|id| coordinates(broker, id)).collect();
        let result = cluster.on_broker(broker, |connection| {
            let filtered = has_authorizer(connection, is_secured)?;
            if filtered {
                listing.caveat = Some("ACLs may hide transactional IDs from this client");
            }
            let probe = |connection: &mut Connection| match probe(connection, &probes) {
                Err(error) if filtered && error.is(DENIED) => Ok(()),
                result => result,
            };
            // Probing on both sides of the listing catches a coordinator that arrives or leaves meanwhile.
            let before = probe(connection);
            for (id, description) in list_on(connection, producer_ids)? {
                // Either the metadata or this broker is stale, and a stale state is no evidence.
                if !coordinates(broker, &id) {
                    return Err(RequestError::CoordinatorMoved);
                }
                listing.transactions.insert(id, description);
            }
            before.and_then(|()| probe(connection))
        });
        if let Err(error) = result {
            listing.unavailable = Some((format!("broker {broker}"), error));
        }
    }
    listing
}

fn list_on(
    broker: &mut Connection,
    producer_ids: &[i64],
) -> Result<Vec<(String, TransactionDescription)>> {
    let (error, listed) = broker.list_transactions(&[], producer_ids, -1)?;
    RequestError::check("ListTransactions", error.0)?;
    let ids: Vec<&str> = listed.iter().map(|it| &*it.transactional_id).collect();
    let mut transactions = Vec::new();
    for batch in ids.chunks(DESCRIBE_BATCH) {
        for (id, description) in broker.describe_transactions(batch)? {
            match RequestError::check("DescribeTransactions", description.error.0) {
                Ok(()) => transactions.push((id, description)),
                // It expired after it was listed.
                Err(error) if error.is(ResponseError::TransactionalIdNotFound) => {}
                Err(error) => return Err(error),
            }
        }
    }
    Ok(transactions)
}

/// One transactional ID for each partition of the transaction log.
fn probe_ids(partitions: i32) -> Vec<String> {
    let mut ids = BTreeMap::new();
    let mut suffix = 0_u64;
    while ids.len() < usize::try_from(partitions).unwrap_or(0) {
        // Java's string hash has base 31: with fewer distinct digits, some partition counts would never be covered.
        let mut id = format!("{PROBE}-");
        id.extend(
            (0..7)
                .map(|digit| char::from(b'A' + ((suffix >> (5 * digit)) % 32) as u8))
                .rev(),
        );
        ids.entry(partition_for(&id, partitions)).or_insert(id);
        suffix += 1;
    }
    ids.into_values().collect()
}

/// Succeeds if the broker has loaded the partitions of these IDs. Describing an ID does not create it.
fn probe(broker: &mut Connection, ids: &[&str]) -> Result<()> {
    if ids.is_empty() {
        return Ok(());
    }
    for (_, description) in broker.describe_transactions(ids)? {
        match RequestError::check("DescribeTransactions", description.error.0) {
            Err(error) if error.is(ResponseError::TransactionalIdNotFound) => {}
            result => result?,
        }
    }
    Ok(())
}

pub(super) fn has_authorizer(broker: &mut Connection, is_secured: bool) -> Result<bool> {
    const ANY: i8 = 1;
    if !broker.supports::<DescribeAclsRequest>() {
        // A managed service may enforce permissions of its own without the ACL APIs.
        return Ok(is_secured);
    }
    // Only the error code matters; the name keeps the response small.
    let request = DescribeAclsRequest::default()
        .with_resource_type_filter(ANY)
        .with_resource_name_filter(Some(StrBytes::from_static_str(PROBE)))
        .with_principal_filter(None)
        .with_host_filter(None)
        .with_operation(ANY)
        .with_permission_type(ANY);
    let code = broker.call_within(1..=3, &request)?.error_code;
    Ok(code != ResponseError::SecurityDisabled.code())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_probes_cover_every_partition() {
        for count in [0, 1, 3, 31, 50, 961, 1000] {
            let ids = probe_ids(count);
            let mut covered: Vec<i32> = ids.iter().map(|id| partition_for(id, count)).collect();
            covered.sort_unstable();
            assert_eq!(covered, (0..count).collect::<Vec<_>>());
        }
    }
}
