//! Decides which generations have expired. Their times come from the brokers' clocks, any of which may be wrong.

use std::collections::BTreeSet;
use std::time::Duration;

use itertools::Itertools;

use super::manifest::Generation;

const DAY_MS: i64 = 86_400_000;

/// The numbers of the generations to prune. Those of the last day stay, and before that the first of each day (UTC).
/// The last two always stay.
pub(super) fn expired(generations: &[Generation], keep: Option<Duration>) -> BTreeSet<u64> {
    let keep_ms = keep.map_or(7 * DAY_MS, |keep| {
        keep.as_millis().try_into().unwrap_or(i64::MAX)
    });
    let mut previous_day = None;
    let mut expired = BTreeSet::new();
    for (generation, (age, successor_age)) in generations
        .iter()
        .zip(ages(generations).into_iter().tuple_windows())
    {
        let day = Some(generation.unix_ms / DAY_MS);
        let is_first_of_day = day != previous_day;
        previous_day = day;
        let is_wanted = age <= keep_ms && (age <= DAY_MS || is_first_of_day);
        // Its successor may be a backup of a cluster whose wrong clock has just made retention delete every record.
        let was_just_replaced = successor_age < keep_ms.clamp(1, DAY_MS);
        if !is_wanted && !was_just_replaced {
            expired.insert(generation.number);
        }
    }
    expired
}

/// The milliseconds from each generation to the newest. A gap between two counts as at most a day, or as the usual gap of a less
/// frequent schedule. Otherwise one jump of a clock, or one long pause, would expire the whole history.
fn ages(generations: &[Generation]) -> Vec<i64> {
    let pairs = generations.iter().tuple_windows();
    let mut gaps =
        Vec::from_iter(pairs.map(|(one, next)| next.unix_ms.saturating_sub(one.unix_ms)));
    // The newest gap must not raise its own limit.
    let earlier_gaps = &gaps[..gaps.len().saturating_sub(1)];
    let limit = median(&gaps).min(median(earlier_gaps)).max(DAY_MS);
    // The generations just before a jump ahead are the last good ones. If it counted as a day, they would be thinned at once.
    let is_jump = |gap: &&mut i64| gap.saturating_abs() > limit.saturating_mul(2);
    if let Some(latest_jump) = gaps.iter_mut().rfind(is_jump) {
        *latest_jump = (*latest_jump).min(0);
    }
    let mut ages = vec![0_i64; generations.len()];
    let mut sum = 0_i64;
    for (index, gap) in gaps.into_iter().enumerate().rev() {
        // A jump back cancels a jump ahead, as when the leadership alternates between a right and a wrong clock.
        sum = sum.saturating_add(gap.clamp(-limit, limit));
        // If the last generation before a jump back were younger than its successors, it would outlive them all.
        ages[index] = sum.max(ages[index + 1]);
    }
    ages
}

/// The lower one, or 0 of no values.
fn median(values: &[i64]) -> i64 {
    let middle = values.len().saturating_sub(1) / 2;
    values.iter().copied().sorted().nth(middle).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use itertools::iproduct;

    use super::*;

    const HOUR_MS: i64 = 3_600_000;

    /// Takes a backup and prunes. The generation's number is the true hour, which pruning never interprets.
    fn back_up(generations: &mut Vec<Generation>, hour: u64, clock: i64, keep_hours: Option<u64>) {
        generations.push(Generation {
            number: hour,
            unix_ms: clock.saturating_mul(HOUR_MS),
            total_bytes: 0,
            indexes: Vec::new(),
        });
        let expired = expired(generations, keep_hours.map(Duration::from_hours));
        generations.retain(|generation| !expired.contains(&generation.number));
    }

    fn numbers(generations: &[Generation]) -> Vec<u64> {
        Vec::from_iter(generations.iter().map(|generation| generation.number))
    }

    /// The hours whose generations are left after a backup at each of them.
    fn kept(hours: impl IntoIterator<Item = u64>, keep_hours: Option<u64>) -> Vec<u64> {
        let mut generations = Vec::new();
        for hour in hours {
            back_up(&mut generations, hour, hour.cast_signed(), keep_hours);
        }
        numbers(&generations)
    }

    #[test]
    fn the_last_day_stays_whole_and_earlier_days_keep_one_generation() {
        let since = |first: u64| Vec::from_iter((first..=216).step_by(24).chain(221..=245));
        assert_eq!(kept(0..=245, None), since(96));
        assert_eq!(kept(0..=245, Some(72)), since(192));
        assert_eq!(kept(0..=245, Some(2)), [243, 244, 245]);
        assert_eq!(kept(0..=245, Some(0)), [244, 245]);
        assert_eq!(kept([0, 1, 1000, 1001], None), [0, 1, 1000, 1001]);
        assert_eq!(kept([0, 1, 1000], Some(2)), [0, 1, 1000]);
        assert_eq!(
            kept([0, 1, 2, 3, 8760, 8761], None),
            [0, 1, 2, 3, 8760, 8761]
        );
        let weekly = || (0..=1680).step_by(168);
        assert_eq!(kept(weekly(), None), [1512, 1680]);
        assert_eq!(kept(weekly(), Some(400)), [1344, 1512, 1680]);
    }

    /// Which backups, counted from the first that may be affected, have a wrong clock.
    const EPISODES: [fn(u64) -> bool; 5] = [
        |_| true,
        |run| run == 0,
        |run| run < 5,
        |run| run < 12 && run % 2 == 0,
        |run| run < 12 && run % 3 != 2,
    ];

    /// The oracle knows only the true time. A wrong clock may shorten or prolong the history by two steps, each a day or a period.
    #[test]
    fn no_clock_and_no_option_erases_the_history() {
        let periods = [5_u64, 24, 168];
        let keeps = [None, Some(0), Some(2), Some(24), Some(96), Some(720)];
        let errors = [-8760, -60, 3, 30, 200, 8760, i64::MAX / 2];
        let right_runs = [1_u64, 2, 3, 40];
        for (period, keep_hours, error, right_runs, (episode, is_wrong)) in iproduct!(
            periods,
            keeps,
            errors,
            right_runs,
            EPISODES.into_iter().enumerate()
        ) {
            let (keep, slack) = (keep_hours.unwrap_or(168), 2 * period.max(24));
            let last_run = right_runs + 13 + (keep + slack) / period;
            let mut generations = Vec::new();
            for run in 0..=last_run {
                let now = run * period;
                let is_wrong = run.checked_sub(right_runs).is_some_and(is_wrong);
                let clock = now.cast_signed() + if is_wrong { error } else { 0 };
                back_up(&mut generations, now, clock, keep_hours);
                let left = numbers(&generations);
                let case = (period, keep_hours, error, right_runs, episode, now, &left);
                assert!(left.contains(&now.saturating_sub(period)), "{case:?}");
                for hour in (0..right_runs.min(run)).map(|run| run * period) {
                    let is_due = hour % 24 < period && now - hour + slack <= keep;
                    assert!(!is_due || left.contains(&hour), "{hour}: {case:?}");
                }
                // A clock that is stuck at its maximum expires nothing.
                if run == last_run && error < i64::MAX / HOUR_MS {
                    assert!(now - left[0] <= keep + slack, "{case:?}");
                }
            }
        }
    }
}
