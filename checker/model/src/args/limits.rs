//! The bounds of a search, with their units.

use super::help;
use bytesize::ByteSize;
use clap::Args;
use jiff::{Span, SpanRelativeTo};
use std::time::Duration;

/// The bounds of a search. A run that meets one is incomplete, never "holds".
#[derive(Clone, Debug, Default, Args)]
#[command(mut_args = help::grouped(&[
    ("Limits", "threads max-states max-memory time-limit"),
]))]
pub struct Limits {
    /// Threads; by default as many as the machine has cores.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=256))]
    pub threads: Option<u16>,
    /// Stop a run at this many distinct states.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub max_states: Option<u64>,
    /// Stop when the process holds this much memory, as in 2GiB or 500MB.
    #[arg(long, value_name = "SIZE", value_parser = size)]
    pub max_memory: Option<u64>,
    /// Stop a run after this time, as in 90s, 5m or 1h.
    #[arg(long, value_name = "T", value_parser = time)]
    pub time_limit: Option<Duration>,
}

impl Limits {
    /// Whether a run may be stopped.
    pub fn bound_anything(&self) -> bool {
        self.max_states.is_some() || self.max_memory.is_some() || self.time_limit.is_some()
    }

    /// The threads to use.
    pub fn thread_count(&self) -> usize {
        self.threads
            .map_or_else(crate::parallel::cores, usize::from)
    }
}

/// A positive number of bytes. A unit of one letter is binary, as in the JVM's `-Xmx2G`.
pub(super) fn size(text: &str) -> Result<u64, String> {
    let is_one_letter = text
        .to_uppercase()
        .ends_with(['K', 'M', 'G', 'T', 'P', 'E']);
    let binary = if is_one_letter { "iB" } else { "" };
    match format!("{text}{binary}").parse() {
        // The parser saturates on overflow.
        Ok(ByteSize(bytes)) if (1..u64::MAX).contains(&bytes) => Ok(bytes),
        _ => Err("expected a size as in 2GiB, 500MB or 1000000".to_owned()),
    }
}

/// A duration of at least one second. A number without a unit counts seconds.
pub fn time(text: &str) -> Result<Duration, String> {
    let seconds = text.parse().map(Duration::from_secs);
    match seconds.or_else(|_| time_with_units(text)) {
        Ok(time) if time.as_secs() > 0 => Ok(time),
        _ => Err("expected a time of at least a second, as in 90s, 5m or 1h".to_owned()),
    }
}

fn time_with_units(text: &str) -> Result<Duration, jiff::Error> {
    let span: Span = text.parse()?;
    let signed = span.to_duration(SpanRelativeTo::days_are_24_hours())?;
    signed.try_into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_and_durations_parse_with_units() {
        assert_eq!(size("2GiB"), Ok(2 << 30));
        assert_eq!(size("500MB"), Ok(500_000_000));
        assert_eq!(size("7"), Ok(7));
        assert_eq!(size("2G"), Ok(2 << 30));
        assert_eq!(size("3 m"), Ok(3 << 20));
        assert_eq!(size("1.5KiB"), Ok(1_536));
        assert!(size("0").is_err() && size("much").is_err() && size("99999999999GiB").is_err());
        assert_eq!(time("90s"), Ok(Duration::from_secs(90)));
        assert_eq!(time("5m"), Ok(Duration::from_secs(300)));
        assert_eq!(time("1h"), Ok(Duration::from_secs(3_600)));
        assert_eq!(time("90"), Ok(Duration::from_secs(90)));
        assert_eq!(time("1h30m"), Ok(Duration::from_secs(5_400)));
        assert_eq!(time("1w 2days 3min"), Ok(Duration::from_secs(777_780)));
        for invalid in ["soon", "", "0", "0s", "500ms", "-1s", "9999999999999999h"] {
            assert!(time(invalid).is_err(), "{invalid}");
        }
    }
}
