//! Reads and writes trace files.

use super::divergence::Difference;
use crate::exit::Failure;
use crate::file_kind::{begins_recording, is_scenario, scenario_hint};
use crate::model::{self, AnyModel, MUTANTS, Model, Target};
use crate::{builtin_traces, input};
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::{RuleSet, TV2_FIXED};
use fencepost_spec::trace::Unreadable;
use fencepost_spec_models::trace_file::{Expect, Parts, TraceFile};
use std::path::Path;
use std::{fmt, fs};

/// A sequence of actions, and what it claims to show.
#[derive(Clone, Debug)]
pub struct Trace {
    pub description: String,
    pub target: Target,
    pub expect: Expect,
    /// The actions, each with its line number.
    pub lines: Vec<(usize, String)>,
    /// For a divergence: how the implementation differs from the model in the last step.
    pub differences: Vec<Difference>,
}

impl Trace {
    pub fn new<M: Model>(target: &Target, expect: Expect, actions: &[M::Action]) -> Self {
        let lines = actions.iter().map(|action| M::line(action).to_string());
        Self {
            description: target.description().to_owned(),
            target: target.clone(),
            expect,
            lines: (1..).zip(lines).collect(),
            differences: Vec::new(),
        }
    }

    /// The trace without steps, which stays in the initial state.
    pub fn empty(target: Target) -> Self {
        Self {
            description: String::new(),
            ..Self::new::<AnyModel>(&target, Expect::Holds, &[])
        }
    }

    /// The description of a trace that satisfies a condition.
    pub fn description_for(condition: &fencepost_spec::condition::Condition) -> String {
        format!("A run in which {condition}.")
    }

    /// Reads a file or, if there is none, the built-in trace of that name.
    pub fn read(path: &Path) -> Result<Self, Failure> {
        let trace = Self::parse(&text(path)?).map_err(|error| Failure::in_file(path, error))?;
        Ok(trace.with_behaviour_of_its_release())
    }

    pub fn parse(text: &str) -> Result<Self, Unreadable> {
        let parts = Parts::of(text)?;
        let name = parts.get("scenario")?.1;
        let expect = parts.expect();
        let other_model = model::built_in(name).filter(|scenario| scenario.entry().is_none());
        let (mut target, lines) = match other_model {
            Some(scenario) => {
                let find = |word: &str| Target::under(&scenario, word);
                let target = parts.named("rules", find, scenario.rule_sets().map(RuleSet::name))?;
                let lines = parts.actions.iter().map(|(at, it)| (*at, it.to_string()));
                (target, lines.collect())
            }
            // The protocol model has a vocabulary, which distinguishes a typo from an action that is not enabled.
            None => {
                let file = TraceFile::read(text)?;
                let target = Target::from((file.scenario, file.rules));
                let lines = file.lines.iter().map(|(at, it)| (*at, it.to_string()));
                (target, lines.collect())
            }
        };
        target.fair = target.entry().is_some() && matches!(expect, Ok(Expect::Lasso(..)));
        let mutants = || MUTANTS.iter().filter(|it| it.kind == target.scenario.kind);
        let find = |id: &str| mutants().find(|it| it.id.eq_ignore_ascii_case(id));
        target.mutant = parts.mutant(find, mutants().map(|it| it.id))?;
        Ok(Self {
            description: parts.get("story")?.1.to_owned(),
            target,
            expect: expect?,
            lines,
            differences: Difference::all_in(text),
        })
    }

    /// Its target, as a heading names it. A divergence omits the rules of our broker, which both sides share.
    pub fn subject(&self) -> Target {
        match self.differences.is_empty() {
            true => self.target.clone(),
            false => self.target.without_our_rules(),
        }
    }

    pub fn actions(&self) -> Vec<String> {
        self.lines.iter().map(|(_, line)| line.clone()).collect()
    }

    /// The first property that it claims to violate.
    pub fn violates(&self) -> Option<Id> {
        match &self.expect {
            Expect::Violates(ids) => ids.first().copied(),
            Expect::Lasso(id, _) => Some(*id),
            Expect::Holds | Expect::Witness(_) => None,
        }
    }

    /// For a lasso, the step after which the cycle begins.
    pub fn loop_start(&self) -> Option<usize> {
        match self.expect {
            Expect::Lasso(_, from) => Some(from),
            Expect::Holds | Expect::Violates(_) | Expect::Witness(_) => None,
        }
    }

    /// A file name without extension, such as `S1_m08_late_tv1`.
    pub fn file_stem(&self) -> String {
        let property = match self.expect {
            Expect::Witness(id) => id.name(),
            _ => self.violates().map_or("holds", Id::name),
        };
        let mutant = self
            .target
            .mutant_id()
            .map(|id| id.to_lowercase().replace('+', "_") + "_");
        format!(
            "{property}_{}{}_{}{}",
            mutant.unwrap_or_default(),
            self.target.scenario.name.replace('-', "_"),
            match self.target.rules_name() {
                // Traces of `tv2-fixed` are named after TV2.
                TV2_FIXED => self.target.rules.name().to_owned(),
                name => name.replace('-', "_"),
            },
            self.loop_start().map_or("", |_| "_lasso")
        )
    }
}

impl fmt::Display for Trace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "story: {}", self.description)?;
        writeln!(f, "scenario: {}", self.target.scenario.key())?;
        writeln!(f, "rules: {}", self.target.rules_word())?;
        writeln!(f, "mutant: {}", self.target.mutant_id().unwrap_or("none"))?;
        writeln!(f, "expect: {}\n", self.expect)?;
        for (_, line) in &self.lines {
            writeln!(f, "{line}")?;
        }
        for difference in &self.differences {
            writeln!(f, "{difference}")?;
        }
        Ok(())
    }
}

fn text(path: &Path) -> Result<String, Failure> {
    let text = match builtin_traces::find(path).filter(|_| !path.exists()) {
        Some(text) => text.to_owned(),
        None => input::small_text(path)
            .map_err(|error| builtin_traces::misspelt(path).unwrap_or(error))?,
    };
    let text = trace_in_page(&text).unwrap_or(text);
    let shown = path.display();
    if text.trim().is_empty() {
        return Err(Failure::Usage(format!(
            "{shown} is empty; expected a trace"
        )));
    }
    if is_scenario(&text) {
        return Err(Failure::Usage(scenario_hint(path)));
    }
    if begins_recording(&text) {
        return Err(Failure::Usage(format!(
            "{shown} is a recording, not a trace: `fencepost validate {shown}` checks it"
        )));
    }
    Ok(text)
}

/// An exported page contains its trace file, so the page is all that a ticket needs.
fn trace_in_page(page: &str) -> Option<String> {
    let page = page.strip_prefix("<!DOCTYPE html>")?;
    let (_, rest) = page.split_once("<pre id=\"trace\">")?;
    let (escaped, _) = rest.split_once("</pre>")?;
    let entities = [
        ("&lt;", "<"),
        ("&gt;", ">"),
        ("&quot;", "\""),
        ("&amp;", "&"),
    ];
    let unescape = |text: String, (entity, letter)| text.replace(entity, letter);
    Some(entities.into_iter().fold(escaped.to_owned(), unescape))
}

/// Writes a file.
pub fn write(path: &Path, text: &str) -> Result<(), Failure> {
    let wrong = |source| Failure::writing(path, source);
    if let Some(directory) = path.parent() {
        fs::create_dir_all(directory).map_err(wrong)?;
    }
    fs::write(path, text).map_err(wrong)
}
