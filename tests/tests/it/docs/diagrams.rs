//! The Mermaid diagrams of `docs/how-transactions-work.md`, drawn by running the model.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::Path;

use fencepost_model::export::{Chart, mermaid};
use fencepost_model::traces::{Trace, replay};
use fencepost_spec::actors::coordinator::{Stage, Then};
use fencepost_spec::scenario::{self, RuleSet};
use fencepost_spec::system::{State, System};

/// A trace from `first_step` on, counting from 1, without the brokers' bookkeeping.
pub(crate) fn sequence(trace: &Path, first_step: usize) -> String {
    let trace = Trace::read(trace).expect("a valid trace");
    let run = replay(&trace).expect("the trace replays").execution;
    let shown = (first_step - 1..run.steps.len()).filter(|at| run.steps[*at].is_visible());
    mermaid(&Chart::excerpt(&run, &Vec::from_iter(shown)), "")
}

/// Every change of state in the transaction log that these TV2 scenarios reach, with its causes.
pub(crate) fn coordinator_states() -> String {
    let mut edges = BTreeMap::<_, BTreeSet<_>>::new();
    for name in ["smoke", "timer-once", "zombie"] {
        let entry = scenario::find(name).expect(name);
        let world = System::of(entry, RuleSet::Tv2);
        let (mut seen, mut pending) = (HashSet::new(), vec![world.initial()]);
        while let Some(state) = pending.pop() {
            for (_, next) in world.enabled(&state) {
                let [from, to] =
                    [&state, &next].map(|state| state.log.committed[0].map(|record| record.state));
                if from != to {
                    edges.entry([from, to]).or_default().insert(cause(&state));
                }
                if seen.insert(next.clone()) {
                    pending.push(next);
                }
            }
        }
    }
    let mut text = String::from("stateDiagram-v2\n");
    for (states, causes) in edges {
        let [from, to] =
            states.map(|state| state.map_or("[*]".to_owned(), |state| format!("{state:?}")));
        text += &format!(
            "    {from} --> {to}: {}\n",
            Vec::from_iter(causes).join(", ")
        );
    }
    text
}

/// Why the coordinator is appending a record.
fn cause(state: &State) -> &'static str {
    let pending = state.coordinators[0].slots[0].pending;
    match pending.expect("a transition is pending").stage {
        Stage::Appending(Then::RespondInit { .. } | Then::Fence { .. }) => "InitProducerId",
        Stage::Appending(Then::RespondVerify { .. }) => "first write",
        Stage::Appending(Then::RespondEnd { .. }) => "EndTxn",
        Stage::Appending(Then::Timeout) => "timeout",
        Stage::Appending(Then::Complete) => "markers written",
        stage => panic!("no label for {stage:?}"),
    }
}
