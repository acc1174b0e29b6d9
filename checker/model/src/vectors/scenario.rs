//! The vectors of a scenario: for each cell that it reaches, what the deciding actor receives on the shortest path there.
//!
//! The actor then takes those inputs alone, which gives the outputs. So an execution is valid even if the path has a fault that no
//! input expresses, although it may then miss its cell.

use super::coordinator::LoneCoordinator;
use super::execution::{Execution, Run};
use super::leader::LoneLeader;
use super::leader_inputs::batch;
use super::rules::{Broker, Rules};
use super::step::{Actor, Input, Membership};
use fencepost_spec::actors::coordinator::{Coordinator, Role, Stage};
use fencepost_spec::coverage::Cell;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::system::{Action, State, System};
use fencepost_spec::types::*;

/// The states that are searched in each run.
pub(crate) const MAX_STATES: usize = 100_000;

pub(crate) struct Extracted {
    pub executions: Vec<Execution>,
    /// The cells that the scenario reaches, but the actor alone does not.
    pub missed: Vec<Cell>,
    /// Whether the search ended within [`MAX_STATES`].
    pub is_complete: bool,
}

/// A step of a path. The last may leave its request waiting, and then changes nothing.
struct Transition {
    action: Action,
    after: State,
}

pub(crate) fn of_scenario(system: &System) -> Extracted {
    let (paths, is_complete) = fencepost_runs::protocol::paths_to_cells(system, MAX_STATES);
    let mut extracted = Extracted {
        executions: Vec::new(),
        missed: Vec::new(),
        is_complete,
    };
    for (cell, actions) in paths {
        match execution(system, cell, &transitions(system, &actions)) {
            Some(execution) => extracted.executions.push(execution),
            None => extracted.missed.push(cell),
        }
    }
    extracted
}

/// What the actor that takes the path's last step receives, if that leads it to the cell.
fn execution(system: &System, cell: Cell, path: &[Transition]) -> Option<Execution> {
    let last = path.last()?;
    // No input upgrades the cluster, but one at TV2 serves TV1 requests too.
    let version = last.after.version;
    let mut kafka = Broker::Kafka.rules(version);
    match addressed_input(system, &last.action)?.0 {
        Recipient::Coordinator(broker) => {
            let fencepost = Broker::Fencepost.rules(version);
            finish_at(
                cell,
                of_coordinator(system, broker, path, [&kafka, &fencepost]),
            )
        }
        Recipient::Leader(index) => {
            kafka.protocol.verification = system.rules.verification;
            finish_at(cell, of_leader(system, index, path, &kafka))
        }
    }
}

fn transitions(system: &System, actions: &[Action]) -> Vec<Transition> {
    let mut state = system.initial();
    let mut path = Vec::new();
    for action in actions {
        state = system.take(&state, action).unwrap_or(state);
        path.push(Transition {
            action: *action,
            after: state.clone(),
        });
    }
    path
}

/// The execution, if one of its steps takes the cell.
fn finish_at<A: Actor>(cell: Cell, run: Run<'_, A>) -> Option<Execution> {
    let mut steps = run.execution.steps.iter();
    if !steps.any(|step| step.cell == Some(cell)) {
        return None;
    }
    Some(run.finish())
}

#[derive(Clone, Copy, PartialEq)]
enum Recipient {
    Coordinator(BrokerId),
    Leader(PartitionIndex),
}

fn offsets(system: &System) -> PartitionIndex {
    PartitionIndex(system.scenario.partitions)
}

/// The input that an action gives to an actor. The position of a verification is left to [`with_position`].
fn addressed_input(system: &System, action: &Action) -> Option<(Recipient, Input)> {
    use Recipient::{Coordinator, Leader};
    let (message, broker) = match *action {
        Action::Deliver { message, broker } | Action::ArbitraryRequest { message, broker } => {
            (message, broker)
        }
        Action::LoseMarkerResponse(marker) => (Message::WriteTxnMarkers(marker), None),
        Action::FailVerification(Message::VerifyResponse { partition, .. }) => {
            let unavailable = Input::VerificationResult(0, ErrorCode::CoordinatorLoadInProgress);
            return Some((Leader(partition), unavailable));
        }
        Action::Timeout(broker, _) => return Some((Coordinator(broker), Input::Timeout)),
        Action::ExpireId(broker, _) => return Some((Coordinator(broker), Input::ExpireIds)),
        Action::Evict(index, id) => return Some((Leader(index), Input::ExpireProducer(id))),
        Action::DeleteTopic(index) => return Some((Leader(index), Input::DeleteTopic)),
        _ => return None,
    };
    let request = Input::Request(message);
    Some(match message {
        Message::InitProducerId(_)
        | Message::AddPartitionsToTxn(_)
        | Message::AddOffsetsToTxn(_)
        | Message::VerifyPartition(_)
        | Message::EndTxn(_) => (Coordinator(broker?), request),
        Message::AppendTxnRecordResponse(result) => (
            Coordinator(result.broker),
            Input::AppendResult(result.transactional_id, result.error),
        ),
        Message::Produce(batch) => (Leader(batch.partition), request),
        Message::WriteTxnMarkers(marker) => (Leader(marker.partition), request),
        Message::TxnOffsetCommit(_) | Message::OffsetFetch(_) => (Leader(offsets(system)), request),
        Message::VerifyResponse {
            partition, error, ..
        } => (Leader(partition), Input::VerificationResult(0, error)),
        // A scenario may deliver a marker's response inside another step, so `follow` derives it from the state.
        Message::WriteTxnMarkersResponse(_)
        | Message::AppendTxnRecord(_)
        | Message::CoordinatorResponse(_)
        | Message::ProduceResponse { .. }
        | Message::TxnOffsetCommitResponse { .. }
        | Message::OffsetFetchResponse { .. } => return None,
    })
}

/// Extends the run by the input, if that can occur.
fn offer<A: Actor>(run: &mut Run<'_, A>, input: Input) {
    if let Some(next) = run.then(input) {
        *run = next;
    }
}

fn of_coordinator<'a>(
    system: &System,
    broker: BrokerId,
    path: &[Transition],
    [rules, other]: [&'a Rules; 2],
) -> Run<'a, LoneCoordinator> {
    let initial = system.initial();
    let index = usize::from(broker.0);
    let next_producer_id = initial.coordinators[index].next_producer_id;
    let start = LoneCoordinator::start(initial.log.committed.to_vec(), next_producer_id);
    let mut run = Run::new(start, offsets(system), rules, Some(other));
    follow(&mut run, &initial.coordinators[index], &initial);
    for Transition { action, after } in path {
        if let Some((recipient, input)) = addressed_input(system, action)
            && recipient == Recipient::Coordinator(broker)
        {
            offer(&mut run, input);
        }
        follow(&mut run, &after.coordinators[index], after);
    }
    run
}

/// Gives the lone coordinator the role of the scenario's, and the marker responses that that one has received.
fn follow(run: &mut Run<'_, LoneCoordinator>, original: &Coordinator, state: &State) {
    if run.actor.model.role == Role::Leader && original.role != Role::Leader {
        for id in (0..).map(TransactionalId).take(original.slots.len()) {
            offer(run, Input::AppendResult(id, ErrorCode::NotLeaderOrFollower));
        }
        offer(run, Input::Resign(run.actor.next_epoch()));
    }
    if original.role != Role::Follower {
        offer(run, Input::Elect(run.actor.next_epoch()));
    }
    if original.role == Role::Leader {
        offer(run, Input::Load(state.log.committed.to_vec()));
    }
    for (id, partition) in run.actor.markers.clone() {
        let pending = original.slots[usize::from(id.0)].pending;
        let is_unfinished = match pending.map(|pending| pending.stage) {
            Some(Stage::WritingMarkers { queued, awaiting }) => {
                queued.contains(partition) || awaiting.contains(partition)
            }
            Some(Stage::Abandoned) => true,
            Some(Stage::Appending(_)) | None => false,
        };
        if !is_unfinished {
            offer(run, Input::MarkerResult(id, partition, ErrorCode::None));
        }
    }
}

fn of_leader<'a>(
    system: &System,
    index: PartitionIndex,
    path: &[Transition],
    rules: &'a Rules,
) -> Run<'a, LoneLeader> {
    let initial = system.initial();
    let group = |state: &State| match &state.group {
        Some(group) if index == offsets(system) => Some((**group).clone()),
        Some(_) | None => None,
    };
    let start = LoneLeader::start(index, group(&initial));
    let mut run = Run::new(start, offsets(system), rules, None);
    for record in &initial.partitions[usize::from(index.0)].log {
        let mut seed = batch(
            &run.actor,
            record.identity,
            record.sequence,
            run.execution.version,
        );
        if !record.transactional {
            (seed.transactional, seed.transactional_id) = (false, None);
        }
        offer(&mut run, Input::Request(Message::Produce(seed)));
        run = run.settled();
    }
    for Transition { action, after } in path {
        if let Some((recipient, input)) = addressed_input(system, action)
            && recipient == Recipient::Leader(index)
            && let Some(input) = with_position(input, action, &run.actor)
        {
            offer(&mut run, input);
        }
        let membership = group(after).as_ref().map(Membership::of);
        if let Some(changed) = membership
            && membership != run.actor.group.as_ref().map(Membership::of)
        {
            offer(&mut run, Input::Membership(changed));
        }
    }
    run
}

/// Matches a verification's result with its request; `None` if the leader has no such request in flight.
fn with_position(input: Input, action: &Action, leader: &LoneLeader) -> Option<Input> {
    let (Action::Deliver { message, .. } | Action::FailVerification(message)) = *action else {
        return Some(input);
    };
    let (
        Input::VerificationResult(_, error),
        Message::VerifyResponse {
            identity, sequence, ..
        },
    ) = (&input, message)
    else {
        return Some(input);
    };
    let mut in_flight = leader.verifying.iter();
    let position = in_flight.position(|it| (it.identity, it.sequence) == (identity, sequence))?;
    Some(Input::VerificationResult(position, *error))
}
