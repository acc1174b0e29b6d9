//! The first run, which finds out how to tell that the application is done, or why it cannot be tested.

use std::time::Duration;

use fencepost::types::IsolationLevel::{ReadCommitted, ReadUncommitted};
use itertools::Itertools;

use crate::compare::uniform_topics;
use crate::context::{Context, Profile, Timeouts, Tracking};
use crate::error::{Error, Result};
use crate::experiment::Experiment;
use crate::fault::Step;
use crate::input::Input;
use crate::outcome::{Observation, Outcome};
use crate::session::{MAX_EXITS, Session};
use crate::trace::Trace;
use crate::upstream::Prelude;

/// Why the run has established nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Obstacle {
    WritesInput,
    BypassesProxy,
    /// It starts after the first record.
    SkipsInput,
    /// It assigns itself some partitions, and is done with those.
    IgnoresPartitions,
    NeverQuiet,
    OutOfTime,
    Incomplete,
}

/// Sends all input at once. Later runs send waves, which exposes output that depends on the transaction boundaries.
pub(crate) fn discover(
    context: Context<'_>,
    prelude: Prelude,
) -> Result<(Observation, Option<Obstacle>)> {
    let mut session = Session::new(context, context.input.waves(1, None), prelude)?;
    let mut obstacle = match watch(&mut session) {
        Err(Error::OutOfTime | Error::Interrupted) if context.profile.requests.is_empty() => {
            Some(Obstacle::OutOfTime)
        }
        result => result?,
    };
    session.stop()?;
    if bypasses_proxy(&mut session)? {
        obstacle = Some(Obstacle::BypassesProxy);
    }
    let outcome = match obstacle {
        None => session.outcome()?,
        Some(_) => Outcome::new(session.output()?, None),
    };
    let uniform_topics = uniform_topics(&session.read(ReadCommitted)?, context.experiment)?;
    let observation = Observation {
        uniform_topics,
        ..session.into_observation(outcome)?
    };
    Ok((observation, obstacle))
}

/// The results on a longer input than any other run gets, if they only add to the expected ones.
pub(crate) fn extended(
    context: Context<'_>,
    expected: &Outcome,
    prelude: Prelude,
) -> Option<Outcome> {
    let input = &Input {
        records: [context.input.records.clone(), context.input.continuation(2)].concat(),
        ..*context.input
    };
    // The run has to find out for itself whether the application commits all of this input.
    let profile = &Profile {
        tracking: Tracking::Unknown,
        ..context.profile.clone()
    };
    let context = Context {
        input,
        profile,
        ..context
    };
    let (run, obstacle) = discover(context, prelude.without_fault()).ok()?;
    let is_complete = obstacle.is_none() && run.outcome.failure().is_none();
    (is_complete && run.outcome.difference(expected).lost.is_empty()).then_some(run.outcome)
}

fn watch(session: &mut Session<'_>) -> Result<Option<Obstacle>> {
    let experiment = session.context.experiment;
    loop {
        session.run_for(Duration::from_millis(100))?;
        let gap = session.progress.longest_gap;
        let timeouts = Timeouts::new(experiment, gap);
        session.timeouts.stall = timeouts.conclusive;
        let (trace, silence) = (&session.trace, session.silence());
        if written_input(trace, experiment).is_some() {
            return Ok(Some(Obstacle::WritesInput));
        }
        let is_input = |topic| experiment.inputs.contains(topic);
        if trace
            .fetched
            .iter()
            .any(|(it, offset)| is_input(&it.0) && *offset > 0)
        {
            return Ok(Some(Obstacle::SkipsInput));
        }
        let is_committed = has_committed_everything(session);
        let is_final = is_committed && experiment.verify.is_none() && is_atomic(trace, experiment);
        let quiet = if is_final {
            gap.max(Duration::from_secs(1))
        } else {
            timeouts.linger
        };
        let is_consumed = is_committed || (session.is_caught_up() && !trace.busy.is_empty());
        if is_consumed && silence >= quiet {
            let has_output =
                experiment.outputs.is_empty() || !session.read(ReadCommitted)?.is_empty();
            let is_overdue = session.is_stalled() || (is_committed && silence > timeouts.stall);
            if is_overdue || (has_output && session.cluster.open_transactions()?.is_empty()) {
                return Ok((!has_output).then_some(Obstacle::Incomplete));
            }
        } else if is_consumed {
            if session.progress.since.elapsed() > timeouts.conclusive + quiet {
                return Ok(Some(Obstacle::NeverQuiet));
            }
        } else if ignores_partitions(session)
            // A client may commit one partition while it still looks up its offset in another.
            && (silence >= quiet
                || (session.progress.committed > 0 && session.progress.since.elapsed() >= quiet))
        {
            return Ok(Some(Obstacle::IgnoresPartitions));
        } else if session.is_stalled() || is_hopeless(session, silence >= quiet)? {
            return Ok(Some(Obstacle::Incomplete));
        }
    }
}

/// Whether the input is committed, and so is every topic that the application both writes and is assigned.
fn has_committed_everything(session: &Session<'_>) -> bool {
    let (trace, inputs) = (&session.trace, &session.context.experiment.inputs);
    let intermediate = trace
        .assigned
        .iter()
        .filter(|it| trace.produced.contains_key(*it));
    session.upstream.waves_left() == 0
        && session.progress.committed > 0
        && session.progress.lag.is_empty()
        && inputs
            .iter()
            .chain(intermediate)
            .all(|it| trace.has_committed(it))
}

/// Whether output and offsets were only ever written together in transactions.
pub(crate) fn is_atomic(trace: &Trace, experiment: &Experiment) -> bool {
    experiment.inputs.iter().all(|it| trace.has_committed(it))
        && trace.has_sent(Step::TxnOffsetCommit)
        && !trace.has_sent(Step::OffsetCommit)
        && !trace.conduct.committed_without_offsets
        && !experiment
            .outputs
            .iter()
            .any(|it| trace.plain.contains_key(it))
}

pub(crate) fn written_input(trace: &Trace, experiment: &Experiment) -> Option<String> {
    let topic = experiment
        .inputs
        .iter()
        .find(|it| trace.produced.contains_key(*it))?;
    Some(format!(
        "the application writes to its own input {topic:?}, so no two runs have the same input. \
         Leave that to --records-command"
    ))
}

fn ignores_partitions(session: &Session<'_>) -> bool {
    let (trace, ends) = (&session.trace, &session.upstream.ends);
    let (fetched, ignored): (Vec<_>, Vec<_>) =
        ends.iter().partition(|it| trace.fetched.contains_key(it.0));
    !trace.has_joined
        && session.upstream.waves_left() == 0
        && !ignored.is_empty()
        && ignored.iter().all(|it| trace.has_fetched(&it.0.0))
        && fetched
            .into_iter()
            .all(|it| session.progress.has_reached(it))
}

/// Whether the cause is clear before the stall timeout.
fn is_hopeless(session: &mut Session<'_>, is_quiet: bool) -> Result<bool> {
    if session.progress.exits > MAX_EXITS || !is_quiet {
        return Ok(session.progress.exits > MAX_EXITS);
    }
    let versions = session.trace.details().versions;
    let is_rejected = !session.cluster.unsupported(&versions)?.is_empty();
    // A client may recover from a rejected request, so it gets as long as any other to show progress.
    let is_late = session.silence() > session.timeouts.linger * 3;
    Ok((is_rejected && is_late) || bypasses_proxy(session)?)
}

/// Whether the broker has records or offsets that no proxy has seen.
fn bypasses_proxy(session: &mut Session<'_>) -> Result<bool> {
    let experiment = session.context.experiment;
    let written = session
        .read(ReadUncommitted)?
        .len()
        .saturating_sub(session.initial_output);
    let seen = experiment
        .outputs
        .iter()
        .filter_map(|it| session.trace.produced.get(it));
    let mut has_unseen = written > seen.sum();
    for (group, topic) in experiment
        .group
        .iter()
        .cartesian_product(&experiment.inputs)
    {
        let is_committed = session
            .cluster
            .positions(group, topic)?
            .iter()
            .any(|it| it.1 > 0);
        has_unseen |= is_committed
            && !(session.trace.has_committed(topic) && session.trace.has_fetched(topic));
    }
    Ok(has_unseen)
}

impl Obstacle {
    /// The cause, and what the user can do about it.
    pub(crate) fn explain(self, run: &Observation, experiment: &Experiment) -> String {
        const ADDRESS: &str = "Every client must use KAFKA_BOOTSTRAP_SERVERS, {bootstrap} or the address of --listen, without TLS";
        let (trace, outputs) = (&run.trace, &experiment.outputs);
        let fetched = trace.fetched.keys().map(|it| &it.0).dedup().collect_vec();
        let unread = experiment.inputs.iter().find(|it| !fetched.contains(it));
        let has_crashed = trace.exit_status.is_some_and(|it| !it.success());
        let error = trace.conduct.surfaced_errors.values().last();
        let problem = match self {
            Self::WritesInput => return written_input(trace, experiment).unwrap_or_default(),
            Self::BypassesProxy => format!("bypassed the proxy, so no fault could reach it. {ADDRESS}"),
            Self::SkipsInput if trace.assigned.is_empty() => "did not start at the first input record, and fetched no group's offsets. \
                 Make it start at the earliest offset. If it stores offsets outside {dir}, reset them with --setup"
                .to_owned(),
            Self::SkipsInput => "did not start at the first input record. With auto.offset.reset=latest, pass its group as --group. \
                 If it stores offsets outside {dir}, reset them with --setup"
                .to_owned(),
            Self::IgnoresPartitions => {
                let partitions = trace.fetched.keys().map(|(topic, it)| format!("{topic}-{it}"));
                format!("consumed only {}; see --partitions", partitions.format(", "))
            }
            Self::OutOfTime if experiment.is_interrupted() => "had not finished when the test was interrupted".to_owned(),
            Self::OutOfTime => format!("had not finished when --budget ({} s) expired", experiment.budget.as_secs()),
            Self::NeverQuiet if error.is_some() => "kept repeating its writes".to_owned(),
            Self::NeverQuiet => format!(
                "kept writing to {:?} after its input had ended. Leave a topic of periodic records out of --output; \
                 if the application is only slow, raise --stall-timeout",
                trace.last_output_topic
            ),
            Self::Incomplete if !run.unsupported.is_empty() => {
                format!("sent {}. It needs a newer client library", run.unsupported.join("; and "))
            }
            Self::Incomplete if !trace.has_connected => format!("did not connect. {ADDRESS}"),
            Self::Incomplete if unread.is_some() => {
                format!("did not consume {:?}; it consumed {fetched:?}", unread.map_or("", String::as_str))
            }
            Self::Incomplete if has_crashed && (error.is_some() || trace.first_delivery.is_none()) => "kept failing".to_owned(),
            Self::Incomplete if has_crashed => {
                "kept failing. If it cannot parse its input, pass --records-from or --records-command".to_owned()
            }
            Self::Incomplete if run.outcome.output.is_empty() && !outputs.is_empty() => {
                format!("committed no output to {outputs:?}{}", why_no_output(trace, experiment))
            }
            Self::Incomplete => "stopped before the end of its input".to_owned(),
        };
        let mut text = format!("without faults, the application {problem}.");
        let empty = Vec::from_iter(trace.empty_topics(experiment));
        if self == Self::Incomplete && !empty.is_empty() {
            text += &format!(
                " It also uses {empty:?}, which got no records; pass --input for a topic that it consumes, or create it with --topic."
            );
        }
        if matches!(self, Self::Incomplete | Self::NeverQuiet | Self::OutOfTime) {
            text += &observed(run, experiment);
        }
        text.extend(error.map(|it| format!(" The broker returned {it}.")));
        text.extend(trace.exit_status.map(|it| format!(" It exited ({it}).")));
        text
    }
}

/// How far the application got, and the limit that ended the wait.
fn observed(run: &Observation, experiment: &Experiment) -> String {
    let (progress, total) = (&run.progress, run.input.len());
    let fetched = run
        .input
        .iter()
        .filter(|it| progress.has_reached((&it.partition, &(it.offset + 1))))
        .count();
    let produced: usize = run.trace.produced.values().sum();
    let limit = Timeouts::new(experiment, progress.longest_gap).conclusive;
    let end = if progress.exits > MAX_EXITS {
        format!(" It was started {} times without progress.", progress.exits)
    } else if progress.since.elapsed() >= limit {
        format!(
            " The limit of {} s without progress expired; if it needs longer, also to start, raise --stall-timeout.",
            limit.as_secs()
        )
    } else {
        format!(
            " Its last progress was {} s before the end of the run.",
            progress.since.elapsed().as_secs()
        )
    };
    format!(" It fetched {fetched} of {total} input records, and produced {produced}.{end}")
}

/// The rest of the sentence that says that there is no output.
fn why_no_output(trace: &Trace, experiment: &Experiment) -> String {
    let others = trace.produced.keys().collect_vec();
    if others.iter().any(|it| experiment.outputs.contains(it)) {
        return if trace.conduct.has_open_transaction() {
            ": its records are in a transaction that is still open. It must also commit when no more input arrives; \
             if it does so on a timer, raise --stall-timeout"
        } else {
            ": its records were rejected, or their transactions were aborted"
        }
        .to_owned();
    }
    let need = match experiment.inputs.is_empty() {
        true => "It has no --input, so --setup must give it something to publish",
        false => {
            "It needs input that it can parse and join, with timestamps that close its windows (--records-from), \
             and enough of it to fill a batch (--records)"
        }
    };
    match others.is_empty() {
        true => format!(", and produced nothing. {need}"),
        false => format!("; it produced only to {others:?}, so check --output. {need}"),
    }
}
