//! Generates the cases for the connection fence. They have no expected results, which come from the oracle.

use fencepost_spec::types::TransactionResult::{Abort, Commit};
use fencepost_spec_models::connections::Api;

use super::fixture::{GROUP, IDS, begin};
use crate::journal_replay::request::{ClientRequest, Element, NO_PRODUCER, Producer, tv1_versions};

const APIS: [Api; 7] = [
    Api::InitProducerId,
    Api::AddPartitionsToTxn,
    Api::Produce,
    Api::AddOffsetsToTxn,
    Api::TxnOffsetCommit,
    Api::EndTxn(Commit),
    Api::EndTxn(Abort),
];

#[derive(Clone, Debug)]
pub(super) enum Step {
    OnNewConnection(ClientRequest),
    OnOldConnection(ClientRequest),
    /// The node leads again.
    Election,
    CoordinatorLeaves,
}

type Case = Vec<Step>;

pub(super) fn all(producers: [Producer; 2]) -> Result<Vec<Case>, String> {
    let generator = Generator { producers };
    let mut cases = generator.retirements();
    cases.extend(generator.exemptions());
    cases.extend(generator.retries()?);
    cases.extend(generator.other_apis());
    cases.extend(generator.next_epochs());
    Ok(cases)
}

struct Generator {
    producers: [Producer; 2],
}

impl Generator {
    /// A request that has an effect if it is served. Its lowest partition is neither first nor last.
    fn request(&self, api: Api, producer: usize) -> ClientRequest {
        let mut request = ClientRequest::new(api, IDS[producer], self.producers[producer], GROUP);
        let partitions = match api {
            Api::AddPartitionsToTxn => [("b", 3), ("b", 1), ("c", 1)],
            Api::Produce | Api::TxnOffsetCommit => [("b", 2), ("b", 1), ("c", 1)],
            Api::InitProducerId | Api::AddOffsetsToTxn | Api::EndTxn(_) => return request,
        };
        request.elements = partitions
            .map(|(topic, partition)| Element::new(topic, partition, 0))
            .into();
        request
    }

    /// The first producer's request at each TV1 version.
    fn tv1_requests(&self, api: Api) -> Vec<ClientRequest> {
        let at = |version| changed(&self.request(api, 0), |it| it.version = version);
        tv1_versions(api).map(at).collect()
    }

    /// The first producer's request at each TV1 version, and at the later ones that name topics.
    fn requests(&self, api: Api) -> Vec<ClientRequest> {
        let later: &[i16] = match api {
            Api::InitProducerId | Api::AddOffsetsToTxn => &[],
            Api::AddPartitionsToTxn => &[4, 5],
            Api::Produce => &[12],
            Api::TxnOffsetCommit | Api::EndTxn(_) => &[5],
        };
        let mut requests = self.tv1_requests(api);
        let at = |version: &i16| changed(&self.request(api, 0), |it| it.version = *version);
        requests.extend(later.iter().map(at));
        requests
    }

    /// Each way to retire the old connection for this API and both producers.
    fn histories(&self, api: Api) -> Vec<Case> {
        let mut superseded = Vec::new();
        for (producer, id) in IDS.into_iter().enumerate() {
            if api == Api::InitProducerId {
                superseded.push(self.request(api, producer));
            } else {
                superseded.push(self.request(Api::EndTxn(Abort), producer));
                superseded.extend(begin(id, self.producers[producer]));
            }
        }
        let mut histories = vec![
            superseded.into_iter().map(Step::OnNewConnection).collect(),
            vec![Step::Election],
        ];
        if api.is_write() {
            histories.push(vec![Step::CoordinatorLeaves, Step::Election]);
        }
        histories
    }

    /// A request that is no retry of any other here, so that it passes only if the connection has been renewed.
    fn probe(&self, api: Api) -> ClientRequest {
        if api == Api::InitProducerId {
            return changed(&self.request(api, 0), |it| it.producer.1 = i16::MAX - 2);
        }
        changed(&self.request(Api::TxnOffsetCommit, 0), |it| {
            it.group = "probe"
        })
    }

    /// Which request retires a connection for which: every pair of APIs, with every version on each side.
    fn retirements(&self) -> Vec<Case> {
        let mut cases = Vec::new();
        for (earlier, late) in pairs(&APIS) {
            let other_producer = self.request(late, 1);
            let (earlier, late) = (self.requests(earlier), self.requests(late));
            for index in 0..earlier.len().max(late.len()) {
                cases.push(vec![
                    Step::OnNewConnection(earlier[index % earlier.len()].clone()),
                    Step::OnOldConnection(other_producer.clone()),
                    Step::OnOldConnection(late[index % late.len()].clone()),
                ]);
            }
        }
        cases
    }

    /// Which requests are subject to the fence: every version, also with parts that the fence has no use for.
    fn exemptions(&self) -> Vec<Case> {
        let mut cases = Vec::new();
        for request in APIS.into_iter().flat_map(|api| self.requests(api)) {
            let without_coordinator = [Step::CoordinatorLeaves, Step::Election];
            cases.push(followed_by(&without_coordinator, [&request]));
            for variant in unusual(&request).iter().chain([&request]) {
                cases.push(followed_by(&[Step::Election], [variant]));
            }
        }
        cases
    }

    /// What counts as a retry: a rejected request, a variant of it, and then the request again.
    fn retries(&self) -> Result<Vec<Case>, String> {
        let mut cases = Vec::new();
        for request in APIS.into_iter().flat_map(|api| self.tv1_requests(api)) {
            let (probe, frame) = (self.probe(request.api), request.encode()?.frame);
            let mut variants = vec![request.clone()];
            for variant in self.variants(&request) {
                // This API or version may lack the field.
                if variant.encode()?.frame != frame {
                    variants.push(variant);
                }
            }
            for history in self.histories(request.api) {
                let case = |variant| followed_by(&history, [&request, variant, &probe, &request]);
                cases.extend(variants.iter().map(case));
            }
        }
        Ok(cases)
    }

    /// The request with each field changed alone, and with its partitions regrouped.
    fn variants(&self, request: &ClientRequest) -> Vec<ClientRequest> {
        let [_, other] = self.producers;
        let versions = tv1_versions(request.api);
        let next_version = Some(request.version + 1).filter(|it| versions.contains(it));
        let mut variants = vec![
            changed(request, |it| {
                it.version = next_version.unwrap_or(*versions.start())
            }),
            changed(request, |it| it.client_id = "other"),
            changed(request, |it| it.transactional_id = Some(IDS[1])),
            changed(request, |it| it.producer.0 = other.0),
            changed(request, |it| {
                (it.transactional_id, it.producer) = (Some(IDS[1]), other)
            }),
            changed(request, |it| it.producer.1 += 1),
            changed(request, |it| it.producer.1 -= 1),
            changed(request, |it| it.group = "other"),
            changed(request, |it| it.acks = 1),
            changed(request, |it| it.timeout_ms -= 1),
            changed(request, |it| it.generation = 1),
            changed(request, |it| it.member_id = "other"),
            changed(request, |it| it.instance_id = Some("other")),
            changed(request, |it| it.enable_2pc = true),
        ];
        if request.api == Api::InitProducerId {
            variants.push(changed(request, |it| it.producer = NO_PRODUCER));
        }
        for index in 0..request.elements.len() {
            variants.extend([
                changed(request, |it| it.elements[index].topic = "a"),
                changed(request, |it| it.elements[index].partition = 0),
                changed(request, |it| it.elements[index].number += 1),
                changed(request, |it| it.elements[index].value += 1),
                changed(request, |it| it.elements[index].age_ms += 1),
                changed(request, |it| it.elements[index].leader_epoch = 0),
                changed(request, |it| _ = it.elements.remove(index)),
                changed(request, |it| it.elements.rotate_left(index)),
            ]);
        }
        if !request.elements.is_empty() {
            variants.push(changed(request, |it| it.elements.reverse()));
            for topic in ["a", "c"] {
                variants.push(changed(request, |it| {
                    it.elements.push(Element::new(topic, 2, 0))
                }));
            }
        }
        variants
    }

    /// A request of one API is no retry of another's, although both have the same lowest partition or group.
    fn other_apis(&self) -> Vec<Case> {
        let case = |(rejected, next): (Api, Api)| {
            let [rejected, next] = [rejected, next].map(|api| self.request(api, 0));
            let probe = self.probe(Api::Produce);
            followed_by(&[Step::Election], [&rejected, &next, &probe])
        };
        pairs(&APIS).map(case).collect()
    }

    /// A request in the next epoch is no retry.
    fn next_epochs(&self) -> Vec<Case> {
        let case = |request: ClientRequest| {
            let mut case = followed_by(&[Step::Election], [&request]);
            let bump = [Api::EndTxn(Commit), Api::InitProducerId];
            case.extend(bump.map(|api| Step::OnNewConnection(self.request(api, 0))));
            let next = [request, self.probe(Api::Produce)];
            let next = next.map(|it| changed(&it, |it| it.producer.1 += 1));
            followed_by(&case, &next)
        };
        let apis = APIS.into_iter().filter(|api| *api != Api::InitProducerId);
        apis.flat_map(|api| self.tv1_requests(api))
            .map(case)
            .collect()
    }
}

/// Variants that are outside any transaction, in whole or in part.
fn unusual(request: &ClientRequest) -> Vec<ClientRequest> {
    let mut variants = Vec::new();
    if request.api == Api::InitProducerId {
        variants.push(changed(request, |it| {
            (it.transactional_id, it.producer) = (None, NO_PRODUCER)
        }));
        variants.push(changed(request, |it| {
            (it.transactional_id, it.producer) = (Some("new"), NO_PRODUCER)
        }));
    }
    for index in 0..request.elements.len() {
        variants.push(changed(request, |it| it.elements[index].topic = "unknown"));
    }
    if request.api == Api::Produce {
        for index in 0..request.elements.len() {
            variants.push(changed(request, |it| {
                it.elements[index].is_transactional = false
            }));
        }
        let idempotent = changed(request, |it| {
            it.elements
                .iter_mut()
                .for_each(|batch| batch.is_transactional = false);
        });
        variants.push(changed(&idempotent, |it| it.transactional_id = None));
        variants.push(idempotent);
        variants.push(changed(request, |it| it.acks = 0));
    }
    variants
}

fn changed(request: &ClientRequest, change: impl FnOnce(&mut ClientRequest)) -> ClientRequest {
    let mut request = request.clone();
    change(&mut request);
    request
}

/// A history, and then requests on the old connection.
fn followed_by<'a>(
    history: &[Step],
    requests: impl IntoIterator<Item = &'a ClientRequest>,
) -> Case {
    let late = requests.into_iter().cloned().map(Step::OnOldConnection);
    history.iter().cloned().chain(late).collect()
}

fn pairs(apis: &[Api]) -> impl Iterator<Item = (Api, Api)> {
    apis.iter()
        .flat_map(|first| apis.iter().map(|second| (*first, *second)))
}
