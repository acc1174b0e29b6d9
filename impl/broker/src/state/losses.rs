//! The topics of this shard that may have lost records, as long as groups on any shard may have offsets beyond their ends.
//!
//! The journal records each loss as a topic named [`DATA_LOSS_MARKER`]. The keys of its config are the IDs of the affected topics, and
//! [`MIN_TERM`]. `fencepost cluster recover` writes one without these, which stands for all topics, and with its terms.

use std::collections::{BTreeMap, BTreeSet};

use fencepost_cluster::{DATA_LOSS_LAST_TERM, DATA_LOSS_MARKER, DATA_LOSS_TERM};
use fencepost_storage::{Metadata, MetadataImage};
use uuid::Uuid;

const MIN_TERM: &str = "min.term";

#[derive(Debug)]
pub(crate) enum Loss {
    /// The logs of all topics may lack their ends since a recovery, whose terms an earlier release did not record.
    Recovery(Option<Terms>),
    /// These topics, if any, have lost all their records. The loss lasts until this term.
    Topics(BTreeSet<Uuid>, u64),
}

/// The terms between these two are lost.
#[derive(Debug)]
pub(crate) struct Terms {
    pub(crate) last_kept: i32,
    pub(crate) recovery: i32,
}

/// By the topic ID of the marker.
#[derive(Debug, Default)]
pub(crate) struct Losses(BTreeMap<Uuid, Loss>);

impl Losses {
    /// Removes the markers from the image.
    pub(crate) fn take_from(image: &mut MetadataImage) -> Self {
        let markers = image
            .topics
            .extract_if(.., |_, topic| topic.name == DATA_LOSS_MARKER);
        let losses = markers.map(|(id, marker)| {
            let topics = marker.config.keys().filter_map(|key| key.parse().ok());
            let topics = BTreeSet::from_iter(topics);
            let term = |key| marker.config.get(key)?.parse().ok();
            let terms = term(DATA_LOSS_LAST_TERM).zip(term(DATA_LOSS_TERM));
            let terms = terms.map(|(last_kept, recovery)| Terms {
                last_kept,
                recovery,
            });
            match topics.is_empty() && term(MIN_TERM).is_none() {
                true => (id, Loss::Recovery(terms)),
                false => (
                    id,
                    Loss::Topics(topics, term(MIN_TERM).map_or(0, |term| term as u64)),
                ),
            }
        });
        Self(losses.collect())
    }

    /// Adds a loss in some topics, and returns its journal entry.
    pub(crate) fn insert(
        &mut self,
        marker: Uuid,
        topics: BTreeSet<Uuid>,
        min_term: u64,
    ) -> Metadata {
        let config = topics.iter().map(|id| (id.to_string(), String::new()));
        let entry = Metadata::TopicCreated {
            id: marker,
            name: DATA_LOSS_MARKER.to_owned(),
            partitions: 1,
            config: config
                .chain([(MIN_TERM.to_owned(), min_term.to_string())])
                .collect(),
        };
        self.0.insert(marker, Loss::Topics(topics, min_term));
        entry
    }

    /// Ends all losses, and returns the journal entries for that.
    pub(crate) fn clear(&mut self) -> impl Iterator<Item = Metadata> + use<> {
        let markers = std::mem::take(&mut self.0).into_keys();
        markers.map(|id| Metadata::TopicDeleted { id })
    }

    /// The first term in which all losses may end.
    pub(crate) fn min_term(&self) -> Option<u64> {
        let terms = self.0.values().filter_map(|loss| match loss {
            Loss::Recovery(_) => None,
            Loss::Topics(_, min_term) => Some(*min_term),
        });
        terms.max()
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn affects(&self, topic: Uuid) -> bool {
        self.of(topic).next().is_some()
    }

    /// The losses that affect a topic, with their IDs.
    pub(crate) fn of(&self, topic: Uuid) -> impl Iterator<Item = (&Uuid, &Loss)> {
        self.0.iter().filter(move |(_, loss)| match loss {
            Loss::Recovery(_) => true,
            Loss::Topics(topics, _) => topics.contains(&topic),
        })
    }
}
