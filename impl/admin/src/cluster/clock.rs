//! Compares the members' clocks with this host's. A leader whose clock is ahead deletes records and aborts transactions early.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use fencepost_client::{Connection, Endpoint};
use kafka_protocol::messages::DescribeLogDirsRequest;

/// The broker's tagged field of DescribeLogDirs, with its Unix time in milliseconds.
const CLOCK_TAG: i32 = 10_000;
/// A member that this host cannot reach must not hold up the status for long.
const TIMEOUT: Duration = Duration::from_secs(1);
const TOLERANCE_MS: u64 = 5000;

/// The milliseconds by which a broker's clock is at least ahead, or behind if they are negative. `None` if the broker does not
/// respond in time, or is of an earlier release.
pub(super) fn skew_ms(broker: &Endpoint) -> Option<i64> {
    let mut connection = Connection::connect(broker, TIMEOUT).ok()?;
    connection.set_timeout(TIMEOUT).ok()?;
    let request = DescribeLogDirsRequest::default()
        .with_topics(Some(Vec::new()))
        .with_unknown_tagged_field(CLOCK_TAG, Default::default());
    let sent = unix_ms()?;
    let response = connection.call(2, &request).ok()?;
    let received = unix_ms()?;
    let field = response.unknown_tagged_fields.get(&CLOCK_TAG)?;
    let clock = i64::from_be_bytes(*field.first_chunk()?);
    // The broker has read its clock at some time between the two.
    Some(clock.saturating_sub(clock.max(sent).min(received)))
}

fn unix_ms() -> Option<i64> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).ok()?;
    now.as_millis().try_into().ok()
}

/// `None` if the skew is harmless.
pub(super) fn warning(node: i32, skew_ms: i64) -> Option<String> {
    let amount = match skew_ms.unsigned_abs() {
        ..TOLERANCE_MS => return None,
        ms @ ..120_000 => format!("{} s", (ms + 500) / 1000),
        ms @ ..7_200_000 => format!("{} min", (ms + 30_000) / 60_000),
        ms @ ..172_800_000 => format!("{} h", (ms + 1_800_000) / 3_600_000),
        ms => format!("{} days", (ms + 43_200_000) / 86_400_000),
    };
    let direction = if skew_ms > 0 { "ahead of" } else { "behind" };
    Some(format!(
        "the clock of node {node} is {amount} {direction} this host's"
    ))
}
