use std::collections::BTreeMap;

use fencepost_storage::Random;

use super::*;
use ResponseError::{FetchSessionIdNotFound, FetchSessionTopicIdError, InvalidFetchSessionEpoch};

const NOW: Duration = Duration::from_secs(1000);

fn key(partition: i32) -> Key {
    Key {
        topic: types::TopicName::new("t"),
        id: Uuid::nil(),
        partition,
    }
}

fn wanted(offsets: &[(i32, i64)]) -> Partitions {
    let wanted = |(partition, offset): &(i32, i64)| {
        let at = Some(TopicPartition::new("t", *partition));
        (
            key(*partition),
            Wanted {
                at,
                offset: *offset,
                max_bytes: 0,
                leader_epoch: -1,
                last_fetched_epoch: -1,
            },
        )
    };
    offsets.iter().map(wanted).collect()
}

fn request(session_id: i32, epoch: i32) -> SessionRequest {
    SessionRequest {
        session_id,
        epoch,
        by_id: false,
    }
}

/// A partition response with this many bytes of records.
fn line(high_watermark: i64, bytes: usize) -> PartitionResponse {
    PartitionResponse {
        data: PartitionData::default()
            .with_high_watermark(high_watermark)
            .with_log_start_offset(0),
        batches: vec![Bytes::from_static(&[0]); bytes],
        file: None,
        recent: None,
    }
}

fn failed(error_code: i16) -> PartitionResponse {
    let data = PartitionData::default().with_high_watermark(-1);
    data.with_error_code(error_code).into()
}

/// A session for partitions 0 to `count`, each empty.
fn open(sessions: &mut Sessions, count: i32, now: Duration) -> i32 {
    let offsets: Vec<(i32, i64)> = (0..count).map(|it| (it, 0)).collect();
    let begun = sessions.begin(request(0, 0), wanted(&offsets), &[], now);
    let (context, partitions) = begun.expect("a new session");
    let lines = partitions.iter().map(|_| line(0, 0)).collect();
    sessions
        .end(context, partitions, lines, (7, now))
        .session_id
}

fn start_read(sessions: &mut Sessions, context: Context, full: Partitions) -> Partitions {
    match context {
        Context::Incremental { id, epoch } => sessions.start_read(id, epoch),
        _ => full,
    }
}

fn reported(response: &SessionResponse) -> Vec<i32> {
    response
        .partitions
        .iter()
        .map(|(key, _)| key.partition)
        .collect()
}

#[test]
fn incremental_fetch_returns_changes_and_moves_partitions_with_data_last() {
    let mut sessions = Sessions::new(1);
    let id = open(&mut sessions, 4, NOW);
    let mut epoch = 0;
    let mut turn = |lines: fn(i32) -> PartitionResponse, more: &[(i32, i64)], less: &[Key]| {
        epoch += 1;
        let begun = sessions.begin(request(id, epoch), wanted(more), less, NOW);
        let (context, partitions) = begun.expect("the session is there");
        sessions.touch_all();
        let partitions = start_read(&mut sessions, context, partitions);
        let lines = partitions.keys().map(|it| lines(it.partition)).collect();
        let response = sessions.end(context, partitions, lines, (0, NOW));
        assert_eq!((response.error, response.session_id), (None, id));
        reported(&response)
    };
    assert_eq!(turn(|_| line(0, 0), &[], &[]), [0; 0]);
    let some = |it| if it < 2 { line(1, 9) } else { line(0, 0) };
    assert_eq!(turn(some, &[], &[]), [0, 1]);
    // Both have moved behind the others.
    assert_eq!(turn(|_| line(2, 9), &[(0, 1), (1, 1)], &[]), [2, 3, 0, 1]);
    // An added partition is returned, and a forgotten one is not.
    assert_eq!(turn(|_| line(2, 0), &[(9, 0)], &[key(2), key(0)]), [9]);
    // An error is returned while it lasts, and the partition once more when it clears.
    let failed = |it| match it {
        3 => failed(6),
        _ => line(2, 0),
    };
    assert_eq!(turn(failed, &[], &[]), [3]);
    assert_eq!(turn(failed, &[], &[]), [3]);
    assert_eq!(turn(|_| line(2, 0), &[], &[]), [3]);
    // The log start offset has advanced.
    assert_eq!(
        turn(
            |_| line(2, 0).data.with_log_start_offset(1).into(),
            &[],
            &[]
        ),
        [3, 1, 9]
    );
}

#[test]
fn a_wrong_session_id_epoch_or_topic_id_mode_is_rejected() {
    let mut sessions = Sessions::new(9);
    let id = open(&mut sessions, 1, NOW);
    let mut send = |metadata| {
        let begun = sessions.begin(metadata, wanted(&[]), &[], NOW);
        begun.map(|(context, _)| context)
    };
    assert_eq!(send(request(id + 1, 1)), Err(FetchSessionIdNotFound));
    assert_eq!(send(request(id, 2)), Err(InvalidFetchSessionEpoch));
    let by_id = SessionRequest {
        by_id: true,
        ..request(id, 1)
    };
    assert_eq!(send(by_id), Err(FetchSessionTopicIdError));
    assert_eq!(
        send(request(id, 1)),
        Ok(Context::Incremental { id, epoch: 2 })
    );
    // A retry after a lost response.
    assert_eq!(send(request(id, 1)), Err(InvalidFetchSessionEpoch));
    assert_eq!(send(request(id, -1)), Ok(Context::Sessionless));
    assert_eq!(send(request(id, 2)), Err(FetchSessionIdNotFound));
}

#[test]
fn a_superseded_fetch_returns_invalid_fetch_session_epoch() {
    let mut sessions = Sessions::new(9);
    let id = open(&mut sessions, 1, NOW);
    let first = sessions.begin(request(id, 1), wanted(&[]), &[], NOW);
    let (context, partitions) = first.expect("the session is there");
    let again = sessions.begin(request(id, 2), wanted(&[]), &[], NOW);
    assert!(again.is_ok());
    let late = sessions.end(context, partitions, vec![line(5, 5)], (0, NOW));
    assert_eq!(late.error, Some(InvalidFetchSessionEpoch));
    assert_eq!(reported(&late), [0; 0]);
}

#[test]
fn a_session_without_partitions_ends() {
    let mut sessions = Sessions::new(9);
    let id = open(&mut sessions, 1, NOW);
    let begun = sessions.begin(request(id, 1), wanted(&[]), &[key(0)], NOW);
    assert_eq!(begun, Ok((Context::Sessionless, wanted(&[]))));
    let gone = sessions.begin(request(id, 2), wanted(&[(0, 0)]), &[], NOW);
    assert_eq!(gone, Err(FetchSessionIdNotFound));
}

#[test]
fn a_full_cache_evicts_an_idle_session_or_an_old_smaller_one() {
    let mut none = Sessions::new(0);
    assert_eq!(open(&mut none, 1, NOW), 0);
    let mut sessions = Sessions::new(1);
    let first = open(&mut sessions, 2, NOW);
    assert_eq!(open(&mut sessions, 3, NOW + MIN_EVICTION), 0, "it is young");
    let used = NOW + MIN_EVICTION + Duration::from_secs(1);
    let touched = sessions.begin(request(first, 1), wanted(&[]), &[], used);
    assert!(touched.is_ok());
    assert_eq!(open(&mut sessions, 2, used), 0, "no larger");
    let larger = open(&mut sessions, 3, used);
    assert!(larger > 0);
    let idle = used + MIN_EVICTION + Duration::from_secs(1);
    assert!(open(&mut sessions, 1, idle) > 0);
    assert_eq!(sessions.open.len(), 1);
}

#[test]
fn session_ids_are_positive_and_unique_and_epochs_wrap() {
    let mut sessions = Sessions::new(9);
    let ids = [7, 7, u64::MAX, i32::MAX as u64 - 1].map(|random| {
        let begun = sessions.begin(request(0, 0), wanted(&[]), &[], NOW);
        let (context, partitions) = begun.expect("a new session");
        let response = sessions.end(context, partitions, Vec::new(), (random, NOW));
        response.session_id
    });
    assert_eq!(ids, [8, 9, 4, i32::MAX]);
    sessions
        .open
        .values_mut()
        .for_each(|it| it.epoch = i32::MAX);
    let last = sessions.begin(request(8, i32::MAX), wanted(&[(0, 0)]), &[], NOW);
    let expected = Context::Incremental { id: 8, epoch: 1 };
    assert_eq!(last.map(|(context, _)| context), Ok(expected));
}

/// A log as a consumer sees it; each record is one byte.
#[derive(Clone, Copy, Debug, Default)]
struct Log {
    start: i64,
    end: i64,
    fails: bool,
}

impl Log {
    /// The response of a full fetch, limited to `most` records.
    fn read(&self, offset: i64, most: i64) -> PartitionResponse {
        if self.fails {
            return failed(6);
        }
        let records = (self.end - offset).min(most).max(0);
        let mut read = line(self.end, usize::try_from(records).unwrap_or(0));
        read.data.log_start_offset = self.start;
        read
    }
}

/// A client like Kafka's `FetchSessionHandler`: it sends only changes, and assumes that omitted partitions are
/// unchanged.
#[derive(Default)]
struct Client {
    session: i32,
    epoch: i32,
    wanted: BTreeMap<i32, i64>,
    named: BTreeMap<i32, i64>,
    /// The last reported high watermark, log start offset and error of each partition.
    view: BTreeMap<i32, (i64, i64, i16)>,
}

impl Client {
    fn changes(&self) -> (Partitions, Vec<Key>) {
        let changed = |it: &(&i32, &i64)| self.epoch == 0 || self.named.get(it.0) != Some(it.1);
        let changed = self.wanted.iter().filter(changed);
        let changed: Vec<(i32, i64)> = changed.map(|(at, offset)| (*at, *offset)).collect();
        let gone = self.named.keys().filter(|it| !self.wanted.contains_key(it));
        (wanted(&changed), gone.map(|it| key(*it)).collect())
    }
}

#[test]
fn incremental_fetches_are_equivalent_to_full_fetches() {
    for seed in 0..300 {
        let mut random = Random::new(seed);
        let mut sessions = Sessions::new(1);
        let mut logs = [Log::default(); 6];
        let mut client = Client::default();
        let (mut incremental, mut waits) = (0, BTreeMap::new());
        for _ in 0..100 {
            let index = random.below(6);
            sessions.touch(&TopicPartition::new("t", index as i32));
            let one = &mut logs[index as usize];
            match random.below(8) {
                0 => one.start = one.end,
                1 => one.fails = !one.fails,
                _ => one.end += random.below(5) as i64,
            }
            let one = random.below(6) as i32;
            match random.below(10) {
                0 if client.wanted.len() > 1 => drop(client.wanted.remove(&one)),
                1..5 => drop(client.wanted.entry(one).or_insert(0)),
                _ => {}
            }
            if random.chance(3) {
                sessions.clear();
            }
            let (changed, gone) = client.changes();
            let metadata = request(client.session, client.epoch);
            let begun = sessions.begin(metadata, changed, &gone, NOW);
            let Ok((context, partitions)) = begun else {
                // It falls back to a full fetch.
                (client.session, client.epoch) = (0, 0);
                continue;
            };
            client.named.clone_from(&client.wanted);
            let partitions = start_read(&mut sessions, context, partitions);
            // A response has space for three records.
            let mut remaining = 3;
            let read = partitions.iter().map(|(key, wanted)| {
                assert_eq!(wanted.offset, client.wanted[&key.partition], "seed {seed}");
                let data = logs[key.partition as usize].read(wanted.offset, remaining);
                remaining -= data.batches.len() as i64;
                data
            });
            let read = read.collect();
            let keys: Vec<i32> = client.wanted.keys().copied().collect();
            let full: Vec<_> = keys
                .iter()
                .map(|it| logs[*it as usize].read(0, 0))
                .collect();
            // An append while a segment read is in progress.
            let late = random.below(12) as i32;
            if let Some(log) = logs.get_mut(late as usize) {
                log.end += 1;
                sessions.touch(&TopicPartition::new("t", late));
            }
            let response = sessions.end(context, partitions, read, (seed, NOW));
            assert_eq!(response.error, None);
            incremental += i32::from(response.partitions.len() < full.len());
            (client.session, client.epoch) = match response.session_id {
                0 => (0, 0),
                id => (id, client.epoch + 1),
            };
            waits.retain(|at, _| client.wanted.contains_key(at));
            client.view.retain(|at, _| client.wanted.contains_key(at));
            for (key, PartitionResponse { data, batches, .. }) in &response.partitions {
                let actual = (data.high_watermark, data.log_start_offset, data.error_code);
                client.view.insert(key.partition, actual);
                let records = batches.len() as i64;
                *client.wanted.entry(key.partition).or_default() += records;
            }
            for (at, PartitionResponse { data, .. }) in keys.into_iter().zip(full) {
                let actual = (data.high_watermark, data.log_start_offset, data.error_code);
                assert_eq!(
                    client.view.get(&at),
                    Some(&actual),
                    "seed {seed}: partition {at}"
                );
                let has_more = client.wanted[&at] < data.high_watermark && actual.2 == 0;
                let waited = waits.entry(at).or_insert(0);
                *waited = match has_more
                    && !response
                        .partitions
                        .iter()
                        .any(|(key, data)| key.partition == at && data.has_records())
                    && client.epoch > 1
                {
                    true => *waited + 1,
                    false => 0,
                };
                assert!(*waited <= 6, "seed {seed}: partition {at} starves");
            }
        }
        assert!(incremental > 10, "seed {seed}: {incremental}");
    }
}
