//! How a run's input is divided into waves. Each wave is sent when the application has processed the previous one.

use std::collections::VecDeque;

use itertools::Itertools;

use super::Input;

/// The indices of each wave's records. The order within a partition never changes.
pub(crate) type Waves = VecDeque<Vec<usize>>;

/// The order of partitions in a control run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Order {
    Ascending,
    Descending,
}

impl Input {
    /// The table, then about `count` waves. The record at the index `isolated` gets a wave of its own.
    pub(crate) fn waves(&self, count: usize, isolated: Option<usize>) -> Waves {
        let length = self.records.len() - self.table;
        // Related records often come in pairs, or in other small groups. State survives a wave only if a group is split.
        let periods: &[usize] = match length / count {
            ..2 => &[],
            2..6 => &[2],
            6.. => &[2, 3, 5],
        };
        let splits_groups =
            |cut: &usize| *cut == 0 || periods.iter().all(|it| !cut.is_multiple_of(*it));
        let cuts =
            (0..count).filter_map(|it| ((it * length).div_ceil(count)..length).find(splits_groups));
        let cuts = cuts.map(|it| self.table + it);
        self.cut(cuts.chain(isolated.into_iter().flat_map(|it| [it, it + 1])))
    }

    /// Cuts the input at `barriers`, and sends the waves from the index `first` on one partition at a time.
    ///
    /// Between two barriers, an application can meet the partitions in any order. These are the two extremes.
    pub(crate) fn by_partition(&self, barriers: &[usize], first: usize, order: Order) -> Waves {
        const MAX_PARTS: usize = 4;
        let mut schedule = Waves::new();
        for wave in self.cut(barriers.iter().copied().chain([self.table])) {
            if wave[0] < first.max(self.table) {
                schedule.push_back(wave);
                continue;
            }
            let parts = wave
                .into_iter()
                .into_group_map_by(|it| &self.records[*it].0);
            let mut parts = parts.into_iter().sorted().map(|it| it.1).collect_vec();
            if order == Order::Descending {
                parts.reverse();
            }
            let chunks = parts.chunks(parts.len().div_ceil(MAX_PARTS));
            schedule.extend(chunks.map(<[_]>::concat));
        }
        schedule
    }

    pub(crate) fn cut(&self, cuts: impl Iterator<Item = usize>) -> Waves {
        let end = self.records.len();
        let cuts = cuts.chain([0, end]).map(|it| it.min(end)).sorted().dedup();
        cuts.tuple_windows()
            .map(|(from, to)| (from..to).collect())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::InputRecord;

    #[test]
    fn every_schedule_gives_each_record_the_same_offset() {
        let mut rng = fastrand::Rng::with_seed(1);
        let topics = ["a", "b"].map(String::from);
        for _ in 0..200 {
            let records = InputRecord::sample(rng.u32(1..30));
            let input = Input::new(&records, &topics[..rng.usize(1..=2)], rng.i32(1..6)).unwrap();
            let logs = |schedule: Waves| {
                assert!(schedule.iter().all(|it| !it.is_empty()));
                let indices = schedule.into_iter().flatten();
                indices.into_group_map_by(|it| &input.records[*it].0)
            };
            let expected = logs([(0..input.records.len()).collect()].into());
            let [a, b, c] = [0; 3].map(|_| rng.usize(..70));
            assert_eq!(logs(input.waves(a % 13 + 1, Some(b))), expected);
            for order in [Order::Ascending, Order::Descending] {
                assert_eq!(logs(input.by_partition(&[a, b], c, order)), expected);
            }
        }
    }
}
