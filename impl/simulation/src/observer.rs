//! A hook for checking the behaviour of the broker's node across restarts.

use std::cell::RefCell;
use std::fmt::Debug;
use std::rc::Rc;

use fencepost_broker::node::{Position, Unwatched, Watch};

/// A node's steps are observed immediately, but a crash may undo them. The observer is therefore also notified of the journal's
/// progress: steps past the position that the next process recovers never took effect.
pub trait Observer: Debug {
    /// A process starts, having recovered the journal up to `found`.
    fn begins(&mut self, found: Position) -> Box<dyn Watch>;

    /// Exactly the steps observed since the last call depend on the journal surviving up to `last`.
    fn appended(&mut self, last: Position);

    /// The journal is durable up to this position.
    fn written(&mut self, up_to: Position);

    /// A description of the violation, if one was observed.
    fn refused(&self) -> Option<String>;
}

/// An observer to which the caller keeps a reference.
pub type SharedObserver = Rc<RefCell<dyn Observer>>;

/// An observer that checks nothing.
#[derive(Debug)]
pub(crate) struct NoObserver;

impl Observer for NoObserver {
    fn begins(&mut self, _: Position) -> Box<dyn Watch> {
        Box::new(Unwatched)
    }

    fn appended(&mut self, _: Position) {}

    fn written(&mut self, _: Position) {}

    fn refused(&self) -> Option<String> {
        None
    }
}
