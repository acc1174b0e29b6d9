//! The forms of a coordinator's inputs that the model lacks: older versions, and several partitions at once.
//!
//! Each is applied to a copy of the coordinator, and must agree with the form that is compared with the model.

use super::Difference;
use fencepost::coordinator::{
    AddPartitionsToTxn, AddPartitionsToTxnForm, AppendOutcome, Coordinator, Correlation, Effect,
    Input, MarkerOutcome, MarkerTicket, PartitionAccess, Request, Response,
};
use fencepost::error_code::ErrorCode;
use fencepost::types::{Timestamp, TopicPartition};
use std::collections::{BTreeSet, VecDeque};
use std::fmt::Debug;

/// A coordinator at one instant.
#[derive(Clone, Copy)]
pub(super) struct Shapes<'a> {
    pub(super) core: &'a Coordinator,
    pub(super) now: Timestamp,
}

impl Shapes<'_> {
    /// Every version of the request has the same effect, and differs only in the error for a fenced producer (KIP-588).
    pub(super) fn versions(self, request: &Request) -> Result<(), Difference> {
        let expected = self.run([input(request.clone())]);
        for (older, has_producer_fenced) in other_versions(request) {
            let mut expected = expected.clone();
            if !has_producer_fenced {
                expected.1.iter_mut().for_each(before_producer_fenced);
            }
            same(&older, &expected, &self.run([input(older.clone())]))?;
        }
        Ok(())
    }

    /// A request for several partitions, in any order and with repeats, agrees with one request for each.
    pub(super) fn partitions(
        self,
        request: &AddPartitionsToTxn,
        others: &[TopicPartition],
    ) -> Result<(), Difference> {
        let others = others
            .iter()
            .map(|partition| (partition.clone(), PartitionAccess::Allowed));
        let all = Vec::from_iter(request.partitions.iter().cloned().chain(others));
        let add = |partitions: &[_]| {
            input(Request::AddPartitionsToTxn(AddPartitionsToTxn {
                partitions: partitions.to_vec(),
                ..request.clone()
            }))
        };
        let by_partition = |(core, responses): (_, Vec<Response>)| {
            let results = responses.into_iter().flat_map(|response| match response {
                Response::AddPartitionsToTxn(Ok(results)) => {
                    Vec::from_iter(results.into_iter().map(|result| format!("{result:?}")))
                }
                other => vec![format!("{other:?}")],
            });
            (core, BTreeSet::from_iter(results))
        };
        let expected = by_partition(self.run(all.chunks(1).map(add)));
        for order in [Vec::from_iter(all.iter().rev().cloned()), all] {
            same(&order, &expected, &by_partition(self.run([add(&order)])))?;
        }
        Ok(())
    }

    /// A WriteTxnMarkers response for several partitions, of which any one may have failed, agrees with one response for each.
    pub(super) fn marker_responses(
        self,
        ticket: &MarkerTicket,
        partitions: &[TopicPartition],
    ) -> Result<(), Difference> {
        let respond = |outcomes: &[_]| Input::MarkersAnswered(ticket.clone(), outcomes.to_vec());
        for failed in partitions.iter().map(Some).chain([None]) {
            let outcomes = Vec::from_iter(partitions.iter().map(|partition| {
                let error = match Some(partition) == failed {
                    true => ErrorCode::NotLeaderOrFollower,
                    false => ErrorCode::None,
                };
                (partition.clone(), MarkerOutcome::Answered(error))
            }));
            let expected = self.run(outcomes.chunks(1).map(respond));
            for order in [Vec::from_iter(outcomes.iter().rev().cloned()), outcomes] {
                same(&order, &expected, &self.run([respond(&order)]))?;
            }
        }
        Ok(())
    }

    /// The coordinator and its responses after these inputs. Every append succeeds before the next input.
    fn run(self, inputs: impl IntoIterator<Item = Input>) -> (Coordinator, Vec<Response>) {
        let mut core = self.core.clone();
        let mut responses = Vec::new();
        let mut inputs = VecDeque::from_iter(inputs);
        while let Some(input) = inputs.pop_front() {
            for effect in core.step(input, self.now) {
                if let Effect::Append { ticket, .. } = effect {
                    inputs.push_front(Input::AppendFinished(ticket, AppendOutcome::Written));
                } else if let Effect::Reply(_, response) = effect {
                    responses.push(response);
                }
            }
        }
        (core, responses)
    }
}

fn input(request: Request) -> Input {
    Input::Request(Correlation(0), request)
}

/// The request at each version that can express it, with whether that version has PRODUCER_FENCED.
fn other_versions(request: &Request) -> Vec<(Request, bool)> {
    let at = |version| {
        let mut request = request.clone();
        let (field, versions, since) = match &mut request {
            Request::InitProducerId(it) if !it.enable_2pc && !it.keep_prepared_txn => {
                let first = if it.expected_producer_id.is_some() {
                    3
                } else {
                    0
                };
                (&mut it.version, first..=6, 4)
            }
            Request::AddPartitionsToTxn(AddPartitionsToTxn {
                form: AddPartitionsToTxnForm::Client { version },
                ..
            }) => (version, 0..=3, 2),
            Request::AddOffsetsToTxn(it) => (&mut it.version, 0..=4, 2),
            Request::EndTxn(it) if it.version < 5 => (&mut it.version, 0..=4, 2),
            _ => return None,
        };
        *field = version;
        versions
            .contains(&version)
            .then_some((request, version >= since))
    };
    (0..=6).filter_map(at).collect()
}

fn before_producer_fenced(response: &mut Response) {
    let errors = match response {
        Response::InitProducerId(Err(error))
        | Response::AddOffsetsToTxn(Err(error))
        | Response::EndTxn(Err(error)) => vec![error],
        Response::AddPartitionsToTxn(Ok(results)) => {
            results.iter_mut().map(|result| &mut result.1).collect()
        }
        _ => Vec::new(),
    };
    for error in errors {
        if *error == ErrorCode::ProducerFenced {
            *error = ErrorCode::InvalidProducerEpoch;
        }
    }
}

fn same<R: Debug + PartialEq>(
    input: &impl Debug,
    expected: &(Coordinator, R),
    found: &(Coordinator, R),
) -> Result<(), Difference> {
    let difference = if expected.1 != found.1 {
        format!("{input:?} gets {:?} instead of {:?}", found.1, expected.1)
    } else if expected.0 != found.0 {
        format!(
            "{input:?} leads to {:?} instead of {:?}",
            found.0, expected.0
        )
    } else {
        return Ok(());
    };
    Err(Difference::effect(
        "another form of an input",
        format_args!("{difference}"),
    ))
}
