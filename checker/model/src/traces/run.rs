//! A trace with its actions and states, and the same steps under other rules.

use super::file::Trace;
use super::path::Path;
use crate::model::{AnyModel, Model, Target};
use fencepost_spec::properties::Id;
use fencepost_spec::system::Budgets;
use fencepost_spec_models::trace_file::Expect;

/// A trace, followed in its own model.
#[derive(Clone)]
pub(super) struct Run {
    pub trace: Trace,
    pub model: AnyModel,
    pub path: Path,
}

impl Run {
    pub(super) fn of(trace: &Trace) -> Self {
        let model = trace.target.model();
        Self {
            path: Path::of(&model, trace).0,
            trace: trace.clone(),
            model,
        }
    }

    /// This run's steps in another target, if they violate the property there too.
    pub(super) fn counterpart(&self, target: &Target, property: Id) -> Option<Self> {
        let target = Target {
            fair: self.trace.target.fair,
            ..target.clone()
        };
        let model = target.model();
        let path = Path::like(&self.path, &model);
        if self.violations_along(&model, &path) & property.bit() == 0 {
            return None;
        }
        let trace = Trace {
            description: self.trace.description.clone(),
            ..Trace::new::<AnyModel>(&target, self.trace.expect.clone(), &path.actions)
        };
        Some(Self { trace, model, path })
    }

    /// The faults that it injects; `None` outside the protocol model.
    pub(super) fn faults(&self) -> Option<Budgets> {
        let (entry, rules) = self.trace.target.entry()?;
        let last = AnyModel::actors(self.path.last())?;
        Some(entry.scenario(rules).budgets.spent(*last.budgets))
    }

    /// The properties that another model's path violates, as a mask; none if it lacks some of the trace's steps.
    pub(super) fn violations_along(&self, model: &AnyModel, path: &Path) -> u32 {
        let Path { actions, states } = path;
        if actions.len() < self.trace.lines.len() {
            return 0;
        }
        let at_end = model.final_violations(path.last());
        match &self.trace.expect {
            claim @ Expect::Lasso(id, _) if model.confirms(claim, actions, states) => {
                at_end | id.bit()
            }
            _ => at_end,
        }
    }
}

impl Trace {
    /// This trace's steps as a trace of another target, if they violate the property there too.
    pub fn counterpart(&self, target: &Target, property: Id) -> Option<Self> {
        Some(Run::of(self).counterpart(target, property)?.trace)
    }
}
