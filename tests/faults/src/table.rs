//! The fault lists: `cores.txt` for the state machines, `node.txt` for storage and broker code that the simulator runs,
//! `boundaries.txt` for values that only the proof's single-step check tries, `induction.txt` for those that only the coordinator's equivalence check tries,
//! `cluster.txt` for replication, `shards.txt` for the protocol between shards, and `syscalls.txt` for code that only a real process runs.
//!
//! ```text
//! # A KIND OF FAULT
//!
//! NAME WHERE IT HAS OCCURRED
//!   What is wrong.
//!   FILE BELOW impl/src, or below impl in the lists that are not about the state machines
//!     - lines as they are
//!     + lines as they are with the fault
//! ```

const CORES_TABLE: &str = include_str!("../cores.txt");
const BOUNDARIES_TABLE: &str = include_str!("../boundaries.txt");
const INDUCTION_TABLE: &str = include_str!("../induction.txt");
const NODE_TABLE: &str = include_str!("../node.txt");
const CLUSTER_TABLE: &str = include_str!("../cluster.txt");
const SHARDS_TABLE: &str = include_str!("../shards.txt");
const SYSCALLS_TABLE: &str = include_str!("../syscalls.txt");

/// The state machines' directory, relative to `impl`.
pub(crate) const CORES: &str = "src/";

/// Every fault: those in the state machines first, then those in storage and the broker.
///
/// # Errors
/// As [`read`].
pub(crate) fn all() -> Result<Vec<Fault>, String> {
    let mut faults = read(CORES_TABLE, CORES)?;
    faults.extend(
        read(BOUNDARIES_TABLE, CORES)?
            .into_iter()
            .map(|fault| Fault {
                needs_boundary: true,
                ..fault
            }),
    );
    faults.extend(
        read(INDUCTION_TABLE, CORES)?
            .into_iter()
            .map(|fault| Fault {
                needs_induction: true,
                ..fault
            }),
    );
    faults.extend(read(NODE_TABLE, "")?.into_iter().map(|fault| Fault {
        needs_node: true,
        ..fault
    }));
    faults.extend(read(CLUSTER_TABLE, "")?.into_iter().map(|fault| Fault {
        needs_cluster: true,
        ..fault
    }));
    faults.extend(read(SHARDS_TABLE, "")?.into_iter().map(|fault| Fault {
        needs_shards: true,
        ..fault
    }));
    faults.extend(read(SYSCALLS_TABLE, "")?.into_iter().map(|fault| Fault {
        needs_process: true,
        ..fault
    }));
    Ok(faults)
}

/// A bug, expressed as source edits.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Fault {
    /// The category.
    pub kind: String,
    /// The identifier.
    pub name: String,
    /// Where the bug has occurred, such as a KAFKA issue.
    pub bug: String,
    /// A description of the bug.
    pub description: String,
    /// The edits that inject it.
    pub edits: Vec<Edit>,
    /// Whether the system-call checks must detect it, rather than lockstep or the simulator.
    pub needs_process: bool,
    /// Whether the simulator must detect it on one node, because the model lacks the code or the input.
    pub needs_node: bool,
    /// Whether only a simulated cluster runs the code.
    pub needs_cluster: bool,
    /// Whether only a simulated cluster of several shards runs the code.
    pub needs_shards: bool,
    /// Whether it needs a producer ID or an epoch that no scenario starts from.
    pub needs_boundary: bool,
    /// Whether it needs an epoch or a state of the coordinator that no scenario reaches.
    pub needs_induction: bool,
}

/// A replacement of whole lines in a file. Indentation is ignored.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Edit {
    /// The path, relative to `impl`.
    pub file: String,
    /// The original lines.
    pub before: Vec<String>,
    /// The faulty lines.
    pub after: Vec<String>,
}

impl Fault {
    /// Whether the fault is confined to state-machine code that lockstep compares with the model.
    pub(crate) fn is_in_cores(&self) -> bool {
        !self.needs_node && self.edits.iter().all(|edit| edit.file.starts_with(CORES))
    }
}

/// Parses a fault list whose paths are relative to `below`, a directory in `impl`.
///
/// # Errors
/// The first malformed or misplaced line.
pub(crate) fn read(text: &str, below: &str) -> Result<Vec<Fault>, String> {
    let mut faults: Vec<Fault> = Vec::new();
    let mut kind = "";
    for (number, line) in (1..).zip(text.lines()) {
        if let Some(heading) = line.strip_prefix("# ") {
            kind = heading;
        } else if !line.is_empty() && !take(&mut faults, (kind, below), line) {
            return Err(format!("faults, line {number}: unexpected `{line}`"));
        }
    }
    Ok(faults)
}

fn take(faults: &mut Vec<Fault>, (kind, below): (&str, &str), line: &str) -> bool {
    let text = line.trim_start();
    let indentation = line.len() - text.len();
    if indentation == 0 {
        let Some((name, bug)) = text.split_once(' ') else {
            return false;
        };
        faults.push(Fault {
            kind: kind.to_owned(),
            name: name.to_owned(),
            bug: bug.to_owned(),
            ..Fault::default()
        });
        return true;
    }
    let Some(fault) = faults.last_mut() else {
        return false;
    };
    if indentation == 2 && fault.description.is_empty() {
        fault.description = text.to_owned();
        return true;
    }
    if indentation == 2 {
        fault.edits.push(Edit {
            file: format!("{below}{text}"),
            ..Edit::default()
        });
        return true;
    }
    let Some(edit) = fault.edits.last_mut() else {
        return false;
    };
    let side = match text.as_bytes().first() {
        Some(b'-') => &mut edit.before,
        Some(b'+') => &mut edit.after,
        _ => return false,
    };
    side.push(text[1..].trim().to_owned());
    true
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_fault_is_complete_and_has_a_unique_name() {
        let faults = all().expect("the tables can be read");
        let (cores, node): (Vec<_>, Vec<_>) = faults.iter().partition(|it| it.is_in_cores());
        assert!(cores.len() >= 52 && node.len() >= 25, "{}", faults.len());
        for fault in &faults {
            assert!(
                !fault.kind.is_empty() && !fault.description.is_empty(),
                "{fault:?}"
            );
            assert!(!fault.edits.is_empty(), "{fault:?}");
            for edit in &fault.edits {
                assert!(!edit.before.is_empty(), "{fault:?}");
                assert_ne!(edit.before, edit.after, "{fault:?}");
            }
        }
        let names: BTreeSet<&str> = faults.iter().map(|it| it.name.as_str()).collect();
        assert_eq!(names.len(), faults.len());
    }

    #[test]
    fn a_misplaced_line_is_named() {
        let lonely = read("# Kind\n\n    - x\n", CORES);
        assert_eq!(
            lonely,
            Err("faults, line 3: unexpected `    - x`".to_owned())
        );
    }
}
