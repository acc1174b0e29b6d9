//! A cluster for benchmarks, in which every node is both broker and controller.

use std::fs;
use std::io;
use std::sync::LazyLock;

use super::node::Node;
use super::{AS_RELEASED, KafkaServer, StartError, classpath, free_address, fresh_directory};

/// The last heap option wins.
static JAVA_OPTIONS: LazyLock<Vec<&str>> =
    LazyLock::new(|| [AS_RELEASED, &["-Xmx3G", "-Xms3G"]].concat());

impl KafkaServer {
    /// Starts `nodes` voters with heaps of 3 GiB. Internal topics have a replica on each, and writes need a majority in sync.
    /// Other settings have Kafka's defaults, unless `properties` has a `KEY=VALUE` line for them.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn start_quorum(nodes: usize, properties: &[String]) -> Result<Self, StartError> {
        let classpath = classpath()?;
        let mut server = Self {
            nodes: Vec::new(),
            directory: fresh_directory()?,
        };
        let controllers: Vec<_> = (0..nodes)
            .map(|_| free_address())
            .collect::<io::Result<_>>()?;
        let voters: Vec<_> = (1..)
            .zip(&controllers)
            .map(|(id, address)| format!("{id}@{address}"))
            .collect();
        let (voters, properties, majority) =
            (voters.join(","), properties.join("\n"), nodes / 2 + 1);
        for (id, controller) in (1..).zip(controllers) {
            let node = Node {
                id,
                address: free_address()?,
                directory: server.directory.join(format!("node{id}")),
                classpath: classpath.clone(),
                java_options: &JAVA_OPTIONS,
                process: None,
            };
            let (address, directory) = (node.address, node.directory.display());
            let text = format!(
                "process.roles=broker,controller\n\
                 node.id={id}\n\
                 controller.quorum.voters={voters}\n\
                 controller.listener.names=CONTROLLER\n\
                 listeners=PLAINTEXT://{address},CONTROLLER://{controller}\n\
                 log.dirs={directory}/data\n\
                 offsets.topic.replication.factor={nodes}\n\
                 transaction.state.log.replication.factor={nodes}\n\
                 transaction.state.log.min.isr={majority}\n\
                 min.insync.replicas={majority}\n\
                 {properties}\n"
            );
            fs::create_dir_all(&node.directory)?;
            fs::write(node.properties(), text)?;
            // The default `transaction.version` is 2.
            node.format(None)?;
            server.nodes.push(node);
        }
        server.nodes.iter_mut().try_for_each(Node::launch)?;
        server
            .nodes
            .iter_mut()
            .try_for_each(Node::wait_until_ready)?;
        Ok(server)
    }
}
