//! A consume-transform-produce application. It commits its offsets in the same transaction as its output, so each record is
//! processed exactly once.

use std::collections::BTreeMap;
use std::time::Duration;

use fencepost::client::{Call, CallError, OffsetAndMetadata};
use fencepost::types::{Offset, TopicPartition};

use super::group::{Member, SESSION_MS, committed_offsets, coordinator};
use super::membership::Membership;
use super::producer::{Finished, TOPIC, finish, sent};
use super::records::{fetch, key, parts};
use super::routing::Connections;
use super::session::Session;
use super::{Connection, Context};
use crate::history::{Key, Kind, Polled, Txn, Value, What};
use crate::network::Cut;
use crate::plan::{End, PARTITIONS, Processor};

/// The topic that members write to.
pub(crate) const OUT: &str = "out";
const RETRY: Duration = Duration::from_millis(50);

/// Runs a member until the workload ends.
pub(crate) async fn process(context: Context, plan: Processor, membership: Membership) {
    let mut work = Work {
        context: context.clone(),
        plan,
        session: None,
        membership,
        transactions: 0,
    };
    while context.goes_on() {
        // However the attempt ends, the next one fetches the committed offsets again.
        if work.as_member().await.is_err() {
            context.pause(RETRY).await;
        }
    }
}

struct Work {
    context: Context,
    plan: Processor,
    session: Option<Session>,
    membership: Membership,
    transactions: usize,
}

impl Work {
    /// Joins the group and processes records until a rebalance or a failure.
    async fn as_member(&mut self) -> Result<(), Cut> {
        let (mut connections, group) = (Connections::new(&self.context), coordinator());
        let mut member = self
            .membership
            .join(&self.context, connections.to(&group).await)
            .await?;
        let mut session = match self.session.take() {
            Some(session) => session,
            None => Session::start(&self.context, &self.plan.transactional_id)
                .await
                .map_err(|_| Cut)?,
        };
        let mut positions = self
            .assign(connections.to(&group).await, session.process, &member)
            .await?;
        while self.context.goes_on()
            && self
                .membership
                .is_current(connections.to(&group).await, &mut member)
                .await?
        {
            let fetched = fetch(&mut connections, &mut positions, 100).await?;
            if fetched.records.is_empty() {
                self.context.pause(RETRY).await;
                continue;
            }
            let ends = &self.plan.ends;
            let end = ends[self.transactions % ends.len()];
            self.transactions += 1;
            let read = (fetched.records, &positions);
            let finished = self.transact(session, &member, read, end).await?;
            let Some(next) = finished.session else {
                if matches!(end, End::Vanish | End::CommitOnce) {
                    // The group notices only when the member's session times out.
                    self.membership.forget();
                    self.context.pause(self.plan.absence).await;
                }
                return Ok(());
            };
            session = next;
            if !finished.is_committed {
                positions = self
                    .assign(connections.to(&group).await, session.process, &member)
                    .await?;
            }
        }
        self.session = Some(session);
        Ok(())
    }

    /// Resumes from the group's committed offsets.
    async fn assign(
        &self,
        connection: &Connection,
        process: u32,
        member: &Member,
    ) -> Result<BTreeMap<Key, i64>, Cut> {
        let assign = |offsets| What::Assign {
            offsets,
            is_committed: true,
        };
        let invocation = assign(BTreeMap::new());
        self.context.record(process, Kind::Invoke, invocation);
        let offsets = committed_offsets(&self.context, connection, &member.assigned).await?;
        let heard = assign(offsets.clone());
        self.context.record(process, Kind::Ok, heard);
        Ok(offsets)
    }

    /// Produces one output record per input record, and commits them with the offsets.
    async fn transact(
        &self,
        mut session: Session,
        member: &Member,
        (polled, positions): (Polled, &BTreeMap<Key, i64>),
        end: End,
    ) -> Result<Finished, Cut> {
        session.begin().await.map_err(|_| Cut)?;
        let mut batches: BTreeMap<i32, Vec<(Value, usize)>> = BTreeMap::new();
        for _ in polled.values().flatten() {
            let partition = self.context.below(PARTITIONS as u64) as i32;
            let record = (self.context.new_value(), 10);
            batches.entry(partition).or_default().push(record);
        }
        let read = positions
            .iter()
            .filter(|(key, _)| polled.contains_key(*key));
        let mut txn = Txn {
            offsets: read.map(|(key, offset)| (key.clone(), *offset)).collect(),
            polled,
            ..Txn::default()
        };
        for (partition, records) in &batches {
            txn.sent.extend(sent(&key(OUT, *partition), records));
        }
        let begun = What::Txn(txn.clone());
        self.context.record(session.process, Kind::Invoke, begun);
        // Occasionally stall for long enough to be removed from the group.
        if self.context.below(8) == 0 {
            let millis = self.context.below(2 * SESSION_MS as u64);
            self.context.pause(Duration::from_millis(millis)).await;
        }
        let failed = write(&mut session, member, batches, &txn.offsets).await;
        Ok(finish(&self.context, session, txn, failed, end).await)
    }
}

async fn write(
    session: &mut Session,
    member: &Member,
    batches: BTreeMap<i32, Vec<(Value, usize)>>,
    offsets: &BTreeMap<Key, i64>,
) -> Result<(), CallError> {
    for (partition, records) in batches {
        session
            .send(TopicPartition::new(OUT, partition), records)
            .await?;
    }
    let offsets = offsets.iter().map(|(key, offset)| {
        let at = TopicPartition::new(TOPIC, parts(key).1);
        let offset = OffsetAndMetadata {
            offset: Offset::new(*offset),
            leader_epoch: None,
            metadata: String::new(),
        };
        (at, offset)
    });
    let call = Call::SendOffsetsToTransaction {
        member: member.metadata.clone(),
        offsets: offsets.collect(),
    };
    session.perform(call).await
}
