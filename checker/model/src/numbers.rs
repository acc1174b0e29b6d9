//! Human-readable number formatting.

use jiff::Timestamp;

/// A count: `1,234`, `56,789`, `8.5 million`.
pub fn count(n: u64) -> String {
    if n >= 1_000_000 {
        return format!("{:.1} million", n as f64 / 1e6);
    }
    match (n / 1_000, n % 1_000) {
        (0, rest) => rest.to_string(),
        (thousands, rest) => format!("{thousands},{rest:03}"),
    }
}

/// A time: `0.4 s`, `20 s`, `5 min 3 s`.
pub fn seconds(seconds: f64) -> String {
    let whole = seconds.round() as u64;
    match whole {
        0..10 => format!("{seconds:.1} s"),
        10..120 => format!("{whole} s"),
        _ => format!("{} min {} s", whole / 60, whole % 60),
    }
}

/// `1 state`, `2 states`.
pub fn several(n: usize, what: &str) -> String {
    match n {
        1 => format!("1 {what}"),
        n => format!("{n} {what}s"),
    }
}

/// Formats a timestamp to the second; `None` if it is implausible for a log.
pub fn utc(ms: i64) -> Option<String> {
    let time = Timestamp::from_millisecond(ms).ok()?;
    if time.as_second() < 1 {
        return None;
    }
    Some(time.strftime("%F %T UTC").to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_and_durations_are_formatted_compactly() {
        let counts = [0, 999, 1_000, 45_006, 999_999, 1_000_000, 8_460_000];
        let rendered = [
            "0",
            "999",
            "1,000",
            "45,006",
            "999,999",
            "1.0 million",
            "8.5 million",
        ];
        assert_eq!(counts.map(count), rendered);
        let times = [0.04, 9.96, 20.2, 303.4].map(seconds);
        assert_eq!(times, ["0.0 s", "10 s", "20 s", "5 min 3 s"]);
    }

    #[test]
    fn timestamps_are_formatted_as_utc_dates() {
        for (seconds, expected) in [
            (1, "1970-01-01 00:00:01 UTC"),
            (951_782_400, "2000-02-29 00:00:00 UTC"),
            (1_798_761_599, "2026-12-31 23:59:59 UTC"),
            (4_107_542_400, "2100-03-01 00:00:00 UTC"),
        ] {
            assert_eq!(utc(seconds * 1000 + 999).as_deref(), Some(expected));
        }
        assert_eq!((utc(-1), utc(i64::MAX)), (None, None));
    }
}
