//! The producer of a run's input.

use std::collections::BTreeMap;

use fencepost::batch::NewRecord;
use fencepost_conformance::recording::PartitionId;
use itertools::Itertools;

use crate::cluster::Cluster;
use crate::compare::Output;
use crate::error::Result;
use crate::input::{Input, InputRecord, Waves};

/// The number of records in the aborted transaction.
const ABORTED: usize = 10;

/// What precedes the input in its partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Prelude {
    Nothing,
    /// An aborted copy of some input. It is valid input, so the application cannot filter it out.
    Aborted,
    /// Unused offsets in the place of [`Self::Aborted`], so that the input has the same offsets in a run without the fault.
    Gap,
}

impl Prelude {
    pub(crate) fn without_fault(self) -> Self {
        match self {
            Self::Aborted | Self::Gap => Self::Gap,
            Self::Nothing => Self::Nothing,
        }
    }
}

/// A record in a log.
#[derive(Clone, Debug)]
pub(crate) struct Stored {
    pub(crate) partition: PartitionId,
    pub(crate) offset: i64,
    pub(crate) content: Output,
}

#[derive(Debug)]
pub(crate) struct Upstream<'a> {
    input: &'a Input,
    waves: Waves,
    pub(crate) waves_sent: usize,
    pub(crate) sent: Vec<Stored>,
    pub(crate) prelude: Prelude,
    /// The offset after the last record of each partition.
    pub(crate) ends: BTreeMap<PartitionId, i64>,
    /// The numbers of records that were all committed before the next was sent.
    pub(crate) barriers: Vec<usize>,
    /// The number of records that each partition has got after the end of the input.
    pub(crate) extra: BTreeMap<PartitionId, usize>,
}

impl<'a> Upstream<'a> {
    pub(crate) fn start(
        input: &'a Input,
        waves: Waves,
        prelude: Prelude,
        cluster: &mut Cluster,
    ) -> Result<Self> {
        let aborted = by_partition(input, (input.table..input.records.len()).take(ABORTED));
        match prelude {
            Prelude::Nothing => {}
            Prelude::Aborted => cluster.produce_aborted(&aborted)?,
            Prelude::Gap => {
                for (partition, records) in aborted {
                    cluster.skip_offsets(partition, records.len() + 1)?;
                }
            }
        }
        Ok(Self {
            input,
            waves,
            waves_sent: 0,
            sent: Vec::new(),
            prelude,
            ends: BTreeMap::new(),
            barriers: Vec::new(),
            extra: BTreeMap::new(),
        })
    }

    pub(crate) fn waves_left(&self) -> usize {
        self.waves.len()
    }

    /// Limits the next wave to this many records. Returns whether input remains after it.
    pub(crate) fn split(&mut self, count: usize) -> bool {
        if let Some(wave) = self.waves.front_mut().filter(|it| it.len() > count) {
            let rest = wave.split_off(count);
            self.waves.insert(1, rest);
        }
        self.waves.len() > 1
    }

    /// Writes the next wave, if there is one.
    pub(crate) fn send(&mut self, cluster: &mut Cluster, is_all_committed: bool) -> Result<()> {
        let Some(wave) = self.waves.pop_front() else {
            return Ok(());
        };
        self.barriers
            .extend(is_all_committed.then_some(self.sent.len()));
        self.waves_sent += 1;
        for (partition, records) in by_partition(self.input, wave.into_iter()) {
            let end = cluster.produce(partition, &records)?;
            self.ends.insert(partition.clone(), end);
            for (offset, NewRecord { key, value, .. }) in
                (end - records.len() as i64..).zip(records)
            {
                let (partition, topic) = (partition.clone(), partition.0.clone());
                let content = Output { topic, key, value };
                self.sent.push(Stored {
                    partition,
                    offset,
                    content,
                });
            }
        }
        Ok(())
    }

    /// Writes one round of [`Input::continuation`]. The application need not finish it.
    pub(crate) fn extend(&mut self, cluster: &mut Cluster) -> Result<()> {
        for (partition, records) in self.input.continuation(1).into_iter().into_group_map() {
            cluster.produce(&partition, &records)?;
            self.extra.insert(partition, records.len());
        }
        Ok(())
    }
}

fn by_partition(
    input: &Input,
    indices: impl Iterator<Item = usize>,
) -> Vec<(&PartitionId, Vec<NewRecord>)> {
    let records = indices.map(|it| &input.records[it]);
    let partitions = records.map(|it| (&it.0, it.1.clone())).into_group_map();
    partitions.into_iter().sorted_by_key(|it| it.0).collect()
}

/// All records that a seeding command has written, merged by timestamp.
pub(crate) fn capture(cluster: &mut Cluster) -> Result<Vec<InputRecord>> {
    let mut logs = Vec::new();
    for topic in cluster.topics()? {
        for partition in cluster.partitions(&topic)? {
            let records = cluster.read_whole(&partition)?.into_iter();
            let records = records.map(|it| InputRecord {
                topic: Some(topic.clone()),
                partition: Some(partition.1),
                timestamp: Some(it.timestamp.as_millis()),
                key: it.key,
                value: it.value,
                headers: it.headers,
            });
            logs.push(records.enumerate().collect_vec());
        }
    }
    // Equal timestamps alternate between the partitions.
    let merged = logs
        .into_iter()
        .kmerge_by(|a, b| (a.1.timestamp, a.0) < (b.1.timestamp, b.0));
    Ok(merged.map(|it| it.1).collect())
}
