//! The steps of the protocol model as events. The models that wrap it use these too.

use super::effects::effects;
use super::messages::{self, delivery};
use super::names::{Actor, Names};
use super::row::{Event, Meaning, Row, origin};
use fencepost_spec::actors::consumer::ConsumerStep;
use fencepost_spec::message::{Message, WriteTxnMarkers};
use fencepost_spec::system::{Action, Actors, System, Variation, World};
use fencepost_spec::types::{Ghost, IsolationLevel};

/// What an action is, as far as that does not depend on the state.
pub(crate) fn headline(world: &System, action: &Action) -> Row {
    let producer = Actor::Producer;
    let coordinator = |broker| world.coordinator(broker);
    let partition = |index| world.partition(index);
    let of_marker = |marker: WriteTxnMarkers, fate: &str| {
        let (result, to) = (marker.result, partition(marker.partition));
        coordinator(marker.broker).landmark(format!("its {result} marker for {to} {fate}"))
    };
    let fetched = |consumer: u8| world.scenario.consumers[usize::from(consumer)];
    let verb = action.verb().description;
    match *action {
        Action::Deliver { message, broker } | Action::ArbitraryRequest { message, broker } => {
            let recipient = broker.map_or(Actor::Coordinator(None), coordinator);
            messages::row(world, message, recipient)
        }
        Action::Start(index) => producer(index).internal("starts"),
        Action::End(index, result) => {
            producer(index).internal(format!("calls {result}Transaction()"))
        }
        Action::ResendRequest(index) => {
            producer(index).landmark("times out and resends its request")
        }
        Action::ResendBatch(index, _) => producer(index).landmark("times out and resends a batch"),
        Action::Prepare(index) | Action::GiveUp(index, _) | Action::CrashProducer(index) => {
            producer(index).landmark(verb)
        }
        Action::Decided(index) => producer(index).internal("learns the database's decision"),
        Action::ManagerDecides((owner, number), result) => {
            let ghost = Ghost::of(owner, number, world.scenario.ghost_key);
            let text = format!("decides to {result} {}", world.transaction(ghost));
            Actor::named("database").routine(text)
        }
        Action::CommitRecord => Actor::Coordinator(None).internal("replicates its next log entry"),
        Action::FailAppend(append) => {
            let text = format!("fails to log {}", world.entry(append.value.as_ref()));
            coordinator(append.broker).landmark(text)
        }
        Action::SendMarker(broker, _, to) => {
            coordinator(broker).internal(format!("sends the marker for {}", partition(to)))
        }
        Action::ResendMarker(broker, _, to) => coordinator(broker).landmark(format!(
            "times out and resends the marker for {}",
            partition(to)
        )),
        Action::LoseMarker(marker) => of_marker(marker, "is lost"),
        Action::LoseMarkerResponse(marker) => {
            of_marker(marker, "arrives, but the response is lost")
        }
        Action::FindNoLeader(marker) => of_marker(marker, "finds no leader"),
        Action::SkipTest(response) => coordinator(response.broker).landmark(verb),
        Action::Elect(broker) => coordinator(broker).landmark("is elected"),
        Action::LearnElected(broker) | Action::Resign(broker) | Action::Load(broker) => {
            coordinator(broker).internal(verb)
        }
        Action::Timeout(broker, _)
        | Action::ExpireId(broker, _)
        | Action::CrashCoordinator(broker)
        | Action::Resume(broker, _)
        | Action::StepClockBack(broker) => coordinator(broker).landmark(verb),
        Action::Upgrade => Actor::named("cluster").landmark("upgrades from TV1 to TV2"),

        Action::FailVerification(response) => {
            let leader = delivery(world, response).actor;
            leader.landmark("times out waiting for the coordinator to approve a batch")
        }
        Action::Replicate(index) | Action::ApplyRecord(index) => partition(index).internal(verb),
        Action::FollowerFetch(index) => {
            partition(index).landmark("a lagging replica fetches from it")
        }
        Action::Promote(index) => {
            partition(index).landmark("the replica that lagged becomes its leader")
        }
        Action::Evict(index, id) => {
            partition(index).landmark(format!("expires its state for producer ID {}", id.0))
        }
        Action::FailOver(index)
        | Action::Restart(index)
        | Action::Recover(index)
        | Action::TakeSnapshot(index)
        | Action::Compact(index)
        | Action::DeleteTopic(index)
        | Action::OperatorMarker(index) => partition(index).landmark(verb),

        // The event names the entries that the new leader keeps.
        Action::Varied(Variation::ElectWithTail(..) | Variation::CrashWithTail(..)) => {
            headline(world, &action.ordinary())
        }
        Action::Varied(variation) => headline(world, &action.ordinary())
            .qualified(&format!("but {}", variation.description())),

        Action::Materialise => Actor::Group.internal(verb),
        Action::CompleteRebalance(owner) => {
            Actor::Group.landmark(format!("assigns the input to {owner}"))
        }
        Action::ReplaceStaticMember(owner) => Actor::Group.landmark(format!(
            "{owner} replaces the static member that owns the input"
        )),
        Action::PrepareRebalance | Action::ExpireMember | Action::ExpireOffsets => {
            Actor::Group.landmark(verb)
        }

        Action::Consume(consumer, ConsumerStep::ReadBound) => {
            let leader = partition(fetched(consumer).partition);
            let text = match fetched(consumer).isolation {
                IsolationLevel::ReadCommitted => "Fetch read_committed",
                IsolationLevel::ReadUncommitted => "Fetch read_uncommitted",
            };
            Row::message(world.consumer(consumer), leader, text, Meaning::Landmark)
        }
        Action::Consume(consumer, ConsumerStep::ReadData) => {
            partition(fetched(consumer).partition).internal("reads the records for the Fetch")
        }
        Action::Consume(consumer, ConsumerStep::Respond(_)) => {
            partition(fetched(consumer).partition).internal("completes the Fetch")
        }
        Action::Consume(consumer, ConsumerStep::Seek(offset)) => world
            .consumer(consumer)
            .landmark(format!("seeks to offset {}", offset.0)),
    }
}

/// Completes a headline with what the states before and after its step show. `sent` are the messages that leave in the step.
/// Only the protocol model passes its `action`.
pub(crate) fn event(
    world: &System,
    mut headline: Row,
    action: Option<&Action>,
    [before, after]: [&Actors; 2],
    sent: &[Message],
) -> Event {
    let leader = world.coordinator(before.log.leader);
    for actor in headline.sender.iter_mut().chain([&mut headline.actor]) {
        if *actor == Actor::Coordinator(None) {
            *actor = leader.clone();
        }
    }
    let request_text = headline.text.clone();
    if let Meaning::Request(request) = headline.meaning
        && let Some(note) = delay(world, before, request)
    {
        headline.text += &format!(" ({note})");
    }
    let coordinator = match headline.actor {
        Actor::Coordinator(_) => headline.actor.clone(),
        _ => leader,
    };
    let sent = sent.iter().filter_map(|message| {
        let row = messages::row(world, *message, coordinator.clone());
        let text = match (message, &row.meaning) {
            (_, Meaning::Response(_) | Meaning::OtherResponse { .. }) => {
                return Some(with_reception(row, before));
            }
            (Message::AppendTxnRecordResponse(_), _) => return None,
            (Message::AppendTxnRecord(append), _) => {
                format!("decides to log {}", world.entry(append.value.as_ref()))
            }
            // The model keeps a request in flight in place of a retriable error and a retry.
            _ if row.text == request_text && row.sender == headline.sender => {
                "will retry that request".to_owned()
            }
            // A request is drawn where it arrives.
            _ => format!("sends \"{}\" to {}", row.text, row.actor),
        };
        Some(row.sender.unwrap_or(row.actor).internal(text))
    });
    let effects = effects(world, action, [before, after], sent.collect());
    Event {
        headline: with_reception(headline, before),
        effects,
    }
}

/// Says so if the producer no longer waits for a response.
fn with_reception(mut row: Row, state: &Actors) -> Row {
    if let (Meaning::Response(response), Actor::Producer(index)) = (&mut row.meaning, &row.actor)
        && let Some(producer) = state.find_producer(*index)
        && !producer.awaits(&response.message)
    {
        response.is_awaited = false;
        row.text += " (not received)";
    }
    row
}

/// A note for a request whose sender has moved on.
pub(crate) fn delay(world: &System, state: &Actors, request: Message) -> Option<String> {
    let (correlation, ghost) = origin(&request)?;
    let producer = state.find_producer(correlation.producer)?;
    let is_current = match request {
        Message::Produce(batch) => producer.in_flight.iter().any(|sent| {
            (sent.partition, sent.identity, sent.sequence)
                == (batch.partition, batch.identity, batch.sequence)
        }),
        Message::OffsetFetch(_) => return None,
        _ => producer.request.is_some() && producer.number == correlation.number,
    };
    if is_current {
        return None;
    }
    Some(match ghost.ghost_reveal(world.scenario.ghost_key) {
        Some((_, number)) if number < producer.txn => {
            format!("delayed, from {}", world.transaction(ghost))
        }
        _ => "delayed".to_owned(),
    })
}
