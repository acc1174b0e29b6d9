//! The logs of the real broker under the simulator's faults, as they are and with one marker changed.

use std::collections::BTreeMap;
use std::fs;

use fastrand::Rng;
use fencepost_conformance::recording::Event;
use fencepost_simulation::Plan;
use fencepost_storage::Fsync;

use crate::evidence::history::Batch;
use crate::evidence::tools::inspect_partitions;
use crate::support::{code, fencepost};

fn simulated_logs(seed: u32) -> Vec<Vec<Batch>> {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    let path = file.path().to_str().expect("a UTF-8 path");
    let output = fencepost(&["simulate", "--seed", &seed.to_string(), "--events", path]);
    assert_eq!(code(&output), 0, "{output:?}");
    let mut logs = BTreeMap::<_, Vec<_>>::new();
    for line in fs::read_to_string(path).expect("a recording").lines() {
        if let Event::Appended { at, batch } = serde_json::from_str(line).expect("an event")
            && !at.0.starts_with("__")
        {
            logs.entry(at).or_default().push(Batch {
                name: 0,
                offset: batch.offset,
                count: (batch.last - batch.offset + 1).try_into().expect("a count"),
                producer: if batch.transactional {
                    batch.producer
                } else {
                    (-1, -1)
                },
                sequence: if batch.transactional {
                    batch.sequence
                } else {
                    -1
                },
                marker: batch.marker,
            });
        }
    }
    logs.into_values().collect()
}

pub(crate) fn a_simulated_run_has_findings_only_if_a_commit_is_split(
    rng: &mut Rng,
) -> Result<bool, String> {
    let seed = rng.u32(..);
    // Without fsync, a power loss may undo a commit, so the run is not known to be healthy.
    if Plan::new(seed.into()).fsync == Fsync::Never {
        return Ok(false);
    }
    let mut logs = simulated_logs(seed);
    let (reports, dump) = inspect_partitions(&logs);
    for report in reports {
        report.require(!report.has("/findings"), "no alarm", &dump)?;
    }
    // The COMMIT markers that follow records of the previous epoch, by that producer and epoch.
    let mut commits = BTreeMap::<_, Vec<_>>::new();
    for (partition, log) in logs.iter().enumerate() {
        for (index, marker) in log
            .iter()
            .enumerate()
            .filter(|(_, it)| it.marker == Some(true))
        {
            let records = (marker.producer.0, marker.producer.1 - 1);
            if log[..index]
                .iter()
                .rfind(|it| it.producer.0 == records.0)
                .is_some_and(|it| it.producer == records && it.marker.is_none())
            {
                commits.entry(records).or_default().push((partition, index));
            }
        }
    }
    let Some(markers) = rng.choice(Vec::from_iter(commits.values().filter(|it| it.len() > 1)))
    else {
        return Ok(false);
    };
    let (partition, index) = markers[rng.usize(..markers.len())];
    logs[partition][index].marker = Some(false);
    let (reports, dump) = inspect_partitions(&logs);
    for report in reports {
        let finding = &report.json["findings"][0];
        let is_found = finding["kind"] == "split"
            && finding["inconclusive"] == false
            && finding["partition"] == format!("orders-{partition}");
        report.require(is_found, "a split transaction", &dump)?;
    }
    Ok(true)
}
