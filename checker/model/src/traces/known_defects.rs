//! Recognizes Kafka's documented defects in a counterexample of a scenario that the catalogues do not explain.

use super::cause::Cause;
use super::execution::{Execution, Step};
use super::file::Trace;
use super::replay::replay;
use crate::notation::Meaning;
use fencepost_spec::actors::partition::RecordKind;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::rules::Setting;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::system::Id;

/// The fixes of `tv2-fixed` that are rules, under their names in docs/results/kafka-violations.md.
const FIXES: [(&str, &str); 4] = [
    ("F1", "markers.drop_leaderless=off"),
    ("F2", "log.refused_completion_clears_pending=off"),
    ("F4", "produce.compare_guard=off"),
    ("F5", "storage.compact_after_replicas=on"),
];

/// The documented defect that a counterexample under unmodified rules depends on, unless the scenario waives the property.
pub fn known_defect(trace: &Trace, property: Id, run: &Execution) -> Option<Cause> {
    let (entry, rules) = trace.target.entry()?;
    let is_waived = property
        .released()
        .is_some_and(|id| entry.scenario(rules).waiver(id).is_some());
    if trace.target.modification().is_some() || is_waived {
        return None;
    }
    if property == Id::S7 && run.steps.iter().any(|it| is_overtaken(run, it)) {
        let text =
            "a leader without state for the producer accepts its second batch before its first";
        return Some(Cause::new(text, &["KAFKA-14359"]));
    }
    let prevents = |rule: &str| {
        let target = trace
            .target
            .with_settings(&[Setting::read(rule).ok()?])
            .ok()?;
        let fixed = replay(&Trace {
            target,
            ..trace.clone()
        });
        Some(!fixed.is_ok_and(|it| it.as_expected))
    };
    // Disabling the guard's comparison is a fix only where every marker bumps the epoch.
    let fixes = FIXES.into_iter();
    let mut fixes = fixes.filter(|(name, _)| *name != "F4" || rules == RuleSet::Tv2);
    let (name, rule) = fixes.find(|(_, rule)| prevents(rule) == Some(true))?;
    let text = format!(
        "the known defect that {name} fixes (docs/results/kafka-violations.md); `--rule {rule}` prevents this trace"
    );
    Some(Cause::new(&text, &[]))
}

/// Whether a step rejects a first batch although the partition has accepted the second.
fn is_overtaken(run: &Execution, step: &Step) -> bool {
    step.event.meanings().any(|meaning| {
        let Meaning::Response(response) = meaning else {
            return false;
        };
        let Message::ProduceAnswer {
            partition,
            identity,
            error,
            ..
        } = response.message
        else {
            return false;
        };
        let log = &run.actors[run.steps.len()].partitions[usize::from(partition.0)].log;
        let has = |sequence| {
            log.iter().any(|record| {
                record.kind == RecordKind::Data
                    && record.transactional
                    && record.identity == identity
                    && record.sequence.0 == sequence
            })
        };
        error == ErrorCode::OutOfOrderSequenceNumber && has(1) && !has(0)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::address;
    use crate::search::search;
    use fencepost_search::Options;

    fn cause(scenario: &str, rules: &str) -> Option<String> {
        let target = address::target(scenario, rules, "none").expect("a target");
        let searched = search(target, None, &Options::default()).expect("a search");
        let trace = searched.trace(Id::S7).expect("a violation");
        let run = replay(trace).expect("it replays").execution;
        known_defect(trace, Id::S7, &run).map(|it| it.to_string())
    }

    #[test]
    fn a_documented_defect_is_named_in_a_scenario_of_the_user() {
        let rotation = "P: send p0, 2 transactions;faults: election 1;start: id 0 at 42/32765, next producer id 73";
        assert!(cause(rotation, "tv2").is_some_and(|it| it.contains("F2")));
        let pipeline = "P: send p0, send p0, 2 in flight;faults: partition-fail-over 1";
        assert!(cause(pipeline, "tv1").is_some_and(|it| it.contains("KAFKA-14359")));
        assert_eq!(cause("like: late-bump", "tv1"), None);
    }
}
