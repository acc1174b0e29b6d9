//! The two brokers under comparison, and the barriers that make Apache Kafka's background work synchronous.

use std::rc::Rc;
use std::sync::Arc;

use fencepost_broker::testing::Control;
use fencepost_broker::{Broker, Settings};
use fencepost_harness::free_address;
use fencepost_harness::kafka_server::{KafkaConfig, KafkaServer, StartError, classpath};
use fencepost_storage::replica::MEMBER;
use fencepost_storage::{Disk, RealDisk};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::differential::client::{Client, request};
use crate::differential::schema::Schemas;
use crate::differential::value::{find, items};

const BOTH: &str = include_str!("both.properties");
const SECURED: &str = include_str!("secured.properties");
const SASL: &str = "SASL_PLAINTEXT";
const KAFKA_ONLY: &str = include_str!("kafka.properties");

/// Every topic, group and transactional ID of this test starts with it.
pub(super) const NAMESPACE: &str = "diff-";

pub(super) struct Kafka {
    pub schemas: Rc<Schemas>,
    pub client: Client,
    /// The unprivileged client of a broker with an authorizer.
    pub user: Option<Client>,
    /// None for a broker that was already running.
    server: Option<KafkaServer>,
}

impl Kafka {
    /// `running_at` is the address of a running broker, followed by that of its SASL listener if it is secured.
    pub(super) fn start(running_at: Option<String>, is_secured: bool) -> Result<Self, StartError> {
        let schemas = Rc::new(Schemas::load(&classpath()?));
        let mut config = KafkaConfig::one_node(2);
        let files = [BOTH, KAFKA_ONLY]
            .into_iter()
            .chain(is_secured.then_some(SECURED));
        let pairs = files
            .flat_map(str::lines)
            .filter_map(|it| it.split_once('='));
        config.properties = pairs
            .map(|(key, value)| (key.into(), value.into()))
            .collect();
        let (addresses, server) = match running_at {
            Some(list) => (
                list.split(',')
                    .map(|it| it.parse().expect("IP:PORT"))
                    .collect(),
                None,
            ),
            None if is_secured => {
                let (server, [sasl]) = KafkaServer::start_with_listeners(&config, [SASL])?;
                (vec![server.bootstrap(), sasl], Some(server))
            }
            None => {
                let server = KafkaServer::start(&config)?;
                (vec![server.bootstrap()], Some(server))
            }
        };
        let client = Client::new(addresses[0], &schemas);
        let mut kafka = Self {
            user: is_secured.then(|| Client::user(addresses[1], &schemas)),
            schemas,
            client,
            server,
        };
        // Fencepost responds as Kafka does with share groups disabled.
        let update = json!({"Feature": "share.version", "MaxVersionLevel": 0, "UpgradeType": 2});
        let update = json!({"FeatureUpdates": [update], "TimeoutMs": 60_000});
        let update = request("UpdateFeatures", 1, update);
        assert!(
            kafka
                .client
                .poll(&update, |response| response["ErrorCode"] == 0)
        );
        assert!(
            kafka.await_coordinators(),
            "Kafka's coordinators did not load"
        );
        Ok(kafka)
    }

    pub(super) fn can_restart(&self) -> bool {
        self.server.is_some()
    }

    #[must_use]
    pub(super) fn restart(&mut self) -> bool {
        let server = self
            .server
            .as_mut()
            .expect("a broker that the test started");
        server.stop(1).expect("Kafka stops");
        server.restart(1).expect("Kafka restarts");
        self.client = Client::new(self.client.address, &self.schemas);
        self.await_coordinators()
    }

    /// Waits for the work that Kafka does after it has responded to `api`; false after a timeout.
    #[must_use]
    pub(super) fn settle(&mut self, api: &str) -> bool {
        match api {
            "EndTxn" | "InitProducerId" => self.await_markers(),
            "AlterConfigs"
            | "CreatePartitions"
            | "CreateTopics"
            | "DeleteTopics"
            | "IncrementalAlterConfigs"
            | "Metadata" => self.await_metadata() && self.await_group_log(),
            "AlterUserScramCredentials" | "CreateAcls" | "DeleteAcls" => self.await_metadata(),
            "JoinGroup" | "LeaveGroup" | "SyncGroup" => self.await_group_log(),
            _ => true,
        }
    }

    /// Deletes a sequence's topics, and the one group whose name cannot have a prefix.
    pub(super) fn clean_up(&mut self, prefix: &str) {
        let all = self
            .client
            .call(&request("Metadata", 1, json!({"Topics": null})));
        let mut names = find(&all, "Name");
        names.retain(|it| it.as_str().is_some_and(|it| it.starts_with(prefix)));
        self.client.call(&request(
            "DeleteTopics",
            5,
            json!({"TopicNames": names, "TimeoutMs": 60_000}),
        ));
        self.client
            .call(&request("DeleteGroups", 2, json!({"GroupsNames": [""]})));
    }

    fn await_coordinators(&mut self) -> bool {
        let find = |kind| {
            request(
                "FindCoordinator",
                3,
                json!({"Key": NAMESPACE, "KeyType": kind}),
            )
        };
        // The first InitProducerId makes Kafka fetch a block of producer IDs.
        let init = request("InitProducerId", 0, json!({"TransactionalId": null}));
        [find(0), find(1), init]
            .iter()
            .all(|it| self.client.poll(it, |response| response["ErrorCode"] == 0))
            && self.await_metadata()
            && self.await_markers()
            && self.await_group_log()
    }

    fn await_markers(&mut self) -> bool {
        let states =
            json!({"StateFilters": ["PrepareCommit", "PrepareAbort", "PrepareEpochFence"]});
        let none = |it: &Value| it["ErrorCode"] == 0 && items(&it["TransactionStates"]).is_empty();
        self.client
            .poll(&request("ListTransactions", 0, states), none)
    }

    /// The broker applies metadata updates one at a time, and each becomes visible before it is fully applied. So once a second
    /// update is visible, everything up to the first has been applied. The updates set the quota of an unused client ID.
    fn await_metadata(&mut self) -> bool {
        let name = format!("{NAMESPACE}{}", std::process::id());
        let describe = json!({"Components": [{"EntityType": "client-id", "Match": name}]});
        let describe = request("DescribeClientQuotas", 0, describe);
        [1.0, 2.0].into_iter().all(|rate| {
            let entry = json!({
                "Entity": [{"EntityType": "client-id", "EntityName": name}],
                "Ops": [{"Key": "producer_byte_rate", "Value": rate}],
            });
            self.client.call(&request(
                "AlterClientQuotas",
                0,
                json!({"Entries": [entry]}),
            ));
            self.client
                .poll(&describe, |it| find(it, "Value") == [rate])
        })
    }

    /// Reads of the group coordinator see a change only after a later record has been committed.
    fn await_group_log(&mut self) -> bool {
        let topic = json!({"Name": "__consumer_offsets", "Partitions": [{"PartitionIndex": 0}]});
        let commit = request(
            "OffsetCommit",
            8,
            json!({"GroupId": NAMESPACE, "Topics": [topic]}),
        );
        self.client.poll(&commit, |it| find(it, "ErrorCode") == [0])
    }
}

pub(super) struct Fencepost {
    pub client: Client,
    pub user: Option<Client>,
    broker: Option<Broker>,
    directory: TempDir,
}

impl Fencepost {
    pub(super) fn start(like: &Kafka, is_member: bool) -> Self {
        let schemas = &like.schemas;
        let directory = tempfile::tempdir().expect("a temporary directory");
        if is_member {
            init_cluster(&directory);
        }
        let broker = serve(&directory, like.user.is_some());
        let mut client = Client::new(broker.address(), schemas);
        let find = request("FindCoordinator", 3, json!({"Key": NAMESPACE}));
        assert!(
            !is_member || client.poll(&find, |it| it["ErrorCode"] == 0),
            "Fencepost elected no leader"
        );
        Self {
            client,
            user: broker.listener(SASL).map(|it| Client::user(it, schemas)),
            broker: Some(broker),
            directory,
        }
    }

    pub(super) fn restart(&mut self, schemas: &Rc<Schemas>) {
        self.broker = None;
        let broker = self.broker.insert(serve(&self.directory, false));
        self.client = Client::new(broker.address(), schemas);
    }
}

/// A cluster of node 1 alone, like Kafka's.
fn init_cluster(directory: &TempDir) {
    let disk: Arc<dyn Disk> = Arc::new(RealDisk::new(directory.path()).expect("a directory"));
    let voters = [(1, free_address().expect("a free port").to_string())].into();
    fencepost_cluster::init(&disk, "differential", 1, &voters, false).expect("an empty directory");
}

fn serve(directory: &TempDir, is_secured: bool) -> Broker {
    let mut settings = Settings::default();
    settings
        .read_properties(BOTH.as_bytes(), "both.properties")
        .expect("valid settings");
    settings.listen = ([127, 0, 0, 1], 0).into();
    if is_secured {
        let file = format!("{SECURED}listeners=PLAINTEXT://127.0.0.1:0,{SASL}://127.0.0.1:0");
        settings
            .read_properties(file.as_bytes(), "secured.properties")
            .expect("valid settings");
        // Two principals send the requests of one producer, each on its own connection and without retries.
        settings
            .set_pair("transaction.connection.fence.enable=false", "--set")
            .expect("a valid setting");
    }
    settings.data_dir = Some(directory.path().into());
    let broker = Broker::start(&settings).expect("Fencepost starts");
    // A marker that only Kafka wrote would shift every later offset. A cluster member takes no such order.
    if !directory.path().join(MEMBER).exists() {
        let trusted = Control::of(&broker).trust_markers();
        trusted.expect("Fencepost runs");
    }
    broker
}
