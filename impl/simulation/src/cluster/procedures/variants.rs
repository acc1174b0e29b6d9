//! Enumerates the choices of a procedure.

/// Visits the leaves of a tree of choices, one in each run of the code that makes them.
#[derive(Default)]
pub(super) struct Variants {
    /// The index of each choice, and its number of alternatives.
    path: Vec<(usize, usize)>,
    depth: usize,
}

impl Variants {
    pub(super) fn choose(&mut self, count: usize) -> usize {
        if self.depth == self.path.len() {
            self.path.push((0, count));
        }
        self.depth += 1;
        self.path[self.depth - 1].0 % count
    }

    /// Returns whether a variant is left.
    pub(super) fn advance(&mut self) -> bool {
        self.path.truncate(std::mem::take(&mut self.depth));
        while let Some((index, count)) = self.path.pop() {
            if index + 1 < count {
                self.path.push((index + 1, count));
                return true;
            }
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_leaf_is_visited_once() {
        let (mut variants, mut leaves) = (Variants::default(), Vec::new());
        while leaves.is_empty() || variants.advance() {
            let first = variants.choose(3);
            leaves.push((first, (first == 1).then(|| variants.choose(2))));
        }
        assert_eq!(leaves, [(0, None), (1, Some(0)), (1, Some(1)), (2, None)]);
    }
}
