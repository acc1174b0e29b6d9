//! The Explorer's URLs. They contain no process state, so bookmarks survive a restart.

use crate::exit::Failure;
use crate::model::{self, Target};
use crate::traces::Trace;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet;

/// The default listen address of `fencepost explore`.
pub const DEFAULT_ADDRESS: &str = "127.0.0.1:3000";

/// Follows the rule set of a target that is checked on fair cycles.
const FAIR: &str = "+answers";
const NO_MUTANT: &str = "none";

/// No scenario is this deep.
pub const MAX_STEPS: usize = 2_000;

/// The path segments that name a target, before encoding.
pub fn segments(target: &Target) -> [String; 3] {
    let rules = target.rules_word().to_owned() + if target.fair { FAIR } else { "" };
    let mutant = target.mutant_id().unwrap_or(NO_MUTANT);
    [target.scenario.key().to_owned(), rules, mutant.to_owned()]
}

/// The inverse of [`segments`].
pub fn target(scenario: &str, rules: &str, mutant: &str) -> Result<Target, Failure> {
    let scenario = model::scenario(scenario)?;
    let fair = rules
        .strip_suffix(FAIR)
        .filter(|_| scenario.entry().is_some());
    let Some(mut target) = Target::under(&scenario, fair.unwrap_or(rules)) else {
        return Err(Failure::unknown(
            "rules of this scenario",
            rules,
            scenario.rule_sets().map(RuleSet::name),
        ));
    };
    target.fair = fair.is_some();
    target.with_mutant(
        (mutant != NO_MUTANT)
            .then(|| model::mutant(mutant))
            .transpose()?,
    )
}

fn path(target: &Target) -> String {
    let [scenario, rules, mutant] = segments(target);
    format!("{}/{rules}/{mutant}", encode(&scenario).replace('/', "%2F"))
}

/// The page of a target, at its initial state.
pub fn page(target: &Target) -> String {
    format!("/explore/{}/", path(target))
}

/// The page at the last step of a trace. A state can violate several properties, so the address names the trace's own.
pub fn end_of(trace: &Trace, choices: &[usize]) -> String {
    let query = trace.violates().map(|id| format!("?at={}", id.name()));
    page(&trace.target) + &query.unwrap_or_default() + &fragment(choices, None)
}

/// Redirects to the shortest counterexample of a property.
pub fn counterexample(target: &Target, property: Id) -> String {
    format!("/at/{}/{}", path(target), property.name())
}

/// A path as a URL at the default address.
pub fn url(path: &str) -> String {
    format!("http://{DEFAULT_ADDRESS}{path}")
}

/// A run in stateright's form: the index of the initial state, then that of each action.
pub fn steps(choices: &[usize]) -> String {
    [0].iter()
        .chain(choices)
        .map(|it| format!("/{it}"))
        .collect()
}

/// The inverse of [`steps`].
pub fn choices(steps: &str) -> Option<Vec<usize>> {
    let mut parts = steps.strip_prefix('/')?.split('/');
    parts.next().filter(|initial| *initial == "0")?;
    let choices = parts.by_ref().take(MAX_STEPS).map(|it| it.parse().ok());
    choices
        .collect::<Option<_>>()
        .filter(|_| parts.next().is_none())
}

/// The fragment that selects a step of a run; by default its last.
pub fn fragment(choices: &[usize], step: Option<usize>) -> String {
    match step.map_or(0, |step| choices.len().saturating_sub(step)) {
        0 => format!("#/steps{}", steps(choices)),
        ahead => format!("#/steps{}?offset={ahead}", steps(choices)),
    }
}

/// Percent-encodes a text for a URL.
pub fn encode(text: &str) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~/".contains(&byte);
    text.bytes()
        .map(|byte| match plain(byte) {
            true => char::from(byte).to_string(),
            false => format!("%{byte:02X}"),
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn targets_and_runs_round_trip() {
        for words in [
            ["late", "tv1", "M08"],
            ["smoke", "tv2+answers", "none"],
            ["kill", "tv2", "J11"],
            ["group-inputs", "tv2", "O01"],
        ] {
            assert_eq!(
                segments(&target(words[0], words[1], words[2]).expect("a target")),
                words
            );
        }
        assert!(target("smoke", "upgrade", "none").is_err());
        assert!(target("smoke", "tv1", "J11").is_err());
        assert_eq!(choices(&steps(&[3, 0])), Some(vec![3, 0]));
        assert_eq!(choices(&steps(&[0; MAX_STEPS + 1])), None);
    }

    #[test]
    fn reserved_url_characters_are_percent_encoded() {
        assert_eq!(encode("a/S1_x.trace"), "a/S1_x.trace");
        assert_eq!(encode("a b?#%é"), "a%20b%3F%23%25%C3%A9");
    }
}
