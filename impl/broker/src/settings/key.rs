//! The definition of a broker setting, and macros for the common kinds.

use super::Settings;
use super::value::Type;

/// A broker setting.
#[derive(Clone, Copy, Debug)]
pub struct Key {
    /// The name, which is Kafka's where Kafka has the setting.
    pub name: &'static str,
    /// A description of the valid values.
    pub expected: &'static str,
    /// A description of the effect.
    pub description: &'static str,
    /// Applies a value. Returns `None` if it is invalid.
    pub set: fn(&mut Settings, &str) -> Option<()>,
    /// Prints the value; empty if there is none.
    pub get: fn(&Settings) -> String,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Definition {
    pub(super) key: Key,
    pub(super) kind: Type,
}

impl Key {
    pub(super) const fn of_type(self, kind: Type) -> Definition {
        Definition { key: self, kind }
    }
}

/// A setting with a [`Domain`](super::value::Domain). `$set` receives the normalized value.
macro_rules! setting {
    ($name:literal, $domain:expr, $description:literal, |$settings:ident, $value:ident| $set:expr, $get:expr) => {
        $crate::settings::key::Key {
            name: $name,
            expected: $domain.expected,
            description: $description,
            set: |$settings, text| {
                let $value = $domain.parse(text)?;
                $set;
                Some(())
            },
            get: $get,
        }
        .of_type($domain.kind)
    };
}

/// A setting that is stored in a numeric or boolean field.
macro_rules! field {
    ($name:literal, $domain:expr, $($field:ident).+, $description:literal) => {
        setting!($name, $domain, $description, |it, value| it.$($field).+ = value.parse().ok()?, |it| it.$($field).+.to_string())
    };
}

/// A number of milliseconds that is stored in a `Duration`.
macro_rules! millis {
    ($name:literal, $domain:expr, $($field:ident).+, $description:literal) => {
        setting!(
            $name,
            $domain,
            $description,
            |it, value| it.$($field).+ = std::time::Duration::from_millis(value.parse().ok()?),
            |it| it.$($field).+.as_millis().to_string()
        )
    };
}

/// The broker-wide default of a topic config.
macro_rules! topic_default {
    ($name:literal, $domain:expr, $description:literal) => {
        setting!(
            $name,
            $domain,
            $description,
            |it, value| it.topics.set($name, value),
            |it| it.topics.get($name)
        )
    };
}

pub(super) use {field, millis, setting, topic_default};
