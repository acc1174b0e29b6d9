//! Builds a scenario from its lines.

use super::bounds::{Purpose, within};
use super::clauses::{self, Wrong, number, one_of, producer};
use super::fields::{Field, fields};
use crate::actors::producer::{Item, Workload};
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::property_id::{Id, PROPERTIES};
use crate::protocol::short_list::ShortList;
use crate::rules::{Client, Clients, NoSetting, Setting};
use crate::scenario::variant::{TRUNK, Variant};
use crate::scenario::{Entry, Granularity, Invariant, RuleSet, Scenario};
use crate::spelling;
use crate::syntax::Unreadable;

/// Parses a file that extends no other scenario, and runs under Kafka's rules.
pub(in crate::scenario) fn read_self_contained(text: &str) -> Result<Entry, Unreadable> {
    Entry::read(text, Purpose::Search, None, |_, _| false)
}

/// Checks that no `rule:` line overrides an earlier one.
pub(in crate::scenario) fn reject_contradictory_rules(text: &str) -> Result<(), Unreadable> {
    let mut settings = Vec::new();
    for it in fields(text)?.iter().filter(|it| it.key == "rule") {
        let invalid = |NoSetting { what, expected }| Unreadable {
            line: it.line,
            what,
            expected,
        };
        let setting = Setting::read(it.value).map_err(invalid)?;
        setting.agrees_with(&settings).map_err(invalid)?;
        settings.push(setting);
    }
    Ok(())
}

impl Entry {
    /// Parses and validates a scenario. `like` is the one that it extends. `select` applies a `rules:` line that names other rules than
    /// Kafka's, and returns whether it did.
    pub(in crate::scenario) fn read(
        text: &str,
        purpose: Purpose,
        like: Option<Self>,
        select: fn(&mut Self, &str) -> bool,
    ) -> Result<Self, Unreadable> {
        let fields = fields(text)?;
        let last = text.lines().count().max(1);
        let mut draft = Self::base(&fields, like, last)?;
        // An invariant refers to the finished actors, and `breaks` may name an invariant.
        for it in fields.iter().filter(|it| !LATER.contains(&it.key)) {
            if it.key == "rules" && select(&mut draft, it.value) {
                continue;
            }
            draft.take_line(*it)?;
        }
        draft.scenario.subscribe_members();
        within(&draft.scenario, purpose).map_err(|(keys, what, expected)| {
            let of_it = fields.iter().rfind(|it| keys.contains(&it.key));
            Unreadable {
                line: of_it.map_or(last, |it| it.line),
                what,
                expected,
            }
        })?;
        for key in LATER {
            let mut lines = fields.iter().filter(|it| it.key == key);
            lines.try_for_each(|it| draft.take_line(*it))?;
        }
        if fields.iter().all(|it| it.key != "rules") && draft.scenario.has_takeover() {
            let tv2 = draft.runs.iter().find(|(set, _)| *set == RuleSet::Tv2);
            draft.runs = vec![tv2.cloned().unwrap_or((RuleSet::Tv2, Vec::new()))];
        }
        Ok(draft)
    }

    /// The starting point: the scenario that `like` names, or only the producers.
    fn base(fields: &[Field<'_>], like: Option<Self>, last: usize) -> Result<Self, Unreadable> {
        let mut workloads = Vec::new();
        let mut clients = Clients::DEFAULT;
        for name in ["P", "Q", "R", "S"] {
            let Some(it) = fields.iter().rfind(|it| it.key == name) else {
                continue;
            };
            let wrong = |(what, expected)| Unreadable {
                line: it.line,
                what,
                expected,
            };
            let index = producer(name).map_err(wrong)?;
            if usize::from(index.0) != workloads.len() {
                return Err(wrong((
                    format!("{name} is defined, but the preceding producer is not"),
                    "P, then Q, R and S".to_owned(),
                )));
            }
            let (workload, client) = clauses::workload(it.value).map_err(wrong)?;
            workloads.push(workload);
            clients = clients.with(index, client);
        }
        let mut draft = match like {
            Some(entry) => entry,
            None if workloads.is_empty() => {
                return Err(Unreadable {
                    line: last,
                    what: "no producer".to_owned(),
                    expected: "a line as in `P: id 0, 2 transactions, send p0`, or `like: late`"
                        .to_owned(),
                });
            }
            None => Self::new(
                "written".to_owned(),
                "A user-defined scenario.".to_owned(),
                Scenario::plain(Vec::new(), 1),
            ),
        };
        if !workloads.is_empty() {
            draft.workloads(workloads);
            draft.producers.clients = clients;
        }
        // librdkafka's abort drops a request that it would otherwise retry, so a request that waits instead would hide errors.
        if clients.include(Client::Librdkafka) {
            draft.scenario.blocking = false;
        }
        if draft.runs.is_empty() {
            let two_phase = draft.scenario.workloads.iter().any(|w| w.two_phase);
            let sets = if two_phase {
                &[RuleSet::Tv2][..]
            } else {
                &[RuleSet::Tv1, RuleSet::Tv2]
            };
            draft.runs = sets.iter().map(|set| (*set, Vec::new())).collect();
        }
        Ok(draft)
    }

    /// Replaces the producers, and sets the transactional IDs, partitions and group that they need.
    fn workloads(&mut self, workloads: Vec<Workload>) {
        let sends = workloads
            .iter()
            .flat_map(|w| &w.items)
            .map(|item| match item {
                Item::Send(p) | Item::Poll(p) => p.0.saturating_add(1),
                Item::FetchOffset | Item::CommitOffset => 1,
            });
        let needed = sends.max().unwrap_or(1);
        let fetches = workloads
            .iter()
            .any(|it| it.items.contains(&Item::FetchOffset));
        let plain = Scenario::plain(workloads, needed);
        self.scenario = Scenario {
            partitions: needed.max(self.scenario.partitions),
            ids: plain.ids.max(self.scenario.ids),
            offsets: plain.offsets || fetches,
            workloads: plain.workloads,
            ..self.scenario.clone()
        };
    }

    /// Changes a rule.
    pub(crate) fn set(&mut self, setting: Setting) {
        if setting.rule.key == "verification" {
            self.scenario.verification = setting.value() == "on";
        }
        self.settings
            .retain(|known| !known.is_replaced_by(&setting));
        self.settings.push(setting);
    }

    fn take_line(&mut self, field: Field<'_>) -> Result<(), Unreadable> {
        self.take(field).map_err(|(what, expected)| Unreadable {
            line: field.line,
            what,
            expected,
        })
    }

    fn take(&mut self, field: Field<'_>) -> Result<(), Wrong> {
        let Field { key, value, .. } = field;
        let scenario = &mut self.scenario;
        match key {
            "scenario" => self.name = name(value)?,
            "says" => self.description = value.to_owned(),
            "rules" => self.select(Variant::Release, Vec::new(), sets(value)?),
            "breaks" => self.breaks(value)?,
            "ids" => scenario.ids = usize::from(number(value)?),
            "brokers" => scenario.brokers = number(value)?,
            "partitions" => scenario.partitions = number(value)?,
            "group" => scenario.offsets = one_of(value, &[("yes", true), ("no", false)])?,
            "reader" => scenario.consumers.push(clauses::reader(value)?),
            "start" => scenario.seed = clauses::start(value)?,
            "faults" => self.faults(value)?,
            "resend" => scenario.resend_only = clauses::resend(value)?,
            "answers" => {
                let how = [("at once", Granularity::E2), ("in steps", Granularity::E0)];
                scenario.granularity = one_of(value, &how)?;
            }
            "retriable" => scenario.blocking = !one_of(value, &[("sent", true), ("held", false)])?,
            "unawaited" => scenario.prune = one_of(value, &[("kept", false), ("dropped", true)])?,
            "replication" => scenario.pace.replica_behind = one_of(value, &IN_STEPS)?,
            "application" => scenario.pace.apply_lag = one_of(value, &IN_STEPS)?,
            "follower" => scenario.follower = one_of(value, &[("yes", true), ("no", false)])?,
            "routing" => {
                scenario.stale_routing = one_of(value, &[("stale", true), ("shared", false)])?
            }
            "rule" => {
                let setting = Setting::read(value).map_err(|error| (error.what, error.expected))?;
                self.set(setting);
            }
            "invariant" => {
                let invariant = Invariant::parse(value, scenario);
                let invariant = invariant.map_err(|error| (error.what, error.expected))?;
                scenario.add_invariant(invariant);
            }
            // The producers and `like` were read first.
            _ => {}
        }
        Ok(())
    }

    fn breaks(&mut self, value: &str) -> Result<(), Wrong> {
        let mut words = value
            .split([' ', '\t', ','])
            .filter(|word| !word.is_empty());
        let set = match words.next().unwrap_or_default() {
            word if !word.eq_ignore_ascii_case(TRUNK) => rule_set(word)?,
            _ if self.variant == Variant::Trunk => RuleSet::Tv2,
            _ => {
                let expected = "the line `rules: trunk` before it";
                return Err((
                    "it does not run under trunk".to_owned(),
                    expected.to_owned(),
                ));
            }
        };
        let invariants = self.invariants();
        let ids = words.map(|word| {
            let known = || {
                // Spaces separate the properties here.
                let built_in = PROPERTIES.iter().map(|row| (row.id, row.name));
                let all = built_in.chain(invariants.iter().map(|it| (it.id(), it.name())));
                let names = Vec::from_iter(all.map(|(id, name)| (id, name.replace(' ', "-"))));
                let known = names
                    .iter()
                    .flat_map(|(id, name)| [id.name(), name.as_str()]);
                spelling::expected("a property", word, known)
            };
            Id::among(invariants, word).ok_or_else(|| (format!("no property `{word}`"), known()))
        });
        let ids = ids.collect::<Result<Vec<_>, _>>()?;
        match self.runs.iter_mut().find(|(known, _)| *known == set) {
            Some((_, broken)) => *broken = ids,
            None => {
                return Err((
                    format!("it does not run under {}", set.name()),
                    "a `rules` line that includes this rule set".to_owned(),
                ));
            }
        }
        Ok(())
    }

    fn faults(&mut self, value: &str) -> Result<(), Wrong> {
        if value.eq_ignore_ascii_case("none") {
            self.scenario.budgets = Budgets::default();
            return Ok(());
        }
        for clause in clauses::split(value) {
            let (name, count) = clauses::budget(clause);
            let fault = Fault::parse(name).ok_or_else(|| {
                let known = Fault::ALL.iter().map(|fault| fault.name());
                (
                    format!("no fault `{name}`"),
                    spelling::expected("a fault", name, known),
                )
            })?;
            let count = number(count)?;
            let brokers = self.scenario.brokers;
            self.scenario = self.scenario.clone().fault(fault, count);
            self.scenario.brokers = self.scenario.brokers.max(brokers);
        }
        Ok(())
    }
}

/// The keys that are read after all others, in this order.
const LATER: [&str; 2] = ["invariant", "breaks"];

const IN_STEPS: [(&str, bool); 2] = [("in steps", true), ("at once", false)];

fn name(value: &str) -> Result<String, Wrong> {
    let plain = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_' || c == '.';
    match value.chars().all(plain) && !value.is_empty() {
        true => Ok(value.to_owned()),
        false => Err((
            format!("`{value}` is not a valid name"),
            "letters, digits and -, as in two-instances".to_owned(),
        )),
    }
}

fn sets(value: &str) -> Result<Vec<(RuleSet, Vec<Id>)>, Wrong> {
    let words = value
        .split([' ', '\t', ','])
        .filter(|word| !word.is_empty());
    let mut sets = words.map(rule_set).collect::<Result<Vec<_>, _>>()?;
    sets.sort_short();
    sets.dedup();
    match sets.is_empty() {
        true => Err(("no rules".to_owned(), "tv1, tv2 or upgrade".to_owned())),
        false => Ok(sets.into_iter().map(|set| (set, Vec::new())).collect()),
    }
}

fn rule_set(word: &str) -> Result<RuleSet, Wrong> {
    RuleSet::parse(word).ok_or_else(|| {
        (
            format!("no rules `{word}`"),
            "tv1, tv2 or upgrade".to_owned(),
        )
    })
}
