//! The comparisons of `fencepost conform` that have no scenario: each actor alone, and the admission of requests.

use crate::args::{Conform, ConformProfile};
use fencepost_conformance::journal_replay::{Admission, check_admission};
use fencepost_junit::{Case, Verdict};
use fencepost_model::args::Shard;
use fencepost_model::exit::Failure;
use fencepost_model::output::{bold, print_text};
use fencepost_model::parallel::{cores, in_order};
use fencepost_model::{interrupt, wrap};
use fencepost_refinement::equivalence::{Actor, Difference, Summary, bounds, parts};
use serde::Serialize;

/// What they have found.
#[derive(Serialize)]
pub(super) struct AnyInput {
    admission: Admission,
    coordinator: Summary,
    partition: Summary,
    group: Summary,
}

impl AnyInput {
    /// Runs them with the default and nightly profiles, in the first shard only. Unless `json`, prints each difference at once.
    pub(super) fn compare(args: &Conform, json: bool) -> Result<Option<Self>, Failure> {
        let is_in_profile = match args.profile {
            ConformProfile::Default | ConformProfile::Nightly => args.names.is_empty(),
            ConformProfile::Mutation | ConformProfile::Pairs => false,
        };
        if !is_in_profile || !args.shard.is_none_or(Shard::is_first) {
            return Ok(None);
        }
        let admission = check_admission(1);
        interrupt::finished([case_of_admission(&admission)]);
        if !json && let Some(steps) = &admission.divergence {
            print_text(&format!("{}\n{steps}\n", bold("Admission: DIVERGED")))?;
        }
        Ok(Some(Self {
            admission,
            coordinator: compare_alone(Actor::Coordinator, json)?,
            partition: compare_alone(Actor::Partition, json)?,
            group: compare_alone(Actor::Group, json)?,
        }))
    }

    fn actors(&self) -> [(Actor, &Summary); 3] {
        [
            (Actor::Coordinator, &self.coordinator),
            (Actor::Partition, &self.partition),
            (Actor::Group, &self.group),
        ]
    }

    /// The first part that differs, in a sentence.
    pub(super) fn difference(&self) -> Option<String> {
        if self.admission.divergence.is_some() {
            return Some("The broker's admission of requests differs from its rules.".to_owned());
        }
        let mut actors = self.actors().into_iter();
        let (actor, _) = actors.find(|(_, summary)| summary.difference.is_some())?;
        Some(format!("The {} differs from the model.", actor.name()))
    }

    /// What they establish if none differs.
    pub(super) fn established(&self) -> String {
        let mut text = "\nEach actor alone also agrees with the model's:\n".to_owned();
        for actor in Actor::ALL {
            text += &wrap::after("  - ", &format!("The {}. {}", actor.name(), bounds(actor)));
        }
        let Admission {
            requests, cases, ..
        } = self.admission;
        text + &wrap::lines(&format!(
            "The handlers admit or reject {requests} requests as specified, in {cases} cases that vary each field.\n"
        ))
    }

    pub(super) fn cases(&self) -> Vec<Case> {
        let mut cases = Vec::from(self.actors().map(case_of_actor));
        cases.push(case_of_admission(&self.admission));
        cases
    }
}

fn compare_alone(actor: Actor, json: bool) -> Result<Summary, Failure> {
    let mut parts = parts();
    parts.retain(|part| part.actor() == actor);
    let check = |at: usize| Ok::<_, Failure>(parts[at].check());
    let summary = Summary::from_iter(in_order(cores(), parts.len(), check, |_| Ok(()))?);
    interrupt::finished([case_of_actor((actor, &summary))]);
    if !json && let Some(difference) = &summary.difference {
        let title = bold(&format!("The {} alone: DIVERGED", actor.name()));
        print_text(&format!("{title}\n{}", steps(difference)))?;
    }
    Ok(summary)
}

fn case_of_admission(admission: &Admission) -> Case {
    const NAME: &str = "admission, each field of each request";
    let Some(steps) = &admission.divergence else {
        return Case::held(NAME);
    };
    let reason = "the broker admits or rejects a request against its rules";
    Case::new(NAME, Verdict::Differs, reason).with_details(steps)
}

fn case_of_actor((actor, summary): (Actor, &Summary)) -> Case {
    let name = format!("{} alone", actor.name());
    let Some(difference) = &summary.difference else {
        return Case::held(name);
    };
    let reason = "the model and the implementation differ in one step";
    Case::new(name, Verdict::Differs, reason).with_details(&steps(difference))
}

fn steps(difference: &Difference) -> String {
    let mut text = String::new();
    if difference.actor == Actor::Coordinator {
        let version = difference.transaction_version;
        text += &format!("  With transaction.version={version}:\n");
    }
    for (number, step) in (1..).zip(&difference.steps) {
        text += &wrap::after(&format!("{number:>5}. "), step);
    }
    text += "  In the last step:\n";
    for line in &difference.differences {
        text += &wrap::after("  - ", line);
    }
    text
}
