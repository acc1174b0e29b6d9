//! Random requests with several first batches each, compared with the documented rule: a producer may start in a partition at
//! sequence 0, or at the lowest number that has reached the node when that arrives for the second time.

use fencepost_spec_models::connections::Api;
use fencepost_storage::Random;
use kafka_protocol::ResponseError;

use super::fixture::{Fixture, GROUP, IDS};
use crate::journal_replay::call::{any_of, any_version};
use crate::journal_replay::client::same;
use crate::journal_replay::request::{ClientRequest, Element, tv1_versions};
use crate::journal_replay::software::Software;

const REQUESTS: u64 = 10;
const PARTITIONS: [(&str, i32); 4] = [("a", 0), ("a", 1), ("b", 0), ("b", 1)];

/// What rejects a whole request before its partitions see it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Obstacle {
    None,
    FullDisk,
    Fence,
}

/// One producer in one partition.
#[derive(Clone, Copy, Debug)]
enum Sequences {
    Unknown {
        /// That of the producer's next batch.
        first: i32,
        /// The lowest that has reached the node.
        lowest: Option<i32>,
        /// The lowest that the partition has verified with the transaction coordinator.
        verified: Option<i32>,
    },
    Known {
        next: i32,
    },
}

impl Sequences {
    /// The producer's next batch. While the partition does not know the producer, it may be the one behind that.
    fn choose(self, random: &mut Random) -> i32 {
        match self {
            Self::Unknown { first, .. } => first + i32::from(random.chance(40)),
            Self::Known { next } => next,
        }
    }

    fn receive(&mut self, batch: &Element, obstacle: Obstacle) -> Result<(), ResponseError> {
        let sequence = batch.number;
        let mut may_start = true;
        if let Self::Unknown { lowest, .. } = self {
            may_start = sequence == 0 || *lowest == Some(sequence);
            *lowest = Some(lowest.unwrap_or(sequence).min(sequence));
        }
        match obstacle {
            Obstacle::None => {}
            Obstacle::FullDisk => return Err(ResponseError::KafkaStorageError),
            Obstacle::Fence => return Err(ResponseError::NotEnoughReplicas),
        }
        if let Self::Unknown { verified, .. } = self
            && batch.is_transactional
        {
            // KIP-890 has a check of its own, which comes first.
            if verified.is_some_and(|verified| verified < sequence) {
                return Err(ResponseError::OutOfOrderSequenceNumber);
            }
            *verified = Some(sequence);
        }
        if !may_start {
            return Err(ResponseError::NotEnoughReplicas);
        }
        *self = Self::Known { next: sequence + 1 };
        Ok(())
    }
}

/// Runs one sequence of requests from two producers, and returns their number.
pub(super) fn walk(seed: u64) -> Result<u64, String> {
    let random = &mut Random::new(seed);
    let mut fixture = Fixture::new(Software::Java)?;
    let is_transactional = random.chance(50);
    let mut obstacles = vec![Obstacle::None, Obstacle::None, Obstacle::FullDisk];
    obstacles.extend(is_transactional.then_some(Obstacle::Fence));
    let mut unknown = |_| Sequences::Unknown {
        first: any_of(random, &[0, 5, 5]),
        lowest: None,
        verified: None,
    };
    let mut expected = IDS.map(|_| PARTITIONS.map(&mut unknown));
    let mut steps = String::new();
    for _ in 0..REQUESTS {
        let (producer, obstacle) = (usize::from(random.chance(30)), any_of(random, &obstacles));
        let mut request = ClientRequest::new(
            Api::Produce,
            IDS[producer],
            fixture.producers[producer],
            GROUP,
        );
        request.version = any_version(random, tv1_versions(Api::Produce));
        request.transactional_id = request.transactional_id.filter(|_| is_transactional);
        let mut codes = Vec::new();
        for index in some_in_any_order(random) {
            let ((topic, partition), sequences) =
                (PARTITIONS[index], &mut expected[producer][index]);
            let batch = Element {
                is_transactional,
                ..Element::new(topic, partition, sequences.choose(random))
            };
            let error = sequences.receive(&batch, obstacle).err();
            codes.push(error.map_or(0, |error| error.code()));
            request.elements.push(batch);
        }
        steps += &format!("  obstacle {obstacle:?}: {request:?}\n");
        send(&mut fixture, &request, obstacle)
            .and_then(|found| same("error codes", Some(codes), found))
            .map_err(|difference| format!("{steps}{difference}"))?;
    }
    Ok(REQUESTS)
}

/// At least one index of [`PARTITIONS`].
fn some_in_any_order(random: &mut Random) -> Vec<usize> {
    let mut indexes = Vec::from_iter(0..PARTITIONS.len());
    indexes.sort_by_cached_key(|_| random.number());
    indexes.truncate(1 + random.below(PARTITIONS.len() as u64) as usize);
    indexes
}

fn send(
    fixture: &mut Fixture,
    request: &ClientRequest,
    obstacle: Obstacle,
) -> Result<Option<Vec<i16>>, String> {
    fixture.node.low_on_space(obstacle == Obstacle::FullDisk);
    if obstacle != Obstacle::Fence {
        return Ok(fixture.send(request)?.codes);
    }
    fixture.node.retire_connections();
    let codes = fixture.send(request)?.codes;
    fixture.reconnect()?;
    Ok(codes)
}
