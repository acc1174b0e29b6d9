//! Both assignors over random subscriptions.

use std::collections::BTreeMap;

use proptest::prelude::*;

use super::super::assignor::{Candidate, range, uniform};
use super::*;
use crate::records::consumer_group::TopicId;

const TOPICS: u8 = 4;

fn members() -> impl Strategy<Value = Vec<Candidate>> {
    prop::collection::vec(prop::collection::btree_set(0..TOPICS, 0..4), 0..7).prop_map(|reads| {
        let reads = reads.into_iter().enumerate();
        let member = |(at, topics): (usize, BTreeSet<u8>)| Candidate {
            id: MemberId::new(&format!("m{at}")),
            instance_id: (at % 3 == 0).then(|| GroupInstanceId::new(&format!("i{}", 9 - at))),
            topics: topics.into_iter().map(topic_id).collect(),
            target: TopicPartitions::new(),
        };
        reads.map(member).collect()
    })
}

fn counts() -> impl Strategy<Value = BTreeMap<TopicId, i32>> {
    prop::collection::vec(0..9_i32, usize::from(TOPICS))
        .prop_map(|counts| (0..TOPICS).map(topic_id).zip(counts).collect())
}

/// Each partition has one owner, which subscribes to its topic. Topics without subscribers are unassigned.
fn check_complete(
    members: &[Candidate],
    counts: &BTreeMap<TopicId, i32>,
    targets: &[TopicPartitions],
) {
    for (topic, count) in counts {
        let is_read = members.iter().any(|it| it.topics.contains(topic));
        for partition in 0..*count {
            let has =
                |it: &TopicPartitions| it.get(topic).is_some_and(|it| it.contains(&partition));
            let owners = targets.iter().filter(|it| has(it)).count();
            assert_eq!(owners, usize::from(is_read));
        }
    }
    for (member, target) in members.iter().zip(targets) {
        assert!(target.keys().all(|topic| member.topics.contains(topic)));
        assert!(target.values().all(|it| !it.is_empty()));
    }
}

fn load(target: &TopicPartitions) -> usize {
    target.values().map(BTreeSet::len).sum()
}

proptest! {
    #[test]
    fn the_uniform_assignor_is_balanced_and_sticky(members in members(), counts in counts(), leaver in 0..7_usize) {
        let targets = uniform::assign(&members, &counts);
        check_complete(&members, &counts, &targets);
        // No partition could move to a subscriber with two fewer partitions.
        for (from, target) in members.iter().zip(&targets) {
            for topic in target.keys().filter(|it| from.topics.contains(*it)) {
                for (to, other) in members.iter().zip(&targets) {
                    prop_assert!(!to.topics.contains(topic) || load(target) <= load(other) + 1);
                }
            }
        }
        let with_targets = members.into_iter().zip(&targets);
        let mut members: Vec<Candidate> =
            with_targets.map(|(it, target)| Candidate { target: target.clone(), ..it }).collect();
        prop_assert_eq!(&uniform::assign(&members, &counts), &targets, "nothing moves without need");
        if leaver < members.len() {
            let same = members.iter().all(|it| it.topics == members[0].topics);
            members.remove(leaver);
            let next = uniform::assign(&members, &counts);
            check_complete(&members, &counts, &next);
            for (member, target) in members.iter().zip(&next).filter(|_| same) {
                let keeps = member.target.iter().all(|(topic, had)| had.is_subset(&target[topic]));
                prop_assert!(keeps, "remaining members keep their partitions");
            }
        }
    }

    #[test]
    fn the_range_assignor_assigns_contiguous_partitions(members in members(), counts in counts()) {
        let targets = range::assign(&members, &counts);
        check_complete(&members, &counts, &targets);
        for partitions in targets.iter().flat_map(BTreeMap::values) {
            let (first, last) = (partitions.first().expect("one"), partitions.last().expect("one"));
            prop_assert_eq!(last - first + 1, partitions.len() as i32);
        }
    }
}

#[test]
fn the_range_assignor_orders_by_instance_id_first() {
    let member = |id: &str, instance_id: Option<&str>| Candidate {
        id: MemberId::new(id),
        instance_id: instance_id.map(GroupInstanceId::new),
        topics: [topic_id(0)].into(),
        target: TopicPartitions::new(),
    };
    let members = [
        member("a", None),
        member("b", Some("z")),
        member("c", Some("y")),
    ];
    let targets = range::assign(&members, &[(topic_id(0), 4)].into());
    let expected = [
        partitions(&[(0, &[3])]),
        partitions(&[(0, &[2])]),
        partitions(&[(0, &[0, 1])]),
    ];
    assert_eq!(targets, expected);
}
