//! Generates and shrinks scenario text. Lockstep's tests share this file.

use fencepost_search::Random;
use fencepost_spec::scenario::Entry;
use fencepost_spec::system::Fault;
use fencepost_spec_models::scenarios::named;
use itertools::Itertools;
use std::collections::BTreeSet;
use std::fmt;

/// A scenario as keys, each with its comma-separated clauses.
#[derive(Clone)]
pub(crate) struct ScenarioText(pub Vec<(&'static str, Vec<String>)>);

/// Each optional line: its key, its probability in percent, and its values.
const OPTIONAL: &[(&str, usize, &[&str])] = &[
    ("scenario", 2, &["mine"]),
    ("says", 2, &["A description."]),
    (
        "like",
        4,
        &["smoke", "reader", "rebalance", "rotation", "two-phase"],
    ),
    ("rules", 8, &["tv1, tv2", "upgrade", "tv2-fixed"]),
    ("breaks", 2, &["tv2"]),
    ("ids", 4, &["2", "3", "8"]),
    ("brokers", 5, &["2", "3", "4"]),
    ("partitions", 5, &["3", "4", "7"]),
    ("group", 5, &["yes", "no"]),
    ("reader", 12, &["p0", "p0 read_committed", "p1"]),
    ("reader", 6, &["p0 read_uncommitted"]),
    (
        "start",
        25,
        &[
            "fresh",
            "id 0 at 42/32764, next producer id 73",
            "id 0 at 42/32765, next producer id 73",
            "id 0 at 200/32766, next producer id 1",
            "id 0 at 17/32767, next producer id 250",
            "sequence 2147483646",
            "sequence 0",
            "id 0 ongoing at 42/32766, client 73/0, next producer id 74",
            "id 0 ongoing at 42/5, client 42/6, next producer id 73",
        ],
    ),
    (
        "resend",
        12,
        &[
            "all",
            "init_producer_id",
            "add_partitions_to_txn",
            "add_offsets_to_txn",
            "txn_offset_commit",
            "end_txn",
            "offset_fetch",
        ],
    ),
    ("answers", 50, &["at once", "at once", "in steps"]),
    ("retriable", 25, &["sent", "sent", "held"]),
    ("replication", 20, &["in steps", "in steps", "at once"]),
    ("application", 8, &["in steps", "at once"]),
    ("follower", 8, &["yes", "no"]),
    ("routing", 8, &["stale", "shared"]),
    // Changes that must violate nothing.
    (
        "rule",
        8,
        &[
            "log.log_last_epoch=on",
            "init.ongoing_compares_epoch=on",
            "end_txn.cell=tv2:complete_abort:commit:retry:TRANSACTION_ABORTABLE",
        ],
    ),
];

fn line(key: &'static str, value: &str) -> (&'static str, Vec<String>) {
    (key, value.split(", ").map(str::to_owned).collect())
}

pub(crate) fn pick<'a, T>(random: &mut Random, choices: &'a [T]) -> &'a T {
    &choices[random.below(choices.len()).expect("a choice")]
}

pub(crate) fn chance(random: &mut Random, percent: usize) -> bool {
    random.below(100) < Some(percent)
}

impl ScenarioText {
    /// A scenario that the parser accepts.
    pub(crate) fn generate(random: &mut Random) -> Self {
        let mut drafts = std::iter::repeat_with(|| Self::draft(random)).take(100);
        let accepted = drafts.find(|it| it.entry().is_some());
        let text = accepted.expect("the parser accepts most scenarios");
        // This takes no random number, so the scenarios of a seed stay the same otherwise.
        match text.to_string().len() % 12 {
            0 => text.with_client("java"),
            1 => text.with_client("librdkafka"),
            2 => text.with_line("reader", "p0, 1 seek"),
            3 => text.with_polling_member(),
            _ => text,
        }
    }

    /// Adds a line if the scenario allows it.
    fn with_line(self, key: &'static str, value: &str) -> Self {
        let mut longer = self.clone();
        longer.0.push(line(key, value));
        if longer.entry().is_some() {
            longer
        } else {
            self
        }
    }

    /// Replaces the producers by one that supplies input and a member that polls it, if the other lines allow that.
    fn with_polling_member(self) -> Self {
        let mut polling = self.clone();
        polling
            .0
            .retain(|(key, _)| !matches!(*key, "P" | "Q" | "R" | "S"));
        polling.0.extend([
            line(
                "P",
                "2 transactions, fetch offset, poll p0, send p1, commit offset",
            ),
            line("Q", "id 1, send p0, send p0"),
        ]);
        if polling.entry().is_some() {
            polling
        } else {
            self
        }
    }

    /// Gives P a client if its script allows that, and repairs those of its defects that need no fault.
    fn with_client(self, client: &str) -> Self {
        let mut named = self.clone();
        named.0[0].1.push(format!("client {client}"));
        named
            .0
            .push(line("rule", "repair.abort_waits_for_registration=on"));
        named
            .0
            .push(line("rule", "client.end_waits_for_registration=on"));
        if named.entry().is_some() { named } else { self }
    }

    /// A scenario that a search can usually finish: at most two producers, and one or two faults that occur once.
    fn generate_small(random: &mut Random) -> Self {
        let mut drafts = std::iter::repeat_with(|| {
            let mut text = Self::generate(random);
            text.0
                .retain(|(key, _)| !matches!(*key, "R" | "S" | "like" | "faults"));
            let faults =
                (0..*pick(random, &[1, 1, 2])).map(|_| pick(random, Fault::ALL).name().to_owned());
            text.0.push(("faults", faults.collect()));
            text
        });
        drafts
            .find(|it| it.entry().is_some())
            .expect("an endless iterator")
    }

    /// Each fault alone on each kind of producer. Random scripts and faults make any one such pair too rare for a short run.
    fn single_faults() -> impl Iterator<Item = Self> {
        const SCRIPTS: [&str; 5] = [
            "send p0, send p0, 2 in flight, 2 transactions",
            "send p0, send p1, 2 in flight",
            "no id, send p0, send p0, 2 in flight",
            "send p0, commit offset",
            "send p0, two-phase",
        ];
        // An arbitrary client has too many requests for a search to get deep.
        let faults = Fault::ALL
            .iter()
            .filter(|it| **it != Fault::ArbitraryClient);
        faults.flat_map(move |fault| {
            SCRIPTS.map(|script| {
                let mut lines = vec![
                    line("P", script),
                    line("answers", "at once"),
                    line("faults", fault.name()),
                ];
                lines.extend((*fault == Fault::Promotion).then(|| line("follower", "yes")));
                Self(lines)
            })
        })
    }

    /// Two or three faults of one partition's log and producer state, with batches in flight and unreplicated.
    fn partition_faults() -> impl Iterator<Item = Self> {
        const FAULTS: [Fault; 7] = [
            Fault::Snapshot,
            Fault::Restart,
            Fault::FailOver,
            Fault::Eviction,
            Fault::Compaction,
            Fault::Promotion,
            Fault::ResendBatch,
        ];
        let sets = (2..=3).flat_map(|count| FAULTS.into_iter().combinations(count));
        sets.flat_map(|faults| {
            ["send p0", "no id, send p0"].map(|start| {
                let mut lines = vec![
                    line("P", &format!("{start}, send p0, 2 in flight")),
                    line("answers", "at once"),
                    line("replication", "in steps"),
                    line("faults", &faults.iter().map(|it| it.name()).join(", ")),
                ];
                lines.extend(
                    faults
                        .contains(&Fault::Promotion)
                        .then(|| line("follower", "yes")),
                );
                Self(lines)
            })
        })
    }

    fn draft(random: &mut Random) -> Self {
        let producers =
            &["P", "Q", "R", "S"][..*pick(random, &[1, 1, 1, 1, 1, 1, 2, 2, 2, 2, 2, 3, 4])];
        let mut lines: Vec<(_, Vec<String>)> = Vec::new();
        for name in producers {
            // Equal scripts make a scenario symmetric.
            let script = match lines.last() {
                Some((_, previous)) if chance(random, 20) => previous.clone(),
                _ => script(random, producers),
            };
            lines.push((*name, script));
        }
        for (key, percent, values) in OPTIONAL {
            if chance(random, *percent) {
                lines.push((*key, vec![pick(random, values).to_string()]));
            }
        }
        let faults = (0..*pick(random, &[1, 1, 2, 2, 3, 4, 6, 9])).map(|_| {
            let fault = pick(random, Fault::ALL).name();
            format!("{fault}{}", pick(random, &["", " 1", " 2"]))
        });
        let faults: Vec<_> = faults.collect();
        // These faults need another line to have an effect.
        for (fault, key, value) in [
            ("promoted-replica", "follower", "yes"),
            ("partition-fail-over", "replication", "in steps"),
        ] {
            if faults.iter().any(|it| it.starts_with(fault)) && chance(random, 70) {
                lines.push((key, vec![value.to_owned()]));
            }
        }
        lines.push(("faults", faults));
        Self(lines)
    }

    pub(crate) fn entry(&self) -> Option<Entry> {
        self.with("")
    }

    /// The scenario with more lines, which override its own.
    pub(crate) fn with(&self, lines: &str) -> Option<Entry> {
        named(&format!("{self};{lines}")).ok()
    }

    /// Removes lines and clauses for as long as the scenario still fails.
    fn shrunk(mut self, fails: impl Fn(&Self) -> bool) -> Self {
        while let Some(smaller) = self.smaller().into_iter().find(&fails) {
            self = smaller;
        }
        self
    }

    fn smaller(&self) -> Vec<Self> {
        let edited = |edit: &dyn Fn(&mut Self)| {
            let mut copy = self.clone();
            edit(&mut copy);
            copy
        };
        let lines = (0..self.0.len()).rev();
        let mut smaller = Vec::from_iter(lines.map(|line| edited(&|it| drop(it.0.remove(line)))));
        for (line, (_, clauses)) in self.0.iter().enumerate() {
            let clauses = (0..clauses.len()).filter(|_| clauses.len() > 1);
            smaller.extend(clauses.map(|at| edited(&|it| drop(it.0[line].1.remove(at)))));
        }
        smaller.retain(|it| it.entry().is_some());
        smaller
    }
}

fn script(random: &mut Random, producers: &[&str]) -> Vec<String> {
    const STEPS: [&str; 12] = [
        "send p0",
        "send p0",
        "send p0",
        "send p0",
        "send p0",
        "send p0",
        "send p1",
        "send p1",
        "send p2",
        "commit offset",
        "commit offset",
        "fetch offset",
    ];
    let id = ["id 0", "id 0", "id 0", "id 0", "id 0", "id 1", "no id"];
    let mut clauses = vec![pick(random, &id).to_string()];
    let consumes = chance(random, 20);
    if consumes {
        clauses.push("fetch offset".to_owned());
    }
    for _ in 0..*pick(random, &[0, 1, 1, 1, 1, 2, 2, 2, 3]) {
        clauses.push(pick(random, &STEPS).to_string());
    }
    if consumes {
        clauses.push("commit offset".to_owned());
    }
    let transactions = [
        "0 transactions",
        "2 transactions",
        "2 transactions",
        "3 transactions",
    ];
    let optional: [(usize, &[&str]); 4] = [
        (35, &transactions),
        (30, &["2 in flight", "2 in flight", "5 in flight"]),
        (if consumes { 95 } else { 5 }, &["1 input", "2 inputs"]),
        (12, &["two-phase"]),
    ];
    for (percent, values) in optional {
        if chance(random, percent) {
            clauses.push(pick(random, values).to_string());
        }
    }
    for clause in ["takes over", "after crash of"] {
        if chance(random, 8) {
            clauses.push(format!("{clause} {}", pick(random, producers)));
        }
    }
    let count = |clause| clauses.iter().filter(|it| *it == clause).count();
    if consumes && count("fetch offset") == 1 && count("2 inputs") == 1 && count("send p0") == 1 {
        clauses.push("rewind after abort".to_owned());
    }
    clauses
}

impl fmt::Display for ScenarioText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let line = |(key, clauses): &(_, Vec<String>)| format!("{key}: {}", clauses.join(", "));
        f.write_str(&Vec::from_iter(self.0.iter().map(line)).join(";"))
    }
}

/// The seed and the number of scenarios of a long run.
pub(crate) fn nightly(cases: u64) -> (u64, u64) {
    let number = |name, default: u64| {
        std::env::var(name).map_or(default, |it| it.parse().expect("a number"))
    };
    (
        number("FENCEPOST_SEED", 1),
        number(
            "FENCEPOST_CASES",
            (cases * number("FENCEPOST_PERCENT", 100)).div_ceil(100),
        ),
    )
}

/// Applies `oracle` to generated scenarios, and fails with the smallest form of each that it rejects. A panic is a rejection.
pub(crate) fn for_all(seed: u64, cases: u64, oracle: impl Fn(&ScenarioText) -> Result<(), String>) {
    let texts = (0..cases).map(|case| ScenarioText::generate(&mut Random::new(seed, case)));
    for_each(seed, texts, oracle);
}

/// The same for scenarios that are small enough to search: every single fault, combinations on one partition, then `cases` random ones.
pub(crate) fn for_all_small(
    seed: u64,
    cases: u64,
    oracle: impl Fn(&ScenarioText) -> Result<(), String>,
) {
    let random = (0..cases).map(|case| ScenarioText::generate_small(&mut Random::new(seed, case)));
    let fixed = ScenarioText::single_faults().chain(ScenarioText::partition_faults());
    for_each(seed, fixed.chain(random), oracle);
}

fn for_each(
    seed: u64,
    texts: impl Iterator<Item = ScenarioText>,
    oracle: impl Fn(&ScenarioText) -> Result<(), String>,
) {
    const REPORTED: usize = 12;
    let failure = |text: &ScenarioText| {
        let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| oracle(text)));
        result.unwrap_or_else(|_| Err("panics".to_owned())).err()
    };
    let failing = texts.filter(|text| failure(text).is_some());
    let report = |text: ScenarioText| {
        let text = text.shrunk(|it| failure(it).is_some());
        format!("'{text}' {}\n", failure(&text).unwrap_or_default())
    };
    let failures = BTreeSet::from_iter(failing.take(REPORTED).map(report));
    assert!(
        failures.is_empty(),
        "FENCEPOST_SEED={seed}:\n{}",
        String::from_iter(failures)
    );
}
