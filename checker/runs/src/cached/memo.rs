//! Results of functions of a state, each stored under the components that its computation accessed.
//!
//! Each function has a decision tree. A node tests one component, and a leaf holds the result. A computation that accesses only
//! some components gives the same result in every state that agrees on them, and the path to its leaf tests all of those.

use super::interner::Id;
use std::mem::replace;

/// The position that stands for the network.
pub(super) const NETWORK: usize = 63;

#[derive(Clone, Copy)]
enum Node {
    Unknown,
    Test(Test),
    Leaf(u32),
}

/// Tests the component at a position. Its edges are a hash table of their own, because one table for all nodes would miss the
/// processor's cache at nearly every lookup.
#[derive(Clone, Copy)]
#[repr(Rust, packed)]
struct Test {
    position: u8,
    /// The table has `1 << bits` edges.
    bits: u8,
    /// Where they start in [`Memo::edges`].
    start: u32,
}

impl Test {
    /// Where the edge for a component may be.
    #[inline(always)]
    fn places(self, component: Id) -> impl Iterator<Item = usize> {
        let home = (u64::from(component.wrapping_mul(0x9E37_79B9)) << self.bits >> 32) as usize;
        let (start, mask) = (self.start as usize, (1 << self.bits) - 1);
        (0..3).map(move |probe| start + ((home + probe) & mask))
    }
}

#[derive(Clone, Copy)]
struct Edge {
    component: Id,
    node: Node,
}

const FREE: Edge = Edge {
    component: Id::MAX,
    node: Node::Unknown,
};

/// Where a node is stored.
#[derive(Clone, Copy)]
enum Place {
    Root(Root),
    Edge(usize),
}

/// A function's number, and a number for the components that all its results are taken to depend on.
#[derive(Clone, Copy)]
pub(super) struct Root {
    pub context: Id,
    pub function: usize,
}

/// A family of functions.
#[derive(Default)]
pub(super) struct Memo {
    /// By context, and then by function.
    roots: Vec<Vec<Node>>,
    root_count: usize,
    edges: Vec<Edge>,
    /// The starts of the tables that tests have outgrown, by their `bits`.
    unused: [Vec<u32>; 32],
}

impl Memo {
    /// The function's result in the state whose components `at` gives, if it is known and `at` gives all that it depends on.
    #[inline(always)]
    pub(super) fn get(&self, root: Root, mut at: impl FnMut(usize) -> Option<Id>) -> Option<u32> {
        let mut node = self.roots.get(root.context as usize)?.get(root.function)?;
        while let Node::Test(test) = node {
            let component = at(test.position.into())?;
            let mut edges = test.places(component).map(|place| &self.edges[place]);
            node = &edges.find(|edge| edge.component == component)?.node;
        }
        match node {
            Node::Leaf(result) => Some(*result),
            Node::Test(_) | Node::Unknown => None,
        }
    }

    /// Stores a result that [`Self::get`] did not have. `accessed` has a bit for each position that it depends on.
    pub(super) fn insert(
        &mut self,
        root: Root,
        mut at: impl FnMut(usize) -> Id,
        mut accessed: u64,
        result: u32,
    ) {
        self.make_room(root);
        let mut place = Place::Root(root);
        loop {
            let mut test = match *self.node(place) {
                Node::Test(test) => test,
                Node::Unknown if accessed != 0 => self.new_test(accessed.trailing_zeros() as u8, 0),
                Node::Unknown | Node::Leaf(_) => break,
            };
            accessed &= !(1 << test.position);
            let component = at(test.position.into());
            let edge = self.edge(&mut test, component);
            *self.node(place) = Node::Test(test);
            place = Place::Edge(edge);
        }
        *self.node(place) = Node::Leaf(result);
    }

    /// The number of nodes that it has room for.
    pub(super) fn size(&self) -> usize {
        self.root_count + self.edges.len()
    }

    fn make_room(&mut self, Root { context, function }: Root) {
        let context = context as usize;
        if self.roots.len() <= context {
            self.roots.resize_with(context + 1, Vec::new);
        }
        let roots = &mut self.roots[context];
        if roots.len() <= function {
            self.root_count += function + 1 - roots.len();
            roots.resize(function + 1, Node::Unknown);
        }
    }

    fn node(&mut self, place: Place) -> &mut Node {
        match place {
            Place::Root(root) => &mut self.roots[root.context as usize][root.function],
            Place::Edge(edge) => &mut self.edges[edge].node,
        }
    }

    fn new_test(&mut self, position: u8, bits: u8) -> Test {
        let start = self.unused[usize::from(bits)].pop().unwrap_or_else(|| {
            let start = self.edges.len();
            self.edges.resize(start + (1 << bits), FREE);
            start as u32
        });
        Test {
            position,
            bits,
            start,
        }
    }

    /// Finds or adds the edge for a component. If there is no room, the test gets a larger table.
    fn edge(&mut self, test: &mut Test, component: Id) -> usize {
        loop {
            let is_usable =
                |place: &usize| [component, FREE.component].contains(&self.edges[*place].component);
            if let Some(place) = test.places(component).find(is_usable) {
                self.edges[place].component = component;
                return place;
            }
            let old = *test;
            *test = self.new_test(old.position, old.bits + 1);
            for place in (old.start as usize..).take(1 << old.bits) {
                let edge = replace(&mut self.edges[place], FREE);
                if edge.component != FREE.component {
                    let place = self.edge(test, edge.component);
                    self.edges[place] = edge;
                }
            }
            self.unused[usize::from(old.bits)].push(old.start);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROOT: Root = Root {
        context: 0,
        function: 0,
    };

    #[test]
    fn a_result_is_shared_by_the_states_that_agree_on_what_it_accessed() {
        let mut memo = Memo::default();
        let state = |ids: [Id; 3]| move |position: usize| ids.get(position).copied();
        memo.insert(ROOT, |position| [1, 2, 3][position], 0b001, 7);
        // With another value at position 0, the function went on to position 2.
        memo.insert(ROOT, |position| [5, 2, 3][position], 0b101, 8);
        assert_eq!(memo.get(ROOT, state([1, 9, 9])), Some(7));
        assert_eq!(memo.get(ROOT, state([5, 9, 3])), Some(8));
        assert_eq!(memo.get(ROOT, state([5, 2, 9])), None);
        assert_eq!(memo.get(ROOT, state([9, 2, 3])), None);
        for (context, function) in [(0, 1), (1, 0)] {
            assert_eq!(memo.get(Root { context, function }, state([1, 2, 3])), None);
        }
    }

    #[test]
    fn a_growing_table_keeps_every_result() {
        let (mut memo, ids) = (Memo::default(), (0..5_000).map(|it| it * it));
        ids.clone()
            .for_each(|id| memo.insert(ROOT, |_| id, 1, id + 1));
        ids.for_each(|id| assert_eq!(memo.get(ROOT, |_| Some(id)), Some(id + 1)));
    }
}
