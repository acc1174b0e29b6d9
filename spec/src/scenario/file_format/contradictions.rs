//! Finds the parts of a scenario that contradict each other. Such a scenario still runs, because stored files must open.

use super::SEPARATOR;
use super::clauses::{self, budget, number};
use super::fields::{Field, fields};
use crate::protocol::fault::Fault;
use crate::protocol::types::ProducerIndex;
use crate::scenario::seed::Seed;
use crate::scenario::{Entry, RuleSet, Scenario};

impl Entry {
    /// One sentence, without its full stop, for each contradiction in a user's text and how it is resolved.
    #[doc(hidden)]
    pub fn contradictions(&self) -> Vec<String> {
        if self.is_built_in() {
            return Vec::new();
        }
        let text = self.word().replace(SEPARATOR, "\n");
        let lines = fields(&text).unwrap_or_default();
        let scenario = self.scenario(RuleSet::Tv2);
        let mut found = replaced_lines(&lines);
        found.extend(replaced_clauses(&lines));
        found.extend(replaced_budgets(&lines));
        found.extend(ignored_brokers(&lines, &scenario));
        found.extend(impossible_clients(&scenario));
        for (fault, _) in scenario.budgets.faults() {
            let needed = scenario.lacks_for(fault);
            found.extend(
                needed.map(|what| format!("`{}` never occurs without {what}", fault.name())),
            );
        }
        if scenario.budgets.left(Fault::ResendRequest) == 0
            && lines.iter().any(|it| it.key == "resend")
        {
            found.push("`resend` is ignored without the fault `resent-request`".to_owned());
        }
        let rules = self.protocol_rules(RuleSet::Tv2);
        let lifts_f3 = rules.allow.older_coordinator
            || lines
                .iter()
                .any(|line| line.key == "routing" && line.value.eq_ignore_ascii_case("stale"));
        if self.is_fixed() && lifts_f3 && !rules.repair.coordinator_confirms_leadership {
            found.push("tv2-fixed assumes that routing avoids a deposed coordinator (F3); `rule: repair.coordinator_confirms_leadership=on` does without that assumption".to_owned());
        }
        let keys = self.settings().iter().map(|it| it.rule.key);
        found.extend(
            keys.filter(|key| matches!(*key, "transaction_version" | "upgrade"))
                .map(|key| format!("the rule `{key}` overrides the rule set that results are labelled with; use a `rules` line instead")),
        );
        found
    }
}

fn is_producer(line: &Field<'_>) -> bool {
    clauses::producer(line.key).is_ok()
}

/// Each item that a later, different one with the same subject replaces, with the last of those.
fn replaced<S: PartialEq, T: PartialEq>(items: &[(S, T)]) -> impl Iterator<Item = (&S, &T, &T)> {
    items.iter().filter_map(|(subject, item)| {
        let (_, last) = items.iter().rfind(|(other, _)| other == subject)?;
        (last != item).then_some((subject, item, last))
    })
}

fn replaced_lines(lines: &[Field<'_>]) -> Vec<String> {
    let single = lines
        .iter()
        .filter(|it| !matches!(it.key, "faults" | "reader" | "rule" | "invariant"));
    let items = Vec::from_iter(single.map(|it| {
        // Each rule set has its own `breaks` line.
        let rules = it.value.split([' ', ',']).next();
        let rules = rules.filter(|_| it.key == "breaks").map(RuleSet::parse);
        ((it.key, rules, is_producer(it)), it.value)
    }));
    let describe = |((key, _, is_producer), earlier, last): (&(&str, _, bool), _, _)| {
        let hint = match is_producer {
            true => "; each producer has one line, which lists all its steps",
            false => "",
        };
        format!("`{key}: {earlier}` is ignored, because `{key}: {last}` replaces it{hint}")
    };
    replaced(&items).map(describe).collect()
}

fn replaced_clauses(lines: &[Field<'_>]) -> Vec<String> {
    let mut items = Vec::new();
    for line in lines.iter().filter(|it| is_producer(it)) {
        items.retain(|((producer, _), _)| *producer != line.key);
        for clause in clauses::split(line.value) {
            let clause = clause.to_ascii_lowercase();
            let subject = match Vec::from_iter(clause.split(' '))[..] {
                ["id", _] | ["no", "id"] | ["idempotent"] => "id",
                [_, "transaction" | "transactions"] => "transactions",
                ["client", _] => "client",
                [_, "in", "flight"] => "in flight",
                [_, "input" | "inputs"] => "inputs",
                ["takes", ..] => "takeover",
                ["after", ..] => "start",
                _ => continue,
            };
            items.push(((line.key, subject), clause.replace("idempotent", "no id")));
        }
    }
    let describe = |((producer, _), earlier, last): (&(&str, &str), _, _)| {
        format!("{producer}'s `{earlier}` is ignored, because `{last}` replaces it")
    };
    replaced(&items).map(describe).collect()
}

fn replaced_budgets(lines: &[Field<'_>]) -> Vec<String> {
    let mut items: Vec<(String, &str)> = Vec::new();
    for line in lines.iter().filter(|it| it.key == "faults") {
        if line.value.eq_ignore_ascii_case("none") {
            items.extend(Vec::from_iter(
                items.iter().map(|(name, _)| (name.clone(), "0")),
            ));
            continue;
        }
        let budgets = clauses::split(line.value).map(budget);
        items.extend(budgets.map(|(name, count)| (name.to_ascii_lowercase(), count)));
    }
    let describe = |(name, earlier, last)| {
        format!(
            "the fault budget `{name} {earlier}` is ignored, because `{name} {last}` replaces it"
        )
    };
    replaced(&items).map(describe).collect()
}

fn ignored_brokers(lines: &[Field<'_>], scenario: &Scenario) -> Option<String> {
    let stated = number(lines.iter().rfind(|it| it.key == "brokers")?.value).ok()?;
    (stated != scenario.brokers).then(|| {
        format!(
            "`brokers: {stated}` is ignored, because the fault `election` needs {}",
            scenario.brokers
        )
    })
}

/// KIP-939's clauses on producers that cannot use two-phase commit.
fn impossible_clients(scenario: &Scenario) -> Vec<String> {
    let mut found = Vec::new();
    for (name, script) in (0..).map(ProducerIndex).zip(&scenario.workloads) {
        if script.two_phase && script.transactional_id.is_none() {
            found.push(format!(
                "{name} is `two-phase` but has no transactional ID, so no two-phase commit of {name} is checked"
            ));
        }
        let Some(other) = script.takes_over else {
            continue;
        };
        let taken = &scenario.workloads[usize::from(other.0)];
        let is_seeded = other.0 == 0 && matches!(scenario.seed, Seed::TakenOver { .. });
        let problem = if other == name {
            "a producer cannot be its own predecessor".to_owned()
        } else if script.transactional_id.is_none()
            || script.transactional_id != taken.transactional_id
        {
            "they do not share a transactional ID".to_owned()
        } else if !taken.two_phase && !is_seeded {
            format!("{other} is not `two-phase`")
        } else if !script.two_phase {
            format!("{name} is not `two-phase`")
        } else {
            continue;
        };
        found.push(format!(
            "{name} `takes over {other}`, but {problem}; KIP-939 does not define this, so a violation may be no defect of Kafka"
        ));
    }
    found
}

#[cfg(test)]
mod tests {
    use crate::scenario::{CATALOGUE, named};

    fn contradictions(text: &str) -> Vec<String> {
        named(text).expect(text).contradictions()
    }

    #[test]
    fn each_contradiction_is_accepted_with_one_warning() {
        for (text, expected) in [
            (
                "P: send p0;faults: election 1;brokers: 1",
                "`brokers: 1` is ignored",
            ),
            ("P: send p0;P: send p1", "`P: send p0` is ignored"),
            (
                "P: send p0\nrules: tv1\nRULES: tv2\n",
                "`rules: tv1` is ignored",
            ),
            (
                "P: send p0;breaks: tv1 S1;breaks: tv1 S2",
                "`breaks: tv1 S1` is ignored",
            ),
            ("P: id 1, send p0, no id", "P's `id 1` is ignored"),
            (
                "P: 2 transactions, send p0, 1 transaction",
                "`2 transactions` is ignored",
            ),
            (
                "P: send p0;faults: timer 2;faults: timer",
                "`timer 2` is ignored",
            ),
            (
                "P: send p0;faults: timer 2;faults: none",
                "`timer 2` is ignored",
            ),
            ("P: send p0;resend: end_txn", "`resend` is ignored"),
            ("P: send p0;faults: late-callback", "never occurs without"),
            ("P: no id, send p0, two-phase", "has no transactional ID"),
            (
                "P: send p0;Q: send p0, takes over P",
                "P is not `two-phase`",
            ),
            ("P: two-phase;Q: takes over P", "Q is not `two-phase`"),
            (
                "P: two-phase;Q: id 1, two-phase, takes over P",
                "do not share",
            ),
            ("P: two-phase, takes over P", "its own predecessor"),
            (
                "P: send p0;rule: transaction_version=tv1",
                "overrides the rule set",
            ),
        ] {
            let found = contradictions(text);
            assert!(
                matches!(&found[..], [it] if it.contains(expected)),
                "{text}: {found:?}"
            );
        }
    }

    #[test]
    fn consistent_scenarios_have_no_warning() {
        let repeated = [
            "P: send p0, send p0;reader: p0;reader: p0 read_uncommitted",
            "P: send p0;breaks: tv1 S1;breaks: tv2 S2;faults: timer;faults: election",
            "like: late;faults: none;faults: timer 1",
            "P: no id, idempotent, send p0;brokers: 3;faults: election",
        ];
        let files = CATALOGUE.iter().map(|it| it.file());
        for text in files.chain(repeated.map(str::to_owned)) {
            assert_eq!(contradictions(&text), [""; 0], "{text}");
        }
    }
}
