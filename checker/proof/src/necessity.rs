//! For each assumption, an execution from the initial state that violates a theorem without it.
//!
//! The executions are written out, and the evaluator checks every step. Partition p2 stores the group's offset.

use crate::assumptions;
use crate::protocol::{Protocol, Statement, Version};
use crate::refinement::values::parse;
use crate::refinement::{Execution, Mismatch};
use serde::Serialize;

const START: &str = "init_new P 1/0; start P P#0 1/0";
const WRITE: &str =
    "send P#0.0 P#0 p0; add_partition p0 P#0; append P#0.0 P#0.0 0 0; replicate_record P#0.0";
const WRITE_P1: &str =
    "send P#0.1 P#0 p1; add_partition p1 P#0; append P#0.1 P#0.1 0 0; replicate_record P#0.1";
const WRITE_OFFSET: &str =
    "send P#0.2 P#0 p2; add_partition p2 P#0; append P#0.2 P#0.2 0 1; replicate_record P#0.2";
const REQUEST: &str = "flush P#0; request_commit P#0";
const COMMIT: &str = "end_txn P#0 1/1 1/1 true";
const RETURN: &str = "begin_next P#0 P#1 1/1 true";
const MARK: &str = "write_marker p0 1/1 P#0 true; replicate_marker p0 1/1 P#0 true P#0.0";
const MARK_OFFSET: &str = "write_marker p2 1/1 P#0 true; replicate_marker p2 1/1 P#0 true P#0.2";
const ABORT: &str = "write_marker p0 1/1 P#0 false; replicate_marker p0 1/1 P#0 false P#0.0";
const OTHER_COMMITS: &str = "other_fetch; other_append; other_commit 1; lose_other_pending";
const COMMIT_NEXT_OFFSET: &str = "replicate_record P#1.2; flush P#1; request_commit P#1; end_txn P#1 1/2 1/2 true; \
    write_marker p2 1/2 P#1 true; replicate_marker p2 1/2 P#1 true P#1.2";

const SEND: &str = "send P#0.0 P#0 p0; add_partition p0 P#0";
const TV1_ABORT: &str = "request_end P#0; end_txn P#0 false; begin_next P#0 P#1 1/0 false; \
    write_marker p0 1/0 P#0 false 0; replicate_marker p0 1/0 P#0 false 0 P#0.0; complete";
const TV1_COMMIT: &str = "flush P#0; request_end P#0; request_commit P#0; end_txn P#0 true; begin_next P#0 P#1 1/0 true; \
    write_marker p0 1/0 P#0 true 0; replicate_marker p0 1/0 P#0 true 0 P#0.0; complete";
const WRITE_NEXT: &str =
    "send P#1.0 P#1 p0; add_partition p0 P#1; append P#1.0 P#1.0 0 0; replicate_record P#1.0";
const REQUEST_NEXT: &str = "flush P#1; request_end P#1; request_commit P#1";
const JOIN_NEXT: &str = "append P#0.0 P#0.0 0 0; end_txn P#1 true; write_marker p0 1/0 P#1 true 0";

/// The steps after [`START`], in the order of the assumptions.
const EXECUTIONS: [&[&str]; assumptions::NAMES.len()] = [
    &[WRITE, REQUEST, COMMIT, RETURN, "complete"],
    &[WRITE, REQUEST, COMMIT, RETURN, "lose_open P#0.0"],
    &[
        "send P#0.0 P#0 p0; add_partition p0 P#0; fence 1/1 1/1",
        ABORT,
        "complete; init_bump Q 1/2; start Q Q#0 1/2; lose_written p0 1/1 P#0 false",
        "reset_producer_state p0 1 0; append P#0.0 P#0.0 0 0",
    ],
    &[WRITE, REQUEST, COMMIT, RETURN, "lose_prepare"],
    &[WRITE, WRITE_P1, REQUEST, "load_unreplicated p0 1/1", MARK],
    &["allocate_elsewhere 1"],
    &["init_bump Q 1/1; start Q Q#0 1/1; begin_next P#0 P#1 1/1 false"],
    &[
        WRITE,
        "operator_marker p0 1/1",
        ABORT,
        REQUEST,
        COMMIT,
        RETURN,
    ],
    &[WRITE, "send P#0.1 P#0 p1", REQUEST, COMMIT, RETURN],
    &[
        "send P#0.0 P#0 p0; end_txn P#0 1/1 1/1 false; begin_next P#0 P#1 1/1 false; complete",
        "add_partition p0 P#1; append_overtaken P#0.0 P#1",
        "flush P#1; request_commit P#1; end_txn P#1 1/2 1/2 true; write_marker p0 1/2 P#1 true",
    ],
    &[
        WRITE,
        "send P#0.1 P#0 p1; init_keep Q 1/1; start Q Q#0 1/1; flush Q#0; request_commit Q#0; end_txn Q#0 1/1 1/2 true",
        MARK,
    ],
    &[
        "fetch_offset P#0",
        WRITE_OFFSET,
        "lose_position P#0 0",
        OTHER_COMMITS,
        REQUEST,
        COMMIT,
        MARK_OFFSET,
    ],
    &[
        "fetch_offset P#0; lose_position P#0 0",
        OTHER_COMMITS,
        WRITE_OFFSET,
        REQUEST,
        COMMIT,
        MARK_OFFSET,
    ],
    &[
        "fetch_offset P#0",
        OTHER_COMMITS,
        WRITE_OFFSET,
        REQUEST,
        COMMIT,
        MARK_OFFSET,
    ],
    &[
        "fetch_offset P#0; other_commit 2",
        WRITE_OFFSET,
        REQUEST,
        COMMIT,
        MARK_OFFSET,
    ],
    &[
        "fetch_offset P#0",
        WRITE_OFFSET,
        REQUEST,
        COMMIT,
        MARK_OFFSET,
        "complete; retry_bump P#0 1 true; keep_position P#0 P#1 1/1 false 0",
        "send P#1.2 P#1 p2; add_partition p2 P#1; append P#1.2 P#1.2 0 1",
        COMMIT_NEXT_OFFSET,
    ],
    &[
        "fetch_offset P#0; send P#0.1 P#0 p2; add_partition p2 P#0; append P#0.1 P#0.1 0 0; replicate_record P#0.1",
        WRITE_OFFSET,
        REQUEST,
        COMMIT,
        "continue_reading P#0 P#1 1/1 true P#0.2 0; append P#0.1 P#0.1 0 0",
        MARK_OFFSET,
        "complete; send P#1.2 P#1 p2; add_partition p2 P#1; append P#1.2 P#1.2 1 2",
        COMMIT_NEXT_OFFSET,
    ],
    &[
        "init_bump Q 1/1; start Q Q#0 1/1; expire; bump_unknown P#0 2/0; begin_next P#0 P#1 2/0 false",
        WRITE_NEXT,
    ],
    &[
        WRITE,
        TV1_ABORT,
        WRITE_NEXT,
        "end_txn P#0 false; write_marker p0 1/0 P#1 false 0; replicate_marker p0 1/0 P#1 false 0 P#1.0; complete",
        "send P#1.1 P#1 p1; add_partition p1 P#1; append P#1.1 P#1.1 0 0; replicate_record P#1.1",
        REQUEST_NEXT,
        "end_txn P#1 true; write_marker p1 1/0 P#1 true 0; replicate_marker p1 1/0 P#1 true 0 P#1.1",
    ],
    &[SEND, TV1_ABORT, WRITE_NEXT, REQUEST_NEXT, JOIN_NEXT],
    &[
        WRITE,
        TV1_ABORT,
        WRITE_NEXT,
        "delay_marker p0 1/0 P#0 false; write_marker p0 1/0 P#0 false 0",
    ],
    &[
        SEND,
        TV1_ABORT,
        "init_bump Q 1/1; start Q Q#0 1/1; skip_verification p0 1/0; append P#0.0 P#0.0 0 0",
    ],
    &[WRITE, TV1_COMMIT, WRITE_NEXT, REQUEST_NEXT, JOIN_NEXT],
    &[
        WRITE,
        TV1_COMMIT,
        WRITE_NEXT,
        REQUEST_NEXT,
        "retry_end_txn P#1 1/0 1 true; begin_next P#1 P#2 1/0 true",
    ],
    &[
        WRITE,
        TV1_ABORT,
        "send P#1.0 P#1 p0; add_partition p0 P#1; mistake_for_duplicate P#1 P#1.0 P#0.0",
        "request_end P#1; request_commit P#1; end_txn P#1 true; begin_next P#1 P#2 1/0 true",
    ],
    &[
        WRITE,
        "flush P#0; request_end P#0; request_commit P#0; end_txn P#0 true; begin_next P#0 P#1 1/0 true",
        "send P#1.0 P#1 p0; append P#1.0 P#0.0 0 0; write_marker p0 1/0 P#0 true 0",
    ],
];

/// An execution whose last step violates a theorem.
#[derive(Clone, Debug, Serialize)]
pub struct Violation {
    /// The name of the assumption that it does without.
    pub without: &'static str,
    /// That assumption.
    pub assumption: &'static str,
    /// Its steps.
    pub steps: Vec<Step>,
    /// The theorem.
    pub violated: Statement,
}

/// A step of the abstract protocol.
#[derive(Clone, Debug, Serialize)]
pub struct Step {
    /// The action and its arguments.
    pub step: &'static str,
    /// What the action does.
    pub description: &'static str,
    /// Whether the assumption rules this step out.
    pub ruled_out: bool,
}

/// The execution for the assumption of this name, if there is such an assumption.
pub fn violation(name: &str) -> Option<Violation> {
    let at = assumptions::NAMES.iter().position(|it| *it == name)?;
    let version = assumptions::only_version(name).unwrap_or(Version::Tv2);
    let protocol = || Protocol::new(&assumptions::rules(version, None));
    let (proved, relaxed) = (protocol(), protocol().without(name));
    let mut execution = Execution::new(&relaxed);
    execution.set("offsets", &[], 2);
    execution.set("keeps", &[2], (name == "takeover").into());
    execution.set("continues", &[1], 1);
    let mut steps = Vec::new();
    for step in [&[START], EXECUTIONS[at]]
        .concat()
        .iter()
        .flat_map(|it| it.split("; "))
    {
        let mut words = step.split(' ');
        let action_name = words.next().expect("a step names an action");
        let action = relaxed
            .actions
            .iter()
            .find(|it| it.name == action_name)
            .expect(step);
        let parameters = action.parameters.iter().zip(words);
        let arguments =
            Vec::from_iter(parameters.map(|(it, word)| parse(it.sort, word).expect(step)));
        let ruled_out = !execution.is_allowed_by(&proved, action_name, &arguments);
        steps.push(Step {
            step,
            description: action.description,
            ruled_out,
        });
        match execution
            .step(action_name, &arguments)
            .and_then(|()| execution.check_theorems())
        {
            Ok(()) => {}
            Err(Mismatch::Violation { violated }) => {
                let (without, assumption) = (assumptions::NAMES[at], assumptions::ASSUMPTIONS[at]);
                return Some(Violation {
                    without,
                    assumption,
                    steps,
                    violated,
                });
            }
            Err(mismatch) => panic!("without {name}: {mismatch:?}"),
        }
    }
    panic!("the execution without {name} violates no theorem")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_assumption_is_needed_and_rules_out_a_step_of_its_execution() {
        let violated = assumptions::NAMES.map(|name| {
            let found = violation(name).expect("a listed name");
            assert!(found.steps.iter().any(|it| it.ruled_out), "{found:#?}");
            found.violated.name
        });
        assert_eq!(
            violated.join(" "),
            "S1 S1 S5 S1 S3 S8 S8 S1 S1 S4 S3 EO EO EO EO EO EO S5 S3 S4 S4 S5 S4 S1 S1 S4"
        );
    }
}
