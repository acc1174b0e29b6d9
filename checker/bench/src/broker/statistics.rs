//! Summaries of samples.

/// Warm-up compares the last this many rounds with as many before them.
const WINDOW: usize = 3;
/// A smaller gain between the two windows counts as stable.
const STABLE_GAIN: f64 = 1.03;

/// The nearest-rank percentile; `None` without values.
pub(super) fn percentile(values: &[f64], percent: usize) -> Option<f64> {
    let rank = (values.len() * percent).div_ceil(100).saturating_sub(1);
    (!values.is_empty()).then(|| {
        *values
            .to_vec()
            .select_nth_unstable_by(rank, f64::total_cmp)
            .1
    })
}

pub(super) fn median(values: &[f64]) -> Option<f64> {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    let upper = *sorted.get(sorted.len() / 2)?;
    Some(sorted[(sorted.len() - 1) / 2].midpoint(upper))
}

/// Whether a series of throughputs has stopped rising.
pub(super) fn is_stable(rounds: &[f64]) -> bool {
    let mut windows = rounds
        .rchunks_exact(WINDOW)
        .map(|it| it.iter().sum::<f64>());
    matches!((windows.next(), windows.next()), (Some(last), Some(before)) if last < before * STABLE_GAIN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_use_the_nearest_rank() {
        let values: Vec<_> = (1..=200).rev().map(f64::from).collect();
        assert_eq!(
            [0, 50, 99, 100].map(|it| percentile(&values, it)),
            [1.0, 100.0, 198.0, 200.0].map(Some)
        );
    }

    #[test]
    fn the_median_of_an_even_count_lies_between_two_samples() {
        assert_eq!(median(&[9.0, 1.0, 2.0, 4.0]), Some(3.0));
        assert_eq!(median(&[9.0, 1.0, 2.0]), Some(2.0));
        assert_eq!(median(&[]), None);
    }

    #[test]
    fn warm_up_continues_while_throughput_rises() {
        assert!(is_stable(&[10.0, 100.0, 95.0, 104.0, 99.0, 105.0, 98.0]));
        assert!(!is_stable(&[100.0, 102.0, 104.0, 106.0, 108.0, 110.0]));
        assert!(!is_stable(&[100.0; 5]));
        assert!(!is_stable(&[0.0; 6]));
    }
}
