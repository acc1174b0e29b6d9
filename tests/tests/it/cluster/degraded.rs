//! A cluster with slow links or a stopped member serves clients, and reports what is wrong.

use std::time::Duration;

use fencepost_conformance::suite::wire::Connection;
use fencepost_tests::cluster::{Cluster, eventually};
use fencepost_tests::cpu;
use kafka_protocol::messages::MetadataRequest;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::protocol::StrBytes;

use crate::cluster::support::{
    SLOW_ELECTIONS, TOPIC, begin, call, commit, committed, expect, followers, http_get, metric,
};

#[test]
fn transactions_commit_with_round_trips_of_300_ms() {
    let cluster = Cluster::start(3, &[]);
    commit(&cluster, "before");
    cluster
        .network
        .slow_down(Duration::from_millis(150), 100_000_000);
    for value in ["a", "b", "c"] {
        // A busy machine can add enough delay for an election, after which a commit has an unknown outcome.
        eventually(|| Ok(begin(cluster.leader_address(), value)?.commit()?));
    }
    let mut values = committed(&cluster);
    values.dedup();
    assert_eq!(values, ["before", "a", "b", "c"]);
}

/// Each batch takes several times as long as a request may on a fast link.
#[test]
fn large_batches_commit_over_slow_links() {
    let _cores = cpu::reserve(1);
    let cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    let value = "x".repeat(900_000);
    let mut producer = eventually(|| begin(cluster.leader_address(), "first"));
    cluster.network.slow_down(Duration::ZERO, 150_000);
    producer.set_patience(Duration::from_secs(60));
    producer.send(TOPIC, 0, &value).unwrap();
    producer.commit().unwrap();
    // Copies of the batch would keep the links busy for a multiple of its transmission time.
    producer.set_patience(Duration::from_secs(5));
    producer.begin().unwrap();
    producer.send(TOPIC, 0, "last").unwrap();
    producer.commit().unwrap();
    assert_eq!(committed(&cluster), ["first", &value, "last"]);
}

#[test]
fn a_voter_is_not_removed_beside_one_that_has_just_stopped() {
    let mut cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    let [stopped, running] = followers(&cluster, cluster.leader())[..] else {
        unreachable!("there are three nodes")
    };
    cluster.process(stopped).kill().unwrap();
    let error = cluster
        .admin(&["remove", &running.to_string()])
        .unwrap_err();
    assert!(error.to_string().contains("lose its majority"), "{error}");
    commit(&cluster, "value");
}

#[test]
fn a_stopped_voter_shows_in_the_status_the_metrics_and_the_probes() {
    let mut cluster = Cluster::start(3, &[]);
    let is_ready = |cluster: &Cluster, node| {
        Ok::<_, Box<dyn std::error::Error>>(
            http_get(cluster, node, "/readyz")?.starts_with("HTTP/1.1 200"),
        )
    };
    let [stopped, running] = followers(&cluster, cluster.leader())[..] else {
        unreachable!("there are three nodes")
    };
    eventually(|| expect(is_ready(&cluster, running)?, true));
    cluster.process(stopped).kill().unwrap();
    let error = cluster
        .admin(&["status", "--wait", "1s"])
        .unwrap_err()
        .to_string();
    assert!(error.starts_with("exit status: 1"), "{error}");
    eventually(|| {
        let status = cluster.admin(&["status"])?;
        expect(
            status["members"][stopped as usize - 1]["lag"].is_null(),
            true,
        )?;
        expect(
            metric(
                &cluster,
                cluster.leader(),
                &format!("replica_in_sync{{node=\"{stopped}\"}}"),
            )?,
            0.0,
        )
    });

    let leader = 6 - stopped - running;
    cluster.process(leader).kill().unwrap();
    eventually(|| expect(is_ready(&cluster, running)?, false));
    assert!(
        http_get(&cluster, running, "/livez")
            .unwrap()
            .starts_with("HTTP/1.1 200")
    );

    for node in [stopped, leader] {
        cluster.process(node).restart().unwrap();
    }
    cluster.admin(&["status", "--wait", "90s"]).unwrap();
}

/// librdkafka issue 5511.
#[test]
fn a_stopped_leader_stays_in_the_metadata_of_producers_but_not_of_admin_tools() {
    let mut cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    commit(&cluster, "value");
    let stopped = cluster.leader();
    cluster.process(stopped).kill().unwrap();
    let topic = StrBytes::from_static_str(TOPIC).into();
    let topic = MetadataRequestTopic::default().with_name(Some(topic));
    for node in followers(&cluster, stopped) {
        let metadata = |topics| {
            let address = cluster.addresses(node).client;
            let request = MetadataRequest::default().with_topics(Some(topics));
            call(
                &mut Connection::open(address, Duration::from_secs(10))?,
                12,
                &request,
            )
        };
        eventually(|| {
            expect(metadata(Vec::new())?.brokers.len(), 2)?;
            let named = metadata(vec![topic.clone()])?;
            expect(named.topics[0].partitions[0].isr_nodes.len(), 2)?;
            expect(named.brokers.len(), 3)
        });
    }
}

/// A client keeps only the brokers of its last Metadata response, so it could never find the new leader.
#[test]
fn a_follower_in_the_minority_of_its_leader_still_lists_the_other_brokers() {
    let cluster = Cluster::start(5, &[]);
    let leader = cluster.leader();
    let follower = followers(&cluster, leader)[0];
    let metadata = || {
        let address = cluster.addresses(follower).client;
        let request = MetadataRequest::default().with_topics(Some(Vec::new()));
        call(
            &mut Connection::open(address, Duration::from_secs(10))?,
            12,
            &request,
        )
    };
    eventually(|| expect(metadata()?.brokers.len(), 5));
    cluster.network.isolate(&[leader, follower]);
    eventually(|| {
        let response = metadata()?;
        expect((response.controller_id.0, response.brokers.len()), (-1, 5))
    });
}
