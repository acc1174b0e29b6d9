//! Dispatches a model action to the state machine that it concerns.

use super::pre_state::{partition, round};
use super::{Production, StepFrame, StepOutput};
use crate::actors::{ClientInput, Difference, Offsets, Outbox, limits};
use crate::map;
use fencepost::coordinator::MarkerOutcome::{Disconnected, LeaderNotAvailable};
use fencepost::error_code::ErrorCode as ImplError;
use fencepost_spec::system::Action;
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
        action: &Action,
    ) -> Result<StepOutput, Difference> {
        if let Some(excluded) = limits::beyond(frame, action) {
            return Ok(StepOutput::Excluded(excluded));
        }
        let mut out = Outbox::default();
        match *action {
            Action::Deliver { message, broker } | Action::ArbitraryRequest { message, broker } => {
                return self.deliver(frame, &message, broker);
            }
            Action::FailVerification(message) => {
                let lost = Err(ImplError::NetworkException);
                self.verified(frame, &message, lost, &mut out)?;
            }
            Action::LoseMarker(marker) => {
                self.marker_failed(frame, &marker, Disconnected, &mut out)?
            }
            Action::LoseMarkerResponse(marker) => {
                let replica = self.replica(marker.partition)?;
                replica.write_txn_marker(frame, &marker, &mut out)?;
                replica.disconnect(&marker)?;
                out.messages.clear();
                self.marker_failed(frame, &marker, Disconnected, &mut out)?;
            }
            Action::SendMarker(b, id, p) => {
                let round = round(frame.before, b, id);
                self.broker(b)?.send_marker(id, p, round, &mut out)?;
            }
            Action::ResendMarker(b, id, p) => {
                let round = round(frame.before, b, id);
                self.broker(b)?.resend_marker(id, p, round, &mut out)?;
            }
            Action::Timeout(b, id) => self.broker(b)?.time_out(id, frame.scenario.ids, &mut out)?,
            Action::ExpireId(b, id) => self.broker(b)?.expire(id, frame.scenario.ids, &mut out)?,
            Action::LearnElected(b) => {
                self.broker(b)?.elected(frame.before.log.epoch, &mut out)?;
            }
            Action::Load(b) => self.broker(b)?.load(&frame.before.log, &mut out)?,
            Action::Resign(b) => {
                let leads = frame.before.log.epoch;
                self.broker(b)?.resign(leads, frame.blocking, &mut out)?;
            }
            Action::CrashCoordinator(b) => {
                let leads = frame.before.log.epoch;
                let broker = self.broker(b)?;
                broker.resign(leads, frame.blocking, &mut out)?;
                broker.crash(frame)?;
            }
            Action::StepClockBack(b) => self.broker(b)?.step_clock_back(),
            Action::Upgrade => {
                for broker in &mut self.brokers {
                    Arc::make_mut(broker).upgrade(TransactionVersion::Tv2)?;
                }
                let clients = self.clients.iter_mut().zip(&frame.scenario.workloads);
                for (client, workload) in clients {
                    Arc::make_mut(client).upgraded(workload, TransactionVersion::Tv2)?;
                }
            }
            Action::Replicate(p) if frame.is_offsets(p) => {
                self.offsets_mut()?.replicate_one(&mut out)?;
            }
            Action::Replicate(p) => self.replica(p)?.replicate(&mut out)?,
            Action::FailOver(p) => self.replica(p)?.fail_over(&mut out)?,
            Action::Restart(p) if frame.is_offsets(p) => self.offsets_mut()?.stop(&mut out)?,
            Action::Recover(p) if frame.is_offsets(p) => self.offsets_mut()?.recover()?,
            Action::Restart(p) => self.replica(p)?.restart(&mut out)?,
            Action::Recover(p) => self.replica(p)?.recover()?,
            Action::TakeSnapshot(p) => self.replica(p)?.take_snapshot(&mut out)?,
            Action::Evict(p, id) if frame.is_offsets(p) => self.offsets_mut()?.evict(id),
            Action::Evict(p, id) => self.replica(p)?.expire(id, &mut out)?,
            Action::DeleteTopic(p) => self.replica(p)?.delete(&mut out)?,
            Action::Materialise => self.offsets_mut()?.materialise(&mut out)?,
            Action::ExpireOffsets => self.offsets_mut()?.expire(&mut out)?,
            Action::Compact(p) => {
                let pass = partition(frame.before, p).next_pass(frame.rules);
                let (closed, retain_from) = (map::offset(pass.end), map::offset(pass.retain_from));
                self.replica(p)?.clean(Some(closed), retain_from)?;
            }
            Action::FollowerFetch(p) if frame.is_offsets(p) => self.offsets_mut()?.follow()?,
            Action::Promote(p) if frame.is_offsets(p) => self.offsets_mut()?.promote(&mut out)?,
            Action::FollowerFetch(p) => self.replica(p)?.follow(partition(frame.before, p))?,
            Action::Promote(p) => self.replica(p)?.promote(&mut out)?,
            Action::OperatorMarker(p) => self.replica(p)?.abort_as_operator(frame, &mut out)?,
            Action::FindNoLeader(marker) => {
                self.marker_failed(frame, &marker, LeaderNotAvailable, &mut out)?
            }
            Action::SkipTest(_) | Action::Varied(_) | Action::Resume(..) => {
                return Err(Difference::Missing("such step".to_owned()));
            }
            Action::PrepareRebalance => self.offsets_mut()?.online(Offsets::prepare_rebalance)?,
            Action::CompleteRebalance(owner) => {
                self.offsets_mut()?
                    .online(|offsets| offsets.complete_rebalance(owner))?;
            }
            Action::ExpireMember => self.offsets_mut()?.online(Offsets::expire_member)?,
            Action::ReplaceStaticMember(member) => {
                self.offsets_mut()?
                    .online(|offsets| offsets.replace_static_member(member))?;
            }
            Action::Start(p) => return self.client(frame, p, &ClientInput::Start),
            Action::End(p, result) => return self.client(frame, p, &ClientInput::End(result)),
            Action::Prepare(p) | Action::Decided(p) => {
                return self.client(frame, p, &ClientInput::TwoPhase);
            }
            Action::ResendRequest(p) => {
                return self.client(frame, p, &ClientInput::ResendRequest);
            }
            Action::ResendBatch(p, at) => {
                return self.client(frame, p, &ClientInput::ResendBatch(at));
            }
            Action::GiveUp(p, at) => return self.client(frame, p, &ClientInput::GiveUp(at)),
            Action::CrashProducer(p) => return self.client(frame, p, &ClientInput::Crash),
            Action::FailAppend(_)
            | Action::CommitRecord
            | Action::ManagerDecides(..)
            | Action::Elect(_)
            | Action::ApplyRecord(_)
            | Action::Consume(..) => return Ok(StepOutput::Own),
        }
        self.configure();
        Ok(StepOutput::Core(out))
    }
}
