//! Every step except consume-transform-produce.

use std::time::Duration;

use krafka::consumer::IsolationLevel::{ReadCommitted, ReadUncommitted};
use krafka::{KrafkaError, Record};

use crate::Outcome;
use crate::cluster::{Cluster, End, poll, same, take, transaction};

pub async fn init(cluster: &Cluster) -> Outcome {
    // The second iteration acts as a restarted producer.
    for _ in 0..2 {
        cluster.producer("init").await?.close().await?;
    }
    Ok(())
}

pub async fn commit(cluster: &Cluster) -> Outcome {
    let (first, second) = (
        cluster.topic("commit-a", 1).await?,
        cluster.topic("commit-b", 1).await?,
    );
    let producer = cluster.producer("commit").await?;
    transaction(&producer, End::Commit, &[(&first, "1"), (&second, "2")]).await?;
    transaction(&producer, End::Commit, &[(&first, "3"), (&second, "4")]).await?;
    cluster.read(&first, ReadCommitted, &["1", "3"]).await?;
    cluster.read(&second, ReadCommitted, &["2", "4"]).await?;
    Ok(producer.close().await?)
}

pub async fn abort(cluster: &Cluster) -> Outcome {
    let (first, second) = (
        cluster.topic("abort-a", 1).await?,
        cluster.topic("abort-b", 1).await?,
    );
    let producer = cluster.producer("abort").await?;
    transaction(
        &producer,
        End::Abort,
        &[(&first, "aborted"), (&second, "aborted")],
    )
    .await?;
    transaction(
        &producer,
        End::Commit,
        &[(&first, "after"), (&second, "after")],
    )
    .await?;
    for topic in [first, second] {
        cluster.read(&topic, ReadCommitted, &["after"]).await?;
        cluster
            .read(&topic, ReadUncommitted, &["aborted", "after"])
            .await?;
    }
    Ok(producer.close().await?)
}

pub async fn fence(cluster: &Cluster) -> Outcome {
    let topic = cluster.topic("fence", 1).await?;
    let zombie = cluster.producer("fence").await?;
    zombie.begin()?;
    let _ = zombie.send(Record::new(&*topic, "zombie")).await?;
    let successor = cluster.producer("fence").await?;
    refused(zombie.send(Record::new(&*topic, "zombie again")).await)?;
    refused(zombie.commit().await)?;
    // It may abort, but every later call must fail.
    let _ = zombie.abort().await;
    let again = match zombie.begin() {
        Ok(()) => zombie
            .send(Record::new(&*topic, "zombie for ever"))
            .await
            .map(drop),
        refused => refused,
    };
    if again.is_ok() {
        return Err("a fenced producer succeeded".into());
    }
    transaction(&successor, End::Commit, &[(&topic, "successor")]).await?;
    cluster.read(&topic, ReadCommitted, &["successor"]).await?;
    Ok(successor.close().await?)
}

pub async fn time_out(cluster: &Cluster) -> Outcome {
    let topic = cluster.topic("timeout", 1).await?;
    let second = Duration::from_secs(1);
    let idle = cluster.kafka.producer().transaction_timeout(second);
    let idle = idle.build_transactional(cluster.own("timeout")).await?;
    let plain = cluster.plain().await?;
    idle.begin()?;
    let _ = idle.send(Record::new(&*topic, "late")).await?;
    let _ = plain.send(Record::new(&*topic, "behind it")).await?;
    cluster.read(&topic, ReadCommitted, &["behind it"]).await?;
    refused(idle.commit().await)?;
    Ok(plain.close().await?)
}

pub async fn recover(cluster: &Cluster) -> Outcome {
    let topic = cluster.topic("recover", 1).await?;
    let producer = cluster.producer("recover").await?;
    let first = transaction(&producer, End::Commit, &[(&topic, "first")]).await;
    if first.is_err() {
        producer.abort().await?;
    }
    transaction(&producer, End::Commit, &[(&topic, "second")]).await?;
    Ok(producer.close().await?)
}

pub async fn isolation(cluster: &Cluster) -> Outcome {
    let topic = cluster.topic("isolation", 1).await?;
    let (producer, plain) = (cluster.producer("isolation").await?, cluster.plain().await?);
    let reader = cluster.reader(&topic, 1, ReadCommitted).await?;
    transaction(&producer, End::Commit, &[(&topic, "before")]).await?;
    producer.begin()?;
    let _ = producer.send(Record::new(&*topic, "open")).await?;
    let _ = plain.send(Record::new(&*topic, "behind it")).await?;
    cluster
        .read(&topic, ReadUncommitted, &["before", "open", "behind it"])
        .await?;
    same(&["before"], &take(&reader, 1).await?)?;
    for _ in 0..5 {
        let none: [&str; 0] = [];
        same(&none, &poll(&reader).await?)?;
    }
    std::env::var("TEST_PAUSE").map_or(Ok(Vec::new()), std::fs::read)?;
    producer.commit().await?;
    // krafka's consumer does not refresh its metadata when the leader refuses connections.
    reader.fetch_metadata(Some(&topic)).await?;
    same(&["open", "behind it"], &take(&reader, 2).await?)?;
    plain.close().await?;
    Ok(producer.close().await?)
}

pub async fn partitions(cluster: &Cluster) -> Outcome {
    const PARTITIONS: i32 = 10;
    let topic = cluster.topic("partitions", PARTITIONS).await?;
    let producer = cluster.producer("partitions").await?;
    let mut expected = Vec::new();
    for is_committed in [false, true] {
        producer.begin()?;
        expected.clear();
        for partition in 0..PARTITIONS {
            let value = format!("committed {is_committed} {partition}");
            let _ = producer
                .send(Record::new(&*topic, value.clone()).partition(partition))
                .await?;
            expected.push(value);
        }
        match is_committed {
            true => producer.commit().await?,
            false => producer.abort().await?,
        }
    }
    let reader = cluster.reader(&topic, PARTITIONS, ReadCommitted).await?;
    let mut found = take(&reader, expected.len()).await?;
    found.sort();
    same(&expected, &found)?;
    Ok(producer.close().await?)
}

/// Expects the error of a fenced producer, or of a transaction that the coordinator has aborted.
fn refused<T>(outcome: krafka::Result<T>) -> Outcome {
    match outcome {
        Ok(_) => Err("a call succeeded that should have been rejected".into()),
        Err(KrafkaError::Fenced { .. } | KrafkaError::TransactionAbortable { .. }) => Ok(()),
        Err(KrafkaError::Broker {
            code: krafka::error::ErrorCode::TransactionAbortable,
            ..
        }) => Ok(()),
        Err(error) if error.is_fatal() => Ok(()),
        Err(error) => Err(error.into()),
    }
}
