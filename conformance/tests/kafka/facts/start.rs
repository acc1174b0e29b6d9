//! Reaches the state in which a recorded session begins. Every request on the way must succeed.

use fencepost_client::{
    Batch, ErrorCode, InitProducerId, Marker, Producer, TopicPartition, TransactionResult,
};
use fencepost_harness::wait::wait_until;

use super::harness::{FAR_EPOCH, Facts, TIMEOUT};
use super::session::Session;
use super::{seed, words};

/// The last epoch that a producer can have.
const LAST_EPOCH: i16 = 32_766;

impl Session {
    /// Before the first restart, seeds the last epoch from which a session rotates its producer ID.
    pub(super) fn seed_before_rotation(&mut self, facts: &Facts) {
        let state = match self.first_state.as_str() {
            "Init expecting (P,32766) rotated, then restart" => "Empty".to_owned(),
            "EndTxn v5 Commit (P,32766) rotated, then restart" => {
                let client_version = if facts.transaction_version == 2 { 2 } else { 0 };
                format!("Ongoing clientTV={client_version}")
            }
            _ => return,
        };
        self.init_until(0);
        self.producer.epoch = LAST_EPOCH;
        seed::write(facts, self, &state);
    }

    /// The caller restarts the broker afterwards if the state ends with a restart or a load.
    pub(super) fn reach_first_state(&mut self, facts: &mut Facts) {
        let state = self.first_state.clone();
        let epoch = words::producer(&state).map_or(1, |(_, epoch)| epoch);
        // An arm serves every epoch.
        let pattern = state.replacen(&format!("(P,{epoch})"), "(P,e)", 1);
        match pattern.as_str() {
            "no mapping" | "producer unknown here" => {}
            "unknown partition" => self.partition = TopicPartition::new("no-such-topic", 0),
            "Empty (P,e)" => self.init_until(epoch),
            "Ongoing (P,e)" | "open (P,e)" => self.begin_at(epoch),
            "Ongoing (P,e) with another partition" => {
                self.begin_at(epoch);
                self.partition = facts.new_partition();
            }
            "Ongoing (P,e), partition added, no record" => {
                self.init_until(epoch);
                self.add_partition();
            }
            "closed (P,e) coord 5" => {
                self.begin_at(epoch);
                self.abort_at_partition(5);
            }
            "transactional batch, null transactional id" => {
                self.init_until(epoch);
                self.omits_id = true;
            }
            "P open from 0, Q open from 1, a plain record at 2, P again at 3" => {
                self.interleave(facts.new_transactional_id());
            }
            "Ongoing (P,e), the partition's broker halted" => {
                self.begin_at(epoch);
                facts.server.pause(2).expect("SIGSTOP");
                self.is_stuck = true;
            }
            "Ongoing (P,e), the partition's broker killed, its leader -1" => {
                self.begin_at(epoch);
                self.kill_leader(facts);
            }
            "Init with (P,e), then restart" => {
                self.init_until(epoch);
                self.init(self.producer);
            }
            "Init expecting (P,e) rotated, then restart" => self.init(self.producer),
            "EndTxn v5 with (P,e), then restart" => {
                self.begin_at(epoch);
                self.end(5, TransactionResult::Commit);
            }
            "EndTxn v5 Commit (P,e) rotated, then restart" => {
                self.end(5, TransactionResult::Commit)
            }
            _ if state.contains(" loaded") => self.seed(facts, &state, epoch),
            _ if state.contains(" by EndTxn") => self.decide(&state, epoch),
            _ if state.contains(" timed out") => self.time_out(&state, epoch),
            _ if self.area == "offsets" => self.prepare_group(&state, epoch),
            _ => state.split(", ").for_each(|parameter| self.set(parameter)),
        }
    }

    /// Changes a parameter of later requests.
    fn set(&mut self, parameter: &str) {
        match parameter {
            "null id" => self.omits_id = true,
            "id \"\"" => self.id.clear(),
            _ => {
                let timeout = words::number_after(parameter, "timeout ");
                self.timeout_ms = timeout.unwrap_or_else(|| panic!("unknown state `{parameter}`"));
            }
        }
    }

    fn seed(&mut self, facts: &Facts, state: &str, epoch: i16) {
        if state.ends_with("the partition has (P,1) open") {
            self.begin_at(1);
        } else {
            self.init_until(0);
        }
        self.producer.epoch = epoch;
        seed::write(facts, self, state);
    }

    /// Reaches a Prepare* or Complete* state with this epoch.
    fn decide(&mut self, state: &str, epoch: i16) {
        let version = words::version(state);
        // EndTxn v5 bumps the epoch.
        self.begin_at(if version == 5 { epoch - 1 } else { epoch });
        if state.starts_with("Prepare") {
            self.abort_at_partition(FAR_EPOCH);
        }
        self.end(version, words::result(state));
        let actual = self.state();
        assert!(state.starts_with(&actual), "`{actual}` is not `{state}`");
    }

    fn time_out(&mut self, state: &str, epoch: i16) {
        self.timeout_ms = 2000;
        self.begin_at(epoch);
        self.await_timeout();
        self.timeout_ms = InitProducerId::plain(&self.id).timeout_ms;
        let actual = format!("{}, {}", self.state(), self.log());
        assert!(state.ends_with(&actual), "`{actual}` is not `{state}`");
    }

    /// Opens a transaction that includes the group, and brings the group into this state.
    fn prepare_group(&mut self, state: &str, epoch: i16) {
        self.init_until(epoch);
        assert_eq!(self.add_offsets(3, self.producer), ErrorCode::NONE);
        match state {
            "Ongoing (P,1), offsets added" | "group missing, offsets added" => {}
            "offset 3 committed before, offsets added" => {
                assert_eq!(self.commit_offset(3), ErrorCode::NONE);
            }
            "group Stable, generation 1, one member" => self.join(None),
            "group Stable, generation 1, one static member" => self.join(Some("instance")),
            "group Empty again" => {
                self.join(None);
                let response = self.coordinator.leave_group(&self.group, &self.member);
                response.expect("LeaveGroup");
            }
            _ => panic!("unknown state `{state}`"),
        }
    }

    /// Joins the group as its only member.
    fn join(&mut self, instance: Option<&str>) {
        let mut join = |member_id: &str| {
            let response = self
                .coordinator
                .join_group(&self.group, member_id, instance);
            response.expect("JoinGroup")
        };
        let mut response = join("");
        if response.error == ErrorCode::MEMBER_ID_REQUIRED {
            response = join(&response.member.member_id);
        }
        assert_eq!(response.error, ErrorCode::NONE);
        assert_eq!(response.member.generation_id, 1);
        self.member = response.member;
        let error = self.coordinator.sync_group(&self.group, &self.member);
        assert_eq!(error.expect("SyncGroup"), ErrorCode::NONE);
    }

    /// Opens two transactions in the partition, and writes a non-transactional record between their records.
    fn interleave(&mut self, second_id: String) {
        self.begin_at(0);
        let first = self.producer;
        let first_id = std::mem::replace(&mut self.id, second_id.clone());
        self.begin_at(0);
        self.owners = [(first.id, first_id.clone()), (self.producer.id, second_id)].into();
        self.id = first_id;
        let mut plain = Batch::transactional(Producer::NONE, -1, "plain");
        plain.transactional = false;
        for batch in [plain, Batch::transactional(first, 1, "v")] {
            assert_eq!(self.produce(11, &batch).error, ErrorCode::NONE);
        }
    }

    fn kill_leader(&mut self, facts: &mut Facts) {
        facts.server.kill(2).expect("SIGKILL");
        wait_until("a partition without a leader", TIMEOUT, || {
            let response = self.coordinator.leaders(&self.partition.topic);
            let (_, partitions) = response.expect("Metadata");
            partitions.iter().all(|partition| partition.leader == -1)
        });
    }

    fn init(&mut self, expected: Producer) {
        let request = InitProducerId {
            timeout_ms: self.timeout_ms,
            ..InitProducerId::plain(&self.id).expecting(expected)
        };
        let response = self.coordinator.init_producer_id(5, request);
        let response = response.expect("InitProducerId");
        assert_eq!(response.error, ErrorCode::NONE, "{}", self.first_state);
        self.producer = response.producer;
        self.name(self.producer.id);
    }

    /// Brings a new transactional ID to Empty at this epoch.
    fn init_until(&mut self, epoch: i16) {
        for _ in 0..=epoch {
            self.init(Producer::NONE);
        }
        assert_eq!(self.producer.epoch, epoch);
    }

    fn add_partition(&mut self) {
        let partitions = [self.partition.clone()];
        let errors =
            self.coordinator
                .add_partitions_to_txn(3, &self.id, self.producer, &partitions);
        assert_eq!(errors.expect("AddPartitionsToTxn")[0].1, ErrorCode::NONE);
    }

    /// Brings a new transactional ID to Ongoing at this epoch, with one record in the partition.
    fn begin_at(&mut self, epoch: i16) {
        self.init_until(epoch);
        self.add_partition();
        let response = self.produce(11, &Batch::transactional(self.producer, 0, "v"));
        assert_eq!(response.error, ErrorCode::NONE, "{:?}", response.message);
    }

    fn end(&mut self, version: i16, result: TransactionResult) {
        let response = self.end_txn(version, self.producer, result);
        assert_eq!(response.error, ErrorCode::NONE, "{}", self.first_state);
        self.await_markers();
    }

    /// Writes an abort marker without the coordinator.
    fn abort_at_partition(&mut self, coordinator_epoch: i32) {
        let marker = Marker {
            producer: self.producer,
            result: TransactionResult::Abort,
            coordinator_epoch,
            transaction_version: 0,
            partition: self.partition.clone(),
        };
        assert_eq!(self.write_marker(1, &marker), ErrorCode::NONE);
    }
}
