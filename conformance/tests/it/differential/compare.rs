//! Field-by-field comparison of two responses, up to the identifiers that each broker chooses itself.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::differential::value::{int, visit};

/// Fields that identify an array element. Kafka returns most arrays in hash order, so elements are matched by the first of these
/// that they have.
const KEYS: [&str; 17] = [
    "Name",
    "Topic",
    "TopicName",
    "TopicId",
    "GroupId",
    "TransactionalId",
    "ResourceName",
    "Feature",
    "User",
    "ApiKey",
    "Index",
    "Partition",
    "PartitionId",
    "PartitionIndex",
    "MemberId",
    "ProducerId",
    "Key",
];
/// Arrays whose order has a meaning.
const ORDERED: [&str; 4] = ["Records", "Entries", "Headers", "Synonyms"];

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Difference {
    /// For example `Topics.Partitions.ErrorCode`; empty where a broker sent no response.
    pub field: String,
    /// The keys of the array elements on the way to the field.
    pub keys: Vec<String>,
    /// Null for a missing array element.
    pub kafka: Value,
    pub fencepost: Value,
    /// Kafka's innermost error code that applies to the field.
    pub error_code: i64,
    /// The structure of Kafka's response that has the field.
    pub parent: Value,
    /// The same structure of Fencepost's response.
    pub fencepost_parent: Value,
}

/// The kind of broker-chosen identifier that a field holds.
pub(super) fn id_kind(field: &str) -> Option<&'static str> {
    Some(match field {
        "TopicId" => "topic",
        "MemberId" | "Leader" => "member",
        "SessionId" => "fetch session",
        "ClusterId" => "cluster",
        "LogDir" | "Path" => "directory",
        "ReplicaDirectoryId" | "VoterDirectoryId" => "directory ID",
        "LeaderEpoch" | "CurrentLeaderEpoch" | "LastFetchedEpoch" | "Epoch" => "leader epoch",
        "CoordinatorEpoch" => "coordinator epoch",
        "NodeId" | "BrokerId" | "BrokerIds" | "ControllerId" | "LeaderId" | "ReplicaNodes"
        | "IsrNodes" | "Replicas" => "node",
        _ if field.contains("ProducerId") => "producer",
        _ => return None,
    })
}

/// A one-to-one mapping between the brokers' identifiers, learned from responses: kind, Kafka's value, Fencepost's value.
#[derive(Default)]
pub(super) struct Ids(Vec<(&'static str, Value, Value)>);

impl Ids {
    /// Replaces Kafka's identifiers by Fencepost's.
    pub(super) fn translate(&self, message: &Value) -> Value {
        let mut message = message.clone();
        visit(&mut message, &mut |field, value| {
            *value = self.counterpart(field, std::mem::take(value))
        });
        message
    }

    pub(super) fn compare(&mut self, kafka: &Value, fencepost: &Value) -> Vec<Difference> {
        let mut comparison = Comparison {
            ids: self,
            path: Vec::new(),
            keys: Vec::new(),
            found: Vec::new(),
        };
        comparison.values(kafka, fencepost, 0);
        comparison.found
    }

    fn counterpart(&self, field: &str, kafka: Value) -> Value {
        let kind = id_kind(field);
        let known = self.0.iter().find(|it| Some(it.0) == kind && it.1 == kafka);
        known.map_or(kafka, |it| it.2.clone())
    }

    /// Two identifiers correspond if they did before, or if both are new.
    fn correspond(&mut self, field: &str, kafka: &Value, fencepost: &Value) -> bool {
        let is_id = |it: &Value| match it.as_str() {
            Some(text) => !text.trim_matches(['0', '-']).is_empty(),
            None => int(it) >= i64::from(field == "SessionId"),
        };
        let Some(kind) = id_kind(field).filter(|_| is_id(kafka) && is_id(fencepost)) else {
            return kafka == fencepost;
        };
        let pair = (kind, kafka.clone(), fencepost.clone());
        if !self
            .0
            .iter()
            .any(|it| it.0 == kind && (it.1 == pair.1 || it.2 == pair.2))
        {
            self.0.push(pair.clone());
        }
        self.0.contains(&pair)
    }
}

struct Comparison<'a> {
    ids: &'a mut Ids,
    /// The enclosing fields, each with the structure that has it in Kafka's and in Fencepost's response.
    path: Vec<(&'a str, [&'a Value; 2])>,
    keys: Vec<String>,
    found: Vec<Difference>,
}

impl<'a> Comparison<'a> {
    fn values(&mut self, kafka: &'a Value, fencepost: &'a Value, error_code: i64) {
        let (field, parents) = *self.path.last().unwrap_or(&("", [kafka, fencepost]));
        match (kafka, fencepost) {
            (Value::Object(left), Value::Object(right)) => {
                let mut names: BTreeSet<_> = left.keys().chain(right.keys()).collect();
                if kafka["ErrorCode"] != fencepost["ErrorCode"] {
                    // The other fields follow from it.
                    names.retain(|it| *it == "ErrorCode");
                }
                let error_code = kafka["ErrorCode"].as_i64().unwrap_or(error_code);
                for name in names {
                    self.path.push((name, [kafka, fencepost]));
                    self.values(&kafka[name], &fencepost[name], error_code);
                    self.path.pop();
                }
            }
            (Value::Array(left), Value::Array(right)) => {
                for (key, [left, right]) in self.align(field, [left, right]) {
                    self.keys.push(key);
                    for index in 0..left.len().max(right.len()) {
                        let at =
                            |side: &[&'a Value]| side.get(index).copied().unwrap_or(&Value::Null);
                        self.values(at(&left), at(&right), error_code);
                    }
                    self.keys.pop();
                }
            }
            // With an error, an identifier field holds a default such as 0.
            _ if error_code != 0 && kafka == fencepost => {}
            _ if self.ids.correspond(field, kafka, fencepost) => {}
            _ => self.found.push(Difference {
                field: self
                    .path
                    .iter()
                    .map(|it| it.0)
                    .collect::<Vec<_>>()
                    .join("."),
                parent: parents[0].clone(),
                fencepost_parent: parents[1].clone(),
                keys: self.keys.clone(),
                kafka: kafka.clone(),
                fencepost: fencepost.clone(),
                error_code,
            }),
        }
    }

    /// Groups the elements of Kafka's and of Fencepost's array by key.
    fn align(&self, field: &str, sides: [&'a [Value]; 2]) -> BTreeMap<String, [Vec<&'a Value>; 2]> {
        let mut groups = BTreeMap::<_, [Vec<_>; 2]>::new();
        for (side, elements) in sides.into_iter().enumerate() {
            for (index, element) in elements.iter().enumerate() {
                let (name, key) = match KEYS.iter().find(|it| !element[it].is_null()) {
                    Some(name) if !ORDERED.contains(&field) => (*name, element[name].clone()),
                    None if !element.is_object() => (field, element.clone()),
                    _ => ("", json!(index)),
                };
                let key = if side == 0 {
                    self.ids.counterpart(name, key)
                } else {
                    key
                };
                let key = key.as_str().map_or_else(|| key.to_string(), str::to_owned);
                groups.entry(key).or_default()[side].push(element);
            }
        }
        groups
    }
}

#[test]
fn identifiers_must_correspond_one_to_one() {
    let mut ids = Ids::default();
    let mut agree = |kafka, fencepost| {
        ids.compare(
            &json!({"ProducerId": kafka}),
            &json!({"ProducerId": fencepost}),
        )
        .is_empty()
    };
    assert!(agree(7, 0) && agree(7, 0) && agree(8, 1) && agree(-1, -1));
    assert!(!agree(7, 2) && !agree(9, 0) && !agree(9, -1));
    assert_eq!(
        ids.translate(&json!({"ProducerId": 8, "Offset": 8})),
        json!({"ProducerId": 1, "Offset": 8})
    );
}

#[test]
fn order_matters_for_records_and_repetition_matters_everywhere() {
    let (a, b) = (json!({"Key": "a"}), json!({"Key": "b"}));
    let count = |kafka, fencepost| Ids::default().compare(&kafka, &fencepost).len();
    assert_eq!(
        count(
            json!({"Coordinators": [a, b]}),
            json!({"Coordinators": [b, a]})
        ),
        0
    );
    assert_eq!(
        count(
            json!({"Coordinators": [a]}),
            json!({"Coordinators": [a, a]})
        ),
        1
    );
    assert_eq!(
        count(json!({"Entries": [a, b]}), json!({"Entries": [b, a]})),
        2
    );
}
