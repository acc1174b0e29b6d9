//! Sorting for the lists in a state, which are short and almost sorted.
//!
//! The standard library compiles a large algorithm for each element type. For this crate, that was an eighth of the machine code.

use std::cmp::Ordering;

/// A stable insertion sort.
pub trait ShortList<T> {
    /// Sorts by a comparison.
    fn sort_short_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Sorts by a key.
    fn sort_short_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        self.sort_short_by(|one, other| key(one).cmp(&key(other)));
    }

    /// Sorts in ascending order.
    fn sort_short(&mut self)
    where
        T: Ord,
    {
        self.sort_short_by(T::cmp);
    }
}

impl<T> ShortList<T> for [T] {
    fn sort_short_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        for unsorted in 1..self.len() {
            let mut at = unsorted;
            while at > 0 && compare(&self[at], &self[at - 1]).is_lt() {
                self.swap(at, at - 1);
                at -= 1;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use itertools::{Itertools, repeat_n};

    #[test]
    fn it_agrees_with_the_standard_stable_sort() {
        for keys in repeat_n(0..3, 5).multi_cartesian_product() {
            let mut list = Vec::from_iter(keys.into_iter().enumerate());
            let mut expected = list.clone();
            expected.sort_by_key(|(_, key)| *key);
            list.sort_short_by_key(|(_, key)| *key);
            assert_eq!(list, expected);
        }
    }
}
