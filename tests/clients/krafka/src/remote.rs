//! A producer that a test operates through standard input (see ../../README.md).

use krafka::Record;
use krafka::producer::TransactionalProducer;

use crate::Outcome;
use crate::cluster::Cluster;

pub async fn remote(cluster: &Cluster, transactional_id: &str) -> Outcome {
    let builder = cluster.kafka.producer();
    let producer = builder.build_transactional(transactional_id).await?;
    println!("ok");
    // This blocks only the main thread, and the client's tasks run on others.
    for line in std::io::stdin().lines() {
        match perform(&producer, &line?).await {
            Ok(()) => println!("ok"),
            Err(problem) => println!("failed {}", problem.to_string().replace('\n', " ")),
        }
    }
    Ok(())
}

async fn perform(producer: &TransactionalProducer, line: &str) -> Outcome {
    match Vec::from_iter(line.split(' '))[..] {
        ["begin"] => producer.begin()?,
        ["send", topic, partition, value] => {
            let record = Record::new(topic, value.to_owned()).partition(partition.parse()?);
            let _ = producer.send(record).await?;
        }
        ["commit"] => producer.commit().await?,
        ["abort"] => producer.abort().await?,
        _ => return Err(format!("unknown command {line}").into()),
    }
    Ok(())
}
