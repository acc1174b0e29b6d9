//! The rule of `docs/internals/connection-fence.md`, for one connection on which a client has stayed while it used newer ones.
//!
//! It compares whole requests, and shares nothing with the broker's fingerprints.

use std::collections::BTreeSet;

use fencepost_spec::types::TransactionResult::{Abort, Commit};
use fencepost_spec_models::connections::Api;

use super::fixture::{IDS, exists};
use crate::journal_replay::request::{ClientRequest, Element, Producer, tv1_versions};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The fence lets it pass.
    Serve,
    Reject,
    /// It is a retry, so it and all later requests pass.
    Renew,
}

pub(super) struct Oracle {
    pub has_coordinator: bool,
    /// Those of [`IDS`].
    producers: [Producer; 2],
    is_retired_for_all: bool,
    /// The transactional IDs and the APIs for which the connection is retired.
    retired: BTreeSet<(usize, Api)>,
    rejected: Vec<ClientRequest>,
}

impl Oracle {
    pub(super) fn new(producers: [Producer; 2]) -> Self {
        Self {
            has_coordinator: true,
            producers,
            is_retired_for_all: false,
            retired: BTreeSet::new(),
            rejected: Vec::new(),
        }
    }

    /// The node leads again.
    pub(super) fn retire_for_all(&mut self) {
        self.is_retired_for_all = true;
    }

    /// Notes a request that another connection has carried.
    pub(super) fn serve_elsewhere(&mut self, request: &ClientRequest) {
        let Some(id) = id_of(request) else {
            return;
        };
        let is_fenced = self.applies_to(request);
        let bumps = match request.api {
            Api::InitProducerId => true,
            Api::EndTxn(_) => !is_tv1(request),
            Api::AddPartitionsToTxn
            | Api::Produce
            | Api::AddOffsetsToTxn
            | Api::TxnOffsetCommit => false,
        };
        if bumps {
            self.producers[id].1 += 1;
            self.retired
                .retain(|(other, api)| *other != id || *api == Api::InitProducerId);
        }
        if is_fenced {
            self.retired
                .extend(retired_by(request.api).iter().map(|api| (id, *api)));
        }
    }

    /// The verdict on a request on the old connection. No request on another may come between a rejection and its retry.
    pub(super) fn admit(&mut self, request: &ClientRequest) -> Verdict {
        let is_retired = self.is_retired_for_all
            || id_of(request).is_some_and(|id| self.retired.contains(&(id, request.api)));
        if !is_retired || !self.applies_to(request) {
            return Verdict::Serve;
        }
        if self
            .rejected
            .iter()
            .any(|rejected| is_retry(request, rejected))
        {
            self.is_retired_for_all = false;
            self.retired.clear();
            return Verdict::Renew;
        }
        self.rejected.push(request.clone());
        Verdict::Reject
    }

    /// Whether the request is subject to the fence. Any other is harmless if it is late, or gets an error that its client needs.
    fn applies_to(&self, request: &ClientRequest) -> bool {
        if request.transactional_id.is_none() || !is_tv1(request) {
            return false;
        }
        let is_written = |batch: &Element| batch.is_transactional && exists(batch);
        if request.api == Api::Produce && !request.elements.iter().any(is_written) {
            return false;
        }
        // Only the coordinator knows the current producer.
        if !self.has_coordinator {
            return request.api.is_write();
        }
        request.api == Api::InitProducerId
            || id_of(request).is_some_and(|id| self.producers[id] == request.producer)
    }
}

fn id_of(request: &ClientRequest) -> Option<usize> {
    IDS.iter()
        .position(|id| Some(*id) == request.transactional_id)
}

fn is_tv1(request: &ClientRequest) -> bool {
    tv1_versions(request.api).contains(&request.version)
}

/// The APIs for which a request retires the other connections.
fn retired_by(api: Api) -> &'static [Api] {
    use Api::{
        AddOffsetsToTxn, AddPartitionsToTxn, EndTxn, InitProducerId, Produce, TxnOffsetCommit,
    };
    match api {
        InitProducerId => &[InitProducerId],
        AddPartitionsToTxn | AddOffsetsToTxn | Produce => &[],
        TxnOffsetCommit => &[TxnOffsetCommit],
        EndTxn(Commit) => &[
            AddPartitionsToTxn,
            AddOffsetsToTxn,
            EndTxn(Commit),
            EndTxn(Abort),
        ],
        EndTxn(Abort) => &[
            AddPartitionsToTxn,
            AddOffsetsToTxn,
            EndTxn(Commit),
            EndTxn(Abort),
            Produce,
            TxnOffsetCommit,
        ],
    }
}

/// A client adds a partition once in a transaction, and numbers a batch once, so repeating one proves a retry, even if the client
/// has regrouped the others. An offset proves nothing alone, because clients commit unchanged offsets again.
fn is_retry(request: &ClientRequest, rejected: &ClientRequest) -> bool {
    if (request.api, request.claim()) != (rejected.api, rejected.claim()) {
        return false;
    }
    let both = [request, rejected];
    let same_group = request.group == rejected.group;
    match request.api {
        Api::InitProducerId => request.transactional_id == rejected.transactional_id,
        Api::AddPartitionsToTxn => {
            are_equal(both.map(|it| lowest(it).map(|at| (at.topic, at.partition))))
        }
        Api::Produce => {
            are_equal(both.map(|it| lowest(it).map(|at| (at.topic, at.partition, at.number))))
        }
        Api::AddOffsetsToTxn => same_group,
        Api::TxnOffsetCommit => same_group && are_equal(both.map(offsets)),
        Api::EndTxn(_) => true,
    }
}

fn are_equal<T: PartialEq>([a, b]: [T; 2]) -> bool {
    a == b
}

fn lowest(request: &ClientRequest) -> Option<&Element> {
    request
        .elements
        .iter()
        .min_by_key(|it| (it.topic, it.partition))
}

fn offsets(request: &ClientRequest) -> BTreeSet<(&'static str, i32, i32, u8)> {
    let elements = request.elements.iter();
    elements
        .map(|it| (it.topic, it.partition, it.number, it.value))
        .collect()
}
