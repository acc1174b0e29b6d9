//! Regex subscriptions (KIP-848): which patterns are valid, and which topics they match.

use serde_json::{Value, json};

use super::fixture::LONG_MS;
use crate::differential::client::request;
use crate::differential::session::{Session, Step};
use crate::differential::value::find;

const TOPICS: [&str; 8] = ["always", "a", "b", "ab", "aab", "A.1", "a-b_2", "1"];

#[rustfmt::skip]
const ATOMS: [&str; 24] = [
    "a", "a", "b", ".", ".", r"\.", r"\d", r"\w", r"\W", "[a-b]", "[^a]", "[[:upper:]]", r"\pL", r"\p{Lu}", r"\PN", "(?i)a", r"\QA.\E",
    "(a|b)", "(?:ab|)", "(?P<n>a)", r"\b", "$", r"\x61", r"\141",
];
const REPETITIONS: [&str; 10] = ["", "", "", "", "*", "+", "?", "{2}", "{1,2}", "*?"];
/// Invalid in RE2, or valid there and invalid in other dialects.
#[rustfmt::skip]
const UNUSUAL: [&str; 18] = [
    "(", ")", "[", "]", "{", "a{,2}", r"\1", "(?=a)", "(?<!a)", "a**", "a++", "a{1001}", "a{2,1}", r"\Z", "[b-a]", r"\p{Nope}", "(?x)a",
    "[a&&b]",
];

pub(super) fn run(s: &mut Session, _: u64) -> Step {
    let topics =
        TOPICS.map(|it| json!({"Name": s.name(it), "NumPartitions": 1, "ReplicationFactor": 1}));
    s.send_version("CreateTopics", 7, json!({"Topics": topics}))?;
    s.boundary_percent = 15;
    (0..40).try_for_each(|group| subscribe(s, group))
}

/// Kafka resolves a regex in the background. One topic always matches, so an assignment shows that it has finished.
fn subscribe(s: &mut Session, group: usize) -> Step {
    let pattern: String = (0..s.rng.u8(1..4)).map(|_| term(s)).collect();
    let join = json!({
        "GroupId": s.name(&group.to_string()), "MemberId": "m", "MemberEpoch": 0, "RebalanceTimeoutMs": LONG_MS, "TopicPartitions": [],
        "SubscribedTopicRegex": format!("{}|{}(?:{pattern})", s.name(TOPICS[0]), s.name("")),
    });
    let is_resolved = |it: &Value| it["ErrorCode"] != 0 || !find(it, "TopicId").is_empty();
    let probe = request("ConsumerGroupHeartbeat", 1, join.clone());
    s.wait_for("the regex's topics", &probe, is_resolved)?;
    s.send_version("ConsumerGroupHeartbeat", 1, join).map(drop)
}

fn term(s: &mut Session) -> String {
    let usual = s.pick(&ATOMS);
    [s.mostly(usual, &UNUSUAL), s.pick(&REPETITIONS)].concat()
}
