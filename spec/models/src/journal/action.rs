//! The actions of the journal model.

use fencepost_spec::system;
/// One step of a node and its clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Action {
    /// An actor's step, with the internal steps that it triggers.
    Step(system::Action),
    /// The node handles a consumer's fetch.
    Fetch(u8),
    /// A block of producer ids is recorded.
    ReserveProducerIds,
    /// With `fsync=never`: this many more records are written to the page cache.
    Write(u8),
    /// This many more records are fsynced.
    Flush(u8),
    /// Power loss: unflushed records are lost, and the node restarts.
    CutPower,
    /// The process is killed after writing this many unflushed records to the page cache. The rest are lost, and the
    /// node restarts.
    Kill(u8),
}
