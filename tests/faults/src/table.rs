//! Reads the [lists](List) of injected bugs.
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

/// The state machines' directory, relative to `impl`.
pub(crate) const CORES: &str = "src/";

/// A file of bugs that the same check must detect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum List {
    /// State-machine code that lockstep compares with the model.
    #[default]
    Cores,
    /// A producer ID or an epoch that only the proof's single-step check tries.
    Boundaries,
    /// An epoch or a state of the coordinator that only its induction reaches.
    Induction,
    /// Inputs that only the comparison of one actor alone tries.
    Actors,
    /// The broker around the state machines, which `conform` replays.
    Handlers,
    /// Code or inputs that the model lacks, and that the simulator runs on one node.
    Node,
    /// Replication.
    Cluster,
    /// The protocol between shards.
    Shards,
    /// Code that only a real process runs.
    Syscalls,
}

impl List {
    pub(crate) const ALL: [Self; 9] = [
        Self::Cores,
        Self::Boundaries,
        Self::Induction,
        Self::Actors,
        Self::Handlers,
        Self::Node,
        Self::Cluster,
        Self::Shards,
        Self::Syscalls,
    ];

    /// Its text, and the directory in `impl` to which its paths are relative.
    fn source(self) -> (&'static str, &'static str) {
        match self {
            Self::Cores => (include_str!("../cores.txt"), CORES),
            Self::Boundaries => (include_str!("../boundaries.txt"), CORES),
            Self::Induction => (include_str!("../induction.txt"), CORES),
            Self::Actors => (include_str!("../actors.txt"), CORES),
            Self::Handlers => (include_str!("../handlers.txt"), ""),
            Self::Node => (include_str!("../node.txt"), ""),
            Self::Cluster => (include_str!("../cluster.txt"), ""),
            Self::Shards => (include_str!("../shards.txt"), ""),
            Self::Syscalls => (include_str!("../syscalls.txt"), ""),
        }
    }
}

/// Every fault, in the order of the lists.
///
/// # Errors
/// As [`read`].
pub(crate) fn all() -> Result<Vec<Fault>, String> {
    let mut faults = Vec::new();
    for list in List::ALL {
        let (text, below) = list.source();
        let listed = read(text, below)?.into_iter();
        faults.extend(listed.map(|fault| Fault { list, ..fault }));
    }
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
    /// The list that has it.
    pub list: List,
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
        let count = |list| faults.iter().filter(|it| it.list == list).count();
        assert!(count(List::Cores) >= 52 && count(List::Node) >= 25);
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
