//! The sizes of a node's histories and steps. They are no settings, but the simulator lowers them to reach what lies beyond each.

#[derive(Clone, Copy, Debug)]
pub(crate) struct Bounds {
    /// The changes that the controller retains. A shard that is further behind gets all the metadata again.
    pub(crate) metadata_changes: usize,
    /// Bytes per read when a log is loaded.
    pub(crate) load_bytes: usize,
    /// Bytes per read in a search by timestamp.
    pub(crate) search_bytes: usize,
    /// How many more partitions the job of a fetch may read after the one that needs it.
    pub(crate) further_partitions: usize,
}

impl Bounds {
    /// `choose` maps each production value to the one to use.
    pub(super) fn new(mut choose: impl FnMut(usize) -> usize) -> Self {
        Self {
            metadata_changes: choose(1024),
            load_bytes: choose(4 << 20),
            search_bytes: choose(1 << 20),
            further_partitions: choose(64),
        }
    }
}

impl Default for Bounds {
    fn default() -> Self {
        Self::new(|production| production)
    }
}
