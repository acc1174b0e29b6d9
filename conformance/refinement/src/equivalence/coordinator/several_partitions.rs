//! AddPartitionsToTxn requests and WriteTxnMarkers responses with several partitions.
//!
//! The model's messages have one partition. Production must handle a message with several as the model handles its elements in
//! order, but with one append.

use super::inputs::{self, Input, MarkerResult, WRITTEN};
use super::pair::{Mismatch, Pair, compare};
use super::records::{TOPICS, with_every_partition_set};
use super::text;
use crate::equivalence::setting::Setting;
use crate::equivalence::summary::{Difference, Summary};
use fencepost::coordinator::{self as imp, Effect, PartitionAccess, Request, Response};
use fencepost::error_code::ErrorCode;
use fencepost_lockstep::map::{self, CoordinatorToken, Unmapped};
use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::message::Message;
use fencepost_spec::types::{Identity, PartitionIndex};
use itertools::{Itertools, repeat_n};

/// The partitions, of two topics.
pub(super) const PARTITIONS: usize = TOPICS.data as usize + 1;

/// One result of each kind that the coordinator distinguishes.
const MARKER_RESULTS: [MarkerResult; 4] = [
    MarkerResult::Response(ErrorCode::None),
    MarkerResult::Response(ErrorCode::NotLeaderOrFollower),
    MarkerResult::Response(ErrorCode::InvalidProducerEpoch),
    MarkerResult::TopicDeleted,
];

/// Compares every such message after loading each record, and counts them.
pub(super) fn check(setting: &Setting, counts: &mut Summary) -> Result<(), Box<Difference>> {
    for record in with_every_partition_set(setting.level) {
        let report = |steps, mismatch| text::difference(setting, Some(record), steps, mismatch);
        let start = Pair::load(setting, Some(record)).map_err(|it| report(Vec::new(), it))?;
        counts.states += 1;
        for requests in additions(&record) {
            counts.steps += 1;
            let elements = Vec::from_iter(requests.iter().copied().map(Input::Request));
            add(setting, &start, &requests)
                .and_then(|()| reject_inaccessible(&start, &requests))
                .map_err(|it| report(vec![text::one_message(&elements)], it))?;
        }
        for results in marker_responses(&record) {
            counts.steps += 1;
            let mut steps = Vec::new();
            complete(setting, start.clone(), &results, &mut steps).map_err(|mismatch| {
                let first = text::one_message(&results);
                let rest = steps.iter().map(text::input);
                report([first].into_iter().chain(rest).collect(), mismatch)
            })?;
        }
    }
    Ok(())
}

fn partitions() -> impl Iterator<Item = PartitionIndex> + Clone {
    (0..=TOPICS.data).map(PartitionIndex)
}

/// Every list of two or three partitions, repetitions included, and every order of all, in each form of the request.
fn additions(record: &TransactionMetadata) -> Vec<Vec<Message>> {
    let short = (2..PARTITIONS).flat_map(|n| repeat_n(partitions(), n).multi_cartesian_product());
    let lists = short.chain(partitions().permutations(PARTITIONS));
    let fenced = Identity::new(record.producer_id, record.producer_epoch.next());
    let mut additions = Vec::new();
    for list in lists {
        // A rejection does not depend on the partitions, so the short lists are enough for it.
        let mut identities = vec![record.identity()];
        if list.len() == 2 {
            identities.push(fenced);
        }
        for identity in identities {
            let forms = Vec::from_iter(list.iter().map(|it| inputs::additions(identity, *it)));
            let of_form = |form: usize| forms.iter().map(|all| all[form]).collect();
            additions.extend((0..forms[0].len()).map(of_form));
        }
    }
    additions
}

/// Every order of two or three of the awaited partitions, with every combination of results.
fn marker_responses(record: &TransactionMetadata) -> Vec<Vec<Input>> {
    if record.state.prepared().is_none() {
        return Vec::new();
    }
    let orders = (2..PARTITIONS).flat_map(|n| record.partitions.iter().permutations(n));
    let with_results = |order: Vec<PartitionIndex>| {
        let elements = |partition| MARKER_RESULTS.map(|it| Input::MarkerResult(partition, it));
        order.into_iter().map(elements).multi_cartesian_product()
    };
    orders.flat_map(with_results).collect()
}

/// Compares the append and the response, and requires a start state of the induction after them.
fn add(setting: &Setting, start: &Pair, requests: &[Message]) -> Result<(), Mismatch> {
    let mut pair = start.clone();
    let (mut append, mut responses) = (None, Vec::new());
    for request in requests {
        let mut sent = pair.model.step(setting, &Input::Request(*request)).messages;
        if let [record @ Message::AppendTxnRecord(_)] = sent[..] {
            append = Some(record);
            sent = pair.model.step(setting, &WRITTEN).messages;
        }
        responses.extend(sent);
    }
    let expected = Vec::from_iter(append.into_iter().chain(responses));
    let sent = send_addition(&mut pair, requests);
    compare(setting, &expected, sent)?;
    if !pair.is_start_state(setting) {
        return Err(Mismatch::NoReturn);
    }
    Ok(())
}

/// Returns production's append, and its response as one message for each partition.
fn send_addition(pair: &mut Pair, requests: &[Message]) -> Result<Vec<Message>, Unmapped> {
    let (tokens, request) = merge(requests)?;
    let requested = Vec::from_iter(request.partitions.iter().map(|(it, _)| it.clone()));
    let production = &mut pair.production;
    let to = tokens[0].pack()?;
    let mut effects = production.request(to, Request::AddPartitionsToTxn(request));
    let mut sent = Vec::new();
    if let [Effect::Append { .. }] = effects[..] {
        sent = production.translate(effects)?;
        effects = production.effects(&WRITTEN, None)?;
    }
    let [Effect::Reply(recipient, Response::AddPartitionsToTxn(Ok(results)))] = &effects[..] else {
        return Err(Unmapped::new("response", effects));
    };
    if *recipient != to || !results.iter().map(|(it, _)| it).eq(&requested) {
        return Err(Unmapped::new("response", effects));
    }
    for (token, result) in tokens.into_iter().zip(results) {
        let response = Response::AddPartitionsToTxn(Ok(vec![result.clone()]));
        sent.extend(production.translate(vec![Effect::Reply(token.pack()?, response)])?);
    }
    Ok(sent)
}

/// One request with the partitions of all, and the token of each.
fn merge(
    requests: &[Message],
) -> Result<(Vec<CoordinatorToken>, imp::AddPartitionsToTxn), Unmapped> {
    let mut tokens = Vec::new();
    let mut merged: Option<imp::AddPartitionsToTxn> = None;
    for message in requests {
        let (token, Request::AddPartitionsToTxn(request)) =
            map::coordinator_request(TOPICS, message)?
        else {
            return Err(Unmapped::new("AddPartitionsToTxn", message));
        };
        tokens.push(token);
        match &mut merged {
            Some(merged) => merged.partitions.extend(request.partitions),
            None => merged = Some(request),
        }
    }
    Ok((tokens, merged.expect("a request has a partition")))
}

/// The model has no unknown or unauthorized partition. As in Kafka, one at any position fails the others with
/// OPERATION_NOT_ATTEMPTED, and nothing is added.
fn reject_inaccessible(start: &Pair, requests: &[Message]) -> Result<(), Mismatch> {
    let (tokens, allowed) = merge(requests).expect("the request has been sent before");
    let to = tokens[0].pack().expect("the token has been packed before");
    let failures = [
        (PartitionAccess::Unknown, ErrorCode::UnknownTopicOrPartition),
        (PartitionAccess::Denied, ErrorCode::TopicAuthorizationFailed),
    ];
    let mut production = start.production.clone();
    for (position, (access, error)) in (0..requests.len()).cartesian_product(failures) {
        let mut request = allowed.clone();
        request.partitions[position].1 = access;
        let not_attempted = |(it, _): &(_, _)| (Clone::clone(it), ErrorCode::OperationNotAttempted);
        let mut results = Vec::from_iter(request.partitions.iter().map(not_attempted));
        results[position].1 = error;
        let expected = Effect::Reply(to, Response::AddPartitionsToTxn(Ok(results)));
        if production.request(to, Request::AddPartitionsToTxn(request)) != [expected] {
            return Err(Mismatch::PartitionError { position, error });
        }
    }
    if production != start.production {
        return Err(Mismatch::HiddenChange);
    }
    Ok(())
}

/// Compares the response, and then each step until the transaction is complete. `steps` receives those.
fn complete(
    setting: &Setting,
    mut pair: Pair,
    results: &[Input],
    steps: &mut Vec<Input>,
) -> Result<(), Mismatch> {
    let mut expected = Vec::new();
    for result in results {
        expected.extend(pair.model.step(setting, result).messages);
    }
    // Production resends its markers together, in the order of their partitions.
    expected.sort_unstable();
    compare(setting, &expected, pair.production.marker_results(results))?;
    while let Some(input) = inputs::towards_completion(pair.model.slot()) {
        steps.push(input);
        pair.step(setting, &input)?;
    }
    Ok(())
}
