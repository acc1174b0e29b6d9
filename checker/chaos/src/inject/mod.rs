//! How each fault is injected, and the evidence that it has fired.

mod actions;
mod handover;
mod marker;
mod processing;

use std::cell::Cell;
use std::io::Write;
use std::net::TcpStream;
use std::time::{Duration, Instant};

use fencepost::error_code::ErrorCode;
use fencepost_conformance::recording::Sent;

pub(crate) use actions::perform;

use crate::context::Context;
use crate::error::Result;
use crate::experiment::Experiment;
use crate::failure::Effect;
use crate::fault::{Fault, Kind, Position, Step};
use crate::input::Waves;
use crate::producers;
use crate::session::Session;
use crate::traffic::{Body, Message};

/// The input arrives in this many waves, so that there are transactions before, during and after the fault.
const WAVES: usize = 4;
/// Longer than the default `request.timeout.ms`. A commit with an unknown outcome is worth the wait.
const HOLD_END_TXN: Duration = Duration::from_secs(35);
const HOLD_OTHER: Duration = Duration::from_secs(3);
/// Longer than librdkafka's default `socket.timeout.ms`, for a test in which every fault must fire.
const HOLD_COMPLETE: Duration = Duration::from_secs(70);
/// Longer than the default `auto.commit.interval.ms`.
const KILL_DELAY: Duration = Duration::from_secs(6);
/// Time for other threads to react while a request is held.
const REACTION: Duration = Duration::from_secs(1);
/// Longer than the interval at which librdkafka refreshes the metadata of unavailable topics.
const METADATA_REFRESH: Duration = Duration::from_millis(1500);
/// The time between SIGTERM and SIGKILL, as with `docker stop`.
const GRACE: Duration = Duration::from_secs(10);

/// `Err` is the reason why the fault has not fired.
pub(crate) type Fired = std::result::Result<(), String>;

fn fired_if(has_fired: bool, otherwise: &str) -> Result<Fired> {
    Ok(has_fired.then_some(()).ok_or_else(|| otherwise.to_owned()))
}

/// Whether the fault races with the application's external writes, and so is tried many times in one run.
fn kills_repeatedly(fault: &Fault, experiment: &Experiment) -> bool {
    let is_sink_commit = fault.step == Some(Step::OffsetCommit)
        && fault.position == Position::Usual
        && experiment.verify.is_some();
    fault.kind == Kind::Kill && (fault.step == Some(Step::Fetch) || is_sink_commit)
}

/// The waves of a run's input.
pub(crate) fn waves(context: Context<'_>, fault: Option<&Fault>) -> Waves {
    let input = context.input;
    let count = match fault {
        Some(fault) if kills_repeatedly(fault, context.experiment) => processing::KILLS + 1,
        _ => WAVES,
    };
    let isolated = fault.and_then(|it| match it.position {
        Position::Record(number) => Some((number - 1).min(input.records.len())),
        Position::Usual | Position::First | Position::Topic(_) | Position::Abort => None,
    });
    input.waves(count, isolated)
}

/// Runs the application up to the fault's request, and injects the fault.
///
/// Also returns the index of the first input record that was not known to be committed by then.
pub(crate) fn inject(session: &mut Session<'_>, fault: &Fault) -> Result<(Fired, usize)> {
    let Some(step) = fault.step else {
        session.trace.fault(1, fault.description());
        return Ok((Ok(()), session.context.input.records.len()));
    };
    let step = if fault.position == Position::Abort {
        Step::Produce
    } else {
        step
    };
    let seen = Cell::new(0);
    let is_wanted = |session: &Session<'_>, it: &Message| {
        is_target(session, fault, step, it)
            && is_due(
                session,
                &fault.position,
                step,
                it,
                seen.replace(seen.get() + 1),
            )
    };
    let quiet = match session.context.profile.is_atomic {
        true => session.timeouts.idle,
        false => session.timeouts.linger,
    };
    // A relay that is slow to start is quiet too.
    let is_over =
        |it: &Session<'_>| it.is_stalled() || it.is_settled(quiet) && !it.trace.busy.is_empty();
    let Some(request) = session.forward_until(is_wanted, is_over)? else {
        return Ok((
            Err(match session.is_stalled() {
                true => format!(
                    "the application did not send the request, and made no progress for {} s",
                    session.timeouts.stall.as_secs()
                ),
                false => {
                    "the application finished its input without sending the request".to_owned()
                }
            }),
            0,
        ));
    };
    let first_affected = session.upstream.barriers.last().copied().unwrap_or(0);
    note_fault(session, fault, &request);
    session.reserved_waves = 1;
    let hold = match step {
        _ if session.context.experiment.require_complete => HOLD_COMPLETE,
        Step::EndTxn => HOLD_END_TXN,
        _ => HOLD_OTHER,
    };
    let fired = match fault.position {
        Position::Abort => fail_abort(session, fault, request)?,
        _ => inject_at(session, fault, step, request, hold)?,
    };
    if fired.is_ok() {
        session.trace.reach_with(fault);
    }
    // Input that arrives during the outage makes the retried batch differ from the first.
    if matches!(fault.position, Position::Record(_)) {
        session.send_wave()?;
    }
    session.reserved_waves = 0;
    session.progress.reset_timer();
    Ok((fired, first_affected))
}

/// Whether the fault can hit this frame, apart from its position.
fn is_target(session: &Session<'_>, fault: &Fault, step: Step, frame: &Message) -> bool {
    if step == Step::Fetch {
        let inputs = &session.context.experiment.inputs[..];
        return frame.delivers(fault.topic.as_ref().map_or(inputs, std::slice::from_ref));
    }
    let is_on_topic = |topic: &String| frame.batches().iter().any(|it| it.at.0 == *topic);
    let needs_batch = fault.kind == Kind::DelayedMarker && step == Step::Produce;
    let (id, known) = (frame.transactional_id(), &session.context.profile.producers);
    let producer = || Some(producers::identify(id?, &session.trace.producers, known)? + 1);
    frame.step() == Some(step)
        && (fault.failure.is_none() || id.is_some())
        && (fault.producer.is_none() || fault.producer == producer())
        && !frame.is_abort()
        && (!needs_batch || batch(frame, fault).is_some_and(|it| it.transactional))
        && fault.topic.as_ref().is_none_or(is_on_topic)
}

fn note_fault(session: &mut Session<'_>, fault: &Fault, request: &Message) {
    let text = format!("{fault}: {}", fault.description());
    session.trace.fault(request.instance, &text);
    session.trace.faulted_topic = batch(request, fault).map(|it| it.at.0.clone());
    session.progress.reset_timer();
}

/// The batch of a Produce request that the fault is aimed at.
fn batch<'a>(request: &'a Message, fault: &Fault) -> Option<&'a Sent> {
    let mut batches = request.batches().iter();
    batches.find(|it| fault.target().is_none_or(|topic| it.at.0 == *topic))
}

/// `earlier` is the number of requests of this type before this one.
fn is_due(
    session: &Session<'_>,
    position: &Position,
    step: Step,
    request: &Message,
    earlier: usize,
) -> bool {
    let (input, profile, upstream) = (
        session.context.input,
        session.context.profile,
        &session.upstream,
    );
    let has_input = !input.records.is_empty();
    match position {
        Position::First => true,
        Position::Usual if step == Step::InitProducerId => true,
        Position::Usual | Position::Abort if has_input => {
            upstream.waves_sent > 1 + usize::from(input.table > 0) || upstream.waves_left() == 0
        }
        Position::Usual | Position::Abort => {
            earlier >= profile.requests.get(&step).map_or(0, |it| it / WAVES)
        }
        Position::Record(number) if has_input => upstream.sent.len() >= *number,
        Position::Record(number) => session.trace.produced.values().sum::<usize>() >= *number,
        Position::Topic(topic) => request.batches().iter().any(|it| {
            it.at.0 == *topic && !(it.transactional && profile.plain_topics.contains(topic))
        }),
    }
}

fn inject_at(
    session: &mut Session<'_>,
    fault: &Fault,
    step: Step,
    request: Message,
    default_hold: Duration,
) -> Result<Fired> {
    let instance = request.instance;
    match fault.kind {
        Kind::AbortedInput => unreachable!("aborted input has no step"),
        Kind::Kill if step == Step::Fetch => processing::kill_repeatedly(session, request).map(Ok),
        Kind::Kill if kills_repeatedly(fault, session.context.experiment) => {
            kill_at_commits(session, request)
        }
        Kind::Sigterm => terminate(session, step, request).map(Ok),
        Kind::RetriableError => reject(session, request, fault, step.retriable_error()),
        Kind::AbortableError => reject(session, request, fault, step.abortable_error()),
        Kind::Error => {
            match fault.failure.map(|it| it.effect) {
                Some(Effect::Applied) if !apply_copy(session, &request)? => {
                    request.forward();
                    return fired_if(false, "the request failed by itself");
                }
                Some(Effect::Aborted) => session.expire_transactions(instance)?,
                Some(Effect::Evicted) => session.cluster.control.expire_sessions()?,
                Some(Effect::Applied | Effect::Rejected) | None => {}
            }
            reject(session, request, fault, fault.failure.map(|it| it.code))
        }
        Kind::LostResponse => withhold(session, request, |_, _dropped| Ok(Ok(()))),
        Kind::Kill => kill(session, request),
        Kind::BrokerRestart => withhold(session, request, |session, _dropped| {
            session.cluster.restart().map(Ok)
        }),
        Kind::HeldResponse => {
            let original = request.body.clone();
            withhold(session, request, |session, response| {
                hold(session, default_hold, &original, response)
            })
        }
        Kind::DelayedMarker => {
            let partition = batch(&request, fault).map(|it| (it.at.0.clone(), Some(it.at.1)));
            let fired = marker::delay(session, request, partition, marker::DELAY)?;
            // Input usually waits for committed offsets. The next transaction should meet the undecided one.
            if fired.is_ok() && session.upstream.waves_left() > session.reserved_waves {
                session.send_wave()?;
            }
            session.run_until(|it| it.markers_due.is_none())?;
            Ok(fired)
        }
        Kind::DelayedKill => kill_later(session, &request),
        Kind::TransactionTimeout if !session.expirable_transactions()?.is_empty() => {
            session.expire_transactions(instance)?;
            request.forward();
            Ok(Ok(()))
        }
        // This request opens the transaction.
        Kind::TransactionTimeout => once_applied(session, request, |session, response| {
            let is_open = !session.expirable_transactions()?.is_empty();
            session.expire_transactions(instance)?;
            response.forward();
            fired_if(is_open, "no transaction was open that can time out")
        }),
        Kind::CoordinatorMove => {
            session.cluster.control.set_coordinator_available(false)?;
            let response = exchange(session, request)?;
            session.cluster.control.set_coordinator_available(true)?;
            fired_if(
                response.map(Message::forward).is_some(),
                "the request got no response",
            )
        }
        Kind::SessionTimeout => {
            session.cluster.control.expire_sessions()?;
            request.forward();
            handover::keep_busy(session, instance, 1)?;
            fired_if(session.trace.has_joined, "the consumer was not in a group")
        }
        Kind::Rebalance => handover::rebalance(session, request),
        Kind::Takeover | Kind::PendingOffsets => {
            let fired = match fault.kind {
                Kind::Takeover => handover::take_over(session, request)?,
                _ => handover::with_pending_offsets(session, request)?,
            };
            handover::await_rejoin(session, instance).map(|()| fired)
        }
    }
}

/// Forwards a request, and intercepts its response.
fn exchange(session: &mut Session<'_>, request: Message) -> Result<Option<Message>> {
    let (instance, exchange) = (request.instance, request.exchange);
    request.forward();
    session.forward_until(
        |_, it| it.exchange == exchange,
        |it| it.is_stalled() || !it.instances.is_running(instance),
    )
}

/// Forwards a request, and passes its response to `then` if it reports success.
fn once_applied(
    session: &mut Session<'_>,
    request: Message,
    then: impl FnOnce(&mut Session<'_>, Message) -> Result<Fired>,
) -> Result<Fired> {
    match exchange(session, request)? {
        Some(response) if matches!(response.body, Body::Response(0, _)) => then(session, response),
        Some(response) => {
            response.forward();
            fired_if(false, "the request failed by itself")
        }
        None => fired_if(false, "the request got no response"),
    }
}

/// As [`once_applied`], for a fault that does not pass the response on at once.
fn withhold(
    session: &mut Session<'_>,
    request: Message,
    then: impl FnOnce(&mut Session<'_>, Message) -> Result<Fired>,
) -> Result<Fired> {
    once_applied(session, request, |session, response| {
        if let Some(exchange) = session.trace.history.complete(&response) {
            exchange.is_withheld = true;
        }
        then(session, response)
    })
}

/// Kills the sender once the broker has applied its request.
pub(crate) fn kill(session: &mut Session<'_>, request: Message) -> Result<Fired> {
    withhold(session, request, |session, response| {
        session.kill(response.instance, "is killed").map(Ok)
    })
}

/// An asynchronous commit may be less than a millisecond ahead of the write that it covers. So the application is stopped as
/// soon as a commit arrives, and killed once the broker has applied it, at one commit after another.
fn kill_at_commits(session: &mut Session<'_>, first: Message) -> Result<Fired> {
    let (mut fired, quiet) = (kill(session, first)?, session.context.profile.quiet);
    session.reserved_waves = 0;
    session.instances.stop_at_commit(true)?;
    for _ in 1..processing::KILLS {
        let Some(commit) = session.forward_until(
            |_, it| it.step() == Some(Step::OffsetCommit),
            |it| it.is_stalled() || it.is_settled(quiet),
        )?
        else {
            break;
        };
        let instance = commit.instance;
        fired = fired.or(kill(session, commit)?);
        // The broker has rejected the commit.
        if session.instances.is_running(instance) {
            session.instances.resume(instance)?;
        }
    }
    session.instances.stop_at_commit(false)?;
    Ok(fired)
}

/// Has the broker apply a held request, by sending a copy on another connection. Returns whether that has succeeded.
fn apply_copy(session: &mut Session<'_>, request: &Message) -> Result<bool> {
    let (instance, bytes) = (request.instance, &request.frame.0);
    // The previous transaction's markers, or the previous batch, may still be on their way.
    session.run_for(Duration::from_millis(50))?;
    let Some(proxy) = session.instances.proxy(instance) else {
        return Ok(false);
    };
    let mut connection = TcpStream::connect(proxy)?;
    connection.write_all(&[&(bytes.len() as u32).to_be_bytes(), &bytes[..]].concat())?;
    match session.next_of(instance, session.timeouts.stall, |it| {
        it.frame == request.frame
    })? {
        Some(copy) => Ok(withhold(session, copy, |_, _dropped| Ok(Ok(())))?.is_ok()),
        None => Ok(false),
    }
}

fn reject(
    session: &mut Session<'_>,
    request: Message,
    fault: &Fault,
    code: Option<ErrorCode>,
) -> Result<Fired> {
    let injected = code.and_then(|it| fault.step?.rejection(it));
    let mut injected = injected.expect("the plan has only steps with such an error");
    let instance = request.instance;
    // Our own writes to the input topic must not use it up.
    if let Some(batch) = batch(&request, fault) {
        injected = injected.at(&batch.at.0, batch.at.1);
    }
    session.cluster.control.refuse(injected)?;
    if let Some(response) = exchange(session, request)? {
        response.forward();
    }
    if code == Some(ErrorCode::TopicAuthorizationFailed) {
        delay_abort(session, instance)?;
    }
    fired_if(
        session.cluster.control.pending_refusals()? == 0,
        "the request failed by itself",
    )
}

/// Rejects a write, and then the abort. An application that exits instead has no abort that could fail.
fn fail_abort(session: &mut Session<'_>, fault: &Fault, write: Message) -> Result<Fired> {
    let (instance, cause) = (write.instance, Fault::new(Kind::Error, Some(Step::Produce)));
    let fired = reject(session, write, &cause, Some(ErrorCode::InvalidRecord))?;
    let is_over = |it: &Session<'_>| {
        fired.is_err()
            || !it.instances.is_running(instance)
            || it.progress.since.elapsed() >= it.timeouts.linger
    };
    match session.forward_until(|_, it| it.is_abort(), is_over)? {
        Some(abort) => inject_at(session, fault, Step::EndTxn, abort, HOLD_OTHER),
        None => Ok(fired),
    }
}

/// librdkafka rejects sends to an unauthorized topic until its next metadata refresh. An application that retried before then
/// would usually exit, and never show what it does after an abort.
fn delay_abort(session: &mut Session<'_>, instance: usize) -> Result<()> {
    let start = Instant::now();
    let is_over =
        |it: &Session<'_>| start.elapsed() > METADATA_REFRESH || !it.instances.is_running(instance);
    if let Some(abort) = session.forward_until(|_, it| it.is_abort(), is_over)? {
        session.run_until(is_over)?;
        abort.forward();
    }
    Ok(())
}

/// Holds a response, and those to its retries, until the application gives the request up.
fn hold(
    session: &mut Session<'_>,
    default: Duration,
    original: &Body,
    response: Message,
) -> Result<Fired> {
    let (limit, start) = (
        session.context.experiment.hold.unwrap_or(default),
        Instant::now(),
    );
    let instance = response.instance;
    let (mut held, mut retries, mut gave_up) = (vec![response], Vec::new(), false);
    while !gave_up && start.elapsed() < limit {
        match session.next()? {
            Some(message) if retries.contains(&message.exchange) => held.push(message),
            Some(message) => {
                if message.body == *original {
                    retries.push(message.exchange);
                } else {
                    gave_up = message.is_abort() || message.step() == Some(Step::InitProducerId);
                }
                message.forward();
            }
            None => {}
        }
        gave_up |= !session.instances.is_running(instance);
    }
    held.into_iter().for_each(Message::forward);
    fired_if(
        gave_up || !retries.is_empty(),
        &format!(
            "no timeout was observed in {limit:?}; set --hold above the client's request timeout, as --require-complete does"
        ),
    )
}

/// Gives a background thread time to commit offsets for output that never commits.
fn kill_later(session: &mut Session<'_>, lost: &Message) -> Result<Fired> {
    let (instance, step, start) = (lost.instance, lost.step(), Instant::now());
    let delay = if step == Some(Step::OffsetCommit) {
        REACTION
    } else {
        KILL_DELAY
    };
    let is_over = |it: &Session<'_>| start.elapsed() > delay || !it.instances.is_running(instance);
    let mut retries = Vec::new();
    while let Some(retry) =
        session.forward_until(|_, it| it.step() == step && !it.is_abort(), is_over)?
    {
        retries.push(retry);
    }
    if session.instances.is_running(instance) {
        session.kill(instance, "is killed")?;
    }
    Ok(Ok(()))
}

/// Holds the request briefly, so that a shutdown handler on another thread finds the work unfinished.
fn terminate(session: &mut Session<'_>, step: Step, request: Message) -> Result<()> {
    let (instance, start) = (request.instance, Instant::now());
    let has_exited = |it: &Session<'_>| !it.instances.is_running(instance);
    if step == Step::Fetch {
        request.forward();
        session.run_for(Duration::from_millis(5))?;
        session.terminate(instance);
    } else {
        session.terminate(instance);
        session.run_until(|it| has_exited(it) || start.elapsed() > REACTION)?;
        if !has_exited(session) {
            request.forward();
        }
    }
    await_exit(session, instance, start)
}

fn await_exit(session: &mut Session<'_>, instance: usize, sigterm: Instant) -> Result<()> {
    session.run_until(|it| !it.instances.is_running(instance) || sigterm.elapsed() > GRACE)?;
    if session.instances.is_running(instance) {
        session.kill(instance, "is killed: it has not exited after SIGTERM")?;
    }
    Ok(())
}
