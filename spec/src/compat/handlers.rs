//! The released handlers, which take the released [`Rules`].

use super::rules::{FetchRules, GroupRules, Rules, StorageRules};
use crate::actors::consumer::Reader;
use crate::actors::coordinator::{Coordinator, TransactionLog, TransactionMetadata};
use crate::actors::group::Group;
use crate::actors::partition::{Bound, Partition, Record};
use crate::actors::producer::{Producer, ProducerContext, Workload};
use crate::actors::{self, Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::*;
use crate::protocol::types::*;
use crate::rules::Client;
use crate::rules::ProtocolRules;

/// The released form of [`actors::Context`].
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// The rules of the run.
    pub rules: &'a Rules,
    /// The finalized `transaction.version` at this moment.
    pub version: TransactionVersion,
    /// True: a retriable error disables the step, and the request stays in flight. False: the error response is sent.
    pub blocking: bool,
}

impl Context<'_> {
    fn with<'a>(&self, rules: &'a ProtocolRules) -> actors::Context<'a> {
        actors::Context::new(rules, self.version, self.blocking)
    }
}

/// The released form of [`ProducerContext`].
#[derive(Clone, Copy, Debug)]
pub struct ClientContext<'a> {
    /// The rules.
    pub rules: &'a Rules,
    /// The finalized `transaction.version` now.
    pub version: TransactionVersion,
    /// The script.
    pub workload: &'a Workload,
    /// The offsets partition, where the scenario has one.
    pub offsets: PartitionIndex,
    /// Whether requests carry their attempt number (E2).
    pub tagged: bool,
    /// The ghost numbering.
    pub ghost_key: u8,
    /// KIP-939: the external manager's record of the prepared producer ID and epoch, and its decision.
    pub prepared: Option<(Identity, Option<TransactionResult>)>,
}

impl<'a> ClientContext<'a> {
    fn with(&self, rules: &'a ProtocolRules) -> ProducerContext<'a> {
        ProducerContext {
            rules,
            client: Client::Flushing,
            version: self.version,
            workload: self.workload,
            offsets: self.offsets,
            tagged: self.tagged,
            ghost_key: self.ghost_key,
            prepared: self.prepared,
            resend_only: None,
        }
    }
}

/// Declares each released method as a call of the current one.
macro_rules! released {
    ($actor:ident: $( fn $name:ident $parameters:tt $(-> $result:ty)? => $current:ident $arguments:tt; )+) => {
        impl $actor {
            $(
                #[doc = concat!("The released form of [`Self::", stringify!($current), "`].")]
                pub fn $name $parameters $(-> $result)? {
                    Self::$current $arguments
                }
            )+
        }
    };
}

released! {
    Reader:
    fn take_bound(&mut self, partition: &Partition, rules: &FetchRules) -> Step => read_bound(self, partition, &rules.into());
    fn take_data(&mut self, partition: &Partition, rules: &FetchRules) -> Step => read_data(self, partition, &rules.into());
    fn take_aborted(&mut self, partition: &Partition, rules: &FetchRules) -> Option<List<Record, 6>> => read_aborted(self, partition, &rules.into());
}

released! {
    Producer:
    fn may_end(&self, ctx: &ClientContext<'_>) -> bool => can_end(self, &ctx.with(&ctx.rules.into()));
    fn end(&mut self, ctx: &ClientContext<'_>, result: TransactionResult, out: &mut Out) -> Step => end_transaction(self, &ctx.with(&ctx.rules.into()), result, out);
    fn unwritten(&self, ctx: &ClientContext<'_>) -> Vec<Message> => unwritten_batches(self, &ctx.with(&ctx.rules.into()));
    fn may_prepare(&self, ctx: &ClientContext<'_>) -> bool => can_prepare(self, &ctx.with(&ctx.rules.into()));
    fn prepare(&mut self, ctx: &ClientContext<'_>) -> Step => prepare_transaction(self, &ctx.with(&ctx.rules.into()));
    fn decided(&mut self, ctx: &ClientContext<'_>, out: &mut Out) -> Step => complete_transaction(self, &ctx.with(&ctx.rules.into()), out);
    fn give_up(&mut self, ctx: &ClientContext<'_>, at: usize, out: &mut Out) -> Step => expire_write(self, &ctx.with(&ctx.rules.into()), at, out);
    fn reconnect(&mut self, ctx: &ClientContext<'_>, out: &mut Out) => on_disconnect(self, &ctx.with(&ctx.rules.into()), out);
    fn handle(&mut self, ctx: &ClientContext<'_>, message: &Message, out: &mut Out) -> Step => on_response(self, &ctx.with(&ctx.rules.into()), message, out);
    fn start(&mut self, ctx: &ClientContext<'_>, out: &mut Out) -> Step => on_start(self, &ctx.with(&ctx.rules.into()), out);
    fn resend_request(&mut self, ctx: &ClientContext<'_>, out: &mut Out) -> Step => retry_request(self, &ctx.with(&ctx.rules.into()), out);
    fn resend_batch(&mut self, ctx: &ClientContext<'_>, at: usize, out: &mut Out) -> Step => retry_batch(self, &ctx.with(&ctx.rules.into()), at, out);
}

released! {
    Coordinator:
    fn expire(&mut self, ctx: &Context<'_>, id: TransactionalId, out: &mut Out) -> Step => expire_id(self, &ctx.with(&ctx.rules.into()), id, out);
    fn elected(&mut self, ctx: &Context<'_>, epoch: CoordinatorEpoch) => on_election(self, &ctx.with(&ctx.rules.into()), epoch);
    fn load(&mut self, ctx: &Context<'_>, log: &TransactionLog, out: &mut Out) -> Step => load_log(self, &ctx.with(&ctx.rules.into()), log, out);
    fn resign(&mut self, ctx: &Context<'_>, out: &mut Out) => on_resignation(self, &ctx.with(&ctx.rules.into()), out);
    fn marker_lost(&mut self, ctx: &Context<'_>, marker: &WriteTxnMarkers) => on_marker_lost(self, &ctx.with(&ctx.rules.into()), marker);
    fn no_leader(&mut self, ctx: &Context<'_>, marker: &WriteTxnMarkers, out: &mut Out) -> Step => on_no_leader(self, &ctx.with(&ctx.rules.into()), marker, out);
    fn marker_answered(&mut self, ctx: &Context<'_>, response: &MarkerAnswer, test: bool, out: &mut Out) -> Step => on_marker_response(self, &ctx.with(&ctx.rules.into()), response, test, out);
    fn may_time_out(&self, rules: &Rules, id: TransactionalId) -> Option<&TransactionMetadata> => can_time_out(self, &rules.into(), id);
    fn timeout(&mut self, ctx: &Context<'_>, id: TransactionalId, out: &mut Out) -> Step => time_out(self, &ctx.with(&ctx.rules.into()), id, out);
    fn append_finished(&mut self, ctx: &Context<'_>, response: &AppendTxnRecordAnswer, out: &mut Out) -> Step => on_append_response(self, &ctx.with(&ctx.rules.into()), response, out);
    fn handle(&mut self, ctx: &Context<'_>, message: &Message, out: &mut Out) -> Step => receive(self, &ctx.with(&ctx.rules.into()), message, out);
    fn init_producer_id(&mut self, ctx: &Context<'_>, request: &InitProducerId, out: &mut Out) -> Step => handle_init_producer_id(self, &ctx.with(&ctx.rules.into()), request, out);
    fn add_partitions_to_txn(&mut self, ctx: &Context<'_>, request: &AddPartitionsToTxn, kind: RequestKind, out: &mut Out) -> Step => handle_add_partitions_to_txn(self, &ctx.with(&ctx.rules.into()), request, kind, out);
    fn verify_partition(&mut self, ctx: &Context<'_>, request: &VerifyPartition, out: &mut Out) -> Step => handle_verify_partition(self, &ctx.with(&ctx.rules.into()), request, out);
    fn end_txn(&mut self, ctx: &Context<'_>, request: &EndTxn, out: &mut Out) -> Step => handle_end_txn(self, &ctx.with(&ctx.rules.into()), request, out);
}

released! {
    Group:
    fn materialise(&mut self, ctx: &Context<'_>, out: &mut Out) -> Step => apply_marker_by_epoch(self, &ctx.with(&ctx.rules.into()), out);
    fn may_expire_offsets(&self, rules: &GroupRules) -> bool => can_expire_offsets(self, &rules.into());
    fn expire_offsets(&mut self, rules: &GroupRules) -> Step => remove_expired_offsets(self, &rules.into());
    fn load(&mut self, rules: &GroupRules, partition: &Partition) => load_offsets(self, &rules.into(), partition);
    fn write_txn_markers(&mut self, partition: &mut Partition, ctx: &Context<'_>, request: &WriteTxnMarkers, out: &mut Out) -> Step => handle_write_txn_markers(self, partition, &ctx.with(&ctx.rules.into()), request, out);
    fn offset_fetch(&mut self, partition: &Partition, ctx: &Context<'_>, correlation: &Correlation, out: &mut Out) -> Step => handle_offset_fetch(self, partition, &ctx.with(&ctx.rules.into()), correlation, out);
    fn txn_offset_commit(&mut self, partition: &mut Partition, ctx: &Context<'_>, request: &TxnOffsetCommit, out: &mut Out) -> Step => handle_txn_offset_commit(self, partition, &ctx.with(&ctx.rules.into()), request, out);
    fn staging_verified(&mut self, partition: &mut Partition, ctx: &Context<'_>, request: (&TxnOffsetCommit, bool), error: ErrorCode, out: &mut Out) -> Step => txn_offset_commit_verified(self, partition, &ctx.with(&ctx.rules.into()), request, error, out);
}

released! {
    Partition:
    fn has_open(&self, rules: &Rules, identity: Identity) -> bool => has_open_transaction(self, &rules.into(), identity);
    fn compact(&mut self, rules: &StorageRules) -> Step => run_cleaner(self, &rules.into());
    fn fetch_bound(&self, rules: &FetchRules, level: IsolationLevel) -> Option<Bound> => upper_bound(self, &rules.into(), level);
    fn operator_marker(&mut self, ctx: &Context<'_>) -> Step => write_operator_marker(self, &ctx.with(&ctx.rules.into()));
    fn take_snapshot(&mut self, rules: &Rules) -> Step => write_snapshot(self, &rules.into());
    fn recover(&mut self, rules: &Rules) -> Step => recover_state(self, &rules.into());
    fn replayed(rules: &Rules, partition: &Partition) -> Partition => from_log(&rules.into(), partition);
    fn write_marker(&mut self, ctx: &Context<'_>, request: &WriteTxnMarkers, out: &mut Out) -> Result<Offset, ErrorCode> => append_marker(self, &ctx.with(&ctx.rules.into()), request, out);
    fn write_txn_markers(&mut self, ctx: &Context<'_>, request: &WriteTxnMarkers, out: &mut Out) -> Step => handle_write_txn_markers(self, &ctx.with(&ctx.rules.into()), request, out);
    fn produce(&mut self, ctx: &Context<'_>, request: &Produce, out: &mut Out) -> Step => handle_produce(self, &ctx.with(&ctx.rules.into()), request, out);
}
