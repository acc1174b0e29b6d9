//! The blocks between `<!-- generated: NAME -->` and `<!-- end -->`, which come from the code.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;

use fencepost_broker::{Broker, Settings};
use fencepost_conformance::suite::wire::{
    Batch, Connection, ErrorCode, InitProducerId, TopicPartition, TopicSpec,
};
use fencepost_proof::assumptions::GROUNDS;
use fencepost_spec::properties::PROPERTIES;
use fencepost_spec::scenario::KEYS;
use fencepost_spec::system::Fault;
use fencepost_spec_models::scenarios::pairs;
use fencepost_tests::program::{program, root};
use kafka_protocol::messages::ApiKey;
use serde_json::Value;

use crate::docs::diagrams;
use crate::docs::page::{Page, UPDATE, check_pages};

const START: &str = "<!-- generated: ";
const END: &str = "<!-- end -->";

#[test]
fn generated_blocks_are_current() {
    check_pages(|page| {
        if regenerate(&page.text, page) == page.text || page.update(|text| regenerate(text, page)) {
            return Vec::new();
        }
        vec![format!("out of date; rerun this test with {UPDATE}=1")]
    });
}

#[test]
fn the_reference_names_every_scenario_key() {
    let page = std::fs::read_to_string(root().join("docs/reference/file-formats.md")).unwrap();
    for (key, _) in KEYS {
        let forms = [format!("`{key}`"), format!("`{key}:"), format!("\n{key}:")];
        assert!(forms.iter().any(|it| page.contains(it)), "{key}");
    }
}

#[test]
fn every_assumption_is_lifted_or_has_a_source() {
    let scenarios = stdout(&["scenarios", "--json"]);
    let report: Value = serde_json::from_str(&scenarios).expect("JSON");
    let runs = report["scenarios"]
        .as_array()
        .expect("scenarios")
        .iter()
        .flat_map(|scenario| scenario["runs"].as_array().expect("runs"));
    let mut models: Vec<&str> = Vec::new();
    for sentence in runs.flat_map(|run| run["assumptions"].as_array().expect("a list")) {
        let sentence = sentence.as_str().expect("a sentence");
        // A model that wraps the protocol model repeats its assumptions, without the lines that lift them.
        let stem = sentence.trim_end_matches('.');
        if !models.iter().any(|listed| listed.starts_with(stem)) {
            models.push(sentence);
        }
    }
    // These only define what a condition sees.
    let models = models.into_iter().filter(|line| {
        !line.starts_with("Conditions") && !line.starts_with("`group committed offset`")
    });
    for line in models.chain(GROUNDS) {
        let grounds = [
            "lifts this",
            "lift this",
            "KIP-",
            "`SocketServer`",
            "Kafka's `",
            "`KafkaProducer",
            "of its paper",
        ];
        assert!(grounds.iter().any(|ground| line.contains(ground)), "{line}");
        let named = line
            .split_once("The scenario")
            .map_or("", |(_, names)| names);
        let names = named.split(" lift").next().unwrap_or_default().split('`');
        for name in names.skip(1).step_by(2) {
            let is_known =
                scenarios.contains(&format!("\"{name}\"")) || !pairs::named(name).is_empty();
            assert!(is_known, "{name}");
        }
    }
}

fn regenerate(text: &str, page: &Page) -> String {
    let mut result = String::new();
    let mut lines = text.split_inclusive('\n');
    while let Some(line) = lines.next() {
        result += line;
        if let Some(name) = line.strip_prefix(START) {
            result += &generate(name.trim_end().trim_end_matches(" -->"), page);
            result += lines.find(|it| it.starts_with(END)).expect("an end marker");
        }
    }
    result
}

fn generate(name: &str, page: &Page) -> String {
    if let Some((trace, first_step)) = name.split_once(" from step ") {
        let trace = root().join("tests/traces/tour").join(trace);
        return fenced(
            "mermaid",
            &diagrams::sequence(&trace, first_step.parse().expect(name)),
        );
    }
    match name {
        "apis" => with_broker(apis),
        "coordinator-states" => fenced("mermaid", &diagrams::coordinator_states()),
        "faults" => table(
            ["Fault", "What happens"],
            (Fault::ALL.iter()).map(|it| [format!("`{}`", it.name()), it.description().to_owned()]),
        ),
        "metrics" => with_broker(metrics),
        "properties" => table(
            ["ID", "Name", "Statement", "Source"],
            PROPERTIES
                .iter()
                .map(|it| [it.id.name(), it.name, it.description, it.source].map(str::to_owned)),
        ),
        "rust-example" => fenced("rust", include_str!("example.rs")),
        "settings" => settings(page),
        _ => panic!("no generator named {name}"),
    }
}

/// The settings that the page does not name above this table. The differential test checks its list of Kafka's.
fn settings(page: &Page) -> String {
    let (above, _) = page.text.split_once(START).expect("a start marker");
    let named: Vec<_> = above
        .split(|it: char| it.is_whitespace() || it == '`')
        .collect();
    let report: Value =
        serde_json::from_str(&stdout(&["serve", "--settings", "--json"])).expect("JSON");
    let rows = report["settings"]
        .as_array()
        .expect("settings")
        .iter()
        .filter(|setting| !named.iter().any(|name| setting["key"] == *name))
        .map(|setting| {
            let field = |name: &str| setting[name].as_str().expect("a string");
            [
                code(field("key")),
                code(field("value")),
                field("says").to_owned(),
            ]
        });
    table(["Setting", "Default", "Description"], rows)
}

fn connect(broker: &Broker) -> Connection {
    Connection::open(broker.address(), Duration::from_secs(60)).expect("a connection")
}

fn apis(broker: &Broker) -> String {
    let response = connect(broker).api_versions().expect("a response");
    let cells = response.apis.iter().map(|(key, versions)| {
        let api = ApiKey::try_from(*key).expect("a Kafka API");
        let cell = format!("{api:?} {}–{}", versions.min, versions.max);
        format!("{cell:36}")
    });
    let cells: Vec<_> = cells.collect();
    let rows = cells.chunks(3).map(|it| it.concat().trim_end().to_owned());
    fenced("text", &rows.collect::<Vec<_>>().join("\n"))
}

fn open_transaction(broker: &Broker) {
    let mut client = connect(broker);
    client
        .create_topic(&TopicSpec::one_partition("orders"))
        .expect("a response");
    let session = client
        .init_producer_id(5, InitProducerId::plain("shop"))
        .expect("a response");
    let batch = Batch::transactional(session.producer, 0, "one");
    let response = client.produce(12, Some("shop"), &TopicPartition::new("orders", 0), &batch);
    assert_eq!(response.expect("a response").error, ErrorCode::NONE);
}

fn metrics(broker: &Broker) -> String {
    // A labelled metric is exported only once it has a sample.
    open_transaction(broker);
    let address = broker.metrics().expect("a metrics listener");
    let mut stream = TcpStream::connect(address).expect("a connection");
    let request = format!("GET /metrics HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).expect("a request");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("a response");
    let comments = |prefix: &'static str| {
        response
            .lines()
            .filter_map(move |it| it.strip_prefix(prefix)?.split_once(' '))
    };
    let rows = comments("# HELP ")
        .zip(comments("# TYPE "))
        .map(|((name, help), (_, kind))| [code(name), kind.to_owned(), help.to_owned()]);
    table(["Metric", "Type", "Description"], rows)
}

fn with_broker(query: fn(&Broker) -> String) -> String {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let mut settings = Settings::default();
    for key in ["listeners", "metrics.listener"] {
        settings
            .set(key, "127.0.0.1:0", "the test")
            .expect("a valid setting");
    }
    settings.data_dir = Some(directory.path().to_owned());
    let broker = Broker::start(&settings).expect("a broker");
    query(&broker)
}

/// The environment is cleared because it can override settings and enable colours.
fn stdout(arguments: &[&str]) -> String {
    let output = Command::new(program())
        .args(arguments)
        .env_clear()
        .output()
        .expect("the program runs");
    assert!(output.status.success(), "{arguments:?}: {output:?}");
    String::from_utf8(output.stdout).expect("UTF-8")
}

fn table<const N: usize>(header: [&str; N], rows: impl Iterator<Item = [String; N]>) -> String {
    let mut text = format!("| {} |\n|{}\n", header.join(" | "), "---|".repeat(N));
    for row in rows {
        text += &format!("| {} |\n", row.map(|it| it.replace('|', "\\|")).join(" | "));
    }
    text
}

fn fenced(language: &str, text: &str) -> String {
    format!("```{language}\n{}\n```\n", text.trim_end())
}

fn code(text: &str) -> String {
    match text {
        "" => String::new(),
        _ => format!("`{text}`"),
    }
}
