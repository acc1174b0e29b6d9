//! `--shard I/N`: splits the runs of a command over the jobs of a CI matrix.

use crate::exit::Failure;
use std::fmt;
use std::str::FromStr;

/// One of `count` disjoint parts, numbered from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shard {
    index: usize,
    count: usize,
}

impl Shard {
    /// This shard's runs. They are dealt round-robin, because neighbouring runs have similar sizes.
    ///
    /// # Errors
    /// If there is none: a job that checks nothing must not pass.
    pub fn select<T>(self, runs: Vec<T>) -> Result<Vec<T>, Failure> {
        let total = runs.len();
        if total < self.index {
            return Err(Failure::Usage(format!(
                "shard {self} is empty; expected N to be at most {total}, the number of runs"
            )));
        }
        let own = runs.into_iter().skip(self.index - 1).step_by(self.count);
        Ok(own.collect())
    }

    /// The first shard also does the work that cannot be split.
    pub fn is_first(self) -> bool {
        self.index == 1
    }
}

impl FromStr for Shard {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (index, count) = text.split_once('/').unwrap_or_default();
        match (index.parse(), count.parse()) {
            (Ok(index), Ok(count)) if (1..=count).contains(&index) => Ok(Self { index, count }),
            _ => Err("expected I/N with I from 1 to N, as in 1/4"),
        }
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.index, self.count)
    }
}
