//! Creates clients, and names that are unique to this run.

use std::env::var;
use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use krafka::admin::{CreateTopicsOptions, NewTopic};
use krafka::auth::{AuthConfig, TlsConfig};
use krafka::consumer::{AutoOffsetReset, Consumer, IsolationLevel};
use krafka::producer::{Producer, TransactionalProducer};
use krafka::{Kafka, Record};

use crate::Outcome;

/// How long one call waits for records.
const POLL: Duration = Duration::from_millis(100);

pub struct Cluster {
    pub kafka: Kafka,
    bootstrap: String,
    prefix: String,
}

/// How a transaction ends.
#[derive(Clone, Copy)]
pub enum End {
    Commit,
    Abort,
}

/// Uses SASL_SSL if the environment selects it (see ../../README.md).
async fn connect(bootstrap: &str) -> Outcome<Kafka> {
    let mut builder = Kafka::builder(bootstrap);
    if var("TEST_PAUSE").is_ok() {
        builder = builder.metadata_max_age(Duration::from_millis(500));
    }
    if let Ok(mechanism) = var("TEST_SASL_MECHANISM") {
        let (user, password) = (var("TEST_SASL_USERNAME")?, var("TEST_SASL_PASSWORD")?);
        let sasl = match mechanism.as_str() {
            "PLAIN" => AuthConfig::sasl_plain(user, password),
            "SCRAM-SHA-256" => AuthConfig::sasl_scram_sha256(user, password),
            "SCRAM-SHA-512" => AuthConfig::sasl_scram_sha512(user, password),
            _ => return Err(format!("unknown mechanism {mechanism}").into()),
        };
        builder =
            builder.security(sasl.with_tls(TlsConfig::new().with_ca_cert(var("TEST_SSL_CA")?)));
    }
    Ok(builder.connect().await?)
}

impl Cluster {
    pub async fn connect(bootstrap: &str) -> Outcome<Self> {
        // Randomly seeded in each process.
        let prefix = format!("{:x}-", RandomState::new().hash_one(bootstrap));
        let kafka = connect(bootstrap).await?;
        Ok(Self {
            kafka,
            bootstrap: bootstrap.to_owned(),
            prefix,
        })
    }

    /// The same names with separate connections, as in another process.
    pub async fn apart(&self) -> Outcome<Self> {
        Ok(Self {
            kafka: connect(&self.bootstrap).await?,
            bootstrap: self.bootstrap.clone(),
            prefix: self.prefix.clone(),
        })
    }

    pub fn own(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    /// Creates a topic, and returns its full name.
    pub async fn topic(&self, name: &str, partitions: i32) -> Outcome<String> {
        let topic = NewTopic::new(self.own(name), partitions, 1)?;
        let admin = self.kafka.admin();
        for (_, created) in admin
            .create_topics([topic], CreateTopicsOptions::default())
            .await?
        {
            created?;
        }
        Ok(self.own(name))
    }

    /// An initialized transactional producer.
    pub async fn producer(&self, name: &str) -> Outcome<TransactionalProducer> {
        Ok(self
            .kafka
            .producer()
            .build_transactional(self.own(name))
            .await?)
    }

    pub async fn plain(&self) -> Outcome<Producer> {
        Ok(self.kafka.producer().build().await?)
    }

    /// Reads a topic's partitions from their beginning.
    pub async fn reader(
        &self,
        topic: &str,
        partitions: i32,
        isolation: IsolationLevel,
    ) -> Outcome<Consumer> {
        let reader = self.kafka.consumer_without_group();
        let reader = reader
            .auto_offset_reset(AutoOffsetReset::Earliest)
            .isolation_level(isolation)
            .build()
            .await?;
        reader.assign(topic, (0..partitions).collect()).await?;
        Ok(reader)
    }

    /// Compares the topic's first values.
    pub async fn read(&self, topic: &str, isolation: IsolationLevel, expected: &[&str]) -> Outcome {
        let reader = self.reader(topic, 1, isolation).await?;
        same(expected, &take(&reader, expected.len()).await?)?;
        Ok(reader.close().await?)
    }
}

/// Sends these records, each a topic and a value, in one transaction, and ends it.
pub async fn transaction(
    producer: &TransactionalProducer,
    end: End,
    records: &[(&str, &str)],
) -> Outcome {
    producer.begin()?;
    for (topic, value) in records {
        let _ = producer
            .send(Record::new(*topic, value.to_string()))
            .await?;
    }
    match end {
        End::Commit => producer.commit().await?,
        End::Abort => producer.abort().await?,
    }
    Ok(())
}

/// The next values, at least this many. A record that should be hidden displaces an expected one.
pub async fn take(reader: &Consumer, count: usize) -> Outcome<Vec<String>> {
    let mut values = Vec::new();
    while values.len() < count {
        values.extend(poll(reader).await?);
    }
    Ok(values)
}

/// The values that one short poll returns.
pub async fn poll(reader: &Consumer) -> Outcome<Vec<String>> {
    let records = reader.poll(POLL).await?;
    Ok(records
        .iter()
        .map(|it| it.value_str().unwrap_or_default().to_owned())
        .collect())
}

pub fn same(expected: &[impl AsRef<str>], found: &[String]) -> Outcome {
    let expected: Vec<&str> = expected.iter().map(AsRef::as_ref).collect();
    if expected == found {
        return Ok(());
    }
    Err(format!("read {found:?}, expected {expected:?}").into())
}
