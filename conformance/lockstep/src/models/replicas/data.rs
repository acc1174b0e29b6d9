//! The followers of data partition 0.

use crate::Mismatch;
use crate::actors::{Difference, Replica};
use crate::map::{self, normal_partition};
use crate::report::mismatch::same;
use fencepost::types::LeaderEpoch;
use fencepost_spec_models::replicas::{Event, State};
use std::collections::BTreeMap;

/// By replica number.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Followers(BTreeMap<u8, Replica>);

impl Followers {
    pub(super) fn new(leader: &Replica, initial: &State) -> Self {
        let followers = initial.data_followers().iter();
        Self(
            followers
                .map(|follower| (follower.number, leader.new_follower()))
                .collect(),
        )
    }

    /// Each follower that the model has changed fetches as far as the model's has.
    pub(super) fn fetch(
        &mut self,
        leader: &Replica,
        (before, after): (&State, &State),
    ) -> Result<(), Difference> {
        for model in after.data_followers() {
            if !before
                .data_followers()
                .iter()
                .any(|other| other.log == model.log && other.number == model.number)
            {
                let end = map::offset(model.log.log_end);
                self.get(model.number)?.fetch_from(leader, end)?;
            }
        }
        Ok(())
    }

    /// Takes a replica's step. In an election, `leader` becomes the new leader.
    pub(super) fn take(
        &mut self,
        leader: &mut Replica,
        (number, event): (u8, Event),
        (before, after): (&State, &State),
    ) -> Result<(), Difference> {
        match event {
            Event::Elect | Event::ElectUnclean => self.elect(leader, number)?,
            Event::Clean => {
                let ends = before
                    .data_followers()
                    .iter()
                    .map(|follower| follower.log.log_end);
                let lowest = ends.fold(before.world.partitions[0].log_end, Ord::min);
                let replica = self.0.get_mut(&number).unwrap_or(leader);
                replica.clean(None, map::offset(lowest))?;
            }
            _ => self.fetch(leader, (before, after))?,
        }
        if after.data_followers().is_empty() {
            self.0.clear();
        }
        Ok(())
    }

    fn elect(&mut self, leader: &mut Replica, number: u8) -> Result<(), Difference> {
        let old_number = (0..)
            .find(|number| !self.0.contains_key(number))
            .unwrap_or(0);
        let epoch = LeaderEpoch::new(leader.leader_epoch()?.get() + 1);
        let old = std::mem::replace(leader, self.get(number)?.clone());
        self.0.remove(&number);
        self.0.insert(old_number, old);
        leader.become_leader(epoch)?;
        let mut followers = self.0.values_mut();
        followers.try_for_each(|follower| follower.become_follower(leader))
    }

    /// Compares each follower's log, high watermark, producer state and aborted transactions.
    pub(super) fn compare(&self, model: &State) -> Result<(), Mismatch> {
        for (model, follower) in model.data_followers().iter().zip(self.0.values()) {
            let expected = normal_partition(&model.log, false);
            let what = format_args!("p0-replica/{}", model.number);
            same(what, expected, follower.abstract_state()?)?;
        }
        Ok(())
    }

    fn get(&mut self, number: u8) -> Result<&mut Replica, Difference> {
        let missing = || Difference::Missing(format!("follower {number}"));
        self.0.get_mut(&number).ok_or_else(missing)
    }
}
