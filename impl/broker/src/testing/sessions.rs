//! Fetch sessions (KIP-227) as a client sees them.

use kafka_protocol::messages::delete_topics_request::DeleteTopicState;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{
    DeleteTopicsRequest, FetchRequest, FetchResponse, MetadataRequest, TopicName,
};
use uuid::Uuid;

use super::TestBroker;
use super::connection::{Connection, Error};
use super::responses::topic;

fn fetch(session: (i32, i32), topics: Vec<FetchTopic>) -> FetchRequest {
    FetchRequest::default()
        .with_max_bytes(1 << 20)
        .with_session_id(session.0)
        .with_session_epoch(session.1)
        .with_topics(topics)
}

fn from(offset: i64, name: TopicName, id: Uuid) -> Vec<FetchTopic> {
    let partition = FetchPartition::default()
        .with_fetch_offset(offset)
        .with_partition_max_bytes(1 << 20);
    let topic = FetchTopic::default()
        .with_topic(name)
        .with_topic_id(id)
        .with_partitions(vec![partition]);
    vec![topic]
}

/// The error code of each partition in a response, and whether it has records.
fn partition_results(response: &FetchResponse) -> Vec<(i16, bool)> {
    let partitions = response.responses.iter().flat_map(|it| &it.partitions);
    let line = partitions.map(|it| {
        let has_records = it.records.as_ref().is_some_and(|it| !it.is_empty());
        (it.error_code, has_records)
    });
    line.collect()
}

#[test]
fn a_fetch_session_keeps_its_partitions_across_requests() -> Result<(), Error> {
    const FETCH_SESSION_ID_NOT_FOUND: i16 = 70;
    const INVALID_FETCH_SESSION_EPOCH: i16 = 71;
    const FETCH_SESSION_TOPIC_ID_ERROR: i16 = 106;
    const INCONSISTENT_TOPIC_ID: i16 = 103;
    let broker = TestBroker::start()?;
    broker.create_topic("t", 1)?;
    let mut connection = Connection::open(broker.address())?;
    let names = vec![MetadataRequestTopic::default().with_name(Some(topic("t")))];
    let known = connection.call(12, &MetadataRequest::default().with_topics(Some(names)))?;
    let id = known.topics[0].topic_id;
    let mut call = |version, request: FetchRequest| connection.call(version, &request);

    let first = call(13, fetch((0, 0), from(0, TopicName::default(), id)))?;
    let session = first.session_id;
    assert!(session > 0);
    assert_eq!(partition_results(&first), [(0, false)]);
    assert_eq!(
        partition_results(&call(13, fetch((session, 1), vec![]))?),
        []
    );
    let mut producer = broker.producer("id")?;
    producer.begin()?;
    producer.send("t", 0, "one")?;
    producer.commit()?;
    let second = call(13, fetch((session, 2), vec![]))?;
    assert_eq!(second.responses[0].topic_id, id);
    assert_eq!(partition_results(&second), [(0, true)]);

    for (version, requested, code) in [
        (13, (session, 2), INVALID_FETCH_SESSION_EPOCH),
        (13, (session ^ 1, 3), FETCH_SESSION_ID_NOT_FOUND),
        (12, (session, 3), FETCH_SESSION_TOPIC_ID_ERROR),
    ] {
        let rejected = call(version, fetch(requested, vec![]))?;
        assert_eq!((rejected.error_code, rejected.session_id), (code, 0));
    }

    // The session still refers to the deleted topic.
    let gone = DeleteTopicState::default().with_name(Some(topic("t")));
    let delete = DeleteTopicsRequest::default().with_topics(vec![gone]);
    Connection::open(broker.address())?.call(6, &delete)?;
    assert_eq!(
        partition_results(&call(13, fetch((session, 3), vec![]))?),
        [(3, false)]
    );
    broker.create_topic("t", 1)?;
    let namesake = call(13, fetch((session, 4), vec![]))?;
    assert_eq!(
        partition_results(&namesake),
        [(INCONSISTENT_TOPIC_ID, false)]
    );

    // Forgetting the last partition closes the session.
    let forgotten = ForgottenTopic::default()
        .with_topic_id(id)
        .with_partitions(vec![0]);
    let last = fetch((session, 5), vec![]).with_forgotten_topics_data(vec![forgotten]);
    assert_eq!(call(13, last)?.session_id, 0);
    let after = call(13, fetch((session, 6), vec![]))?;
    assert_eq!(after.error_code, FETCH_SESSION_ID_NOT_FOUND);
    Ok(())
}
