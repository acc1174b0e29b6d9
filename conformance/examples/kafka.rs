//! Starts Apache Kafka as the tests do, prints its address, and stops it on Ctrl-C, SIGTERM or the end of stdin.
//!
//! ```text
//! cargo run -p fencepost-conformance --example kafka -- [--transaction-version 0|1|2] [--brokers N]
//! ready 127.0.0.1:40123
//! ```

mod stop;

use std::process::ExitCode;

use fencepost_harness::kafka_server::{KafkaConfig, KafkaServer};

const USAGE: &str = "usage: kafka [--transaction-version 0|1|2] [--brokers N]";

fn main() -> ExitCode {
    let config = match config(std::env::args().skip(1)) {
        Ok(config) => config,
        Err(problem) => {
            eprintln!("{problem}\n{USAGE}");
            return ExitCode::from(2);
        }
    };
    let stopped = match stop::requested() {
        Ok(stopped) => stopped,
        Err(problem) => {
            eprintln!("cannot install the signal handler: {problem}");
            return ExitCode::from(4);
        }
    };
    let server = match KafkaServer::start(&config) {
        Ok(server) => server,
        Err(problem) => {
            eprintln!("{problem}");
            return ExitCode::from(3);
        }
    };
    let addresses: Vec<String> = (1..=config.nodes)
        .map(|id| server.address(id).to_string())
        .collect();
    println!("ready {}", addresses.join(","));
    // Either sender is enough; an error means that both are gone.
    let _ = stopped.recv();
    ExitCode::SUCCESS
}

fn config(arguments: impl Iterator<Item = String>) -> Result<KafkaConfig, String> {
    let mut config = KafkaConfig::one_node(2);
    let mut arguments = arguments;
    while let Some(name) = arguments.next() {
        let value = arguments.next().ok_or(format!("{name} needs a value"))?;
        match (name.as_str(), value.parse()) {
            ("--transaction-version", Ok(level @ 0..=2)) => config.transaction_version = level,
            ("--brokers", Ok(brokers @ 1..=9)) => config.nodes = brokers as usize,
            _ => return Err(format!("invalid value for {name}: {value}")),
        }
    }
    Ok(config)
}
