//! When entries leave the log.
//!
//! An entry is purged once a checkpoint holds it and no member needs it. Followers keep what the leader keeps, because any of
//! them may become leader. A member that needs purged entries receives a snapshot.

use std::rc::Rc;

use openraft::LogIdOptionExt;
use openraft_rt::WatchReceiver;

use crate::log::Log;
use crate::log_store::LogStore;
use crate::membership::replicated;
use crate::rpc::Rpc;
use crate::runtime::sleep;
use crate::state_machine::{Raft, StateMachine};
use crate::types::Metrics;

pub(crate) async fn run(rpc: Rc<Rpc>, raft: Raft, store: LogStore, machine: StateMachine) {
    loop {
        sleep(rpc.host.config.election_timeout).await;
        let metrics = raft.metrics().borrow_watched().clone();
        if metrics.state.is_leader() {
            rpc.needed_from
                .set(needed_from(&rpc, &metrics, &store.log()));
        } else {
            rpc.rejecting.take();
            rpc.transfers.take();
        }
        // A log that is kept for others may take half of the spare space, so that it never causes a write to be rejected.
        let spare = machine.free_space().spare();
        let is_affordable = store.log().bytes_after(rpc.needed_from.get()) < spare;
        machine.advance_base(if is_affordable {
            rpc.needed_from.get()
        } else {
            u64::MAX
        });
        let has_advanced = store.log().state().base.last > metrics.snapshot;
        if has_advanced && raft.trigger().snapshot().await.is_err() {
            return;
        }
    }
}

/// The limit does not apply to a member that responds. It could otherwise need a new snapshot after each one.
fn needed_from(rpc: &Rpc, metrics: &Metrics, log: &Log) -> u64 {
    let start = log.state().base.last.next_index();
    // A snapshot's receiver would be sent the entries that are kept for an absent member, although its files hold them.
    let is_sending = rpc
        .transfers
        .borrow()
        .keys()
        .any(|id| rpc.is_reachable(*id));
    let needs = metrics.membership_config.nodes().filter_map(|(id, _)| {
        let next = replicated(metrics, *id).unwrap_or(start);
        let is_within_limit = !is_sending
            && next >= start
            && log.bytes_after(next) <= rpc.host.config.retention_bytes;
        // openraft sends a snapshot only in place of purged entries.
        let accepts_entries = !rpc.rejecting.borrow().contains(id);
        (accepts_entries && (is_within_limit || rpc.is_reachable(*id))).then_some(next)
    });
    needs.min().unwrap_or(start)
}
