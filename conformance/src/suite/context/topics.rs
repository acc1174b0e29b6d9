//! The case's topics.

use std::collections::BTreeMap;

use fencepost_client::{AssignedPartitions, Router, TopicPartition};
use uuid::Uuid;

use super::outcome::Stop;

/// The case's own topic of two partitions, and any others that it creates.
#[derive(Debug)]
pub(crate) struct Topics {
    name: String,
    /// The partition that requests name, 0 or 1.
    partition: u8,
    log_starts: [i64; 2],
    others: Vec<String>,
    /// Topics that the group coordinator may not know yet.
    unpropagated: Vec<String>,
    names: BTreeMap<Uuid, String>,
}

impl Topics {
    pub(super) fn new(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            partition: 0,
            log_starts: [0; 2],
            others: Vec::new(),
            unpropagated: vec![name.to_owned()],
            names: BTreeMap::new(),
        }
    }

    /// The case's own topic. The names of the others begin with it.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Selects the partition that later requests name.
    pub(crate) const fn select(&mut self, partition: u8) {
        self.partition = partition;
    }

    /// The index of the selected partition.
    pub(crate) const fn index(&self) -> u8 {
        self.partition
    }

    /// The selected partition.
    pub(crate) fn partition(&self) -> TopicPartition {
        TopicPartition::new(&self.name, i32::from(self.partition))
    }

    /// The log start offset of the selected partition.
    pub(crate) fn log_start(&self) -> i64 {
        self.log_starts[usize::from(self.partition)]
    }

    /// Records a DeleteRecords for the selected partition.
    pub(crate) fn delete_below(&mut self, offset: i64) {
        self.log_starts[usize::from(self.partition)] = self.log_start().max(offset);
    }

    /// Records a created topic, and whether the next heartbeat must wait until the group coordinator knows it.
    pub(crate) fn add(&mut self, name: String, must_propagate: bool) {
        self.unpropagated
            .extend(must_propagate.then(|| name.clone()));
        self.others.push(name);
    }

    /// The topics that the group coordinator may not know yet. The caller waits for them.
    pub(crate) fn take_unpropagated(&mut self) -> Vec<String> {
        std::mem::take(&mut self.unpropagated)
    }

    /// Every topic, the case's own last.
    pub(crate) fn all(&self) -> impl Iterator<Item = &String> {
        self.others.iter().chain([&self.name])
    }

    /// Formats partitions, with a topic suffix unless they are of the case's topic.
    pub(crate) fn format_assignment(
        &mut self,
        router: &mut Router,
        held: &AssignedPartitions,
    ) -> Result<String, Stop> {
        let mut words = Vec::new();
        for (id, partitions) in held {
            if !self.names.contains_key(id) {
                let found = router.any()?.topic_ids()?;
                self.names.extend(found);
            }
            let name = self.names.get(id).map_or("gone", String::as_str);
            let name = name.strip_prefix(&self.name).unwrap_or(name);
            let slash = if name.is_empty() { "" } else { "/" };
            words.extend(partitions.iter().map(|at| format!("{name}{slash}{at}")));
        }
        words.sort();
        if words.is_empty() {
            return Ok("nothing".to_owned());
        }
        Ok(words.join(" "))
    }
}
