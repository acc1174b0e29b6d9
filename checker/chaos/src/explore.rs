//! Generates schedules from the seed.
//!
//! Each schedule has a theme that leaves most actions out. In a mix of everything, a crash would usually erase the stale state
//! that an earlier action has left behind.

use fastrand::Rng;
use itertools::Itertools;

use crate::fault::{Fault, Kind, Position, Step};
use crate::schedule::{Action, Schedule};

/// A schedule sends the input in this many parts.
const ROUNDS: usize = 5;

// The probabilities of a round's choices.
/// Under [`Theme::Anything`]: a fault, a change of instances, and the loss of `{dir}`.
const FAULT: f32 = 0.75;
const REGROUP: f32 = 0.5;
const LOSE_DIR: f32 = 0.25;
/// Half of the input arrives while a request is in flight.
const IN_FLIGHT: f32 = 0.33;
/// The fault lets one request pass. A restarted producer often has to repeat its InitProducerId.
const SECOND_REQUEST: f32 = 0.17;
const SECOND_INIT: f32 = 0.33;
/// The next round starts before the application has recovered.
const HURRY_AFTER_CRASH: f32 = 0.75;
const HURRY_AFTER_ERROR: f32 = 0.25;
/// A delayed marker is that of a changelog.
const CHANGELOG_MARKER: f32 = 0.75;

/// What the schedules for an application can be made of.
#[derive(Debug)]
pub(crate) struct Ingredients {
    /// The faults that apply and are not skipped.
    pub(crate) faults: Vec<Fault>,
    /// The topics that the application writes.
    pub(crate) topics: Vec<String>,
    /// Those that it also reads, such as changelogs.
    pub(crate) state_topics: Vec<String>,
    pub(crate) records: usize,
    /// The number of its transactional producers.
    pub(crate) producers: usize,
    pub(crate) loses_dir: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Theme {
    /// Partitions move to a second instance and back, while the first keeps running.
    RoundTrips,
    /// Crashes follow each other, with new input during each outage.
    Crashes,
    /// One process has to recover from one error after another.
    Errors,
    /// Partitions move while a transaction is undecided or its owner is paused.
    Handovers,
    Anything,
    /// A new process reads its own topic while the last commit to it has no marker.
    EarlyRestore,
    /// The same in another member of the group, whose InitProducerId does not wait for that marker.
    EarlyHandover,
    /// One round trip with most of the input, so that the second instance's share of it fills a batch.
    LongRoundTrip,
}

pub(crate) const THEMES: [Theme; 8] = [
    Theme::RoundTrips,
    Theme::Crashes,
    Theme::Errors,
    Theme::Handovers,
    Theme::Anything,
    Theme::EarlyRestore,
    Theme::EarlyHandover,
    Theme::LongRoundTrip,
];

impl Theme {
    fn includes(self, kind: Kind) -> bool {
        use Kind::*;
        match self {
            Self::RoundTrips | Self::EarlyRestore | Self::EarlyHandover | Self::LongRoundTrip => {
                false
            }
            Self::Crashes => matches!(kind, Kill | DelayedKill),
            Self::Errors => matches!(
                kind,
                AbortableError | TransactionTimeout | SessionTimeout | LostResponse
            ),
            Self::Handovers => matches!(kind, DelayedMarker | Takeover),
            Self::Anything => kind != Error,
        }
    }
}

impl Ingredients {
    /// The first schedules of a seed do not depend on `count`.
    pub(crate) fn schedules(&self, seed: u64, count: usize) -> Vec<Schedule> {
        use Theme::*;
        let mut rng = Rng::with_seed(seed);
        let restores =
            !self.state_topics.is_empty() && self.has(Kind::DelayedMarker) && self.has(Kind::Kill);
        let applies = |theme: &Theme| match theme {
            RoundTrips => self.has(Kind::Rebalance),
            LongRoundTrip => self.has(Kind::Rebalance) && self.records > 0,
            EarlyRestore => restores,
            EarlyHandover => restores && self.has(Kind::Rebalance),
            Crashes | Anything if self.loses_dir => true,
            _ => self.faults.iter().any(|it| theme.includes(it.kind)),
        };
        let mut themes = THEMES.into_iter().filter(applies).collect_vec();
        if self.loses_dir {
            themes.sort_by_key(|it| *it != Crashes);
        }
        let schedules = themes
            .into_iter()
            .cycle()
            .take(count)
            .map(|theme| match theme {
                LongRoundTrip => self.long_round_trip(),
                EarlyRestore | EarlyHandover => self.early_restore(theme, &mut rng),
                _ => self.schedule(theme, &mut rng),
            });
        schedules
            .filter(|it| it.0.iter().any(Action::disturbs))
            .unique_by(Schedule::to_string)
            .collect()
    }

    fn has(&self, kind: Kind) -> bool {
        self.faults.iter().any(|it| it.kind == kind)
    }

    fn long_round_trip(&self) -> Schedule {
        Schedule(vec![
            Action::Input(self.records.div_ceil(ROUNDS), None),
            Action::Wait,
            Action::Join,
            Action::Input((self.records * 2 / 3).max(1), None),
            Action::Wait,
            Action::Leave {
                is_older: false,
                is_graceful: self.has(Kind::Sigterm) && !self.has(Kind::Kill),
            },
        ])
    }

    fn early_restore(&self, theme: Theme, rng: &mut Rng) -> Schedule {
        let input = |count| (count > 0).then_some(Action::Input(count, None));
        let first = self.records.div_ceil(3);
        let write = Fault::new(Kind::DelayedMarker, Some(Step::Produce));
        let delay = Action::Fault(write.on(rng.choice(&self.state_topics).cloned()), 0);
        let mut actions = input(first).into_iter().chain([delay]).collect_vec();
        if theme == Theme::EarlyHandover {
            let kill = Action::Leave {
                is_older: true,
                is_graceful: false,
            };
            actions.extend([Action::Join, kill]);
            actions.extend(input(self.records - first));
        } else {
            actions.push(Action::Restart);
        }
        Schedule(actions)
    }

    fn schedule(&self, theme: Theme, rng: &mut Rng) -> Schedule {
        let mut actions = Vec::new();
        // These are guesses: the application may exit on any error.
        let (mut is_paired, mut has_crashed) = (false, false);
        let even = self.records.div_ceil(ROUNDS).max(1);
        for round in 1..ROUNDS {
            // Stale state shows only if each phase of a round trip has the same keys.
            let count = if theme == Theme::RoundTrips {
                even
            } else {
                rng.usize(1..=even * 5 / 4)
            };
            let fault = self
                .fault(theme, has_crashed, rng)
                .filter(|_| theme != Theme::Anything || rng.f32() < FAULT);
            let kind = fault.as_ref().map(|it| it.kind);
            if self.records > 0 {
                let steps = self
                    .faults
                    .iter()
                    .filter_map(|it| it.step)
                    .filter(|it| *it < Step::InitProducerId);
                let step = rng
                    .choice(steps.collect_vec())
                    .filter(|_| theme != Theme::RoundTrips && rng.f32() < IN_FLIGHT);
                // The first part causes a request, and the second arrives while that is in flight.
                let early = if step.is_some() {
                    count.div_ceil(2)
                } else {
                    count
                };
                actions.push(Action::Input(early, None));
                actions.extend((early < count).then_some(Action::Input(count - early, step)));
            }
            let skip = |fault: &Fault| match (self.records, fault.step) {
                (_, Some(Step::InitProducerId)) => usize::from(rng.f32() < SECOND_INIT),
                (0, _) => rng.usize(..3),
                // Each producer sends one such request per batch.
                _ if self.producers > 1 => rng.usize(..self.producers.min(4)),
                _ => usize::from(rng.f32() < SECOND_REQUEST),
            };
            actions.extend(
                fault
                    .as_ref()
                    .map(skip)
                    .zip(fault)
                    .map(|(skip, it)| Action::Fault(it, skip)),
            );
            has_crashed = matches!(kind, Some(Kind::Kill | Kind::DelayedKill | Kind::Sigterm));
            is_paired = kind.is_some_and(Kind::starts_instance) || (is_paired && !has_crashed);
            let hurry = if has_crashed {
                HURRY_AFTER_CRASH
            } else {
                HURRY_AFTER_ERROR
            };
            let is_hurried = kind.is_some() && rng.f32() < hurry;
            if self.records > 0 && !is_hurried && kind != Some(Kind::DelayedMarker) {
                actions.push(Action::Wait);
            }
            let regroups = match theme {
                Theme::RoundTrips | Theme::Handovers => true,
                Theme::Crashes
                | Theme::Errors
                | Theme::EarlyRestore
                | Theme::EarlyHandover
                | Theme::LongRoundTrip => false,
                Theme::Anything => rng.f32() < REGROUP,
            };
            let loses_dir = match theme {
                Theme::Crashes => round == ROUNDS / 2,
                Theme::Anything => rng.f32() < LOSE_DIR,
                Theme::RoundTrips
                | Theme::Errors
                | Theme::Handovers
                | Theme::EarlyRestore
                | Theme::EarlyHandover
                | Theme::LongRoundTrip => false,
            };
            if loses_dir && self.loses_dir {
                actions.extend([Action::Wait, Action::LoseDir]);
                actions.dedup();
                (is_paired, has_crashed) = (false, true);
            } else if regroups && is_paired {
                let is_older = theme != Theme::RoundTrips && rng.bool();
                let is_graceful = self.has(Kind::Sigterm) && (!self.has(Kind::Kill) || rng.bool());
                actions.push(Action::Leave {
                    is_older,
                    is_graceful,
                });
                is_paired = false;
            } else if regroups && self.has(Kind::Rebalance) {
                actions.push(Action::Join);
                is_paired = true;
            } else if regroups && self.has(Kind::Kill) {
                actions.push(Action::Restart);
                has_crashed = true;
            }
        }
        Schedule(actions)
    }

    /// Only an instance that has just started initializes producers and restores state.
    fn fault(&self, theme: Theme, has_crashed: bool, rng: &mut Rng) -> Option<Fault> {
        let mut faults = self.faults.clone();
        faults.retain(|it| {
            it.position == Position::Usual
                && it
                    .step
                    .is_some_and(|it| has_crashed || it != Step::InitProducerId)
        });
        if has_crashed
            && self.has(Kind::Kill)
            && theme.includes(Kind::Kill)
            && !self.state_topics.is_empty()
            && rng.bool()
        {
            let kill = Fault::new(Kind::Kill, Some(Step::Fetch));
            return Some(kill.on(rng.choice(&self.state_topics).cloned()));
        }
        // Choosing the kind first gives those with few requests an equal chance.
        let kinds = faults
            .iter()
            .map(|it| it.kind)
            .unique()
            .filter(|it| theme.includes(*it));
        let kind = rng.choice(kinds.collect_vec())?;
        // Client libraries absorb many of the other errors.
        let is_abortable = theme == Theme::Errors && self.has(Kind::AbortableError) && rng.bool();
        let kind = if is_abortable {
            Kind::AbortableError
        } else {
            kind
        };
        faults.retain(|it| it.kind == kind);
        let fault = rng.choice(faults)?;
        if kind == Kind::DelayedMarker
            && !self.state_topics.is_empty()
            && rng.f32() < CHANGELOG_MARKER
        {
            // The next owner of a partition has to wait for this marker.
            let write = Fault::new(kind, Some(Step::Produce));
            return Some(write.on(rng.choice(&self.state_topics).cloned()));
        }
        let needs_topic = fault.step == Some(Step::Produce) && self.topics.len() > 1;
        Some(if needs_topic {
            fault.on(rng.choice(&self.topics).cloned())
        } else {
            fault
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schedules_have_only_the_selected_faults_and_replay_from_their_text() {
        let mut rng = Rng::with_seed(1);
        for seed in 0..300 {
            let kinds = crate::fault::KINDS
                .map(|it| it.0)
                .into_iter()
                .filter(|_| rng.bool())
                .collect_vec();
            let ingredients = Ingredients {
                faults: Fault::catalogue()
                    .into_iter()
                    .filter(|it| kinds.contains(&it.kind))
                    .collect(),
                topics: vec!["out".to_owned(), "log".to_owned()],
                state_topics: vec!["log".to_owned()],
                records: rng.usize(..50),
                producers: rng.usize(..3),
                loses_dir: rng.bool(),
            };
            let schedules = ingredients.schedules(seed, THEMES.len());
            let has = |action| schedules.iter().any(|it| it.0.contains(action));
            assert_eq!(has(&Action::LoseDir), ingredients.loses_dir);
            assert_eq!(has(&Action::Join), kinds.contains(&Kind::Rebalance));
            for schedule in &schedules {
                let text = schedule.to_string();
                assert_eq!(
                    text.split_once(':').unwrap().1.parse().as_ref(),
                    Ok(schedule)
                );
                let is_selected = |action: &Action| !matches!(action, Action::Fault(it, _) if !kinds.contains(&it.kind));
                assert!(schedule.0.iter().all(is_selected), "{text}");
            }
        }
    }
}
