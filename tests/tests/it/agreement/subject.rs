//! The runs that questions are about.

use crate::explorer::queries::verdict;
use crate::explorer::server::Explorer;
use crate::support::{code, fencepost, json};
use fastrand::Rng;
use serde_json::Value;
use std::collections::BTreeSet;
use std::process::Output;
use std::sync::LazyLock;

/// The prefixes of each model's scenarios. The protocol model has all others, except [`CONNECTIONS`].
pub(super) const MODELS: [&[&str]; 7] = [
    &[],
    &["power-cut", "kill", "fsync-"],
    &["group-"],
    &["cluster-"],
    &["replicas-"],
    &["consumer-"],
    &["shards-"],
];

/// The prefix of the only model that has no TV2 runs.
pub(super) const CONNECTIONS: &str = "connections-";

/// A run whose state space is small.
pub(super) struct Subject {
    pub scenario: String,
    pub rules: String,
    pub mutant: String,
    /// The state limit of searches that turn a reduction off.
    pub limit: String,
    /// The report of a plain `check`.
    pub report: Value,
}

pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(super) fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

pub(super) fn violations(report: &Value) -> impl Iterator<Item = &Value> {
    let runs = list(&report["runs"]).iter();
    runs.flat_map(|run| list(&run["violations"]))
}

pub(super) fn violated(report: &Value) -> BTreeSet<&str> {
    violations(report).map(|it| text(&it["property"])).collect()
}

/// The arguments of a command that was printed for a shell.
pub(super) fn printed_arguments(command: &str) -> Vec<String> {
    shlex::split(command).expect("valid quoting").split_off(1)
}

pub(super) fn run_printed(command: &str, more: &[&str]) -> Output {
    let arguments = printed_arguments(command);
    let arguments = Vec::from_iter(arguments.iter().map(String::as_str));
    fencepost(&[&arguments, more].concat())
}

impl Subject {
    /// A scenario of one model, possibly with a mutant that is checked in it.
    pub(super) fn built_in(random: &mut Rng, prefixes: &[&str], states: u64) -> Self {
        static SCENARIOS: LazyLock<Value> =
            LazyLock::new(|| json(&fencepost(&["scenarios", "--json"])));
        static MUTANTS: LazyLock<Value> =
            LazyLock::new(|| json(&fencepost(&["mutants", "--list", "--json"])));
        let mut scenarios =
            Vec::from_iter(list(&SCENARIOS["scenarios"]).iter().filter(|scenario| {
                let has_prefix = |prefix: &&str| text(&scenario["name"]).starts_with(prefix);
                match prefixes {
                    [] => !MODELS.concat().iter().any(has_prefix) && !has_prefix(&CONNECTIONS),
                    _ => prefixes.iter().any(has_prefix),
                }
            }));
        random.shuffle(&mut scenarios);
        // Another rule set or mutant may be smaller.
        let small = scenarios.repeat(5).into_iter().find_map(|scenario| {
            let (name, rules) = (
                &scenario["name"],
                &random.choice(list(&scenario["runs"]))?["rules"],
            );
            let plans = list(&MUTANTS["mutants"])
                .iter()
                .filter(|plan| plan["scenario"] == *name);
            let mutant = random
                .choice(Vec::from_iter(plans))
                .filter(|_| random.bool());
            let mutant = mutant.map_or("", |plan| text(&plan["id"]));
            Self::within(text(name), text(rules), mutant, states)
        });
        small.unwrap_or_else(|| panic!("no small scenario among {prefixes:?}"))
    }

    /// A scenario of the protocol model.
    pub(super) fn generated(random: &mut Rng, states: u64) -> Self {
        const LINES: [&[&str]; 5] = [
            &[
                "P: send p0",
                "P: send p0, 2 transactions",
                "P: send p0, commit offset",
                "P: send p0;Q: send p0",
                "P: send p0;reader: p0",
            ],
            &[
                "",
                ";faults: timer 1",
                ";faults: failed-append 1",
                ";faults: lost-marker 1",
                ";faults: resent-request 1",
                ";faults: leaderless-partition 1",
                ";faults: producer-crash 1, rebalance 1",
                ";faults: coordinator-crash 1",
            ],
            &["", ";retriable: sent"],
            &["", ";answers: at once"],
            &[
                "",
                ";rule: log.failure_clears_pending=off",
                ";rule: markers.resend_lost=off",
                ";rule: end_txn.bump_epoch_at_prepare=off",
                ";rule: end_txn.cell=tv2:ongoing:commit:current:CONCURRENT_TRANSACTIONS",
            ],
        ];
        loop {
            let scenario = LINES.map(|choices| choices[random.usize(..choices.len())]);
            let rules = ["tv1", "tv2", "tv2-fixed"][random.usize(..3)];
            if let Some(subject) = Self::within(&scenario.concat(), rules, "", states) {
                return subject;
            }
        }
    }

    /// `None` if a search needs more states.
    pub(super) fn within(scenario: &str, rules: &str, mutant: &str, states: u64) -> Option<Self> {
        let mut subject = Self {
            scenario: scenario.to_owned(),
            rules: rules.to_owned(),
            mutant: mutant.to_owned(),
            limit: (states * 10).to_string(),
            report: Value::Null,
        };
        let output = subject.run(&["check", "--json", "--max-states", &states.to_string()]);
        assert!(code(&output) < 2, "{:?}: {output:?}", subject.arguments());
        subject.report = json(&output);
        let mut runs = list(&subject.report["runs"]).iter();
        runs.all(|run| run["incomplete"].is_null())
            .then_some(subject)
    }

    /// The same with further lines in its scenario, which must be of the protocol model.
    pub(super) fn with_lines(&self, lines: &str) -> Self {
        let like = if self.scenario.contains(':') {
            ""
        } else {
            "like: "
        };
        Self {
            scenario: format!("{like}{};{lines}", self.scenario),
            rules: self.rules.clone(),
            mutant: self.mutant.clone(),
            limit: self.limit.clone(),
            report: Value::Null,
        }
    }

    /// Whether `check` has named something that it skipped.
    pub(super) fn is_partial(&self) -> bool {
        !list(&self.report["runs"][0]["skipped"]).is_empty()
    }

    pub(super) fn is_protocol(&self) -> bool {
        !MODELS
            .concat()
            .iter()
            .chain([&CONNECTIONS])
            .any(|prefix| self.scenario.starts_with(prefix))
    }

    pub(super) fn arguments(&self) -> Vec<&str> {
        let mut arguments = vec![&*self.scenario, "--rules", &self.rules, "--threads", "1"];
        if !self.mutant.is_empty() {
            arguments.extend(["--mutant", &self.mutant]);
        }
        arguments
    }

    pub(super) fn run(&self, command: &[&str]) -> Output {
        fencepost(&[command, &self.arguments()].concat())
    }

    /// The same within the state limit.
    pub(super) fn run_limited(&self, command: &[&str]) -> Output {
        self.run(&[command, &["--max-states", &self.limit]].concat())
    }

    /// The headline of the Explorer's page.
    pub(super) fn ask(&self, explorer: &Explorer, condition: &str) -> String {
        let fields = [
            ("scenario", &*self.scenario),
            ("rules", &self.rules),
            ("mutant", &self.mutant),
            ("condition", condition),
            ("states", &self.limit),
        ];
        let page = verdict(explorer, &fields);
        let headline = page
            .split(['<', '>'])
            .nth(2)
            .filter(|_| page.starts_with("<h2"));
        headline.unwrap_or("Rejected").to_owned()
    }
}
