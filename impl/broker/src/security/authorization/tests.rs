//! The differential test compares decisions with Kafka's. These tests cover the index, and what one client address cannot show.

use std::collections::BTreeSet;

use fencepost_storage::Random;

use super::acl::Operation::{All, Describe, Read, Write};
use super::acl::{Acl, PatternType, Permission, Resource, ResourceType};
use super::host::Host;
use super::index::AclIndex;
use crate::security::session::Session;

fn pick<T: Copy>(random: &mut Random, choices: &[T]) -> T {
    choices[random.below(choices.len() as u64) as usize]
}

/// The first byte of `é` and `è` is the same.
fn name(random: &mut Random) -> String {
    (0..=random.below(3))
        .map(|_| pick(random, &['a', 'é', 'è', '*']))
        .collect()
}

fn acl(random: &mut Random) -> Acl {
    Acl {
        principal: pick(random, &["User:a", "User:ab", "User:*"]).to_owned(),
        resource_type: pick(random, &[ResourceType::Topic, ResourceType::Group]),
        name: name(random),
        pattern_type: pick(random, &[PatternType::Literal, PatternType::Prefixed]),
        host: pick(
            random,
            &["*", "10.0.0.1", "10.0.0.2", "10.0.0.0/8", "a-name"],
        )
        .to_owned(),
        operation: pick(random, &[All, Read, Write, Describe]),
        permission: pick(random, &[Permission::Allow, Permission::Deny]),
    }
}

#[test]
fn the_index_agrees_with_a_scan_through_creations_and_deletions() {
    let session = Session {
        principal: "User:a".to_owned(),
        awaits_sasl: false,
        address: Some([10, 0, 0, 1].into()),
        listener: None,
        can_send_files: false,
    };
    let mut seen = BTreeSet::new();
    for seed in 0..100 {
        let random = &mut Random::new(seed);
        let pool: Vec<_> = (0..60).map(|_| acl(random)).collect();
        let (mut index, mut live) = (AclIndex::default(), BTreeSet::new());
        for _ in 0..300 {
            let (acl, exists) = (&pool[random.below(60) as usize], random.chance(50));
            index.set(acl.clone(), exists);
            live.remove(acl);
            live.extend(exists.then_some(acl));

            let (topic, operation) = (name(random), pick(random, &[Read, Describe]));
            let matching = live
                .iter()
                .filter(|it| it.resource_type == ResourceType::Topic && it.matches_name(&topic));
            let applicable = matching.clone().filter(|it| {
                it.principal != "User:ab"
                    && !matches!(it.host.as_str(), "10.0.0.2" | "a-name")
                    && it.covers(operation)
            });
            let permissions: BTreeSet<_> = applicable.map(|it| it.permission).collect();
            let expected =
                (matching.count() > 0).then(|| permissions == [Permission::Allow].into());
            assert_eq!(
                index.decide(&session, operation, Resource::Topic(&topic)),
                expected,
                "seed {seed}"
            );
            seen.insert(expected);
        }
    }
    assert_eq!(seen.len(), 3);
}

#[test]
fn hosts_match_by_address() {
    for (host, client, expected) in [
        ("::1", "::1", true),
        ("0:0:0:0:0:0:0:1", "::1", true),
        ("::ffff:10.0.0.1", "10.0.0.1", true),
        ("10.0.0.77/24", "10.0.0.255", true),
        ("10.0.0.77/24", "10.0.1.0", false),
        ("10.0.0.1/32", "10.0.0.1", true),
        ("2001:db8::/32", "2001:db8:ffff::1", true),
        ("2001:db8::/32", "2001:db9::", false),
        ("0.0.0.0/0", "::1", false),
    ] {
        assert_eq!(
            Host::parse(host)
                .unwrap()
                .contains(Some(client.parse().unwrap())),
            expected,
            "{host} {client}"
        );
    }
}
