//! A proxy that records which requests, versions and field values pass through it, and which requests are pipelined.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Debug;
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fencepost_harness::relay::{self, read_frame, write_frame};
use kafka_protocol::messages::*;
use kafka_protocol::protocol::{Decodable, Request};

/// The fields of a record batch's header that its producer chooses, with their positions and sizes.
const BATCH_FIELDS: [(&str, usize, usize); 6] = [
    ("base_offset", 0, 8),
    ("leader_epoch", 12, 4),
    ("last_offset_delta", 23, 4),
    ("producer_id", 43, 8),
    ("producer_epoch", 51, 2),
    ("base_sequence", 53, 4),
];
/// The position of the low byte of a batch's attributes.
const ATTRIBUTES: usize = 22;

/// The requests whose order on a connection can change a transaction.
const WRITES: [ApiKey; 6] = [
    ApiKey::InitProducerId,
    ApiKey::AddPartitionsToTxn,
    ApiKey::AddOffsetsToTxn,
    ApiKey::Produce,
    ApiKey::TxnOffsetCommit,
    ApiKey::EndTxn,
];
/// Kafka's producer has at most five requests in flight. All greater depths count as this one.
const DEEP: usize = 6;

/// What was sent. Only the requests that decide a transaction's outcome or visibility have their versions and fields recorded.
#[derive(Default)]
pub(crate) struct Traffic {
    /// In the notation of the client trial's `unmatched.txt`, as in `Fetch`, `Fetch:v12`, `Fetch.topics=[2+]` and `Produce*5`.
    pub features: BTreeSet<String>,
    /// At most two values of each field, by its path.
    pub values: BTreeMap<String, BTreeSet<String>>,
}

/// Calls `run` with the proxy's address. Each response is held for `delay`, so that a client has time to pipeline its next request.
pub(crate) fn record(broker: SocketAddr, delay: Duration, run: impl FnOnce(SocketAddr)) -> Traffic {
    let traffic = Arc::new(Mutex::default());
    let shared = Arc::clone(&traffic);
    let proxy = relay::listen(move |client| drop(serve(&client, broker, delay, &shared)));
    run(proxy.expect("a free port of 127.0.0.1"));
    std::mem::take(&mut traffic.lock().unwrap())
}

/// The words of a list whose comments begin with `#`.
pub(crate) fn entries(list: &str) -> BTreeSet<String> {
    let lines = list.lines().filter(|line| !line.starts_with('#'));
    BTreeSet::from_iter(lines.flat_map(str::split_whitespace).map(str::to_owned))
}

pub(crate) fn api_name(key: i16) -> String {
    let api = ApiKey::try_from(key).expect("an API of the protocol crate");
    format!("{api:?}")
}

fn serve(
    client: &TcpStream,
    broker: SocketAddr,
    delay: Duration,
    traffic: &Mutex<Traffic>,
) -> io::Result<()> {
    let server = TcpStream::connect(broker)?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    // The API of each request that awaits its response.
    let in_flight = Mutex::new(VecDeque::new());
    let requests = || -> io::Result<()> {
        loop {
            let frame = read_frame(client)?;
            let mut traffic = traffic.lock().unwrap();
            traffic.add_request(&frame, &mut in_flight.lock().unwrap());
            drop(traffic);
            write_frame(&server, &frame)?;
        }
    };
    let responses = || -> io::Result<()> {
        loop {
            let mut frame = read_frame(&server)?;
            std::thread::sleep(delay);
            relay::advertise(&mut frame, broker, client.local_addr()?);
            in_flight.lock().unwrap().pop_front();
            write_frame(client, &frame)?;
        }
    };
    relay::duplex(client, &server, || drop(requests()), || drop(responses()));
    Ok(())
}

impl Traffic {
    fn add_request(&mut self, mut frame: &[u8], in_flight: &mut VecDeque<ApiKey>) {
        let [key, version] = [0, 2].map(|at| i16::from_be_bytes([frame[at], frame[at + 1]]));
        let (api, name) = (ApiKey::try_from(key).unwrap(), api_name(key));
        self.features.insert(name.clone());
        self.add_pipelining(api, in_flight);
        in_flight.push_back(api);
        RequestHeader::decode(&mut frame, api.request_header_version(version)).unwrap();
        let text = match api {
            ApiKey::Produce => self.print_produce(frame, version),
            ApiKey::Fetch => print::<FetchRequest>(frame, version),
            ApiKey::ListOffsets => print::<ListOffsetsRequest>(frame, version),
            ApiKey::OffsetFetch => print::<OffsetFetchRequest>(frame, version),
            ApiKey::InitProducerId => print::<InitProducerIdRequest>(frame, version),
            ApiKey::AddPartitionsToTxn => print::<AddPartitionsToTxnRequest>(frame, version),
            ApiKey::AddOffsetsToTxn => print::<AddOffsetsToTxnRequest>(frame, version),
            ApiKey::EndTxn => print::<EndTxnRequest>(frame, version),
            ApiKey::WriteTxnMarkers => print::<WriteTxnMarkersRequest>(frame, version),
            ApiKey::TxnOffsetCommit => print::<TxnOffsetCommitRequest>(frame, version),
            _ => return,
        };
        self.features.insert(format!("{name}:v{version}"));
        self.add_fields(&name, &Vec::from_iter(text.lines()));
    }

    /// Records the writes that are in flight together, in either order, and the depth of Produce requests.
    fn add_pipelining(&mut self, api: ApiKey, earlier: &VecDeque<ApiKey>) {
        if !WRITES.contains(&api) {
            return;
        }
        for other in earlier.iter().filter(|other| WRITES.contains(other)) {
            let mut pair = [api, *other].map(|it| format!("{it:?}"));
            pair.sort();
            self.features.insert(pair.join("+"));
        }
        if api == ApiKey::Produce {
            let depth = 1 + earlier.iter().filter(|other| **other == api).count();
            self.features.insert(format!("Produce*{}", depth.min(DEEP)));
        }
    }

    /// Records the headers of the batches, and prints the request without them.
    fn print_produce(&mut self, mut body: &[u8], version: i16) -> String {
        let mut request = ProduceRequest::decode(&mut body, version).unwrap();
        let topics = request.topic_data.iter_mut();
        for data in topics.flat_map(|topic| &mut topic.partition_data) {
            let batch = data.records.take().expect("a batch");
            let attributes = format!("{:#04x}", batch[ATTRIBUTES]);
            self.add_value("Produce.batch.attributes", &[&attributes]);
            for (name, at, size) in BATCH_FIELDS {
                let mut bytes = [0; 8];
                bytes[..size].copy_from_slice(&batch[at..at + size]);
                let value = i64::from_be_bytes(bytes) >> (64 - 8 * size);
                self.add_value(&format!("Produce.batch.{name}"), &[&value.to_string()]);
            }
        }
        format!("{request:#?}")
    }

    /// The protocol crate has no reflection, so this reads the fields from the lines of a request's indented debug output.
    fn add_fields(&mut self, path: &str, mut lines: &[&str]) {
        while let [line, later @ ..] = lines {
            lines = later;
            let Some((name, start)) = line.trim_start().split_once(": ") else {
                continue;
            };
            let nested = later.iter().take_while(|next| indent(next) > indent(line));
            let (nested, after) = later.split_at(nested.count());
            lines = after;
            if !["unknown_tagged_fields", "records"].contains(&name) {
                let path = format!("{path}.{name}");
                self.add_fields(&path, nested);
                self.add_value(&path, &[&[start], nested].concat());
            }
        }
    }

    fn add_value(&mut self, path: &str, lines: &[&str]) {
        self.features.insert(format!("{path}={}", kind(lines)));
        let values = self.values.entry(path.to_owned()).or_default();
        if values.len() < 2 {
            values.insert(lines.concat());
        }
    }
}

fn print<R: Request + Debug>(mut body: &[u8], version: i16) -> String {
    format!("{:#?}", R::decode(&mut body, version).unwrap())
}

/// The class of a printed value. Zero, negative numbers, null and empty values have special meanings, so each is a class of its own.
fn kind<'a>(lines: &[&'a str]) -> &'a str {
    let Some((first, rest)) = lines.split_first() else {
        return "";
    };
    match first.trim().trim_end_matches(',') {
        // `Some`, or a newtype.
        text if text.ends_with('(') => kind(rest),
        text if text.ends_with('{') => "{}",
        "[" => {
            let ends_entry = |line: &&&str| indent(line) == indent(rest[0]) && line.ends_with(',');
            match rest.iter().filter(ends_entry).count() {
                1 => "[1]",
                _ => "[2+]",
            }
        }
        "00000000-0000-0000-0000-000000000000" => "nil",
        text if text.starts_with('"') && text != r#""""# => "text",
        text if text.matches('-').count() == 4 => "uuid",
        text if text.parse().is_ok_and(|number: i64| number > 0) => "positive",
        text => text,
    }
}

fn indent(line: &str) -> usize {
    line.len() - line.trim_start().len()
}
