//! Two instances of one transactional ID, whose writes a leader handles in one step.

use fencepost_broker::test_support::first_error;
use kafka_protocol::messages::ProduceRequest;

use super::calls::{coordinator, leader};
use super::deployment::Deployment;
use crate::requests::*;

/// Each write must get the result that it would get alone. `None` if a leader changes before the writes.
pub(super) fn race(cluster: &mut Deployment, topic: &str) -> Option<()> {
    let id = &format!("rivals-{}", cluster.random.number());
    let init = init_producer(id).with_transaction_timeout_ms(20_000);
    let host = coordinator(cluster, id, true);
    let producer = cluster.succeed(host, 4, &init)?.producer_id;
    cluster.succeed(host, 4, &init)?;
    cluster.succeed(
        host,
        3,
        &add_partition(id, producer, topic, 0).with_v3_and_below_producer_epoch(1),
    )?;
    let (leader, _) = leader(cluster, topic, &[host]);
    let first = cluster.random.below(2) as i16;
    let writes = [first, 1 - first].map(|epoch| {
        let mut batch = batch("rival");
        batch.producer = Some(batch_producer(producer.0, epoch, 0));
        batch.is_transactional = true;
        let request = produce(topic, 0, &batch.write().expect("the record fits"));
        let connection = cluster.bed.connect(leader);
        (
            epoch,
            connection,
            request.with_transactional_id(Some(name(id))),
        )
    });
    for (_, connection, request) in &writes {
        cluster.bed.send(*connection, 9, request);
    }
    for (epoch, connection, _) in writes {
        let error = first_error(&cluster.bed.receive::<ProduceRequest>(connection, 9)?);
        assert!(
            error.map_or(epoch == 1, |error| epoch == 0 || error.is_retriable()),
            "of two rival writes, that of epoch {epoch} gets {error:?}"
        );
    }
    cluster
        .succeed(host, 3, &abort(id, producer).with_producer_epoch(1))
        .map(drop)
}
