//! Both partitions after the same inputs.

use super::fetch::Logs;
use super::input::Input;
use super::model::Model;
use super::moves::Move;
use super::production::Production;
use super::units::{self, BaseOffsets};
use super::{recovery, responses, text};
use crate::equivalence::forms::PARTITION;
use crate::equivalence::mismatch::{Mismatch, compare, compare_lists};
use crate::equivalence::search::{Sides, Trace};
use crate::equivalence::setting::Setting;
use crate::equivalence::summary::Actor;
use fencepost::batch::RecordBatch;
use fencepost_lockstep::actors::{abstract_batch, abstract_leading_without_log};
use fencepost_lockstep::map;
use fencepost_spec::actors::partition::{Pace, Partition};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use std::fmt::Debug;

#[derive(Clone, Debug, Hash)]
pub(in crate::equivalence) struct Pair {
    pub(super) model: Model,
    production: Production,
}

impl Sides for Pair {
    const ACTOR: Actor = Actor::Partition;
    type Move = Move;
    type Input = text::Step;

    fn start(_: &Setting) -> Result<Self, Mismatch> {
        Ok(Self {
            model: Model::new(),
            production: Production::new(),
        })
    }

    fn apply(&mut self, trace: &mut Trace<'_, Self>, step: &Move) -> Result<(), Mismatch> {
        for _ in 0..step.repetitions() {
            let Some(input) = step.input(&self.model) else {
                break;
            };
            let sent = self.step(trace, input)?;
            if let (Input::Produce(request), [Message::VerifyPartition(_)]) = (input, &sent[..])
                && step.is_verified_at_once()
            {
                self.step(trace, self.model.verification(&request, ErrorCode::None))?;
            }
        }
        let log = &self.model.partition;
        if step.is_replicated_at_once() && log.high_watermark < log.log_end {
            self.step(trace, Input::Replicate(log.log_end))?;
        }
        Ok(())
    }

    fn inspect(&self, setting: &Setting) -> Result<u64, Mismatch> {
        let model = units::partition(&self.model.partition);
        let Production {
            partition, disk, ..
        } = &self.production;
        self.compare_log(&model, 0)?;
        let logs = Logs {
            model: &model,
            production: &self.production,
        };
        let fetches = logs.compare_fetches(setting.context().rules)?;
        recovery::compare_snapshot(partition)?;
        // On both sides, replaying an unreplicated batch restores its evicted producer. `Input::NewLeader` compares that.
        if self.model.last_eviction <= Some(self.model.partition.high_watermark) {
            recovery::compare_checkpoint(partition, disk)?;
        }
        Ok(fetches)
    }
}

impl Pair {
    /// Compares one input, and returns the messages.
    fn step(
        &mut self,
        trace: &mut Trace<'_, Self>,
        input: Input,
    ) -> Result<Vec<Message>, Mismatch> {
        let before = &self.model.partition;
        let (offsets, batches_before) = (BaseOffsets::of(&before.log), before.log.len());
        let sequence_error = input
            .batch()
            .map(|it| responses::sequence_error(&trace.setting.context(), before, it));
        trace.inputs.push(text::Step::new(input, &offsets));

        let expected = self.model.step(trace.setting, &input);
        let mut expected = Vec::from_iter(expected.into_iter().map(units::message));
        let mut sent = self.production.step(&input, &offsets)?;
        // The responses of one step go to different requests, so their order does not matter.
        expected.sort_unstable();
        sent.messages.sort_unstable();
        compare_lists("the messages", &expected, &sent.messages, text::message)?;

        let model = units::partition(&self.model.partition);
        self.compare_log(&model, batches_before.min(model.log.len()))?;
        self.compare_state(&model)?;
        if let Input::Marker(_) = input
            && model.log.len() > batches_before
        {
            self.compare_index_entry(&model)?;
        }
        for response in &sent.responses {
            responses::compare(&model.log, sequence_error, response)?;
        }
        Ok(expected)
    }

    /// Compares the batches on disk, after the first `skipped`.
    fn compare_log(&self, model: &Partition, skipped: usize) -> Result<(), Mismatch> {
        let batches = &self.production.disk.batches;
        compare(
            "the number of batches in the log",
            model.log.len(),
            batches.len(),
        )?;
        let records = batches[skipped..].iter().map(abstract_batch);
        let records: Vec<_> = records.collect::<Result<_, _>>()?;
        compare_lists("the log", &model.log[skipped..], &records, text::record)?;
        let end = batches.last().map(RecordBatch::next_offset);
        let end = end.map_or(0, |offset| offset.get());
        compare("the end of the last batch", model.log_end.0.into(), end)
    }

    /// The index entry of a new abort marker also has a last stable offset, which the model's lacks. As in Kafka, it ignores replication.
    fn compare_index_entry(&self, model: &Partition) -> Result<(), Mismatch> {
        let entry = self.production.partition.aborted().iter().last();
        let end = map::offset(model.log_end);
        let Some(entry) = entry.filter(|it| it.last_offset.plus(1) == Some(end)) else {
            return Ok(());
        };
        let first_open = model.producers.iter().filter_map(|it| it.open).min();
        let expected = first_open.map_or(end, map::offset);
        compare(
            "the last stable offset in the transaction index",
            expected,
            entry.last_stable_offset,
        )
    }

    fn compare_state(&self, model: &Partition) -> Result<(), Mismatch> {
        let partition = &self.production.partition;
        let empty = Partition::new(PARTITION, Pace::default());
        let found =
            abstract_leading_without_log(empty, partition, &[]).map_err(Mismatch::failure)?;
        compare("the log end offset", model.log_end.0, found.log_end.0)?;
        compare(
            "the high watermark",
            model.high_watermark.0,
            found.high_watermark.0,
        )?;
        let stable = map::offset(model.last_stable_offset());
        compare(
            "the last stable offset",
            stable,
            partition.last_stable_offset(),
        )?;
        compare_lists(
            "the producer state",
            &model.producers,
            &found.producers,
            text::producer,
        )?;
        compare_lists(
            "the transaction index",
            &model.aborted,
            &found.aborted,
            text::aborted,
        )?;
        compare_lists(
            "the unreplicated transactions",
            &model.unreplicated,
            &found.unreplicated,
            debug,
        )?;
        compare_lists(
            "the verification state",
            &model.verification,
            &found.verification,
            debug,
        )?;
        compare_lists(
            "the batches that await verification",
            &model.parked,
            &found.parked,
            debug,
        )?;
        compare_lists(
            "the responses that await replication",
            &model.waiting,
            &found.waiting,
            debug,
        )
    }
}

fn debug(value: &impl Debug) -> String {
    format!("{value:?}")
}
