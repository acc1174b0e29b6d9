//! Chooses the paths to replay when there is no time for every transition.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};
use std::mem::take;

use fencepost_storage::Random;

use super::graph::{Graph, StepKind};

/// Ends a sampled path on which a client retries for ever.
const MAX_PROLONGATION: usize = 100;

/// The whole cover if it has at most `max_paths` paths. Otherwise those that add the most kinds of steps, and then evenly spaced
/// ones. Each is continued to its end.
pub(super) fn select<A>(graph: &Graph<A>, max_paths: u64) -> Vec<Vec<usize>> {
    let mut cover = graph.cover();
    if cover.len() as u64 <= max_paths {
        return cover;
    }
    let max_paths = max_paths as usize;
    let diverse = most_diverse(&cover, &graph.kinds, max_paths);
    let mut paths = Vec::from_iter(diverse.into_iter().map(|index| take(&mut cover[index])));
    cover.retain(|path| !path.is_empty());
    let (count, spaced) = (cover.len(), max_paths - paths.len());
    paths.extend((0..spaced).map(|index| take(&mut cover[index * count / spaced])));
    for (seed, path) in (0..).zip(&mut paths) {
        graph.prolong(path, MAX_PROLONGATION, &mut Random::new(seed));
    }
    paths
}

/// The numbers of a path's distinct kinds, and of its distinct pairs of consecutive kinds. A step that leaves a wrong state
/// behind shows only in a later one.
struct Features {
    kinds: Vec<usize>,
    pairs: Vec<usize>,
}

impl Features {
    fn of(
        path: &[usize],
        kinds: &[StepKind],
        numbers: &mut HashMap<(u64, StepKind), usize>,
    ) -> Self {
        let steps = Vec::from_iter(path.iter().filter_map(|transition| kinds[*transition]));
        let mut numbered = |features: Vec<(u64, StepKind)>| {
            let mut found = Vec::from_iter(features.into_iter().map(|feature| {
                let next = numbers.len();
                *numbers.entry(feature).or_insert(next)
            }));
            found.sort_unstable();
            found.dedup();
            found
        };
        Self {
            kinds: numbered(steps.iter().map(|kind| (*kind, None)).collect()),
            pairs: numbered(steps.windows(2).map(|it| (it[0], Some(it[1]))).collect()),
        }
    }

    /// One new kind outweighs any number of pairs.
    fn gain(&self, is_covered: &[bool]) -> (usize, usize) {
        let count = |features: &[usize]| features.iter().filter(|it| !is_covered[**it]).count();
        (count(&self.kinds), count(&self.pairs))
    }
}

/// A greedy set cover: the indexes of at most `max_paths` paths, each of which adds the most to those before it.
fn most_diverse(paths: &[Vec<usize>], kinds: &[StepKind], max_paths: usize) -> Vec<usize> {
    let mut numbers = HashMap::new();
    let features = Vec::from_iter(paths.iter().map(|it| Features::of(it, kinds, &mut numbers)));
    let mut is_covered = vec![false; numbers.len()];
    let gains = features.iter().map(|it| it.gain(&is_covered));
    let mut candidates = BinaryHeap::from_iter(gains.zip((0..).map(Reverse)));
    let mut chosen = Vec::new();
    while chosen.len() < max_paths
        && let Some((earlier_gain, Reverse(index))) = candidates.pop()
        && earlier_gain != (0, 0)
    {
        let path: &Features = &features[index];
        let gain = path.gain(&is_covered);
        // Gains only fall, so a path whose gain is unchanged is still the best.
        if gain < earlier_gain {
            candidates.push((gain, Reverse(index)));
            continue;
        }
        for feature in path.kinds.iter().chain(&path.pairs) {
            is_covered[*feature] = true;
        }
        chosen.push(index);
    }
    chosen
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rare_kind_precedes_new_pairs_and_a_path_that_adds_nothing_is_not_chosen() {
        let kinds = [Some(0), Some(1), Some(2), Some(3), None];
        let paths = [vec![0, 4, 1], vec![0, 1, 2, 0], vec![2, 1, 0, 2], vec![3]];
        assert_eq!(most_diverse(&paths, &kinds, 2), [1, 3]);
        assert_eq!(most_diverse(&paths, &kinds, 9), [1, 3, 2]);
    }
}
