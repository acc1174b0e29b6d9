//! Dispatches a model action to the state machine that it concerns.

use super::pre_state::{is_offsets, partition, round};
use super::{Production, StepFrame, StepOutput};
use crate::actors::{ClientInput, Difference, Offsets, Outbox, limits};
use fencepost::error_code::ErrorCode as ImplError;
use fencepost_spec::system::BaseAction;
use fencepost_spec::types::*;
use std::sync::Arc;

impl Production {
    /// Takes a step that the model takes too.
    ///
    /// # Errors
    /// [`Difference`] if production cannot take it.
    pub(crate) fn step(
        &mut self,
        frame: &StepFrame<'_>,
        action: &BaseAction,
    ) -> Result<StepOutput, Difference> {
        if let Some(excluded) = limits::beyond(frame, action) {
            return Ok(StepOutput::Excluded(excluded));
        }
        let mut out = Outbox::default();
        match *action {
            BaseAction::Deliver { message, broker } => {
                return self.deliver(frame, &message, broker, out);
            }
            BaseAction::FailVerification(message) => {
                let lost = Err(ImplError::NetworkException);
                self.verified(frame, &message, lost, &mut out)?;
            }
            BaseAction::LoseMarker(marker) => self.marker_lost(frame, &marker, &mut out)?,
            BaseAction::LoseMarkerAnswer(marker) => {
                let replica = self.replica(marker.partition)?;
                replica.write_txn_marker(frame, &marker, &mut out)?;
                replica.disconnect(&marker)?;
                out.messages.clear();
                self.marker_lost(frame, &marker, &mut out)?;
            }
            BaseAction::SendMarker(b, id, p) => {
                let round = round(frame.before, b, id);
                self.broker(b)?.send_marker(id, p, round, &mut out)?;
            }
            BaseAction::ResendMarker(b, id, p) => {
                let round = round(frame.before, b, id);
                self.broker(b)?.resend_marker(id, p, round, &mut out)?;
            }
            BaseAction::Timeout(b, id) => {
                self.broker(b)?.time_out(id, frame.scenario.ids, &mut out)?
            }
            BaseAction::ExpireId(b, id) => {
                self.broker(b)?.expire(id, frame.scenario.ids, &mut out)?
            }
            BaseAction::LearnElected(b) => {
                self.broker(b)?.elected(frame.before.log.epoch, &mut out)?;
            }
            BaseAction::Load(b) => self.broker(b)?.load(&frame.before.log, &mut out)?,
            BaseAction::Resign(b) => {
                let leads = frame.before.log.epoch;
                self.broker(b)?.resign(leads, frame.blocking, &mut out)?;
            }
            BaseAction::CrashCoordinator(b) => {
                let leads = frame.before.log.epoch;
                let broker = self.broker(b)?;
                broker.resign(leads, frame.blocking, &mut out)?;
                broker.crash(frame.before.version, frame.rules.two_phase)?;
            }
            BaseAction::StepClockBack(b) => self.broker(b)?.step_clock_back(),
            BaseAction::Upgrade => {
                for broker in &mut self.brokers {
                    Arc::make_mut(broker).upgrade(TransactionVersion::Tv2)?;
                }
                let clients = self.clients.iter_mut().zip(&frame.scenario.workloads);
                for (client, workload) in clients {
                    Arc::make_mut(client).upgraded(workload, TransactionVersion::Tv2)?;
                }
            }
            BaseAction::Replicate(p) if is_offsets(frame, p) => {
                self.offsets_mut()?.replicate_one(&mut out)?;
            }
            BaseAction::Replicate(p) => self.replica(p)?.replicate(&mut out)?,
            BaseAction::FailOver(p) => self.replica(p)?.fail_over(&mut out)?,
            BaseAction::Restart(p) if is_offsets(frame, p) => self.offsets_mut()?.stop(&mut out)?,
            BaseAction::Recover(p) if is_offsets(frame, p) => self.offsets_mut()?.recover()?,
            BaseAction::Restart(p) => self.replica(p)?.restart(&mut out)?,
            BaseAction::Recover(p) => self.replica(p)?.recover()?,
            BaseAction::TakeSnapshot(p) => self.replica(p)?.take_snapshot(&mut out)?,
            BaseAction::Evict(p, id) if is_offsets(frame, p) => self.offsets_mut()?.evict(id),
            BaseAction::Evict(p, id) => self.replica(p)?.expire(id, &mut out)?,
            BaseAction::DeleteTopic(p) => self.replica(p)?.delete(&mut out)?,
            BaseAction::Materialise => self.offsets_mut()?.materialise(&mut out)?,
            BaseAction::ExpireOffsets => self.offsets_mut()?.expire(&mut out)?,
            BaseAction::Compact(p) => self.replica(p)?.compact(partition(frame.before, p))?,
            BaseAction::FollowerFetch(p) if is_offsets(frame, p) => self.offsets_mut()?.follow()?,
            BaseAction::Promote(p) if is_offsets(frame, p) => {
                self.offsets_mut()?.promote(&mut out)?
            }
            BaseAction::FollowerFetch(p) => self.replica(p)?.follow(partition(frame.before, p))?,
            BaseAction::Promote(p) => self.replica(p)?.promote(&mut out)?,
            BaseAction::OperatorMarker(p) => self.replica(p)?.abort_as_operator(frame, &mut out)?,
            BaseAction::Stranger { message, broker } => {
                return self.deliver(frame, &message, broker, out);
            }
            BaseAction::FindNoLeader(marker) => self.no_leader(frame, &marker, &mut out)?,
            BaseAction::SkipTest(_) => return Err(Difference::Missing("such step".to_owned())),
            BaseAction::PrepareRebalance => {
                self.offsets_mut()?.online(Offsets::prepare_rebalance)?
            }
            BaseAction::CompleteRebalance(owner) => {
                self.offsets_mut()?
                    .online(|offsets| offsets.complete_rebalance(owner))?;
            }
            BaseAction::ExpireMember => self.offsets_mut()?.online(Offsets::expire_member)?,
            BaseAction::ReplaceStaticMember(member) => {
                self.offsets_mut()?
                    .online(|offsets| offsets.replace_static_member(member))?;
            }
            BaseAction::Start(p) => return self.client(frame, p, &ClientInput::Start),
            BaseAction::End(p, result) => return self.client(frame, p, &ClientInput::End(result)),
            BaseAction::Prepare(p) | BaseAction::Decided(p) => {
                return self.client(frame, p, &ClientInput::TwoPhase);
            }
            BaseAction::ResendRequest(p) => {
                return self.client(frame, p, &ClientInput::ResendRequest);
            }
            BaseAction::ResendBatch(p, at) => {
                return self.client(frame, p, &ClientInput::ResendBatch(at));
            }
            BaseAction::GiveUp(p, at) => return self.client(frame, p, &ClientInput::GiveUp(at)),
            BaseAction::CrashProducer(p) => return self.client(frame, p, &ClientInput::Crash),
            BaseAction::FailAppend(_)
            | BaseAction::CommitRecord
            | BaseAction::ManagerDecides(_)
            | BaseAction::Elect(_)
            | BaseAction::ApplyRecord(_)
            | BaseAction::TakeBound(_)
            | BaseAction::TakeData(_)
            | BaseAction::TakeAborted(_) => return Ok(StepOutput::Own),
        }
        self.configure();
        Ok(StepOutput::Core(out))
    }
}
