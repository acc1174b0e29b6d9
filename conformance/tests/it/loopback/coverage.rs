//! What the suite sends, compared with every request, version and field of the protocol. `unexercised.txt` lists the rest.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::Mutex;
use std::time::Duration;

use fencepost::types::TransactionVersion::V2;
use fencepost_client::Connection;
use fencepost_conformance::suite::{Level, Options, assess};
use kafka_protocol::messages::*;
use kafka_protocol::protocol::Request;

use super::broker;
use super::proxy::{self, Hop};
use super::variants::produced;
use crate::report::settled;

/// The position of the low byte of a batch's attributes.
const ATTRIBUTES: usize = 22;

static SENT: Mutex<Sent> = Mutex::new(Sent {
    versions: BTreeMap::new(),
    fields: BTreeMap::new(),
});

struct Sent {
    /// By API key.
    versions: BTreeMap<i16, BTreeSet<i16>>,
    /// By their paths, as in `Fetch.topics.partitions.fetch_offset`.
    fields: BTreeMap<String, Field>,
}

#[derive(Default)]
struct Field {
    /// At most two are kept.
    values: BTreeSet<String>,
    /// The most entries that it has had, if it is a list of structures.
    entries: usize,
}

/// Records the version of any request, and the fields of those that decide a transaction's outcome or visibility.
fn record(hop: &Hop<'_>) {
    let mut sent = SENT.lock().unwrap();
    sent.versions
        .entry(hop.key() as i16)
        .or_default()
        .insert(hop.version());
    if let Some(mut request) = hop.decode::<ProduceRequest>() {
        // Batches are too large to print.
        produced(&mut request).for_each(|batch| *batch = batch.slice(ATTRIBUTES..=ATTRIBUTES));
        sent.add_fields(&request);
    }
    macro_rules! record_fields {
        ($($request:ty),*) => {$(
            if let Some(request) = hop.decode::<$request>() {
                sent.add_fields(&request);
            }
        )*};
    }
    record_fields!(
        FetchRequest,
        ListOffsetsRequest,
        OffsetFetchRequest,
        InitProducerIdRequest,
        AddPartitionsToTxnRequest,
        AddOffsetsToTxnRequest,
        EndTxnRequest,
        WriteTxnMarkersRequest,
        TxnOffsetCommitRequest
    );
}

impl Sent {
    /// The protocol crate has no reflection, so this reads the fields from the request's indented debug output.
    fn add_fields<R: Request + Debug>(&mut self, request: &R) {
        let text = format!("{request:#?}");
        self.add_nested(&api_name(R::KEY), &Vec::from_iter(text.lines()));
    }

    /// Records the fields in these lines, and returns the number of structures that they belong to.
    fn add_nested(&mut self, path: &str, lines: &[&str]) -> usize {
        let indent = |line: &str| line.len() - line.trim_start().len();
        let mut occurrences = BTreeMap::<&str, usize>::new();
        let mut rest = lines;
        while let [line, later @ ..] = rest {
            rest = later;
            let Some((name, start)) = line.trim_start().split_once(": ") else {
                continue;
            };
            let length = later
                .iter()
                .take_while(|next| indent(next) > indent(line))
                .count();
            let (value, after) = later.split_at(length);
            rest = after;
            if name == "unknown_tagged_fields" {
                continue;
            }
            *occurrences.entry(name).or_default() += 1;
            let path = format!("{path}.{name}");
            let entries = self.add_nested(&path, value);
            let field = self.fields.entry(path).or_default();
            if start == "[" || value.first().is_some_and(|next| next.trim() == "[") {
                field.entries = field.entries.max(entries);
            }
            if field.values.len() < 2 {
                field.values.insert(start.to_owned() + &value.concat());
            }
        }
        occurrences.into_values().max().unwrap_or(0)
    }

    /// Each API and version that was not sent, each field that had only one value, and each list that had only one entry.
    fn gaps(&self, broker: &mut Connection) -> BTreeSet<String> {
        let mut gaps = BTreeSet::new();
        for (key, range) in broker.api_versions().expect("a response").apis {
            let name = api_name(key);
            let Some(sent) = self.versions.get(&key) else {
                gaps.insert(name);
                continue;
            };
            if self
                .fields
                .keys()
                .any(|path| path.starts_with(&format!("{name}.")))
            {
                let unsent = (range.min..=range.max).filter(|version| !sent.contains(version));
                gaps.extend(unsent.map(|version| format!("{name}:v{version}")));
            }
        }
        for (path, field) in &self.fields {
            if field.values.len() < 2 {
                gaps.insert(path.clone());
            } else if field.entries == 1 {
                gaps.insert(format!("{path}[1]"));
            }
        }
        gaps
    }
}

fn api_name(key: i16) -> String {
    format!(
        "{:?}",
        ApiKey::try_from(key).expect("an API of the protocol crate")
    )
}

#[test]
fn every_request_version_and_field_is_exercised_or_listed() {
    let broker = broker(V2);
    let address = proxy::layered(broker.address(), vec![record]);
    for level in [Level::Full, Level::Admin] {
        let options = Options {
            level: Some(level),
            ..Options::default()
        };
        settled(
            assess(&address.into(), &options, 4, |_| {})
                .expect("a broker")
                .report,
        );
    }
    let mut connection = Connection::open(broker.address(), Duration::from_secs(30)).unwrap();
    let gaps = SENT.lock().unwrap().gaps(&mut connection);
    let lines = include_str!("unexercised.txt").lines();
    let entries = lines
        .filter(|line| !line.starts_with('#'))
        .flat_map(str::split_whitespace);
    let listed = BTreeSet::from_iter(entries.map(str::to_owned));
    assert!(
        gaps == listed,
        "neither exercised nor listed: {:#?}\nlisted, but exercised: {:#?}",
        Vec::from_iter(gaps.difference(&listed)),
        Vec::from_iter(listed.difference(&gaps))
    );
}
