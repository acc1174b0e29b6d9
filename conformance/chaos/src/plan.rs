//! Which faults an application gets, and in which order.

use std::collections::{BTreeSet, HashMap};
use std::str::FromStr;

use itertools::Itertools;

use crate::fault::{Fault, KINDS, Kind, Position, Step};

/// The number of faults at seeded positions.
const SEEDED: usize = 6;

/// What the application does without faults.
#[derive(Debug)]
pub(crate) struct Behavior {
    pub(crate) steps: BTreeSet<Step>,
    pub(crate) joins_group: bool,
    pub(crate) has_plain_writes: bool,
    /// Whether it has effects or a position that no request to the broker shows.
    pub(crate) has_hidden_effects: bool,
    /// The topics whose first write needs a fault of its own.
    pub(crate) topics: Vec<String>,
    /// The number of records at which a fault can be placed.
    pub(crate) records: usize,
}

impl Behavior {
    fn of_any_application() -> Self {
        Self {
            steps: Step::ALL.into(),
            joins_group: true,
            has_plain_writes: true,
            has_hidden_effects: true,
            topics: vec!["TOPIC".to_owned()],
            records: 40,
        }
    }

    fn is_exposed_to(&self, kind: Kind, step: Step) -> bool {
        let has_transactions = self.steps.contains(&Step::EndTxn);
        let is_possible = match kind {
            Kind::Rebalance | Kind::SessionTimeout => self.joins_group,
            // With neither, the application does not expect a second instance.
            Kind::Takeover => self.joins_group || has_transactions,
            Kind::PendingOffsets => self.steps.contains(&Step::TxnOffsetCommit),
            Kind::TransactionTimeout | Kind::CoordinatorMove => has_transactions,
            Kind::DelayedKill => step != Step::Produce || self.has_plain_writes,
            _ => true,
        };
        let is_useful = step != Step::Fetch || kind == Kind::Sigterm || self.has_hidden_effects;
        kind.applies_at(step) && is_possible && is_useful
    }
}

/// Every fault that applies, kind by kind.
fn applicable(behavior: &Behavior, seed: u64) -> Vec<Fault> {
    let mut faults = Vec::new();
    for (kind, ..) in KINDS {
        let at = |step| Fault {
            kind,
            step,
            position: Position::Usual,
        };
        if kind == Kind::AbortedInput && behavior.steps.contains(&Step::Fetch) {
            faults.push(at(None));
        }
        // An unknown outcome matters most at the commit.
        let starts_at_commit =
            kind.hides_response() || matches!(kind, Kind::Kill | Kind::DelayedKill);
        let steps = behavior.steps.iter().copied();
        let steps = steps.sorted_by_key(|it| !(starts_at_commit && *it == Step::EndTxn));
        for step in steps.filter(|it| behavior.is_exposed_to(kind, *it)) {
            let fault = at(Some(step));
            faults.push(fault.clone());
            if step == Step::Produce && matches!(kind, Kind::AbortableError | Kind::Kill) {
                faults.push(fault.at(Position::First));
            }
            if step == Step::Produce
                && matches!(kind, Kind::AbortableError | Kind::Kill | Kind::DelayedKill)
            {
                let topics = behavior.topics.iter().cloned();
                faults.extend(topics.map(|it| fault.at(Position::Topic(it))));
            }
        }
    }
    let seeded = seeded(&faults, behavior.records, seed);
    faults.extend(seeded);
    faults
}

/// Repeats the most revealing faults, each at a random record of another part of the input.
fn seeded(faults: &[Fault], records: usize, seed: u64) -> Vec<Fault> {
    let mut rng = fastrand::Rng::with_seed(seed);
    let candidates = faults.iter().filter(|it| {
        it.position == Position::Usual
            && matches!(
                (it.kind, it.step),
                (
                    Kind::Kill,
                    Some(Step::EndTxn | Step::Produce | Step::OffsetCommit)
                ) | (Kind::AbortableError, Some(Step::Produce))
                    | (Kind::DelayedKill, Some(Step::OffsetCommit))
            )
    });
    let mut candidates = candidates.collect_vec();
    rng.shuffle(&mut candidates);
    let parts = (0..=SEEDED).map(|it| it * records / SEEDED).dedup();
    let parts = parts.tuple_windows().zip(candidates.into_iter().cycle());
    let place = |((from, to), fault): ((usize, usize), &Fault)| {
        fault.at(Position::Record(rng.usize(from..to) + 1))
    };
    parts.map(place).collect()
}

/// The selected faults. Each kind comes once before any comes twice, so that a short budget still covers the kinds.
pub(crate) fn plan(
    behavior: &Behavior,
    seed: u64,
    only: &[Selector],
    skip: &[Selector],
) -> Vec<Fault> {
    let mut faults = applicable(behavior, seed);
    for fault in only.iter().filter_map(|it| it.positioned.as_ref()) {
        if faults.contains(&fault.at(Position::Usual)) && !faults.contains(fault) {
            faults.push(fault.clone());
        }
    }
    faults.retain(|fault| {
        (only.is_empty() || only.iter().any(|it| it.matches(fault)))
            && !skip.iter().any(|it| it.matches(fault))
    });
    let mut counts = HashMap::new();
    let rounds = faults.into_iter().map(|fault| {
        let round = counts
            .entry(fault.kind)
            .and_modify(|it| *it += 1)
            .or_insert(0);
        (*round, fault)
    });
    rounds.sorted_by_key(|it| it.0).map(|it| it.1).collect()
}

/// Selects faults by kind (`kill`), request (`EndTxn`), position (`first`, `to`, `record`) or full name (`kill@EndTxn`).
#[derive(Clone, Debug)]
pub struct Selector {
    text: String,
    /// A fault at a given topic or record, which is injected even if the seed does not select it.
    positioned: Option<Fault>,
}

impl Selector {
    fn matches(&self, fault: &Fault) -> bool {
        let name = fault.to_string();
        let mut parts = name.split(['@', ':']).filter_map(|it| it.split('=').next());
        name == self.text
            || self.positioned.as_ref() == Some(fault)
            || parts.contains(self.text.as_str())
    }
}

fn positioned(text: &str, all: &[Fault]) -> Option<Fault> {
    let (name, position) = text.split_once(':')?;
    let fault = all.iter().find(|it| it.to_string() == name)?;
    match (fault.step?, position.split_once('=')?) {
        (Step::Produce, ("to", topic)) if !topic.is_empty() => {
            Some(fault.at(Position::Topic(topic.to_owned())))
        }
        (Step::InitProducerId, _) => None,
        (_, ("record", number)) => {
            Some(fault.at(Position::Record(number.parse().ok().filter(|it| *it > 0)?)))
        }
        _ => None,
    }
}

impl FromStr for Selector {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let all = applicable(&Behavior::of_any_application(), 0);
        let selector = Self {
            text: text.to_owned(),
            positioned: positioned(text, &all),
        };
        if selector.positioned.is_some() || all.iter().any(|it| selector.matches(it)) {
            return Ok(selector);
        }
        let kind = text.split(['@', ':']).next().unwrap_or_default();
        let similar = all.iter().map(Fault::to_string);
        let similar = similar
            .filter(|it| it.split('@').next() == Some(kind))
            .join(", ");
        if !similar.is_empty() {
            return Err(format!("expected one of {similar}"));
        }
        let (kinds, steps) = (
            KINDS.map(|it| it.1).join(", "),
            Step::ALL.iter().format(", "),
        );
        Err(format!(
            "expected KIND, REQUEST or KIND@REQUEST; the kinds are {kinds}; the requests are {steps:?}"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_printed_name_selects_exactly_its_fault_under_any_seed() {
        let behavior = Behavior::of_any_application();
        for fault in plan(&behavior, 1, &[], &[]) {
            let name = fault.to_string();
            assert_eq!(plan(&behavior, 2, &[name.parse().unwrap()], &[]), [fault]);
            assert!(name[1..].parse::<Selector>().is_err());
        }
        for wrong in [
            "abortable-error@EndTxn",
            "kill@EndTxn:record=0",
            "kill@EndTxn:to=t",
        ] {
            assert!(wrong.parse::<Selector>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn each_kind_comes_once_before_any_comes_twice() {
        let faults = plan(&Behavior::of_any_application(), 0, &[], &[]);
        let first = faults.iter().map(|it| it.kind).take(KINDS.len());
        assert_eq!(first.collect_vec(), KINDS.map(|it| it.0));
    }

    #[test]
    fn seeds_reach_every_record() {
        let behavior = Behavior::of_any_application();
        let faults = (0..100).flat_map(|seed| applicable(&behavior, seed));
        let records = faults.filter_map(|it| match it.position {
            Position::Record(number) => Some(number),
            _ => None,
        });
        assert_eq!(BTreeSet::from_iter(records), (1..=40).collect());
    }
}
