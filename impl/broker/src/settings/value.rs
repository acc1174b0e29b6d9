//! Config values, parsed and printed by the rules of Kafka's `ConfigDef`.

use fencepost_cluster::{MAX_SHARDS, ShardId};

use indexmap::IndexSet;

/// The type of a config, numbered as in DescribeConfigs responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Type {
    Boolean = 1,
    String = 2,
    Int = 3,
    Short = 4,
    Long = 5,
    Double = 6,
    List = 7,
    /// A secret, which is never reported.
    Password = 9,
}

impl Type {
    /// The value as Kafka prints it, or `None` if it is not of this type.
    pub(super) fn normalize(self, text: &str) -> Option<String> {
        let text = trim(text);
        Some(match self {
            Self::Boolean => text.to_ascii_lowercase().parse::<bool>().ok()?.to_string(),
            Self::String | Self::Password => text.to_owned(),
            Self::Short => text.parse::<i16>().ok()?.to_string(),
            Self::Int => text.parse::<i32>().ok()?.to_string(),
            Self::Long => text.parse::<i64>().ok()?.to_string(),
            Self::Double => {
                let digits = text.strip_suffix(['d', 'D', 'f', 'F']).unwrap_or(text);
                print_double(digits.parse().ok().filter(|it: &f64| it.is_finite())?)
            }
            Self::List => {
                let items: Vec<_> = items(text).collect();
                // Dropping a repeated empty item would turn the invalid "," into the valid "".
                match items.contains(&"") {
                    true => items.join(","),
                    false => Vec::from_iter(IndexSet::<_>::from_iter(items)).join(","),
                }
            }
        })
    }
}

/// Java's `String.trim`.
fn trim(text: &str) -> &str {
    text.trim_matches(|it| it <= ' ')
}

/// The items of a comma-separated list. The empty string is the empty list.
pub(crate) fn items(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(trim).filter(|_| !list.is_empty())
}

/// Java's `Double.toString`.
fn print_double(value: f64) -> String {
    if value == 0.0 || (1e-3..1e7).contains(&value.abs()) {
        return format!("{value:?}");
    }
    let text = format!("{value:E}");
    match text.contains('.') {
        true => text,
        false => text.replace('E', ".0E"),
    }
}

/// The valid values of a config.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Domain {
    pub(crate) kind: Type,
    /// Completes "expected ..." in error messages.
    pub(super) expected: &'static str,
    /// Receives a normalized value of the right type.
    pub(super) contains: fn(&str) -> bool,
}

impl Domain {
    /// The normalized value, if it is valid.
    pub(super) fn parse(&self, text: &str) -> Option<String> {
        self.kind.normalize(text).filter(|it| (self.contains)(it))
    }
}

/// The integers of a type that match a pattern.
macro_rules! integers {
    ($kind:ident, $min:literal..=$max:literal) => {
        integers!(
            $kind,
            $min..=$max,
            concat!("a number from ", $min, " to ", $max)
        )
    };
    ($kind:ident, $valid:pat, $expected:expr) => {
        $crate::settings::value::Domain {
            kind: $crate::settings::value::Type::$kind,
            expected: $expected,
            contains: |text| matches!(text.parse::<i64>(), Ok($valid)),
        }
    };
}
pub(super) use integers;

pub(super) const SHARD_LIST: Domain = Domain {
    kind: Type::List,
    expected: "a list of shard numbers",
    contains: |list| {
        items(list).all(|shard| shard.parse().is_ok_and(|shard: ShardId| shard < MAX_SHARDS))
    },
};

pub(super) const BOOLEAN: Domain = Domain {
    kind: Type::Boolean,
    expected: "true or false",
    contains: |_| true,
};
pub(super) const INT_FROM_0: Domain = integers!(Int, 0..=2147483647);
pub(super) const INT_FROM_1: Domain = integers!(Int, 1..=2147483647);
pub(super) const LONG_FROM_0: Domain = integers!(Long, 0.., "a number of at least 0");
pub(super) const LONG_FROM_1: Domain = integers!(Long, 1.., "a number of at least 1");

#[cfg(test)]
mod tests {
    use fencepost_storage::Random;

    use super::*;

    /// Values are stored normalized, and parsed again when a client sends back what it was given.
    #[test]
    fn normalizing_is_idempotent() {
        const PARTS: [&str; 12] = [
            "0", "1", "99999", "-", "+", ".", "e", "f", " ", ",", "True", "é",
        ];
        for kind in [
            Type::Boolean,
            Type::String,
            Type::Int,
            Type::Long,
            Type::Double,
            Type::List,
        ] {
            let mut valid = 0;
            for seed in 0..5000 {
                let mut random = Random::new(seed);
                let text: String = (0..random.below(6))
                    .map(|_| PARTS[random.below(12) as usize])
                    .collect();
                if let Some(once) = kind.normalize(&text) {
                    assert_eq!(kind.normalize(&once), Some(once), "{kind:?} {text:?}");
                    valid += 1;
                }
            }
            assert!(valid > 20, "{kind:?}");
        }
    }
}
