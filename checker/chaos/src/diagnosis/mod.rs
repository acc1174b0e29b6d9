//! Follows one damaged record through a failed run, and names the cause that its history shows.

mod cause;
mod rules;
mod work;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use fencepost_conformance::recording::RecordedRequest;
use itertools::Itertools;

use crate::compare::{Output, labels};
use crate::experiment::Experiment;
use crate::history::{Entry, Fact, name};
use crate::moved::contains;
use crate::outcome::Observation;
use crate::report::{Run, Status, Trail};
use crate::upstream::Stored;
use crate::violation::ViolationKind;
use cause::Cause;
use rules::Rules;
use work::{Work, Write};

/// The number of input records that are examined if a result does not show which one it comes from.
const MAX_CANDIDATES: usize = 500;
/// A trail has at most this many rows that only give context.
const MAX_CONTEXT: usize = 14;

/// A result that is missing, or that a run without faults does not have as often.
struct Damage<'a> {
    label: &'a str,
    is_missing: bool,
    content: Output,
    writes: Vec<&'a Write>,
    /// The input record that it comes from, if its content shows that.
    origin: Option<&'a Stored>,
}

#[derive(Default)]
struct Finding<'a> {
    cause: Option<Cause>,
    input: Option<&'a Stored>,
    rows: Vec<usize>,
}

/// Adds the trail, the cause and the fix to a run. `usual` is a run without faults.
pub(crate) fn diagnose(
    run: &mut Run,
    failed: &Observation,
    usual: &Observation,
    experiment: &Experiment,
) {
    let (work, trace) = (&Work::of(&failed.trace.history), &usual.trace);
    let is_state = |it: &&String| {
        let is_read = failed.trace.has_fetched(it);
        !trace.has_committed(it)
            && (is_read || !experiment.outputs.contains(it) && !trace.plain.contains_key(*it))
    };
    let state_topics = trace.produced.keys().filter(is_state).collect();
    let rules = Rules {
        work,
        failed,
        usual,
        state_topics,
    };
    let difference = failed.outcome.difference(&usual.outcome);
    let is_reported = |label: &&String| run.violations.iter().any(|it| it.records.contains(label));
    let lists = [
        (&difference.duplicated, false),
        (&difference.unexpected, false),
        (&difference.lost, true),
    ];
    let damaged = lists
        .into_iter()
        .find_map(|(all, is_missing)| Some((all.iter().find(is_reported)?, is_missing)));
    let damage =
        damaged.map(|(label, is_missing)| Damage::of(label, is_missing, &rules, experiment));
    let has_wrong_values = !difference.unexpected.is_empty()
        || difference.has_surplus() && !difference.lost.is_empty();
    let finding = match &damage {
        Some(damage) => explain(damage, has_wrong_values, &rules),
        None => last_activity(run, work),
    };
    run.trail = Some(trail(damage.as_ref(), &finding, work));
    let cause = finding.cause.filter(|_| run.status != Status::Inconclusive);
    run.violations.extend(cause.and_then(Cause::violation));
    run.fix = cause.map(Cause::fix);
}

impl<'a> Damage<'a> {
    fn of(label: &'a str, is_missing: bool, rules: &Rules<'a>, experiment: &Experiment) -> Self {
        let usual = Work::of(&rules.usual.trace.history);
        let writes = writes_of(label, rules.work, experiment);
        let line = |text: &str| Output {
            topic: String::new(),
            key: None,
            value: Some(text.to_owned().into()),
        };
        let example = writes_of(label, &usual, experiment)
            .first()
            .or(writes.first())
            .copied();
        let content = example.map_or_else(|| line(label), |it| it.record.content.clone());
        let results = usual
            .writes
            .iter()
            .filter(|it| usual.is_visible(it))
            .map(|it| it.record.content.clone());
        let results = results.chain(rules.usual.outcome.lines().iter().map(|it| line(it)));
        let results = results.filter(|it| it.topic == content.topic).collect_vec();
        let origin = origin(&content, &results, &rules.failed.input);
        Self {
            label,
            is_missing,
            content,
            writes,
            origin,
        }
    }
}

fn writes_of<'a>(label: &str, work: &'a Work<'_>, experiment: &Experiment) -> Vec<&'a Write> {
    let writes = work
        .writes
        .iter()
        .filter(|it| experiment.outputs.contains(&it.record.partition.0));
    let contents = writes.clone().map(|it| it.record.content.clone()).collect();
    // The user's filter may reject an aborted record. The trail then lacks the writes.
    let labelled = writes.zip(labels(contents, experiment).unwrap_or_default());
    labelled.filter(|it| it.1 == label).map(|it| it.0).collect()
}

/// Relates a result to its input, if the usual results repeat their input's value, or there is one for each record of a key.
fn origin<'a>(result: &Output, usual: &[Output], input: &'a [Stored]) -> Option<&'a Stored> {
    let by_value = |result: &Output| {
        let value = result.value.as_deref()?;
        input.iter().position(|it| {
            it.content
                .value
                .as_deref()
                .is_some_and(|it| contains(value, it))
        })
    };
    let sample = usual
        .iter()
        .take(40)
        .map(by_value)
        .collect::<Option<Vec<_>>>();
    if sample.is_some_and(|it| it.iter().unique().count() * 2 > it.len()) {
        return input.get(by_value(result)?);
    }
    let inputs = input
        .iter()
        .filter(|it| it.content.key == result.key)
        .collect_vec();
    let results = usual.iter().filter(|it| it.key == result.key).collect_vec();
    let rank = results
        .iter()
        .positions(|it| *it == result)
        .exactly_one()
        .ok()?;
    (result.key.is_some() && inputs.len() == results.len()).then(|| inputs[rank])
}

/// Looks for an input record that was repeated or skipped. If none was, the state that gave the result was wrong.
fn explain<'a>(damage: &Damage<'a>, has_wrong_values: bool, rules: &Rules<'a>) -> Finding<'a> {
    let (work, trace, input) = (rules.work, &rules.failed.trace, &rules.failed.input);
    let with = |cause, rows| Finding {
        cause,
        input: damage.origin,
        rows,
    };
    if rules.failed.has_aborted_input {
        let is_unisolated = input
            .iter()
            .any(|it| trace.read_uncommitted.contains(&it.partition.0));
        let cause = if is_unisolated {
            Cause::ReadsAbortedInput
        } else {
            Cause::DeliversAbortedInput
        };
        return with(
            (is_unisolated || !damage.is_missing).then_some(cause),
            Vec::new(),
        );
    }
    let stages = work
        .writes
        .iter()
        .filter(|it| work.is_visible(it) && trace.has_committed(&it.record.partition.0));
    let has_stages = stages.clone().next().is_some();
    let mut candidates = input
        .iter()
        .chain(stages.map(|it| &it.record))
        .collect_vec();
    let is_keyed = candidates
        .iter()
        .any(|it| it.content.key == damage.content.key);
    candidates.retain(|it| !is_keyed || it.content.key == damage.content.key);
    candidates.truncate(MAX_CANDIDATES);
    let examine = |input: &'a Stored, mut writes: Vec<&Write>| {
        if has_stages {
            writes.retain(|it| consumes(work, it, input));
            writes.first()?;
        }
        // Status records have nothing to do with the input.
        writes.retain(|it| {
            it.record.partition.0 == damage.content.topic || work.transaction(it.row).is_some()
        });
        let visible = writes.iter().filter(|it| work.is_visible(it));
        let visible = visible
            .sorted_by_key(|it| work.undecided(it.row).end)
            .collect_vec();
        let cause = match visible[..] {
            _ if damage.content.topic.is_empty() => rules.effect(input, damage.is_missing),
            [] => rules.skipped(input, &writes),
            [_] => None,
            [.., first, second] => rules.repeated(input, first, second),
        }?;
        Some(Finding {
            cause: Some(cause),
            input: Some(input),
            rows: writes.iter().map(|it| it.row).collect(),
        })
    };
    let is_in_progress = |input: &&Stored| {
        damage.writes.first().is_some_and(|write| {
            let start = work
                .transaction(write.row)
                .map_or(write.row, |it| it.rows[0]);
            work.fetch_before(input, write.row).is_some()
                && work.commit_past(input).is_none_or(|it| it >= start)
        })
    };
    let mut origins = candidates.iter().copied().filter(is_in_progress);
    let direct = match damage.origin.filter(|_| !has_stages) {
        // Another input topic may have the same record. A join writes its result with the one that it processes last.
        Some(origin) => input
            .iter()
            .filter(|it| {
                std::ptr::eq(*it, origin)
                    || it.content.topic != origin.content.topic
                        && it.content.value == origin.content.value
            })
            .min_by_key(|it| work.commit_past(it).map(Reverse))
            .and_then(|it| examine(it, damage.writes.clone())),
        None => origins.find_map(|it| examine(it, damage.writes.clone())),
    };
    let may_have_state =
        has_wrong_values || damage.writes.is_empty() || !rules.state_topics.is_empty();
    candidates.retain(|_| may_have_state || has_stages);
    // An aggregate also depends on the earlier records of its key.
    let indirect = || {
        candidates
            .iter()
            .find_map(|it| examine(it, likely_writes(work, it, is_keyed)))
    };
    let last = damage.writes.last();
    let until = last
        .filter(|_| !damage.is_missing)
        .and_then(|it| work.transaction(it.row));
    let may_blame_state = has_wrong_values || !rules.state_topics.is_empty();
    let state = || {
        rules
            .wrong_state(until.map_or(usize::MAX, |it| it.end))
            .filter(|_| may_blame_state)
    };
    let of_relay = match last {
        _ if !damage.is_missing => (damage.writes.len() > 1).then_some(Cause::RelayRepublishes),
        Some(write) if !write.is_applied && trace.conduct.ignored_failed_send => {
            Some(Cause::IgnoresFailedSend)
        }
        _ => Some(Cause::RelayMarksEarly),
    };
    let mut finding = direct
        .or_else(indirect)
        .or_else(|| state().map(|(cause, rows)| with(Some(cause), rows)))
        .unwrap_or_else(|| with(of_relay.filter(|_| input.is_empty()), Vec::new()));
    // No request shows a sink's state, so a repeated fetch does not explain a wrong value.
    if damage.content.topic.is_empty() && has_wrong_values {
        finding.cause = None;
    }
    finding
}

/// Whether the producer of a write ever commits offsets of a record's topic.
fn consumes(work: &Work<'_>, write: &Write, input: &Stored) -> bool {
    let id = work.transaction(write.row).map(|it| &it.id);
    let rows = work
        .transactions
        .iter()
        .filter(|it| Some(&it.id) == id)
        .flat_map(|it| &it.rows);
    rows.flat_map(|it| work.offsets(*it))
        .any(|it| it.0.0 == input.partition.0)
}

/// For each fetch of a record, the first write that can result from it.
fn likely_writes<'a>(work: &'a Work<'_>, input: &Stored, is_keyed: bool) -> Vec<&'a Write> {
    let after = |fetch: usize| {
        let instance = work.entries[fetch].instance;
        let own = (fetch..work.entries.len()).filter_map(|row| match &work.entries[row].fact {
            Fact::Fetched(it)
                if it.partition == input.partition && work.entries[row].instance == instance =>
            {
                Some((row, it))
            }
            _ => None,
        });
        // A consumer discards what it has prefetched when it seeks.
        let seek = own
            .tuple_windows()
            .find(|(a, b)| a.1.next_offset != b.1.first_offset);
        let rows = fetch..seek.map_or(usize::MAX, |it| it.1.0);
        let mut writes = work
            .writes
            .iter()
            .filter(|it| it.instance == instance && rows.contains(&it.row));
        writes.find(|write| {
            let transaction = work.transaction(write.row);
            let offsets = transaction
                .iter()
                .flat_map(|it| &it.rows)
                .flat_map(|it| work.offsets(*it))
                .collect_vec();
            let is_covered = offsets
                .iter()
                .any(|it| it.0 == input.partition && it.1 > input.offset);
            let may_lack_offsets =
                offsets.is_empty() && (!is_keyed || write.record.content.key == input.content.key);
            // A rejected batch of a transaction that commits was usually retried.
            (is_covered || may_lack_offsets)
                && (write.is_applied || transaction.is_some_and(|it| !it.is_committed))
        })
    };
    work.fetches(input).into_iter().filter_map(after).collect()
}

/// Without a damaged record, the evidence is the first error after which a producer neither aborted nor was replaced.
fn last_activity<'a>(run: &Run, work: &Work<'_>) -> Finding<'a> {
    let errors = work.rows(0..usize::MAX, |it| {
        it.exchange()
            .and_then(|it| it.code)
            .is_some_and(crate::conduct::is_surfaced)
    });
    let ignored = errors.into_iter().find(|row| {
        let recovers = |it: &Entry| match &it.fact {
            Fact::Request(it) => {
                it.is_applied()
                    && matches!(
                        it.request,
                        RecordedRequest::EndTxn { .. } | RecordedRequest::InitProducerId { .. }
                    )
            }
            Fact::Ended(how) => how != crate::session::STALLED,
            _ => false,
        };
        !work.any(*row..usize::MAX, |it| {
            it.instance == work.entries[*row].instance && recovers(it)
        })
    });
    let is_stall = run
        .violations
        .iter()
        .all(|it| it.kind == ViolationKind::NoProgress);
    let mut rows = work.rows(0..usize::MAX, |it| {
        matches!(it.fact, Fact::Fault(_) | Fact::Ended(_))
    });
    rows.truncate(MAX_CONTEXT);
    rows.extend(ignored);
    Finding {
        cause: ignored.filter(|_| is_stall).map(|_| Cause::UnhandledError),
        input: None,
        rows,
    }
}

fn trail(damage: Option<&Damage<'_>>, finding: &Finding<'_>, work: &Work<'_>) -> Trail {
    let mut steps = BTreeMap::from_iter(finding.rows.iter().map(|it| (*it, "")));
    let mut subject = damage.map_or("the faults and errors".to_owned(), |it| {
        format!("{:.200}", it.label)
    });
    for write in damage
        .iter()
        .flat_map(|it| &it.writes)
        .tail(MAX_CONTEXT / 2)
    {
        let role = match (write.is_applied, work.is_visible(write)) {
            (false, _) => "the record is not stored",
            (true, false) => "the record is written, and later aborted",
            (true, true) => "the record is written",
        };
        steps.insert(write.row, role);
    }
    if let Some(input) = finding.input {
        let is_origin = damage
            .and_then(|it| it.origin)
            .is_some_and(|it| std::ptr::eq(it, input));
        let relation = if is_origin {
            "from"
        } else {
            "probably affected by"
        };
        subject += &format!(
            ", {relation} {} offset {}",
            name(&input.partition),
            input.offset
        );
        for (index, row) in work.fetches(input).into_iter().enumerate() {
            steps.insert(
                row,
                if index == 0 {
                    "its input is fetched"
                } else {
                    "its input is fetched again"
                },
            );
        }
        steps.extend(
            work.commit_past(input)
                .map(|it| (it, "the offset moves past its input")),
        );
    }
    let span = |steps: &BTreeMap<usize, _>| {
        steps
            .keys()
            .copied()
            .minmax()
            .into_option()
            .unwrap_or((0, usize::MAX))
    };
    let (first, last) = span(&steps);
    for it in &work.transactions {
        if it.rows.iter().any(|row| steps.contains_key(row))
            || !it.is_committed && (first..last).contains(&it.end)
        {
            for row in it
                .rows
                .iter()
                .filter(|it| !work.offsets(**it).is_empty())
                .tail(1)
            {
                steps.entry(*row).or_default();
            }
            let is_fenced = work.entries[it.end].exchange().is_some()
                && !it.rows.contains(&it.end)
                && !it.is_committed;
            steps.entry(it.end).or_insert(if is_fenced {
                "the open transaction is aborted"
            } else {
                ""
            });
        }
    }
    let (first, last) = span(&steps);
    let is_fault = |it: &Entry| matches!(it.fact, Fact::Fault(_));
    let fault = work.rows(0..last, is_fault).pop();
    let first = fault.map_or(first, |it| it.min(first));
    let mut context = work.rows(first..last, |entry| match &entry.fact {
        Fact::Request(it) => {
            !it.is_applied() && !it.is_routine()
                || matches!(it.request, RecordedRequest::OffsetFetch { .. })
        }
        Fact::Fetched(_) | Fact::Listed(..) | Fact::MarkerDelayed => false,
        _ => true,
    });
    context.dedup_by_key(|it| work.entries[*it].event());
    context.truncate(MAX_CONTEXT);
    context.extend(fault);
    // A record that was never written is lost only when its instance ends.
    if damage.is_some_and(|it| it.is_missing && it.writes.is_empty()) {
        context.extend(
            work.rows(last..usize::MAX, |it| {
                is_fault(it) || matches!(it.fact, Fact::Ended(_))
            })
            .into_iter()
            .take(2),
        );
    }
    for row in context {
        steps.entry(row).or_default();
    }
    Trail { subject, steps }
}
