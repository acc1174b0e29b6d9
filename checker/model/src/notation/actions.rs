//! The steps of the protocol model as events. The models that wrap it use these too.

use super::effects::effects;
use super::messages;
use super::names::{Actor, Names};
use super::row::Meaning::{self, Internal, Landmark, Routine};
use super::row::{Event, Row};
use fencepost_spec::actors::consumer::ConsumerStep;
use fencepost_spec::message::{Message, WriteTxnMarkers};
use fencepost_spec::system::{Action, Actors, System, Variation};
use fencepost_spec::types::{Ghost, IsolationLevel};

/// What an action is, as far as that does not depend on the state.
pub(crate) fn headline(world: &System, action: &Action) -> Row {
    let producer = Actor::Producer;
    let coordinator = |broker| world.coordinator(broker);
    let partition = |index| world.partition(index);
    let of_marker = |marker: WriteTxnMarkers, fate: &str| {
        let text = format!(
            "its {} marker for {} {fate}",
            marker.result,
            partition(marker.partition)
        );
        Row::at(coordinator(marker.broker), text, Landmark)
    };
    let fetched = |consumer: u8| world.scenario.consumers[usize::from(consumer)];
    let verb = action.verb().description;
    match *action {
        Action::Deliver { message, broker } | Action::ArbitraryRequest { message, broker } => {
            messages::row(
                world,
                message,
                broker.map_or(Actor::Coordinator(None), coordinator),
            )
        }
        Action::Start(index) => Row::at(producer(index), "starts", Internal),
        Action::End(index, result) => Row::at(
            producer(index),
            format!("calls {result}Transaction()"),
            Internal,
        ),
        Action::ResendRequest(index) => Row::at(
            producer(index),
            "times out and resends its request",
            Landmark,
        ),
        Action::ResendBatch(index, _) => {
            Row::at(producer(index), "times out and resends a batch", Landmark)
        }
        Action::Prepare(index) | Action::GiveUp(index, _) | Action::CrashProducer(index) => {
            Row::at(producer(index), verb, Landmark)
        }
        Action::Decided(index) => {
            Row::at(producer(index), "learns the database's decision", Internal)
        }
        Action::ManagerDecides((owner, number), result) => {
            let ghost = Ghost::of(owner, number, world.scenario.ghost_key);
            let text = format!("decides to {result} {}", world.transaction(ghost));
            Row::at(Actor::named("database"), text, Routine)
        }
        Action::CommitRecord => Row::at(
            Actor::Coordinator(None),
            "replicates its next log entry",
            Internal,
        ),
        Action::FailAppend(append) => {
            let text = format!("fails to log {}", world.entry(append.value.as_ref()));
            Row::at(coordinator(append.broker), text, Landmark)
        }
        Action::SendMarker(broker, _, to) => Row::at(
            coordinator(broker),
            format!("sends the marker for {}", partition(to)),
            Internal,
        ),
        Action::ResendMarker(broker, _, to) => Row::at(
            coordinator(broker),
            format!("times out and resends the marker for {}", partition(to)),
            Landmark,
        ),
        Action::LoseMarker(marker) => of_marker(marker, "is lost"),
        Action::LoseMarkerResponse(marker) => {
            of_marker(marker, "arrives, but the response is lost")
        }
        Action::FindNoLeader(marker) => of_marker(marker, "finds no leader"),
        Action::SkipTest(response) => Row::at(coordinator(response.broker), verb, Landmark),
        Action::Elect(broker) => Row::at(coordinator(broker), "is elected", Landmark),
        Action::LearnElected(broker) | Action::Resign(broker) | Action::Load(broker) => {
            Row::at(coordinator(broker), verb, Internal)
        }
        Action::Timeout(broker, _)
        | Action::ExpireId(broker, _)
        | Action::CrashCoordinator(broker)
        | Action::StepClockBack(broker) => Row::at(coordinator(broker), verb, Landmark),
        Action::Upgrade => Row::at(
            Actor::named("cluster"),
            "upgrades from TV1 to TV2",
            Landmark,
        ),

        Action::FailVerification(response) => {
            let leader = messages::row(world, response, Actor::Coordinator(None)).actor;
            Row::at(
                leader,
                "times out waiting for the coordinator to approve a batch",
                Landmark,
            )
        }
        Action::Replicate(index) | Action::ApplyRecord(index) => {
            Row::at(partition(index), verb, Internal)
        }
        Action::FollowerFetch(index) => Row::at(
            partition(index),
            "a lagging replica fetches from it",
            Landmark,
        ),
        Action::Promote(index) => Row::at(
            partition(index),
            "the replica that lagged becomes its leader",
            Landmark,
        ),
        Action::Evict(index, id) => Row::at(
            partition(index),
            format!("expires its state for producer ID {}", id.0),
            Landmark,
        ),
        Action::FailOver(index)
        | Action::Restart(index)
        | Action::Recover(index)
        | Action::TakeSnapshot(index)
        | Action::Compact(index)
        | Action::DeleteTopic(index)
        | Action::OperatorMarker(index) => Row::at(partition(index), verb, Landmark),

        // The event names the entries that the new leader keeps.
        Action::Varied(Variation::ElectWithTail(..) | Variation::CrashWithTail(..)) => {
            headline(world, &action.ordinary())
        }
        Action::Varied(variation) => headline(world, &action.ordinary())
            .qualified(&format!("but {}", variation.description())),
        Action::Resume(broker, _) => Row::at(coordinator(broker), verb, Landmark),

        Action::Materialise => Row::at(Actor::Group, verb, Internal),
        Action::CompleteRebalance(owner) => Row::at(
            Actor::Group,
            format!("assigns the input to {owner}"),
            Landmark,
        ),
        Action::ReplaceStaticMember(owner) => Row::at(
            Actor::Group,
            format!("{owner} replaces the static member that owns the input"),
            Landmark,
        ),
        Action::PrepareRebalance | Action::ExpireMember | Action::ExpireOffsets => {
            Row::at(Actor::Group, verb, Landmark)
        }

        Action::Consume(consumer, ConsumerStep::ReadBound) => {
            let index = fetched(consumer).partition;
            let text = match fetched(consumer).isolation {
                IsolationLevel::ReadCommitted => "Fetch read_committed",
                IsolationLevel::ReadUncommitted => "Fetch read_uncommitted",
            };
            Row::message(world.consumer(consumer), partition(index), text, Landmark)
        }
        Action::Consume(consumer, ConsumerStep::ReadData) => Row::at(
            partition(fetched(consumer).partition),
            "reads the records for the Fetch",
            Internal,
        ),
        Action::Consume(consumer, ConsumerStep::Respond(_)) => Row::at(
            partition(fetched(consumer).partition),
            "completes the Fetch",
            Internal,
        ),
        Action::Consume(consumer, ConsumerStep::Seek(offset)) => Row::at(
            world.consumer(consumer),
            format!("seeks to offset {}", offset.0),
            Landmark,
        ),
    }
}

/// The headline of a message's arrival.
pub(crate) fn delivery(world: &System, message: Message) -> Row {
    messages::row(world, message, Actor::Coordinator(None))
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
        Some(Row::at(row.sender.unwrap_or(row.actor), text, Internal))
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
        && let Some(producer) = state.producers.get(usize::from(index.0))
        && !producer.awaits(&response.message)
    {
        response.is_awaited = false;
        row.text += " (not received)";
    }
    row
}

/// A note for a request whose sender has moved on.
pub(crate) fn delay(world: &System, state: &Actors, request: Message) -> Option<String> {
    let (correlation, ghost) = match request {
        Message::InitProducerId(request) => (request.correlation, Ghost::NONE),
        Message::AddPartitionsToTxn(request) | Message::AddOffsetsToTxn(request) => {
            (request.correlation, request.ghost)
        }
        Message::EndTxn(request) => (request.correlation, request.ghost),
        Message::TxnOffsetCommit(request) => (request.correlation, request.ghost),
        Message::Produce(request) => (request.correlation, request.ghost),
        _ => return None,
    };
    let producer = state.producers.get(usize::from(correlation.producer.0))?;
    let is_current = match request {
        Message::Produce(batch) => producer.in_flight.iter().any(|sent| {
            (sent.partition, sent.identity, sent.sequence)
                == (batch.partition, batch.identity, batch.sequence)
        }),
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
