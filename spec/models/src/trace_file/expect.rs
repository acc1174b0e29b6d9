//! The `expect` header.

use fencepost_spec::properties::{Id, PROPERTIES};
use fencepost_spec::trace::Unreadable;
use std::fmt;

/// What a trace is expected to show.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Expect {
    /// No property is violated at any step.
    Holds,
    /// These properties are violated at the end.
    Violates(Vec<Id>),
    /// The last state is a witness of this property: its precondition is reached.
    Witness(Id),
    /// The steps after this one form a fair cycle that never satisfies the property. Retriable errors are sent.
    Lasso(Id, usize),
}

/// Reads the value of the header.
pub(super) fn expect(value: &str, line: usize) -> Result<Expect, Unreadable> {
    let id = |name: &str| {
        Id::parse(name).ok_or_else(|| Unreadable {
            line,
            what: format!("no property `{name}`"),
            expected: format!(
                "one of {}",
                PROPERTIES
                    .iter()
                    .map(|r| r.id.name())
                    .collect::<Vec<_>>()
                    .join(", ")
            ),
        })
    };
    let mut words = value.split_whitespace();
    let verdict = words.next().map(str::to_ascii_lowercase);
    let rest: Vec<_> = words.collect();
    match (verdict.as_deref(), rest.as_slice()) {
        (Some("holds"), []) => Ok(Expect::Holds),
        (Some("violates"), names @ [_, ..]) => Ok(Expect::Violates(
            names.iter().map(|n| id(n)).collect::<Result<_, _>>()?,
        )),
        (Some("witness"), [name]) => Ok(Expect::Witness(id(name)?)),
        (Some("lasso"), [name, from, step]) if from.eq_ignore_ascii_case("from") => {
            match step.parse() {
                Ok(step) => Ok(Expect::Lasso(id(name)?, step)),
                Err(_) => Err(Unreadable {
                    line,
                    what: format!("no step `{step}`"),
                    expected: "a number".to_owned(),
                }),
            }
        }
        (_, _) => Err(Unreadable {
            line,
            what: format!("no verdict `{value}`"),
            expected: "holds, violates PROPERTY.., witness PROPERTY, or lasso PROPERTY from STEP"
                .to_owned(),
        }),
    }
}

impl fmt::Display for Expect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Holds => f.write_str("holds"),
            Self::Violates(ids) => {
                f.write_str("violates")?;
                ids.iter().try_for_each(|id| write!(f, " {}", id.name()))
            }
            Self::Witness(id) => write!(f, "witness {}", id.name()),
            Self::Lasso(id, from) => write!(f, "lasso {} from {from}", id.name()),
        }
    }
}
