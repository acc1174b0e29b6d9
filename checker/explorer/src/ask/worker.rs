//! The child process of one search. It reads the form from stdin as a line of JSON, reports progress on stderr, and prints the
//! verdict's HTML on stdout as a JSON string.

use super::form::Form;
use super::verdict;
use crate::child::exit_with_parent;
use fencepost_model::commands::check::Verdict;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::print_verbatim;
use fencepost_model::plan::condition::{Plan, Scope};
use fencepost_model::reachability::find;
use maud::Html;
use serde_json::Value;
use std::io;

pub(crate) fn run() -> Result<Exit, Failure> {
    let mut line = String::new();
    let read = io::stdin().read_line(&mut line);
    read.map_err(|error| Failure::Usage(format!("cannot read the form: {error}")))?;
    let form = serde_json::from_str(&line)
        .map_err(|error| Failure::Usage(format!("invalid form: {error}")))?;
    exit_with_parent();
    let verdict = evaluate(&form).unwrap_or_else(|failure| verdict::error(&failure));
    print_verbatim(&format!("{}\n", Value::from(verdict.into_string())))?;
    Ok(Exit::AsExpected)
}

fn evaluate(form: &Form) -> Result<Html, Failure> {
    let args = form.arguments()?;
    let Some(condition) = form.condition()? else {
        return verdict::of_check(form, &Verdict::of(&args)?);
    };
    let targets = form.targets()?;
    let plan = Plan::new(&condition, &targets, Scope::Named)?;
    let outcome = find(&plan, &args.limits, true)?;
    Ok(verdict::of_find(form, &targets, &plan, &outcome))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn verdict(scenario: &str, changes: &str, condition: &str) -> String {
        let form = Form {
            scenario: scenario.to_owned(),
            changes: changes.to_owned(),
            condition: condition.to_owned(),
            ..Form::default()
        };
        evaluate(&form).expect("a verdict").into_string()
    }

    #[test]
    fn the_page_warns_of_idle_actors_and_faults_and_of_contradictions() {
        let scenario = "P: send p1\nP: send p0\nfaults: rebalance 1\nQ: send p0, after crash of P";
        for condition in ["", "Q Done"] {
            let page = verdict(scenario, "", condition);
            for warning in [
                "Q never started",
                "rebalance was never injected",
                "is ignored",
            ] {
                assert!(page.contains(warning), "{warning}: {page}");
            }
        }
        assert!(verdict(scenario, "", "P Done").contains("is ignored"));
        assert!(!verdict("P: send p0", "", "").contains("Warning"));
    }

    #[test]
    fn the_page_says_which_of_a_scenarios_rule_sets_it_has_not_searched() {
        for condition in ["", "P Done"] {
            let page = verdict("rules: tv1, tv2\nP: send p0", "", condition);
            assert!(page.contains("also names tv1."), "{page}");
            assert!(!verdict("rules: tv2\nP: send p0", "", condition).contains("also names"));
        }
    }

    #[test]
    fn the_page_explains_why_no_value_equals_minus_one() {
        let page = verdict("P: send p0", "", "id 0 NextProducerId = -1");
        assert!(page.contains("`id 0 NextProducerId is unset`"), "{page}");
        let found = verdict("P: send p0", "", "id 0 NextProducerId is unset");
        assert!(found.starts_with("<h2>Found"), "{found}");
    }

    #[test]
    fn the_page_shows_the_values_that_a_condition_compares() {
        let scenario = "P: send p0, 2 transactions;start: id 0 at 42/32765, next producer id 73";
        let page = verdict(scenario, "", "id 0 PrevProducerId != ProducerId");
        assert!(
            page.contains("PrevProducerId is 42, id 0 ProducerId is 73"),
            "{page}"
        );
    }

    #[test]
    fn the_page_shows_a_regression_instead_of_the_known_violation() {
        let change = "end_txn.cell=tv2:ongoing:commit:current:INVALID_TXN_STATE";
        let page = verdict("stale-coordinator", change, "");
        assert!(
            page.contains("class=\"cause\">The rule change") && !page.contains("[fault]"),
            "{page}"
        );
    }
}
