//! Every other value of every rule, tried one at a time: what does it break, and where?

use super::grounds::Grounds;
use super::value::Value;
use crate::args::Limits;
use crate::exit::Failure;
use crate::run::{self, Found};
use crate::select::{self, Run};
use fencepost_runs::watched::Watched;
use fencepost_search::Options;
use fencepost_spec::mutants::{SURVIVORS, Survivor};
use fencepost_spec::precedence::Precedence;
use fencepost_spec::properties::Id;
use fencepost_spec::rules::Rules;
use fencepost_spec::types::TransactionVersion;
use fencepost_spec::world::World;
use serde::Serialize;

/// So many states of each run are looked at first: most values break something within them.
const FIRST: u64 = 20_000;

/// Why an order of guards survives that no run can tell from Kafka's.
const NOT_HEARD: &str = "no response changes in the searched runs";

/// A value that was tried.
#[derive(Clone, Debug, Serialize)]
pub struct Tried {
    /// The rule and its value.
    pub rule: String,
    /// What it breaks; `None` where it survives.
    pub killed: Option<Killed>,
    /// Why it survives.
    pub why: Option<&'static str>,
    /// Whether some run has other states than under Kafka's value.
    pub changes: bool,
    /// Runs that were searched.
    pub runs: usize,
    /// Distinct states searched.
    pub distinct: u64,
    /// Whether every run was searched to its end, or something was broken.
    pub complete: bool,
}

/// Where a value breaks something.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Killed {
    /// The scenario.
    pub scenario: &'static str,
    /// The rule set.
    pub rules: &'static str,
    /// The property.
    pub property: &'static str,
    /// The steps of the shortest counterexample.
    pub steps: usize,
}

impl Tried {
    /// Nothing is known yet but why it may survive.
    fn new(value: &Value) -> Self {
        let survivor: Option<&Survivor> = SURVIVORS.iter().find(|it| it.covers(value));
        Self {
            rule: value.to_string(),
            killed: None,
            why: survivor.map(|it| it.why),
            changes: false,
            runs: 0,
            distinct: 0,
            complete: true,
        }
    }

    /// Whether it came out as the table of survivors says.
    pub fn is_ok(&self) -> bool {
        self.complete && self.killed.is_none() == self.why.is_some()
    }
}

/// Every value to try that begins with one of these, as in `end_txn` or `end_txn.cell=tv1:empty`; all where there is none.
pub fn all(keys: &[String]) -> Result<Vec<Value>, Failure> {
    let right = Rules::kafka(TransactionVersion::Tv2);
    // They belong to the whole run, and each scenario runs under both.
    let own = ["transaction_version", "upgrade"];
    let wanted = |value: &Value| {
        let text = value.to_string();
        keys.is_empty() || keys.iter().any(|it| text.starts_with(it.as_str()))
    };
    let rules = Rules::all().filter(|rule| !own.contains(&rule.key));
    let settings = rules.flat_map(|rule| rule.others(&right)).map(Value::Rule);
    let orders = Precedence::swaps().into_iter().map(Value::Order);
    let values: Vec<_> = settings.chain(orders).filter(wanted).collect();
    match values.is_empty() {
        true => Err(Failure::unknown(
            "rule",
            &keys.join(" "),
            Rules::all().map(|rule| rule.key),
        )),
        false => Ok(values),
    }
}

/// Gives a rule this value, or two guards each other's place, and looks for what it breaks that Kafka's rules keep.
pub fn try_value(value: &Value, grounds: &Grounds, limits: &Limits) -> Result<Tried, Failure> {
    let mut tried = Tried::new(value);
    let mut left = grounds.of(value);
    for most in [Some(FIRST), limits.max_states] {
        let runs = std::mem::take(&mut left);
        for ground in runs {
            let name = format!("{value} {}", run::name(ground.run, None));
            let options = Options {
                max_states: most,
                ..run::options(&name, limits, 1, false)
            };
            let found = search(ground.run, value, &options)?;
            tried.runs += 1;
            tried.distinct += found.distinct;
            let complete = found.incomplete.is_none();
            if let Some(killed) = killed(ground.run, &found) {
                let (killed, changes) = (Some(killed), true);
                return Ok(Tried {
                    killed,
                    changes,
                    ..tried
                });
            }
            let changes = ground.digest.is_some_and(|digest| digest != found.digest);
            tried.changes |= complete && changes;
            if !complete {
                left.push(ground);
            }
        }
    }
    tried.complete = left.is_empty() && grounds.are_complete();
    if tried.runs == 0 && value.order().is_some() {
        tried.why = tried.why.or(Some(NOT_HEARD));
    }
    Ok(tried)
}

/// Tries a value in one run; `None` where it breaks nothing there.
pub fn try_at(at: Run, value: &Value, limits: &Limits) -> Result<Option<Tried>, Failure> {
    let name = format!("{value} {}", run::name(at, None));
    let found = search(at, value, &run::options(&name, limits, 1, false))?;
    Ok(killed(at, &found).map(|killed| Tried {
        killed: Some(killed),
        changes: true,
        runs: 1,
        distinct: found.distinct,
        ..Tried::new(value)
    }))
}

/// Looks for what breaks beside the known breaks of the run.
fn search(at: Run, value: &Value, options: &Options) -> Result<Found, Failure> {
    let mut world: World = run::world(at, None);
    let known = select::known_broken(at)
        .iter()
        .fold(0, |mask, id| mask | id.bit());
    Ok(match value {
        Value::Rule(setting) => {
            setting.apply(&mut world.rules);
            fencepost_runs::search_news(&world, known, options)?
        }
        Value::Order(swap) => {
            Watched::in_order(world, swap.precedence).search_news(known, options)?
        }
    })
}

fn killed((entry, rules): Run, found: &Found) -> Option<Killed> {
    let hit = found.violations.iter().min_by_key(|hit| hit.trace.len())?;
    Some(Killed {
        scenario: entry.name,
        rules: rules.name(),
        property: Id::parse(&hit.name)?.name(),
        steps: hit.trace.len(),
    })
}
