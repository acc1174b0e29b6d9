//! Sends the request of a recorded line, and formats the response and the state after it.

use std::thread;
use std::time::Duration;

use fencepost::types::{Offset, TransactionResult};
use fencepost_admin::audit::{Decision, Flaw, LogAudit, read_live};
use fencepost_client::{
    Batch, ErrorCode, GroupMember, InitProducerId, IsolationLevel, Marker, PartitionErrors,
    Producer, TopicPartition, TransactionToAdd, TxnOffsetCommit,
};
use fencepost_conformance::answers::Answer;

use super::harness::Facts;
use super::session::Session;
use super::words::{self, number_after};

/// Within this time, a coordinator sends every marker that it is going to send.
const MARKER_DELAY: Duration = Duration::from_millis(500);

impl Session {
    /// Returns the line with Kafka's present response and state. A line that records no state gets none.
    pub(super) fn resend(&mut self, facts: &mut Facts, line: &Answer) -> Answer {
        let answered = self.send(facts, &line.request);
        let mut after = String::new();
        if !line.after.is_empty() {
            after = self.state_after(&line.request);
        }
        Answer {
            answered,
            after,
            ..line.clone()
        }
    }

    fn send(&mut self, facts: &mut Facts, request: &str) -> String {
        let producer = self.producer_in(request);
        let offset = || number_after(request, "offset ").expect("an offset");
        match request.split(' ').next().unwrap_or_default() {
            "InitProducerId" => self.send_init(request, producer),
            "AddPartitionsToTxn" => self.send_add_partitions(request, producer),
            "AddOffsetsToTxn" => self
                .add_offsets(words::version(request), producer)
                .to_string(),
            "EndTxn" => self.send_end_txn(request, producer),
            "Produce" => self.send_produce(request, producer),
            "WriteTxnMarkers" => self.send_marker(request, producer),
            "TxnOffsetCommit" => self.send_txn_offset_commit(request, producer, offset()),
            "OffsetCommit" => self.commit_offset(offset()).to_string(),
            "OffsetFetch" => self.send_offset_fetch(request),
            "ListTransactions" => self.send_list_transactions(request),
            "DescribeTransactions" => self.state(),
            "DescribeProducers" => self.producers(),
            "DeleteTopics" => {
                let response = self.coordinator.delete_topic(&self.partition.topic);
                response.expect("DeleteTopics").to_string()
            }
            _ => self.observe(facts, request),
        }
    }

    /// Takes a step that is not a single request.
    fn observe(&mut self, facts: &mut Facts, step: &str) -> String {
        match step {
            "read log" => return self.log(),
            "read __transaction_state" => return self.stored(),
            "Fetch and ListOffsets read_committed" => return self.bounds(),
            "Fetch read_committed, aborted from" => {
                self.check_audit_of_dropped_marker(facts.transaction_version);
                let aborted = self.fetch_committed().aborted.unwrap_or_default();
                let first_offsets = Vec::from_iter(aborted.iter().map(|(_, first)| *first));
                return format!("{first_offsets:?}");
            }
            "broker restarted, read log" => {
                facts.server.restart(2).expect("a restart");
                self.reconnect(facts);
                thread::sleep(MARKER_DELAY);
                return self.log();
            }
            "broker goes on" => {
                facts.server.resume(2).expect("SIGCONT");
                self.is_stuck = false;
                self.await_markers();
            }
            "reload" => self.await_markers(),
            "time-out, sweep" => self.await_timeout(),
            "500 ms later" => thread::sleep(MARKER_DELAY),
            _ => panic!("unknown request `{step}`"),
        }
        self.state()
    }

    fn state_after(&mut self, request: &str) -> String {
        self.await_markers();
        if request.starts_with("Produce") {
            format!("{}, {}", self.state(), self.log())
        } else if request.starts_with("WriteTxnMarkers") {
            format!("{} {}", self.producers(), self.log())
        } else if request.starts_with("InitProducerId v6") {
            format!("{}, timeout {}", self.state(), self.describe().timeout_ms)
        } else if request.ends_with("read log") {
            self.producers()
        } else if request.starts_with("Fetch") {
            let mut aborted = Vec::new();
            for (id, first) in self.fetch_committed().aborted.unwrap_or_default() {
                aborted.push(format!("{} from {first}", self.name(id)));
            }
            format!("aborted [{}]", aborted.join(", "))
        } else {
            self.state()
        }
    }

    fn send_init(&mut self, request: &str, expected: Producer) -> String {
        let init = InitProducerId {
            transactional_id: if self.omits_id { None } else { Some(&self.id) },
            timeout_ms: self.timeout_ms,
            expected,
            enable_2pc: request.contains("enable2Pc"),
            keep_prepared: request.contains("keepPreparedTxn"),
        };
        let response = self
            .coordinator
            .init_producer_id(words::version(request), init);
        let response = response.expect("InitProducerId");
        let mut text = self.with_pair(response.error, response.producer);
        if response.ongoing != Producer::NONE {
            text += &format!(" ongoing {}", self.pair(response.ongoing));
        }
        text
    }

    fn send_add_partitions(&mut self, request: &str, producer: Producer) -> String {
        let version = words::version(request);
        let id = if request.ends_with("with id \"\"") {
            ""
        } else {
            &self.id
        };
        let mut partitions = vec![self.partition.clone()];
        if request.ends_with("of nothing") {
            partitions.clear();
        } else if request.ends_with("of [known, unknown topic, unknown partition]") {
            partitions.push(TopicPartition::new("no-such-topic", 0));
            partitions.push(TopicPartition::new(&self.partition.topic, 9));
        }
        // Only brokers send versions 4 and later, which batch transactions.
        if version < 4 {
            let errors = self
                .coordinator
                .add_partitions_to_txn(version, id, producer, &partitions);
            return format_errors(errors.expect("AddPartitionsToTxn"), &partitions);
        }
        let transaction = TransactionToAdd {
            transactional_id: id,
            producer,
            verify_only: request.contains("verifyOnly"),
            partitions: partitions.clone(),
        };
        let response = self
            .coordinator
            .add_partitions_to_txn_batched(version, &[transaction]);
        let (error, results) = response.expect("AddPartitionsToTxn");
        if error != ErrorCode::NONE {
            return format!("top level {error}");
        }
        format_errors(results[0].1.clone(), &partitions)
    }

    fn send_end_txn(&mut self, request: &str, producer: Producer) -> String {
        if let Some(id) = self.owners.get(&producer.id) {
            self.id.clone_from(id);
        }
        let response = self.end_txn(words::version(request), producer, words::result(request));
        self.with_pair(response.error, response.producer)
    }

    fn send_produce(&mut self, request: &str, producer: Producer) -> String {
        let sequence = number_after(request, "seq ").expect("a sequence number");
        let mut batch = Batch::transactional(producer, sequence, "v");
        batch.transactional = !request.ends_with("not transactional");
        let response = self.produce(words::version(request), &batch);
        match response.base_offset {
            -1 => response.error.to_string(),
            offset => format!("{} at {offset}", response.error),
        }
    }

    fn send_marker(&mut self, request: &str, producer: Producer) -> String {
        let marker = Marker {
            producer,
            result: words::result(request),
            coordinator_epoch: number_after(request, "coord ").expect("a coordinator epoch"),
            transaction_version: number_after(request, " tv").unwrap_or(0),
            partition: self.partition.clone(),
        };
        self.write_marker(words::version(request), &marker)
            .to_string()
    }

    fn send_txn_offset_commit(&mut self, request: &str, producer: Producer, offset: i64) -> String {
        let mut commit = TxnOffsetCommit {
            transactional_id: &self.id,
            producer,
            group_id: &self.group,
            member: GroupMember::unknown(),
            partition: self.partition.clone(),
            offset,
        };
        commit.member.generation_id = number_after(request, "generation ").unwrap_or(-1);
        for detail in request.split(", ").skip(1) {
            match detail {
                "no member" => {}
                "member" => commit.member.member_id = self.member.member_id.clone(),
                "unknown member" | "wrong member" => commit.member.member_id = "other".to_owned(),
                "instance" => commit.member.instance_id = self.member.instance_id.clone(),
                "unknown instance" => commit.member.instance_id = Some("other".to_owned()),
                "unknown topic" => commit.partition = TopicPartition::new("no-such-topic", 0),
                "group id \"\"" => commit.group_id = "",
                _ => panic!("unknown request `{request}`"),
            }
        }
        let response = self
            .coordinator
            .txn_offset_commit(words::version(request), &commit);
        response.expect("TxnOffsetCommit").to_string()
    }

    fn send_offset_fetch(&mut self, request: &str) -> String {
        let require_stable = request.ends_with("requireStable");
        let response = self
            .coordinator
            .offset_fetch(&self.group, &self.partition, require_stable);
        let response = response.expect("OffsetFetch");
        format!("{} {}", response.error, response.offset)
    }

    fn send_list_transactions(&mut self, request: &str) -> String {
        let states = Vec::from_iter(request.strip_prefix("ListTransactions state "));
        let name = if request.ends_with("another producer id") {
            "Q"
        } else {
            "P"
        };
        let producer_ids = [self.producer_id(name)];
        let min_duration_ms = number_after(request, "open for ").unwrap_or(-1);
        let response = self
            .coordinator
            .list_transactions(&states, &producer_ids, min_duration_ms);
        let (error, listed) = response.expect("ListTransactions");
        let own = listed
            .iter()
            .filter(|entry| entry.transactional_id == self.id);
        let states = Vec::from_iter(own.map(|entry| entry.state.as_str()));
        format!("{error} [{}]", states.join(", "))
    }

    /// The high watermark and the last stable offset, on which Fetch and ListOffsets must agree.
    fn bounds(&mut self) -> String {
        let listed = self
            .leader
            .latest_offset(&self.partition, IsolationLevel::ReadCommitted);
        let fetched = self.fetch_committed();
        let stable = fetched.last_stable_offset;
        assert_eq!(listed.expect("ListOffsets"), (ErrorCode::NONE, stable));
        assert!(
            fetched
                .batches
                .iter()
                .all(|batch| batch.last_offset < stable)
        );
        format!("hw {} lso {stable}", fetched.high_watermark)
    }

    /// `txn audit` detects the dropped marker of KAFKA-20734 only under TV2. Under TV1, the next transaction has the same epoch.
    fn check_audit_of_dropped_marker(&mut self, transaction_version: i16) {
        let mut audit = LogAudit::default();
        let read = read_live(&mut self.leader, &self.partition, None, |batch| {
            audit.take(batch)
        });
        read.expect("the log can be read");
        let flaws = Vec::from_iter(audit.findings().iter().map(|finding| finding.flaw));
        let decision = Decision {
            offset: Offset::new(2),
            result: TransactionResult::Abort,
        };
        match transaction_version {
            2 => assert_eq!(flaws, [Flaw::Unmarked(Some(decision))]),
            _ => assert_eq!(flaws, []),
        }
    }
}

/// The errors in the order of the request's partitions.
fn format_errors(mut errors: PartitionErrors, requested: &[TopicPartition]) -> String {
    if errors.is_empty() {
        return "0 errors".to_owned();
    }
    errors.sort_by_key(|(partition, _)| requested.iter().position(|other| other == partition));
    Vec::from_iter(errors.iter().map(|(_, error)| error.to_string())).join(", ")
}
