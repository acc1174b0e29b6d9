//! Finds the mutants that a check kills, by group testing.
//!
//! Most checks kill none of the remaining mutants, so these are enabled together, and a failing group is bisected. A mutant is
//! killed only if the check fails twice with it alone, and passes without any. One mutant may mask another, which can only lower
//! the score.

use std::collections::{BTreeMap, BTreeSet};

use crate::Result;
use crate::process::{Check, Run};

/// Runs a check with these mutants enabled.
pub(crate) type Runner<'a> = &'a dyn Fn(&Check, &[usize]) -> Result<Run>;

/// The check that killed a mutant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Kill {
    pub check: String,
    pub failure: String,
}

pub(crate) struct Search<'a> {
    runner: Runner<'a>,
    /// The surviving mutants. Those of one group are enabled together.
    groups: Vec<Vec<usize>>,
    group_size: usize,
    pub kills: BTreeMap<usize, Kill>,
    pub reached: BTreeSet<usize>,
    pub differed: BTreeSet<usize>,
    /// Checks that fail without a mutant.
    pub invalid_checks: Vec<Kill>,
}

impl<'a> Search<'a> {
    pub(crate) fn new(runner: Runner<'a>, mutants: &[usize], group_size: usize) -> Self {
        Self {
            runner,
            groups: grouped(mutants, group_size),
            group_size,
            kills: BTreeMap::new(),
            reached: BTreeSet::new(),
            differed: BTreeSet::new(),
            invalid_checks: Vec::new(),
        }
    }

    pub(crate) fn apply(&mut self, check: &Check) -> Result<()> {
        let kills = self.kills.len();
        let mut calibrated: Option<Check> = None;
        // The mutants that differed in a passing run. A group without any would repeat that run.
        let mut relevant: Option<BTreeSet<usize>> = None;
        let mut index = 0;
        while let Some(group) = self.groups.get(index).cloned() {
            let is_relevant = |it| relevant.as_ref().is_none_or(|set| set.contains(it));
            if !group.iter().any(is_relevant) {
                index += 1;
                continue;
            }
            let run = self.run(calibrated.as_ref().unwrap_or(check), &group)?;
            if run.failure.is_none() {
                relevant.get_or_insert_default().extend(run.differed);
                index += 1;
                continue;
            }
            if calibrated.is_none() {
                calibrated = self.calibrate(check)?;
            }
            let Some(check) = &calibrated else {
                return Ok(());
            };
            let suspects =
                Vec::from_iter(group.iter().copied().filter(|it| run.differed.contains(it)));
            let conflicting = self.bisect(check, &suspects)?;
            let is_unexplained =
                |it: &usize| !self.kills.contains_key(it) && !conflicting.contains(it);
            self.groups[index].retain(is_unexplained);
            if !conflicting.is_empty() {
                self.groups
                    .resize(self.groups.len().max(index + 2), Vec::new());
                self.groups[index + 1].extend(conflicting);
            }
            // Otherwise the rest runs again, because the failure may have preceded their sites.
            if self.groups[index].len() == group.len() {
                index += 1;
            }
        }
        // Every group costs a run of each later check.
        if self.kills.len() > kills {
            let mut survivors = self.groups.concat();
            survivors.sort_unstable();
            self.groups = grouped(&survivors, self.group_size);
        }
        Ok(())
    }

    fn run(&mut self, check: &Check, mutants: &[usize]) -> Result<Run> {
        let run = (self.runner)(check, mutants)?;
        // After a failure, a site may have been reached only because of another mutant.
        if run.failure.is_none() {
            self.reached.extend(&run.reached);
            self.differed.extend(&run.differed);
        }
        Ok(run)
    }

    /// Runs the check without a mutant. If it passes, returns it with a time limit that only a hang exceeds.
    fn calibrate(&mut self, check: &Check) -> Result<Option<Check>> {
        let with_limit = |cpu_seconds| Check {
            cpu_seconds,
            ..check.clone()
        };
        let run = self.run(&with_limit(20 * check.cpu_seconds), &[])?;
        if let Some(failure) = run.failure {
            let check = check.name.clone();
            self.invalid_checks.push(Kill { check, failure });
            return Ok(None);
        }
        Ok(Some(with_limit(1 + (5 * run.elapsed).as_secs())))
    }

    /// Records which of the mutants fail the check alone. If they fail it only together, returns some that must leave the group.
    fn bisect(&mut self, check: &Check, mutants: &[usize]) -> Result<Vec<usize>> {
        if mutants.is_empty() {
            return Ok(Vec::new());
        }
        let run = self.run(check, mutants)?;
        if run.failure.is_none() {
            return Ok(Vec::new());
        }
        let suspects = Vec::from_iter(
            mutants
                .iter()
                .copied()
                .filter(|it| run.differed.contains(it)),
        );
        if let [mutant] = suspects[..] {
            let patient = Check {
                cpu_seconds: 4 * check.cpu_seconds,
                ..check.clone()
            };
            if let Some(failure) = self.run(&patient, &suspects)?.failure {
                let check = check.name.clone();
                self.kills.insert(mutant, Kill { check, failure });
            }
            return Ok(Vec::new());
        }
        let kills = self.kills.len();
        let (first, second) = suspects.split_at(suspects.len() / 2);
        let mut conflicting = self.bisect(check, first)?;
        conflicting.extend(self.bisect(check, second)?);
        if conflicting.is_empty() && self.kills.len() == kills {
            conflicting.extend(first);
        }
        Ok(conflicting)
    }
}

/// Neighbours in the source are the likeliest to mask each other, so they go to different groups.
fn grouped(mutants: &[usize], size: usize) -> Vec<Vec<usize>> {
    let count = mutants.len().div_ceil(size);
    let group = |first| mutants[first..].iter().copied().step_by(count).collect();
    (0..count).map(group).collect()
}
