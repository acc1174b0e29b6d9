//! One seeded request sequence: each request goes to both brokers, and the responses are compared.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::{Duration, UNIX_EPOCH};

use fastrand::Rng;
use serde_json::{Value, json};

use crate::differential::allowed::{ALLOWED, Case};
use crate::differential::boundary;
use crate::differential::brokers::{Fencepost, Kafka, NAMESPACE};
use crate::differential::client::{Client, Request, request};
use crate::differential::compare::{Difference, Ids};
use crate::differential::value::{find, int, items, visit};

/// The default of `delete.retention.ms`.
const DELETE_RETENTION_MS: i64 = 86_400_000;

/// The brokers may be in different states, so further responses cannot be compared.
pub(super) struct Diverged;

pub(super) type Step<T = ()> = Result<T, Diverged>;

/// What a sequence found.
#[derive(Default)]
pub(super) struct Outcome {
    /// Responses compared, by API and version.
    pub compared: BTreeMap<(String, i16), usize>,
    /// Indexes of the allow-list entries that were needed.
    pub allowed: BTreeSet<usize>,
    /// Differences outside the allow-list: a summary that is the same in every run, and the full exchange.
    pub unexpected: BTreeMap<String, String>,
    /// The error codes, epochs and offsets of each response, from Kafka and from Fencepost.
    results: Vec<[String; 2]>,
}

impl Outcome {
    /// Compares two runs of one sequence. Describes their first difference if only Fencepost's response changed.
    pub(super) fn nondeterminism(&self, rerun: &Self) -> Option<String> {
        let (first, second) = self
            .results
            .iter()
            .zip(&rerun.results)
            .find(|(a, b)| a != b)?;
        (first[0] == second[0]).then(|| format!("{}, then {}", first[1], second[1]))
    }
}

/// The part of a response that is the same in every run.
fn result(api: &str, response: &Value) -> String {
    let fields = [
        "ErrorCode",
        "HighWatermark",
        "LastStableOffset",
        "CommittedOffset",
        "ProducerEpoch",
    ];
    // Where a fetch ends depends on when segments were written.
    let fields = fields
        .into_iter()
        .filter(|it| (api, *it) != ("Fetch", "ProducerEpoch"));
    let values = fields.flat_map(|field| {
        find(response, field)
            .into_iter()
            .map(move |it| format!("{field}={it}"))
    });
    format!("{api} {:?}", values.collect::<BTreeSet<_>>())
}

#[test]
fn an_intermittent_difference_is_attributed_to_the_broker_that_varied() {
    let run = |codes: [i64; 2]| Outcome {
        results: vec![codes.map(|it| result("Produce", &json!({"ErrorCode": it})))],
        ..Outcome::default()
    };
    assert!(run([0, 45]).nondeterminism(&run([0, 0])).is_some());
    assert!(run([45, 0]).nondeterminism(&run([0, 0])).is_none());
}

/// A request in flight on connections of its own.
pub(super) struct Pending(Request, [Client; 2]);

pub(super) struct Session<'a> {
    pub rng: Rng,
    /// The percentage of `fuzz` requests that get a boundary value.
    pub boundary_percent: u8,
    /// If set, every API is used in its nth version instead of a random one.
    pub nth_version: Option<usize>,
    kafka: &'a mut Kafka,
    fencepost: Fencepost,
    pub advertised: BTreeMap<String, RangeInclusive<i16>>,
    prefix: String,
    started_ms: i64,
    ids: Ids,
    last_change: String,
    has_restarted: bool,
    outcome: Outcome,
}

/// The versions of each API in a broker's ApiVersions response.
pub(super) fn advertised(
    kafka: &Kafka,
    fencepost: &mut Fencepost,
) -> BTreeMap<String, RangeInclusive<i16>> {
    let response = fencepost.client.call(&request("ApiVersions", 0, json!({})));
    let apis = items(&response["ApiKeys"]).iter().map(|it| {
        let name = kafka.schemas.api_name(int(&it["ApiKey"]));
        (
            name.to_owned(),
            int(&it["MinVersion"]) as i16..=int(&it["MaxVersion"]) as i16,
        )
    });
    apis.collect()
}

impl<'a> Session<'a> {
    /// Starts a fresh Fencepost. Kafka is shared between sequences, which a random name prefix keeps apart.
    pub(super) fn new(kafka: &'a mut Kafka, seed: u64, is_member: bool) -> Self {
        let mut fencepost = Fencepost::start(kafka, is_member);
        Self {
            rng: Rng::with_seed(seed),
            boundary_percent: 0,
            nth_version: None,
            advertised: advertised(kafka, &mut fencepost),
            kafka,
            fencepost,
            prefix: format!("{NAMESPACE}{:08x}-", fastrand::u32(..)),
            started_ms: now_ms(),
            ids: Ids::default(),
            last_change: String::new(),
            has_restarted: false,
            outcome: Outcome::default(),
        }
    }

    pub(super) fn finish(self) -> Outcome {
        self.kafka.clean_up(&self.prefix);
        self.outcome
    }

    pub(super) fn name(&self, suffix: &str) -> String {
        format!("{}{suffix}", self.prefix)
    }

    pub(super) fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.rng.usize(..choices.len())].clone()
    }

    /// `usual`, or one of `unusual` as often as other boundary values occur.
    pub(super) fn mostly<T: Clone>(&mut self, usual: T, unusual: &[T]) -> T {
        if self.rng.u8(..100) < self.boundary_percent {
            self.pick(unusual)
        } else {
            usual
        }
    }

    pub(super) fn version(&mut self, api: &str) -> i16 {
        let mut versions: Vec<_> = self.advertised[api].clone().collect();
        match self.nth_version {
            Some(nth) => versions[nth % versions.len()],
            None => {
                // KAFKA-18659: both brokers advertise Produce 0 to 2, and close the connection on them.
                versions.retain(|it| api != "Produce" || *it >= 3);
                self.pick(&versions)
            }
        }
    }

    /// Compares the responses to `body` in some version, possibly with a boundary value in one field. Returns Kafka's.
    pub(super) fn fuzz(&mut self, api: &'static str, mut body: Value) -> Step<Value> {
        let version = self.version(api);
        if self.mostly(false, &[true]) {
            self.kafka.schemas.request(api, version).restrict(&mut body);
            let mut changed = body.clone();
            let change = boundary::mutate(&mut changed, &mut self.rng.fork());
            if !boundary::is_avoided(api, &change, &changed) {
                (body, self.last_change) = (changed, change);
            }
        }
        self.send_version(api, version, body)
    }

    /// Sends the body to both brokers unchanged, in a version that both support.
    pub(super) fn send(&mut self, api: &'static str, body: Value) -> Step<Value> {
        let version = self.version(api);
        self.send_version(api, version, body)
    }

    pub(super) fn send_version(
        &mut self,
        api: &'static str,
        version: i16,
        body: Value,
    ) -> Step<Value> {
        let [original, translated] = self.requests(api, version, body);
        self.kafka.client.send(&original);
        let fencepost = self.fencepost.client.call(&translated);
        let kafka = self.kafka.client.receive(&original);
        self.conclude(&original, kafka, fencepost)
    }

    /// Sends a request to both brokers as the unprivileged user.
    pub(super) fn send_as_user(
        &mut self,
        api: &'static str,
        version: i16,
        body: Value,
    ) -> Step<Value> {
        let [original, translated] = self.requests(api, version, body);
        let [kafka, fencepost] = [
            (&mut self.kafka.user, &original),
            (&mut self.fencepost.user, &translated),
        ]
        .map(|(client, request)| {
            let client = client.as_mut().expect("a secured broker");
            let mut response = client.call(request);
            visit(&mut response, &mut |field, value| {
                if field == "Port" && *value == client.address.port() {
                    *value = json!("SASL listener");
                }
            });
            response
        });
        self.conclude(&original, kafka, fencepost)
    }

    /// Undoes what earlier sequences did to Kafka's cluster-wide state.
    pub(super) fn reset_kafka(&mut self, api: &'static str, body: Value) {
        self.kafka.client.call(&request(api, 1, body));
        assert!(self.kafka.settle(api), "Kafka did not apply {api}");
    }

    fn conclude(&mut self, original: &Request, kafka: Value, fencepost: Value) -> Step<Value> {
        let api = original.api;
        let settled = self.kafka.settle(api);
        self.require(settled, &format!("Kafka to settle after {api}"))?;
        if !is_read_only(api) {
            // Whether two appends fall into one millisecond shows in ListOffsets.
            std::thread::sleep(Duration::from_millis(1));
        }
        self.check(original, kafka, fencepost)
    }

    /// Sends a request whose response depends on later requests.
    pub(super) fn begin(&mut self, api: &'static str, version: i16, body: Value) -> Pending {
        let [original, translated] = self.requests(api, version, body);
        let mut clients = [&self.kafka.client, &self.fencepost.client]
            .map(|it| Client::new(it.address, &self.kafka.schemas));
        clients[0].send(&original);
        clients[1].send(&translated);
        Pending(original, clients)
    }

    pub(super) fn complete(&mut self, Pending(request, clients): Pending) -> Step<Value> {
        let [kafka, fencepost] = clients.map(|mut it| it.receive(&request));
        self.check(&request, kafka, fencepost)
    }

    /// Waits until each broker's response satisfies `done`.
    pub(super) fn wait_for(
        &mut self,
        what: &str,
        probe: &Request,
        done: impl Fn(&Value) -> bool,
    ) -> Step {
        let [original, translated] = self.requests(probe.api, probe.version, probe.body.clone());
        let on_kafka = self.kafka.client.poll(&original, &done);
        self.require(on_kafka, &format!("{what} on Kafka"))?;
        let on_fencepost = self.fencepost.client.poll(&translated, &done);
        self.require(on_fencepost, &format!("{what} on Fencepost"))
    }

    pub(super) fn restart(&mut self) -> Step {
        self.fencepost.restart(&self.kafka.schemas);
        self.has_restarted = true;
        let loaded = self.kafka.restart();
        self.require(loaded, "Kafka's coordinators")
    }

    fn require(&mut self, happened: bool, what: &str) -> Step {
        if !happened {
            self.outcome
                .unexpected
                .insert(format!("timed out waiting for {what}"), String::new());
            return Err(Diverged);
        }
        Ok(())
    }

    fn requests(&self, api: &'static str, version: i16, mut body: Value) -> [Request; 2] {
        self.kafka.schemas.request(api, version).restrict(&mut body);
        let translated = self.ids.translate(&body);
        [body, translated].map(|body| request(api, version, body))
    }

    fn check(&mut self, request: &Request, mut kafka: Value, mut fencepost: Value) -> Step<Value> {
        self.normalize(&mut kafka, &self.kafka.client);
        self.normalize(&mut fencepost, &self.fencepost.client);
        let Request { api, version, body } = request;
        *self
            .outcome
            .compared
            .entry((api.to_string(), *version))
            .or_default() += 1;
        self.outcome
            .results
            .push([&kafka, &fencepost].map(|it| result(api, it)));
        let change = std::mem::take(&mut self.last_change);
        let exchange = || {
            format!(
                "{api} v{version} {change}\n  request   {body}\n  Kafka     {kafka}\n  Fencepost {fencepost}"
            )
        };
        if std::env::var_os("DIFFERENTIAL_TRACE").is_some() {
            println!("{}", exchange());
        }
        let mut diverged = false;
        for difference in self.ids.compare(&kafka, &fencepost) {
            diverged |= !is_read_only(api) && may_have_succeeded_on_one_side(&difference);
            let case = Case {
                request,
                change: &change,
                is_after_restart: self.has_restarted,
                difference: &difference,
            };
            if let Some(entry) = ALLOWED.iter().position(|it| (it.covers)(&case)) {
                self.outcome.allowed.insert(entry);
                continue;
            }
            let Difference {
                field,
                keys,
                kafka,
                fencepost,
                error_code,
                ..
            } = difference;
            let summary = match field.ends_with("ErrorCode") {
                true => format!("{api} {field} {kafka}/{fencepost}"),
                false => format!("{api} {field} (error code {error_code})"),
            };
            let details = || {
                format!(
                    "at {keys:?}: Kafka {kafka}, Fencepost {fencepost}\n  {}",
                    exchange()
                )
            };
            self.outcome
                .unexpected
                .entry(summary)
                .or_insert_with(details);
        }
        if diverged { Err(Diverged) } else { Ok(kafka) }
    }

    /// Hides the broker's port, its clock, and what other sequences have left behind.
    fn normalize(&self, response: &mut Value, client: &Client) {
        let clock = self.started_ms..=now_ms();
        let is_foreign =
            |name: &str| name.starts_with(NAMESPACE) && !name.starts_with(&self.prefix);
        visit(response, &mut |field, value| match value {
            // These are in hash order and have no key.
            Value::Array(elements)
                if ["Resources", "Acls", "MatchingAcls", "CredentialInfos"].contains(&field) =>
            {
                elements.sort_by_cached_key(Value::to_string)
            }
            Value::Array(elements) if field == "ConfigResources" => {
                elements.retain(|it| !it["ResourceName"].as_str().is_some_and(is_foreign));
                elements.sort_by_cached_key(Value::to_string);
            }
            Value::Array(elements) => elements.retain(|it| {
                !["Name", "Topic", "GroupId", "TransactionalId", "User"]
                    .iter()
                    .any(|key| it[key].as_str().is_some_and(is_foreign))
            }),
            _ if field == "Port" && *value == client.address.port() => *value = json!("listener"),
            _ if clock.contains(&int(value)) => *value = json!("now"),
            _ if clock.contains(&int(value).saturating_sub(DELETE_RETENTION_MS)) => {
                *value = json!("delete horizon")
            }
            _ => {}
        });
    }
}

fn is_read_only(api: &str) -> bool {
    [
        "Describe",
        "List",
        "Fetch",
        "Find",
        "Metadata",
        "OffsetFor",
        "UpdateFeatures",
        "ApiVersions",
    ]
    .iter()
    .any(|it| api.contains(it))
}

fn may_have_succeeded_on_one_side(it: &Difference) -> bool {
    let succeeded = |value: &Value| match value {
        Value::Object(_) => {
            crate::differential::value::find(value, "ErrorCode").contains(&json!(0))
        }
        _ => {
            it.field.ends_with("ErrorCode") && value == 0
                || value == "no response"
                || value == "timed out"
        }
    };
    // InitProducerId reports CONCURRENT_TRANSACTIONS when it has begun an abort.
    let has_aborted = it.field == "ErrorCode" && (it.kafka == 51 || it.fencepost == 51);
    has_aborted || succeeded(&it.kafka) || succeeded(&it.fencepost)
}

pub(super) fn now_ms() -> i64 {
    UNIX_EPOCH
        .elapsed()
        .expect("a clock after 1970")
        .as_millis() as i64
}
