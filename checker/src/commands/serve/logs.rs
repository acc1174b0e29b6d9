//! The broker's log on stderr, one event a line.

use std::env;
use std::io::{self, Write};
use std::str::FromStr;

use tracing::Subscriber;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::{Layer, Registry};

use crate::args::LogFormat;
use fencepost_model::exit::Failure;

const VARIABLE: &str = "RUST_LOG";

/// Installs the logger. The filter is `--log`, or else RUST_LOG, or else `info`.
pub(super) fn begin(requested: Option<&str>, format: LogFormat) -> Result<(), Failure> {
    let environment = env::var(VARIABLE).ok().filter(|it| !it.is_empty());
    let (origin, text) = match (requested, &environment) {
        (Some(requested), _) => ("--log", requested),
        (None, Some(environment)) => (VARIABLE, environment.as_str()),
        (None, None) => ("", "info"),
    };
    let filter = filter(text).ok_or_else(|| {
        Failure::Usage(format!(
            "{origin} cannot be `{text}`: expected off, error, warn, info, debug, trace, or \
             a comma-separated list of TARGET=LEVEL"
        ))
    })?;
    tracing::subscriber::set_global_default(subscriber(filter, format, io::stderr))
        .map_err(Failure::internal)
}

/// Writes the error that stops the broker as JSON, whatever the filter, and even before [`begin`].
pub(super) fn fatal(failure: &Failure) {
    let errors = Targets::new().with_default(LevelFilter::ERROR);
    let subscriber = subscriber(errors, LogFormat::Json, io::stderr);
    tracing::subscriber::with_default(subscriber, || tracing::error!("{failure}"));
}

/// Rejects a bare word that is not a level: it would be parsed as a target and silence all others.
fn filter(text: &str) -> Option<Targets> {
    let is_level = |part: &str| !part.is_empty() && LevelFilter::from_str(part).is_ok();
    let is_known = |part: &str| part.contains('=') || is_level(part);
    let all_known = text.split(',').all(|part| is_known(part.trim()));
    let targets: Targets = all_known.then(|| text.parse().ok())??;
    // openraft logs every retry as an error. The broker reports what an operator needs.
    Some(match text.contains("openraft") {
        true => targets,
        false => targets.with_target("openraft", LevelFilter::OFF),
    })
}

fn subscriber<W: Write + 'static>(
    filter: Targets,
    format: LogFormat,
    out: impl Fn() -> W + Send + Sync + 'static,
) -> impl Subscriber + Send + Sync {
    let lines = tracing_subscriber::fmt::layer()
        .with_ansi(false)
        // A closed stderr must not stop the broker.
        .log_internal_errors(false);
    let lines = match format {
        LogFormat::Text => lines.with_writer(move || Line(out())).boxed(),
        // JSON escapes line breaks itself.
        LogFormat::Json => lines.json().flatten_event(true).with_writer(out).boxed(),
    };
    Registry::default().with(lines.with_filter(filter))
}

/// Escapes control characters in an event, so that names from clients cannot forge log lines.
struct Line<W>(W);

impl<W: Write> Write for Line<W> {
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(event);
        let mut line = String::with_capacity(text.len() + 1);
        for letter in text.strip_suffix('\n').unwrap_or(&text).chars() {
            // `escape_debug` would also escape these printable characters.
            match letter {
                '"' | '\'' | '\\' => line.push(letter),
                _ => line.extend(letter.escape_debug()),
            }
        }
        line.push('\n');
        self.0.write_all(line.as_bytes())?;
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use super::*;

    #[derive(Clone, Default)]
    struct Memory(Arc<Mutex<Vec<u8>>>);

    impl Write for Memory {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().expect("one thread").write(bytes)
        }
        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn logged(filter: &str, log: impl FnOnce()) -> String {
        logged_as(LogFormat::Text, filter, log)
    }

    fn logged_as(format: LogFormat, filter: &str, log: impl FnOnce()) -> String {
        let memory = Memory::default();
        let out = memory.clone();
        let filter = super::filter(filter).expect("a filter");
        tracing::subscriber::with_default(subscriber(filter, format, move || out.clone()), log);
        let bytes = memory.0.lock().expect("one thread").clone();
        String::from_utf8(bytes).expect("text")
    }

    #[test]
    fn control_characters_are_escaped_to_prevent_log_injection() {
        let name = "a\nERROR b\r\u{1b}[2J\u{2028}\u{202e}c\"";
        let text = logged("info", || tracing::info!(name, "said {name}"));
        assert_eq!(text.matches('\n').count(), 1, "{text}");
        assert!(text.ends_with('\n'));
        let is_plain = |letter: char| letter == '\n' || letter == ' ' || letter.is_ascii_graphic();
        assert!(text.chars().all(is_plain), "{text:?}");
        assert!(
            text.contains(r#"name="a\nERROR b\r\u{1b}[2J\u{2028}\u{202e}c\"""#),
            "{text}"
        );
    }

    #[test]
    fn a_json_event_is_one_line_with_its_fields() {
        let name = "a\n{\"level\":\"ERROR\"}";
        let text = logged_as(LogFormat::Json, "info", || {
            tracing::warn!(name, node = 3, "text")
        });
        assert_eq!(text.lines().count(), 1, "{text}");
        let event: serde_json::Value = serde_json::from_str(&text).expect("JSON");
        assert_eq!(
            [&event["level"], &event["message"], &event["name"]],
            ["WARN", "text", name]
        );
        assert!(event["node"] == 3 && event["timestamp"].is_string());
    }

    #[test]
    fn log_filters_accept_a_level_or_per_target_levels() {
        let both = || {
            tracing::debug!(target: "fencepost_broker::server", "small");
            tracing::info!("large");
        };
        assert_eq!(logged("info", both).lines().count(), 1);
        assert_eq!(
            logged("info,fencepost_broker=debug", both).lines().count(),
            2
        );
        assert_eq!(logged("off", both), "");
        for wrong in ["inf", "", "info,verbose", "fencepost_broker=loud"] {
            assert!(filter(wrong).is_none(), "{wrong}");
        }
    }
}
