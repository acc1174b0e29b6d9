//! The topics of this shard that may have lost records, as long as groups on any shard may have offsets beyond their ends.
//!
//! The journal records each loss as a topic named [`DATA_LOSS_MARKER`]. The keys of its config are the IDs of the affected topics.
//! `fencepost cluster recover` writes one without any, which stands for all topics, and with its term.

use std::collections::{BTreeMap, BTreeSet};

use fencepost_cluster::{DATA_LOSS_MARKER, DATA_LOSS_TERM};
use fencepost_storage::{Metadata, MetadataImage};
use uuid::Uuid;

#[derive(Debug)]
pub(crate) enum Loss {
    /// The logs of all topics may lack their ends since a recovery in this term, which an earlier release did not record.
    Recovery(Option<i32>),
    /// These topics have lost all their records.
    Topics(BTreeSet<Uuid>),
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
            let term = marker
                .config
                .get(DATA_LOSS_TERM)
                .and_then(|term| term.parse().ok());
            match topics.is_empty() {
                true => (id, Loss::Recovery(term)),
                false => (id, Loss::Topics(topics)),
            }
        });
        Self(losses.collect())
    }

    /// Adds a loss in some topics, and returns its journal entry.
    pub(crate) fn insert(&mut self, marker: Uuid, topics: BTreeSet<Uuid>) -> Metadata {
        let config = topics.iter().map(|id| (id.to_string(), String::new()));
        let entry = Metadata::TopicCreated {
            id: marker,
            name: DATA_LOSS_MARKER.to_owned(),
            partitions: 1,
            config: config.collect(),
        };
        self.0.insert(marker, Loss::Topics(topics));
        entry
    }

    /// Ends all losses, and returns the journal entries for that.
    pub(crate) fn clear(&mut self) -> impl Iterator<Item = Metadata> + use<> {
        let markers = std::mem::take(&mut self.0).into_keys();
        markers.map(|id| Metadata::TopicDeleted { id })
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
            Loss::Topics(topics) => topics.contains(&topic),
        })
    }
}
