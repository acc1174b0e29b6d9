//! Minimises a failing plan by removing parts for as long as the same property is violated.

use crate::Outcome;
use crate::history::{Event, Kind, Property, What};
use crate::plan::Plan;

/// The most runs spent on minimising one violation.
const TRIES: usize = 400;

/// A minimised counterexample.
#[derive(Clone, Debug)]
pub struct Counterexample {
    /// The minimised plan.
    pub plan: Plan,
    /// The result of running it.
    pub outcome: Outcome,
}

/// Removes every part of a plan that is not needed to violate `property` under `simulate`.
#[must_use]
pub fn shrink(
    plan: &Plan,
    outcome: Outcome,
    property: Property,
    simulate: impl Fn(&Plan) -> Outcome,
) -> Counterexample {
    let mut outcome = outcome;
    let plan = minimise(plan.clone(), TRIES, parts, without, |shorter| {
        let result = simulate(shorter);
        let fails = result.violations.iter().any(|it| it.property == property);
        if fails {
            outcome = result;
        }
        fails
    });
    Counterexample { plan, outcome }
}

/// Removes ever smaller ranges of a plan's parts for as long as it still `fails`.
pub fn minimise<P>(
    mut plan: P,
    mut tries: usize,
    parts: fn(&P) -> usize,
    without: fn(&P, std::ops::Range<usize>) -> P,
    mut fails: impl FnMut(&P) -> bool,
) -> P {
    loop {
        let before = parts(&plan);
        let mut size = before;
        while size > 0 {
            let mut from = 0;
            while from < parts(&plan) && tries > 0 {
                tries -= 1;
                let shorter = without(&plan, from..from + size);
                if fails(&shorter) {
                    plan = shorter;
                } else {
                    from += size;
                }
            }
            size /= 2;
        }
        if parts(&plan) == before {
            return plan;
        }
    }
}

/// The number of removable parts: faults, consumers, offset watchers, group members and producers' transactions.
pub(crate) fn parts(plan: &Plan) -> usize {
    let transactions = plan.producers.iter().map(|it| it.transactions.len());
    let readers = plan.readers + plan.watchers;
    plan.faults.len() + readers + plan.processors.len() + transactions.sum::<usize>()
}

/// The plan without these parts, counted in the order of [`parts`].
pub(crate) fn without(plan: &Plan, left_out: std::ops::Range<usize>) -> Plan {
    let mut plan = plan.clone();
    let mut place = 0;
    let mut stays = || {
        place += 1;
        !left_out.contains(&(place - 1))
    };
    plan.faults.retain(|_| stays());
    plan.readers = (0..plan.readers).filter(|_| stays()).count();
    plan.watchers = (0..plan.watchers).filter(|_| stays()).count();
    plan.processors.retain(|_| stays());
    for producer in &mut plan.producers {
        producer.transactions.retain(|_| stays());
    }
    plan.producers.retain(|it| !it.transactions.is_empty());
    plan
}

impl Counterexample {
    /// Describes the counterexample, one line per step: the clients, the faults and what was observed.
    #[must_use]
    pub fn lines(&self) -> Vec<String> {
        let mut lines = vec![settings(&self.plan)];
        lines.extend(describe(&self.outcome.history));
        let violations = self.outcome.violations.iter().take(5);
        lines.extend(violations.map(ToString::to_string));
        lines
    }
}

pub(crate) fn settings(plan: &Plan) -> String {
    format!(
        "fsync={:?}, transaction.version {}, {} bytes of batches in memory",
        plan.fsync,
        plan.transaction_version.level(),
        plan.held_bytes
    )
}

/// A line for each fault and each completed operation other than a poll.
pub(crate) fn describe(history: &[Event]) -> Vec<String> {
    let mut lines = Vec::new();
    for event in history {
        let who = event
            .process
            .map_or_else(String::new, |it| format!("process {it}"));
        let what = match (&event.what, event.kind) {
            (What::Fault(name), _) => format!("-- {name}"),
            (What::Init { producer_id, epoch }, _) => {
                format!("{who} receives producer ID {producer_id} with epoch {epoch}")
            }
            (What::Crash, _) => format!("{who} crashes"),
            (What::Start { leader_epoch }, _) => {
                format!("-- leader epoch {leader_epoch} begins")
            }
            (What::Txn(txn), Kind::Ok | Kind::Fail | Kind::Info) => {
                let values = txn.sent.iter().map(|it| {
                    let offset = it.offset.map_or("?".to_owned(), |it| it.to_string());
                    format!("{} at {} {offset}", it.value, it.key)
                });
                let values: Vec<String> = values.collect();
                let how = match event.kind {
                    Kind::Ok => "commits",
                    Kind::Fail => "aborts",
                    Kind::Info | Kind::Invoke => "has an unknown outcome for",
                };
                format!("{who} {how} {}", values.join(", "))
            }
            (
                What::Assign {
                    offsets,
                    is_committed: true,
                },
                Kind::Ok,
            ) => {
                format!("{who} fetches the committed offsets {offsets:?}")
            }
            (What::Txn(_) | What::Poll(_) | What::Assign { .. }, _) => continue,
        };
        lines.push(format!("{:>9.3} s  {what}", event.time.as_secs_f64()));
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shrinking_can_remove_each_part_of_a_plan() {
        let plan = Plan::new(4);
        let all = parts(&plan);
        assert!(all > 2);
        for part in 0..all {
            assert_eq!(parts(&without(&plan, part..part + 1)), all - 1);
        }
        let empty = without(&plan, 0..all);
        assert_eq!(parts(&empty), 0);
        assert!(empty.producers.is_empty());
    }
}
