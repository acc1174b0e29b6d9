//! The controller's metadata: which shard has each partition.

use fencepost_spec::types::PartitionIndex;

/// The shard of the transaction coordinator.
pub(super) const COORDINATOR: usize = 0;
/// The other shard.
pub(super) const REMOTE: usize = 1;

/// A position in the controller's log, named after what last happened to the topic of partition 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Position {
    #[default]
    Created,
    Deleted,
    Recreated,
}

/// A partition, told apart from others of its name by the position that created it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Assignment {
    pub partition: PartitionIndex,
    pub created: Position,
    pub shard: usize,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Placement {
    /// The shard of each data partition, then of the offsets partition.
    pub shards: &'static [usize],
    /// The shard of partition 0 once its topic is recreated.
    pub recreated: Option<usize>,
}

impl Placement {
    /// A partition according to the metadata at this position.
    pub(super) fn at(self, position: Position, partition: PartitionIndex) -> Option<Assignment> {
        let (created, shard) = match (partition.0, position) {
            (0, Position::Deleted) => return None,
            (0, Position::Recreated) => (position, self.recreated?),
            (0, Position::Created) | (1.., _) => {
                (Position::Created, self.shards[usize::from(partition.0)])
            }
        };
        Some(Assignment {
            partition,
            created,
            shard,
        })
    }

    /// Every partition that a shard ever has.
    pub(super) fn of(self, shard: usize) -> impl Iterator<Item = Assignment> {
        let created = self.shards.iter().enumerate();
        let created = created.map(|(partition, &shard)| Assignment {
            partition: PartitionIndex(partition as u8),
            created: Position::Created,
            shard,
        });
        created
            .chain(self.at(Position::Recreated, PartitionIndex(0)))
            .filter(move |it| it.shard == shard)
    }
}
