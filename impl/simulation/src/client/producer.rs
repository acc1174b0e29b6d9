//! A transactional producer that follows its plan.

use std::collections::BTreeMap;

use fencepost::client::{Call, CallError};
use fencepost::types::TopicPartition;

use super::Context;
use super::records::key;
use super::session::Session;
use crate::history::{Key, Kind, Sent, Txn, Value, What};
use crate::plan::{End, Producer, Transaction};

/// The topic that producers write to.
pub(crate) const TOPIC: &str = "in";

/// Runs the plan's transactions, reusing the producer session while it remains usable.
pub(crate) async fn produce(context: Context, plan: Producer) {
    let mut session = None;
    for transaction in &plan.transactions {
        context.pause(transaction.wait).await;
        if !context.goes_on() {
            return;
        }
        let current = match session.take() {
            Some(current) => current,
            None => match Session::start(&context, &plan.transactional_id).await {
                Ok(started) => started,
                // Another producer has taken the transactional ID. This one initializes again for its next transaction.
                Err(_) => continue,
            },
        };
        session = transact(&context, current, transaction).await;
    }
}

/// Runs one transaction. Returns the session if it is still usable.
async fn transact(context: &Context, mut session: Session, plan: &Transaction) -> Option<Session> {
    session.begin().await.ok()?;
    let batches: Vec<(i32, Vec<(Value, usize)>)> = plan
        .batches
        .iter()
        .map(|batch| {
            let records = batch.records.iter();
            let records = records.map(|padding| (context.new_value(), *padding));
            (batch.partition, records.collect())
        })
        .collect();
    let mut txn = Txn::default();
    for (partition, records) in &batches {
        txn.sent.extend(sent(&key(TOPIC, *partition), records));
    }
    let process = session.process;
    context.record(process, Kind::Invoke, What::Txn(txn.clone()));
    let mut failed = Ok(());
    for (index, (partition, records)) in batches.into_iter().enumerate() {
        if index == plan.batches.len() / 2 {
            context.pause(plan.pause).await;
        }
        failed = session
            .send(TopicPartition::new(TOPIC, partition), records)
            .await;
        if failed.is_err() {
            break;
        }
    }
    let finished = finish(context, session, txn, failed, plan.end).await;
    finished.session
}

/// Records that have no offset yet.
pub(super) fn sent(key: &Key, records: &[(Value, usize)]) -> Vec<Sent> {
    let records = records.iter();
    let sent = records.map(|(value, _)| Sent {
        key: key.clone(),
        value: *value,
        offset: None,
    });
    sent.collect()
}

/// How a transaction has ended.
#[derive(Debug)]
pub(super) struct Finished {
    /// The session, if it is still usable.
    pub(super) session: Option<Session>,
    pub(super) is_committed: bool,
}

/// Ends a transaction, part of which may already have failed, and records the outcome.
pub(super) async fn finish(
    context: &Context,
    mut session: Session,
    mut txn: Txn,
    failed: Result<(), CallError>,
    end: End,
) -> Finished {
    let process = session.process;
    let ended = match (&failed, end) {
        (Ok(()), End::Commit | End::CommitOnce) => {
            session.ends_with_connection = end == End::CommitOnce;
            session.perform(Call::CommitTransaction).await
        }
        (Ok(()), End::Abort | End::Vanish) | (Err(_), _) => failed,
    };
    session.ends_with_connection = false;
    let is_committed = ended.is_ok() && matches!(end, End::Commit | End::CommitOnce);
    let kind = match is_committed {
        true => Kind::Ok,
        false if session.may_be_committed => Kind::Info,
        // No commit was requested, and none will be.
        false => Kind::Fail,
    };
    let offsets: BTreeMap<Value, i64> = std::mem::take(&mut session.offsets);
    for sent in &mut txn.sent {
        sent.offset = offsets.get(&sent.value).copied();
    }
    context.record(process, kind, What::Txn(txn));
    let is_over = match end {
        _ if is_committed => false,
        End::Vanish | End::CommitOnce => {
            context.record(process, Kind::Info, What::Crash);
            true
        }
        End::Commit | End::Abort => session.perform(Call::AbortTransaction).await.is_err(),
    };
    Finished {
        session: (!is_over).then_some(session),
        is_committed,
    }
}
