//! A sequence of actions in one run, and its text, such as `schedule:input=5+wait+join+input=9+kill@EndTxn`.

use std::fmt;
use std::str::FromStr;

use itertools::Itertools;

use crate::fault::{Fault, KINDS, Step};

/// The selector of all seeded schedules, and the prefix of each one's text.
pub(crate) const SCHEDULE: &str = "schedule";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    /// Sends this many records: at once, or while the next request of this type is held.
    Input(usize, Option<Step>),
    /// Waits until the application has processed the input so far.
    Wait,
    /// Starts a second instance.
    Join,
    /// Ends one of two instances.
    Leave { is_older: bool, is_graceful: bool },
    /// Kills every instance, and starts one.
    Restart,
    /// The same, and `{dir}` is lost meanwhile.
    LoseDir,
    /// Injects a fault, after letting this many matching requests of any instance pass.
    Fault(Fault, usize),
}

#[rustfmt::skip]
const NAMED: [(&str, Action); 8] = [
    ("wait", Action::Wait),
    ("join", Action::Join),
    ("kill-older", Action::Leave { is_older: true, is_graceful: false }),
    ("kill-newer", Action::Leave { is_older: false, is_graceful: false }),
    ("sigterm-older", Action::Leave { is_older: true, is_graceful: true }),
    ("sigterm-newer", Action::Leave { is_older: false, is_graceful: true }),
    ("restart", Action::Restart),
    ("lose-dir", Action::LoseDir),
];

/// The input that no action sends follows at the end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Schedule(pub(crate) Vec<Action>);

impl Action {
    pub(crate) fn disturbs(&self) -> bool {
        !matches!(self, Self::Input(..) | Self::Wait)
    }

    fn parse(text: &str) -> Option<Self> {
        if let Some((_, action)) = NAMED.into_iter().find(|it| it.0 == text) {
            return Some(action);
        }
        if let Some(error) = Fault::errors().find(|it| it.to_string() == text) {
            return Some(Self::Fault(error, 0));
        }
        let mut parts = text.split(':');
        let head = parts.next()?;
        let (name, step) = match head.split_once('@') {
            Some((name, step)) => (
                name,
                Some(Step::ALL.into_iter().find(|it| format!("{it:?}") == step)?),
            ),
            None => (head, None),
        };
        if let Some(count) = name.strip_prefix("input=").filter(|_| head == text) {
            return Some(Self::Input(count.parse().ok()?, step));
        }
        let kind = KINDS.into_iter().find(|it| it.1 == name)?.0;
        let (mut fault, mut skip) = (
            Fault::new(kind, Some(step.filter(|it| kind.applies_at(*it))?)),
            0,
        );
        for part in parts {
            match part.split_once('=')? {
                ("on", topic) if matches!(step?, Step::Produce | Step::Fetch) => {
                    fault.topic = Some(topic.to_owned())
                }
                ("skip", count) => skip = count.parse().ok()?,
                _ => return None,
            }
        }
        Some(Self::Fault(fault, skip))
    }
}

impl Schedule {
    /// The number of records that have been sent after each [`Action::Input`].
    pub(crate) fn cuts(&self) -> impl Iterator<Item = usize> {
        let mut sent = 0_usize;
        self.0.iter().filter_map(move |action| {
            let Action::Input(count, _) = action else {
                return None;
            };
            sent = sent.saturating_add(*count);
            Some(sent)
        })
    }

    /// The same input, without anything that disturbs the application.
    pub(crate) fn calm(&self) -> Self {
        Self(self.0.iter().filter(|it| !it.disturbs()).cloned().collect())
    }

    /// Removes disturbances, in halves and then one by one, as long as the rest `fails`. Then tries to remove the calm end.
    pub(crate) fn shrink(mut self, mut fails: impl FnMut(&Self) -> bool) -> Self {
        let disturbances =
            |schedule: &Self| schedule.0.iter().positions(Action::disturbs).collect_vec();
        for size in [(disturbances(&self).len() / 2).max(1), 1]
            .into_iter()
            .dedup()
        {
            // Going backwards keeps the remaining indices valid.
            for chunk in disturbances(&self).rchunks(size) {
                let kept = self
                    .0
                    .iter()
                    .enumerate()
                    .filter(|it| !chunk.contains(&it.0));
                let smaller = Self(kept.map(|it| it.1.clone()).collect());
                if smaller.0.iter().any(Action::disturbs) && fails(&smaller) {
                    self = smaller;
                }
            }
        }
        let end = disturbances(&self).last().map_or(0, |it| it + 2);
        let shorter = Self(self.0.iter().take(end).cloned().collect());
        if shorter != self && fails(&shorter) {
            shorter
        } else {
            self
        }
    }
}

impl fmt::Display for Action {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Input(count, None) => write!(out, "input={count}"),
            Self::Input(count, Some(step)) => write!(out, "input={count}@{step:?}"),
            Self::Fault(fault, 0) => write!(out, "{fault}"),
            Self::Fault(fault, skip) => write!(out, "{fault}:skip={skip}"),
            _ => NAMED
                .iter()
                .filter(|it| it.1 == *self)
                .try_for_each(|it| out.write_str(it.0)),
        }
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{SCHEDULE}:{}", self.0.iter().format("+"))
    }
}

impl FromStr for Schedule {
    type Err = String;

    /// Parses the text after the prefix.
    fn from_str(text: &str) -> Result<Self, String> {
        let action = |word| {
            Action::parse(word).ok_or_else(|| {
                let names = NAMED.map(|it| it.0).join(", ");
                format!("unknown action {word:?}; expected input=N[@REQUEST], KIND@REQUEST[:on=TOPIC][:skip=N], {names}")
            })
        };
        text.split('+').map(action).try_collect().map(Self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shrinking_keeps_only_the_disturbances_that_the_failure_needs() {
        let text = "input=3+restart+join+kill@Produce:on=t:skip=1+input=2@EndTxn+kill-newer+input=1+wait+lose-dir+input=4";
        let needed = [Action::Join, Action::parse("kill-newer").unwrap()];
        let schedule: Schedule = text.parse().unwrap();
        assert_eq!(
            schedule
                .shrink(|it| needed.iter().all(|action| it.0.contains(action)))
                .to_string(),
            "schedule:input=3+join+input=2@EndTxn+kill-newer+input=1"
        );
        for wrong in [
            "",
            "wait+",
            "input=-1",
            "input=1:skip=1",
            "kill",
            "abortable-error@EndTxn",
            "kill@EndTxn:on=t",
        ] {
            assert!(wrong.parse::<Schedule>().is_err(), "{wrong}");
        }
    }
}
