//! The command that runs each client's program.

use std::process::Command;

use crate::program::root;
use crate::setup::{self, Missing, folder, install};

/// A language, and which of its clients.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Runtime {
    /// kafka-clients, by its release.
    Java(&'static str),
    /// franz-go.
    Go,
    /// sarama.
    Sarama,
    /// kafka-go.
    KafkaGo,
    /// One of the Python clients, by the file of its program.
    Python(&'static str),
    /// kafkajs.
    JavaScript,
    /// @platformatic/kafka.
    Platformatic,
    /// krafka.
    Rust,
}

impl Runtime {
    /// The program, installed and ready for its arguments.
    pub(crate) fn command(self) -> Result<Command, Missing> {
        match self {
            Self::Java(release) => java(release, "Main"),
            Self::Go => {
                install("go")?;
                Ok(Command::new(folder().join("franz-go")))
            }
            Self::Sarama => {
                install("sarama")?;
                Ok(Command::new(folder().join("sarama")))
            }
            Self::KafkaGo => {
                install("kafka-go")?;
                Ok(Command::new(folder().join("kafka-go")))
            }
            Self::Python(file) => {
                install("python")?;
                let mut command = Command::new(folder().join("python/bin/python"));
                command.arg(root().join("tests/clients/python").join(file));
                Ok(command)
            }
            Self::JavaScript => {
                install("javascript")?;
                let mut command = Command::new("node");
                command.arg(root().join("tests/clients/kafkajs/main.js"));
                Ok(command)
            }
            Self::Platformatic => {
                install("platformatic")?;
                let mut command = Command::new("node");
                command.arg(root().join("tests/clients/platformatic/main.js"));
                Ok(command)
            }
            Self::Rust => {
                install("rust")?;
                Ok(Command::new(folder().join("krafka/debug/krafka-steps")))
            }
        }
    }
}

/// A Java program of `tests/clients/java/`, with this release of kafka-clients.
pub(crate) fn java(release: &str, main: &str) -> Result<Command, Missing> {
    install("java")?;
    Ok(setup::java(&format!("java-{release}"), main))
}
