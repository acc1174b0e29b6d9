//! Traces that earlier releases saved of the models without named rules. The protocol model's are in `fencepost_spec_models::trace_file`.

use super::file::Trace;
use super::path::Path;
use crate::model::MUTANTS;

/// The mutants that describe what our broker did in an earlier release.
const FORMER_BEHAVIOUR: [&str; 2] = ["H23", "N14"];

impl Trace {
    /// This trace with the mutant that restores its release's behaviour, if only that enables all its steps.
    pub(super) fn with_behaviour_of_its_release(self) -> Self {
        let kind = self.target.scenario.kind;
        let mut former = MUTANTS
            .iter()
            .filter(|it| FORMER_BEHAVIOUR.contains(&it.id));
        let Some(mutant) = former.find(|it| it.kind == kind) else {
            return self;
        };
        if self.target.mutant.is_some() || self.has_only_enabled_steps() {
            return self;
        }
        let mut released = self.clone();
        released.target.mutant = Some(mutant);
        if released.has_only_enabled_steps() {
            return released;
        }
        self
    }

    fn has_only_enabled_steps(&self) -> bool {
        let (path, _) = Path::of(&self.target.model(), self);
        path.actions.len() == self.lines.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::traces::replay;

    /// Release 910de5e2 saved these.
    #[test]
    fn a_saved_trace_replays_with_the_behaviour_that_was_repaired_since() {
        for (name, mutant) in [
            ("reused_topic_name", "H23"),
            ("unretired_connection", "N14"),
        ] {
            let path = format!("src/traces/earlier/{name}.trace");
            let mut trace = Trace::read(path.as_ref()).expect(name);
            assert_eq!(trace.target.mutant_id(), Some(mutant));
            assert!(replay(&trace).expect(name).as_expected, "{name}");

            // Its first step needs no mutant, and so gets none.
            trace.target.mutant = None;
            trace.lines.truncate(1);
            let trace = trace.with_behaviour_of_its_release();
            assert_eq!(trace.target.mutant_id(), None);
        }
    }
}
