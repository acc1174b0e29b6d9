//! Both group coordinators after the same inputs.

use super::input::{Election, Fetch, GROUPS, Input, UNKNOWN};
use super::model::Model;
use super::moves::Move;
use super::production::Production;
use super::{text, translate};
use crate::equivalence::forms::Retained;
use crate::equivalence::mismatch::{Mismatch, compare, compare_lists};
use crate::equivalence::search::{Sides, Trace};
use crate::equivalence::setting::Setting;
use crate::equivalence::summary::Actor;
use fencepost_lockstep::map::{self, Unmapped};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::types::Identity;
use itertools::{Itertools, iproduct};
use std::sync::LazyLock;

/// All partitions, every subset in every order, and a list with an unknown and a repeated partition.
static FETCHED: LazyLock<Vec<Option<Vec<usize>>>> = LazyLock::new(|| {
    let subsets = (0..=UNKNOWN).flat_map(|size| (0..UNKNOWN).permutations(size));
    let lists = subsets.chain([vec![1, UNKNOWN, 0, 1]]);
    lists.map(Some).chain([None]).collect()
});

#[derive(Clone, Debug, Hash)]
pub(in crate::equivalence) struct Pair {
    pub(super) model: Model,
    production: Production,
}

impl Sides for Pair {
    const ACTOR: Actor = Actor::Group;
    type Move = Move;
    type Input = Input;

    fn start(_: &Setting) -> Result<Self, Mismatch> {
        Ok(Self {
            model: Model::new(),
            production: Production::new()?,
        })
    }

    fn apply(&mut self, trace: &mut Trace<'_, Self>, step: &Move) -> Result<(), Mismatch> {
        let Some(input) = step.input(&self.model) else {
            return Ok(());
        };
        // The record of a generation is replicated at once, and so are the batches before it.
        if let Input::Rebalance(_) = input {
            self.replicate_all(trace)?;
        }
        let unverified = self.model.unverified.len();
        self.step(trace, input)?;
        if step.is_verified_at_once()
            && let Some(commit) = self.model.unverified.get(unverified)
        {
            self.step(trace, Input::Verified(commit.clone(), ErrorCode::None))?;
        }
        if step.is_replicated_at_once() {
            self.replicate_all(trace)?;
        }
        Ok(())
    }

    fn inspect(&self, setting: &Setting) -> Result<u64, Mismatch> {
        let fetches = self.clone().compare_fetches(setting)?;
        let reload = Input::NewLeader(Retained::WholeLog, Election::Restarted);
        self.compare_reload(setting, &reload)
            .map_err(|it| it.during(reload))?;
        Ok(fetches)
    }
}

impl Pair {
    fn replicate_all(&mut self, trace: &mut Trace<'_, Self>) -> Result<(), Mismatch> {
        match self.model.unreplicated_batches() {
            0 => Ok(()),
            batches => self.step(trace, Input::Replicate(batches)),
        }
    }

    fn step(&mut self, trace: &mut Trace<'_, Self>, input: Input) -> Result<(), Mismatch> {
        let result = self.compare_outputs(trace.setting, &input);
        trace.inputs.push(input);
        result.and_then(|()| self.compare_state())
    }

    fn compare_outputs(&mut self, setting: &Setting, input: &Input) -> Result<(), Mismatch> {
        let mut expected = self.model.step(&setting.context(), input);
        let mut sent = self.production.step(input)?;
        // The outputs of one step belong to different requests, so their order does not matter.
        expected.sort_unstable();
        sent.sort_unstable();
        compare_lists("the messages", &expected, &sent, text::output)
    }

    fn compare_state(&self) -> Result<(), Mismatch> {
        let coordinator = &self.production.coordinator;
        let mut expected = self.model.offsets();
        let mut stored = translate::stored_offsets(coordinator.offsets())?;
        expected.sort_unstable();
        stored.sort_unstable();
        compare_lists("the offsets", &expected, &stored, text::stored_offset)?;
        for (index, group) in self.model.groups.iter().enumerate() {
            let generation = self.production.group(index)?.generation();
            let generation = generation.map_or(0, |it| it.get());
            compare("the generation", group.generation.0.into(), generation)?;
        }
        let expected = self.model.log.producers.iter();
        let expected =
            expected.map(|it| (Identity::new(it.producer_id, it.epoch), it.open.is_some()));
        let producers = coordinator
            .partition()
            .producers()
            .iter()
            .map(|(id, state)| {
                let identity = Identity::new(
                    map::spec_producer_id(id)?,
                    map::spec_producer_epoch(state.epoch),
                );
                Ok((identity, state.current_txn_first_offset.is_some()))
            });
        let producers: Vec<_> = producers.collect::<Result<_, Unmapped>>()?;
        compare_lists(
            "the producer state",
            &Vec::from_iter(expected),
            &producers,
            text::producer,
        )
    }

    /// Sends every OffsetFetch, and then replicates the log, which releases the responses that wait.
    fn compare_fetches(mut self, setting: &Setting) -> Result<u64, Mismatch> {
        let requests = iproduct!(0..GROUPS.len(), [false, true], FETCHED.iter());
        let mut count = 0;
        for (tag, (group, require_stable, partitions)) in (self.model.unused_tag()..).zip(requests)
        {
            let fetch = Input::Fetch(Fetch {
                tag,
                group,
                partitions: partitions.clone(),
                require_stable,
            });
            self.compare_outputs(setting, &fetch)
                .map_err(|it| it.during(fetch))?;
            count += 1;
        }
        while self.model.unreplicated_batches() > 0 {
            self.compare_outputs(setting, &Input::Replicate(1))
                .map_err(|it| {
                    it.during("every OffsetFetch is sent, and the log is replicated batch by batch")
                })?;
        }
        Ok(count)
    }

    /// A reload must also restore what the model lacks, such as each offset's position in the log.
    fn compare_reload(&self, setting: &Setting, reload: &Input) -> Result<(), Mismatch> {
        let mut reloaded = self.clone();
        reloaded.compare_outputs(setting, reload)?;
        reloaded.compare_state()?;
        let [before, after] = [self, &reloaded].map(|it| [it.production.coordinator.offsets()]);
        compare_lists("the stored offsets", &before, &after, |it| {
            format!("{it:?}")
        })
    }
}
