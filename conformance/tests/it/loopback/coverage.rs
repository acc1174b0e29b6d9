//! What the suite sends, compared with every request, version and field of the protocol. `unexercised.txt` lists the rest.

use std::collections::BTreeSet;
use std::time::Duration;

use fencepost::types::TransactionVersion::V2;
use fencepost_client::Connection;
use fencepost_conformance::suite::{Level, assess};

use super::{at, broker};
use crate::report::settled;
use crate::traffic::{self, Traffic, api_name};

/// Each API and version that was not sent, each field that had only one value, and each list that had only one entry.
fn gaps(sent: &Traffic, broker: &mut Connection) -> BTreeSet<String> {
    let mut gaps = BTreeSet::new();
    for (key, range) in broker.api_versions().expect("a response").apis {
        let name = api_name(key);
        if !sent.features.contains(&name) {
            gaps.insert(name);
        } else if sent
            .values
            .keys()
            .any(|it| it.starts_with(&format!("{name}.")))
        {
            let versions = (range.min..=range.max).map(|version| format!("{name}:v{version}"));
            gaps.extend(versions.filter(|version| !sent.features.contains(version)));
        }
    }
    for (path, values) in &sent.values {
        let has = |kind: &str| sent.features.contains(&format!("{path}={kind}"));
        if values.len() < 2 {
            gaps.insert(path.clone());
        } else if has("[1]") && !has("[2+]") {
            gaps.insert(format!("{path}[1]"));
        }
    }
    gaps
}

#[test]
fn every_request_version_and_field_is_exercised_or_listed() {
    let broker = broker(V2);
    let sent = traffic::record(broker.address(), Duration::ZERO, |proxy| {
        for level in [Level::Full, Level::Admin] {
            let found = assess(&proxy.into(), &at(level), 4, |_| {}).expect("a broker");
            settled(found.report);
        }
    });
    let mut connection = Connection::open(broker.address(), Duration::from_secs(30)).unwrap();
    let gaps = gaps(&sent, &mut connection);
    let listed = traffic::entries(include_str!("unexercised.txt"));
    assert!(
        gaps == listed,
        "neither exercised nor listed: {:#?}\nlisted, but exercised: {:#?}",
        Vec::from_iter(gaps.difference(&listed)),
        Vec::from_iter(listed.difference(&gaps))
    );
}
