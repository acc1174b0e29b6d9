//! How each fault is injected, and the evidence that it has fired.

use std::time::{Duration, Instant};

use fencepost::client::Api;
use fencepost::error_code::ErrorCode;
use fencepost_broker::testing::Refusal;
use fencepost_conformance::recording::RecordedRequest;
use kafka_protocol::messages::ApiKey;

use crate::error::Result;
use crate::fault::{Fault, Kind, Step};
use crate::session::Session;
use crate::traffic::{Body, Message};

/// Longer than the default `request.timeout.ms`. A commit with an unknown outcome is worth the wait.
const HOLD_END_TXN: Duration = Duration::from_secs(35);
const HOLD_OTHER: Duration = Duration::from_secs(3);
/// Longer than the default `auto.commit.interval.ms`.
const KILL_DELAY: Duration = Duration::from_secs(6);

/// `Err` is the reason why the fault has not fired.
pub(crate) type Fired = std::result::Result<(), String>;

fn fired_if(has_fired: bool, otherwise: &str) -> Result<Fired> {
    Ok(has_fired.then_some(()).ok_or_else(|| otherwise.to_owned()))
}

/// Runs the application up to the fault's request, and injects the fault.
pub(crate) fn inject(session: &mut Session<'_>, fault: Fault) -> Result<Fired> {
    let Some(step) = fault.step else {
        session.trace.fault(1, fault.description);
        return session.cluster.feed_aborted().map(Ok);
    };
    let is_early = fault.is_first || step == Step::InitProducerId;
    let request = session.forward_until(
        |session, it| {
            let is_due =
                is_early || session.cluster.waves_fed() > 1 || session.cluster.waves_left() == 0;
            is_due && it.step() == Some(step) && !it.is_abort()
        },
        |it| it.is_stalled() || it.is_settled(it.timeouts.idle),
    )?;
    let Some(request) = request else {
        return fired_if(false, "the application did not send the request");
    };
    session.trace.fault(request.instance, fault.description);
    session.reserved_waves = 1;
    session.progress.reset_timer();
    let fired = inject_at(session, fault.kind, step, request)?;
    session.reserved_waves = 0;
    session.progress.reset_timer();
    Ok(fired)
}

fn inject_at(session: &mut Session<'_>, kind: Kind, step: Step, request: Message) -> Result<Fired> {
    match kind {
        Kind::AbortedInput => unreachable!("aborted input has no step"),
        Kind::RetriableError => reject(session, request, step.retriable_error()),
        Kind::AbortableError => reject(session, request, step.abortable_error()),
        Kind::LostResponse => once_applied(session, request, |_, _dropped| Ok(Ok(()))),
        Kind::Kill => once_applied(session, request, |session, response| {
            session.kill(response.instance, "is killed").map(Ok)
        }),
        Kind::BrokerRestart => once_applied(session, request, |session, _dropped| {
            session.cluster.restart().map(Ok)
        }),
        Kind::HeldResponse => {
            let original = request.body.clone();
            once_applied(session, request, |session, response| {
                hold(session, step, &original, response)
            })
        }
        Kind::DelayedKill => kill_later(session, &request),
        Kind::TransactionTimeout if session.cluster.has_open_transaction()? => {
            session.cluster.control.expire_transactions()?;
            request.forward();
            Ok(Ok(()))
        }
        // This request opens the transaction.
        Kind::TransactionTimeout => once_applied(session, request, |session, response| {
            let is_open = session.cluster.has_open_transaction()?;
            session.cluster.control.expire_transactions()?;
            response.forward();
            fired_if(is_open, "no transaction was open")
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
            fired_if(session.trace.has_joined, "the consumer was not in a group")
        }
        Kind::Rebalance => while_paused(session, request, join),
        Kind::Takeover => while_paused(session, request, take_over),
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
        Some(response) if response.body == Body::Response(0) => then(session, response),
        Some(response) => {
            response.forward();
            fired_if(false, "the request failed by itself")
        }
        None => fired_if(false, "the request got no response"),
    }
}

fn reject(
    session: &mut Session<'_>,
    request: Message,
    error: Option<(Api, ErrorCode)>,
) -> Result<Fired> {
    let (api, code) = error.expect("the plan has only steps with such an error");
    let mut refusal = Refusal::next(api, code);
    // Our own writes to the input topic must not use it up.
    if let Body::Request(RecordedRequest::Produce { batches, .. }) = &request.body
        && let Some(batch) = batches.first()
    {
        refusal = refusal.at(&batch.at.0, batch.at.1);
    }
    session.cluster.control.refuse(refusal)?;
    if let Some(response) = exchange(session, request)? {
        response.forward();
    }
    fired_if(
        session.cluster.control.pending_refusals()? == 0,
        "the request failed by itself",
    )
}

/// Holds a response, and those to its retries, until the application gives the request up.
fn hold(
    session: &mut Session<'_>,
    step: Step,
    original: &Body,
    response: Message,
) -> Result<Fired> {
    let default = if step == Step::EndTxn {
        HOLD_END_TXN
    } else {
        HOLD_OTHER
    };
    let (limit, start) = (session.setup.config.hold.unwrap_or(default), Instant::now());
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
        &format!("no timeout was observed in {limit:?}; raise --hold"),
    )
}

/// Gives a background thread time to commit offsets for a transaction that never commits.
fn kill_later(session: &mut Session<'_>, lost: &Message) -> Result<Fired> {
    let start = Instant::now();
    let is_over =
        |it: &Session<'_>| start.elapsed() > KILL_DELAY || !it.instances.is_running(lost.instance);
    let mut retries = Vec::new();
    while let Some(retry) = session.forward_until(|_, it| it.body == lost.body, is_over)? {
        retries.push(retry);
    }
    if session.instances.is_running(lost.instance) {
        session.kill(lost.instance, "is killed")?;
    }
    Ok(Ok(()))
}

/// Pauses an instance as if it had not yet sent `request`.
fn while_paused(
    session: &mut Session<'_>,
    request: Message,
    meanwhile: fn(&mut Session<'_>) -> Result<Fired>,
) -> Result<Fired> {
    let instance = request.instance;
    session.instances.pause(instance)?;
    let fired = meanwhile(session)?;
    session.trace.note(instance, "resumes");
    request.forward();
    session.instances.resume(instance)?;
    // The other instance could finish the input before this one has shown what it does with its stale records.
    let resumed = Instant::now();
    let rejoin = session.forward_until(
        |_, it| it.instance == instance && it.body == Body::Join(ApiKey::JoinGroup),
        |it| resumed.elapsed() > it.timeouts.idle || !it.instances.is_running(instance),
    )?;
    if let Some(rejoin) = rejoin {
        rejoin.forward();
    }
    Ok(fired)
}

fn join(session: &mut Session<'_>) -> Result<Fired> {
    let second = session.start_instance()?;
    let is_over = |it: &Session<'_>| it.is_stalled() || !it.instances.is_running(second);
    // KIP-394: the first JoinGroup only fetches a member ID.
    let mut has_joined = false;
    for _ in 0..2 {
        let start = Instant::now();
        let is_late = |it: &Session<'_>| has_joined && start.elapsed() > it.timeouts.idle;
        let request = session.forward_until(
            |_, it| matches!(it.body, Body::Join(_)),
            |it| is_over(it) || is_late(it),
        )?;
        has_joined |= request.map(Message::forward).is_some();
    }
    fired_if(
        has_joined,
        "a second instance did not join; give it its own ports and files with {instance}",
    )
}

fn take_over(session: &mut Session<'_>) -> Result<Fired> {
    session.cluster.control.expire_sessions()?;
    session.cluster.control.expire_transactions()?;
    let before = session.progress.committed;
    let second = session.start_instance()?;
    session.run_until(|it| {
        it.progress.committed > before || it.is_stalled() || !it.instances.is_running(second)
    })?;
    fired_if(
        session.progress.committed > before,
        "a second instance did not take over; give it its own ports and files with {instance}",
    )
}
