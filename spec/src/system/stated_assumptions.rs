//! The assumptions and reductions of a run, as sentences.

use super::System;
use crate::actors::producer::{Item, Workload};
use crate::protocol::fault::Fault;
use crate::protocol::types::{ProducerIndex, TransactionVersion};
use crate::rules::Client;
use crate::scenario::Granularity;

impl System {
    /// The assumptions and reductions that exclude some of Kafka's behaviour, each as a sentence.
    pub fn stated_assumptions(&self) -> Vec<&'static str> {
        let budgets = self.scenario.budgets;
        let mut all = self.assumptions(true);
        let absent = Fault::variations().filter(|fault| !budgets.has(*fault));
        all.extend(absent.filter_map(|fault| self.assumed_without(fault)));
        if budgets.has(Fault::UnexpectedError) {
            all.push(
                "An error does not recur beyond its fault's budget, so a retry succeeds in the end. A lasting one needs another replica \
                 (KIP-112) or an operator.",
            );
        }
        all
    }

    /// What a scenario assumes by not having the fault; `None` if the fault could not occur in it.
    fn assumed_without(&self, fault: Fault) -> Option<&'static str> {
        let sentence = match fault {
            Fault::UnreplicatedTail => {
                "A new coordinator has only replicated records; `faults: unreplicated-tail 1` lifts this."
            }
            Fault::PausedHandler => {
                "A coordinator's handler or timer runs without interruption up to its append; `faults: paused-handler 1` lifts this."
            }
            Fault::LateCallback => {
                "No callback outlives its coordinator epoch, and only a restart re-elects a broker in place; `faults: late-callback 1` lifts this."
            }
            Fault::OffsetsFailOver => {
                "The group coordinator never moves; `faults: offsets-fail-over 1` lifts this."
            }
            Fault::UnexpectedError => {
                "A failed append is not in the log, appends and markers fail only with expected errors, and loads succeed; `faults: unexpected-error 1` lifts this."
            }
            Fault::RejectedRequest => {
                "Every request reaches its handler; `faults: rejected-request 1` lifts this."
            }
            _ => return None,
        };
        self.scenario.lacks_for(fault).is_none().then_some(sentence)
    }

    /// The assumptions of the actors inside another model, whose scenarios have no lines that could lift an assumption.
    #[doc(hidden)]
    pub fn fixed_assumptions(&self) -> Vec<&'static str> {
        self.assumptions(false)
    }

    /// Whether a transactional producer uses this client.
    fn uses(&self, client: Client) -> bool {
        let mut producers = (0..).map(ProducerIndex).zip(&self.scenario.workloads);
        producers.any(|(producer, workload)| {
            workload.transactional_id.is_some() && self.rules.clients.of(producer) == client
        })
    }

    fn assumptions(&self, is_editable: bool) -> Vec<&'static str> {
        macro_rules! liftable {
            ($assumption:literal, $line:literal) => {
                match is_editable {
                    true => concat!($assumption, "; `", $line, "` lifts this."),
                    false => concat!($assumption, "."),
                }
            };
        }
        let scenario = &self.scenario;
        let has = |fault| scenario.budgets.left(fault) > 0;
        let scripts = || scenario.workloads.iter();
        let pipelines = scripts().any(|it| it.max_in_flight > 1);
        let restarts = has(Fault::FailOver) || has(Fault::Restart) || has(Fault::Promotion);
        let assumptions = [
            (
                scenario.blocking,
                liftable!(
                    "A request waits instead of getting a retriable error",
                    "retriable: sent"
                ),
            ),
            (
                scenario.granularity == Granularity::E2,
                liftable!(
                    "Producers and coordinators receive responses the moment they are sent",
                    "answers: in steps"
                ),
            ),
            (
                !scenario.pace.replica_behind,
                liftable!(
                    "A write is replicated as it is appended",
                    "replication: in steps"
                ),
            ),
            (
                scenario.resend_only.is_some(),
                liftable!("Only one kind of request is resent", "resend: all"),
            ),
            (
                has(Fault::Election) && !self.rules.allow.older_coordinator,
                liftable!(
                    "No client or leader returns to a coordinator older than one that has responded to it",
                    "rule: allow.older_coordinator=on"
                ),
            ),
            (
                has(Fault::Election)
                    && !scenario.stale_routing
                    && !self.rules.allow.older_coordinator,
                liftable!(
                    "A producer and a leader share what they know of the coordinator",
                    "routing: stale"
                ),
            ),
            (
                pipelines,
                "A producer's batches for one partition arrive in order, except for retries, because they share a connection, whose requests Kafka's `SocketServer` handles one at a time.",
            ),
            (
                pipelines && !self.rules.allow.reordered_responses,
                liftable!(
                    "The responses to those batches keep their order too, unless a batch is retried or its leader changes. An acknowledgement never overtakes the error for a gap that its batch has closed",
                    "rule: allow.reordered_responses=on"
                ),
            ),
            (
                scenario.granularity == Granularity::E0
                    && (has(Fault::ResendBatch) || has(Fault::GiveUp)),
                "A producer accepts the response to any copy of a batch. Kafka's `NetworkClient` closes the old connection first, so it gets only the last one.",
            ),
            (
                scenario.ids > 0
                    && (has(Fault::ResendBatch) || has(Fault::ResendRequest) && scenario.offsets),
                "The verification responses for two copies of a write may swap, which they cannot in Kafka's `AddPartitionsToTxnManager`.",
            ),
            (
                has(Fault::GiveUp) && scripts().any(|it| it.items.contains(&Item::CommitOffset)),
                "A producer may also give up a TxnOffsetCommit. Kafka's `TransactionManager` retries instead, so that request stands for the delayed copy of a retried one.",
            ),
            (
                has(Fault::GiveUp) && (self.uses(Client::Java) || self.uses(Client::Librdkafka)),
                "A batch expires during an abort, but never during a commit. In an abort it stops the producer if it was retried, and otherwise frees its sequence number (KIP-360).",
            ),
            (
                restarts && (scenario.pace.replica_behind || !scenario.consumers.is_empty()),
                "A new leader knows the high watermark at once, and which markers are above it. Kafka's may briefly report a lower offset (KIP-207).",
            ),
            (
                scenario
                    .consumers
                    .iter()
                    .any(|it| it.member.is_none() && it.seeks == 0),
                liftable!(
                    "A consumer fetches from offset 0, and never seeks",
                    "reader: p0, 1 seek"
                ),
            ),
            (
                scenario.consumers.iter().any(|it| it.seeks > 0) && scenario.pace.replica_behind,
                "A consumer seeks to no offset above the high watermark, which is the highest that ListOffsets returns (KIP-207).",
            ),
            (
                scripts().any(|it| it.inputs > 0),
                liftable!(
                    "The input records are committed from the start, and no consumer fetches them",
                    "poll p0"
                ),
            ),
            (
                has(Fault::PausedHandler),
                "A thread pauses only where Kafka's `TransactionCoordinator` releases a lock. Partition leaders and the group coordinator are not interrupted.",
            ),
            (
                has(Fault::UnexpectedError),
                "A failed load has read no record, or only a fenced instance's first one; Kafka's `TransactionStateManager` keeps any prefix. After KAFKA_STORAGE_ERROR the coordinator's epoch may continue, although Kafka normally elects another.",
            ),
            (
                has(Fault::ArbitraryClient) || has(Fault::OperatorMarker),
                "Once a partition has rejected a marker as outdated, its coordinator drops the transaction's other markers. Kafka's `TransactionMarkerRequestCompletionHandler` drops only those of the same response.",
            ),
            (
                has(Fault::Eviction) && self.rules.storage.evict_only_when_quiet,
                liftable!(
                    "Producer state expires only when none of its requests is in flight, because `producer.id.expiration.ms` is a day",
                    "rule: storage.evict_only_when_quiet=off"
                ),
            ),
            (
                has(Fault::TopicDeletion) && !self.rules.allow.early_topic_deletion,
                liftable!(
                    "A topic is deleted only while a decided transaction awaits its markers",
                    "rule: allow.early_topic_deletion=on"
                ),
            ),
            (
                has(Fault::FailOver) || has(Fault::Promotion),
                "A new partition leader has every replicated record, as after any clean election. The scenario `replicas-unclean` lifts this.",
            ),
            (
                self.rules.transaction_version == TransactionVersion::Tv2
                    && self.rules.client.end_waits_for_registration
                    && scenario
                        .workloads
                        .iter()
                        .any(Workload::may_race_with_sender),
                liftable!(
                    "EndTxn does not overtake the first batch of its transaction, as it can in kafka-clients 4.4.0",
                    "rule: client.end_waits_for_registration=off"
                ),
            ),
            (
                self.uses(Client::Flushing) && !self.rules.allow.abort_in_flight,
                liftable!("An application flushes before it aborts", "client java"),
            ),
            (
                self.uses(Client::Flushing) || self.uses(Client::Java),
                liftable!(
                    "The producer is Kafka's Java client, which sends no EndTxn before AddPartitionsToTxn has succeeded",
                    "client librdkafka"
                ),
            ),
            (
                self.uses(Client::Librdkafka),
                "librdkafka uses TV1 on every broker. It recovers from an abortable error by an abort and an epoch bump (KIP-360), and stops if its transactional ID has expired.",
            ),
            (
                self.rules.two_phase && scenario.uses_two_phase_commit(),
                "The broker has `transaction.two.phase.commit.enable=true`, and goes beyond Kafka 4.4.0 by accepting keepPreparedTxn (KIP-939).",
            ),
            (
                self.rules.assume.one_database_decision,
                "Every two-phase transaction gets the outcome of the first one, and no other is compared with the database.",
            ),
            (
                scenario.has_takeover() && !self.rules.allow.commit_after_recovery,
                liftable!(
                    "The manager commits no transaction that a recovering instance has found undecided, and so aborts",
                    "rule: allow.commit_after_recovery=on"
                ),
            ),
        ];
        let applicable = assumptions.into_iter().filter(|(applies, _)| *applies);
        applicable.map(|(_, sentence)| sentence).collect()
    }
}
