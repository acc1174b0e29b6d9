//! One thing that a command has judged.

use serde::Serialize;

/// The verdict on a case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// The situation arose, and the behaviour was right.
    Held,
    /// A property or guarantee is violated.
    Violated,
    /// The behaviour is not the expected one, although nothing is violated.
    Differs,
    /// A violation or difference that is listed as known.
    Known,
    /// The run needed a verdict, and has no evidence for one.
    Inconclusive,
    /// The case does not apply, or does not count in this run.
    Skipped,
}

#[derive(Clone, Debug, Serialize)]
pub struct Case {
    /// The JUnit suite, if the command has several.
    #[serde(skip)]
    pub(crate) suite: Option<String>,
    pub(crate) name: String,
    pub(crate) verdict: Verdict,
    /// One line.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) reason: String,
    /// The steps that show the verdict, or remarks on a case that held.
    #[serde(skip)]
    pub(crate) details: String,
    #[serde(skip)]
    pub(crate) seconds: f64,
}

impl Case {
    /// The first line of `reason` becomes the message. If there are more, the details begin with all of them.
    pub fn new(name: impl Into<String>, verdict: Verdict, reason: &str) -> Self {
        let reason = without_styles(reason.trim());
        let first = reason.lines().next().unwrap_or_default();
        Self {
            suite: None,
            name: name.into(),
            verdict,
            reason: first.to_owned(),
            details: match first == reason {
                true => String::new(),
                false => format!("{reason}\n"),
            },
            seconds: 0.0,
        }
    }

    pub fn held(name: impl Into<String>) -> Self {
        Self::new(name, Verdict::Held, "")
    }

    /// Appends to the details.
    #[must_use]
    pub fn with_details(mut self, details: &str) -> Self {
        self.details += &without_styles(details);
        self
    }

    #[must_use]
    pub fn with_seconds(self, seconds: f64) -> Self {
        Self { seconds, ..self }
    }

    #[must_use]
    pub fn in_suite(self, suite: &str) -> Self {
        let suite = Some(suite.to_owned());
        Self { suite, ..self }
    }

    pub fn verdict(&self) -> Verdict {
        self.verdict
    }

    pub fn details(&self) -> &str {
        &self.details
    }

    /// The verdict, the name and the reason.
    pub fn line(&self) -> String {
        let verdict = match self.verdict {
            Verdict::Held => "pass".to_owned(),
            verdict => format!("{verdict:?}").to_lowercase(),
        };
        let separator = if self.reason.is_empty() { "" } else { ": " };
        format!("{verdict:<13}{}{separator}{}", self.name, self.reason)
    }
}

/// One step per line, numbered from 1.
pub fn numbered(steps: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let line =
        |(number, step): (usize, _)| format!("{number:>5}. {}\n", AsRef::<str>::as_ref(&step));
    (1..).zip(steps).map(line).collect()
}

/// Text for a terminal may have bold parts.
fn without_styles(text: &str) -> String {
    text.replace("\x1b[1m", "").replace("\x1b[0m", "")
}
