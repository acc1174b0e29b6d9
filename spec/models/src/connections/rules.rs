//! The clauses of the fence and of the rule for first batches. A [mutant](super::Mutant) is an edit of them.

/// Which connections a request retires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Retires {
    /// All others that the node has accepted so far.
    Others,
    /// Those that the node accepted before the request's own.
    Older,
}

/// When a clause applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum When {
    Never,
    /// If there is a sign that a request may be late.
    Suspected,
    Always,
}

impl When {
    pub(super) fn applies(self, is_suspected: bool) -> bool {
        match self {
            Self::Never => false,
            Self::Suspected => is_suspected,
            Self::Always => true,
        }
    }
}

/// The sequence numbers at which a producer may start in a partition that has no state for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FirstSequence {
    /// As in Kafka.
    Any,
    /// The lowest that has reached the node.
    Lowest,
    /// 0, or the lowest that has reached the node when it arrives again.
    ZeroOrRetriedLowest,
    Zero,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Rules {
    pub retires: Retires,
    /// EndTxn retires connections for coordinator requests.
    pub end_retires: bool,
    /// Those include AddPartitionsToTxn and AddOffsetsToTxn.
    pub fences_additions: bool,
    /// TxnOffsetCommit retires connections for offsets.
    pub offsets_retire: bool,
    /// An abort retires connections for writes.
    pub abort_retires_writes: bool,
    /// An abort marker retires all connections for writes. The sign is that it comes from another shard.
    pub marker_retires_writes: When,
    /// A new leader retires all its connections. The sign is that it may have led before.
    pub election_retires: When,
    /// A node that leads again closes those of a client that does not retry an error.
    pub election_closes: bool,
    /// Only the retry of a rejected request renews a connection, and no other request that follows it.
    pub only_retry_renews: bool,
    /// What one epoch has retired, the next may use.
    pub new_epoch_resets: bool,
    /// A request with an earlier epoch changes nothing in the fence.
    pub ignores_old_epochs: bool,
    /// A follower redirects a transactional request, instead of forwarding it.
    pub follower_redirects: bool,
    /// InitProducerId retires connections for InitProducerId.
    pub init_retires: bool,
    pub first_sequence: FirstSequence,
    /// A batch counts as having reached the node even if it is rejected before its partition sees it.
    pub notes_every_batch: bool,
}

impl Rules {
    pub(super) const FENCEPOST: Self = Self {
        retires: Retires::Others,
        end_retires: true,
        fences_additions: true,
        offsets_retire: true,
        abort_retires_writes: true,
        marker_retires_writes: When::Suspected,
        election_retires: When::Suspected,
        election_closes: true,
        only_retry_renews: true,
        new_epoch_resets: true,
        ignores_old_epochs: true,
        follower_redirects: true,
        init_retires: true,
        first_sequence: FirstSequence::ZeroOrRetriedLowest,
        notes_every_batch: true,
    };
}
