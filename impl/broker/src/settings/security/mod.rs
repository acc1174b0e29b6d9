//! TLS and SASL settings, with Kafka's overrides for a listener (KIP-103) and a mechanism (KIP-226).
//!
//! They are stored as given and checked together, because a prefix is valid only if the listener exists, and because a broker
//! without security ignores them. No error quotes a value.

#[cfg(test)]
mod tests;
mod unsupported;

use std::collections::BTreeMap;
use std::time::Duration;

use fencepost_tls::Secret;

use super::key::Definition;
use super::value::Type;
use super::{SettingError, Settings, keys};

/// The placeholder printed for a secret.
const HIDDEN: &str = "[hidden]";
const LISTENER: &str = "listener.name.";
const MECHANISMS: [&str; 5] = [
    "plain.",
    "scram-sha-256.",
    "scram-sha-512.",
    "oauthbearer.",
    "gssapi.",
];
/// A listener has these in addition to the broker's (KIP-402, KIP-612), also without TLS or SASL.
const LIMITS: [&str; 2] = ["max.connections", "max.connection.creation.rate"];
pub(crate) const JAAS_CONFIG: &str = "sasl.jaas.config";
pub(crate) const INITIAL_CREDENTIALS: &str = "sasl.scram.initial.credentials";

#[derive(Clone, Debug)]
struct Entry {
    /// `None` if it has a malformed escape.
    value: Option<Secret>,
    origin: String,
}

/// The explicit settings, by their complete keys.
#[derive(Clone, Debug, Default)]
pub(crate) struct SecuritySettings(BTreeMap<String, Entry>);

/// Whether a key, correctly spelt or not, belongs here.
pub(super) fn covers(key: &str) -> bool {
    let prefixes = [LISTENER, "sasl.", "ssl."];
    prefixes.iter().any(|it| key.starts_with(it))
        || key == "principal.builder.class"
        || keys::find_authentication(key).is_some()
}

impl SecuritySettings {
    pub(super) fn set(&mut self, key: &str, value: Option<&str>, origin: &str) {
        let (value, origin) = (value.map(Secret::new), origin.to_owned());
        self.0.insert(key.to_owned(), Entry { value, origin });
    }

    pub(crate) fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key)?.value.as_ref().map(Secret::expose)
    }

    pub(super) fn printed(&self, key: &str, kind: Type) -> Option<&str> {
        let value = self.get(key)?;
        let is_secret = kind == Type::Password || value.contains("PRIVATE KEY");
        Some(if is_secret && !value.is_empty() {
            HIDDEN
        } else {
            value
        })
    }

    /// The settings as one listener sees them.
    pub(crate) fn of_listener(&self, name: &str) -> Scope<'_> {
        Scope {
            settings: self,
            prefixes: vec![String::new(), listener_prefix(name)],
        }
    }

    /// The listener's maximum number of open connections, and of new ones per second.
    pub(crate) fn connection_limits(&self, listener: &str) -> [u32; 2] {
        let scope = self.of_listener(listener);
        LIMITS.map(|name| scope.own(name).and_then(parse_limit).unwrap_or(u32::MAX))
    }

    /// The prefixed settings that take effect, with printable values.
    pub(super) fn overrides(&self, listeners: &[&str]) -> Vec<(&str, &str)> {
        let keys = self.0.keys().filter(|it| it.starts_with(LISTENER));
        keys.filter_map(|key| match classify(key, listeners) {
            Ok(Class::Implemented(it)) => Some((key.as_str(), self.printed(key, it.kind)?)),
            _ => None,
        })
        .collect()
    }

    /// The keys without effect. Those are nearly all unless a listener uses TLS or SASL.
    pub(super) fn ignored(&self, listeners: &[&str], is_used: bool) -> Vec<&str> {
        let keys = self.0.keys().map(String::as_str);
        keys.filter(|key| *key != INITIAL_CREDENTIALS)
            .filter(|key| match classify(key, listeners) {
                Ok(Class::Ignored) => true,
                Ok(Class::Implemented(it)) if LIMITS.contains(&it.key.name) => {
                    self.get(key).and_then(parse_limit).is_none()
                }
                _ => !is_used,
            })
            .collect()
    }

    pub(super) fn errors(&self, listeners: &[&str]) -> Vec<SettingError> {
        let errors = self.0.iter().filter_map(|(key, entry)| {
            let why = check(key, self.get(key), listeners).err()?;
            Some(SettingError::Line {
                origin: entry.origin.clone(),
                why,
            })
        });
        errors.collect()
    }
}

fn parse_limit(text: &str) -> Option<u32> {
    text.parse().ok().filter(|it| *it > 0)
}

fn listener_prefix(name: &str) -> String {
    format!("{LISTENER}{}.", name.to_lowercase())
}

enum Class {
    Implemented(&'static Definition),
    Plugin(&'static [&'static str]),
    Ignored,
}

fn check(key: &str, value: Option<&str>, listeners: &[&str]) -> Result<(), String> {
    match (classify(key, listeners)?, value) {
        (Class::Ignored, _) | (Class::Plugin(_), Some("")) => Ok(()),
        (_, None) => Err(super::malformed_escape(key)),
        (Class::Implemented(it), Some(value)) => (it.key.set)(&mut Settings::default(), value)
            .ok_or_else(|| format!("`{key}` is invalid: expected {}", it.key.expected)),
        (Class::Plugin(built_in), Some(class)) => match class.rsplit_once('.') {
            Some((package, name))
                if package.starts_with("org.apache.kafka.") && built_in.contains(&name) =>
            {
                Ok(())
            }
            _ => Err(format!(
                "`{key}`: Java plug-ins are not supported; built in: {}",
                built_in.join(", ")
            )),
        },
    }
}

fn classify(key: &str, listeners: &[&str]) -> Result<Class, String> {
    let (mut name, mut has_mechanism) = (key, false);
    if key.starts_with(LISTENER) {
        let prefixes: Vec<_> = listeners.iter().map(|it| listener_prefix(it)).collect();
        let rests = prefixes.iter().filter_map(|it| key.strip_prefix(it));
        name = rests.min_by_key(|it| it.len()).ok_or_else(|| {
            format!(
                "`{key}` names no listener; the valid prefixes are `{}`",
                prefixes.join("`, `")
            )
        })?;
        if let Some(rest) = MECHANISMS.iter().find_map(|it| name.strip_prefix(it)) {
            (name, has_mechanism) = (rest, true);
        }
    }
    if let Some((_, classes)) = unsupported::PLUGINS.iter().find(|it| it.0 == name) {
        return Ok(Class::Plugin(classes));
    }
    // Kafka also ignores a JAAS configuration without a mechanism.
    if unsupported::IGNORED.contains(&name)
        || unsupported::BROKER_WIDE.contains(&name)
        || (name == JAAS_CONFIG && !has_mechanism)
    {
        return Ok(Class::Ignored);
    }
    let prefix = &key[..key.len() - name.len()];
    let limit = keys::find(name).filter(|_| LIMITS.contains(&name));
    let Some(definition) = limit.or(keys::find_authentication(name)) else {
        let hint = super::nearest(prefix, name);
        return Err(format!("no setting `{key}`{hint}"));
    };
    let allows_prefix = match name {
        INITIAL_CREDENTIALS => prefix.is_empty(),
        JAAS_CONFIG | "connections.max.reauth.ms" => true,
        _ if name.starts_with("sasl.oauthbearer.") => {
            !has_mechanism || prefix.ends_with(".oauthbearer.")
        }
        _ => !has_mechanism,
    };
    match allows_prefix {
        true => Ok(Class::Implemented(definition)),
        false => Err(format!("`{name}` cannot have the prefix `{prefix}`")),
    }
}

/// The checked settings of a listener, or of one of its mechanisms.
#[derive(Clone)]
pub(crate) struct Scope<'a> {
    settings: &'a SecuritySettings,
    /// The most specific comes last.
    prefixes: Vec<String>,
}

impl Scope<'_> {
    pub(crate) fn of_mechanism(&self, name: &str) -> Self {
        let mut scope = self.clone();
        scope
            .prefixes
            .push(self.own_key(&format!("{}.", name.to_lowercase())));
        scope
    }

    /// The key with the most specific prefix.
    pub(crate) fn own_key(&self, name: &str) -> String {
        format!("{}{name}", self.prefixes.last().map_or("", String::as_str))
    }

    /// The value under [`Self::own_key`].
    pub(crate) fn own(&self, name: &str) -> Option<&str> {
        self.settings.get(&self.own_key(name))
    }

    /// The explicit values of these settings, in the order in which they override each other.
    pub(crate) fn explicit<'n>(&self, names: &[&'n str]) -> Vec<(&'n str, &str)> {
        let keys = itertools::iproduct!(&self.prefixes, names);
        keys.filter_map(|(prefix, name)| {
            Some((*name, self.settings.get(&format!("{prefix}{name}"))?))
        })
        .collect()
    }

    /// The most specific value, or else the default.
    pub(crate) fn text(&self, name: &str) -> String {
        let definition = keys::find_authentication(name).expect("a defined setting");
        match self.explicit(&[name]).pop() {
            Some((_, value)) => definition.kind.normalize(value).expect("a checked value"),
            None => (definition.key.get)(&Settings::default()),
        }
    }

    pub(crate) fn number(&self, name: &str) -> u64 {
        self.text(name).parse().expect("a checked value")
    }

    pub(crate) fn millis(&self, name: &str) -> Duration {
        Duration::from_millis(self.number(name))
    }
}
