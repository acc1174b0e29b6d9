//! The sizes of the steps of background work. They are no settings, but the simulator lowers them to reach what lies beyond each.

#[derive(Clone, Copy, Debug)]
pub(crate) struct Bounds {
    /// Fewer partitions are fsynced individually, because a bulk sync also waits for other programs' writes.
    pub(crate) bulk_threshold: usize,
    /// The partitions in a checkpoint step that ends with a bulk sync.
    pub(crate) with_bulk_sync: usize,
    /// The partitions in any other checkpoint step.
    pub(crate) with_fsync: usize,
    /// The small logs that are compacted together. Each checkpoint lists every partition, so they share theirs.
    pub(crate) compacted_logs: usize,
    /// The bytes that a compaction pass reads before checkpoints get a turn.
    pub(crate) compacted_bytes: u64,
    /// The files in a snapshot chunk. The receiver fsyncs each, so this bounds the time for one chunk.
    pub(crate) snapshot_files: usize,
}

impl Bounds {
    /// `choose` maps each production value to the one to use.
    pub(crate) fn new(mut choose: impl FnMut(usize) -> usize) -> Self {
        Self {
            bulk_threshold: choose(32),
            with_bulk_sync: choose(1024),
            with_fsync: choose(128),
            compacted_logs: choose(256),
            compacted_bytes: choose(16 << 20) as u64,
            snapshot_files: choose(64),
        }
    }
}
